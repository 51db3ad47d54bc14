//! Situations and paths, whose pairs recovery programs must all reach.
//!
//! A *path* is a way in which items come back. It *captures* them (a backup, a deletion, an export, or just a point in
//! time), and later *recovers* them. A *situation* is what else goes on meanwhile, or has gone on before.

use serde::{Deserialize, Serialize};

use super::timeline::{BACKUP_TOLERANCE_S, PITR_TOLERANCE_S};

/// A way in which items come back. An import reads the files of a full export.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Path {
    Backup,
    SystemBackup,
    PointInTime,
    Export,
    Incremental,
    Import,
}

impl Path {
    pub const ALL: [Self; 6] =
        [Self::Backup, Self::SystemBackup, Self::PointInTime, Self::Export, Self::Incremental, Self::Import];

    /// Whether it reads a past time from the table's recovery window.
    pub(super) fn needs_history(self) -> bool {
        matches!(self, Self::PointInTime | Self::Export | Self::Incremental)
    }

    /// How far from a capture a write has to be, so that it is known to be on one side of it.
    pub(super) fn tolerance_s(self) -> u64 {
        match self {
            Self::PointInTime => PITR_TOLERANCE_S,
            _ => BACKUP_TOLERANCE_S,
        }
    }
}

macro_rules! situations {
    ($($topic:literal { $(#[doc = $about:literal] $variant:ident $name:literal;)* })*) => {
        /// What else goes on around a recovery.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum Situation { $($(#[doc = $about] #[serde(rename = $name)] $variant,)*)* }

        impl Situation {
            /// Each *topic* with its situations, which need the same features of a service.
            pub const TOPICS: &[(&str, &[Self])] = &[$(($topic, &[$(Self::$variant,)*]),)*];
        }

        impl Pair {
            /// Its name in reports.
            pub fn name(self) -> &'static str {
                match self.situation {
                    $($(Situation::$variant => match self.path {
                        Path::Backup => concat!($name, "/backup"),
                        Path::SystemBackup => concat!($name, "/system-backup"),
                        Path::PointInTime => concat!($name, "/point-in-time"),
                        Path::Export => concat!($name, "/export"),
                        Path::Incremental => concat!($name, "/incremental"),
                        Path::Import => concat!($name, "/import"),
                    },)*)*
                }
            }
        }

        #[test]
        fn every_situation_is_documented() {
            let page = include_str!("../../../../corpus/situations.md");
            $($(assert!(page.contains(concat!("| `", $topic, "` | `", $name, "` |", $about, " |")), $name);)*)*
        }
    };
}

situations! {
    "tables" {
        /// The source is written to while the job runs (BACKUP-CREATE-009, PITR-RESTORE-013).
        WrittenDuringJob "written-during-the-job";
        /// Another table with the same keys is written to, and deleted (SURVIVAL-005).
        Neighbour "neighbour-written";
        /// An earlier table of the same name had other items (SURVIVAL-008).
        NameReused "name-reused";
        /// The source has since been deleted, and another table has its name (SURVIVAL-001, SURVIVAL-009).
        SourceReplaced "source-replaced";
        /// The same items were recovered twice before, and those copies changed (SURVIVAL-006).
        RecoveredBefore "recovered-before";
        /// The request that starts the job is sent twice (RESTORE-012, EXPORT-API-001, IMPORT-036).
        RequestRepeated "request-repeated";
    }
    "backups" {
        /// Another backup is being created (BACKUP-CREATE-007).
        BackupRunning "backup-running";
        /// Another restore is running (RESTORE-028).
        RestoreRunning "restore-running";
        /// An earlier backup of the table has since been deleted (BACKUP-DELETE-006).
        EarlierBackupDeleted "earlier-backup-deleted";
        /// The table has dozens of earlier and later backups (BACKUP-CREATE-006).
        ManyBackups "many-backups";
    }
    "transfers" {
        /// Another export is running (EXPORT-FULL-020).
        ExportRunning "export-running";
        /// Another import is running (IMPORT-002).
        ImportRunning "import-running";
    }
    "indexes" {
        /// A global index is being filled or deleted (BACKUP-CREATE-012, TABLE-011).
        IndexBackfilling "index-backfilling";
        /// Items were written while a global index was being filled (TABLE-009).
        WrittenDuringBackfill "written-during-a-backfill";
        /// A global index has since been deleted (BACKUP-CREATE-017).
        IndexDeleted "index-deleted";
    }
    "stream" {
        /// The table is UPDATING, because its stream is being switched (TABLE-024).
        TableUpdating "table-updating";
    }
    "regions" {
        /// A table of the same name comes and goes in another region (TABLE-004).
        OtherRegion "other-region";
    }
    "accounts" {
        /// A table of the same name comes and goes in another account (TABLE-004).
        OtherAccount "other-account";
    }
    "capacity" {
        /// The table was switched to one provisioned read unit (BACKUP-CREATE-009, RESTORE-031, EXPORT-FULL-011).
        LowCapacity "low-capacity";
    }
    "changes" {
        /// The table has had 10,500 further changes; 1,050 on a path without a past time, 300 with small data (PITR-CFG-015).
        ManyChanges "many-changes";
    }
    "token" {
        /// A transaction was sent again with its token, after a later write of its items (ITEM-019).
        TokenReplayed "token-replayed";
    }
    "settings" {
        /// Recovery was disabled during a round of writes, and has just been enabled again (PITR-CFG-008).
        RecoveryEnabledAgain "recovery-enabled-again";
        /// The recovery period is shortened, and lengthened again (PITR-CFG-010).
        PeriodChanged "period-changed";
    }
    "expiry" {
        /// Time to live deletes items (CONSISTENCY-011, PITR-RESTORE-022).
        ItemsExpired "items-expired";
    }
    "edges" {
        /// The items are about to leave their retention, or have none and are 36 days old (PITR-CFG-015, SYSTEM-BACKUP-004).
        EndOfRetention "end-of-retention";
        /// The period lasts exactly 15 minutes (EXPORT-INCR-006).
        ShortestPeriod "shortest-period";
        /// The period lasts exactly 24 hours (EXPORT-INCR-007).
        LongestPeriod "longest-period";
    }
}

/// A situation on a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Pair {
    pub situation: Situation,
    pub path: Path,
}

impl Pair {
    /// Every pair that is possible.
    pub fn all() -> impl Iterator<Item = Self> {
        let situations = Situation::TOPICS.iter().flat_map(|(_, members)| *members);
        situations
            .flat_map(|&situation| Path::ALL.map(|path| Self { situation, path }))
            .filter(|pair| pair.is_possible())
    }

    pub(super) fn is_possible(self) -> bool {
        match self.situation {
            // The history of a table ends with it (SURVIVAL-007).
            Situation::SourceReplaced => {
                matches!(self.path, Path::Backup | Path::SystemBackup | Path::Import)
            }
            Situation::IndexDeleted => self.path != Path::SystemBackup,
            Situation::ShortestPeriod | Situation::LongestPeriod => self.path == Path::Incremental,
            _ => true,
        }
    }
}
