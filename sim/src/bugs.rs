//! Bugs that can be planted in the simulated store. Each is a switch that is read in one place.
//!
//! To add one, add a line to the table and `plan.has(Bug::...)` at the faulty code. The checker or the liveness phase
//! (the fault-free end of a run) must catch each bug, and must find nothing when all are off.
//!
//! In the table, to *seal* a log up to a time is to guarantee that all its future records are later. An *incarnation* is
//! one of several tables that had the same name. The *archive* is the object store's copy of each partition's snapshots and
//! change log; the log is uploaded in *segments*. A *map* is a router's cached list of a table's partitions.

use serde::{Deserialize, Serialize};

use crate::plan::Profile;

/// Defines the enum from a table of description, variant, name and the profile that exposes the bug.
macro_rules! bugs {
    ($(#[doc = $about:literal] $variant:ident $name:literal $profile:literal;)*) => {
        /// A deliberate defect that can be switched on to test the checker. Serialised as its name.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[serde(try_from = "String", into = "String")]
        pub enum Bug { $(#[doc = $about] $variant,)* }

        impl Bug {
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
    /// A backup holds nothing of the last second before its time.
    BackupWithoutTheLastSecond "backup-without-the-last-second" "swarm+hybrid";
    /// A backup holds everything up to when it is built.
    BackupOfTheBuildTime "backup-of-the-build-time" "stalled";
    /// A backup does not wait for the log up to its time.
    BackupOfAnUnsealedLog "backup-of-an-unsealed-log" "stalled";
    /// A backup holds an earlier table of the same name.
    BackupOfAnotherIncarnation "backup-of-another-incarnation" "recreated";
    /// A restore loses deletions: deleted items are back.
    DeletionsLostAtRestore "deletions-lost-at-restore" "swarm";
    /// A restore reads the last snapshot and no log.
    RestoreWithoutTheLog "restore-without-the-log" "swarm";
    /// A restore to a point in time reads the whole log.
    RestoreToTheEnd "restore-to-the-end" "swarm";
    /// A restore skips the last record of each segment.
    LastRecordOfASegmentSkipped "last-record-of-a-segment-skipped" "swarm";
    /// The last record of a segment never reaches the archive.
    SegmentCutShort "segment-cut-short" "swarm";
    /// An old, shorter version of a segment replaces the longer one.
    SegmentReplaced "segment-replaced" "swarm";
    /// The SYSTEM backup is built from the archive as it is, without the last writes.
    SystemBackupWithoutTheLastWrites "system-backup-without-the-last-writes" "recreated";
    /// A transaction takes effect only at the partition that decides.
    TransactionHalfApplied "transaction-half-applied" "contended";
    /// The token of a transaction is ignored.
    TokenForgotten "token-forgotten" "contended";
    /// A write without an answer is sent again.
    WriteSentTwice "write-sent-twice" "swarm";
    /// A strong read is answered by any replica.
    StaleStrongRead "stale-strong-read" "swarm";
    /// A node answers before its disk is safe.
    NoSync "no-sync" "swarm";
    /// A restore to an instant holds the whole second that it lies in.
    RestoreOfTheWholeSecond "restore-of-the-whole-second" "swarm+hybrid";
    /// A restore to an instant holds nothing of the second that it lies in.
    RestoreWithoutItsSecond "restore-without-its-second" "swarm+hybrid";
    /// A restore to a time reads an earlier table of the same name.
    RestoreOfAnotherIncarnation "restore-of-another-incarnation" "busy";
    /// A restore reads one of the two partitions that another was split into.
    RestoreMissesAChild "restore-misses-a-child" "busy";
    /// A restore leaves out what a partition took over from its parent at a split.
    RestoreWithoutTheParent "restore-without-the-parent" "busy";
    /// A restore from a backup reads the table that the backup is of.
    RestoreReadsTheSource "restore-reads-the-source" "stalled";
    /// A restored table is ACTIVE before its items are there.
    ActiveBeforeItsItems "active-before-its-items" "swarm";
    /// A restored table has the partitions of its source.
    TableSharesItsSource "table-shares-its-source" "swarm";
    /// The time of a backup is taken from the one clock that is far ahead.
    MarkerOfAFastClock "marker-of-a-fast-clock" "swarm";
    /// Point-in-time recovery that was off for a while reaches back to the time before.
    WindowNotReset "window-not-reset" "busy";
    /// A new leader takes segments for archived that the last one had not archived.
    SegmentSkippedAfterFailover "segment-skipped-after-failover" "swarm";
    /// A leader that takes over a log archives its first segment twice, the second time as the records that follow.
    SegmentArchivedTwice "segment-archived-twice" "swarm";
    /// Segments of the log are deleted once a snapshot covers them, though the recovery window needs them.
    SegmentsCollectedTooEarly "segments-collected-too-early" "busy";
    /// The archive of a deleted table is deleted before its SYSTEM backup is built.
    ArchiveForgottenTooEarly "archive-forgotten-too-early" "busy";
    /// A replaced leader still archives its snapshot, under the number of a record that the new leader has written since.
    SnapshotOfAStaleLeader "snapshot-of-a-stale-leader" "deposed";
    /// A leader archives a snapshot under the number of the newest record, though it was taken before that record.
    SnapshotOlderThanItsName "snapshot-older-than-its-name" "busy";
    /// A restore begins with the newest snapshot, even when that is later than its time.
    NewestSnapshotTaken "newest-snapshot-taken" "swarm";
    /// A snapshot holds only the changes since the last one, and is read as if it held everything.
    SnapshotOfTheChanges "snapshot-of-the-changes" "busy";
    /// A restore that begins with a snapshot loses the deletions after it.
    DeletionsLostAfterASnapshot "deletions-lost-after-a-snapshot" "swarm";
    /// A restore leaves out the last segment of a log.
    LastSegmentNotRead "last-segment-not-read" "busy";
    /// A split loses the first item of the upper half.
    SplitLosesTheBoundary "split-loses-the-boundary" "busy";
    /// After a split, the log of a new partition begins at 1 again.
    ChildLogBeginsAnew "child-log-begins-anew" "busy";
    /// A partition that was split still answers clients with an old map.
    OldMapServes "old-map-serves" "splitting";
    /// An item that was written again before its expiry is still deleted.
    ExpiryIgnoresALaterPut "expiry-ignores-a-later-put" "expiring";
    /// Items are deleted before they expire.
    ExpiresTooEarly "expires-too-early" "expiring";
    /// Expiry deletions are not in the log: a restore brings the items back.
    ExpiryNotLogged "expiry-not-logged" "expiring";
    /// A write does not wait for the transaction that holds its item.
    WriteThroughALock "write-through-a-lock" "contended";
    /// A strong read does not wait for the transaction that holds its item.
    ReadThroughALock "read-through-a-lock" "crossing";
    /// The log is sealed up to a time while a transaction with an earlier time still holds items.
    SealThroughALock "seal-through-a-lock" "crossing";
    /// A transaction that failed keeps its items locked.
    LockKeptForEver "lock-kept-for-ever" "contended";
    /// The condition checks of a transaction are not evaluated.
    CheckNotEvaluated "check-not-evaluated" "contended";
    /// A transaction takes effect though a partition did not answer.
    CommittedWithoutAll "committed-without-all" "contended";
    /// A batch is acknowledged although some of its writes failed.
    BatchTakenForDone "batch-taken-for-done" "swarm";
    /// A put without an answer is acknowledged.
    SilenceTakenForYes "silence-taken-for-yes" "swarm";
    /// A scan skips the first item of each partition except the first.
    ScanSkipsTheFirst "scan-skips-the-first" "swarm";
    /// A strong scan is answered by any replica.
    ScanNotStrong "scan-not-strong" "swarm";
    /// A condition is evaluated before the write has its place in the log.
    ConditionBeforeTheLog "condition-before-the-log" "busy";
    /// An update is computed before it has its place in the log.
    UpdateBeforeTheLog "update-before-the-log" "swarm";
    /// A log that was torn by a crash is accepted as whole.
    TornRecordAccepted "torn-record-accepted" "swarm";
    /// An export of a time holds the items of the moment when it is written.
    ExportOfTheBuildTime "export-of-the-build-time" "stalled";
    /// An export does not list the files of all partitions.
    ExportMissesFiles "export-misses-files" "exporting+hybrid";
    /// An incremental export begins a second after its start time.
    ChangesFromTheNextSecond "changes-from-the-next-second" "exporting+hybrid";
    /// An incremental export ends a second before its end time.
    ChangesBeforeTheLastSecond "changes-before-the-last-second" "exporting+hybrid";
    /// An incremental export holds the whole second of its end time, and the next export holds it again.
    ChangesWithTheBoundarySecond "changes-with-the-boundary-second" "exporting+hybrid";
    /// An incremental export shows the images of a second after its start time as the old ones.
    ChangesWithALaterOldImage "changes-with-a-later-old-image" "exporting+hybrid";
    /// An incremental export is joined from two halves: a key that changed in both occurs twice.
    ChangesOfAKeyTwice "changes-of-a-key-twice" "exporting+hybrid";
    /// An incremental export holds items that were put and deleted within its period.
    ChangesKeepWhatWasDeleted "changes-keep-what-was-deleted" "exporting+hybrid";
    /// An incremental export contains no deletions.
    ChangesForgetDeletions "changes-forget-deletions" "exporting+hybrid";
    /// A node whose disk lost synced data votes as if nothing had happened.
    LossForgiven "loss-forgiven" "lying";
    /// A torn upload is not noticed.
    TornUploadAccepted "torn-upload-accepted" "torn";
    /// A deletion is answered while partitions still take writes.
    DeletionAnsweredEarly "deletion-answered-early" "swarm";
}

impl TryFrom<String> for Bug {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        Self::from_name(&name).ok_or_else(|| format!("no planted bug is called {name:?}"))
    }
}

impl From<Bug> for String {
    fn from(bug: Bug) -> Self {
        bug.name().to_owned()
    }
}

impl Bug {
    /// The profile under which the bug is detected, for this seed.
    pub fn profile(self, seed: u64) -> Profile {
        // A test checks that every profile in the table exists.
        Profile::named(self.shown_by(), seed).unwrap_or_else(|| Profile::swarm(seed))
    }

    /// Looks up a planted bug by name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|bug| bug.name() == name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_bug_names_an_existing_profile() {
        for bug in Bug::ALL {
            for seed in [1, 2, 17] {
                let profile = bug.profile(seed);
                assert_eq!(profile.name, bug.shown_by());
                assert_eq!(Profile::named(&profile.name, seed), Some(profile));
            }
        }
    }

    #[test]
    fn every_bug_has_a_description() {
        for bug in Bug::ALL {
            assert!(bug.about().ends_with('.'), "{bug:?}: {}", bug.about());
        }
    }
}
