//! End-to-end tests of the program, its library and its documentation.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::indexing_slicing,
    clippy::panic,
    missing_docs
)]

mod bench;
mod broken_buckets;
mod buckets;
mod connection;
mod docs;
mod drill;
mod explore;
#[cfg(unix)]
mod explore_interrupted;
mod explore_recovery;
mod golden;
#[path = "../process/guarded.rs"]
mod guarded;
mod kept_files;
mod limits;
mod named_target;
#[path = "../process/nowhere.rs"]
mod nowhere;
mod orders;
mod program;
mod reference;
#[cfg(unix)]
mod rehearse;
mod reports;
#[cfg(unix)]
mod sibling;
mod verify_export;
