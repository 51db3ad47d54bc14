//! The program `lookback-simulate`, as a user runs it.
#![cfg(all(madsim, unix))]
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::indexing_slicing,
    clippy::panic
)]

#[cfg(unix)]
#[path = "../../../../conformance/tests/product/guarded.rs"]
mod guarded;
mod limits;
mod picture;
mod reference;
mod rows;
mod saved_case;
mod simulate;
mod stories;
