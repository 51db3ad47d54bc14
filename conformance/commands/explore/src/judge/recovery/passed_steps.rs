//! Finds a new defect that has the symptom of a known one.
//!
//! Expectations list causes, such as `backup: missing items`, and a second defect may have the same cause. But it shows
//! at other steps. So the expectations also record which steps of each program have passed, and a listed cause that has
//! *spread* to such a step gets a cause of its own. A program is known by a checksum of its steps, so a record never
//! applies to a program of another seed or other options.

use lookback_engine::Explanation;
use lookback_stored_files::expectations::FailingCauses;

use super::FailureGroup;
use crate::run::recovery::Execution;

/// The record of a program has one of these marks for each step, up to the last that has passed.
const PASSED: char = '.';
const NOT_PASSED: char = 'x';

impl Execution {
    /// The checksum of the program, and its record. `None` if it has faults, because what they hit depends on timing.
    pub(crate) fn passed_steps(&self) -> Option<(String, String)> {
        if self.case.faults().next().is_some() {
            return None;
        }
        let failed = self.failed_steps();
        let mut marks = String::new();
        for step in 0..self.case.steps.len() {
            let has_passed = self.has_passed(step) && !failed.contains(&step);
            marks.push(if has_passed { PASSED } else { NOT_PASSED });
        }
        let marks = marks.trim_end_matches(NOT_PASSED).to_owned();
        Some((self.program.checksum(), marks))
    }

    /// Renames each finding whose listed cause has spread, unless reruns have shown that it comes and goes.
    pub(super) fn name_spread_causes(&self, findings: &mut [FailureGroup], gate: &FailingCauses) {
        if findings.is_empty() || gate.passed_steps.is_empty() {
            return;
        }
        let Some(marks) = gate.passed_steps.get(&self.program.checksum()) else {
            return;
        };
        for finding in findings {
            // The cause of a wrong field names that field, so it hides no other defect.
            let is_steady_symptom =
                gate.expects(&finding.cause) && !gate.intermittent.contains(&finding.cause) && !finding.is_of_field();
            let mark = finding.step.and_then(|step| marks.chars().nth(step));
            if !is_steady_symptom || mark != Some(PASSED) {
                continue;
            }
            let cause = format!("{}, at a step that used to pass", finding.cause);
            if !matches!(self.explanations.get(&cause), Some(Explanation::Sometimes)) {
                finding.cause = cause;
                finding.has_spread = true;
            }
        }
    }
}
