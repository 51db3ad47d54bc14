//! Generates changes to the settings of point-in-time recovery, and restores and exports of times near the old end of
//! the recovery window. The `deck` of usual programs lists these methods.

use lookback_machine::Feature;
use lookback_machine::operation::Operation::{self, Configure};
use lookback_machine::operation::{ExportScope, Name, RestoreSource, Setting};
use lookback_machine::random::Random;
use lookback_machine::time::{BAND_S, DAY_S, HOUR_S, RETENTION_DAYS};

use super::Generator;

/// How long before a saved time leaves the recovery window it is exported and restored.
const WINDOW_MARGIN_S: i64 = 3 * HOUR_S;

/// The features that need point-in-time recovery to be on.
const NEEDING_RECOVERY: [Feature; 4] =
    [Feature::PointInTime, Feature::Exports, Feature::IncrementalExports, Feature::SystemBackups];

/// How often other clients write while recovery is turned on.
const WRITES_DURING_ENABLING_PERCENT: u32 = 35;

impl Generator {
    /// Whether the program has any use for point-in-time recovery.
    pub fn needs_recovery(&self) -> bool {
        NEEDING_RECOVERY.into_iter().any(|it| self.has(it))
    }

    /// Turns point-in-time recovery on, if the program has any use for it. It then often saves a time to restore later.
    pub fn enable_recovery(&mut self, table: Name) {
        if !self.needs_recovery() {
            return;
        }
        let mut period_days = None;
        if self.percent_chance_if(Feature::RecoveryPeriods, 20) {
            period_days = Some(self.rng.one_of(&[2, 7, RETENTION_DAYS]));
        }
        let enabling = Configure(table, Setting::Recovery { period_days });
        let is_enabled = self.apply_perhaps_amid_writes(WRITES_DURING_ENABLING_PERCENT, table, enabling);
        if is_enabled && self.rng.chance(60) {
            self.save_quiet_instant(BAND_S);
        }
    }

    /// Turns recovery off, writes, and usually turns it on again.
    pub fn interrupt_recovery(&mut self, table: Name) {
        self.check_before_history_ends(table);
        if !self.try_apply(Configure(table, Setting::NoRecovery)) {
            return;
        }
        self.send_batch(table);
        if self.rng.chance(85) {
            self.enable_recovery(table);
        }
    }

    /// Sets how many days point-in-time recovery reaches back. After a short period, it may lengthen that again.
    pub fn change_recovery_period(&mut self, table: Name) {
        if !self.has(Feature::RecoveryPeriods) || self.state().window(table).is_none() {
            return;
        }
        let days = self.rng.one_of(&[1, 2, 2, 7, RETENTION_DAYS]);
        let is_short = days < RETENTION_DAYS;
        // A short recovery period has an effect only if the table's history is longer, so let that much time pass
        // first.
        if is_short && self.rng.chance(70) {
            self.send_batch(table);
            self.wait_between_instants((days + 1) * DAY_S);
        }
        if !self.set_recovery_period(table, days) {
            return;
        }
        // A longer period does not bring old times back: the window only grows as time passes (clause PITR-CFG-018).
        // Test its new end.
        if is_short && self.rng.chance(40) && self.set_recovery_period(table, days + 2) {
            self.recover_end_of_window(table);
        }
    }

    /// Returns whether the change was possible.
    pub fn set_recovery_period(&mut self, table: Name, days: i64) -> bool {
        let period_days = Some(days);
        self.try_apply(Configure(table, Setting::Recovery { period_days }))
    }

    /// Saves the present time (an *instant*), waits until it is about to leave the recovery window, and then restores
    /// it and perhaps exports it.
    pub fn recover_end_of_window(&mut self, table: Name) {
        let Some(window) = self.state().window(table) else {
            return;
        };
        let days = window.period_days;
        // A wait of 35 days uses up much of the time that a program may wait in all, so it is often skipped.
        if days >= RETENTION_DAYS && !self.rng.chance(40) {
            return;
        }
        let instant = self.state().next_instant();
        self.save_quiet_instant(BAND_S);
        self.send_single_writes(table);
        if !self.wait_between_instants(days * DAY_S - WINDOW_MARGIN_S) {
            return;
        }
        // A service may trim its log only when it is written to.
        self.send_single_writes(table);
        if self.percent_chance_if(Feature::Exports, 50) {
            let export = self.any_export(table, ExportScope::Instant(instant));
            self.apply(Operation::Export(export));
        }
        if self.has(Feature::PointInTime) {
            let source = RestoreSource::Instant { table, instant };
            self.apply(Operation::restore(source));
        }
    }
}
