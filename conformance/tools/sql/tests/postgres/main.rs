//! Tests on a real PostgreSQL: correct procedures pass, and each known misuse violates the expected rule.
//!
//! ```sh
//! apt-get install postgresql
//! cargo test --test postgres -- --ignored
//! ```
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::indexing_slicing,
    clippy::panic
)]

mod correct;
mod harness;
mod misuses;
mod yugabyte;
