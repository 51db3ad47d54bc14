//! The generator of admin operations: backups, restores and table deletions that run during the load.

use serde::{Deserialize, Serialize};

use crate::profile::Profile;
use crate::rng::SeededRng;
use crate::step::{Pause, Step};

/// Selects an independent random sequence for admin operations. Clients use their own numbers as stream ids.
const RNG_STREAM_ID: u64 = u64::MAX - 1;

/// An operation on a whole table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AdminOperation {
    /// The table's index in the profile.
    pub table: usize,
    pub kind: AdminOperationKind,
    /// A random number for its parameters, such as the time to restore to.
    pub draw: u64,
}

/// A kind of admin operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AdminOperationKind {
    /// An on-demand backup is taken, restored under another name, read and deleted.
    Backup,
    /// Like `Backup`, but restored twice.
    BackupTwice,
    /// Enables point-in-time recovery.
    RecoveryOn,
    /// Disables point-in-time recovery, which discards the recovery window.
    RecoveryOff,
    /// The table is restored, under another name, to a whole second in its recovery window.
    RestoreToSecond,
    /// The table is restored, under another name, to a millisecond in its recovery window.
    RestoreToMillisecond,
    /// The table is restored, under another name, to the latest restorable time.
    RestoreToLatest,
    /// Deletes and re-creates the table. If it had point-in-time recovery, its SYSTEM backup is restored and read.
    DeleteTable,
}

impl AdminOperationKind {
    /// All kinds.
    pub const ALL: [Self; 8] = [
        Self::Backup,
        Self::BackupTwice,
        Self::RecoveryOn,
        Self::RecoveryOff,
        Self::RestoreToSecond,
        Self::RestoreToMillisecond,
        Self::RestoreToLatest,
        Self::DeleteTable,
    ];

    /// The default relative frequency.
    pub(crate) fn usual_weight(self) -> u32 {
        match self {
            Self::Backup => 10,
            Self::BackupTwice | Self::RestoreToLatest => 2,
            Self::RecoveryOn => 6,
            Self::RestoreToSecond => 6,
            Self::RestoreToMillisecond => 2,
            Self::RecoveryOff | Self::DeleteTable => 1,
        }
    }
}

/// An endless stream of a profile's admin operations. If the profile includes [`AdminOperationKind::RecoveryOn`], the
/// stream starts with one for each table. Random operations follow, with a pause before each.
#[derive(Clone, Debug)]
pub struct AdminOperations {
    rng: SeededRng,
    weighted_kinds: Vec<(AdminOperationKind, u32)>,
    /// The minimum and maximum pause between operations.
    pause_us: (u64, u64),
    table_count: usize,
    /// Operations that run before the random ones, in reverse order.
    initial_operations: Vec<AdminOperation>,
    last_step_was_pause: bool,
    /// If the profile includes backups, the first random operation is one, so that even a short run checks a backup.
    needs_first_backup: bool,
}

impl AdminOperations {
    pub(crate) fn new(seed: u64, profile: &Profile) -> Self {
        let weight_of = |kind| {
            let entry = profile.deeds.iter().find(|(listed, _)| *listed == kind);
            entry.map_or(0, |(_, weight)| *weight)
        };
        let table_count = profile.tables.len();
        // Point-in-time recovery must be enabled before the first restore.
        let enable_recovery = |table| AdminOperation { table, kind: AdminOperationKind::RecoveryOn, draw: 0 };
        let initial_operations = if weight_of(AdminOperationKind::RecoveryOn) > 0 {
            (0..table_count).rev().map(enable_recovery).collect()
        } else {
            Vec::new()
        };
        Self {
            rng: SeededRng::new(seed, RNG_STREAM_ID),
            weighted_kinds: profile.deeds.clone(),
            pause_us: profile.deed_pause_us,
            table_count,
            initial_operations,
            last_step_was_pause: false,
            needs_first_backup: weight_of(AdminOperationKind::Backup) > 0,
        }
    }

    fn draw_operation(&mut self) -> Option<AdminOperation> {
        let weights = self.weighted_kinds.iter().map(|(_, weight)| u64::from(*weight));
        let index = self.rng.weighted(weights)?;
        let (mut kind, _) = *self.weighted_kinds.get(index)?;
        if std::mem::take(&mut self.needs_first_backup) {
            kind = AdminOperationKind::Backup;
        }
        Some(AdminOperation {
            table: self.rng.below(self.table_count as u64) as usize,
            kind,
            draw: self.rng.below(u64::MAX),
        })
    }
}

impl Iterator for AdminOperations {
    type Item = Step;

    fn next(&mut self) -> Option<Step> {
        if self.table_count == 0 {
            return None;
        }
        if let Some(operation) = self.initial_operations.pop() {
            return Some(Step::Deed(operation));
        }
        self.last_step_was_pause = !self.last_step_was_pause;
        if self.last_step_was_pause {
            let us = self.rng.between(self.pause_us.0, self.pause_us.1);
            return Some(Step::Pause(Pause::For { us }));
        }
        self.draw_operation().map(Step::Deed)
    }
}
