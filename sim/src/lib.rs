//! Deterministic simulation of a store under virtual time and faults, with its history of calls verified by
//! `lookback-checker`.
//!
//! Entry points: [`recovery`] takes any [`System`], such as the reference model, through weeks of backups, restores and
//! faults. [`run_on`] runs the short, dense load of a [`Plan`] on one, and [`search()`] finds and shrinks a failing
//! seed of that load. [`run()`] runs a plan on the [`Specimen`], a small distributed store, to which most modules here
//! belong:
//!
//! ```text
//!  clients ──> routers ──> partitions: Raft over three storage nodes each ──> archive: log segments, snapshots
//!     │           └──────> control plane: a Raft group of its own; its leader does the jobs (backups, restores, splits)
//!     └── history ──> lookback-checker
//! ```
//!
//! The specimen follows DynamoDB's published design: a backup request records a timestamp, and the backup is built
//! later from the last snapshot and the log up to that timestamp. Each item is captured when its leader's clock showed
//! the timestamp, so only clock skew separates those instants. With hybrid logical clocks the backup is consistent.
//!
//! A run is deterministic: one OS thread, virtual time, seeded randomness and no hashed collections. Its [`Report`] has
//! the history, the verdict and a digest of the event log. A safety phase with faults is followed by a liveness phase
//! without faults, in which every started operation must finish.
//!
//! Modules: `runtime` wraps madsim; `storage` drives the Raft library; `partition` and `control` are the replicated
//! state machines; `archive` and `jobs` implement backup and restore; `router` serves clients; `fault` injects faults;
//! `bugs` lists the planted bugs.
#![allow(clippy::indexing_slicing, reason = "it makes its own indexes, so a wrong one is a bug")]
// This crate is empty where madsim does not compile, and in a build outside the checkout that lacks `--cfg madsim`.
#![cfg(all(madsim, unix))]

mod archive;
mod bucket;
mod bugs;
mod bus;
mod calls;
pub mod campaign;
mod clock;
pub mod contract;
mod control;
mod disk;
mod event_log;
mod fault;
mod finding;
mod guarantee;
mod host;
mod jobs;
mod machine;
mod message;
mod object_store;
mod partition;
pub mod plain;
mod plan;
mod recorder;
pub mod recovery;
mod rng;
mod router;
mod run;
mod runtime;
mod search;
pub mod shrink;
mod sometimes;
mod specimen;
mod storage;
mod stored;
pub mod system;
pub mod time;
mod workload;
mod world;

pub use bucket::{Bucket, S3Error};
pub use bugs::PlantedBug;
pub use campaign::Campaign;
pub use event_log::{Event, Exchange, Level, LogSummary, Logged};
pub use fault::{Fault, Moment, ScheduledFault, schedule};
pub use finding::{BrokenPromise, Finding};
pub use guarantee::Guarantee;
pub use plan::{Action, AdminStep, Call, Lane, Plan, Profile, Rates, Step, StepList, Steps};
pub use run::{Report, RunOptions, Stats, run, run_on};
pub use search::{SearchResult, search};
pub use sometimes::Sometimes;
pub use specimen::Specimen;
pub use system::{RunContext, Store, System};
pub use workload::AdminStats;
