//! Generates full and incremental exports for random programs. The `deck` of usual programs lists these methods.
//!
//! An incremental export covers a *period* between two *instants*: times that the program saves with [`SaveInstant`],
//! and refers to by number. An export may or may not include the writes within [`BAND_S`] of such a time.

use lookback_machine::Feature;
use lookback_machine::operation::Operation::{self, SaveInstant, Wait};
use lookback_machine::operation::{Export, ExportScope, Name};
use lookback_machine::random::Random;
use lookback_machine::time::{BAND_S, DAY_S, PERIOD_S_MIN};

use super::Generator;

/// How often other clients write while an export is requested.
const WRITES_DURING_EXPORT_PERCENT: u32 = 50;

impl Generator {
    /// Starts an export. It may also start exports of other tables, or of the same one, which run concurrently.
    pub fn start_exports(&mut self, table: Name) {
        let export = if self.percent_chance_if(Feature::IncrementalExports, 40) {
            self.any_incremental_export(table)
        } else {
            self.any_full_export(table)
        };
        let Some(export) = export else {
            return;
        };
        let export = Operation::Export(export);
        if !self.apply_perhaps_amid_writes(WRITES_DURING_EXPORT_PERCENT, table, export) {
            return;
        }
        if let Some(other) = self.any_table()
            && self.rng.chance(40)
        {
            self.start_exports(other);
        }
    }

    /// An export of a random period with writes. `None` if the table has no such period.
    fn any_incremental_export(&mut self, table: Name) -> Option<Export> {
        // `any_periods` puts the longest period first and random ones after it, so ask for two and take the last.
        let mut exports = self.machine.state.any_periods(&mut self.rng, table, 2);
        exports.pop()
    }

    /// An export of the present or of an earlier instant. `None` if the program has no exports.
    fn any_full_export(&mut self, table: Name) -> Option<Export> {
        if !self.has(Feature::Exports) {
            return None;
        }
        let scope = match self.any_earlier_instant(table, BAND_S) {
            Some(instant) if self.rng.chance(60) => ExportScope::Instant(instant),
            _ => ExportScope::Present,
        };
        Some(self.any_export(table, scope))
    }

    /// An export of this scope, with a generated prefix, format, filter and options.
    pub fn any_export(&mut self, table: Name, scope: ExportScope) -> Export {
        self.machine.state.any_export(&mut self.rng, table, scope)
    }

    /// Exports a table to a missing bucket, and then perhaps to the right one.
    pub fn export_to_missing_bucket(&mut self, table: Name) {
        if !self.has(Feature::Exports) || !self.world.has_rejections {
            return;
        }
        if self.try_apply(Operation::StrayExport(table)) && self.rng.chance(50) {
            self.start_exports(table);
        }
    }

    /// Saves one instant between two batches of writes, and one before and one after it that are far from any write. A
    /// later check of the invariant exports the two periods that meet at the middle instant.
    pub fn save_instant_amid_writes(&mut self, table: Name) {
        let period_s = PERIOD_S_MIN + 1;
        if !self.state().can_wait(2 * (BAND_S + period_s)) {
            return;
        }
        self.apply_all([Wait(BAND_S), SaveInstant, Wait(period_s)]);
        self.send_batch(table);
        self.apply(SaveInstant);
        self.send_batch(table);
        self.apply_all([Wait(period_s), SaveInstant, Wait(BAND_S)]);
    }

    /// Exports a period that has only one kind of write, or no writes. If a service fails to log that kind, no other
    /// write to the same items can hide the omission.
    pub fn export_uniform_period(&mut self, table: Name) {
        if !self.has(Feature::IncrementalExports) {
            return;
        }
        let from = self.state().next_instant();
        self.save_quiet_instant(BAND_S);
        if self.rng.chance(40) {
            self.change_items_slightly(table);
        } else if self.rng.chance(65) {
            self.send_writes_of_one_kind(table);
        }
        self.save_quiet_instant(PERIOD_S_MIN);
        let to = from + 1;
        // The export must not include these later writes.
        self.send_single_writes(table);
        let export = self.any_export(table, ExportScope::between(from, to));
        self.apply(Operation::Export(export));
    }

    /// Exports the shortest or the longest period that an export may have.
    pub fn export_extreme_period(&mut self, table: Name) {
        if !self.has(Feature::IncrementalExports) {
            return;
        }
        let seconds = self.rng.one_of(&[PERIOD_S_MIN, DAY_S]);
        let from = self.state().next_instant();
        self.save_quiet_instant(BAND_S);
        self.send_batch(table);
        let to = self.state().next_instant();
        let save_end = Operation::SaveInstantAfter { table, from, seconds };
        if !self.apply_uncounted(&save_end) {
            return;
        }
        let export = Export::plain(table, ExportScope::between(from, to));
        self.apply(Operation::Export(export));
        // The end is computed from the start, so the waits around it cannot be shortened when a failing program is
        // shrunk. Keep other operations from using it, so that their failures can still be shrunk.
        self.apply_uncounted(&Operation::ForgetInstant { table, instant: to });
    }
}
