//! Starts a service as a child [`Process`] that never outlives this program, and moves its wall clock with a
//! [`PreloadedClock`].
//!
//! [`one_clock`] proves from the timestamps of a service that it follows a moved clock.

mod clock;
mod memory_file;
pub mod no_tables;
pub mod one_clock;
mod port;
mod process;
pub mod serving;
pub mod started;
pub mod unfinished;
pub mod unproved;

pub use clock::PreloadedClock;
pub use port::Port;
pub use process::{LaunchSpec, Process, Usage};
