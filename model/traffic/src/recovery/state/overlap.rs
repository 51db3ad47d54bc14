//! Which steps may overlap or be repeated without a change of what is expected of them.

use super::{Prediction, State};
use crate::recovery::step::{Change, Id, Scope, Step};
use crate::recovery::timeline::{BACKUP_TOLERANCE_S, PITR_TOLERANCE_S};

/// Whether the step starts a restore, an export or an import.
fn recovers(step: &Step) -> bool {
    match step {
        Step::Export { scope, .. } => *scope != Scope::Filtered,
        Step::RestoreBackup { .. }
        | Step::RestoreToTime { .. }
        | Step::ImportExport { .. }
        | Step::ImportFiles { .. } => true,
        _ => false,
    }
}

fn starts_job(step: &Step) -> bool {
    recovers(step) || matches!(step, Step::CreateBackup { .. })
}

impl State {
    /// Applies a [`Step::Together`] or a [`Step::Repeated`], all of whose parts must be certain to succeed.
    pub(super) fn apply_parts(&mut self, step: &Step) -> Option<Prediction> {
        let succeeds = |state: &mut Self, step| state.apply(step) == Some(Prediction::Succeeds);
        let is_allowed = match step.parts() {
            [only] => recovers(only),
            // The second step must not need the result of the first.
            [first, second] => self.can_overlap(first, second) && succeeds(&mut self.clone(), second),
            _ => false,
        };
        let mut next = self.clone();
        (is_allowed && step.parts().iter().all(|part| succeeds(&mut next, part))).then_some(())?;
        *self = next;
        Some(Prediction::Succeeds)
    }

    fn can_overlap(&self, first: &Step, second: &Step) -> bool {
        let is_write = matches!(second, Step::Write { .. } | Step::WriteAs { .. });
        let is_older = |mark: Option<Id>, age_s| {
            let at = mark.and_then(|mark| self.saved_times.get(&mark));
            at.is_some_and(|at| self.now.since(*at).s_min >= age_s)
        };
        // An export that was accepted needs neither its table (EXPORT-FULL-019) nor the table's recovery window any
        // more.
        if let (Step::Export { .. }, Step::DeleteTable { .. } | Step::SetRecovery { .. }) = (first, second) {
            return true;
        }
        (is_write || starts_job(second))
            && match *first {
                Step::Change { change, .. } => {
                    matches!(change, Change::ToggleIndex(_) | Change::ToggleStream)
                }
                // Their expected items are fixed before the write, which therefore has to lie outside their tolerance.
                Step::RestoreToTime { mark, .. } if is_write => is_older(mark, PITR_TOLERANCE_S),
                Step::Export { scope, .. } if is_write => match scope {
                    Scope::Full { mark } => is_older(mark, BACKUP_TOLERANCE_S),
                    Scope::Incremental { to, .. } => is_older(Some(to), BACKUP_TOLERANCE_S),
                    Scope::Filtered => false,
                },
                _ => starts_job(first),
            }
    }
}
