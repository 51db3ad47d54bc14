//! End-to-end tests of the specimen.
#![cfg(all(madsim, unix))]
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::indexing_slicing,
    clippy::panic
)]

mod clocks;
mod determinism;
mod emulator;
mod plans;
mod search;
mod seeds;
mod sometimes;
mod stores;
