//! How long asynchronous operations take.
//!
//! Each call to `choose` lists a fixed idealised duration, the duration recorded from AWS, and the permitted range.
//! `serial` is the unique number of the table, backup or call, so that each gets its own reproducible value from that
//! range. Numbered records are observations of real DynamoDB, in `corpus/records`.

use lookback_protocol::time::{MILLISECOND_US, SECOND_US};

use super::Choices;
use crate::BAND_US;

/// The milestones of an import, in microseconds after its request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ImportTimes {
    /// When the table appears, in the CREATING state.
    pub appears_us: i64,
    /// When the table becomes ACTIVE.
    pub active_us: i64,
    /// When the import reports its final status.
    pub ends_us: i64,
}

impl Choices {
    /// The time from CreateTable to ACTIVE: about 1 to 10 s on the live service (TABLE-001, record 21.5), and up to 22
    /// s with indexes (record 20.13).
    pub(crate) fn table_creation_us(&self, serial: u64, has_indexes: bool) -> i64 {
        let indexes_us = if has_indexes { 13 * SECOND_US } else { 0 };
        let longest_s = if self.takes_longest { 22 } else { 8 };
        self.choose(
            "create",
            serial,
            50 * MILLISECOND_US,
            self.typical_creation_us + indexes_us,
            (0, longest_s * SECOND_US),
        )
    }

    /// The delay until DescribeTable finds a new table. A few seconds are documented but were never observed
    /// (TABLE-002). ListTables and ListBackups have no such delay (LIST-BACKUPS-020).
    pub(crate) fn table_visibility_us(&self, serial: u64) -> i64 {
        self.choose("visible", serial, 0, 0, (0, 3 * SECOND_US))
    }

    /// The time from ACTIVE until backups can be taken: 0 to 6.23 s (BACKUP-CREATE-011, record 3.1).
    pub(crate) fn backups_ready_delay_us(&self, serial: u64) -> i64 {
        let permitted_us = (0, 6_230 * MILLISECOND_US);
        self.choose("enabling", serial, 0, 3 * SECOND_US, permitted_us)
    }

    /// The time from a restore request until backup operations find its table: 9 to 22 s (RESTORE-009, record 19.1),
    /// and once 43 s (record 21.24).
    pub(crate) fn restore_target_found_us(&self, serial: u64) -> i64 {
        let (exact_us, permitted_us) = (500 * MILLISECOND_US, (0, 22 * SECOND_US));
        self.choose("found", serial, exact_us, self.typical_target_found_us, permitted_us)
    }

    /// The time from UpdateTable to ACTIVE again (TABLE-009). A switch of the billing mode took 113 s (record 20.13),
    /// and once 289 s (record 22.26).
    pub(crate) fn table_update_us(&self, serial: u64) -> i64 {
        let longest_s = if self.takes_longest { 113 } else { 60 };
        self.choose("update", serial, 50 * MILLISECOND_US, self.typical_update_us, (0, longest_s * SECOND_US))
    }

    /// How long the SSEDescription is UPDATING: 21 to 23 s, and 82 s beside a change of warm throughput (record 20.14).
    pub(crate) fn encryption_change_us(&self, serial: u64) -> i64 {
        let (exact_us, permitted_us) = (50 * MILLISECOND_US, (0, 82 * SECOND_US));
        self.choose("encryption", serial, exact_us, 22 * SECOND_US, permitted_us)
    }

    /// How long a global index is UPDATING after a change of its capacity: 2 to 4 s (record 20.15).
    pub(crate) fn index_update_us(&self, serial: u64) -> i64 {
        let (exact_us, permitted_us) = (50 * MILLISECOND_US, (0, 4 * SECOND_US));
        self.choose("index update", serial, exact_us, 2 * SECOND_US, permitted_us)
    }

    /// The time from UpdateTable until a table has the warm throughput that was asked for: 2 to 608 s (record 10.24).
    pub(crate) fn warm_throughput_change_us(&self, serial: u64) -> i64 {
        let permitted_us = (0, 610 * SECOND_US);
        self.choose("warm", serial, 50 * MILLISECOND_US, 390 * SECOND_US, permitted_us)
    }

    /// The time from a change of a resource policy until readers see it: up to 2.73 s (record 18.7).
    pub(crate) fn policy_propagation_us(&self, serial: u64) -> i64 {
        self.choose("policy", serial, 0, 2 * SECOND_US, (0, 3 * SECOND_US))
    }

    /// The time until any change of a policy but the first decides which calls are denied: 221 to 237 s (record 24.7).
    pub(crate) fn policy_enforcement_us(&self, serial: u64) -> i64 {
        let permitted_us = (0, 238 * SECOND_US);
        self.choose("enforcement", serial, 0, 236 * SECOND_US, permitted_us)
    }

    /// How long a Kinesis destination or contributor insights are ENABLING or DISABLING: 1 to 16 s (records 18.11,
    /// 18.14).
    pub(crate) fn integration_transition_us(&self, serial: u64) -> i64 {
        let permitted_us = (SECOND_US, 16 * SECOND_US);
        self.choose("integration", serial, 50 * MILLISECOND_US, 2 * SECOND_US, permitted_us)
    }

    /// How long a Kinesis destination is UPDATING: up to 152 s (record 18.11).
    pub(crate) fn kinesis_update_us(&self, serial: u64) -> i64 {
        let permitted_us = (SECOND_US, 152 * SECOND_US);
        self.choose("kinesis", serial, 50 * MILLISECOND_US, 130 * SECOND_US, permitted_us)
    }

    /// How long a table is UPDATING for a new global index: 24 to 57 s (TABLE-011, record 20.13).
    pub(crate) fn index_allocation_us(&self, serial: u64) -> i64 {
        let (exact_us, permitted_us) = (50 * MILLISECOND_US, (0, 57 * SECOND_US));
        self.choose("allocation", serial, exact_us, 30 * SECOND_US, permitted_us)
    }

    /// How long a new global index is filled after that: 7 to 16 minutes, even on an empty table (record 20.13).
    pub(crate) fn index_backfill_us(&self, serial: u64) -> i64 {
        let (exact_us, permitted_us) = (50 * MILLISECOND_US, (60 * SECOND_US, 980 * SECOND_US));
        self.choose("backfill", serial, exact_us, 480 * SECOND_US, permitted_us)
    }

    /// The time from the request until a global index is gone: about 5 s (record 20.13).
    pub(crate) fn index_deletion_us(&self, serial: u64) -> i64 {
        let (exact_us, permitted_us) = (100 * MILLISECOND_US, (0, 300 * SECOND_US));
        self.choose("index", serial, exact_us, 5 * SECOND_US, permitted_us)
    }

    /// The time from DeleteTable until the table is gone: 4 to 16 s (TABLE-012, record S20).
    pub(crate) fn table_deletion_us(&self, serial: u64) -> i64 {
        self.choose("delete", serial, 100 * MILLISECOND_US, 6 * SECOND_US, (MILLISECOND_US, 16 * SECOND_US))
    }

    /// How long backup operations still find a table after DeleteTable. 1.0 to 1.63 s were observed, and zero is
    /// permitted (BACKUP-CREATE-013, SURVIVAL-007, record 2.17).
    pub(crate) fn deletion_grace_us(&self, serial: u64) -> i64 {
        self.choose("admission", serial, 50 * MILLISECOND_US, 1_300 * MILLISECOND_US, (0, 1_630 * MILLISECOND_US))
    }

    /// The time from a restore request to ACTIVE: 81 to 721 s on the live service, up to 767 s across regions, with no
    /// reliable lower bound (RESTORE-029).
    ///
    /// A restore takes at least a microsecond per item, which leaves time to copy the items in the background. A
    /// configured duration below one second is used unchanged.
    pub(crate) fn restore_us(&self, serial: u64, items: u64) -> i64 {
        let longest_s = if self.has_long_restores { 3_600 } else { 767 };
        let permitted_us = (SECOND_US, longest_s * SECOND_US);
        let chosen_us = self.choose("restore", serial, self.exact_restore_us, self.typical_restore_us, permitted_us);
        match chosen_us {
            ..SECOND_US => chosen_us,
            _ => chosen_us.max(items as i64),
        }
    }

    /// How much longer a restore takes from another region: 252 s was the shortest there (record 2.27).
    pub(crate) fn cross_region_delay_us(&self, serial: u64) -> i64 {
        self.choose("restore", serial, 0, 120 * SECOND_US, (0, 0))
    }

    /// The duration of an export. The live service took 125 to 155 s for empty tables and 706 to 740 s for three items,
    /// and clients should allow 30 minutes (EXPORT-FULL-018, record 4.23). Items may be read up to
    /// [`Self::backup_read_tolerance_us`] after the request, so an export lasts at least that long.
    pub(crate) fn export_us(&self, serial: u64, is_table_empty: bool) -> i64 {
        let typical_s = if is_table_empty { 140 } else { 720 };
        // A backup may read items up to `BAND_US` (a minute) after the request.
        let permitted_us = (BAND_US, 1_800 * SECOND_US);
        let exact = self.exact_export_us;
        self.choose("export", serial, exact, typical_s * SECOND_US, permitted_us).max(self.backup_read_tolerance_us())
    }

    /// The time from the first data file of an export to its end. In a published listing of a real export, the
    /// manifests came 71 s after that file.
    pub(crate) fn export_writing_us(&self, serial: u64) -> i64 {
        let (exact_us, permitted_us) = (self.exact_export_us / 2, (20 * SECOND_US, 600 * SECOND_US));
        self.choose("export stages", serial, exact_us, 72 * SECOND_US, permitted_us)
    }

    /// The timing of an import. On the live service the table appears after about 30 s and is ACTIVE some minutes
    /// later. The import ends about 6 s after that (IMPORT-007, -009, record 5.8).
    pub(crate) fn import_times(&self, serial: u64) -> ImportTimes {
        let appears_us = self.choose(
            "import table",
            serial,
            // Not zero, because accepting an import does not yet reserve its table name (IMPORT-038).
            SECOND_US,
            30 * SECOND_US,
            (0, 60 * SECOND_US),
        );
        let read_us =
            self.choose("import read", serial, 900 * MILLISECOND_US, 120 * SECOND_US, (SECOND_US, 900 * SECOND_US));
        // Not zero, because the counts are still zero when the table becomes ACTIVE (IMPORT-009, -011).
        let (exact_us, permitted_us) = (100 * MILLISECOND_US, (0, 10 * SECOND_US));
        let after_active_us = self.choose("import rest", serial, exact_us, 6 * SECOND_US, permitted_us);
        ImportTimes { appears_us, active_us: appears_us + read_us, ends_us: appears_us + read_us + after_active_us }
    }

    /// How long after DeleteTable the SYSTEM backup is dated: 2.2 to 3.3 s (record 21.17).
    pub(crate) fn system_backup_date_us(&self, serial: u64) -> i64 {
        self.choose("system backup", serial, 0, 2_500 * MILLISECOND_US, (0, 0))
    }

    /// The time from DeleteTable until the SYSTEM backup is listed: 5 to 10 s on the live service, whether or not the
    /// table is gone by then (SYSTEM-BACKUP-001). Disabling point-in-time recovery just after DeleteTable prevents the
    /// backup, so DeleteTable extends this delay until that is no longer possible (SYSTEM-BACKUP-010).
    pub(crate) fn system_backup_us(&self, serial: u64) -> i64 {
        let permitted_us = (5 * SECOND_US, 10 * SECOND_US);
        self.choose("system backup", serial, 0, 8 * SECOND_US, permitted_us)
    }
}
