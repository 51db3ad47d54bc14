//! The on-demand and SYSTEM backups of the state, and whether each still exists.
//!
//! `precondition` and `invariant` use it to decide which backups can be restored. A *SYSTEM backup* is the one that
//! DynamoDB takes when a table with point-in-time recovery is deleted.

use super::MachineState;
use super::tables::{Shape, Snapshot, TableFacts};
use crate::operation::Number;
use crate::time::{CHANGE_S_MAX, DAY_S, JOB_S_MAX, RETENTION_DAYS, RETENTION_S, Time};
use crate::{Feature, Known};

#[derive(Clone)]
pub struct Backup {
    /// Which items it holds.
    pub snapshot: Snapshot,
    /// The keys, indexes and capacity that a restore of it gets.
    pub shape: Shape,
    pub created: Time,
    pub kind: BackupKind,
    pub deleted_s: Option<i64>,
}

#[derive(Clone, Copy)]
pub enum BackupKind {
    OnDemand,
    /// Created by the deletion of its table. It may expire after that table's recovery period, or after 35 days
    /// (SYSTEM-BACKUP-005).
    System {
        period_days: i64,
    },
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Existence {
    Exists,
    /// It is being deleted, or its age is between the earliest and the latest at which it may expire.
    Uncertain,
    Gone,
}

impl Backup {
    pub fn is_system(&self) -> bool {
        matches!(self.kind, BackupKind::System { .. })
    }

    /// Whether it is a SYSTEM backup that may expire after a recovery period shorter than 35 days.
    fn may_expire_early(&self) -> bool {
        matches!(self.kind, BackupKind::System { period_days } if period_days < RETENTION_DAYS)
    }

    /// For a SYSTEM backup, how much longer it is certain to last.
    pub fn remaining_life_s(&self, now: Time) -> Option<i64> {
        let BackupKind::System { period_days } = self.kind else {
            return None;
        };
        Some(period_days * DAY_S - (now.s_max - self.created.s_max))
    }

    /// For a SYSTEM backup, how long it takes until it is certain to be gone. A service gets a day to remove one that
    /// has expired.
    pub fn until_gone_s(&self, now: Time) -> i64 {
        RETENTION_S + DAY_S + 1 - (now.s_min - self.created.s_min)
    }

    pub fn existence(&self, now: Time) -> Existence {
        if let Some(deleted_s) = self.deleted_s {
            return if now.s_min - deleted_s > CHANGE_S_MAX { Existence::Gone } else { Existence::Uncertain };
        }
        let Some(remaining_life_s) = self.remaining_life_s(now) else {
            return Existence::Exists;
        };
        // Rely on a SYSTEM backup only if it will last for two more jobs: one that may block its restore, and the
        // restore itself.
        if 2 * JOB_S_MAX < remaining_life_s {
            Existence::Exists
        } else if self.until_gone_s(now) <= 0 {
            Existence::Gone
        } else {
            Existence::Uncertain
        }
    }
}

impl MachineState {
    #[track_caller]
    pub fn backup(&self, number: Number) -> &Backup {
        self.backups.get(number).known("a backup")
    }

    /// Whether the backup of this number is certain to exist.
    pub fn has_backup(&self, number: Number) -> bool {
        let backup = self.backups.get(number);
        backup.is_some_and(|it| it.existence(self.now) == Existence::Exists)
    }

    /// The backups that are certain to exist, oldest first.
    pub fn existing_backups(&self) -> Vec<Number> {
        let numbers = 0..self.backups.len();
        numbers.filter(|&number| self.has_backup(number)).collect()
    }

    /// The on-demand backups that are certain to exist, oldest first.
    pub fn on_demand_backups(&self) -> Vec<Number> {
        let mut numbers = self.existing_backups();
        numbers.retain(|&number| !self.backup(number).is_system());
        numbers
    }

    /// The SYSTEM backups that are certain to exist, oldest first.
    pub fn system_backups(&self) -> Vec<Number> {
        let mut numbers = self.existing_backups();
        numbers.retain(|&number| self.backup(number).is_system());
        numbers
    }

    /// The SYSTEM backups that are certain to have expired and to be gone, oldest first.
    pub fn expired_backups(&self) -> Vec<Number> {
        let is_expired = |&number: &Number| {
            let backup = self.backup(number);
            backup.is_system() && backup.existence(self.now) == Existence::Gone
        };
        (0..self.backups.len()).filter(is_expired).collect()
    }

    /// The SYSTEM backups that exist or not, depending on the expiry that the service has chosen. The oldest comes
    /// first.
    pub fn possibly_expired_backups(&self) -> Vec<Number> {
        let is_doubtful = |&number: &Number| {
            let backup = self.backup(number);
            backup.may_expire_early() && backup.existence(self.now) == Existence::Uncertain
        };
        (0..self.backups.len()).filter(is_doubtful).collect()
    }

    /// Whether the deletion of a table leaves a SYSTEM backup.
    pub fn leaves_backup(&self, table: &TableFacts) -> bool {
        table.window.is_some() && self.has(Feature::SystemBackups)
    }

    /// When a table of the same name was last deleted, if the SYSTEM backups of the two have to be told apart.
    pub fn previous_deletion_s(&self, table: &TableFacts) -> Option<i64> {
        if !self.leaves_backup(table) {
            return None;
        }
        let of_same_name = self.tables_named(table.name);
        of_same_name.filter_map(|other| other.deleted_s).max()
    }
}
