//! File input and terminal output for the checker, shared by `history`, `soak` and `simulate`.
//!
//! The checker does no I/O. It judges a *history* (the recorded calls, responses and backup contents of a run) against
//! a *contract* (the guarantees that the service claims). This crate reads both, and prints the resulting verdict.

mod contract;
pub mod failure_report;
pub mod file;
pub mod run_summary;
pub mod shown;

use lookback_checker::history::{Header, Truncation};
use lookback_checker::{Contract, Verdict};

pub use contract::contract;
use run_summary::RunSummary;

/// A checked history: its verdict, with the metadata needed to report it.
#[derive(Debug)]
pub struct CheckedHistory {
    /// The header of the history.
    pub header: Header,
    /// The contract that it was checked against.
    pub contract: Contract,
    /// The checker's verdict.
    pub verdict: Verdict,
    /// Where the file was truncated, if it was.
    pub truncated: Option<Truncation>,
    /// The history's faults and completeness. `None` in the report of `lookback soak`, which describes its run itself.
    pub run_summary: Option<RunSummary>,
}
