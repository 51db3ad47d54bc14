//! Shortens the idle gaps between the steps and faults of a failing plan, as long as it still fails the same way.

use std::collections::BTreeSet;

use super::Search;
use crate::plan::{Plan, StepList};

/// Maximum gap lengths, each tried on all gaps at once. The first limit with which the plan still fails is kept.
const GAP_LIMITS_US: [i64; 5] = [1_000, 20_000, 300_000, 2_000_000, 20_000_000];
/// Gaps longer than this are also shortened individually.
const LONG_GAP_US: i64 = 100_000;
/// The length that such a gap is shortened to.
const SHORTENED_GAP_US: i64 = 1_000;
/// The maximum number of gaps to shorten individually.
const INDIVIDUAL_GAPS_MAX: usize = 12;

/// Shortens all gaps at once, then the longest gaps individually.
pub(super) fn shorten(search: &mut Search<'_>) {
    for limit_us in GAP_LIMITS_US {
        if gaps(&search.plan, &search.step_list()).iter().all(|(_, length_us)| *length_us <= limit_us) {
            continue;
        }
        let plan = with_resized_gaps(search, &|_, length_us| length_us.min(limit_us));
        if search.try_plan(plan) || search.exhausted {
            break;
        }
    }
    let mut longest = gaps(&search.plan, &search.step_list());
    longest.retain(|(_, length_us)| *length_us > LONG_GAP_US);
    longest.sort_by_key(|(_, length_us)| -length_us);
    longest.truncate(INDIVIDUAL_GAPS_MAX);
    // Start with the latest gap: shortening a gap moves whatever comes after it.
    longest.sort_by_key(|(from_us, _)| -from_us);
    for (from_us, _) in longest {
        let plan = with_resized_gaps(search, &|gap_start_us, length_us| {
            if gap_start_us == from_us { SHORTENED_GAP_US } else { length_us }
        });
        search.try_plan(plan);
        if search.exhausted {
            return;
        }
    }
}

/// Time 0, and the times at which a step starts or a fault starts or ends.
fn event_times_us(plan: &Plan, step_list: &StepList) -> BTreeSet<i64> {
    let faults = plan.faults.iter();
    let faults = faults.flat_map(|it| [it.at_us, it.at_us + it.lasts_us]);
    let steps = step_list.steps.iter().map(|step| step.at_us);
    std::iter::once(0).chain(faults).chain(steps).collect()
}

/// The start and length of each gap between events.
fn gaps(plan: &Plan, step_list: &StepList) -> Vec<(i64, i64)> {
    let event_times_us = event_times_us(plan, step_list);
    let next = event_times_us.iter().skip(1);
    let pairs = event_times_us.iter().zip(next);
    pairs.map(|(from_us, to_us)| (*from_us, to_us - from_us)).collect()
}

/// The plan with resized gaps. `new_length` maps a gap's start and old length to its new length.
fn with_resized_gaps(search: &Search<'_>, new_length: &dyn Fn(i64, i64) -> i64) -> Plan {
    let (mut plan, mut step_list) = (search.plan.clone(), search.step_list());
    let mut old_and_new_times = vec![(0, 0)];
    let mut new_us = 0;
    for (from_us, length_us) in gaps(&plan, &step_list) {
        new_us += new_length(from_us, length_us);
        old_and_new_times.push((from_us + length_us, new_us));
    }
    let remap = |us: i64| {
        let index = old_and_new_times.partition_point(|(old_us, _)| *old_us <= us);
        let previous_event = index.checked_sub(1).and_then(|index| old_and_new_times.get(index));
        previous_event.map_or(us, |(old_us, new_us)| new_us + us - old_us)
    };
    for step in &mut step_list.steps {
        step.at_us = remap(step.at_us);
    }
    for fault in &mut plan.faults {
        let end_us = remap(fault.at_us + fault.lasts_us);
        fault.at_us = remap(fault.at_us);
        fault.lasts_us = end_us - fault.at_us;
    }
    plan.profile.load_us = remap(plan.profile.load_us);
    plan.with_steps(step_list)
}
