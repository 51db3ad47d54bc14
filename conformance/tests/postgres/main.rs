//! `lookback soak --sql` on an existing PostgreSQL server: `cargo test --features slow --test postgres -- --ignored`.
#![cfg(test)]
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
