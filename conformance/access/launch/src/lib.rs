//! Starts the service under test (`--start-cmd`), restarts it, and moves its clock, so that a test of a 35-day
//! retention need not wait for 35 days.
//!
//! Begin with [`started`]. It builds on [`Process`], a child that never outlives this program, and on
//! [`PreloadedClock`]. [`one_clock`] checks by a service's timestamps that all its accounts and regions follow a moved
//! clock.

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
