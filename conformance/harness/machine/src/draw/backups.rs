//! Generates random backups, deletions of backups, and restores from a backup or to a point in time. Called from `deck`, `aim` and
//! `bursts`.

use super::{Draw, Drawn};
use crate::Feature;
use crate::operation::Operation::{self, CreateBackup, DeleteBackup, Wait};
use crate::operation::{Name, Source};
use crate::random::Random;
use crate::time::{BAND_S, INSTANT_S};

/// Each check restores every backup, so one is deleted when there are more than this.
const BACKUPS_MAX: usize = 4;
/// How many backups a series has.
const SERIES_LENGTH: usize = 3;

impl Draw {
    /// Takes a backup, usually with no write in the minute before or after it.
    pub fn backup(&mut self, table: Name) -> Drawn {
        self.require(Feature::Backups)?;
        let waits_before = self.chance(85);
        let waits_after = self.chance(75);
        if waits_before {
            self.apply(Wait(BAND_S));
        }
        self.perhaps_amid_writes(25, table, CreateBackup(table))?;
        // A service may give the backups of two tables in one second the same id or file.
        if let Some(other) = self.any_table()
            && other != table
            && self.chance(30)
        {
            self.apply(CreateBackup(other));
        }
        if waits_after {
            self.apply(Wait(BAND_S));
        }
        if self.state().existing_backups().len() > BACKUPS_MAX {
            self.delete_spare_backup();
        }
        Some(())
    }

    /// Takes a backup without any waits or concurrent writes.
    pub fn plain_backup(&mut self, table: Name) -> Drawn {
        self.require(Feature::Backups)?;
        self.apply(CreateBackup(table))
    }

    /// Takes several backups in a row, and deletes one, most often the middle one. If a store keeps backups as deltas or shares items
    /// between them, the deletion may damage the others.
    pub fn series_of_backups(&mut self, table: Name) -> Drawn {
        self.require(Feature::Backups)?;
        let first = self.state().backups.len();
        for _ in 0..SERIES_LENGTH {
            if self.chance(75) {
                self.uniform_writes(table);
            }
            self.apply_all([Wait(BAND_S), CreateBackup(table), Wait(BAND_S)]);
        }
        let position = self.rng.one_of(&[1, 1, 1, 0, 2]);
        self.apply(DeleteBackup(first + position))
    }

    /// Deletes an on-demand backup, unless it is the only one.
    pub fn delete_spare_backup(&mut self) -> Drawn {
        let backups = self.state().on_demand_backups();
        let number = self.rng.choose(&backups)?;
        if backups.len() == 1 {
            return None;
        }
        self.apply(DeleteBackup(number))
    }

    pub fn delete_any_backup(&mut self) -> Drawn {
        let backups = self.state().on_demand_backups();
        let number = self.rng.choose(&backups)?;
        self.apply(DeleteBackup(number))
    }

    /// Starts a restore of this table's past, or of any backup. While it runs, its backup may be deleted, or another restore may start.
    pub fn restore(&mut self, table: Name) -> Drawn {
        let source = self.source_of_restore(table)?;
        // The source of a restore to a point in time must not be deleted to make room for its copy.
        let spared = match source {
            Source::Backup(_) => None,
            Source::Instant { .. } | Source::Latest(_) => Some(table),
        };
        let restore = Operation::Restore {
            source,
            name: self.free_name(spared),
            overrides: self.machine.state.any_overrides(&mut self.rng),
        };
        self.perhaps_amid_writes(15, table, restore)?;

        if let Source::Backup(number) = source
            && self.chance(10)
            && self.world.has_rejections
        {
            self.apply(DeleteBackup(number));
        } else if self.chance(20) {
            self.restore(table);
        }
        Some(())
    }

    fn source_of_restore(&mut self, table: Name) -> Option<Source> {
        let backups = self.state().existing_backups();
        let past_percent = if backups.is_empty() { 100 } else { 45 };
        if self.state().window(table).is_some() && self.maybe(Feature::PointInTime, past_percent) {
            let state = &self.machine.state;
            return match state
                .earlier_instants(&mut self.rng, table, INSTANT_S, 1)
                .pop()
            {
                Some(instant) => Some(Source::Instant { table, instant }),
                None => Some(Source::Latest(table)),
            };
        }
        self.rng.choose(&backups).map(Source::Backup)
    }
}
