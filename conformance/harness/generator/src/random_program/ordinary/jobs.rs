//! The events of ordinary programs in which *jobs* (backups, restores and exports) overlap with each other, with
//! writes, or with a change of their table. For example, a backup is taken while an index is being created.

use lookback_machine::Feature;
use lookback_machine::definition::GLOBAL_INDEXES;
use lookback_machine::operation::Operation::{Await, BackUpDuring, CreateBackup, DeleteBackup, SaveInstant, Wait};
use lookback_machine::operation::{ExportScope, Name, Setting};
use lookback_machine::random::Random;
use lookback_machine::time::BAND_S;

use super::captures::Capture;
use crate::random_program::Generator;
use crate::random_program::settings::STREAM_VIEWS;

impl Generator {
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

    /// Writes while a backup, restores and an export are under way. Those writes belong in the next capture, and in no
    /// earlier one.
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

    /// Takes one backup while an index is created, and one while it is deleted.
    pub(super) fn back_up_while_indexes_change(&mut self, table: Name) {
        let table = self.reshapable(table);
        let name = self.rng.one_of(&GLOBAL_INDEXES);
        let Some(definition) = self.state().table(table).map(|it| it.definition().clone()) else {
            return;
        };
        for _ in 0..2 {
            let setting =
                Setting::ToggleIndex { index: self.global_index(name, &definition), defines_only_own_keys: false };
            self.recover_backup_during(table, setting);
        }
    }

    pub(super) fn back_up_while_stream_changes(&mut self, table: Name) {
        let view = self.rng.one_of(&STREAM_VIEWS);
        self.recover_backup_during(table, Setting::ToggleStream(view));
    }

    /// Takes a backup while a setting changes, and restores it. The backup may have the old or the new table
    /// definition, so it is then deleted to keep later events from using it.
    fn recover_backup_during(&mut self, table: Name, setting: Setting) {
        let number = self.state().backups.len();
        if self.has(Feature::Backups) && self.try_apply(Wait(BAND_S)) && self.try_apply(BackUpDuring(table, setting)) {
            self.apply(Wait(BAND_S));
            self.restore_backups([number]);
            self.apply(DeleteBackup(number));
        }
    }

    /// Backs up both tables at one instant, with no write in the minute on either side.
    pub(super) fn capture_together(&mut self, tables: [Name; 2]) -> Vec<Capture> {
        self.apply(Wait(BAND_S));
        let instant = self.state().next_instant();
        self.apply(SaveInstant);
        let captures = tables.map(|table| {
            let number = self.state().backups.len();
            let backup = self.take_backup_at_once(table).then_some(number);
            Capture { table, instant, backup }
        });
        self.apply(Wait(BAND_S));
        captures.into()
    }
}
