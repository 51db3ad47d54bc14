//! The model's random programs in full number. The quick tier runs a few of them, as a part of the test program
//! `service`.
#![cfg(test)]

mod generator;
#[path = "../../../reference/tests/service"]
#[allow(dead_code, unused_imports, reason = "other tests use the rest")]
mod service {
    mod determinism;
    pub mod fixture;
    pub mod pitr_property;
    pub mod program;
}

use service::{fixture, program};
