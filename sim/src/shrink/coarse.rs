//! The coarse passes of shrinking a failing plan: remove the end of the plan, whole clients and whole tables.

use std::collections::BTreeSet;

use super::Search;
use crate::plan::{Action, Plan, Step, StepList};

/// How long the load phase continues after its last step, so that the step can complete.
const GRACE_US: i64 = 1_000_000;

/// Truncates the plan to the shortest failing prefix that a bisection finds.
pub(super) fn truncate(search: &mut Search<'_>) {
    let times: BTreeSet<i64> = search.step_list().steps.iter().map(|it| it.at_us).collect();
    let times: Vec<i64> = times.into_iter().collect();
    // Both bounds are prefix lengths in `times`: the longest prefix known to pass, and the shortest known to fail.
    let (mut too_short, mut long_enough) = (0, times.len());
    while too_short + 1 < long_enough {
        let middle = too_short.midpoint(long_enough);
        let Some(last_us) = middle.checked_sub(1).and_then(|index| times.get(index)) else {
            break;
        };
        let plan = truncated_plan(&search.plan, search.step_list(), *last_us);
        if search.try_plan(plan) {
            long_enough = middle;
        } else {
            too_short = middle;
        }
        if search.exhausted {
            return;
        }
    }
    let last_us = long_enough.checked_sub(1).and_then(|index| times.get(index));
    let plan = truncated_plan(&search.plan, search.step_list(), last_us.copied().unwrap_or(0));
    if plan != search.plan {
        search.try_plan(plan);
    }
}

/// The plan without the steps after `last_us`, and without the faults that start more than [`GRACE_US`] after it.
fn truncated_plan(plan: &Plan, mut step_list: StepList, last_us: i64) -> Plan {
    step_list.steps.retain(|step| step.at_us <= last_us);
    let mut plan = plan.clone();
    plan.faults.retain(|fault| fault.at_us <= last_us + GRACE_US);
    plan.profile.load_us = plan.profile.load_us.min(last_us + GRACE_US);
    plan.with_steps(step_list)
}

/// Tries to remove all faults, the final table scans, each client's steps and each table.
pub(super) fn remove_clients_and_tables(search: &mut Search<'_>) {
    if !search.plan.faults.is_empty() {
        let plan = Plan { faults: Vec::new(), ..search.plan.clone() };
        search.try_plan(plan);
    }
    if search.step_list().read_at_end {
        let step_list = search.step_list();
        search.try_steps(StepList { read_at_end: false, ..step_list });
    }
    let actors: BTreeSet<_> = search.step_list().steps.iter().map(|it| it.by).collect();
    for actor in actors {
        let mut step_list = search.step_list();
        step_list.steps.retain(|step| step.by != actor);
        search.try_steps(step_list);
    }
    for table in search.step_list().tables {
        let mut step_list = search.step_list();
        step_list.tables.retain(|it| *it != table);
        step_list.steps.retain(|step| !uses_table(step, &table));
        search.try_steps(step_list);
    }
}

fn uses_table(step: &Step, table: &str) -> bool {
    match &step.doing {
        // An admin operation, such as a backup or a restore.
        Action::Deed(admin_step) => admin_step.table == table,
        Action::Call(call) => {
            let mut body = Vec::new();
            call.request.to_json(&mut body);
            let name = format!("\"{table}\"");
            String::from_utf8_lossy(&body).contains(&name)
        }
    }
}
