//! Tests of the import parsers.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::indexing_slicing,
    clippy::panic
)]

mod compressions;
mod csv;
mod limits;
mod lines;
mod source;
