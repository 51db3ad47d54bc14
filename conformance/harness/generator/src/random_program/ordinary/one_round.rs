//! The ordinary program for a service that is as slow as DynamoDB. A restore there takes up to 13 minutes, so the
//! program takes one *capture* (a backup and a saved time) of two tables, and starts all restores and exports together
//! at the end.

use lookback_machine::operation::Operation::{self, Await, DeleteTable, Wait};
use lookback_machine::operation::{ExportScope, RestoreSource};
use lookback_machine::time::{BAND_S, LAG_WAIT_S};
use lookback_machine::{Feature, Known};

use super::events::Event;
use crate::random_program::Generator;

/// The minute on either side of the capture, and the wait until its time is restorable.
const WAITS_S: i64 = 2 * BAND_S + LAG_WAIT_S;

impl Generator {
    /// Whether the latest restorable time lags on a real clock, and the run has time to wait for it.
    pub(super) fn is_on_slow_service(&self) -> bool {
        self.state().has_real_clock() && self.state().can_wait(WAITS_S) && !self.has(Feature::NoLag)
    }

    /// Runs the quick events before and after one capture of two tables. One table is then deleted and restored from
    /// its backups, while the other is restored and exported as of the capture.
    pub(super) fn live_for_one_round_of_jobs(&mut self, lives: &[Vec<Event>], deletes_first: bool) {
        // Mark all waiting time as spent, so that no event uses it. It is refunded where it is needed.
        let total_s = self.state().wait_s_left.known("the time for waits");
        self.machine.state.spend_wait_time(total_s);
        let first = self.begin_first_life();
        let second = self.neighbour_of(first).known("a neighbour");
        self.turn_recovery_on(second);
        let (deleted, kept) = if deletes_first { (first, second) } else { (second, first) };
        let mut captures = Vec::new();
        for (position, events) in lives.iter().enumerate() {
            if position == 1 {
                self.machine.state.refund_wait_time(2 * BAND_S);
                captures = self.capture_together([deleted, kept]);
            }
            for event in events.iter().filter(|it| it.is_quick) {
                self.write_any_kind(first);
                if event.needs.is_none_or(|feature| self.has(feature)) {
                    (event.generator)(self, first);
                }
            }
            self.write_any_kind(first);
            self.write_any_kind(second);
        }
        self.machine.state.refund_wait_time(total_s - 2 * BAND_S);
        self.unprotect(deleted);
        self.apply_all([Wait(BAND_S), DeleteTable(deleted)]);
        self.look_for_backups();

        for capture in captures {
            if capture.table == kept {
                self.start_recoveries(capture);
                self.start_export_of(kept, ExportScope::Present);
            } else {
                let backups = capture.backup.into_iter().chain(self.state().system_backups());
                self.apply_all(backups.map(|it| Operation::restore(RestoreSource::Backup(it))));
            }
        }
        self.apply(Await);
    }
}
