//! The restore drill: restores a table into a copy, measures the time, compares data and settings, and deletes the
//! copy.
//!
//! A drill is five stages around one `record`, which is saved after each of them. A stage uses only earlier ones:
//!
//! 1. `plan` only reads. It establishes the facts: which table, of which instant, with which settings then, and what
//!    can prove it.
//! 2. `restore` makes the copy and the exports, and records the time.
//! 3. `compare` records how the copy's items, indexes and settings differ.
//! 4. `verdict` is a pure function of records and limits, for one drill or for its shards. [`report`] shows it.
//! 5. `cleanup` deletes what the drill has created.
//!
//! A [`Drill`] runs the stages, and [`sweep`] cleans up after killed ones. All requests go through `service`, which
//! rejects every change to anything but the copy and the drill's folder in S3. The copy may be in another region or
//! account, and has a `service` of its own then. A recovery point of AWS Backup is restored by one of its `jobs`, to
//! which `validation` can report the verdict.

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
