//! What the service has to hold after the operations so far, and how much time has passed.
//!
//! Each submodule has one part of the state, and the questions about it.
//!
//! `apply` updates the state, and `precondition`, `invariant` and `draw` read it.
//!
//! - An *instant* is a time that the program saves, in order to restore or export it later.
//! - The *lag* is how far the latest restorable time is behind the present.

pub mod backups;
pub mod expiry;
pub mod exports;
pub mod imports;
pub mod jobs;
pub mod listings;
mod random_options;
pub mod tables;
pub mod tokens;
pub mod window;
pub mod writes;

use std::collections::{BTreeMap, BTreeSet};

use crate::Feature;
use crate::object::Object;
use crate::operation::{Name, Number};
use crate::time::{LAG_WAIT_S, NO_LAG_WAIT_S, Time};
use backups::Backup;
use exports::Exported;
use jobs::StartedJob;
use tables::TableFacts;
use tokens::RepeatableRequest;

#[derive(Clone, Default)]
pub struct MachineState {
    /// The optional features of the service that operations may use.
    pub features: BTreeSet<Feature>,
    pub now: Time,
    /// How long the program may still wait. `None` if the runner can move the service's clock, so that waits take no
    /// real time.
    pub wait_s_left: Option<i64>,
    /// Up to this time, the past is known to be restorable.
    pub restorable_s: Option<i64>,
    /// The times that the program has saved, in order to restore or export them later.
    pub instants: Vec<Time>,
    /// The times that items can have as their time to live, by the text that stands for each in an item, such as
    /// `${expiry0}`.
    pub expiries: BTreeMap<String, Time>,
    /// All tables in the order of their creation. Deleted ones stay, since their backups and exports do.
    pub tables: Vec<TableFacts>,
    /// For each table that exists, its position in `tables`.
    pub positions: BTreeMap<Name, usize>,
    pub backups: Vec<Backup>,
    pub exports: Vec<Exported>,
    /// The uploaded objects, by their keys.
    pub objects: BTreeMap<String, Object>,
    /// The jobs that have started, and that no step has waited for yet.
    pub jobs: Vec<StartedJob>,
    /// The requests that can be repeated, by the numbers of their tokens.
    pub tokens: BTreeMap<Number, RepeatableRequest>,
}

impl MachineState {
    /// The state of an empty service on a movable clock.
    pub fn new(features: impl IntoIterator<Item = Feature>) -> Self {
        Self { features: features.into_iter().collect(), ..Self::default() }
    }

    /// The same state on a real clock, with this much time for all waits.
    pub fn on_real_clock(mut self, wait_s_max: i64) -> Self {
        self.wait_s_left = Some(wait_s_max);
        self
    }

    pub fn has(&self, feature: Feature) -> bool {
        self.features.contains(&feature)
    }

    pub fn has_real_clock(&self) -> bool {
        self.wait_s_left.is_some()
    }

    pub fn can_wait(&self, seconds: i64) -> bool {
        self.wait_s_left.is_none_or(|left_s| seconds <= left_s)
    }

    /// Takes a wait from the time that is left for waits.
    pub fn spend_wait_time(&mut self, seconds: i64) {
        assert!(self.can_wait(seconds), "a program waits longer than it may");
        if let Some(left_s) = &mut self.wait_s_left {
            *left_s -= seconds;
        }
    }

    /// Adds back waiting time that was reserved with [`Self::spend_wait_time`] but not used.
    pub fn refund_wait_time(&mut self, seconds: i64) {
        if let Some(left_s) = &mut self.wait_s_left {
            *left_s += seconds;
        }
    }

    /// How long it takes until the present is restorable.
    pub fn lag_s(&self) -> i64 {
        if self.has(Feature::NoLag) { NO_LAG_WAIT_S } else { LAG_WAIT_S }
    }

    /// The time from now until `gap_s` after an event. It is 0 if that has passed, or if there was no such event.
    pub fn remaining_s(&self, event_s: Option<i64>, gap_s: i64) -> i64 {
        match event_s {
            Some(event_s) => (event_s + gap_s - self.now.s_min).max(0),
            None => 0,
        }
    }

    /// Whether there is time to wait until `gap_s` after an event.
    pub fn can_wait_after(&self, event_s: Option<i64>, gap_s: i64) -> bool {
        self.can_wait(self.remaining_s(event_s, gap_s))
    }

    /// Advances the time by at least `certain_s`, and by up to `possible_s` more. Old instants leave their recovery
    /// windows, and items expire.
    pub fn advance_time(&mut self, certain_s: i64, possible_s: i64) {
        let before = self.now;
        self.now = before.plus(certain_s);
        self.now.s_max += possible_s;
        for table in &mut self.tables {
            if table.deleted_s.is_some() {
                continue;
            }
            if let Some(window) = &mut table.window {
                window.drop_old_instants(&self.instants, self.now);
            }
            table.expire_items(&self.expiries, before, self.now);
        }
    }

    /// Records that the last steps may take anything from no time to `seconds`.
    pub fn may_take(&mut self, seconds: i64) {
        self.advance_time(0, seconds);
    }

    /// Brings recovery windows and expired items up to date with the present time and settings.
    pub fn refresh(&mut self) {
        self.advance_time(0, 0);
    }
}
