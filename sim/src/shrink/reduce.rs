//! Delta debugging: removes ever smaller chunks from a failing plan's steps and faults, as long as it still fails the
//! same way.

use lookback_traffic::shrink::remove_chunks;

use super::Search;
use crate::plan::{Plan, StepList};

/// Removes unnecessary steps.
pub(super) fn remove_steps(search: &mut Search<'_>) {
    let step_list = search.step_list();
    remove_chunks(step_list.steps, |steps| {
        let step_list = search.step_list();
        (!search.exhausted).then(|| search.try_steps(StepList { steps, ..step_list }))
    });
}

/// Removes unnecessary faults.
pub(super) fn remove_faults(search: &mut Search<'_>) {
    let faults = search.plan.faults.clone();
    if faults.is_empty() {
        return;
    }
    remove_chunks(faults, |faults| {
        let plan = Plan { faults, ..search.plan.clone() };
        (!search.exhausted).then(|| search.try_plan(plan))
    });
}
