//! The steps of a case, one file for each kind. A step sends its requests, compares the results with its expectation by
//! [`lookback_judge::judge`], and finds out which operation caused any wrong items.
//!
//! [`prepare`] comes before the first step and [`teardown`] after the last. [`step`] runs them in order, [`mismatch`]
//! decides whether a case goes on after a finding, and [`suspend`] saves one that waits for days. [`notes`] fills the
//! journal.

mod aftermath;
mod agreement;
pub(super) mod call;
pub(super) mod catch_up;
pub(super) mod continuation;
pub(super) mod each;
mod early_expiry;
mod early_skip;
mod expiry_control;
pub(super) mod export;
mod export_files;
mod failed_import;
pub(super) mod files;
pub(super) mod generated;
pub(super) mod items;
pub(super) mod mismatch;
pub(super) mod notes;
pub(super) mod pages;
pub(super) mod prepare;
pub(super) mod shared_prefix;
pub(super) mod step;
pub(super) mod suspend;
pub(super) mod table;
pub(super) mod teardown;
pub(super) mod values;
pub(super) mod wait;
