//! Chooses the fault for each call, from the seed and the call's id.
//!
//! As on a real network, the fault rate varies in phases.

use std::time::Duration;

use oorandom::Rand64;

#[allow(deprecated)]
pub use crate::compat::{Fate, fate};

/// The number of calls in a phase.
const PHASE_CALLS: u64 = 150;
/// The longest delay, in milliseconds.
const DELAY_MS_MAX: u64 = 150;

/// The fault that is injected into one call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NetworkFault {
    /// No fault.
    Spared,
    /// The request never reaches the target; the connection breaks.
    Reset,
    /// The request is carried out; the connection breaks before the answer.
    AnswerDropped,
    /// The request is delayed.
    Delayed(Duration),
    /// The response is delayed.
    AnswerDelayed(Duration),
    /// The request is sent again after this delay. The client gets the first response.
    Duplicated(Duration),
}

/// Chooses the fault for a call. Only a call that `writes` can be duplicated.
pub fn choose_fault(seed: u64, call: u64, writes: bool) -> NetworkFault {
    let phase = draws(seed, u64::MAX - call / PHASE_CALLS).rand_range(0..4);
    let mut draws = draws(seed, call);
    // A quarter of the phases have no faults, and a quarter have many.
    let per_mille = match phase {
        0 => 0,
        1 => 250,
        _ => 40,
    };
    if draws.rand_range(0..1_000) >= per_mille {
        return NetworkFault::Spared;
    }
    let delay = Duration::from_millis(draws.rand_range(1..DELAY_MS_MAX + 1));
    match draws.rand_range(0..10) {
        0 | 1 => NetworkFault::Reset,
        2..=4 => NetworkFault::AnswerDropped,
        5 | 6 => NetworkFault::Delayed(delay),
        7 => NetworkFault::AnswerDelayed(delay),
        _ if writes => NetworkFault::Duplicated(delay),
        _ => NetworkFault::Spared,
    }
}

fn draws(seed: u64, stream: u64) -> Rand64 {
    Rand64::new((u128::from(seed) << 64) | u128::from(stream))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_are_determined_by_the_seed() {
        let faults = |seed| {
            (0..2_000)
                .map(|call| choose_fault(seed, call, true))
                .collect::<Vec<_>>()
        };
        assert_eq!(faults(7), faults(7));
        assert_ne!(faults(7), faults(8));
    }

    #[test]
    fn every_fault_occurs_and_most_calls_have_none() {
        let faults: Vec<NetworkFault> = (0..20_000)
            .map(|call| choose_fault(7, call, true))
            .collect();
        let share = |is: fn(&NetworkFault) -> bool| {
            faults
                .iter()
                .filter(|choose_fault| is(choose_fault))
                .count()
        };
        assert!(share(|choose_fault| matches!(choose_fault, NetworkFault::Reset)) > 100);
        assert!(share(|choose_fault| matches!(choose_fault, NetworkFault::AnswerDropped)) > 100);
        assert!(share(|choose_fault| matches!(choose_fault, NetworkFault::Delayed(_))) > 100);
        assert!(share(|choose_fault| matches!(choose_fault, NetworkFault::AnswerDelayed(_))) > 50);
        assert!(share(|choose_fault| matches!(choose_fault, NetworkFault::Duplicated(_))) > 100);
        assert!(share(|choose_fault| *choose_fault == NetworkFault::Spared) > 15_000);
    }

    #[test]
    fn reads_are_never_duplicated() {
        let faults = (0..20_000).map(|call| choose_fault(7, call, false));
        assert!(
            !faults
                .into_iter()
                .any(|choose_fault| matches!(choose_fault, NetworkFault::Duplicated(_)))
        );
    }
}
