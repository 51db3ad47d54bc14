//! Bugs that can be planted in the specimen. Each is a switch that the affected code reads.
//!
//! To add one, add an entry to the end of the table and `plan.plants(PlantedBug::...)` at the faulty code. Where
//! several bugs meet in one algorithm, they are read in *hooks*, the functions of a module `planted`. Without its bug,
//! a hook returns what it is given, returns false or does nothing, so a reader of the algorithm can skip it.
//!
//! The checker or the liveness phase (the fault-free end of a run) must catch each bug, and must find nothing when all
//! are off.
//!
//! An *incarnation* is one of several tables that had the same name. The *archive* is the object store's copy of each
//! partition's snapshots and change log; the log is uploaded in *segments*.

use serde::{Deserialize, Serialize};

/// Defines the enum from a table of description, variant, name and the profile that exposes the bug.
macro_rules! bugs {
    ($(#[doc = $about:literal] $variant:ident $name:literal $profile:literal;)*) => {
        /// A deliberate defect that can be switched on to test the checker. Serialised as its name.
        #[non_exhaustive]
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
        pub enum PlantedBug { $(#[doc = $about] #[serde(rename = $name)] $variant,)* }

        impl PlantedBug {
            /// All planted bugs.
            pub const ALL: &'static [Self] = &[$(Self::$variant,)*];

            /// Its name on the command line.
            pub fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }

            /// What is wrong, in a sentence.
            pub fn about(self) -> &'static str {
                match self { $(Self::$variant => $about.trim_ascii(),)* }
            }

            /// The name of the profile (cluster, load and fault settings) under which the bug is detected.
            pub fn shown_by(self) -> &'static str {
                match self { $(Self::$variant => $profile,)* }
            }
        }
    };
}

bugs! {
    /// A backup omits the writes of the last second before its point in time.
    BackupWithoutTheLastSecond "backup-without-the-last-second" "swarm+hybrid";
    /// A backup includes all writes up to when it is built, instead of up to its request.
    BackupOfTheBuildTime "backup-of-the-build-time" "stalled";
    /// A backup is built without waiting until the log is complete up to the backup's time.
    BackupOfAnUnsealedLog "backup-of-an-unsealed-log" "stalled";
    /// A backup holds an earlier table of the same name.
    BackupOfAnotherIncarnation "backup-of-another-incarnation" "recreated";
    /// A restore loses deletions: deleted items are back.
    DeletionsLostAtRestore "deletions-lost-at-restore" "swarm";
    /// A restore reads the last snapshot but does not replay the log.
    RestoreWithoutTheLog "restore-without-the-log" "swarm";
    /// A point-in-time restore replays the whole log instead of stopping at the restore time.
    RestoreToTheEnd "restore-to-the-end" "swarm";
    /// A restore skips the last record of each segment.
    LastRecordOfASegmentSkipped "last-record-of-a-segment-skipped" "swarm";
    /// The last record of a segment never reaches the archive.
    SegmentCutShort "segment-cut-short" "swarm";
    /// An older, shorter upload of a log segment overwrites the longer one.
    SegmentReplaced "segment-replaced" "swarm";
    /// The SYSTEM backup is built without waiting for the table's last writes to be archived.
    SystemBackupWithoutTheLastWrites "system-backup-without-the-last-writes" "recreated";
    /// A transaction is applied only on the partition that records its commit decision.
    TransactionHalfApplied "transaction-half-applied" "contended";
    /// The ClientRequestToken of a transaction is ignored.
    TokenForgotten "token-forgotten" "contended";
    /// A write that got no response is retried, so it may be applied twice.
    WriteSentTwice "write-sent-twice" "swarm";
    /// A strongly consistent read is answered by any replica.
    StaleStrongRead "stale-strong-read" "swarm";
    /// A node answers without syncing its disk.
    NoSync "no-sync" "swarm";
    /// A point-in-time restore includes all writes up to the end of the requested second.
    RestoreOfTheWholeSecond "restore-of-the-whole-second" "swarm+hybrid";
    /// A point-in-time restore omits all writes since the start of the requested second.
    RestoreWithoutItsSecond "restore-without-its-second" "swarm+hybrid";
    /// A point-in-time restore reads an earlier table of the same name.
    RestoreOfAnotherIncarnation "restore-of-another-incarnation" "busy";
    /// A restore reads only one of the two partitions that resulted from a split.
    RestoreMissesAChild "restore-misses-a-child" "busy";
    /// A restore omits the items that a partition inherited from its parent in a split.
    RestoreWithoutTheParent "restore-without-the-parent" "busy";
    /// A restore from a backup reads the live source table instead of the backup.
    RestoreReadsTheSource "restore-reads-the-source" "stalled";
    /// A restored table is ACTIVE before its items are loaded.
    ActiveBeforeItsItems "active-before-its-items" "swarm";
    /// A restored table shares the partitions of its source table instead of getting a copy.
    TableSharesItsSource "table-shares-its-source" "swarm";
    /// The time of a backup is taken from a clock that is far ahead.
    MarkerOfAFastClock "marker-of-a-fast-clock" "swarm";
    /// When point-in-time recovery is enabled, its window starts at the table's creation instead of at that moment.
    WindowNotReset "window-not-reset" "busy";
    /// A new leader marks its first segment as archived without uploading it.
    SegmentSkippedAfterFailover "segment-skipped-after-failover" "swarm";
    /// A new leader archives the records of its first segment twice, the second time under the following record numbers.
    SegmentArchivedTwice "segment-archived-twice" "swarm";
    /// Segments of the log are deleted once a snapshot covers them, though the recovery window needs them.
    SegmentsCollectedTooEarly "segments-collected-too-early" "busy";
    /// The archive of a deleted table is deleted before its SYSTEM backup is built.
    ArchiveForgottenTooEarly "archive-forgotten-too-early" "busy";
    /// A replaced leader still archives its snapshot, labelled with the number of a record that the new leader wrote later.
    SnapshotOfAStaleLeader "snapshot-of-a-stale-leader" "deposed";
    /// A leader labels a snapshot with the number of the newest record, though the snapshot was taken before that record.
    SnapshotOlderThanItsName "snapshot-older-than-its-name" "busy";
    /// A restore starts from the newest snapshot, even if that is later than the restore time.
    NewestSnapshotTaken "newest-snapshot-taken" "swarm";
    /// A snapshot holds only the changes since the last one, and is read as if it held everything.
    SnapshotOfTheChanges "snapshot-of-the-changes" "busy";
    /// A restore that begins with a snapshot loses the deletions after it.
    DeletionsLostAfterASnapshot "deletions-lost-after-a-snapshot" "swarm";
    /// A restore leaves out the last segment of a log.
    LastSegmentNotRead "last-segment-not-read" "busy";
    /// A split loses the first item of the upper half.
    SplitLosesTheBoundary "split-loses-the-boundary" "busy";
    /// After a split, the record numbers of a new partition restart at 1.
    ChildLogBeginsAnew "child-log-begins-anew" "busy";
    /// A partition that was split still serves requests that were routed by a stale partition map.
    OldMapServes "old-map-serves" "splitting";
    /// An item that was written again before its expiry is still deleted.
    ExpiryIgnoresALaterPut "expiry-ignores-a-later-put" "expiring";
    /// Items are deleted before they expire.
    ExpiresTooEarly "expires-too-early" "expiring";
    /// Expiry deletions are not in the log: a restore brings the items back.
    ExpiryNotLogged "expiry-not-logged" "expiring";
    /// A write does not wait for the transaction that has locked its item.
    WriteThroughALock "write-through-a-lock" "contended";
    /// A strongly consistent read does not wait for the transaction that has locked its item.
    ReadThroughALock "read-through-a-lock" "crossing";
    /// The log is declared complete up to a time while a transaction with an earlier timestamp still holds locks.
    SealThroughALock "seal-through-a-lock" "crossing";
    /// A transaction that failed keeps its items locked.
    LockKeptForEver "lock-kept-for-ever" "contended";
    /// The condition checks of a transaction are not evaluated.
    CheckNotEvaluated "check-not-evaluated" "contended";
    /// A transaction takes effect though a partition did not answer.
    CommittedWithoutAll "committed-without-all" "contended";
    /// A batch is acknowledged although some of its writes failed.
    BatchTakenForDone "batch-taken-for-done" "swarm";
    /// A put is acknowledged although its partition did not respond.
    SilenceTakenForYes "silence-taken-for-yes" "swarm";
    /// A scan skips the first item of each partition except the first.
    ScanSkipsTheFirst "scan-skips-the-first" "swarm";
    /// A strongly consistent scan is answered by any replica.
    ScanNotStrong "scan-not-strong" "swarm";
    /// A write's condition is evaluated before the write is ordered in the log, so it may see a stale item.
    ConditionBeforeTheLog "condition-before-the-log" "busy";
    /// An update's result is computed before the update is ordered in the log, so it may use a stale item.
    UpdateBeforeTheLog "update-before-the-log" "swarm";
    /// A log record that was only partly written before a crash is accepted as complete.
    TornRecordAccepted "torn-record-accepted" "swarm";
    /// An export holds the items as of when it is written, instead of as of the requested time.
    ExportOfTheBuildTime "export-of-the-build-time" "stalled";
    /// An export does not list the files of all partitions.
    ExportMissesFiles "export-misses-files" "exporting+hybrid";
    /// An incremental export begins a second after its start time.
    ChangesFromTheNextSecond "changes-from-the-next-second" "exporting+hybrid";
    /// An incremental export ends a second before its end time.
    ChangesBeforeTheLastSecond "changes-before-the-last-second" "exporting+hybrid";
    /// An incremental export holds the whole second of its end time, and the next export holds it again.
    ChangesWithTheBoundarySecond "changes-with-the-boundary-second" "exporting+hybrid";
    /// An incremental export reads its old images one second after its start time.
    ChangesWithALaterOldImage "changes-with-a-later-old-image" "exporting+hybrid";
    /// An incremental export is built from two halves of its period, so a key that changed in both occurs twice.
    ChangesOfAKeyTwice "changes-of-a-key-twice" "exporting+hybrid";
    /// An incremental export holds items that were put and deleted within its period.
    ChangesKeepWhatWasDeleted "changes-keep-what-was-deleted" "exporting+hybrid";
    /// An incremental export contains no deletions.
    ChangesForgetDeletions "changes-forget-deletions" "exporting+hybrid";
    /// A node whose disk lost synced data votes as if nothing had happened.
    LossForgiven "loss-forgiven" "lying";
    /// A truncated upload to the object store is not detected.
    TornUploadAccepted "torn-upload-accepted" "torn";
    /// DeleteTable returns while the table's partitions still accept writes.
    DeletionAnsweredEarly "deletion-answered-early" "swarm";
    /// A restore skips the first record of each segment.
    FirstRecordOfASegmentSkipped "first-record-of-a-segment-skipped" "swarm";
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::campaign::Kind;
    use crate::plan::{Plan, Profile};

    #[test]
    fn every_bug_names_an_existing_profile() {
        for bug in PlantedBug::ALL {
            let profile = Profile::named(bug.shown_by(), 1).unwrap();
            assert_eq!(profile.name, bug.shown_by());
        }
    }

    #[test]
    fn a_saved_plan_plants_its_bug_and_changes_nothing_else() {
        for &bug in PlantedBug::ALL {
            let kind = Kind { profile: bug.shown_by().to_owned(), mutant: Some(bug) };
            let mut plan = Plan::from_json(&kind.plan(1).unwrap().to_json()).unwrap();
            assert_eq!(plan.bug, Some(bug));
            plan.bug = None;
            assert_eq!(plan, Plan::new(1, Profile::named(bug.shown_by(), 1).unwrap()));
        }
    }

    #[test]
    fn every_bug_has_a_description() {
        for bug in PlantedBug::ALL {
            assert!(bug.about().ends_with('.'), "{bug:?}: {}", bug.about());
        }
    }
}
