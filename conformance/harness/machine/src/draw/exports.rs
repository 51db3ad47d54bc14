//! Generates full and incremental exports for the random programs of `draw`.
//!
//! - An *instant* is a time that the program saves, in order to restore or export it later.
//! - The *period* of an incremental export is the time between two instants.

use super::{Draw, Drawn};
use crate::Feature;
use crate::operation::Operation::{self, SaveInstant, Wait};
use crate::operation::{Export, Name, Scope};
use crate::random::Random;
use crate::time::{BAND_S, DAY_S, PERIOD_S_MIN};

impl Draw {
    /// Starts an export. It may also start exports of other tables, or of the same one, which run concurrently.
    pub fn export(&mut self, table: Name) -> Drawn {
        let export = if self.maybe(Feature::IncrementalExports, 40) {
            self.machine
                .state
                .any_periods(&mut self.rng, table, 2)
                .pop()?
        } else {
            self.any_full_export(table)?
        };
        self.perhaps_amid_writes(50, table, Operation::Export(export))?;
        if let Some(other) = self.any_table()
            && self.chance(40)
        {
            self.export(other);
        }
        Some(())
    }

    fn any_full_export(&mut self, table: Name) -> Option<Export> {
        self.require(Feature::Exports)?;
        let state = &self.machine.state;
        let scope = match state
            .earlier_instants(&mut self.rng, table, BAND_S, 1)
            .pop()
        {
            Some(instant) if self.chance(60) => Scope::Instant(instant),
            _ => Scope::Present,
        };
        Some(self.any_export(table, scope))
    }

    /// An export of this scope, with a drawn prefix, format, filter and options.
    pub fn any_export(&mut self, table: Name, scope: Scope) -> Export {
        self.machine.state.any_export(&mut self.rng, table, scope)
    }

    /// Exports a table to a missing bucket, and then perhaps to the right one.
    pub fn stray_export(&mut self, table: Name) -> Drawn {
        if !self.has(Feature::Exports) || !self.world.has_rejections {
            return None;
        }
        self.apply(Operation::StrayExport(table))?;
        if self.chance(50) {
            self.export(table);
        }
        Some(())
    }

    /// Saves one instant between two batches of writes, and one before and one after it that are far from any write. A later check of the
    /// invariant exports the two periods that meet at the middle instant.
    pub fn instant_amid_writes(&mut self, table: Name) -> Drawn {
        let period_s = PERIOD_S_MIN + 1;
        if !self.state().can_wait(2 * (BAND_S + period_s)) {
            return None;
        }
        self.apply_all([Wait(BAND_S), SaveInstant, Wait(period_s)]);
        self.batch(table);
        self.apply(SaveInstant);
        self.batch(table);
        self.apply_all([Wait(period_s), SaveInstant, Wait(BAND_S)]);
        Some(())
    }

    /// Exports a period that has only one kind of write, or no writes. If a service fails to log that kind, no other write to the same
    /// items can hide the omission.
    pub fn uniform_period(&mut self, table: Name) -> Drawn {
        self.require(Feature::IncrementalExports)?;
        let from = self.state().next_instant();
        self.quiet_instant(BAND_S);
        if self.chance(40) {
            self.rewrite(table);
        } else if self.chance(65) {
            self.uniform_writes(table);
        }
        self.quiet_instant(PERIOD_S_MIN);
        self.single_writes(table);
        let export = self.any_export(table, Scope::between(from, from + 1));
        self.apply(Operation::Export(export))
    }

    /// Exports the shortest or the longest period that an export may have.
    pub fn exact_period(&mut self, table: Name) -> Drawn {
        self.require(Feature::IncrementalExports)?;
        let seconds = self.rng.one_of(&[PERIOD_S_MIN, DAY_S]);
        let from = self.state().next_instant();
        self.quiet_instant(BAND_S);
        self.batch(table);
        let to = self.state().next_instant();
        self.apply_uncounted(&Operation::SaveInstantAfter {
            table,
            from,
            seconds,
        })?;
        self.apply(Operation::Export(Export::plain(
            table,
            Scope::between(from, to),
        )));
        // Nothing else may use the computed instant, because the shrinker cannot shorten the waits around it.
        self.apply_uncounted(&Operation::ForgetInstant { table, instant: to })
    }
}
