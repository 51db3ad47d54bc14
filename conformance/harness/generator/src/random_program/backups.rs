//! Generates random backups, deletions of backups, and restores from a backup or to a point in time. The `deck` of
//! usual programs lists these methods, and `aim` and `bursts` call them too.
//!
//! A backup may or may not include the writes within [`BAND_S`] of it, so a wait of that length on either side makes
//! its items predictable.

use lookback_machine::Feature;
use lookback_machine::operation::Operation::{self, CreateBackup, DeleteBackup, Wait};
use lookback_machine::operation::{Name, RestoreSource};
use lookback_machine::random::Random;
use lookback_machine::time::{BAND_S, INSTANT_S};

use super::Generator;

/// Each check restores every backup, so one is deleted when there are more than this.
const BACKUPS_MAX: usize = 4;
/// How many backups a series has.
const SERIES_LENGTH: usize = 3;
/// How often other clients write while a backup is requested, and while a restore is.
const WRITES_DURING_BACKUP_PERCENT: u32 = 25;
const WRITES_DURING_RESTORE_PERCENT: u32 = 15;

impl Generator {
    /// Takes a backup, usually with no write in the minute before or after it.
    pub fn take_backup(&mut self, table: Name) {
        if !self.has(Feature::Backups) {
            return;
        }
        let waits_before = self.rng.chance(85);
        let waits_after = self.rng.chance(75);
        if waits_before {
            self.apply(Wait(BAND_S));
        }
        if !self.apply_perhaps_amid_writes(WRITES_DURING_BACKUP_PERCENT, table, CreateBackup(table)) {
            return;
        }
        // A service may give the backups of two tables in one second the same id or file.
        if let Some(other) = self.any_table()
            && other != table
            && self.rng.chance(30)
        {
            self.apply(CreateBackup(other));
        }
        if waits_after {
            self.apply(Wait(BAND_S));
        }
        if self.state().existing_backups().len() > BACKUPS_MAX {
            self.delete_spare_backup();
        }
    }

    /// Takes a backup without any waits or concurrent writes. Returns whether that was possible.
    pub fn take_backup_at_once(&mut self, table: Name) -> bool {
        self.has(Feature::Backups) && self.try_apply(CreateBackup(table))
    }

    /// Takes several backups in a row, and deletes one, most often the middle one. If a store keeps backups as deltas
    /// or shares items between them, the deletion may damage the others.
    pub fn take_series_of_backups(&mut self, table: Name) {
        if !self.has(Feature::Backups) {
            return;
        }
        let first = self.state().backups.len();
        for _ in 0..SERIES_LENGTH {
            if self.rng.chance(75) {
                self.send_writes_of_one_kind(table);
            }
            self.apply_all([Wait(BAND_S), CreateBackup(table), Wait(BAND_S)]);
        }
        let middle = first + 1;
        let last = first + 2;
        let deleted = self.weighted_choice(&[(middle, 3), (first, 1), (last, 1)]);
        self.apply(DeleteBackup(deleted));
    }

    /// Deletes a random on-demand backup, unless it is the only one.
    pub fn delete_spare_backup(&mut self) {
        let backups = self.state().on_demand_backups();
        if let Some(number) = self.rng.choose(&backups)
            && backups.len() > 1
        {
            self.apply(DeleteBackup(number));
        }
    }

    /// Like [`Self::delete_spare_backup`], but deletes even the only one. Returns whether that was possible.
    pub fn delete_any_backup(&mut self) -> bool {
        let backups = self.state().on_demand_backups();
        match self.rng.choose(&backups) {
            Some(number) => self.try_apply(DeleteBackup(number)),
            None => false,
        }
    }

    /// Starts a restore of this table's past, or of any backup. While it runs, its backup may be deleted, or another
    /// restore may start.
    pub fn start_restore(&mut self, table: Name) {
        let Some(source) = self.source_of_restore(table) else {
            return;
        };
        // The source of a restore to a point in time must not be deleted to make room for its copy.
        let spared = match source {
            RestoreSource::Backup(_) => None,
            RestoreSource::Instant { .. } | RestoreSource::Latest(_) => Some(table),
        };
        let restore = Operation::Restore {
            source,
            name: self.free_name(spared),
            overrides: self.machine.state.any_overrides(&mut self.rng),
        };
        if !self.apply_perhaps_amid_writes(WRITES_DURING_RESTORE_PERCENT, table, restore) {
            return;
        }

        // The service may reject the deletion of a backup that is being restored, so only programs with rejections try
        // it.
        if let RestoreSource::Backup(number) = source
            && self.rng.chance(10)
            && self.world.has_rejections
        {
            self.apply(DeleteBackup(number));
        } else if self.rng.chance(20) {
            self.start_restore(table);
        }
    }

    /// A backup or a point in time to restore. `None` if there is neither.
    fn source_of_restore(&mut self, table: Name) -> Option<RestoreSource> {
        let backups = self.state().existing_backups();
        let has_recovery = self.state().window(table).is_some();
        let point_in_time_percent = if backups.is_empty() { 100 } else { 45 };
        if has_recovery && self.percent_chance_if(Feature::PointInTime, point_in_time_percent) {
            let source = match self.any_earlier_instant(table, INSTANT_S) {
                Some(instant) => RestoreSource::Instant { table, instant },
                None => RestoreSource::Latest(table),
            };
            return Some(source);
        }
        self.rng.choose(&backups).map(RestoreSource::Backup)
    }
}
