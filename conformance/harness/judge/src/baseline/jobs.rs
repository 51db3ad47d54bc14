//! A job and its items are one result: COMPLETED is not right where the items are missing.
//!
//! So a step of a job counts as wrong beside a run that admits, at that step, to no greater loss than this job has had.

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

/// Notes in each result of a job what the job has lost. Its own count tells that only if its items are not compared.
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
