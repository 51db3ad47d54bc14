//! Records the requests and responses of cases, and judges them again offline.
//!
//! While a case runs, everything that happens is appended to its *journal*. A recording keeps the part that came from
//! outside, the [`events`]: requests, responses and clock readings. A [`Recorder`] passes them through [`redact`] and
//! appends them to a [`file`](mod@file). A replay reads a [`Recording`], and runs each case again with a [`playback`]
//! in place of the service.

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
