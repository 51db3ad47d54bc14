//! What is new about a case, compared with the expectations.
//!
//! The members of [`CaseReport`] are fixed, so this is stored in its texts, `reason` and `expected`.

use super::CaseReport;
use crate::expectations::Standing;
use crate::expectations::changes::{COUNTS_START, GONE, new_line};
use crate::run::Verdict;
use crate::tier::finding::{self, Finding};

/// Precedes the new and the vanished differences in [`CaseReport::reason`].
pub(super) const FAILURE_CHANGED: &str = "the known failure has changed\n";
/// [`CaseReport::expected`] of a case whose verdict does not count yet.
pub(super) const NEW_CASE: &str =
    "this release of Lookback has added or changed the case since the expectations were written";

impl CaseReport {
    /// One line for each change of a known failure; `None` if there is none.
    pub(super) fn changes(&self) -> Option<&str> {
        self.reason.as_ref()?.strip_prefix(FAILURE_CHANGED)
    }

    /// Whether the case is better than its expectation: it passes, or only known differences are gone.
    pub(super) fn is_repair(&self) -> bool {
        let changes = self.changes();
        let are_only_gone = changes.is_some_and(|it| it.lines().all(|line| line.starts_with(GONE)));
        self.standing == Standing::Unexpected && (self.verdict == Verdict::Pass || are_only_gone)
    }

    /// Whether the verdict differs from the expectations, but the case is newer than they are.
    pub(super) fn is_new(&self) -> bool {
        self.expected.as_deref() == Some(NEW_CASE)
    }

    /// Whether the user has to look at the case: it is not as expected, and no repair.
    pub(super) fn needs_attention(&self) -> bool {
        self.standing != Standing::Expected && !self.is_repair()
    }

    /// The findings that the expectations do not know. Of a failure that has not changed, these are all.
    pub(super) fn new_findings(&self) -> Vec<Finding<'_>> {
        let all = Vec::from_iter(self.failure.iter().flat_map(finding::all));
        let new = all.iter().filter(|it| self.line_about(it).is_some());
        match Vec::from_iter(new.copied()) {
            new if new.is_empty() => all,
            new => new,
        }
    }

    /// For a new finding of a known failure: how many differences its place had and has, as in `3 before, 5 now`.
    pub(super) fn counts_of(&self, finding: &Finding<'_>) -> Option<&str> {
        self.line_about(finding)?.strip_prefix(COUNTS_START)
    }

    /// The rest of the line that reports a finding as new.
    fn line_about(&self, finding: &Finding<'_>) -> Option<&str> {
        let (mut lines, start) = (self.changes()?.lines(), new_line(finding));
        lines.find_map(|line| line.strip_prefix(&start))
    }
}
