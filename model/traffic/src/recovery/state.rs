//! The state machine: which steps are possible, and how each changes the tables, backups and exports.
//!
//! Steps take an unknown time, so a time in seconds has a lower bound `s_min` and an upper bound `s_max`. A table's
//! `timeline` lists its versions.

mod overlap;
mod prediction;

use std::collections::BTreeMap;

use super::definition::Definition;
use super::step::{Burst, Change, Format, Id, NewTable, Scope, Step};
use super::timeline::*;
use crate::dataset::{Activity, Kind};

pub use prediction::Prediction;

/// The point-in-time recovery settings of a table.
#[derive(Clone, Copy, Debug)]
pub struct Recovery {
    pub enabled_at: TimeBounds,
    pub period_s: u64,
    /// The shortest period since recovery was enabled. Extending the period does not bring history back (PITR-CFG-018).
    pub period_s_min: u64,
}

#[derive(Clone, Debug)]
pub struct Table {
    /// The number in the table's name, which a re-created table shares with its predecessor.
    pub name: Id,
    pub definition: Definition,
    pub timeline: Timeline,
    pub recovery: Option<Recovery>,
    pub deleted_at: Option<TimeBounds>,
    pub has_stream: bool,
    pub has_ttl: bool,
    /// How many backups were created by bursts of calls that exceed the rate limit.
    pub burst_backups: usize,
    ttl_changed_at: Option<TimeBounds>,
    indexes_changed_at: Option<TimeBounds>,
}

impl Table {
    /// Whether later steps can use the table: it exists and its items are known. The items are not known if the table
    /// was restored from a time close to a write.
    pub fn is_usable(&self) -> bool {
        self.deleted_at.is_none() && self.timeline.current().is_single_version()
    }
}

#[derive(Clone, Debug)]
pub struct Backup {
    pub table: Id,
    pub is_system: bool,
    pub created_at: TimeBounds,
    pub deleted_at: Option<TimeBounds>,
    definition: Definition,
}

#[derive(Clone, Copy, Debug)]
pub struct Export {
    pub table: Id,
    pub scope: Scope,
    /// The table versions that it may hold. For an incremental export, those at both ends of its period.
    pub versions: VersionRange,
}

#[derive(Clone, Debug, Default)]
pub struct State {
    pub now: TimeBounds,
    pub tables: BTreeMap<Id, Table>,
    pub backups: BTreeMap<Id, Backup>,
    pub exports: BTreeMap<Id, Export>,
    /// The times that [`Step::Mark`] recorded, for later restores and exports to refer to.
    pub saved_times: BTreeMap<Id, TimeBounds>,
    step_count: usize,
}

/// The result of applying a step. The error is the prediction for a step that is not certain to succeed, or `None` if
/// its preconditions do not hold.
type StepResult<T = ()> = Result<T, Option<Prediction>>;

fn require(precondition: bool) -> StepResult {
    precondition.then_some(()).ok_or(None)
}

impl State {
    /// Applies a step. Returns `None`, and changes nothing, if its preconditions do not hold.
    pub fn apply(&mut self, step: &Step) -> Option<Prediction> {
        if let Step::Together(_) | Step::Repeated(_) = step {
            return self.apply_parts(step);
        }
        let prediction = match self.transition(step) {
            Ok(()) => Prediction::Succeeds,
            Err(prediction) => prediction?,
        };
        self.step_count += 1;
        // A step may take no time at all, so only the upper bound advances, by the longest time allowed for the step.
        self.now.s_max += match step {
            Step::Crossed { .. } => 0,
            Step::Wait { .. } | Step::Mark { .. } | Step::MarkAfter { .. } => PITR_TOLERANCE_S,
            Step::Write { .. }
            | Step::WriteAs { activity: Activity::Plain, .. }
            | Step::SetRecovery { .. }
            | Step::DeleteTable { .. } => 2 * CHANGE_S_MAX,
            _ => 2 * JOB_S_MAX,
        };
        Some(prediction)
    }

    fn transition(&mut self, step: &Step) -> StepResult {
        let now = self.now;
        let version = Version { number: self.step_count, is_empty: false, has_expiring: false, is_expired: false };
        match *step {
            Step::CreateTable { target, ref data, has_indexes } => {
                let empty = VersionRange::single(Version { is_empty: true, ..version });
                self.create_table(target, Definition::new(data, |_| has_indexes), empty)?;
            }
            Step::WriteAs { activity, .. }
                if !activity.is_plain() && !matches!(activity, Activity::Churn(_) | Activity::Replay(_)) =>
            {
                return Err(None);
            }
            Step::Write { table } | Step::WriteAs { table, .. } => {
                let table = self.usable_table(table)?;
                // A `History` dataset includes invalid writes, and some are invalid only if the table has an index.
                let data = &table.definition.data;
                require(
                    data.kind() != Kind::History
                        || data.schema().indexes.iter().any(|index| table.definition.has_index(index)),
                )?;
                let has_expiring = table.timeline.current().newest.has_expiring;
                table.timeline.push(now, Version { has_expiring, ..version });
            }
            Step::WriteExpiring { table } => {
                let table = self.usable_table(table)?;
                require(table.ttl_changed_at.is_none())?;
                table.timeline.push(now, Version { has_expiring: true, ..version });
            }
            Step::Read { table } | Step::ListExports { table } | Step::Twin { table, .. } => {
                self.usable_table(table)?;
            }
            Step::ListBackups { table } => require(self.tables.contains_key(&table))?,
            Step::ReadExport { export } => require(self.exports.contains_key(&export))?,
            Step::Wait { duration_s } => self.wait(duration_s),
            Step::Mark { mark: saved_time_id } => drop(self.saved_times.insert(saved_time_id, now)),
            Step::MarkAfter { mark, since, duration_s } => {
                let mut at = *self.saved_times.get(&since).ok_or(None)?;
                // However slow the steps since then were, they have ended well before the new time.
                require((now.since(at).s_max + BACKUP_TOLERANCE_S..=DAY_S).contains(&duration_s))?;
                at.s_min += duration_s;
                at.s_max += duration_s;
                self.saved_times.insert(mark, at);
                self.wait(duration_s);
            }
            // A service without a lag is not waited for.
            Step::WaitForLag => {}
            Step::Together(_) | Step::Repeated(_) => return Err(None),
            Step::Crossed { result, .. } => {
                let table = self.tables.get(&result).map(|it| it.timeline.current());
                let versions = table.or(self.exports.get(&result).map(|it| it.versions));
                // An empty result would prove nothing.
                require(versions.is_some_and(|it| !it.oldest.is_empty))?;
            }
            Step::SetRecovery { table, period_days } => {
                let table = self.usable_table(table)?;
                let before = table.recovery;
                table.recovery = period_days.map(|days| u64::from(days) * DAY_S).map(|period_s| Recovery {
                    enabled_at: before.map_or(now, |it| it.enabled_at),
                    period_s,
                    period_s_min: before.map_or(period_s, |it| it.period_s_min.min(period_s)),
                });
            }
            Step::CreateBackup { table, backup } => self.back_up(table, backup, false)?,
            Step::DeleteBackup { backup } => {
                let backup = self.backups.get_mut(&backup).ok_or(None)?;
                require(!backup.is_system && backup.deleted_at.is_none())?;
                backup.deleted_at = Some(now);
            }
            Step::DeleteTable { table, system_backup } => {
                if let Some(backup) = system_backup {
                    let &mut Table { name, recovery, .. } = self.usable_table(table)?;
                    // SYSTEM backups of same-named tables are told apart by time, so the deletions must be far apart.
                    let mut deletions = self.tables_named(name).filter_map(|it| it.deleted_at);
                    require(recovery.is_some() && deletions.all(|at| now.since(at).s_min >= BACKUP_TOLERANCE_S))?;
                    drop(deletions);
                    self.back_up(table, backup, true)?;
                }
                self.usable_table(table)?.deleted_at = Some(now);
            }
            Step::RestoreBackup { backup, target, overrides } => self.restore_backup(backup, target, overrides)?,
            Step::RestoreToTime { table, mark: saved_time_id, target, overrides } => {
                self.require_unused_name(target)?;
                let (at, table) = (self.time_in_window(table, saved_time_id)?, self.usable_table(table)?);
                let enabled_s = table.recovery.map_or(0, |it| now.since(it.enabled_at).s_min);
                // The latest restorable time is never before recovery was enabled (PITR-CFG-014).
                let lag_s = if saved_time_id.is_some() { 0 } else { enabled_s.min(RESTORABLE_LAG_S_MAX) };
                let versions = table.timeline.versions_around(at, PITR_TOLERANCE_S + lag_s);
                let definition = table.definition.inherited(table.indexes_changed_at.is_none());
                self.create_table(target, definition.with_overrides(overrides), versions)?;
            }
            Step::Export { table, export, scope, .. } => {
                let versions = self.exported_versions(table, scope)?;
                self.exports.insert(export, Export { table, scope, versions });
            }
            Step::ImportExport { export, target } => {
                let Export { table, scope, versions, .. } = *self.exports.get(&export).ok_or(None)?;
                require(matches!(scope, Scope::Full { .. }) && !versions.oldest.is_empty)?;
                let data = &self.tables.get(&table).ok_or(None)?.definition.data;
                self.create_table(target, Definition::new(data, |index| !index.is_local), versions)?;
            }
            Step::ImportFiles { ref data, format, target, .. } => {
                // The dataset must be valid and, for a CSV import, representable as CSV ("flat").
                require(data.problem().is_none() && (format != Format::Csv || data.is_flat()))?;
                self.create_table(
                    target,
                    Definition::new(data, |index| !index.is_local),
                    VersionRange::single(version),
                )?;
            }
            Step::Change { table, change } => self.change(table, change)?,
            Step::Burst { table, burst } => {
                self.usable_table(table)?.burst_backups += usize::from(burst == Burst::CreateBackup) * burst.calls();
            }
        }
        Ok(())
    }

    /// The tables that have had this name.
    pub fn tables_named(&self, name: Id) -> impl Iterator<Item = &Table> {
        self.tables.values().filter(move |table| table.name == name)
    }

    fn wait(&mut self, duration_s: u64) {
        self.now.s_min += duration_s;
        self.now.s_max += duration_s;
    }

    fn usable_table(&mut self, table: Id) -> StepResult<&mut Table> {
        self.tables.get_mut(&table).filter(|table| table.is_usable()).ok_or(None)
    }

    fn require_unused_name(&self, target: NewTable) -> StepResult {
        require(self.tables_named(target.name).all(|table| table.deleted_at.is_some()))
    }

    fn create_table(&mut self, target: NewTable, definition: Definition, versions: VersionRange) -> StepResult {
        self.require_unused_name(target)?;
        let table = Table {
            name: target.name,
            definition,
            timeline: Timeline::new(versions),
            recovery: None,
            deleted_at: None,
            has_stream: false,
            has_ttl: false,
            burst_backups: 0,
            ttl_changed_at: None,
            indexes_changed_at: None,
        };
        self.tables.insert(target.id, table);
        Ok(())
    }

    fn back_up(&mut self, table: Id, backup: Id, is_system: bool) -> StepResult {
        let (created_at, source) = (self.now, self.usable_table(table)?);
        let are_indexes_settled =
            source.indexes_changed_at.is_none_or(|at| created_at.since(at).s_min >= BACKUP_TOLERANCE_S);
        // Which indexes a SYSTEM backup keeps is not known (SYSTEM-BACKUP-011).
        let definition = source.definition.inherited(are_indexes_settled && !is_system);
        self.backups.insert(backup, Backup { table, is_system, created_at, deleted_at: None, definition });
        Ok(())
    }

    fn change(&mut self, table: Id, change: Change) -> StepResult {
        let (now, table) = (self.now, self.usable_table(table)?);
        match change {
            Change::ToggleStream => table.has_stream = !table.has_stream,
            Change::Provision => {
                let definition = &mut table.definition;
                let has_no_index = definition.indexes.as_ref().is_some_and(|it| it.is_empty());
                require(has_no_index && !definition.is_provisioned)?;
                definition.is_provisioned = true;
            }
            Change::ToggleIndex(position) => {
                let index = table.definition.data.schema().indexes.into_iter().nth(position).ok_or(None)?;
                require(!index.is_local && !table.definition.is_provisioned)?;
                let names = table.definition.indexes.as_mut().ok_or(None)?;
                if !names.remove(index.name) {
                    names.insert(index.name);
                }
                table.indexes_changed_at = Some(now);
            }
            Change::ToggleTimeToLive => {
                // Time to live can be changed at most once an hour (TTL-004).
                require(table.ttl_changed_at.is_none_or(|at| now.since(at).s_min > HOUR_S))?;
                table.ttl_changed_at = Some(now);
                table.has_ttl = !table.has_ttl;
                let version = table.timeline.current().newest;
                if version.has_expiring {
                    table.timeline.push(now, Version { has_expiring: false, is_expired: true, ..version });
                    self.wait(TTL_DELETION_S);
                }
            }
        }
        Ok(())
    }
}
