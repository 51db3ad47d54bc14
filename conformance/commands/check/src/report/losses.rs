//! Collects a report's *losses*: missing or wrong items, and backups or tables that are gone. Most come with a case's
//! result. The service's append-only [`LossRecord`] also has those of results that were replaced or abandoned.

use std::collections::BTreeSet;

use lookback_reporting::losses::{Loss, LossRecord, Losses};
use lookback_runner::run::CaseResult;
use lookback_stored_files::expectations::{Criteria, Standing};

use super::Report;

const OUTDATED: &str = "the expectations are older than its case, and may list it under another name";

/// The losses of these results, with their excuses. `repeat` is the command that runs a case again, without
/// `--case ID`.
pub(super) fn of_results(runs: &[CaseResult], criteria: &Criteria, repeat: &str) -> Losses {
    let mut all = Vec::new();
    for run in runs {
        let losses = criteria.losses_of(run);
        let is_outdated =
            !losses.is_empty() && criteria.needs_update(run) && criteria.standing_of(run) == Standing::Unsettled;
        for mut loss in losses {
            if is_outdated {
                loss.doubt.get_or_insert_with(|| OUTDATED.to_owned());
            }
            loss.repeat = format!("{repeat} --case {}", run.id);
            all.push(loss);
        }
    }
    Losses::from_iter(all)
}

impl Report {
    /// Adds each loss of the `record` that none of the `runs` carries, as when the run of its case was abandoned. It
    /// has no excuse.
    pub(crate) fn add_recorded_losses(&mut self, record: &LossRecord, runs: &[CaseResult]) {
        let mut carried = BTreeSet::new();
        for run in runs {
            carried.extend(run.losses.iter().map(|it| (&*run.id, it.entry.cause())));
        }
        let is_dropped = |it: &Loss| !carried.contains(&(&*it.case, &*it.cause));
        self.losses.extend(record.losses().into_iter().filter(is_dropped));
    }

    /// Whether the case of a loss fails the run by itself, so that its failure report already shows the loss.
    pub(super) fn tells(&self, loss: &Loss) -> bool {
        let case = self.cases.iter().find(|it| it.id == loss.case);
        case.is_some_and(|it| it.standing == Standing::Unexpected && !it.is_repair())
    }
}
