//! Runs cases with evidence against whatever claims to be DynamoDB.
//!
//! ```text
//! corpus ── case ─────────┐
//!            bind, pattern ├── run ── report, expectations
//! target ─────────────────┘
//! ```
//!
//! - [`corpus`]: clauses, records, cases and expectations as data, from a folder or built in;
//! - [`case`]: one behaviour as calls and expectations, with errors located in its file;
//! - [`bind`]: `${...}` and computed values; [`pattern`]: what an answer must look like;
//! - [`target`]: who is asked: the model in process, the reference server, any endpoint;
//! - [`run`]: runs cases and gives verdicts; a throttle or a time-out is never behaviour;
//! - [`tier`]: whether a difference is in data, behaviour or wording;
//! - [`expectations`]: what a known target is known to do; [`report`]: the outcome for people and tools;
//! - [`aws`]: what a run on real DynamoDB needs beyond that: consent, pace, clean-up;
//! - [`resume`]: a run that takes days, spread over several starts;
//! - [`explain`]: a case as an AWS CLI script;
//! - [`traces`]: histories that were judged, and are judged again by every check.

pub mod aws;
pub mod bind;
pub mod case;
mod compat;
pub mod corpus;
pub mod expectations;
pub mod explain;
mod not_made;
pub mod pattern;
pub mod report;
pub mod resume;
pub mod run;
pub mod target;
pub mod tier;
pub mod traces;
