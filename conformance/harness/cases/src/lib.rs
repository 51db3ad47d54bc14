//! Runs conformance cases against a DynamoDB-compatible service.
//!
//! The entry points are [`corpus::Corpus::load`] or [`case::load::parse`] to get cases, and [`run::judge_case`] to run
//! one on a [`lookback_client::Target`]. The crate `lookback_engine` runs many, and `lookback_check` has the last
//! stage, the report.
//!
//! Each module uses only those of its own row and of the rows above it (`tests/stages.rs`). The first seven rows do no
//! I/O, except to read the corpus and a file of expectations.
//!
//! | stage | modules |
//! | --- | --- |
//! | helpers | `json`: reads and edits JSON of any shape; `equality`: when two items are the same; `gzip`; `sync`: locks; `margins`: the times that a fair case leaves to a service |
//! | finding | `finding`: what a case has found, as data; `words` and `story`: the same for people; `verdict`: the result of a case, and the checks that it rests on |
//! | case | [`case`]: the file format; `program`: what a case does, as the runner takes it; [`bind`]: `${...}` and computed values; [`pattern`]: what a response must match; [`corpus`]: clauses, records and cases; `knowledge`: the rule or the doubt about each member and error |
//! | judge | `judge`: compares responses and items with a case; `stored`: findings as files hold them, and the files of earlier releases |
//! | blame | `transcript`: what a case has done to its tables, and what they showed; `blame`: whose fault a wrong item is |
//! | journal | `journal`: what has happened in a run of a case, from which its result, its transcript and its recording follow |
//! | compare | [`expectations`]: known failures; `baseline`: the same case on another build |
//! | service | [`recording`] and [`resume`]: what a run writes down |
//! | run | [`run`]: sends the steps, and passes what it observes through the stages above |
//! | kinds of run | [`aws`]: runs that cost money; the replay of a recording, and the invocations of a run that takes days |
//!
//! A case goes on past a finding unless later steps depend on it. The tier of a finding and its identity in
//! expectations follow from its fields, so `words` may change freely. Pages and exports of generated items are parsed
//! straight into the protocol's types. Listed items, controls and wrong items stay JSON: they may be malformed, and
//! expectations and recordings depend on their spelling.

pub mod aws;
pub mod baseline;
pub mod bind;
pub mod blame;
pub mod case;
mod command_error;
pub mod corpus;
mod equality;
pub mod expectations;
mod fields;
pub mod finding;
mod gzip;
mod journal;
pub mod json;
mod judge;
pub mod knowledge;
pub mod margins;
pub mod pattern;
pub mod program;
pub mod recording;
pub mod resume;
pub mod run;
pub mod stale;
pub mod stored;
pub mod story;
mod sync;
mod transcript;
pub mod verdict;
pub mod words;
