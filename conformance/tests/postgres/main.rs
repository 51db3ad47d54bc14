//! `lookback soak --sql` on an existing PostgreSQL server: `cargo test --features slow --test postgres -- --ignored`.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic)]
#![cfg(unix)]

mod access;
mod deletes;
#[path = "../product/guarded.rs"]
mod guarded;
#[path = "../product/hang.rs"]
mod hang;
mod isolation;
mod outcomes;
mod server;
