//! Records the requests and responses of cases, and judges them again offline.
//!
//! Each case has a `tape`: an ordered log of its requests and responses, and of the clock readings that the runner used. A
//! [`Recorder`] passes finished tapes through `redact` and appends them to a `file`. A [`Recording`] runs the current cases with
//! the tapes in place of the service, and `analysis` compares the recorded responses with those of the reference model.

#[cfg(feature = "embedded")]
mod analysis;
pub(crate) mod earlier_releases;
pub(crate) mod file;
mod header;
mod redact;
#[cfg(feature = "embedded")]
mod replay;
pub(crate) mod tape;
mod taped_target;
#[cfg(test)]
mod tests;

pub use file::{Recorder, Recording};
#[cfg(feature = "embedded")]
pub use replay::Replay;
pub(crate) use tape::{Event, Tape};
