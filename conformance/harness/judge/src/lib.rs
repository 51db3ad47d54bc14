//! Judges what a service has returned to a *case* (a test: a list of steps with expectations). Nothing here does I/O.
//!
//! Each module uses only those above it.
//!
//! | module | job |
//! | --- | --- |
//! | [`judge`] | compares responses and items with a case |
//! | [`stored`] | converts findings and results to and from the text that users' files hold |
//! | [`tracker`] | tracks what a case has done to its tables, and what scans of them returned |
//! | [`blame`] | decides whether a wrong item is the fault of a recovery or of its source table |
//! | [`journal`] | logs everything that happens in one attempt at a case, and computes the result from the log |
//! | [`baseline`] | compares the runs of one case on two builds of a service |
//!
//! Pages and exports of generated items are parsed straight into the protocol's types. Listed items, scans of source
//! tables and wrong items stay JSON: they may be malformed, and expectations and recordings depend on their spelling.

pub mod baseline;
pub mod blame;
pub mod journal;
pub mod judge;
pub mod stored;
pub mod tracker;
