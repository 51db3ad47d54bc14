//! Decides whose fault a wrong item is. Nothing here does I/O.
//!
//! An item is a path's fault only if it differs from what the case expects *and* from the *control*: what the live table showed
//! at the instant that the path was asked for.
//!
//! - [`timeline`]: the states that a case's tables go through, and which of them each backup, copy and export is of;
//! - [`control`]: the items of a live table in one such state, and which wrong items they explain;
//! - [`twin`]: the requests that give a new live table the history of another, where that is gone or has never existed;
//! - [`strength`]: the clause that a finding breaks, and how well that is supported.

pub(crate) mod control;
pub(crate) mod filter;
pub mod strength;
pub(crate) mod timeline;
pub(crate) mod twin;
