//! The activities that a program is drawn from, and their weights.

use super::Generator;
use crate::recovery::timeline::*;
use crate::recovery::{Burst, Change, Format, Id, Scope, Step};

/// Adds the steps of one activity on a table.
type Activity = fn(&mut Generator, Id) -> Option<()>;

/// Each activity with its default weight.
pub(super) const ACTIVITIES: [(Activity, u64); 14] = [
    (Generator::write, 8),
    (Generator::wait_near_a_time_limit, 6),
    (Generator::back_up, 6),
    (Generator::restore_backup, 5),
    (Generator::delete_backup, 2),
    (Generator::set_recovery, 2),
    (Generator::restore_to_time, 8),
    (Generator::export, 7),
    (Generator::export_incrementally, 7),
    (Generator::import, 6),
    (Generator::delete_table, 6),
    (Generator::change_setting, 4),
    (Generator::inspect, 4),
    (Generator::burst, 1),
];

impl Generator {
    fn wait_near_a_time_limit(&mut self, table: Id) -> Option<()> {
        let period_s = self.table(table)?.recovery.map_or(DAY_S, |it| it.period_s);
        let limit_s = self.rng.pick(60, &[300, EXPORT_PERIOD_S_MIN, DAY_S, period_s, SYSTEM_BACKUP_RETENTION_S]);
        self.wait_near(self.state.now, limit_s)
    }

    fn set_recovery(&mut self, table: Id) -> Option<()> {
        let period_days = self.rng.pick(None, &[None, Some(1), Some(7), Some(35)]);
        self.push(Step::SetRecovery { table, period_days })
    }

    fn back_up(&mut self, table: Id) -> Option<()> {
        self.maybe_write(table);
        self.wait_out_tolerance(BACKUP_TOLERANCE_S);
        self.push(Step::CreateBackup { table, backup: self.next_id() })?;
        self.wait_out_tolerance(BACKUP_TOLERANCE_S);
        self.maybe_write(table);
        self.rng.chance_per_mille(600).then(|| self.restore_backup(table))?
    }

    fn restore_backup(&mut self, _: Id) -> Option<()> {
        let backup = self.pick_id(self.state.backups.keys().copied().collect())?;
        self.restore(backup)
    }

    fn restore(&mut self, backup: Id) -> Option<()> {
        let (target, overrides) = (self.new_table(), self.overrides());
        self.push(Step::RestoreBackup { backup, target, overrides })
    }

    fn delete_backup(&mut self, _: Id) -> Option<()> {
        let backup = self.pick_id(self.state.backups.keys().copied().collect())?;
        self.push(Step::DeleteBackup { backup })
    }

    fn restore_to_time(&mut self, table: Id) -> Option<()> {
        self.maybe_write(table);
        self.enable_recovery(table);
        let saved_time_id = if self.rng.chance_per_mille(750) {
            Some(self.past_saved_time(table, PITR_TOLERANCE_S)?)
        } else {
            self.wait_out_tolerance(RESTORABLE_LAG_S_MAX + PITR_TOLERANCE_S);
            None
        };
        let (target, overrides) = (self.new_table(), self.overrides());
        self.push(Step::RestoreToTime { table, mark: saved_time_id, target, overrides })
    }

    fn export(&mut self, table: Id) -> Option<()> {
        self.enable_recovery(table);
        self.maybe_write(table);
        self.wait_out_tolerance(BACKUP_TOLERANCE_S);
        let scope = match self.rng.below(8) {
            0 => Scope::Filtered,
            // A service may reject a time until it is restorable (EXPORT-FULL-007).
            1..4 if self.can_wait(RESTORABLE_LAG_S_MAX) => {
                Scope::Full { mark: Some(self.past_saved_time(table, BACKUP_TOLERANCE_S)?) }
            }
            _ => Scope::Full { mark: None },
        };
        self.push_export(table, scope)
    }

    fn export_incrementally(&mut self, table: Id) -> Option<()> {
        self.can_wait(2 * EXPORT_PERIOD_S_MIN).then_some(())?;
        self.enable_recovery(table);
        let from = self.save_time(BACKUP_TOLERANCE_S)?;
        // The period is often just inside or outside its limits of 15 minutes and 24 hours.
        let period_s = match self.rng.below(16) {
            0 => EXPORT_PERIOD_S_MIN - 100,
            1 => EXPORT_PERIOD_S_MIN - 1,
            2 => DAY_S + 1,
            3..7 => DAY_S - HOUR_S,
            _ => EXPORT_PERIOD_S_MIN + 1,
        };
        if period_s > EXPORT_PERIOD_S_MIN {
            self.write(table);
            self.maybe_write(table);
        }
        // `save_time` has already waited `BACKUP_TOLERANCE_S` after `from`. This wait also keeps writes away from `to`.
        self.wait(period_s - BACKUP_TOLERANCE_S)?;
        let to = self.save_time(BACKUP_TOLERANCE_S)?;
        self.maybe_write(table);
        let new_image_only = self.rng.chance_per_mille(300);
        self.push_export(table, Scope::Incremental { from, to, new_image_only })
    }

    fn push_export(&mut self, table: Id, scope: Scope) -> Option<()> {
        let format = self.rng.pick(Format::Json, &[Format::Ion]);
        self.push(Step::Export { table, export: self.next_id(), format, scope })
    }

    fn import(&mut self, _: Id) -> Option<()> {
        let target = self.new_table();
        let export = self.pick_id(self.state.exports.keys().copied().collect());
        export.and_then(|export| self.push(Step::ImportExport { export, target })).or_else(|| {
            let (data, format) = (self.dataset(), self.rng.pick(Format::Json, &[Format::Ion, Format::Csv]));
            let data = if format == Format::Csv { data.restricted_to_csv() } else { data };
            let compression = self.rng.pick(None, &[None, Some("GZIP"), Some("ZSTD")]);
            let objects = self.rng.pick(1, &[2, 5]);
            self.push(Step::ImportFiles { data, format, compression, objects, target })
        })
    }

    fn delete_table(&mut self, table: Id) -> Option<()> {
        let system_backup = self.rng.chance_per_mille(650).then(|| {
            self.enable_recovery(table);
            self.maybe_write(table);
            self.next_id()
        });
        let deleted_at = self.state.now;
        self.push(Step::DeleteTable { table, system_backup })?;
        if self.rng.chance_per_mille(350) {
            self.create_table();
        }
        let backup = system_backup?;
        if self.rng.chance_per_mille(300) {
            self.wait_near(deleted_at, SYSTEM_BACKUP_RETENTION_S);
        }
        self.restore(backup)
    }

    fn change_setting(&mut self, table: Id) -> Option<()> {
        let may_toggle_ttl =
            self.can_wait(TTL_DELETION_S) || !self.table(table)?.timeline.current().newest.has_expiring;
        let change = match self.rng.below(5) {
            0 => Change::ToggleStream,
            1 | 2 if may_toggle_ttl => Change::ToggleTimeToLive,
            _ => Change::ToggleIndex(self.rng.below(3) as usize),
        };
        self.push(Step::Change { table, change })
    }

    /// Adds a read-only step: a listing, or another read of a table or export.
    fn inspect(&mut self, table: Id) -> Option<()> {
        let step = match self.rng.below(6) {
            0 => Step::ListBackups { table: self.pick_id(self.state.backups.values().map(|it| it.table).collect())? },
            1 => Step::ListExports { table: self.pick_id(self.state.exports.values().map(|it| it.table).collect())? },
            2 => Step::ReadExport { export: self.pick_id(self.state.exports.keys().copied().collect())? },
            _ => Step::Read { table },
        };
        self.push(step)
    }

    /// Adds a burst of calls above a rate limit, then lists the backups to check how many the burst created.
    fn burst(&mut self, table: Id) -> Option<()> {
        let burst = self.rng.pick(Burst::CreateBackup, &[Burst::ListBackups, Burst::DescribeContinuousBackups]);
        self.push(Step::Burst { table, burst })?;
        self.push(Step::ListBackups { table })
    }
}
