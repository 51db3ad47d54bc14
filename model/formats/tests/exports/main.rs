//! Export format tests: recorded files, snapshots and round trips.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::indexing_slicing,
    clippy::panic
)]

mod bucket;
mod damage;
mod ion;
mod ion_oracle;
mod round_trip;
mod small;
mod validation;
mod vectors;
