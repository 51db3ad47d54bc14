//! Rearranges the case steps of program steps that overlap or are repeated.

use serde_json::{Value, json};

use super::{Script, merged, with_retries};
use crate::recovery::step::JOB_OPERATIONS;
use crate::recovery::timeline::JOB_S_MAX;

/// No clause says that a job is accepted while another one runs, so a service may ask the client to wait.
const BUSY_ERRORS: [&str; 5] = [
    "TableInUseException",
    "ResourceInUseException",
    "BackupInUseException",
    "LimitExceededException",
    "ContinuousBackupsUnavailableException",
];

impl Script {
    /// The position of the first call from `from` on that starts a job.
    fn job_start(&self, from: usize) -> Option<usize> {
        let starts_job = |step: &Value| JOB_OPERATIONS.iter().any(|it| step.get("call") == Some(&json!(it)));
        Some(from + self.steps.get(from..)?.iter().position(starts_job)?)
    }

    /// Of the two program steps that begin at these positions, lets the second run directly after the first has started
    /// its job.
    pub(super) fn overlap(&mut self, first: usize, second: usize) -> Option<()> {
        if let Some(call) = self.job_start(second).and_then(|at| self.steps.get_mut(at)) {
            let allowed = call.pointer("/always/error").and_then(Value::as_array);
            let allowed = allowed.into_iter().flatten().filter_map(Value::as_str);
            let others = allowed.filter(|it| !BUSY_ERRORS.contains(it));
            *call = with_retries(call.clone(), &Vec::from_iter(others.chain(BUSY_ERRORS)), JOB_S_MAX);
        }
        let rest = self.job_start(first)? + 1;
        let deferred_count = second.checked_sub(rest)?;
        self.steps.get_mut(rest..)?.rotate_left(deferred_count);
        self.origins.get_mut(rest..)?.rotate_left(deferred_count);
        Some(())
    }

    /// Sends the call that starts the job of the program step at `from` once more, as a client does that has missed the
    /// response.
    pub(super) fn repeat(&mut self, from: usize) -> Option<()> {
        let at = self.job_start(from)?;
        let call = self.steps.get_mut(at)?;
        if call.get("call")? == "ExportTableToPointInTime" {
            let input = call.get_mut("in")?;
            *input = merged(input.take(), json!({ "ClientToken": format!("${{case}}-{at}") }));
        }
        let again = json!({ "call": call.get("call"), "in": call.get("in"), "observe": true });
        self.steps.insert(at + 1, again);
        self.origins.insert(at + 1, self.origins.get(at)?.clone());
        Some(())
    }
}
