//! Tests on a real PostgreSQL: correct procedures pass, and each known misuse violates the expected rule.
//!
//! ```sh
//! apt-get install postgresql
//! cargo test --test postgres -- --ignored
//! ```
#![cfg(test)]

mod correct;
mod harness;
mod misuses;
mod yugabyte;
