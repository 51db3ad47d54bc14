//! Draws the operations on tables, backups and exports.

use lookback_cases::case::step::OtherCaller;

use super::values::numbered_key;
use super::{Choice, Draw};
use crate::Feature;

use crate::operation::Operation::{self, Configure, Wait};
use crate::operation::{Name, Scope, Setting, Source};
use crate::state::expiry::Spelling;
use crate::state::{BAND_S, DAY_S, EXPIRY_WAIT_S, HOUR_S, INSTANT_S};

/// Each check restores every backup, so one is deleted when there are more.
const BACKUPS_MAX: usize = 4;

impl Draw {
    /// The name for a new table. If none is free, any table but `spared` may make room.
    pub(super) fn target(&mut self, spared: Option<Name>) -> Option<Name> {
        let (taken, mut names) = (self.tables(), self.world.names.clone());
        let free = names.iter().find(|it| !taken.contains(it)).copied();
        names.retain(|it| Some(*it) != spared);
        free.or_else(|| {
            let name = self.rng.choose(&names).filter(|_| self.chance(45))?;
            self.before_history_ends(name);
            self.remove_table(name).map(|()| name)
        })
    }

    /// Gives a new table, however it was made, something to lose: items from before and after its history begins.
    pub(super) fn prepare(&mut self, name: Name) -> Option<()> {
        let table = self.machine.state.table(name)?;
        let (schema, contents) = (table.shape.definition.keys.clone(), table.history.present());
        let mut keys = Vec::from_iter(
            contents
                .0
                .iter()
                .filter(|it| it.1.len() > 1)
                .map(|it| (*it.0).clone()),
        );
        if contents.0.is_empty() && self.chance(90) {
            keys = self.world.keys(&schema).to_vec();
            let further = if self.world.has_small_data {
                0
            } else {
                self.rng.pick(0, &[0, 0, 30])
            };
            keys.extend((100..100 + further).map(|it| numbered_key(&schema, it, 7)));
        }
        if self.machine.has(Feature::TimeToLive) && self.machine.state.expiries.is_empty() {
            for ahead_s in [10 * BAND_S, 3 * DAY_S, 400 * DAY_S] {
                self.define_expiry(ahead_s);
            }
        }
        let later = keys.split_off(self.rng.pick(0, &[keys.len() / 3, keys.len()]));
        self.fill(name, &keys);
        if self.chance(85) {
            self.wait_if_lag_is_too_long();
            self.enable_recovery(name);
        }
        self.fill(name, &later);
        if self.chance(45) {
            self.focus = Some(name);
        }
        Some(())
    }

    pub(super) fn unprotect(&mut self, table: Name) {
        if self
            .machine
            .state
            .table(table)
            .is_some_and(|it| it.is_protected())
        {
            self.apply(Configure(table, Setting::ToggleProtection));
        }
    }

    pub(super) fn remove_table(&mut self, table: Name) -> Option<()> {
        self.unprotect(table);
        self.apply(Operation::DeleteTable(table))
    }

    pub(super) fn delete_table(&mut self, table: Name) -> Option<()> {
        let table = self.rng.pick(table, &self.tables());
        self.before_history_ends(table);
        // An item that outlives its table would seem to come from the path that has made the next one.
        if self.world.has_table_races {
            let definition = self.machine.state.table(table)?.shape.definition.clone();
            self.unprotect(table);
            self.amid_writes(table, 100, Operation::DeleteTable(table))?;
            return self.apply(Operation::CreateTable(table, definition));
        }
        self.apply(Operation::DeleteTable(table))?;
        let successor =
            self.rng
                .choose::<Choice>(&[Self::create_table, Self::restore, Self::import])?;
        successor(self, table)
    }

    pub(super) fn enable_recovery(&mut self, table: Name) -> Option<()> {
        let users = [
            Feature::PointInTime,
            Feature::Exports,
            Feature::IncrementalExports,
            Feature::SystemBackups,
        ];
        users.into_iter().find_map(|it| self.require(it))?;
        let days = self
            .maybe(Feature::RecoveryPeriods, 20)
            .then(|| self.rng.pick(2, &[7, 35]));
        self.amid_writes(table, 35, Configure(table, Setting::Recovery(days)))?;
        if self.chance(60) {
            self.quiet_instant(BAND_S);
        }
        Some(())
    }

    pub(super) fn recovery_period(&mut self, table: Name) -> Option<()> {
        self.require(Feature::RecoveryPeriods)?;
        self.machine.state.table(table)?.recovery.as_ref()?;
        let days = self.rng.pick(1, &[2, 2, 7, 35]);
        // A period matters only to a history that is longer.
        if days < 35 && self.chance(70) {
            self.batch(table);
            self.wait_between_instants((days + 1) * DAY_S);
        }
        self.apply(Configure(table, Setting::Recovery(Some(days))))?;
        // A window that is lengthened again grows with time (PITR-CFG-018).
        (days < 35 && self.chance(40)).then_some(())?;
        self.apply(Configure(table, Setting::Recovery(Some(days + 2))))?;
        self.end_of_window(table)
    }

    pub(super) fn interrupt_recovery(&mut self, table: Name) -> Option<()> {
        self.before_history_ends(table);
        self.apply(Configure(table, Setting::NoRecovery))?;
        self.batch(table);
        self.chance(85).then_some(())?;
        self.enable_recovery(table)
    }

    fn define_expiry(&mut self, ahead_s: i64) {
        let other = self
            .rng
            .choose(&Spelling::OTHERS)
            .filter(|_| self.chance(35));
        let spelling = other.map_or(Spelling::WHOLE, |it| it.1);
        // Two spellings of one time would be taken for different values.
        let count = self.machine.state.expiries.len() as i64;
        self.apply(Operation::DefineExpiry(ahead_s + count, spelling));
    }

    pub(super) fn time_to_live(&mut self, table: Name) -> Option<()> {
        self.require(Feature::TimeToLive)?;
        let ahead_s = self.rng.pick(-HOUR_S, &[30, DAY_S, -400 * DAY_S]);
        self.define_expiry(ahead_s);
        self.batch(table);
        self.pause(table);
        let [_, other] = self.world.expiry_names;
        if self.machine.state.table(table)?.expiry_attribute.is_none() {
            self.toggle_time_to_live(table);
        } else if self.chance(50) {
            let toggle = Configure(table, Setting::ToggleTimeToLive(other));
            let count = self.rng.pick(1, &[2]);
            self.apply_all(vec![toggle; count]);
        }
        self.batch(table);
        self.chance(70).then_some(())?;
        self.wait_between_instants(EXPIRY_WAIT_S + 3 * DAY_S)
    }

    pub(super) fn toggle_time_to_live(&mut self, table: Name) -> Option<()> {
        let [usual, _] = self.world.expiry_names;
        self.apply(Configure(table, Setting::ToggleTimeToLive(usual)))
    }

    pub(super) fn namesake(&mut self, table: Name) -> Option<()> {
        let places = vec![
            (Feature::OtherRegions, OtherCaller::OtherRegion),
            (Feature::OtherAccounts, OtherCaller::OtherAccount),
        ];
        let (_, place) = self
            .rng
            .sample(places, 2)
            .into_iter()
            .find(|it| self.machine.has(it.0))?;
        self.apply(Operation::Namesake(table, place))
    }

    pub(super) fn backup(&mut self, table: Name) -> Option<()> {
        self.require(Feature::Backups)?;
        let [before, after] = [85, 75].map(|it| self.chance(it).then_some(Wait(BAND_S)));
        self.apply_all(before);
        self.amid_writes(table, 25, Operation::CreateBackup(table))?;
        // Two backups of one second may get the same id or file.
        let other = self
            .rng
            .choose(&self.tables())
            .filter(|it| *it != table && self.chance(30));
        self.apply_all(other.map(Operation::CreateBackup));
        self.apply_all(after);
        (self.machine.state.existing_backups().len() > BACKUPS_MAX).then_some(())?;
        self.delete_backup(table)
    }

    pub(super) fn delete_backup(&mut self, _: Name) -> Option<()> {
        self.delete_backup_of(2)
    }

    /// Deletes an on-demand backup, if there are at least so many.
    pub(super) fn delete_backup_of(&mut self, count_min: usize) -> Option<()> {
        let state = &self.machine.state;
        let mut numbers = state.existing_backups();
        numbers.retain(|it| state.backups.get(*it).is_some_and(|it| !it.is_system));
        let number = self
            .rng
            .choose(&numbers)
            .filter(|_| numbers.len() >= count_min)?;
        self.apply(Operation::DeleteBackup(number))
    }

    pub(super) fn restore(&mut self, table: Name) -> Option<()> {
        let backups = self.machine.state.existing_backups();
        let has_past = self
            .machine
            .state
            .table(table)
            .is_some_and(|it| it.recovery.is_some());
        let (source, spared) = if has_past
            && self.maybe(
                Feature::PointInTime,
                if backups.is_empty() { 100 } else { 45 },
            ) {
            let instant = self
                .machine
                .earlier_instants(&mut self.rng, table, INSTANT_S, 1)
                .pop();
            (
                instant.map_or(Source::Latest(table), |it| Source::Instant(table, it)),
                Some(table),
            )
        } else {
            (Source::Backup(self.rng.choose(&backups)?), None)
        };
        let (target, overrides) = (
            self.target(spared),
            self.machine.any_overrides(&mut self.rng),
        );
        self.amid_writes(table, 15, Operation::Restore(source, target, overrides))?;
        match source {
            Source::Backup(number) if self.chance(10) && self.world.has_rejections => {
                self.apply(Operation::DeleteBackup(number))
            }
            _ if self.chance(20) => self.restore(table),
            _ => Some(()),
        }
    }

    pub(super) fn export(&mut self, table: Name) -> Option<()> {
        let export = if self.maybe(Feature::IncrementalExports, 40) {
            self.machine.periods(&mut self.rng, table, 2).pop()?
        } else {
            self.require(Feature::Exports)?;
            let instant = self
                .machine
                .earlier_instants(&mut self.rng, table, BAND_S, 1)
                .pop();
            let scope = instant
                .filter(|_| self.chance(60))
                .map_or(Scope::Present, Scope::Instant);
            self.machine.any_export(&mut self.rng, table, scope)
        };
        self.amid_writes(table, 50, Operation::Export(export))?;
        let other = self
            .rng
            .choose(&self.tables())
            .filter(|_| self.chance(40))?;
        self.export(other)
    }

    pub(super) fn failing_export(&mut self, table: Name) -> Option<()> {
        self.require(Feature::Exports)
            .filter(|()| self.world.has_rejections)?;
        self.apply(Operation::FailingExport(table))?;
        self.chance(50).then_some(())?;
        self.export(table)
    }

    /// Several backups in a row, which a store may keep as differences or share, and the deletion of one.
    pub(super) fn series(&mut self, table: Name) -> Option<()> {
        self.require(Feature::Backups)?;
        let first = self.machine.state.backups.len();
        for _ in 0..3 {
            if self.chance(75) {
                self.uniform_writes(table);
            }
            self.apply_all([Wait(BAND_S), Operation::CreateBackup(table), Wait(BAND_S)]);
        }
        let number = first + self.rng.pick(1, &[1, 1, 0, 2]);
        self.apply(Operation::DeleteBackup(number))
    }
}
