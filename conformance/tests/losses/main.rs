//! No lost item, backup or table lets a run pass, and no missing feature keeps a run from judging the rest.
//!
//! | module | job |
//! | --- | --- |
//! | `matrix` | one loss on each clock, in each mode and for each question |
//! | `features` | a correct service without some of its features |
//! | `service` | the reference model with one loss, in this process or in one of its own |
//! | `command` | runs the commands of one test in a process of its own |
#![cfg(test)]

#[path = "../product/closed_port.rs"]
mod closed_port;
mod command;
#[cfg(feature = "slow")]
mod features;
#[path = "../hooks/mod.rs"]
mod hooks;
mod matrix;
#[path = "../product/program.rs"]
#[allow(dead_code, reason = "other test programs use the rest")]
mod program;
#[path = "../product/running_clock.rs"]
#[allow(dead_code, reason = "other test programs use the rest")]
mod running_clock;
mod service;

use lookback_allocator as _;
