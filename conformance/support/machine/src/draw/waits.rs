//! Draws waits, from a second to more than 35 days, and the instants in them.

use super::Draw;
use crate::machine::Feature;
use crate::machine::operation::Operation::{self, SaveInstant, Wait};
use crate::machine::operation::{Name, Scope, Source};
use crate::machine::state::{BAND_S, DAY_S, HOUR_S, INSTANT_S, PERIOD_S_MIN, RETENTION_DAYS};

/// The longest that a program waits in all.
const WAITS_S_MAX: i64 = 120 * DAY_S;
/// Each may take a minute of real time.
const EXPIRY_WAITS_MAX: usize = 1;

impl Draw {
    pub(super) fn pause(&mut self, table: Name) -> Option<()> {
        let margin_s = self.rng.pick(
            1,
            &[
                INSTANT_S,
                INSTANT_S,
                INSTANT_S,
                BAND_S,
                BAND_S,
                BAND_S,
                PERIOD_S_MIN,
            ],
        );
        self.apply_all(Operation::quiet_instant(margin_s));
        self.single_writes(table)
    }

    /// An instant in the midst of writes, at which two periods can meet.
    pub(super) fn edge(&mut self, table: Name) -> Option<()> {
        self.apply_all([Wait(BAND_S), SaveInstant, Wait(PERIOD_S_MIN + 1)]);
        self.batch(table);
        self.apply(SaveInstant);
        self.batch(table);
        self.apply_all([Wait(PERIOD_S_MIN + 1), SaveInstant, Wait(BAND_S)]);
        Some(())
    }

    /// A period with writes of at most one kind, which no other write of the same items makes up for.
    pub(super) fn uniform_period(&mut self, table: Name) -> Option<()> {
        self.require(Feature::IncrementalExports)?;
        let from = self.machine.state.instants.len();
        self.apply_all(Operation::quiet_instant(BAND_S));
        if self.chance(40) {
            self.rewrite(table);
        } else if self.chance(65) {
            self.uniform_writes(table);
        }
        self.apply_all(Operation::quiet_instant(PERIOD_S_MIN));
        self.single_writes(table);
        let period = Scope::Period {
            from,
            to: from + 1,
            has_old_images: true,
        };
        let export = self.machine.any_export(&mut self.rng, table, period);
        self.apply(Operation::Export(export))
    }

    /// The shortest or the longest period that an export may have.
    pub(super) fn exact_period(&mut self, table: Name) -> Option<()> {
        self.require(Feature::IncrementalExports)?;
        let (from, seconds) = (
            self.machine.state.instants.len(),
            self.rng.pick(PERIOD_S_MIN, &[DAY_S]),
        );
        self.apply_all(Operation::quiet_instant(BAND_S));
        self.batch(table);
        self.apply(Operation::ExportExactPeriod(table, from, seconds))
    }

    /// Nearly the longest period, with writes at both ends. Midnight is likely to lie between them.
    pub(super) fn hours(&mut self, table: Name) -> Option<()> {
        self.apply_all(Operation::quiet_instant(BAND_S));
        self.single_writes(table);
        let hours = self.rng.pick(20, &[20, 9]);
        self.apply(Wait(hours * HOUR_S));
        self.single_writes(table);
        self.apply_all(Operation::quiet_instant(BAND_S));
        Some(())
    }

    pub(super) fn days(&mut self, _: Name) -> Option<()> {
        let days = self.rng.pick(1, &[1, 3, 8, 20, 33, 36]);
        self.wait_between_instants(days * DAY_S + HOUR_S)
    }

    pub(super) fn wait_between_instants(&mut self, seconds: i64) -> Option<()> {
        (self.machine.state.now.s_min + seconds < WAITS_S_MAX).then_some(())?;
        if seconds >= 2 * DAY_S && self.machine.state.would_expire(seconds) {
            (self.expiry_waits < EXPIRY_WAITS_MAX).then_some(())?;
            self.expiry_waits += 1;
        }
        self.apply_all([Wait(BAND_S), SaveInstant, Wait(seconds)]);
        self.apply_all(Operation::quiet_instant(BAND_S));
        Some(())
    }

    /// Lets the present become nearly as old as the recovery period, and brings it back.
    pub(super) fn end_of_window(&mut self, table: Name) -> Option<()> {
        let days = self
            .machine
            .state
            .table(table)?
            .recovery
            .as_ref()?
            .period_days;
        (days < RETENTION_DAYS || self.chance(40)).then_some(())?;
        let instant = self.machine.state.instants.len();
        self.apply_all(Operation::quiet_instant(BAND_S));
        self.single_writes(table);
        self.wait_between_instants(days * DAY_S - 3 * HOUR_S)?;
        // A service may trim its log only when it is written to.
        self.single_writes(table);
        if self.maybe(Feature::Exports, 50) {
            let export = self
                .machine
                .any_export(&mut self.rng, table, Scope::Instant(instant));
            self.apply(Operation::Export(export));
        }
        self.require(Feature::PointInTime)?;
        self.apply(Operation::Restore(
            Source::Instant(table, instant),
            None,
            Default::default(),
        ))
    }
}
