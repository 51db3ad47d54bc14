//! Draws a program for a real clock, where every wait takes its time.
//!
//! The items of a backup or an export are certain only a minute after the last write, and by default a program can wait that long
//! only once. So it keeps that time for one *pause*, between backups of one table and the recovery of all. Its other operations get
//! what is left, and those that need more are not possible.

use super::{Burst, Draw, Plan};
use crate::operation::Operation::{self, AwaitRestorable, CreateBackup, SaveInstant, Wait};
use crate::operation::{Export, Number, Scope};
use crate::state::{BAND_S, INSTANT_S, PERIOD_S_MIN, State};
use crate::{Feature, Known};

/// Short programs wait side by side.
const LENGTH: usize = 45;
/// The operations before the pause may take at least this much of the remaining time: an instant at which a period can begin.
const BEFORE_PAUSE_S_MIN: i64 = 2 * BAND_S;

impl Plan {
    /// The same plan for a program whose waits take at most so long in all.
    #[must_use]
    pub fn on_real_clock(mut self, wait_s_max: u64) -> Self {
        self.features.extend(Feature::OF_REAL_CLOCK.map(|it| it.0));

        // No item expires in that time.
        let burst = self.burst.filter(|it| *it != Burst::Expiry);
        Self {
            burst,
            length: burst.map_or(LENGTH.min(self.length), |_| self.length),
            wait_s_max: Some(wait_s_max.try_into().unwrap_or(i64::MAX)),
            ..self
        }
    }
}

impl Feature {
    /// How long a program on a real clock must be allowed to wait for this feature to be of use, given the service's others.
    pub fn wait_s_min(self, others: impl IntoIterator<Item = Self>) -> u64 {
        let lag_s = State::new(others).lag_s();
        let wait_s = match self {
            Self::IncrementalExports | Self::OpenPeriods => {
                BEFORE_PAUSE_S_MIN + BAND_S + period_s(lag_s)
            }
            // A longer wait makes up for the lack of this feature.
            Self::NoLag => BAND_S + INSTANT_S + lag_s,
            _ => 0,
        };
        wait_s.unsigned_abs()
    }
}

/// What the invariant waits to end the period of an incremental export.
fn period_s(lag_s: i64) -> i64 {
    BAND_S + PERIOD_S_MIN + lag_s
}

impl Draw {
    pub(super) fn around_one_pause(&mut self, plan: &Plan) {
        let reserved_s = self.reserve(plan);
        match plan.burst {
            Some(burst) => self.burst(burst, 0),
            None => self.operations_until(plan.length * 2 / 3),
        }
        let tables = self.tables();
        let has_backups = self.machine.has(Feature::Backups);
        let earlier = self.backups_before_pause(plan);
        self.apply(Operation::Await);
        self.machine.state.wait_s_left = self.machine.state.wait_s_left.map(|it| it + reserved_s);
        self.pause_for_a_minute();
        for table in tables {
            self.apply_all(has_backups.then_some(CreateBackup(table)));
            // The invariant takes only one format.
            let formats = [(Feature::Exports, false), (Feature::IonExports, true)];
            for (feature, is_ion) in formats.into_iter().filter(|_| plan.burst.is_some()) {
                let export = Export {
                    is_ion,
                    ..Export::plain(table, Scope::Present)
                };
                let is_offered = self.machine.has(Feature::Exports) && self.machine.has(feature);
                self.apply_all(is_offered.then_some(Operation::Export(export)));
            }
        }
        // A store may keep the later backup as a difference from that one, or let them share their items.
        let deleted = earlier.filter(|_| self.chance(60));
        self.apply_all(deleted.map(Operation::DeleteBackup));
        self.check_invariant(3);
        if !plan.burst.is_some_and(Burst::keeps_its_items) {
            self.operations_until(self.machine.origin.operation + plan.length / 3);
            self.check_invariant(1);
        }
    }

    /// Takes two backups of one table, which must not have the writes after the pause. Returns the number of the second.
    fn backups_before_pause(&mut self, plan: &Plan) -> Option<Number> {
        self.require(Feature::Backups)
            .filter(|()| plan.burst.is_none())?;
        let table = self.focus?;
        self.apply(CreateBackup(table))?;
        self.uniform_writes(table);
        let number = self.machine.state.backups.len();
        self.apply(CreateBackup(table)).map(|()| number)
    }

    /// Takes the time for the pause and for what follows it out of the state, and returns it.
    fn reserve(&mut self, plan: &Plan) -> i64 {
        let state = &mut self.machine.state;
        let (whole_s, lag_s) = (state.wait_s_left.known("the time for waits"), state.lag_s());
        let needs_s = [
            state
                .has(Feature::IncrementalExports)
                .then(|| BAND_S + period_s(lag_s)),
            (!state.has(Feature::NoLag)).then_some(BAND_S + INSTANT_S + lag_s),
            // Some programs have several instants instead.
            (plan.burst.is_some() || plan.number % 4 != 2 || !state.has(Feature::NoLag))
                .then_some(BAND_S),
            Some(2 * INSTANT_S),
        ];
        let spare_s = needs_s
            .into_iter()
            .flatten()
            .map(|it| whole_s - it)
            .find(|it| *it >= 0)
            .unwrap_or(0);
        let before_s = spare_s.min(BEFORE_PAUSE_S_MIN).max(spare_s / 2);
        state.wait_s_left = Some(before_s);
        whole_s - before_s
    }

    /// It begins with an instant, which it makes restorable if that is quick.
    fn pause_for_a_minute(&mut self) {
        let state = &self.machine.state;
        if !state.can_wait(BAND_S) {
            return;
        }
        let end_s = state.now.s_min + BAND_S;
        let has_past = state.names.keys().any(|it| state.recovery(it).is_some());
        let is_quick = has_past && state.has(Feature::NoLag);
        self.apply_all([Wait(INSTANT_S), SaveInstant]);
        self.apply_all(is_quick.then_some(AwaitRestorable));
        self.apply(Wait(end_s - self.machine.state.now.s_min));
    }

    /// Without the time to wait for the latest restorable time, only what precedes the window is certain to be restored.
    pub(super) fn wait_if_lag_is_too_long(&mut self) {
        let state = &self.machine.state;
        if state.has(Feature::RecentRestores) && !state.has(Feature::NoLag) {
            self.apply(Wait(INSTANT_S));
        }
    }
}
