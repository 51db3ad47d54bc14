//! Pictures of witnesses: their appearance, and their robustness against arbitrary input.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::indexing_slicing,
    clippy::panic
)]

mod contradictions;
mod escaping;
/// Snapshot tests of the rendered samples.
mod looks;
mod properties;
mod samples;
mod wellformed;
