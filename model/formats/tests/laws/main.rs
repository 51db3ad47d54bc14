//! Tests of the invariants between exports, on small tables. `model/reference` also checks them on the reference model.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::indexing_slicing,
    clippy::panic
)]

mod histories;
mod names;
mod violations;
