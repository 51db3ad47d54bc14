//! Coverage counters ("sometimes" assertions) for rare situations that a large campaign must reach.
//!
//! The descriptions in the table below are also data: [`Sometimes::about`] returns them.
//!
//! To add a situation, add a line to the table and count it where it happens. A campaign sums the counts of its runs.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use crate::control::Work;
use crate::fault::Moment;
use crate::message::GroupId;

/// Defines the enum from a table of description, variant and name.
macro_rules! coverage_points {
    ($enum:ident: $(#[doc = $about:literal] $variant:ident $name:literal;)*) => {
        /// A coverage point: a rare situation that a run of many seeds must reach at least once.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum $enum { $(#[doc = $about] $variant,)* }

        impl $enum {
            /// All situations.
            pub const ALL: &'static [Self] = &[$(Self::$variant,)*];

            /// Its name in reports.
            pub fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }

            /// What happens, in a sentence.
            pub fn about(self) -> &'static str {
                match self { $(Self::$variant => $about.trim_ascii(),)* }
            }
        }
    };
}

pub(crate) use coverage_points;

coverage_points! {
    Sometimes:
    /// A backup or an export is being built while a partition of its table is being split.
    BackupDuringASplit "backup-during-a-split";
    /// The leader of a Raft group crashes while a restore reads or loads its items.
    RestoreDuringLeaderLoss "restore-during-leader-loss";
    /// The leader of a Raft group crashes while a backup or an export is being built.
    BackupDuringLeaderLoss "backup-during-leader-loss";
    /// The leader of a Raft group crashes while a partition is being split.
    SplitDuringLeaderLoss "split-during-leader-loss";
    /// Of two writes within the clock skew of a backup's or restore's time, one is included and the other is not.
    OneInOneOut "one-in-one-out";
    /// Items expire while a restore reads the log of their partition.
    ExpiryDuringARestore "expiry-during-a-restore";
    /// A restore to a time before a split reads a partition that has been split since.
    RestoreBeforeASplit "restore-before-a-split";
    /// A restore starts from the final state of the partition that was split to create the current one.
    RestoreAcrossASplit "restore-across-a-split";
    /// A restore starts from a snapshot and then replays the log.
    SnapshotThenLog "snapshot-then-log";
    /// A restore finds the same record in two archived log segments.
    RecordInTwoSegments "record-in-two-segments";
    /// An unfinished control plane job is restarted, by the same node or another one.
    WorkBegunAgain "work-begun-again";
    /// A request runs into a transaction's lock, and finds that the transaction has committed.
    MetTransactionTookEffect "met-transaction-took-effect";
    /// A request runs into a transaction's lock, and aborts the transaction before its coordinator decides.
    MetTransactionEnded "met-transaction-ended";
    /// A transaction was retried with the same ClientRequestToken, and was not applied twice.
    TokenSentAgain "token-sent-again";
    /// Closing a partition's log up to a time, or splitting the partition, had to wait for a transaction.
    CutWaitedForATransaction "cut-waited-for-a-transaction";
    /// A request went to a partition that had been split.
    OldMap "old-map";
    /// An incremental export shows that an item was deleted.
    DeletionExported "deletion-exported";
    /// A truncated upload was detected by its checksum, and sent again.
    TornUploadSentAgain "torn-upload-sent-again";
    /// Archived log segments were deleted because no recovery window or running job needs them any more.
    SegmentsCollected "segments-collected";
    /// The archived snapshots and log of a deleted table were deleted.
    ArchiveForgotten "archive-forgotten";
    /// A disk lost data that it had reported as synced, and its node noticed.
    DiskHadLied "disk-had-lied";
    /// A node that had lost synced data was brought up to date.
    TrustedAgain "trusted-again";
    /// A crash left the last record of a log partly written.
    TornLog "torn-log";
    /// A replica was so far behind that it received a snapshot.
    SnapshotInstalled "snapshot-installed";
    /// Entries of a log were replaced by those of another leader.
    EntriesReplaced "entries-replaced";
}

/// A job in progress on some node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Activity {
    /// A backup or an export of this table is being built.
    Build(u64),
    /// This table is being restored.
    Restore(u64),
    /// A partition of this table is being split.
    Split(u64),
    /// The log of this group is being read for a restore.
    Reading(GroupId),
}

/// The coverage counters of a run.
#[derive(Debug, Default)]
pub struct Coverage {
    counts: RefCell<BTreeMap<Sometimes, u64>>,
    /// The number of running instances of each activity.
    activities: RefCell<BTreeMap<Activity, u32>>,
    /// Jobs that have started and not finished.
    started_jobs: RefCell<BTreeSet<Work>>,
}

/// Marks an activity as running until it is dropped, which also happens in a crash.
#[derive(Debug)]
pub struct ActivityGuard<'a> {
    coverage: &'a Coverage,
    activity: Activity,
}

impl Drop for ActivityGuard<'_> {
    fn drop(&mut self) {
        let mut activities = self.coverage.activities.borrow_mut();
        if let Some(count) = activities.get_mut(&self.activity) {
            *count -= 1;
            if *count == 0 {
                activities.remove(&self.activity);
            }
        }
    }
}

impl Coverage {
    /// Marks an activity as running until the guard is dropped, and counts a backup that overlaps a split.
    pub fn begin_activity(&self, activity: Activity) -> ActivityGuard<'_> {
        let overlapping_activity = match activity {
            Activity::Build(table) => Some(Activity::Split(table)),
            Activity::Split(table) => Some(Activity::Build(table)),
            _ => None,
        };
        let overlaps = overlapping_activity.is_some_and(|other| self.activities.borrow().contains_key(&other));
        self.count_if(overlaps, Sometimes::BackupDuringASplit);
        let mut activities = self.activities.borrow_mut();
        *activities.entry(activity.clone()).or_default() += 1;
        ActivityGuard { coverage: self, activity }
    }

    /// Whether the log of this group is being read for a restore.
    pub fn is_reading(&self, group: GroupId) -> bool {
        let activities = self.activities.borrow();
        activities.contains_key(&Activity::Reading(group))
    }

    /// Whether a job of this kind is running.
    pub fn is_in_progress(&self, moment: Moment) -> bool {
        let activities = self.activities.borrow();
        activities.keys().any(|activity| {
            matches!(
                (moment, activity),
                (Moment::Build, Activity::Build(_))
                    | (Moment::Restore, Activity::Restore(_))
                    | (Moment::Split, Activity::Split(_))
            )
        })
    }

    /// Counts the situations in which a group's leader crashes during a running job.
    pub fn leader_lost(&self) {
        let (mut is_building, mut is_restoring, mut is_splitting) = (false, false, false);
        for activity in self.activities.borrow().keys() {
            match activity {
                Activity::Build(_) => is_building = true,
                Activity::Restore(_) => is_restoring = true,
                Activity::Split(_) => is_splitting = true,
                Activity::Reading(_) => {}
            }
        }
        self.count_if(is_building, Sometimes::BackupDuringLeaderLoss);
        self.count_if(is_restoring, Sometimes::RestoreDuringLeaderLoss);
        self.count_if(is_splitting, Sometimes::SplitDuringLeaderLoss);
    }

    /// Records the start of a job.
    pub fn job_started(&self, work: &Work) {
        let is_first_start = self.started_jobs.borrow_mut().insert(work.clone());
        self.count_if(!is_first_start, Sometimes::WorkBegunAgain);
    }

    /// Records the completion of a job.
    pub fn job_finished(&self, work: &Work) {
        self.started_jobs.borrow_mut().remove(work);
    }

    /// Counts a situation.
    pub fn count(&self, situation: Sometimes) {
        *self.counts.borrow_mut().entry(situation).or_default() += 1;
    }

    /// Counts a situation if the condition holds.
    pub fn count_if(&self, condition: bool, situation: Sometimes) {
        if condition {
            self.count(situation);
        }
    }

    /// Occurrences by name, including zeros.
    pub fn counts(&self) -> BTreeMap<&'static str, u64> {
        let counts = self.counts.borrow();
        let all = Sometimes::ALL.iter();
        all.map(|it| (it.name(), counts.get(it).copied().unwrap_or(0))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situation_names_are_unique_and_counts_start_at_zero() {
        let counts = Coverage::default().counts();
        assert_eq!(counts.len(), Sometimes::ALL.len());
        assert!(counts.values().all(|count| *count == 0));
    }

    #[test]
    fn occurrences_are_counted() {
        let coverage = Coverage::default();
        coverage.count(Sometimes::OldMap);
        coverage.count_if(true, Sometimes::OldMap);
        coverage.count_if(false, Sometimes::OldMap);
        assert_eq!(coverage.counts().get("old-map"), Some(&2));
    }
}
