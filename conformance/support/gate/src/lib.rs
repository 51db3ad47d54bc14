//! `--expectations`, `--update-expectations` and `--junit` of `check`, `explore` and `soak`.
//!
//! A command identifies its findings, and has a file format for them. The rest is here: `files` tries the files before the
//! work, `outcome` ranks and words results, and `junit` reports them. `causes` combines these for the commands whose work is
//! random, and which therefore have causes in place of a fixed list of cases. `folder` finds the cases and saved runs that a user keeps.

#[doc(hidden)]
pub mod causes;
#[doc(hidden)]
pub mod files;
#[doc(hidden)]
pub mod folder;
#[doc(hidden)]
pub mod junit;
#[doc(hidden)]
pub mod outcome;
