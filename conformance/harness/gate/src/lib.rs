//! Lets `check`, `explore`, `soak` and `bench` serve as *gates*: CI checks that fail if a service has got worse.
//!
//! `evidence` decides every exit status from what was asked for, judged and found.
//!
//! `baseline` decides and reports whether a change is worse than the build that it started from.
//!
//! Without a second build, a command compares its findings with its *expectations*, a file of the service's known
//! failures. `causes` does that for the commands whose work is random: their files list *causes* (symptoms) in place of
//! cases. `release` handles a file that another release of Lookback has written.
//!
//! Both kinds of gate share the rest: `files` writes the reports, `outcome` ranks exit statuses, and `actions` reports
//! to GitHub Actions. `folder` finds the cases and saved runs that a user keeps.

pub mod actions;
pub mod baseline;
pub mod causes;
pub mod evidence;
pub mod files;
pub mod folder;
mod merge;
pub mod outcome;
pub mod release;
