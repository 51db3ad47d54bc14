//! Chooses the operations of an ordinary random program. Generators are dealt like cards from a shuffled deck, not picked independently,
//! so that even a short run uses each of them.
//!
//! The *invariant* is that everything that should be recoverable can be recovered with the right items.

use super::{Choice, Draw};
use crate::operation::Operation;
use crate::random::Random;

/// The invariant is checked after about so many operations.
pub(super) const CHECK_INTERVAL: usize = 90;
/// How many earlier instants of each table such a check recovers.
const CHECKED_INSTANT_COUNT: usize = 3;

/// Each choice, with the number of its cards in the deck.
const CHOICES: [(Choice, usize); 33] = [
    (Draw::single_writes, 10),
    (Draw::batch, 3),
    (Draw::transaction, 3),
    (Draw::unusual_write, 2),
    (Draw::writes_of_one_key, 3),
    (Draw::rewrite, 1),
    (Draw::invalid_write_if_planned, 2),
    (Draw::races, 1),
    (Draw::wipe, 1),
    (Draw::pause, 6),
    (Draw::instant_amid_writes, 1),
    (Draw::uniform_period, 1),
    (Draw::exact_period, 1),
    (Draw::wait_for_hours, 1),
    (|draw, _| draw.wait_for_days(), 2),
    (Draw::end_of_window, 1),
    (Draw::backup, 1),
    (Draw::series_of_backups, 1),
    (|draw, _| draw.delete_spare_backup(), 1),
    (Draw::restore, 3),
    (Draw::export, 1),
    (Draw::stray_export, 1),
    (|draw, _| draw.imports(), 3),
    (|draw, _| draw.repeat_any(), 2),
    (|draw, _| draw.create_table(), 1),
    (Draw::replace_table, 1),
    (Draw::enable_recovery, 1),
    (Draw::interrupt_recovery, 1),
    (Draw::change_recovery_period, 1),
    (Draw::time_to_live, 2),
    (Draw::change_index, 2),
    (Draw::change_setting, 3),
    (Draw::namesake, 1),
];

impl Draw {
    /// Deals a program of this length, with a backup and a check of the invariant after each [`CHECK_INTERVAL`].
    pub fn deal_with_checks(&mut self, length: usize) {
        for end in (CHECK_INTERVAL..=length).step_by(CHECK_INTERVAL) {
            self.deal_until(end);
            if let Some(table) = self.table() {
                self.backup(table);
            }
            self.check_invariant(CHECKED_INSTANT_COUNT);
        }
    }

    /// Deals choices until the program has at least so many operations.
    pub fn deal_until(&mut self, operation_count: usize) {
        while self.machine.operation_count() < operation_count {
            let choice = self.next_card();
            if let Some(table) = self.table() {
                choice(self, table);
            }
            // A few jobs may go on beside the next operations.
            let running_max = self.rng.one_of(&[0, 2]);
            if self.state().jobs.len() > running_max {
                self.apply(Operation::Await);
            }
        }
    }

    fn next_card(&mut self) -> Choice {
        loop {
            if let Some(choice) = self.deck.pop() {
                return choice;
            }
            let cards = CHOICES.map(|(choice, count)| vec![choice; count]).concat();
            self.deck = self.rng.shuffled(cards);
        }
    }
}
