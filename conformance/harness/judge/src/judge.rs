//! Compares what a service has returned with what a case expects. Nothing here does I/O.
//!
//! - [`response`]: a response against an expectation;
//! - [`listed`]: items and records against the lists of a step;
//! - [`generated`] and [`export`]: a read and an export against a dataset, with the [`allowed_versions`] of recent
//!   writes;
//! - [`agreement`]: an index against the Scan of its table;
//! - [`export_files`]: an export's files against its manifests and its request, and [`export_content`]: their lines;
//! - [`wrong`]: the result of comparing items, which keeps each wrong one so that it can be blamed;
//! - [`insight`]: what the wrong items have in common;
//! - [`parts`]: each wrong attribute of those items, and [`elements`]: each wrong element of an attribute.
//!
//! *Listed* items are written out in the case. *Generated* items come from a *dataset*, a seeded series of writes.

pub mod agreement;
pub mod allowed_versions;
mod elements;
pub mod export;
pub mod export_content;
pub mod export_files;
pub mod generated;
mod history_cause;
pub mod insight;
mod key_pattern;
pub mod listed;
mod long_values;
pub mod parts;
pub mod response;
pub mod wrong;
