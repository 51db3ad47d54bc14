//! Chooses the fault for each call, from the seed and the call's id, and the times of restarts.
//!
//! As on a real network, the fault rate varies: consecutive calls are grouped into phases, each with its own rate.

use std::time::Duration;

use lookback_faults::Fault;
use lookback_protocol::time::MINUTE_US;
use oorandom::Rand64;

/// The number of calls in a phase.
const PHASE_CALLS: u64 = 150;
/// The longest delay, in milliseconds.
const DELAY_MS_MAX: u64 = 150;
/// How long before the end of the load the last restart begins, so that writes are still under way.
const LAST_RESTART_LEAD_US: i64 = 50_000;

/// How the fault proxy handles one call: an optional [`Fault`], and whether the request is delayed or duplicated.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Delivery {
    pub fault: Option<Fault>,
    /// How long the request is held back.
    pub delay: Option<Duration>,
    /// The delay after which the request is sent again. The client gets the first response.
    pub repeat_after: Option<Duration>,
}

/// Chooses how a call is delivered. Only a write can be duplicated.
pub(crate) fn choose_delivery(seed: u64, call: u64, is_write: bool) -> Delivery {
    // Phases take their random streams from the top of the range, so that they do not collide with call ids.
    let phase_kind = seeded_rng(seed, u64::MAX - call / PHASE_CALLS).rand_range(0..4);
    let mut rng = seeded_rng(seed, call);
    // A quarter of the phases have no faults, and a quarter have many.
    let faults_per_mille = match phase_kind {
        0 => 0,
        1 => 250,
        _ => 40,
    };
    if rng.rand_range(0..1_000) >= faults_per_mille {
        return Delivery::default();
    }
    let delay = Duration::from_millis(rng.rand_range(1..DELAY_MS_MAX + 1));
    let mut delivery = Delivery::default();
    match rng.rand_range(0..10) {
        0 | 1 => delivery.fault = Some(Fault::LoseRequest),
        2..=4 => delivery.fault = Some(Fault::LoseAnswer),
        5 | 6 => delivery.delay = Some(delay),
        7 => delivery.fault = Some(Fault::Slow(delay)),
        _ => delivery.repeat_after = is_write.then_some(delay),
    }
    delivery
}

/// How a client sends a backup, restore or export twice. These calls are too rare for phases, and too slow to be lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Repetition {
    /// After the response, as when that is lost.
    Retried,
    /// Before the response, as after a time-out that is too short.
    Concurrent,
}

/// Chooses whether the backup, restore or export call with this number is sent twice. One in three is.
pub(crate) fn choose_repetition(seed: u64, number: u64) -> Option<Repetition> {
    match seeded_rng(!seed, number).rand_range(0..6) {
        0 => Some(Repetition::Retried),
        1 => Some(Repetition::Concurrent),
        _ => None,
    }
}

/// The times of the restarts since the start of a load: one for each minute, up to three.
///
/// The last of several ends the load, because further writes would repair what it has damaged.
pub(crate) fn choose_restart_times_us(seed: u64, load_us: i64) -> Vec<i64> {
    let (count, mut rng) = ((load_us / MINUTE_US).clamp(1, 3), seeded_rng(!seed, u64::MAX));
    let random_count = (count - 1).max(1);
    let random_times_us = (0..random_count).map(|number| {
        // The first fifth of the load fills the tables.
        let share = 0.2 + 0.7 * (number as f64 + rng.rand_float()) / random_count as f64;
        (load_us as f64 * share) as i64
    });
    random_times_us.chain((count > 1).then_some(load_us - LAST_RESTART_LEAD_US)).collect()
}

fn seeded_rng(seed: u64, stream: u64) -> Rand64 {
    Rand64::new((u128::from(seed) << 64) | u128::from(stream))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_are_determined_by_the_seed() {
        let faults = |seed| (0..2_000).map(|call| choose_delivery(seed, call, true)).collect::<Vec<_>>();
        assert_eq!(faults(7), faults(7));
        assert_ne!(faults(7), faults(8));
    }

    #[test]
    fn every_fault_occurs_and_most_calls_have_none() {
        let count = |predicate: fn(&Delivery) -> bool| {
            (0..20_000).map(|call| choose_delivery(7, call, true)).filter(predicate).count()
        };
        assert!(count(|delivery| delivery.fault == Some(Fault::LoseRequest)) > 100);
        assert!(count(|delivery| delivery.fault == Some(Fault::LoseAnswer)) > 100);
        assert!(count(|delivery| matches!(delivery.fault, Some(Fault::Slow(_)))) > 50);
        assert!(count(|delivery| delivery.delay.is_some()) > 100);
        assert!(count(|delivery| delivery.repeat_after.is_some()) > 100);
        assert!(count(|delivery| *delivery == Delivery::default()) > 15_000);
    }

    #[test]
    fn restarts_vary_with_the_seed_and_the_last_ends_the_load() {
        for (load_s, count) in [(5, 1), (120, 2), (600, 3), (10_000_000, 3)] {
            let load_us = load_s * 1_000_000;
            let [one, other] = [1, 2].map(|seed| choose_restart_times_us(seed, load_us));
            assert!(one.len() == count && one != other && one.is_sorted(), "{one:?}");
            assert!(one.iter().all(|it| (load_us / 5..load_us).contains(it)));
            assert_eq!(one.contains(&(load_us - LAST_RESTART_LEAD_US)), count > 1);
        }
    }

    #[test]
    fn reads_are_never_duplicated() {
        assert!((0..20_000).all(|call| choose_delivery(7, call, false).repeat_after.is_none()));
    }
}
