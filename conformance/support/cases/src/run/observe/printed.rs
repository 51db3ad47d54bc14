//! Gives a failing step what a started service has printed during it.
//!
//! A step that reads the result of a job also gets what was printed since that job's request.

use super::session::Session;
use crate::case::Step;
use crate::finding::Findings;
use crate::run::steps::continuation::is_read;
use crate::run::steps::step::writes;

/// How many lines of a service's output a failure keeps: the end of a traceback.
pub(in crate::run) const PRINTED_LINES_MAX: usize = 20;

impl Session<'_> {
    /// What the service has printed so far belongs to no later step.
    pub(in crate::run) fn skip_output(&mut self) {
        self.skipped_output_bytes = self.attempt.instance.map_or(0, |it| it.output_bytes());
    }

    pub(in crate::run) fn skip_output_before(&mut self, step: &Step) {
        let starts_work = matches!(step, Step::Call(_)) && !is_read(step);
        if writes(step) || (starts_work && !self.controls.is_beside_job) {
            self.skip_output();
        }
    }

    /// Adds the output to findings of the current step. No later step gets it again.
    pub(in crate::run) fn add_output(&mut self, findings: &mut Findings) {
        self.show_output(findings);
        self.skip_output();
    }

    pub(super) fn show_output(&self, findings: &mut Findings) {
        let position = self.step_id().position;
        let first = findings.0.first_mut();
        let first = first.filter(|it| it.step.position == position || it.step.index.is_none());
        if let Some((first, instance)) = first.zip(self.attempt.instance) {
            first.printed = instance.remarks(self.skipped_output_bytes, PRINTED_LINES_MAX);
        }
    }
}
