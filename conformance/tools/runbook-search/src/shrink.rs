//! Shrinks a failing scenario until no single fault or choice can be removed.

use lookback_faults::PlacedFault;
use lookback_reference_server::scenario::Scenario;
use lookback_traffic::shrink::remove_chunks;

/// Returns the smallest scenario found. `fails` returns whether the command fails under a candidate, or `None` to end
/// the search.
pub(crate) fn shrink(mut best: Scenario, mut fails: impl FnMut(&Scenario) -> Option<bool>) -> Scenario {
    // Each run may take seconds, so no candidate is tried twice.
    let mut passing = Vec::new();
    let mut adopt_if_failing = |best: &mut Scenario, candidate: Scenario| {
        if passing.contains(&candidate) {
            return Some(false);
        }
        let failed = fails(&candidate)?;
        if failed {
            *best = candidate;
        } else {
            passing.push(candidate);
        }
        Some(failed)
    };
    loop {
        let size_before = best.size();
        remove_chunks(best.faults.clone(), |faults| {
            let mut candidate = best.clone();
            candidate.faults = faults;
            adopt_if_failing(&mut best, candidate)
        });
        remove_chunks(best.choices.clone(), |choices| {
            let mut candidate = best.clone();
            candidate.choices = choices;
            adopt_if_failing(&mut best, candidate)
        });
        for candidate in renumbered_candidates(&best) {
            if adopt_if_failing(&mut best, candidate) != Some(false) {
                break;
            }
        }
        if best.size() == size_before {
            return best;
        }
    }
}

/// Candidates that drop one fault or choice and move the later faults of one operation one call
/// earlier.
///
/// A fault or a choice may be needed only because it causes a retry, which shifts the numbers of the later calls.
fn renumbered_candidates(scenario: &Scenario) -> Vec<Scenario> {
    let is_counted_with = |a: &PlacedFault, b: &PlacedFault| a.operation == b.operation && a.test == b.test;
    let shift_faults_earlier = |mut candidate: Scenario, like: &PlacedFault, after_nth: u64| {
        for fault in &mut candidate.faults {
            fault.nth -= u64::from(is_counted_with(fault, like) && fault.nth > after_nth);
        }
        candidate
    };
    let mut candidates = Vec::new();
    for (position, fault) in scenario.faults.iter().enumerate() {
        let mut candidate = scenario.clone();
        candidate.faults.remove(position);
        candidates.push(shift_faults_earlier(candidate, fault, fault.nth));
        let previous = fault.nth.saturating_sub(1);
        let previous_call_has_no_fault =
            !scenario.faults.iter().any(|it| is_counted_with(it, fault) && it.nth == previous);
        if previous > 0 && previous_call_has_no_fault {
            for position in 0..scenario.choices.len() {
                let mut candidate = scenario.clone();
                candidate.choices.remove(position);
                candidates.push(shift_faults_earlier(candidate, fault, previous));
            }
        }
    }
    candidates
}

#[cfg(test)]
mod tests {
    use lookback_faults::Fault;
    use lookback_reference_server::scenario::Session;

    use super::*;

    fn backup_fault(nth: u64, fault: Fault) -> PlacedFault {
        PlacedFault::new("CreateBackup", nth, fault)
    }

    fn scenario() -> Scenario {
        let mut scenario = Session::random(1, &[]).activity().scenario;
        scenario.faults = vec![backup_fault(1, Fault::Throttle), backup_fault(3, Fault::LoseAnswer)];
        scenario
    }

    #[test]
    fn a_fault_and_a_choice_that_fail_only_together_are_both_kept() {
        let (choice, fault) = (scenario().choices[3], backup_fault(3, Fault::LoseAnswer));
        let shrunk = shrink(scenario(), |candidate| {
            Some(candidate.choices.contains(&choice) && candidate.faults.contains(&fault))
        });
        assert_eq!((shrunk.choices, shrunk.faults), (vec![choice], vec![fault]));
    }

    #[test]
    fn faults_and_choices_that_only_cause_a_retry_are_removed() {
        let (choice, throttle) = (scenario().choices[3], backup_fault(1, Fault::Throttle));
        let shrunk = shrink(scenario(), |candidate| {
            let retries =
                u64::from(candidate.choices.contains(&choice)) + u64::from(candidate.faults.contains(&throttle));
            Some(candidate.faults.contains(&backup_fault(1 + retries, Fault::LoseAnswer)))
        });
        assert_eq!(shrunk.describe(), ["the answer to the 1st CreateBackup was lost"]);
    }
}
