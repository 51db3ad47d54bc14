//! What is known about the times and the items of a program before it runs.
//!
//! A step takes an unknown time, so the time between two steps has a lower and an upper bound. A program asserts only
//! what holds for every duration within those bounds.

pub const HOUR_S: u64 = 3_600;
pub const DAY_S: u64 = 24 * HOUR_S;
/// Just over the minute by which the data of a backup or an export may be older or newer than the requested time
/// (CONSISTENCY-001).
pub const BACKUP_TOLERANCE_S: u64 = 61;
/// The same for a point-in-time restore: its resolution (PITR-RESTORE-011) plus the error in the client's estimate of
/// the service's clock.
pub const PITR_TOLERANCE_S: u64 = 5;
/// The latest restorable time is typically five minutes behind (PITR-CFG-014); twice as much is tolerated.
pub const RESTORABLE_LAG_S_MAX: u64 = 600;
/// The retention of a SYSTEM backup (SYSTEM-BACKUP-005).
pub const SYSTEM_BACKUP_RETENTION_S: u64 = 35 * DAY_S;
/// The shortest period of an incremental export (EXPORT-INCR-006).
pub const EXPORT_PERIOD_S_MIN: u64 = 900;
/// The time allowed for deleting expired items, which usually takes two days (TTL-006).
pub const TTL_DELETION_S: u64 = 5 * DAY_S;
/// The time allowed for a backup, a restore, an export, an import or a new index.
pub const JOB_S_MAX: u64 = 1_860;
/// The time allowed for any other change.
pub const CHANGE_S_MAX: u64 = 300;

/// Bounds on the seconds since the start of a program: `s_min` if all steps are instant, `s_max` if all are as slow as
/// allowed.
#[derive(Clone, Copy, Debug, Default)]
pub struct TimeBounds {
    pub s_min: u64,
    pub s_max: u64,
}

impl TimeBounds {
    /// The bounds on the time that has passed since `earlier`.
    pub fn since(self, earlier: Self) -> Self {
        Self { s_min: self.s_min.saturating_sub(earlier.s_min), s_max: self.s_max.saturating_sub(earlier.s_max) }
    }
}

/// The items of a table after a round of writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Version {
    /// The number of the program step that created this version.
    pub number: usize,
    pub is_empty: bool,
    /// Whether it has items that time to live would delete.
    pub has_expiring: bool,
    /// Whether this is version `number` after time to live has deleted its expiring items.
    pub is_expired: bool,
}

/// A range of versions. A backup, restore or export holds each item as it was at some instant in the range.
#[derive(Clone, Copy, Debug)]
pub struct VersionRange {
    pub oldest: Version,
    pub newest: Version,
}

impl VersionRange {
    pub fn single(version: Version) -> Self {
        Self { oldest: version, newest: version }
    }

    /// Whether the range has only one version, so that the expected items are known.
    pub fn is_single_version(self) -> bool {
        self.oldest == self.newest
    }
}

/// The versions of one table.
#[derive(Clone, Debug)]
pub struct Timeline {
    initial: VersionRange,
    /// For each later version: the earliest time of its writes ([`TimeBounds::s_min`]), and the version.
    changes: Vec<(u64, Version)>,
}

impl Timeline {
    pub fn new(initial: VersionRange) -> Self {
        Self { initial, changes: Vec::new() }
    }

    pub fn push(&mut self, at: TimeBounds, version: Version) {
        self.changes.push((at.s_min, version));
    }

    /// The versions that the table may hold now.
    pub fn current(&self) -> VersionRange {
        self.changes.last().map_or(self.initial, |(_, version)| VersionRange::single(*version))
    }

    /// The versions within `tolerance_s` of an instant. Lower bounds on the times suffice, because slower steps only
    /// move writes further away from the instant.
    pub fn versions_around(&self, at: TimeBounds, tolerance_s: u64) -> VersionRange {
        let mut versions = self.initial;
        for &(written_s, version) in &self.changes {
            if written_s + tolerance_s <= at.s_min {
                versions.oldest = version;
            }
            if written_s < at.s_min + tolerance_s {
                versions.newest = version;
            }
        }
        versions
    }
}
