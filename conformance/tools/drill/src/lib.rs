//! The restore drill: restores a table into a copy, measures the time, compares data and settings, and deletes the
//! copy.
//!
//! For example, `lookback drill --table orders --bucket drills` restores `orders` into a temporary table, the *copy*.
//! It exports `orders`, the *source*, as of the same point in time, the *instant*, and compares the two. With `--copy`
//! or `--restore-job`, it checks an existing table instead, a *given copy*, which it only reads.
//!
//! A restore may read each item at any time within a window around the instant, the *band*: a second on either side for
//! a point-in-time restore, and a minute for a backup. A check that shows the copy neither right nor wrong is
//! *unproved*, which reports print as "not judged".
//!
//! A drill has five stages, each of which uses only earlier ones. They fill in one `record`, the [`Report`]:
//!
//! 1. `plan` only reads. It determines the source, the instant, the source's settings at that instant, and what the
//!    copy can be compared with.
//! 2. `restore` makes the copy and the exports, and records the time.
//! 3. `compare` records how the copy's items, indexes and settings differ.
//! 4. `verdict` is a pure function of records and limits, for one drill or for its shards. [`report`] shows it.
//! 5. `cleanup` deletes what the drill has created.
//!
//! A [`Drill`] runs the stages, and [`sweep`] cleans up after killed drills. All requests go through `service`, which
//! rejects every change to anything but the copy and the drill's folder in S3. A copy in another region or account has
//! a `service` of its own. A recovery point of AWS Backup is restored by a restore job (`jobs`), to which `validation`
//! can report the verdict.

mod checkpoint;
mod cleanup;
pub mod cli;
mod compare;
mod description;
mod drill;
mod folder;
mod jobs;
mod json;
mod layout;
mod names;
mod options;
mod plan;
mod record;
pub mod report;
mod restore;
mod service;
pub mod sweep;
mod validation;
mod verdict;
mod verifier;

pub use checkpoint::unfinished;
pub use drill::Drill;
pub use options::{Bucket, Options, Origin};
pub use plan::Plan;
pub use record::Report;
pub use restore::Progress;
pub use verdict::join;
