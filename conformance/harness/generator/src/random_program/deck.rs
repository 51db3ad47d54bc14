//! Chooses the operations of a usual random program. Its generators are dealt like cards from a shuffled deck, not
//! picked independently, so that even a short run uses each of them. `Plan::script` calls it, and so do bursts and
//! programs on a real clock.

use lookback_machine::Known;
use lookback_machine::operation::Operation;
use lookback_machine::random::Random;

use super::{AddOperations, Generator};

/// After about so many operations, everything that should be recoverable is recovered and compared.
pub(super) const CHECK_INTERVAL: usize = 90;
/// How many saved times of each table such a check recovers.
const CHECKED_INSTANT_COUNT: usize = 3;

/// Each generator, with the number of its cards in the deck.
const CARDS: [(AddOperations, usize); 33] = [
    (Generator::send_single_writes, 10),
    (Generator::send_batch, 3),
    (Generator::send_transaction, 3),
    (Generator::send_unusual_write, 2),
    (Generator::write_one_key_repeatedly, 3),
    (Generator::change_items_slightly, 1),
    (Generator::send_invalid_write_if_allowed, 2),
    (Generator::race_on_items, 1),
    (Generator::delete_many_items, 1),
    (Generator::save_instant_and_write, 6),
    (Generator::save_instant_amid_writes, 1),
    (Generator::export_uniform_period, 1),
    (Generator::export_extreme_period, 1),
    (Generator::wait_for_hours, 1),
    (|generator, _| generator.wait_for_days(), 2),
    (Generator::recover_end_of_window, 1),
    (Generator::take_backup, 1),
    (Generator::take_series_of_backups, 1),
    (|generator, _| generator.delete_spare_backup(), 1),
    (Generator::start_restore, 3),
    (Generator::start_exports, 1),
    (Generator::export_to_missing_bucket, 1),
    (|generator, _| generator.start_imports(), 3),
    (|generator, _| generator.repeat_any(), 2),
    (|generator, _| generator.create_table(), 1),
    (Generator::replace_table, 1),
    (Generator::enable_recovery, 1),
    (Generator::interrupt_recovery, 1),
    (Generator::change_recovery_period, 1),
    (Generator::exercise_time_to_live, 2),
    (Generator::change_index, 2),
    (Generator::change_setting, 3),
    (Generator::create_namesake, 1),
];

impl Generator {
    /// Deals a program of this length, with a backup and a check of the invariant after each [`CHECK_INTERVAL`].
    pub fn deal_with_checks(&mut self, length: usize) {
        for end in (CHECK_INTERVAL..=length).step_by(CHECK_INTERVAL) {
            self.deal_until(end);
            if let Some(table) = self.next_table() {
                self.take_backup(table);
            }
            self.check_invariant(CHECKED_INSTANT_COUNT);
        }
    }

    /// Runs one generator after another, until the program has at least so many operations.
    pub fn deal_until(&mut self, operation_count: usize) {
        while self.machine.operation_count() < operation_count {
            let add_operations = self.next_card();
            if let Some(table) = self.next_table() {
                add_operations(self, table);
            }
            // A few jobs may go on beside the next operations.
            let running_max = self.rng.one_of(&[0, 2]);
            if self.state().jobs.len() > running_max {
                self.apply(Operation::Await);
            }
        }
    }

    /// Takes the top card, from a newly shuffled deck if the old one is used up.
    fn next_card(&mut self) -> AddOperations {
        if self.deck.is_empty() {
            let mut cards = Vec::new();
            for (add_operations, count) in CARDS {
                cards.extend(vec![add_operations; count]);
            }
            self.deck = self.rng.shuffled(cards);
        }
        self.deck.pop().known("a card")
    }
}
