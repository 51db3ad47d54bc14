//! Draws waits, from a second to more than 35 days, and the instants in them.

use super::Draw;
use crate::Feature;
use crate::operation::Operation::{self, SaveInstant, Wait};
use crate::operation::{Export, Name, Scope, Source};
use crate::state::{BAND_S, DAY_S, HOUR_S, INSTANT_S, PERIOD_S_MIN, RETENTION_DAYS};

/// The longest that a program waits in all.
const WAITS_S_MAX: i64 = 120 * DAY_S;
/// Each may take a minute of real time.
const EXPIRY_WAITS_MAX: usize = 1;

impl Draw {
    /// An instant with no write for so long on either side, or for as long as a restore needs if time is short.
    pub(super) fn quiet_instant(&mut self, margin_s: i64) {
        let state = &self.machine.state;
        let margin_s = [margin_s, margin_s.min(INSTANT_S)]
            .into_iter()
            .find(|it| state.can_wait(2 * it));
        self.apply_all(margin_s.into_iter().flat_map(Operation::quiet_instant));
    }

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
        self.quiet_instant(margin_s);
        self.single_writes(table)
    }

    /// An instant in the midst of writes, at which two periods can meet.
    pub(super) fn edge(&mut self, table: Name) -> Option<()> {
        self.machine
            .state
            .can_wait(2 * (BAND_S + PERIOD_S_MIN + 1))
            .then_some(())?;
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
        self.quiet_instant(BAND_S);
        if self.chance(40) {
            self.rewrite(table);
        } else if self.chance(65) {
            self.uniform_writes(table);
        }
        self.quiet_instant(PERIOD_S_MIN);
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
        self.quiet_instant(BAND_S);
        self.batch(table);
        let to = self.machine.state.instants.len();
        self.machine
            .attempt(&Operation::SaveInstantAfter(table, from, seconds))
            .then_some(())?;
        let period = Scope::Period {
            from,
            to,
            has_old_images: true,
        };
        let exported = self.apply(Operation::Export(Export::plain(table, period)));
        // Nothing else may use the instant, because the waits around a computed one cannot be shrunk.
        self.machine.attempt(&Operation::ForgetInstant(table, to));
        exported
    }

    /// Nearly the longest period, with writes at both ends. Midnight is likely to lie between them.
    pub(super) fn hours(&mut self, table: Name) -> Option<()> {
        self.quiet_instant(BAND_S);
        self.single_writes(table);
        let hours = self.rng.pick(20, &[20, 9]);
        self.apply(Wait(hours * HOUR_S));
        self.single_writes(table);
        self.quiet_instant(BAND_S);
        Some(())
    }

    pub(super) fn days(&mut self, _: Name) -> Option<()> {
        let days = self.rng.pick(1, &[1, 3, 8, 20, 33, 36]);
        self.wait_between_instants(days * DAY_S + HOUR_S)
    }

    pub(super) fn wait_between_instants(&mut self, seconds: i64) -> Option<()> {
        let state = &self.machine.state;
        (state.now.s_min + seconds < WAITS_S_MAX && state.can_wait(seconds)).then_some(())?;
        let sees_expiry = seconds >= 2 * DAY_S && state.would_expire(seconds);
        if sees_expiry {
            (self.expiry_waits < EXPIRY_WAITS_MAX).then_some(())?;
            self.expiry_waits += 1;
        }
        self.apply_all([Wait(BAND_S), SaveInstant, Wait(seconds)]);
        let tables = self.tables().into_iter().filter(|_| sees_expiry);
        self.apply_all(tables.map(Operation::CheckExpiry));
        self.quiet_instant(BAND_S);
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
        self.quiet_instant(BAND_S);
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
