//! Runs conformance cases against a DynamoDB-compatible service.
//!
//! The entry points are [`corpus::Corpus::load`] or [`case::load::parse`] to get cases, [`run::run_case`] or [`run::run_many`] to
//! run them on a [`target::Target`], and [`report::Report::new`] to report the results.
//!
//! ```text
//! corpus ── case ─────────┐
//!            bind, pattern ├── run ── report, expectations
//! target ─────────────────┘
//! ```
//!
//! - [`corpus`]: loads clauses (documented requirements), records (observed behaviour) and cases;
//! - [`case`]: the format of case files, and its validation;
//! - [`bind`]: `${...}` substitution and computed values; [`pattern`]: matches answers against patterns;
//! - [`target`]: the service under test: the in-process model, the reference server or any endpoint;
//! - [`check`]: selects cases and manages the expectation file of a run;
//! - [`run`]: runs cases and returns verdicts; a throttle or a time-out never fails a case;
//! - [`tier`]: whether a difference is in data, behaviour or wording;
//! - [`expectations`]: known failures of a target; [`report`]: terminal, JSON, JUnit and HTML reports;
//! - [`aws`]: cost consent, rate limits and clean-up for real DynamoDB;
//! - [`resume`]: spreads a run that takes days over several invocations;
//! - [`recording`]: records the requests and answers of cases, and judges them again offline;
//! - [`explain`]: prints a case as an AWS CLI script;
//! - [`traces`]: rechecks recorded histories (logs of a workload's requests and responses) whose verdicts are known.

pub mod aws;
pub mod bind;
pub mod case;
pub mod check;
mod command_error;
mod compat;
pub mod corpus;
pub mod expectations;
pub mod explain;
pub mod pattern;
#[cfg_attr(
    not(feature = "embedded"),
    allow(dead_code, reason = "a replay needs the model")
)]
pub mod recording;
pub mod report;
pub mod resume;
pub mod run;
pub mod target;
pub mod tier;
pub mod traces;
