//! Tests of the public API, through the AWS SDK.

#![cfg(test)]

mod callers;
mod clocks;
mod determinism;
mod disaster;
mod faults;
#[cfg(all(madsim, unix))]
mod in_madsim;
mod notes;
#[path = "../../examples/disaster_recovery/runbook.rs"]
mod runbook;
#[path = "../../examples/disaster_recovery/scenario.rs"]
mod scenario;
#[path = "../../examples/disaster_recovery/shop.rs"]
mod shop;
mod throttling;
mod timers;
mod transcript;
mod waits;
