//! Event counts, with which tests assert that the random programs exercise every feature.

/// How often each feature was exercised, in one run or in several.
#[derive(Clone, Copy, Debug, Default)]
pub struct Tally {
    pub writes: usize,
    pub transactions: usize,
    pub cancelled_transactions: usize,
    pub expired_items: usize,
    pub restores: usize,
    /// Point-in-time restores whose items differ from the source table's current ones.
    pub restores_differing_from_current_table: usize,
    /// Point-in-time restores rejected because their time was outside the recovery window.
    pub rejected_restore_times: usize,
    /// Point-in-time restores rejected because recovery was disabled.
    pub restores_without_recovery: usize,
    pub system_backups_listed: usize,
    pub system_backups_restored: usize,
    /// Recovery windows that had reached their full length when checked.
    pub full_length_windows: usize,
    /// Changes of the recovery period that moved the earliest restorable time forward.
    pub shortened_windows: usize,
    pub backups_restored: usize,
    /// Restored backups whose items differ from the table's at the time of CreateBackup.
    pub backups_differing_from_request_time: usize,
    /// Calls rejected because a backup was CREATING or being restored.
    pub backups_in_use: usize,
    pub deleted_backups: usize,
    /// On-demand backups restored under the name of their source table.
    pub restores_into_original: usize,
}

impl Tally {
    /// Adds the counts field by field.
    pub fn plus(self, other: Self) -> Self {
        Self {
            writes: self.writes + other.writes,
            transactions: self.transactions + other.transactions,
            cancelled_transactions: self.cancelled_transactions + other.cancelled_transactions,
            expired_items: self.expired_items + other.expired_items,
            restores: self.restores + other.restores,
            restores_differing_from_current_table: self.restores_differing_from_current_table
                + other.restores_differing_from_current_table,
            rejected_restore_times: self.rejected_restore_times + other.rejected_restore_times,
            restores_without_recovery: self.restores_without_recovery
                + other.restores_without_recovery,
            system_backups_listed: self.system_backups_listed + other.system_backups_listed,
            system_backups_restored: self.system_backups_restored + other.system_backups_restored,
            full_length_windows: self.full_length_windows + other.full_length_windows,
            shortened_windows: self.shortened_windows + other.shortened_windows,
            backups_restored: self.backups_restored + other.backups_restored,
            backups_differing_from_request_time: self.backups_differing_from_request_time
                + other.backups_differing_from_request_time,
            backups_in_use: self.backups_in_use + other.backups_in_use,
            deleted_backups: self.deleted_backups + other.deleted_backups,
            restores_into_original: self.restores_into_original + other.restores_into_original,
        }
    }
}
