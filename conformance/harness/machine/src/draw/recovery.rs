//! Generates changes to the settings of point-in-time recovery, and restores and exports of times near the old end of the recovery window.
//! They are part of the random programs of `draw`.
//!
//! An *instant* is a time that the program saves, in order to restore or export it later.

use super::{Draw, Drawn};
use crate::Feature;
use crate::operation::Operation::{self, Configure};
use crate::operation::{Name, Scope, Setting, Source};
use crate::random::Random;
use crate::time::{BAND_S, DAY_S, HOUR_S, RETENTION_DAYS};

/// How long an old instant still stays in the recovery window after the wait. It leaves time for an export and a restore.
const WINDOW_MARGIN_S: i64 = 3 * HOUR_S;

/// The features that need point-in-time recovery to be on.
const NEEDING_RECOVERY: [Feature; 4] = [
    Feature::PointInTime,
    Feature::Exports,
    Feature::IncrementalExports,
    Feature::SystemBackups,
];

impl Draw {
    pub fn enable_recovery(&mut self, table: Name) -> Drawn {
        if !NEEDING_RECOVERY
            .into_iter()
            .any(|feature| self.has(feature))
        {
            return None;
        }
        let names_period = self.maybe(Feature::RecoveryPeriods, 20);
        let period_days = names_period.then(|| self.rng.one_of(&[2, 7, RETENTION_DAYS]));
        self.perhaps_amid_writes(
            35,
            table,
            Configure(table, Setting::Recovery { period_days }),
        )?;
        if self.chance(60) {
            self.quiet_instant(BAND_S);
        }
        Some(())
    }

    /// Turns recovery off, writes, and usually turns it on again.
    pub fn interrupt_recovery(&mut self, table: Name) -> Drawn {
        self.before_history_ends(table);
        self.apply(Configure(table, Setting::NoRecovery))?;
        self.batch(table);
        if self.chance(85) {
            self.enable_recovery(table);
        }
        Some(())
    }

    pub fn change_recovery_period(&mut self, table: Name) -> Drawn {
        if !self.has(Feature::RecoveryPeriods) || self.state().window(table).is_none() {
            return None;
        }
        let days = self.rng.one_of(&[1, 2, 2, 7, RETENTION_DAYS]);
        let is_short = days < RETENTION_DAYS;
        // A short recovery period has an effect only if the table's history is longer, so let that much time pass first.
        if is_short && self.chance(70) {
            self.batch(table);
            self.wait_between_instants((days + 1) * DAY_S);
        }
        self.set_recovery_period(table, days)?;
        // A window that is lengthened again grows with time (PITR-CFG-018).
        if is_short && self.chance(40) {
            self.set_recovery_period(table, days + 2)?;
            self.end_of_window(table);
        }
        Some(())
    }

    fn set_recovery_period(&mut self, table: Name, days: i64) -> Drawn {
        let period_days = Some(days);
        self.apply(Configure(table, Setting::Recovery { period_days }))
    }

    /// Saves an instant, waits until it is about to leave the recovery window, and then restores it and perhaps exports it.
    pub fn end_of_window(&mut self, table: Name) -> Drawn {
        let days = self.state().window(table)?.period_days;
        // The longest period takes much of the time that a program may wait in all.
        if days >= RETENTION_DAYS && !self.chance(40) {
            return None;
        }
        let instant = self.state().next_instant();
        self.quiet_instant(BAND_S);
        self.single_writes(table);
        self.wait_between_instants(days * DAY_S - WINDOW_MARGIN_S)?;
        // A service may trim its log only when it is written to.
        self.single_writes(table);
        if self.maybe(Feature::Exports, 50) {
            let export = self.any_export(table, Scope::Instant(instant));
            self.apply(Operation::Export(export));
        }
        self.require(Feature::PointInTime)?;
        self.apply(Operation::restore(Source::Instant { table, instant }))
    }
}
