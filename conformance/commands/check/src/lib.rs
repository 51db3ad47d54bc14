//! The `lookback check` command: selects cases, runs them with `lookback_cases`, and reports their verdicts.
//!
//! - [`check`]: the selection and the files of a run;
//! - [`report`]: terminal, JSON, JUnit and HTML, starting from [`report::Report::new`];
//! - [`explain`]: a case as an AWS CLI script; `specification`: a recovery path or a clause as text;
//! - [`traces`]: recorded histories with known verdicts.
//!
//! The other modules are the earlier stages of a run, which `lookback_cases` describes.

pub mod check;
#[cfg(feature = "embedded")]
pub mod cli;
mod command_error;
mod compat;
pub mod explain;
pub mod report;
#[doc(hidden)]
pub mod specification;
pub mod traces;

pub use lookback_cases::{
    aws, bind, case, corpus, expectations, pattern, recording, resume, run, target, tier,
};
use lookback_cases::{blame, released, verdict};
#[doc(hidden)]
pub use lookback_cases::{finding, words};
