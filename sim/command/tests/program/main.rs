//! The program `lookback-simulate`, as a user runs it.
#![cfg(all(madsim, unix))]
#![cfg(test)]

mod failure_reports;
#[cfg(unix)]
#[path = "../../../../conformance/tests/product/guarded.rs"]
mod guarded;
mod limits;
mod picture;
mod reference;
mod rows;
mod saved_case;
mod simulate;
