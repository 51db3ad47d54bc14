//! The result of shrinking.

use lookback_cases::words;
use serde_json::Value;

use crate::json::Json;
use crate::sequence::Sequence;
use crate::symptom::Failure;
use crate::{pytest, step};

/// A literal case that fails on a service at its last step, and passes on the reference model.
#[derive(Clone, Debug)]
pub struct Reproduction {
    pub(crate) sequence: Sequence,
    pub failure: Failure,
    /// The runs on the service that shrinking has taken.
    pub tries: u32,
    /// Whether every edit has been tried.
    pub is_minimal: bool,
    /// Whether the failure depends on chance.
    pub is_flaky: bool,
}

impl Reproduction {
    /// The fields of its case file that say what it does. They are equal for two findings with the same calls.
    pub fn calls(&self) -> Value {
        self.sequence.file()
    }

    /// The number of its steps, apart from waits.
    pub fn call_count(&self) -> usize {
        let is_wait = |it: &Value| it.has("wait_s") || it.has("let") || step::awaits_work(it);
        self.sequence
            .setup()
            .iter()
            .filter(|it| !is_wait(it))
            .count()
            + 1
    }

    /// What the service has returned in place of what.
    pub fn observation(&self) -> String {
        const CHARS_MAX: usize = 500;
        let parts = [
            Some(words::difference(&self.failure.0)),
            words::insight(&self.failure.0),
        ];
        Vec::from_iter(
            parts
                .iter()
                .flatten()
                .map(|it| lookback_client::shortened(it, CHARS_MAX)),
        )
        .join("; ")
    }

    /// The body of its test, for a report. Of a long one, the middle is left out.
    pub fn outline(&self) -> String {
        const LINES_MAX: usize = 30;
        let body = pytest::body(&self.sequence, Some(&self.failure.0)).text;
        let mut lines = Vec::from_iter(
            body.lines()
                .map(|it| lookback_client::shortened(it, 160) + "\n"),
        );
        if let Some(more @ 2..) = lines.len().checked_sub(LINES_MAX) {
            lines.splice(
                LINES_MAX / 2..LINES_MAX / 2 + more,
                [format!("    ({more} more lines)\n")],
            );
        }
        lines.concat()
    }
}
