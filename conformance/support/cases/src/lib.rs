//! Runs conformance cases against a DynamoDB-compatible service.
//!
//! The entry points are [`corpus::Corpus::load`] or [`case::load::parse`] to get cases, and [`run::run_case`] or [`run::run_many`]
//! to run them on a [`target::Target`]. The last stage, the report, is the crate `lookback_runner`.
//!
//! Each module uses only those of its own row and of the rows above it (`tests/stages.rs`). The first five rows do no I/O, except
//! to read the corpus and a file of expectations.
//!
//! | stage | modules |
//! | --- | --- |
//! | finding | `finding`: what a case has found, as data; `words`: the same for people; `verdict`: the result of a case |
//! | case | [`case`]: the file format; [`bind`]: `${...}` and computed values; [`pattern`]: what a response must match; [`corpus`]: clauses, records and cases; [`tier`]: what a case can find |
//! | judge | `judge`: compares responses and items with a case; `released`: findings in the form of the released API |
//! | blame | `blame`: whether a wrong item is the fault of a path or of the live table |
//! | compare | [`expectations`]: known failures |
//! | service | [`target`]: what is checked; `journal`: what a run writes down |
//! | run | [`run`]: sends the steps, and passes what it observes through the stages above |
//! | kinds of run | [`aws`]: runs that cost money; [`recording`] and [`resume`]: runs that are replayed, or take days |

pub mod aws;
pub mod bind;
#[doc(hidden)]
pub mod blame;
pub mod case;
mod command_error;
mod compat;
pub mod corpus;
pub mod expectations;
#[doc(hidden)]
pub mod finding;
#[cfg_attr(
    not(feature = "embedded"),
    allow(dead_code, reason = "a replay needs the model")
)]
mod journal;
mod judge;
pub mod pattern;
pub mod recording;
#[doc(hidden)]
pub mod released;
pub mod resume;
pub mod run;
pub mod target;
pub mod tier;
#[doc(hidden)]
pub mod verdict;
#[doc(hidden)]
pub mod words;
