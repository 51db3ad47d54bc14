//! Attaches to a failure what the service's process has printed during the failing step, such as a traceback. This
//! works only for a service that Lookback has started.
//!
//! A step that reads the result of a job, such as a restore, also gets the output since the request that started the
//! job.

use lookback_case_format::program::Action;
use lookback_findings::finding::Findings;

use super::cursor::Cursor;
use super::env::Env;
use crate::run::steps::continuation::is_read;

/// How many lines of a service's output a failure keeps: the end of a traceback.
pub const PRINTED_LINES_MAX: usize = 20;

#[derive(Default)]
pub struct ServiceOutput {
    /// How many bytes of the output belong to earlier steps.
    skipped_bytes: u64,
}

impl ServiceOutput {
    /// Excludes the output so far from later failures.
    pub fn skip(&mut self, env: Env<'_>) {
        self.skipped_bytes = env.instance.map_or(0, |it| it.output_bytes());
    }

    pub fn skip_before(&mut self, env: Env<'_>, step: &Action, is_beside_job: bool) {
        let starts_work = matches!(step, Action::Call(_) | Action::Restart(_)) && !is_read(step);
        if step.writes_items() || (starts_work && !is_beside_job) {
            self.skip(env);
        }
    }

    /// Adds the output to findings of the current step.
    pub fn show(&self, env: Env<'_>, at: &Cursor, findings: &mut Findings) {
        let position = at.id().position;
        let first = findings.0.first_mut();
        let first = first.filter(|it| it.step.position == position || it.step.index.is_none());
        if let Some((first, instance)) = first.zip(env.instance) {
            first.printed = instance.remarks(self.skipped_bytes, PRINTED_LINES_MAX);
        }
    }
}
