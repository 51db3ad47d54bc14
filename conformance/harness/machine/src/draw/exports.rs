//! Draws exports, and the periods that incremental ones cover.

use super::{Draw, Drawn};
use crate::Feature;
use crate::operation::Operation::{self, SaveInstant, Wait};
use crate::operation::{Export, Name, Scope};
use crate::random::Random;
use crate::time::{BAND_S, DAY_S, PERIOD_S_MIN};

impl Draw {
    /// Starts an export, and perhaps further ones of any table, which then run beside it.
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

    /// Saves an instant in the midst of writes, and a quiet one on either side. A later check exports the two periods that meet there.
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

    /// Exports a period with writes of only one kind, or with none. A store that overlooks that kind then has no other write of the
    /// same items to make up for it.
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
