//! The verdict of a case.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The verdict of a case. A case that passes or fails counts as *attempted*.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// Every expectation held.
    Pass,
    /// An expectation did not hold.
    Fail,
    /// The target lacks a capability, or never reached the state that the case tests.
    Unsupported,
    /// No verdict because of a throttle, a time-out or a connection failure.
    Indeterminate,
    /// The correct response is unknown, so the actual one was only recorded.
    Unspecified,
    /// Suspended: a later run with the same `--resume FILE` finishes it.
    Pending,
}

impl Verdict {
    /// Each verdict, in the order of a report.
    pub const ALL: [Self; 6] = [
        Self::Pass,
        Self::Fail,
        Self::Unsupported,
        Self::Indeterminate,
        Self::Unspecified,
        Self::Pending,
    ];

    /// The verdict's name in reports.
    pub fn word(self) -> &'static str {
        match self {
            Self::Pass => "pass",
            Self::Fail => "fail",
            Self::Unsupported => "unsupported",
            Self::Indeterminate => "indeterminate",
            Self::Unspecified => "unspecified",
            Self::Pending => "pending",
        }
    }
}
