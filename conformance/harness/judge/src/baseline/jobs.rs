//! Ties the steps of a *job* (a restore, an export or an import) to the items that it has lost, for the comparison of
//! two builds.
//!
//! Suppose that an import loses all items on both builds, and the baseline reports COMPLETED while the change reports
//! FAILED. The honest status is no regression. So a step of a job counts as wrong if the other run, at that step,
//! reports no greater loss than this job has really had.

use std::collections::BTreeMap;

use lookback_findings::finding::{Got, Tier};
use lookback_findings::verdict::check_log::LoggedJob;
use lookback_gate::baseline::table::{BaselineRow, Loss};

use super::results::CheckedResult;
use super::{CheckId, RunDefect};

/// Where the description of a job counts its items.
const ITEM_COUNTS: [&str; 2] = ["/ImportTableDescription/ImportedItemCount", "/ExportDescription/ItemCount"];

fn wrong_count(checked: &CheckedResult<RunDefect>) -> Option<&RunDefect> {
    let is_count = |pointer: &str| ITEM_COUNTS.contains(&pointer);
    let mut defects = checked.defects().into_iter();
    defects.find(|it| it.finding.pointer().is_some_and(is_count))
}

/// Notes in the result of each step of a job how much the job has lost. The item count that the job reports is used
/// only if its items were not compared.
pub(super) fn note_loss(job: &LoggedJob, checks: &mut BTreeMap<CheckId, CheckedResult<RunDefect>>) {
    let steps = Vec::from_iter(job.steps.iter().map(CheckId::of_step));
    let losses = steps.iter().filter_map(|id| checks.get(id)).map(|checked| {
        let counted = match wrong_count(checked).filter(|_| !job.is_compared) {
            Some(it) if it.finding.got == Got::of(Some(&0.into())) => Loss::All,
            Some(_) => Loss::Part,
            None => Loss::Nothing,
        };
        counted.max(checked.loss(Tier::Data))
    });
    let loss = losses.max().unwrap_or(Loss::Nothing);
    for id in steps {
        checks.entry(id).and_modify(|checked| {
            checked.loss_of_job = loss;
            // A job that has done nothing has its other counts right by luck.
            if let Some(defect) = wrong_count(checked).filter(|_| loss == Loss::All).cloned() {
                checked.add(Vec::new(), BaselineRow::Field, Tier::Behaviour, defect);
            }
        });
    }
}
