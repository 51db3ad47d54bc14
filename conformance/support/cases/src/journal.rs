//! What a run writes down while it goes on: the [`tape`] of each case and the [`recording`] that holds them, and the file from
//! which a later invocation can [`resume`].

pub(crate) mod recording;
pub(crate) mod redact;
pub mod resume;
pub(crate) mod tape;
pub(crate) mod taped_target;

pub(crate) use recording::Recorder;
pub(crate) use tape::{Event, Tape};
