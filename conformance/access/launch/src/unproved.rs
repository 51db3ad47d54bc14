//! Decides before which requests `check --persistent` restarts a service: those that rely on an *unproved* change, one
//! that has not survived a restart yet and so may be only in memory.
//!
//! For example, after CreateBackup the service is restarted before ListBackups. The same goes for restores, exports and
//! reads of jobs or settings. Reads of items are too frequent for that, so only the first read of a test case gets a
//! restart, and the first after an import.

/// The operations that return backups, history, jobs or settings. Polls such as DescribeTable are left out, because
/// they mostly find work in progress, which need not survive.
const READS_OF_STORED_STATE: [&str; 13] = [
    "DescribeBackup",
    "DescribeContinuousBackups",
    "DescribeContributorInsights",
    "DescribeKinesisStreamingDestination",
    "DescribeTimeToLive",
    "ExportTableToPointInTime",
    "GetResourcePolicy",
    "ListBackups",
    "ListExports",
    "ListImports",
    "ListTagsOfResource",
    "RestoreTableFromBackup",
    "RestoreTableToPointInTime",
];
const READS_OF_ITEMS: [&str; 5] = ["BatchGetItem", "GetItem", "Query", "Scan", "TransactGetItems"];
/// The name of each operation that changes nothing has one of these words.
const WORDS_OF_READS: [&str; 5] = ["Describe", "Get", "List", "Query", "Scan"];

/// What a service was asked to change since its last start. No restart has yet proved that it has stored that.
#[derive(Clone, Copy, Debug, Default)]
pub struct UnprovedChanges {
    has_any: bool,
    has_import: bool,
}

impl UnprovedChanges {
    /// Whether a restart has to precede a call. `was_restarted` says whether the current case has already had one.
    pub fn need_restart_before(self, operation: &str, was_restarted: bool) -> bool {
        let reads_unproved_items = READS_OF_ITEMS.contains(&operation) && (self.has_import || !was_restarted);
        self.has_any && (READS_OF_STORED_STATE.contains(&operation) || reads_unproved_items)
    }

    pub fn note_call(&mut self, operation: &str) {
        self.has_any |= !WORDS_OF_READS.iter().any(|word| operation.contains(word));
        self.has_import |= operation == "ImportTable";
    }
}
