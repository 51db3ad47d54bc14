//! What the service has to hold after the operations so far.

pub(super) mod expiry;
mod exports;
mod imports;
pub(super) mod tokens;
mod writes;

use std::collections::{BTreeMap, BTreeSet};

use lookback_cases::json::Json;
use lookback_cases::program::Call;
use serde_json::{Value, json};

use super::definition::{Attribute, Definition};
use super::history::{Contents, History};
use super::object::Object;
use super::operation::{Export, Name, Number};
use crate::{Feature, Known, Origin};

pub(super) const HOUR_S: i64 = 3_600;
pub(super) const DAY_S: i64 = 24 * HOUR_S;
/// Just over the minute by which the items of a backup or an export may be older or newer than its time (CONSISTENCY-001).
pub(super) const BAND_S: i64 = 61;
/// The same for a restore to a point in time: its resolution (PITR-RESTORE-011), and the error in the estimate of the service's clock.
pub(super) const INSTANT_S: i64 = 5;
/// The shortest period of an incremental export (EXPORT-INCR-006).
pub(super) const PERIOD_S_MIN: i64 = 900;
/// What `"wait_s": "lag"` lasts, and what it lasts on a real clock if the service reports no lag.
pub(super) const LAG_S: i64 = 660;
pub(super) const NO_LAG_S: i64 = 5;
/// A description may be stale for so long after a change.
pub(super) const STALE_S: i64 = 10;
/// The time allowed for a change that is no job.
pub(super) const CHANGE_S_MAX: i64 = 300;
/// The time allowed for deleting expired items, which takes "a few days", and usually two (TTL-006).
pub(super) const EXPIRY_WAIT_S: i64 = 5 * DAY_S;
/// A change of the time to live takes up to an hour, during which another is rejected and deletions may go on.
pub(super) const TIME_TO_LIVE_CHANGE_S: i64 = 2 * HOUR_S;
/// Users report restores of an hour.
pub(super) const JOB_S_MAX: i64 = HOUR_S + 60;
pub(super) const RETENTION_DAYS: i64 = 35;

/// The time since the start of the case, if every call is instant, and if each is as slow as it may be.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Time {
    pub s_min: i64,
    pub s_max: i64,
}

#[derive(Clone, Default)]
pub(super) struct State {
    /// What operations may use.
    pub features: BTreeSet<Feature>,
    pub now: Time,
    /// How long the program may still wait. `None` on a movable clock, where waits take no time.
    pub wait_s_left: Option<i64>,
    /// Up to this time, the past is known to be restorable.
    pub restorable_s: Option<i64>,
    pub instants: Vec<Time>,
    /// Each time to live, by the text that items have for it.
    pub expiries: BTreeMap<String, Time>,
    /// Also the deleted ones, since their backups and exports remain.
    pub tables: Vec<Table>,
    /// The position of each table that exists.
    pub names: BTreeMap<Name, usize>,
    pub backups: Vec<Backup>,
    pub exports: Vec<Exported>,
    pub objects: BTreeMap<String, Object>,
    pub jobs: Vec<Job>,
    /// The requests that can be repeated, by the numbers of their tokens.
    pub tokens: BTreeMap<Number, tokens::Sent>,
}

/// What a copy inherits beside the items.
#[derive(Clone)]
pub(super) struct Shape {
    pub definition: Definition,
    /// False if the contract allows further indexes, or another capacity.
    pub is_complete: bool,
    /// The attributes on which it may have an index.
    pub indexed: BTreeSet<Attribute>,
}

#[derive(Clone)]
pub(super) struct Table {
    pub name: Name,
    pub shape: Shape,
    /// When its indexes or its capacity last changed.
    pub reshaped_s: Option<i64>,
    pub history: History,
    pub recovery: Option<Recovery>,
    /// The attribute of its time to live, while that is on.
    pub expiry_attribute: Option<&'static str>,
    pub time_to_live_changed_s: Option<i64>,
    /// The latest value that a request has given each of its settings.
    pub requested: Value,
    /// When a setting last changed, unless it has been read back since.
    pub unread_since_s: Option<i64>,
    /// How many changes it has had of those that DynamoDB allows only a few times.
    pub rationed_count: usize,
    /// Whether it began with items, from a restore or an import.
    pub is_copy: bool,
    pub deleted_s: Option<i64>,
}

#[derive(Clone)]
pub(super) struct Recovery {
    pub since_s: i64,
    pub period_days: i64,
    /// The instants that are certainly in its window.
    pub instants: Vec<Number>,
}

/// A read of a table, of each item at some instant of an interval. Writes may still arrive in that interval.
#[derive(Clone, Copy)]
pub(super) struct Snapshot {
    pub table: usize,
    pub from_s: i64,
    pub to_s: i64,
}

#[derive(Clone)]
pub(super) struct Backup {
    pub snapshot: Snapshot,
    pub shape: Shape,
    pub created: Time,
    pub is_system: bool,
    /// For a SYSTEM backup, the recovery period of its table. It may expire after that, or after 35 days (SYSTEM-BACKUP-005).
    pub period_days: Option<i64>,
    pub deleted_s: Option<i64>,
}

#[derive(Clone)]
pub(super) struct Exported {
    pub request: Export,
    pub snapshot: Snapshot,
    /// The records of an incremental export, unless they are uncertain.
    pub records: Option<Vec<Value>>,
    /// The step that has first compared its files.
    pub first_read: Option<usize>,
    pub created: Time,
}

#[derive(Clone)]
pub(super) enum Job {
    Backup(Number),
    Export(Number),
    Restore(NewTable, Snapshot),
    /// With the steps that wait for its end.
    Import(NewTable, Contents, Vec<Call>),
}

#[derive(Clone)]
pub(super) struct NewTable {
    pub full_name: String,
    pub name: Option<Name>,
    pub shape: Shape,
    pub origin: Origin,
}

impl Time {
    pub fn plus(self, seconds: i64) -> Self {
        Self {
            s_min: self.s_min + seconds,
            s_max: self.s_max + seconds,
        }
    }
}

impl Shape {
    pub fn of(definition: &Definition) -> Self {
        Self {
            definition: definition.clone(),
            is_complete: true,
            indexed: definition.attributes(),
        }
    }

    /// The shape of a copy of which only the keys are known.
    pub fn keys_only(&self) -> Self {
        Self {
            definition: Definition::of(&self.definition.keys),
            is_complete: false,
            indexed: self.indexed.clone(),
        }
    }
}

impl Table {
    pub fn is_protected(&self) -> bool {
        self.requested.at("DeletionProtectionEnabled") == true
    }

    /// Whether it is from CreateTable, and so has inherited no setting.
    pub fn is_created(&self) -> bool {
        self.requested.has("KeySchema")
    }
}

impl Snapshot {
    pub fn around(table: usize, at_s: i64, tolerance_s: i64) -> Self {
        Self {
            table,
            from_s: at_s - tolerance_s + 1,
            to_s: at_s + tolerance_s - 1,
        }
    }
}

impl State {
    /// The state of an empty service on a movable clock.
    pub fn new(features: impl IntoIterator<Item = Feature>) -> Self {
        Self {
            features: features.into_iter().collect(),
            ..Self::default()
        }
    }

    pub fn has(&self, feature: Feature) -> bool {
        self.features.contains(&feature)
    }

    pub fn can_wait(&self, seconds: i64) -> bool {
        self.wait_s_left.is_none_or(|it| seconds <= it)
    }

    pub fn spend(&mut self, seconds: i64) {
        assert!(self.can_wait(seconds), "a program waits longer than it may");
        self.wait_s_left = self.wait_s_left.map(|it| it - seconds);
    }

    /// How long it takes until the present is restorable.
    pub fn lag_s(&self) -> i64 {
        if self.has(Feature::NoLag) {
            NO_LAG_S
        } else {
            LAG_S
        }
    }

    /// The time from now until so long after an event; 0 if that has passed.
    pub fn left_s(&self, event_s: Option<i64>, gap_s: i64) -> i64 {
        event_s.map_or(0, |it| it + gap_s - self.now.s_min).max(0)
    }

    pub fn is_restorable(&self, at_s: i64) -> bool {
        Some(at_s) <= self.restorable_s
    }

    pub fn table(&self, name: Name) -> Option<&Table> {
        self.tables.get(*self.names.get(name)?)
    }

    pub fn recovery(&self, name: Name) -> Option<&Recovery> {
        self.table(name)?.recovery.as_ref()
    }

    #[track_caller]
    pub fn position(&self, name: Name) -> usize {
        *self.names.get(name).known("a table")
    }

    #[track_caller]
    pub fn existing(&self, name: Name) -> &Table {
        self.table(name).known("a table")
    }

    #[track_caller]
    pub fn existing_mut(&mut self, name: Name) -> &mut Table {
        let position = self.position(name);
        self.tables.get_mut(position).known("a table")
    }

    #[track_caller]
    pub fn recovery_mut(&mut self, name: Name) -> &mut Recovery {
        self.existing_mut(name)
            .recovery
            .as_mut()
            .known("a recovery window")
    }

    #[track_caller]
    pub fn instant(&self, number: Number) -> Time {
        *self.instants.get(number).known("an instant")
    }

    #[track_caller]
    pub fn export(&self, number: Number) -> &Exported {
        self.exports.get(number).known("an export")
    }

    pub fn leaves_backup(&self, table: &Table) -> bool {
        table.recovery.is_some() && self.has(Feature::SystemBackups)
    }

    /// When a table of the same name was last deleted, if the SYSTEM backups of the two have to be told apart.
    pub fn previous_deletion_s(&self, table: &Table) -> Option<i64> {
        let namesakes = self.tables.iter().filter(|it| it.name == table.name);
        namesakes
            .filter_map(|it| it.deleted_s)
            .max()
            .filter(|_| self.leaves_backup(table))
    }

    pub fn add_table(&mut self, name: Name, shape: Shape, contents: Contents) {
        let (mut history, is_copy) = (History::default(), !contents.0.is_empty());
        for (key, candidates) in contents.0 {
            history.record(&key, self.now.s_min, candidates);
        }
        self.names.insert(name, self.tables.len());
        self.tables.push(Table {
            name,
            shape,
            reshaped_s: None,
            history,
            recovery: None,
            expiry_attribute: None,
            time_to_live_changed_s: None,
            requested: json!({}),
            unread_since_s: None,
            rationed_count: 0,
            is_copy,
            deleted_s: None,
        });
    }

    pub fn contents(&self, snapshot: Snapshot) -> Contents {
        let table = self
            .tables
            .get(snapshot.table)
            .known("the table of a snapshot");
        table.history.between(snapshot.from_s, snapshot.to_s)
    }

    /// A table as it was at an instant, or else at its latest restorable time.
    pub fn past(&self, name: Name, instant: Option<Number>) -> (Snapshot, Shape) {
        let since_s = self.recovery(name).known("a recovery window").since_s;
        let at_s = instant.map(|it| self.instant(it).s_min);
        let mut snapshot = Snapshot::around(
            self.position(name),
            at_s.unwrap_or(self.now.s_min),
            INSTANT_S,
        );
        let restorable_s = self.restorable_s.filter(|it| since_s <= *it);
        match at_s {
            Some(at_s) if self.is_restorable(at_s) => {}
            // After the latest restorable time, it is only known that the copy has nothing from a later one (PITR-RESTORE-004).
            Some(_) => snapshot.from_s = restorable_s.unwrap_or(since_s) - INSTANT_S + 1,
            None => {
                (snapshot.from_s, snapshot.to_s) = (
                    restorable_s.known("a restorable time") + 1,
                    snapshot.to_s + 1,
                )
            }
        }
        let table = self.existing(name);
        // The copy may have the settings of that time, or those of the present.
        match table.reshaped_s >= Some(snapshot.from_s) {
            true => (snapshot, table.shape.keys_only()),
            false => (snapshot, table.shape.clone()),
        }
    }

    /// The time of an instant that is in the recovery window of a table.
    pub fn recoverable(&self, name: Name, instant: Number) -> Option<Time> {
        let recovery = self.recovery(name)?;
        self.instants
            .get(instant)
            .copied()
            .filter(|_| recovery.instants.contains(&instant))
    }

    /// Whether an instant is certainly too early. A shorter period may have been reset (PITR-CFG-013), so the longest counts.
    pub fn is_before_window(&self, name: Name, instant: Number) -> bool {
        let recovery = self.recovery(name);
        let oldest_s = self.now.s_min - RETENTION_DAYS * DAY_S;
        recovery
            .zip(self.instants.get(instant))
            .is_some_and(|(it, at)| at.s_min + BAND_S <= it.since_s.max(oldest_s))
    }

    /// Whether a backup exists; `None` from shortly before its earliest lawful end until after its latest.
    pub fn has_backup(&self, number: Number) -> Option<bool> {
        let (backup, retention_s) = (self.backups.get(number)?, RETENTION_DAYS * DAY_S);
        let lifetime_s_min = backup.period_days.unwrap_or(RETENTION_DAYS) * DAY_S;
        match backup.deleted_s {
            Some(at_s) => (self.now.s_min - at_s > CHANGE_S_MAX).then_some(false),
            None if !backup.is_system => Some(true),
            None if self.now.s_max - backup.created.s_max + 2 * JOB_S_MAX < lifetime_s_min => {
                Some(true)
            }
            None => (self.now.s_min - backup.created.s_min > retention_s + DAY_S).then_some(false),
        }
    }

    pub fn existing_backups(&self) -> Vec<Number> {
        (0..self.backups.len())
            .filter(|it| self.has_backup(*it) == Some(true))
            .collect()
    }

    /// The SYSTEM backups that exist or not, depending on the expiry that the service has chosen.
    pub fn doubtful_backups(&self) -> Vec<Number> {
        let is_doubtful = |(number, backup): &(Number, &Backup)| {
            backup.period_days.is_some_and(|it| it < RETENTION_DAYS)
                && self.has_backup(*number).is_none()
        };
        let backups = self.backups.iter().enumerate();
        backups.filter(is_doubtful).map(|it| it.0).collect()
    }

    /// Lets `s_min` pass, and perhaps `slack_s` more. Instants leave their windows, and items expire.
    pub fn pass(&mut self, s_min: i64, slack_s: i64) {
        let before = self.now;
        let now = Time {
            s_min: before.s_min + s_min,
            s_max: before.s_max + s_min + slack_s,
        };
        self.now = now;
        for table in self.tables.iter_mut().filter(|it| it.deleted_s.is_none()) {
            if let Some(Recovery {
                instants,
                period_days,
                ..
            }) = &mut table.recovery
            {
                let earliest_s = now.s_max + JOB_S_MAX - *period_days * DAY_S;
                instants.retain(|it| self.instants.get(*it).known("an instant").s_max > earliest_s);
            }
            table.expire(&self.expiries, [before, now]);
        }
    }
}
