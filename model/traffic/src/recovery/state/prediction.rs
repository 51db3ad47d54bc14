//! Predicts whether the contract (`corpus/clauses`) requires a restore or an export to succeed or to be rejected.

use super::{State, StepResult, require};
use crate::recovery::step::{Id, NewTable, Overrides, Scope};
use crate::recovery::timeline::*;

/// What the contract says about a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Prediction {
    Succeeds,
    Rejected(Reason),
    /// More than one outcome is correct, usually because it depends on how long earlier steps took. No later step uses
    /// the step's result.
    Indeterminate,
}

/// Why the service must reject a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    BackupDeleted,
    BackupExpired,
    RecoveryDisabled,
    OutsideWindow,
    /// The period of an incremental export is under 15 minutes.
    PeriodTooShort,
    /// The period of an incremental export is over 24 hours.
    PeriodTooLong,
}

fn indeterminate_unless(is_certain: bool) -> StepResult {
    is_certain.then_some(()).ok_or(Some(Prediction::Indeterminate))
}

fn rejected_if(must_be_rejected: bool, reason: Reason) -> StepResult {
    (!must_be_rejected).then_some(()).ok_or(Some(Prediction::Rejected(reason)))
}

impl State {
    pub(super) fn restore_backup(&mut self, backup: Id, target: NewTable, overrides: Overrides) -> StepResult {
        self.require_unused_name(target)?;
        let backup = self.backups.get(&backup).ok_or(None)?;
        let timeline = &self.tables.get(&backup.table).ok_or(None)?.timeline;
        rejected_if(
            backup.deleted_at.is_some_and(|at| self.now.since(at).s_min >= BACKUP_TOLERANCE_S),
            Reason::BackupDeleted,
        )?;
        indeterminate_unless(backup.deleted_at.is_none())?;
        let versions = if backup.is_system {
            let age = self.now.since(backup.created_at);
            // How soon an expired SYSTEM backup disappears is not documented, so allow a day.
            rejected_if(age.s_min >= SYSTEM_BACKUP_RETENTION_S + DAY_S, Reason::BackupExpired)?;
            indeterminate_unless(age.s_max + CHANGE_S_MAX < SYSTEM_BACKUP_RETENTION_S)?;
            timeline.current()
        } else {
            timeline.versions_around(backup.created_at, BACKUP_TOLERANCE_S)
        };
        self.create_table(target, backup.definition.with_overrides(overrides), versions)
    }

    /// The saved time with this id, or else the present, if it is certain to lie in the table's recovery window.
    pub(super) fn time_in_window(&mut self, table: Id, saved_time_id: Option<Id>) -> StepResult<TimeBounds> {
        let at =
            saved_time_id.map(|saved_time_id| self.saved_times.get(&saved_time_id).copied().ok_or(None)).transpose()?;
        let recovery =
            self.usable_table(table)?.recovery.ok_or(Some(Prediction::Rejected(Reason::RecoveryDisabled)))?;
        let Some(at) = at else { return Ok(self.now) };
        let age = self.now.since(at);
        rejected_if(
            recovery.enabled_at.since(at).s_min >= BACKUP_TOLERANCE_S
                || age.s_min >= recovery.period_s + RESTORABLE_LAG_S_MAX,
            Reason::OutsideWindow,
        )?;
        indeterminate_unless(
            at.since(recovery.enabled_at).s_min >= PITR_TOLERANCE_S && age.s_max + CHANGE_S_MAX < recovery.period_s_min,
        )?;
        Ok(at)
    }

    /// The table versions that an export with this scope may hold.
    pub(super) fn exported_versions(&mut self, table: Id, scope: Scope) -> StepResult<VersionRange> {
        if let Scope::Incremental { from, to, .. } = scope {
            require(from < to && self.saved_times.contains_key(&to))?;
            // Without point-in-time recovery, the service may reject either the table or the period.
            indeterminate_unless(self.usable_table(table)?.recovery.is_some())?;
        }
        let mut versions_around = |saved_time_id| {
            let at = self.time_in_window(table, saved_time_id)?;
            StepResult::Ok((at, self.usable_table(table)?.timeline.versions_around(at, BACKUP_TOLERANCE_S)))
        };
        match scope {
            Scope::Full { mark: saved_time_id } => Ok(versions_around(saved_time_id)?.1),
            Scope::Filtered => Some(versions_around(None)?.1)
                .filter(|versions| versions.is_single_version())
                .ok_or(Some(Prediction::Indeterminate)),
            Scope::Incremental { from, to, .. } => {
                let ((from, before), (to, after)) = (versions_around(Some(from))?, versions_around(Some(to))?);
                let period = to.since(from);
                rejected_if(period.s_max + BACKUP_TOLERANCE_S < EXPORT_PERIOD_S_MIN, Reason::PeriodTooShort)?;
                rejected_if(period.s_min > DAY_S, Reason::PeriodTooLong)?;
                // Only a period whose length is known exactly may lie on a limit.
                let margin_s = u64::from(period.s_min != period.s_max);
                indeterminate_unless(
                    period.s_min >= EXPORT_PERIOD_S_MIN + margin_s
                        && period.s_max + margin_s <= DAY_S
                        && before.is_single_version()
                        && after.is_single_version(),
                )?;
                Ok(VersionRange { oldest: before.oldest, newest: after.newest })
            }
        }
    }
}
