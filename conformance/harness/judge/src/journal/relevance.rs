//! Decides which earlier calls a failing call depends on. `journal::events` asks this, so that the report of a failure
//! can omit the others.
//!
//! It works backwards. Suppose that a Scan of the table `copy` lacks an item:
//!
//! 1. `copy` was made by a RestoreTableFromBackup, so that request is relevant, and so is its backup.
//! 2. The backup was made by a CreateBackup of `music`, so that request is relevant too, and so is `music`.
//! 3. Every request that has changed `music` is relevant. Requests to other tables, and other backups of `music`, are
//!    not.
//!
//! An import makes the files below its prefix relevant, and the export that has written them.
//!
//! A *change* is a request that is no read, an upload to S3, or a restart. A *job* is a backup, a restore, an export or
//! an import.

use lookback_client::Operation::{
    self, CreateBackup, DeleteBackup, DeleteTable, ExportTableToPointInTime, ImportTable, ListBackups, ListExports,
    ListImports,
};

use super::timeline::TimelineEntry;

/// What a failing call depends on.
pub struct Relevance {
    /// The names of the relevant tables, and the ARNs of the relevant backups, exports and imports.
    names: Vec<String>,
    /// The bucket and prefix of each relevant import, as `bucket/prefix`.
    imported_paths: Vec<String>,
    /// If the failing call is a listing, the operations that add or remove its entries.
    operations_of_entries: &'static [Operation],
}

impl Relevance {
    /// `None` if the failing call names nothing and lists no jobs, so that any of the `changes` before it may matter.
    pub fn of(failing: &TimelineEntry<'_>, changes: &[&TimelineEntry<'_>]) -> Option<Self> {
        let mut relevance = Self {
            names: Vec::new(),
            imported_paths: Vec::new(),
            operations_of_entries: match failing.operation() {
                // The deletion of a table may leave a SYSTEM backup.
                Some(ListBackups) => &[CreateBackup, DeleteBackup, DeleteTable],
                Some(ListExports) => &[ExportTableToPointInTime],
                Some(ListImports) => &[ImportTable],
                _ => &[],
            },
        };
        relevance.add(failing);
        if relevance.names.is_empty() && relevance.operations_of_entries.is_empty() {
            return None;
        }
        for change in changes.iter().rev() {
            if relevance.is_made_by(change) {
                relevance.add(change);
            }
        }
        Some(relevance)
    }

    /// Adds what a call makes, and what it makes that from.
    fn add(&mut self, call: &TimelineEntry<'_>) {
        self.names.extend(call.created_names());
        self.names.extend(call.used_names());
        if call.operation() == Some(ImportTable) {
            self.imported_paths.extend(call.location());
        }
    }

    /// Whether a call has made a relevant table or job, or the files of a relevant import.
    fn is_made_by(&self, call: &TimelineEntry<'_>) -> bool {
        if call.operation() == Some(ExportTableToPointInTime)
            && let Some(destination) = call.location()
            && self.imported_paths.iter().any(|path| path.starts_with(&destination))
        {
            return true;
        }
        call.created_names().iter().any(|name| self.names.contains(name))
    }

    /// Whether the failing call may depend on this earlier change.
    pub fn includes(&self, change: &TimelineEntry<'_>) -> bool {
        // A restart concerns every table, whichever call it interrupts.
        if change.restarts_service() || self.is_made_by(change) {
            return true;
        }
        if let Some(file) = change.upload {
            return self.imported_paths.iter().any(|path| file.path.starts_with(path));
        }
        let changes_listing =
            change.operation().is_some_and(|operation| self.operations_of_entries.contains(&operation));
        // A listing that names no table has the jobs of all tables.
        if self.names.is_empty() {
            return changes_listing;
        }
        // A call that only makes something else from a relevant table, such as another backup, does not change that
        // table. It matters only if the failing call lists such jobs.
        let makes_something_else = !change.created_names().is_empty() && !changes_listing;
        !makes_something_else && self.names.iter().any(|name| change.mentions(name))
    }
}
