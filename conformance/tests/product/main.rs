//! End-to-end tests of the program, its library and its documentation.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::indexing_slicing,
    clippy::panic
)]

#[cfg(unix)]
mod action;
mod asynchronous_service;
mod baseline;
mod bench;
mod broken_buckets;
mod buckets;
mod case_folders;
mod closed_port;
#[path = "../command_reference/mod.rs"]
mod command_reference;
mod compatibility;
mod connection;
mod docs;
mod drill;
mod explore;
#[cfg(unix)]
mod explore_baseline;
mod explore_drafts;
mod explore_folder;
mod explore_internal_error;
mod explore_interrupted;
mod explore_recovery;
mod faulty_cases;
mod flaky_cases;
mod gates;
mod guard;
mod guarded;
#[path = "../hooks/mod.rs"]
mod hooks;
mod import_advice;
mod limits;
#[cfg(unix)]
mod matrix;
mod named_target;
mod no_tables;
mod option_pairs;
mod orders;
mod output_files;
#[cfg(unix)]
mod ownership;
mod partial_features;
mod program;
mod promises;
mod recorded_session;
mod records;
mod redirects;
mod reference;
#[cfg(unix)]
mod rehearse;
mod reports;
mod responses;
mod resume;
mod shown_responses;
#[cfg(unix)]
mod sibling;
mod slow_service;
#[cfg(target_os = "linux")]
mod smoke;
mod soak;
mod stand_in;
mod started;
mod tiers;
mod verify_export;

use lookback_allocator as _;

#[cfg(unix)]
#[test]
#[ignore = "one run, which the tests of stand_in::rehearsal start"]
fn rehearsed_run() {
    stand_in::rehearsal::run_in_this_process();
}
