//! Generates random operations.

use super::{ArtefactMode, EXPIRING, ItemState, LAST_S, Operation, PutCondition, PutOutcome};
use crate::rng::Rng;

/// The features that the operations of one history may use.
pub(super) struct Generator {
    pub(super) items: usize,
    /// Whether each put has a distinct value. Values that encode an expiry time may still repeat.
    pub(super) unique_values: bool,
    /// Whether increments and conditional puts occur.
    pub(super) counters: bool,
    /// Whether transactions and atomic snapshots occur.
    pub(super) atomic_groups: bool,
    /// Whether concurrent transactions are followed by reads.
    pub(super) contended: bool,
    /// Whether time to live is enabled.
    pub(super) expires: bool,
    /// The value that was last generated for `unique_values`. Such values are multiples of ten.
    pub(super) last_unique_value: u8,
}

impl Generator {
    pub(super) fn value(&mut self, rng: &mut Rng) -> u8 {
        if self.expires && rng.one_in(2) {
            return EXPIRING + rng.between(0, LAST_S) as u8;
        }
        if self.unique_values {
            self.last_unique_value += 10;
            return self.last_unique_value;
        }
        rng.between(1, 3) as u8
    }

    fn state(&mut self, rng: &mut Rng) -> ItemState {
        let deleted = rng.one_in(if self.unique_values { 8 } else { 3 });
        (!deleted).then(|| self.value(rng))
    }

    /// The items of a transaction: both if there are two; if there are three, a random two or all of them.
    fn transaction_items(&self, rng: &mut Rng) -> Vec<usize> {
        let excluded_item = rng.below(self.items + 1);
        (0..self.items).filter(|item| *item != excluded_item || self.items == 2).collect()
    }

    fn condition(&self, rng: &mut Rng) -> PutCondition {
        // Prefer values that the item has had.
        let value = match self.unique_values {
            true => 10 * rng.between(1, 1 + i64::from(self.last_unique_value / 10)) as u8,
            false => rng.between(1, 3) as u8,
        };
        match rng.below(4) {
            0 | 1 => PutCondition::Absent,
            2 => PutCondition::Has(value),
            _ => PutCondition::AbsentOrHas(value),
        }
    }

    pub(super) fn operation(&mut self, rng: &mut Rng, from_s: i64) -> Operation {
        let item = rng.below(self.items);
        let unanswered = rng.one_in(5);
        let kind = match (self.contended, from_s) {
            (true, 0..=1) => 2 + rng.below(5),
            (true, _) => 6 + rng.below(4),
            (false, _) => rng.below(12),
        };
        match kind {
            0..=2 => Operation::Write { item, written: self.state(rng), unanswered },
            3 | 4 | 7 if self.counters => match rng.below(2) {
                0 => Operation::Add { item, unanswered, returned: None },
                _ => Operation::ConditionalPut {
                    item,
                    written: self.value(rng),
                    put_condition: self.condition(rng),
                    put_outcome: PutOutcome::Done,
                },
            },
            3..=5 if self.atomic_groups => {
                let mut items = self.transaction_items(rng);
                let has_check = !unanswered && rng.one_in(3);
                let check = has_check.then(|| (items.remove(rng.below(items.len())), None));
                let writes = items.into_iter().map(|item| (item, self.state(rng)));
                Operation::TransactWrite { writes: writes.collect(), check, unanswered }
            }
            6 if self.atomic_groups => {
                let observed = self.transaction_items(rng).into_iter().map(|item| (item, None));
                Operation::TransactGet { observed: observed.collect() }
            }
            9..=11 => {
                let mode = match rng.below(if self.atomic_groups { 6 } else { 4 }) {
                    0..=2 => ArtefactMode::PerItem,
                    3 => ArtefactMode::WritesOnly,
                    4 => ArtefactMode::Atomic,
                    _ => ArtefactMode::AtomicWritesOnly,
                };
                Operation::Artefact { mode, observed: vec![None; self.items] }
            }
            _ => Operation::Get { item, observed: None, strong: !rng.one_in(4) },
        }
    }
}
