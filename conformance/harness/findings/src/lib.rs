//! What a run of a *case* (a test: a list of steps with expectations) has found, as data and as a failure report.
//!
//! | module | job |
//! | --- | --- |
//! | [`finding`] | one difference from what a case expects |
//! | [`verdict`] | the result of a case, and the checks that it rests on |
//! | [`words`], [`failure_report`] | the same for people: a phrase, and the report of a failure |
//! | [`equality`] | when two items are the same |
//! | [`margins`] | the waits that a case needs so that it does not fail a correct service |
//! | [`json`], [`gzip`], [`sync`] | reading and editing JSON of any shape, compression, and locks |
//!
//! The severity of a finding, and its identity in a user's file of known failures, follow from its fields. So the texts
//! in [`words`] may change freely.

pub mod equality;
pub mod failure_report;
pub mod finding;
pub mod gzip;
pub mod json;
pub mod margins;
pub mod sync;
pub mod verdict;
pub mod words;
