//! The events in which backups, restores and exports overlap with each other, or with writes.

use super::captures::Capture;
use crate::Feature;
use crate::draw::Draw;
use crate::operation::Operation::{Await, CreateBackup, SaveInstant, Wait};
use crate::operation::{ExportScope, Name};
use crate::time::BAND_S;

impl Draw {
    /// Backs up, restores and exports two tables in the same second.
    pub(super) fn run_jobs_of_two_tables(&mut self, table: Name) {
        let Some(neighbour) = self.neighbour_of(table) else {
            return;
        };
        self.turn_recovery_on(neighbour);
        self.write_any_kind(neighbour);
        self.run_jobs_side_by_side([table, neighbour]);
    }

    pub(super) fn run_jobs_twice(&mut self, table: Name) {
        self.run_jobs_side_by_side([table, table]);
    }

    fn run_jobs_side_by_side(&mut self, tables: [Name; 2]) {
        for capture in self.capture_together(tables) {
            self.start_recoveries(capture);
        }
        self.apply(Await);
    }

    /// Writes while a backup, restores and an export are under way. Those writes belong in the next capture, and in no earlier one.
    pub(super) fn write_during_jobs(&mut self, table: Name) {
        if let Some(capture) = self.capture(table) {
            self.start_recoveries(capture);
            self.write_any_kind(table);
            self.write_any_kind(table);
        }
        let mut jobs = Vec::from_iter(self.export_of(table, ExportScope::Present));
        jobs.extend(self.has(Feature::Backups).then_some(CreateBackup(table)));
        for job in jobs {
            let job = self.amid_writes(table, job);
            self.apply(job);
        }
        self.apply(Await);
    }

    /// Backs up both tables at one instant, with no write in the minute on either side.
    pub(super) fn capture_together(&mut self, tables: [Name; 2]) -> Vec<Capture> {
        self.apply(Wait(BAND_S));
        let instant = self.state().next_instant();
        self.apply(SaveInstant);
        let captures = tables.map(|table| {
            let number = self.state().backups.len();
            let backup = self.take_backup_at_once(table).then_some(number);
            Capture {
                table,
                instant,
                backup,
            }
        });
        self.apply(Wait(BAND_S));
        captures.into()
    }
}
