//! What a run of a case has found, as data and as a failure report.
//!
//! | module | job |
//! | --- | --- |
//! | [`finding`] | one difference from what a case expects |
//! | [`verdict`] | the result of a case, and the checks that it rests on |
//! | [`words`], [`failure_report`] | the same for people: a phrase, and the report of a failure |
//! | [`equality`] | when two items are the same |
//! | [`margins`] | the times that a fair case leaves to a service |
//! | [`json`], [`gzip`], [`sync`] | reading and editing JSON of any shape, compression, and locks |
//!
//! The tier of a finding and its identity in expectations follow from its fields, so the words may change freely.

pub mod equality;
pub mod failure_report;
pub mod finding;
pub mod gzip;
pub mod json;
pub mod margins;
pub mod sync;
pub mod verdict;
pub mod words;
