//! The catalogue of the reference model's planted bugs. The modules `faulty` and `altered` implement them in front of the model.

use serde::{Deserialize, Serialize};

macro_rules! bugs {
    ($(#[doc = $about:literal] $variant:ident $name:literal $clause:literal;)*) => {
        /// A planted bug, injected by a proxy in front of the reference model.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
        pub enum ReferenceBug { $(#[doc = $about] #[serde(rename = $name)] $variant,)* }

        impl ReferenceBug {
            pub const ALL: &[Self] = &[$(Self::$variant,)*];

            pub fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }

            /// What is wrong, in a sentence.
            pub fn about(self) -> &'static str {
                match self { $(Self::$variant => $about.trim_ascii(),)* }
            }

            /// The name of the model with this bug, in histories and campaign results.
            pub fn system_name(self) -> &'static str {
                match self { $(Self::$variant => concat!("reference+", $name),)* }
            }

            /// The id of the contract clause that a violation must cite for the bug to count as caught.
            pub fn clause(self) -> &'static str {
                match self { $(Self::$variant => $clause,)* }
            }
        }
    };
}

bugs! {
    /// A backup holds the items of 62 seconds before its request.
    BackupTooOld "backup-before-the-band" "CONSISTENCY-001";
    /// A backup holds the items of 62 seconds after its request.
    BackupTooNew "backup-after-the-band" "CONSISTENCY-001";
    /// A SYSTEM backup disappears ten seconds before its expiry.
    ExpiresEarly "system-backup-expires-early" "SYSTEM-BACKUP-004";
    /// A SYSTEM backup is still described ten seconds after its expiry.
    ExpiresLate "system-backup-expires-late" "SYSTEM-BACKUP-006";
    /// A SYSTEM backup is listed with an expiry time that is a day early.
    WrongExpiryTime "system-backup-reports-34-days" "SYSTEM-BACKUP-004";
    /// ListBackups allows four calls per second instead of five.
    LimitTooLow "rate-limit-off-by-one" "RATE-004";
    /// DescribeContinuousBackups is throttled for three seconds once its limit was exceeded.
    ThrottleSticks "throttling-outlasts-the-burst" "RATE-006";
    /// A CreateBackup above the limit is throttled, but creates the backup.
    ThrottledCreateApplied "throttled-backup-is-created" "ERRORS-015";
    /// Deleting a table deletes its USER backups.
    BackupsDeletedWithTable "backups-deleted-with-the-table" "SURVIVAL-001";
    /// After a table is deleted, its USER backups restore as empty tables.
    BackupsEmptiedWithTable "backups-emptied-with-the-table" "CONSISTENCY-001";
    /// A backup that is taken while an index is being filled restores as an empty table.
    BackupDuringBackfillEmpty "backup-during-a-backfill-empty" "CONSISTENCY-001";
    /// A SYSTEM backup lacks the writes of the last two seconds before the deletion.
    SystemBackupTooOld "system-backup-two-seconds-old" "SYSTEM-BACKUP-007";
    /// The recovery window reaches back 17.5 days at most.
    WindowHalved "window-of-17-days" "PITR-CFG-015";
    /// The latest restorable time is 15 minutes older than it should be.
    LatestTimeStale "latest-time-stale" "PITR-CFG-014";
    /// Disabling point-in-time recovery is acknowledged and has no effect.
    DisablingIgnored "recovery-stays-enabled" "PITR-CFG-005";
    /// A restore to a time outside the recovery window is accepted.
    AnyTimeAccepted "time-outside-the-window-accepted" "PITR-RESTORE-004";
    /// A restore holds the items of 20 milliseconds before the requested time.
    RestoreInexact "restore-20-ms-early" "PITR-RESTORE-011";
    /// DeleteBackup is acknowledged and has no effect.
    DeletionIgnored "backup-deletion-ignored" "BACKUP-DELETE-002";
    /// A table without point-in-time recovery leaves a SYSTEM backup.
    SystemBackupUnasked "system-backup-without-recovery" "SYSTEM-BACKUP-009";
    /// The second restore of a backup holds the items of 30 seconds before its request.
    RestoresDiffer "restores-of-one-backup-differ" "BACKUP-CREATE-017";
    /// A restored table has no global indexes.
    IndexesDropped "indexes-not-restored" "RESTORE-017";
    /// A restored table has the infrequent-access class.
    WrongTableClass "restored-as-infrequent-access" "RESTORED-SETTINGS-013";
    /// An index lacks its last entry.
    IndexEntryLost "index-entry-lost" "CONSISTENCY-008";
    /// An incremental export ends 20 milliseconds late.
    PeriodEndsLate "period-ends-late" "EXPORT-INCR-003";
    /// An incremental export has no old images.
    OldImagesDropped "old-images-dropped" "EXPORT-INCR-024";
    /// ListExports omits the last export of each page.
    ExportUnlisted "export-not-listed" "EXPORT-API-015";
    /// An export fails if its table is deleted before it has completed.
    ExportFailsWithTable "export-fails-with-its-table" "EXPORT-FULL-019";
    /// An import that has left out invalid items is reported as COMPLETED.
    BadItemsOverlooked "import-overlooks-bad-items" "IMPORT-016";
    /// An item is deleted at the expiry time that it had first, although that was renewed.
    RenewalIgnored "renewed-item-expires" "TTL-005";
    /// Disabling time to live is acknowledged, and items go on expiring.
    ExpiryStaysOn "expiry-outlasts-its-disabling" "TTL-001";
    /// An item expires although its time is more than five years past.
    AncientItemExpires "ancient-item-expires" "TTL-005";
    /// The record of an item that was overwritten has the time at which the export's period begins.
    RecordTimeEarly "record-time-before-the-last-write" "EXPORT-INCR-017";
    /// A restore counts against the quota for an hour, even if it has finished.
    FinishedRestoreCounts "finished-restore-counts" "RESTORE-028";
    /// A full export lacks its first item, and its manifests count only the others.
    ExportLosesItem "export-loses-an-item" "CONSISTENCY-001";
    /// A full export holds the numbers inside maps and lists as strings.
    ExportChangesNumbers "export-turns-numbers-into-strings" "CONSISTENCY-001";
    /// A restore holds the items of a minute before the requested time.
    RestoreMinuteEarly "restore-a-minute-early" "PITR-RESTORE-011";
    /// A SYSTEM backup that reports 35 days disappears after its table's shorter recovery period.
    ExpiresUnannounced "system-backup-gone-after-the-period" "SYSTEM-BACKUP-005";
    /// With a shorter recovery period, a SYSTEM backup is listed with half of its lifetime.
    HalfPeriodReported "system-backup-reports-half-the-period" "SYSTEM-BACKUP-005";
}
