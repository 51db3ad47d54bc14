//! Tests of the checker, one behaviour at a time, on histories of a few calls.
#![cfg(test)]

/// Backups, restores and exports.
mod artefacts;
mod batch_reads;
mod calls;
mod clocks;
mod conditions;
/// What a backup must hold beyond its permitted interval, and how much of that was decided.
mod contents;
mod control_plane;
mod indexes;
mod legacy;
mod parallel_scans;
mod restores;
mod script;
mod search;
mod tables;
mod transactions;
mod unanswered;
/// Histories that would pass if a check were skipped silently.
mod unchecked;
/// Writes that the checker does not model.
mod unjudged;
mod witnesses;
