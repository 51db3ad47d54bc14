//! Records the requests and responses of cases, and judges them again offline.
//!
//! A recording is a function of each case's journal: its `events` are the requests and responses, and the clock
//! readings that the runner used. A [`Recorder`] passes them through `redact` and appends them to a `file`. A
//! [`Recording`] runs the cases with their `playback` in place of the service, and `analysis` compares the recorded
//! responses with those of the reference model.

mod analysis;
pub(crate) mod events;
pub(crate) mod file;
mod foreign;
mod header;
mod journalled_target;
pub(crate) mod playback;
mod redact;
mod replay;
#[cfg(test)]
mod tests;
mod writer;

pub use file::{Recorder, Recording};
pub use replay::Replay;
pub(crate) use writer::JournalWriter;
