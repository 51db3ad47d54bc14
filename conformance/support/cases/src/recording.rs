//! Records the requests and responses of cases, and judges them again offline.
//!
//! Each case has a `tape`: an ordered log of its requests and responses, and of the clock readings that the runner used. A
//! [`Recorder`] passes finished tapes through `redact` and appends them to a `file`. A [`Recording`] runs the current cases with
//! the tapes in place of the service, and `analysis` compares the recorded responses with those of the reference model.

#[cfg(feature = "embedded")]
mod analysis;
mod header;
#[cfg(feature = "embedded")]
mod replay;
#[cfg(test)]
mod tests;

pub use crate::journal::recording::{Recorder, Recording};
#[cfg(feature = "embedded")]
pub use replay::Replay;
