//! Random programs of item operations, for comparing two services step by step.
//!
//! A [`Program`] has one or two tables of its own, so programs can run concurrently. Its steps come from a weighted
//! grammar. Most are valid; some have a malformed detail, such as an extra operand; some are corrupted as a whole, such
//! as a truncated body. Each program draws its own weights, and three programs in seven have no malformed details.
//!
//! [`Programs`] is a proptest strategy. [`ProgramValueTree`] shrinks steps, members of requests, expressions, values
//! and waits.

mod batches;
mod condition;
mod control;
mod damage;
mod generator;
mod legacy;
mod placeholders;
mod read;
mod shrink;
mod single;
mod strategy;
mod tables;
mod update;
mod value;

use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use condition::read_expressions;
pub use shrink::ProgramValueTree;
pub use strategy::{Programs, program};

/// The trait of [`ProgramValueTree`], for callers that do not depend on proptest.
pub mod tree {
    pub use proptest::strategy::ValueTree;
}

/// The placeholder for the first table's name in a body. `${t.arn}` is its ARN.
pub const FIRST_TABLE: &str = "${t}";
/// The placeholder for the second table's name in a body. `${u.arn}` is its ARN.
pub const SECOND_TABLE: &str = "${u}";

/// A sequence of calls on its own tables.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Program {
    /// The CreateTable requests of its tables: one or two, named [`FIRST_TABLE`] and [`SECOND_TABLE`].
    pub tables: Vec<Value>,
    /// The calls, in order.
    pub steps: Vec<ProgramStep>,
}

/// One call of a program.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ProgramStep {
    /// The wait before the call, in seconds. Used only if the test can advance the services' clocks.
    #[serde(default)]
    pub gap_s: u32,
    /// The operation's name.
    pub operation: String,
    /// The request's body.
    pub body: Body,
    /// Which part of the response is compared.
    #[serde(default)]
    pub reading: Reading,
}

/// The body of a request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Body {
    /// JSON.
    Json(Value),
    /// Arbitrary text, which need not be valid JSON.
    Raw(String),
}

/// Which part of a step's response is compared.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reading {
    /// The complete response.
    #[default]
    Whole,
    /// The combined results of all pages and Scan segments. Single pages may differ, because the order of the items is
    /// unspecified.
    Pages,
    /// Only whether the request is accepted. It has an ExclusiveStartKey or is corrupted, and the order of the items
    /// is unspecified, so correct services may return different items.
    Outcome,
}

impl ProgramStep {
    /// A call without a preceding wait.
    pub(crate) fn new(operation: &str, body: Value) -> Self {
        Self { gap_s: 0, operation: operation.to_owned(), body: Body::Json(body), reading: Reading::Whole }
    }

    /// Sets which part of the response is compared.
    pub(crate) fn with_reading(mut self, reading: Reading) -> Self {
        self.reading = reading;
        self
    }

    /// The text of the body, with placeholders for table names and ARNs.
    pub fn text(&self) -> String {
        match &self.body {
            Body::Json(value) => value.to_string(),
            Body::Raw(text) => text.clone(),
        }
    }
}
