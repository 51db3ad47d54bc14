//! Draws the faults of a seed: which kinds it has, and which of them strike at each call.

use std::cell::Cell;
use std::collections::BTreeMap;

use lookback_protocol::wire::Operation;

use super::{FaultKind, Faults, PlannedFault};
use crate::rng::{SeededRng, Stream};

/// The share of seeds without any fault.
const CALM_PER_MILLE: u32 = 100;
/// The chance that a fault begins a burst, during which the next calls are struck far more often.
const BURST_PER_MILLE: u32 = 150;
const BURST_CALLS: u32 = 6;
const BURST_FACTOR: u32 = 8;
/// The chance that a fault of the service follows directly on another fault.
const PAIR_PER_MILLE: u32 = 200;
/// However a call is weighted, most attempts have to get through.
const CHANCE_PER_MILLE_MAX: u32 = 400;
/// The share of delayed calls on items that arrive only after their client has given up.
const AFTER_TIMEOUT_PER_MILLE: u32 = 600;
/// A request that is delayed by no more than this is answered in time.
const SHORT_DELAY_MS_MAX: i64 = 7_000;

/// What a call is, as far as faults are concerned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Target {
    /// It starts or ends work, or changes a setting.
    Change,
    Transaction,
    /// Another call on items.
    Item,
    /// A description or a listing.
    Look,
    S3Write,
    S3Read,
}

impl Target {
    pub fn of_call(name: &str) -> Option<Self> {
        use Operation as Op;
        match name {
            "PutObject" => return Some(Self::S3Write),
            "GetObject" | "ListObjects" => return Some(Self::S3Read),
            _ => {}
        }
        Some(match Operation::from_name(name)? {
            Op::CreateTable | Op::UpdateTable | Op::DeleteTable => Self::Change,
            Op::UpdateContinuousBackups | Op::UpdateTimeToLive => Self::Change,
            Op::CreateBackup | Op::DeleteBackup => Self::Change,
            Op::RestoreTableFromBackup | Op::RestoreTableToPointInTime => Self::Change,
            Op::ExportTableToPointInTime | Op::ImportTable => Self::Change,
            Op::TransactWriteItems => Self::Transaction,
            Op::PutItem | Op::UpdateItem | Op::DeleteItem | Op::BatchWriteItem => Self::Item,
            Op::GetItem => Self::Item,
            _ => Self::Look,
        })
    }

    pub fn admits(self, kind: FaultKind) -> bool {
        match self {
            _ if kind.is_of_service() => true,
            Self::S3Write => kind.is_of_s3(),
            Self::S3Read => kind.is_of_s3() && kind != FaultKind::S3HalfObject,
            _ => !kind.is_of_s3(),
        }
    }

    /// By how much the rate of a kind is multiplied at such a call.
    fn weight(self, kind: FaultKind) -> u32 {
        match (self, kind) {
            _ if !self.admits(kind) => 0,
            // Only these calls name times.
            (Self::Change, FaultKind::ClientClock) => 1,
            (_, FaultKind::ClientClock) => 0,
            (Self::Change, _) if kind.is_of_service() => 10,
            (Self::S3Write | Self::S3Read, _) if kind.is_of_service() => 5,
            (Self::Change | Self::Transaction, _) if !kind.is_of_service() => 3,
            _ => 1,
        }
    }
}

impl Faults {
    /// The rates of a seed. Each kind is absent, rare or frequent, because one kind often hides what another would
    /// reveal.
    pub(in crate::recovery) fn of_seed(seed: u64) -> Self {
        let rng = SeededRng::numbered(seed, Stream::Swarm, 0);
        let is_calm = rng.chance(CALM_PER_MILLE);
        let rate = |kind: FaultKind| {
            // A wrong clock of the service widens every bound of its run, so most seeds have none.
            let (present_per_mille, rates) = match kind {
                FaultKind::Crash => (600, [2, 6]),
                FaultKind::Stall => (400, [2, 6]),
                FaultKind::ClockStep | FaultKind::ClockDrift => (250, [5, 15]),
                FaultKind::ClientClock => (400, [30, 100]),
                _ if kind.is_of_s3() => (500, [30, 120]),
                _ => (500, [10, 40]),
            };
            let rate = rng.pick(&rates).copied()?;
            (rng.chance(present_per_mille) && !is_calm).then_some((kind, rate))
        };
        Self::PerMille(FaultKind::ALL.into_iter().filter_map(rate).collect())
    }
}

/// The random state from which a run draws its faults. Nothing else uses it, so a list of them can take its place.
#[derive(Debug)]
pub(super) struct Dice {
    rng: SeededRng,
    /// How many more calls belong to the current burst.
    burst_calls: Cell<u32>,
}

impl Dice {
    pub fn new(seed: u64) -> Self {
        Self { rng: SeededRng::new(seed, Stream::Faults), burst_calls: Cell::new(0) }
    }

    /// The faults that strike at one call: none, one, or a pair. `tied` makes a fault of a kind at that call.
    pub fn faults_at(
        &self,
        rates: &BTreeMap<FaultKind, u32>,
        target: Target,
        tied: impl Fn(FaultKind) -> PlannedFault,
    ) -> Vec<PlannedFault> {
        let burst_calls = self.burst_calls.get();
        self.burst_calls.set(burst_calls.saturating_sub(1));
        let factor = if burst_calls > 0 { BURST_FACTOR } else { 1 };
        let chances = rates.iter().map(|(kind, rate)| (*kind, i64::from(rate * target.weight(*kind) * factor)));
        let total: i64 = chances.clone().map(|(_, chance)| chance).sum();
        if self.rng.between(0, 999) >= total.min(CHANCE_PER_MILLE_MAX.into()) {
            return Vec::new();
        }
        let Some(kind) = self.rng.weighted(&Vec::from_iter(chances)) else {
            return Vec::new();
        };
        if burst_calls == 0 && self.rng.chance(BURST_PER_MILLE) {
            self.burst_calls.set(BURST_CALLS);
        }
        let first = PlannedFault {
            size_ms: self.size_ms(kind, target),
            after_ms: self.after_ms().filter(|_| kind.is_of_service()),
            ..tied(kind)
        };
        let of_service = Vec::from_iter(rates.keys().filter(|it| it.is_of_service()));
        // Faults of the network are so frequent that most pairs would otherwise begin with one, at a call that does not
        // matter.
        let may_pair = kind.is_of_service() || kind.is_of_s3() || target == Target::Change;
        let second = self.rng.pick(&of_service);
        let second = second.filter(|_| may_pair && self.rng.chance(PAIR_PER_MILLE));
        let second = second.map(|kind| PlannedFault {
            size_ms: self.size_ms(**kind, target),
            after_ms: Some(self.after_ms_of_second(&first)),
            ..tied(**kind)
        });
        [first].into_iter().chain(second).collect()
    }

    /// A duration whose order of magnitude is uniform, since jobs take anything from milliseconds to minutes.
    fn any_magnitude_ms(&self, least_ms: i64, most_ms: i64) -> i64 {
        let doublings = self.rng.between(0, (most_ms / least_ms).ilog2().into());
        let low_ms = least_ms << doublings;
        self.rng.between(low_ms, (2 * low_ms).min(most_ms))
    }

    fn size_ms(&self, kind: FaultKind, target: Target) -> i64 {
        let (least_ms, most_ms) = kind.sizes_ms();
        let may_arrive_late = matches!(target, Target::Item | Target::Transaction);
        match kind {
            FaultKind::Delayed if may_arrive_late && self.rng.chance(AFTER_TIMEOUT_PER_MILLE) => {
                self.rng.between(SHORT_DELAY_MS_MAX + 1_000, most_ms)
            }
            FaultKind::Delayed => self.rng.between(1, SHORT_DELAY_MS_MAX),
            FaultKind::Crash => self.any_magnitude_ms(50, most_ms),
            FaultKind::Stall => self.any_magnitude_ms(1_000, most_ms),
            // Clocks are set in whole seconds.
            FaultKind::ClockStep => {
                let seconds = self.rng.pick(&[-4, -3, -2, -1, 1, 2, 3, 4]);
                seconds.map_or(0, |it| it * 1_000)
            }
            _ => self.rng.between(least_ms, most_ms),
        }
    }

    fn after_ms(&self) -> Option<i64> {
        match self.rng.between(0, 4) {
            0 => None,
            1 | 2 => Some(0),
            _ => Some(self.any_magnitude_ms(4, 120_000)),
        }
    }

    /// The second fault of a pair meets the service while it recovers from the first.
    fn after_ms_of_second(&self, first: &PlannedFault) -> i64 {
        let outage_ms = match first.kind {
            FaultKind::Crash | FaultKind::Stall => first.size_ms,
            _ => 0,
        };
        first.after_ms.unwrap_or(0) + outage_ms + self.any_magnitude_ms(2, 2_000)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_is_in_some_seeds_and_not_in_others() {
        for kind in FaultKind::ALL {
            let has_kind = |seed| match Faults::of_seed(seed) {
                Faults::PerMille(rates) => rates.contains_key(&kind),
                Faults::Listed(_) => false,
            };
            let count = (0..100).filter(|seed| has_kind(*seed)).count();
            assert!((10..=70).contains(&count), "{kind:?}: {count}");
            assert_eq!(serde_json::json!(kind), kind.name());
        }
    }

    #[test]
    fn drawn_faults_are_valid_in_a_plan_and_come_in_pairs_too() {
        let rates = FaultKind::ALL.into_iter().map(|it| (it, 20)).collect();
        let (dice, mut pair_count) = (Dice::new(1), 0);
        for call in ["CreateBackup", "PutItem", "Scan", "PutObject", "GetObject"] {
            let tied =
                |kind| PlannedFault { step: 0, call: call.to_owned(), skip: 0, kind, size_ms: 0, after_ms: None };
            for _ in 0..2_000 {
                let faults = dice.faults_at(&rates, Target::of_call(call).unwrap(), tied);
                pair_count += usize::from(faults.len() == 2);
                assert_eq!(Faults::Listed(faults).validate(1), Ok(()));
            }
        }
        assert!(pair_count > 100);
    }
}
