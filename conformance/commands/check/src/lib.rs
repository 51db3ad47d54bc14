//! The `lookback check` command: selects cases, runs them with `lookback_runner`, and reports their verdicts.
//!
//! - [`check`]: the selection and the files of a run;
//! - [`report`]: terminal, JSON, JUnit and HTML, starting from [`report::Report::of_results`];
//! - [`explain`]: a case as an AWS CLI script; `specification`: a recovery path or a clause as text;
//! - [`traces`]: recorded histories with known verdicts.

pub mod check;
pub mod cli;
pub mod explain;
pub mod report;
pub mod specification;
pub mod traces;
