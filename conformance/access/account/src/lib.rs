//! What a run needs on a real account, where resources cost money and other people's lie beside ours.
//!
//! - [`cost`] estimates the bill of a run, so that the user can agree to it.
//! - [`propagation_delay`] waits for eventual consistency between a write and a read.
//! - [`shared_bucket`] keeps the files of a run under a prefix of an existing bucket.
//! - [`clean`] finds and deletes the resources of runs; [`names`] makes their names and recognises them.
//!
//! This code has not yet been run on AWS. Its tests use the reference server instead.

pub mod clean;
pub mod cost;
mod listing;
mod listing_error;
pub mod names;
pub mod propagation_delay;
pub mod shared_bucket;
mod timetable;
