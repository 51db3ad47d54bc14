//! Records the requests and responses of cases, and judges them again offline.
//!
//! A recording is a function of each case's journal: its `events` are the requests and responses, and the clock
//! readings that the runner used. A [`Recorder`] passes them through `redact` and appends them to a `file`. A
//! [`Recording`] runs the cases with their `playback` in place of the service, and `analysis` compares the recorded
//! responses with those of the reference model.

pub mod events;
pub mod file;
mod foreign;
pub mod journalled_target;
pub mod migration;
pub mod playback;
pub mod redact;
mod writer;

pub use file::{Recorder, Recording};
pub use writer::JournalWriter;
