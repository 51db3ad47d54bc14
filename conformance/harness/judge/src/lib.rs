//! Judges what a service has returned to a case. Nothing here does I/O.
//!
//! Each module uses only those above it.
//!
//! | module | job |
//! | --- | --- |
//! | [`judge`] | compares responses and items with a case |
//! | [`stored`] | findings and results as files hold them |
//! | [`tracker`] | what a case has done to its tables, and what they showed |
//! | [`blame`] | whether a wrong item is the fault of a recovery or of its source table |
//! | [`journal`] | all that has happened in a run, from which its result and its recording follow |
//! | [`baseline`] | the same case on another build |
//!
//! Pages and exports of generated items are parsed straight into the protocol's types. Listed items, scans of source
//! tables and wrong items stay JSON: they may be malformed, and expectations and recordings depend on their spelling.

pub mod baseline;
pub mod blame;
pub mod journal;
pub mod judge;
pub mod stored;
pub mod tracker;
