//! Server tests. Most use loopback sockets and a test double for the model.

mod accounts;
mod auto_clock;
mod aws_backup;
mod client;
mod clock_protocol;
mod double;
mod faults;
mod garbage;
mod headers;
mod interleaving;
mod lifecycle;
mod limits;
mod model;
mod not_served;
mod notes;
mod origin;
mod partial_work;
mod polls;
mod routes;
mod s3;
mod s3_settings;

use std::time::Duration;

use super::{Config, Running, Server};
use crate::server::clock::ClockKind;

/// The start time of the test clock: 2025-11-20 12:00:00.25 UTC.
const START_US: i64 = 1_763_640_000_250_000;
/// Ends a wait that would last for ever. No machine is so slow that it matters otherwise.
const HANG_LIMIT: Duration = Duration::from_secs(600);

/// Starts a server with the test double as its backend.
async fn start(clock: ClockKind) -> Running {
    start_gated(clock).await.0
}

/// Starts a server with the test double as its backend. Also returns the gate that blocks the double's `Slow`
/// operation.
async fn start_gated(clock: ClockKind) -> (Running, double::Gate) {
    let config = Config { clock, start_us: Some(START_US), ..Config::default() };
    let double = double::Double::default();
    let gate = double.gate.clone();
    let server = Server::start_with(config, Box::new(double)).await;
    (server.unwrap(), gate)
}
