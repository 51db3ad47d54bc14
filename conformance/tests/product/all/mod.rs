//! What spans several commands.

#[cfg(unix)]
mod action;
mod asynchronous_service;
#[cfg(unix)]
mod campaign;
pub mod compatibility;
mod connection;
mod docs;
mod gates;
mod guard;
mod lawful;
mod limits;
#[cfg(unix)]
mod matrix;
mod named_target;
mod option_pairs;
mod output_files;
#[cfg(unix)]
mod ownership;
mod partial_features;
mod redirects;
mod shared_clock;
pub mod slow_service;
pub mod stand_in;
pub mod started;
mod unfinished_work;

/// The seeds of a long test: 100, or as many as `LOOKBACK_SEED_COUNT` says.
fn many_seeds() -> std::ops::Range<u64> {
    const FIRST_SEED: u64 = 100;
    let count: u64 = match std::env::var("LOOKBACK_SEED_COUNT") {
        Ok(text) => text.parse().expect("LOOKBACK_SEED_COUNT is no number"),
        Err(_) => 100,
    };
    FIRST_SEED..FIRST_SEED + count
}
