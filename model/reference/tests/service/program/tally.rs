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
