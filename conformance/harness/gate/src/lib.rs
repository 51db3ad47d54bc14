//! What makes `check`, `explore`, `soak` and `bench` gates in CI.
//!
//! `evidence` decides every exit status from what was asked for, judged and found.
//!
//! `baseline` decides and reports whether a change is worse than the build that it started from.
//!
//! Without a second build, a command compares its findings with a file of expectations, in a format of its own.
//! `causes` does that for the commands whose work is random, and which therefore have causes in place of a fixed list
//! of cases. `release` says what their files mean to another release.
//!
//! Both share the rest: `files` writes the reports, `outcome` ranks and words results, and
//! `actions` reports them. `folder` finds the cases and saved runs that a user keeps.

pub mod actions;
pub mod baseline;
pub mod causes;
pub mod evidence;
pub mod files;
pub mod folder;
mod merge;
pub mod outcome;
pub mod release;
