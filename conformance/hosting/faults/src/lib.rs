//! Fault injection between a client and the service, shared by the reference server, the proxy of the soak test and
//! `lookback-rehearsal`.
//!
//! A [`Plan`] selects a [`Fault`] for each call, and [`Fault::apply`] computes the response. Neither does I/O: the
//! caller closes the connection or delays the response.

mod fault;
mod placed;
mod plan;

pub use fault::is_scheduled_job;
pub use fault::{Extent, Fault};
pub use placed::PlacedFault;
pub use plan::{Call, Plan, Rule, When};
