//! Runs conformance cases against a DynamoDB-compatible service.
//!
//! The entry points are [`corpus::Corpus::load`] or [`case::load::parse`] to get cases, and [`run::run_case`] or [`run::run_many`]
//! to run them on a [`target::Target`]. The last stage, the report, is the crate `lookback_runner`.
//!
//! The modules are the stages of one run, and each uses only those of its own and earlier stages (`tests/stages.rs`):
//!
//! | stage | modules |
//! | --- | --- |
//! | case | [`case`]: the file format; [`bind`]: `${...}` and computed values; [`pattern`]: what a response must match; [`corpus`]: clauses, records and cases |
//! | verdict | [`verdict`]: the result of a case; [`tier`]: whether a difference is in data, behaviour or wording; [`expectations`]: known failures |
//! | run | [`target`]: the service; [`run`]: sends the steps; [`recording`] and [`resume`]: runs that are replayed, or take days; [`aws`]: runs that cost money |

pub mod aws;
pub mod bind;
pub mod case;
mod command_error;
mod compat;
pub mod corpus;
pub mod expectations;
pub mod pattern;
#[cfg_attr(
    not(feature = "embedded"),
    allow(dead_code, reason = "a replay needs the model")
)]
pub mod recording;
pub mod resume;
pub mod run;
pub mod target;
pub mod tier;
#[doc(hidden)]
pub mod verdict;
