//! Chooses the operations of a usual random program. Its generators are dealt like cards from a shuffled deck, not
//! picked independently, so that even a short run uses each of them. `Plan::script` calls it, and so do bursts and
//! programs on a real clock.

use super::{Draw, Generator};
use lookback_machine::Known;
use lookback_machine::operation::Operation;
use lookback_machine::random::Random;

/// After about so many operations, everything that should be recoverable is recovered and compared.
pub(super) const CHECK_INTERVAL: usize = 90;
/// How many saved times of each table such a check recovers.
const CHECKED_INSTANT_COUNT: usize = 3;

/// Each generator, with the number of its cards in the deck.
const CARDS: [(Generator, usize); 33] = [
    (Draw::send_single_writes, 10),
    (Draw::send_batch, 3),
    (Draw::send_transaction, 3),
    (Draw::send_unusual_write, 2),
    (Draw::write_one_key_repeatedly, 3),
    (Draw::change_items_slightly, 1),
    (Draw::send_invalid_write_if_allowed, 2),
    (Draw::race_on_items, 1),
    (Draw::delete_many_items, 1),
    (Draw::save_instant_and_write, 6),
    (Draw::save_instant_amid_writes, 1),
    (Draw::export_uniform_period, 1),
    (Draw::export_extreme_period, 1),
    (Draw::wait_for_hours, 1),
    (|draw, _| draw.wait_for_days(), 2),
    (Draw::recover_end_of_window, 1),
    (Draw::take_backup, 1),
    (Draw::take_series_of_backups, 1),
    (|draw, _| draw.delete_spare_backup(), 1),
    (Draw::start_restore, 3),
    (Draw::start_exports, 1),
    (Draw::export_to_missing_bucket, 1),
    (|draw, _| draw.start_imports(), 3),
    (|draw, _| draw.repeat_any(), 2),
    (|draw, _| draw.create_table(), 1),
    (Draw::replace_table, 1),
    (Draw::enable_recovery, 1),
    (Draw::interrupt_recovery, 1),
    (Draw::change_recovery_period, 1),
    (Draw::exercise_time_to_live, 2),
    (Draw::change_index, 2),
    (Draw::change_setting, 3),
    (Draw::create_namesake, 1),
];

impl Draw {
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
            let generator = self.next_card();
            if let Some(table) = self.next_table() {
                generator(self, table);
            }
            // A few jobs may go on beside the next operations.
            let running_max = self.rng.one_of(&[0, 2]);
            if self.state().jobs.len() > running_max {
                self.apply(Operation::Await);
            }
        }
    }

    /// Takes the top card, from a newly shuffled deck if the old one is used up.
    fn next_card(&mut self) -> Generator {
        if self.deck.is_empty() {
            let mut cards = Vec::new();
            for (generator, count) in CARDS {
                cards.extend(vec![generator; count]);
            }
            self.deck = self.rng.shuffled(cards);
        }
        self.deck.pop().known("a card")
    }
}
