//! Gives a promise that a long history has broken its reason. Most steps of the history are irrelevant to the failure,
//! so the reason may only name what is left after shrinking.

use lookback_case_format::corpus::Corpus;
use lookback_command::counted;
use lookback_findings::finding::{Finding, StepId};
use lookback_reporting::failure_report::FailureReport;
use lookback_reproduce::Reproduction;

use super::PromiseRow;

/// An attempt to shrink a breach.
pub struct Shrunk {
    pub case_id: String,
    pub step: StepId,
    /// `None` if the failure could not be reproduced by the case's calls alone.
    told: Option<Reproduced>,
}

struct Reproduced {
    reason: String,
    needs_deletion: bool,
    has_long_wait: bool,
    failure_report: FailureReport,
}

impl Shrunk {
    pub fn new(corpus: &Corpus, case_id: &str, breach: &Finding, reproduction: Option<&Reproduction>) -> Self {
        let told = reproduction.map(|shrunk| {
            let clause = shrunk.clause("").and_then(|id| corpus.clauses.get(id));
            let mut failure_report = shrunk.failure_report(clause);
            let (calls, reason) = (counted(shrunk.call_count(), "call"), shrunk.reason());
            failure_report.title = format!("FAIL  {case_id}, shrunk to {calls}: {reason}");
            Reproduced {
                reason,
                needs_deletion: shrunk.deletes_table_after_backup(),
                has_long_wait: shrunk.has_long_wait(),
                failure_report,
            }
        });
        Self { case_id: case_id.to_owned(), step: breach.step.clone(), told }
    }

    /// Whether the failure needs a table to be deleted after a backup, if that is known.
    pub(super) fn needs_deletion(&self) -> Option<bool> {
        self.told.as_ref().map(|it| it.needs_deletion)
    }

    /// `None` if the failure could not be reproduced by the case's calls alone.
    pub fn into_failure_report(self) -> Option<FailureReport> {
        self.told.map(|it| it.failure_report)
    }

    pub fn is_of(&self, case_id: &str, breach: &Finding) -> bool {
        self.case_id == case_id && self.step == breach.step
    }
}

pub fn of<'s>(all: &'s [Shrunk], case_id: &str, breach: &Finding) -> Option<&'s Shrunk> {
    all.iter().find(|it| it.is_of(case_id, breach))
}

/// Gives a row the reason and the failure report of its breach, if that was shrunk.
pub fn add(row: &mut PromiseRow, all: &[Shrunk]) {
    let breach = row.case.as_deref().zip(row.breach.as_deref());
    let shrunk = breach.and_then(|(case_id, finding)| of(all, case_id, finding));
    let told = shrunk.and_then(|it| it.told.as_ref());
    // If the failure needs the long wait, keep the original reason, which names that wait.
    if let Some(found) = told.filter(|it| !(row.names_wait && it.has_long_wait)) {
        row.reason = Some(found.reason.clone());
        row.failure_report = Some(found.failure_report.clone());
    }
}
