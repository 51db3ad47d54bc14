//! Coverage points: the edge cases that a large set of recovery runs must reach.

crate::sometimes::coverage_points! {
    CoveragePoint:
    /// A write is acknowledged 60 to 63 seconds before a backup or an export.
    WriteBeforeToleranceWindow "write-just-before-the-band";
    /// A write is acknowledged 57 to 60 seconds before or after a backup or an export.
    WriteInsideToleranceWindow "write-just-inside-the-band";
    /// A write is acknowledged 60 to 63 seconds after a backup or an export.
    WriteAfterToleranceWindow "write-just-after-the-band";
    /// A SYSTEM backup is restored in the last five seconds before its expiry.
    RestoreBeforeExpiry "restore-just-before-expiry";
    /// A SYSTEM backup is gone in the first seconds after its expiry.
    GoneAfterExpiry "gone-just-after-expiry";
    /// A SYSTEM backup lasts 35 days, although its table had a shorter recovery period.
    KeptBeyondPeriod "system-backup-outlasts-a-short-period";
    /// A SYSTEM backup lasts only for the shorter recovery period of its table.
    KeptForPeriod "system-backup-follows-a-short-period";
    /// A burst of exactly the documented rate is accepted.
    BurstAtLimit "burst-at-the-limit";
    /// A call is throttled.
    Throttled "call-throttled";
    /// A CreateBackup is throttled.
    BackupThrottled "backup-throttled";
    /// A write is rejected because its table has just been deleted.
    WriteRacesDeletion "write-races-a-deletion";
    /// A USER backup is restored and read.
    UserBackupRestored "user-backup-restored";
    /// A SYSTEM backup is restored and read.
    SystemBackupRestored "system-backup-restored";
    /// A USER backup is restored after its table was deleted.
    RestoreAfterDeletion "restore-after-deletion";
    /// A backup is restored while another table has the name of its source.
    RestoreAfterRecreation "restore-after-recreation";
    /// A USER backup is restored after more than 35 days.
    OldBackupRestored "user-backup-outlives-35-days";
    /// A table is restored to a point in time.
    RestoredToTime "point-in-time-restored";
    /// A restore or an export is rejected because its time is outside the recovery window.
    OutsideRecoveryWindow "time-outside-the-window";
    /// An incremental export with changes is applied to a full one.
    IncrementalExportApplied "incremental-export-applied";
    /// An incremental export holds a write of the first microsecond of its period.
    WriteAtPeriodStart "write-at-the-start-of-a-period";
    /// An incremental export holds a write of the last microsecond of its period.
    WriteAtPeriodEnd "write-at-the-end-of-a-period";
    /// A table is restored to the first seconds of a recovery window that has moved.
    OldestTimeRestored "oldest-time-restored";
    /// An export is imported and compared.
    ExportImported "export-imported";
    /// An export completes although its table is deleted directly after the request.
    DeletedDuringExport "table-deleted-during-an-export";
    /// An export completes although recovery is disabled, or its period shortened, directly after the request.
    RecoveryChangedDuringExport "recovery-changed-during-an-export";
    /// An import leaves out invalid items, and its table has the others.
    BadItemsImported "import-with-bad-items";
    /// Expiry times are renewed, and time to live is disabled and enabled again.
    ExpiryRenewed "expiry-renewed-and-disabled";
    /// An export or an import fails after a fault.
    ExportOrImportFailed "transfer-failed";
    /// A call is executed, and its response is lost.
    ResponseLost "response-lost";
    /// A call on an item arrives after its client has given up.
    ArrivesAfterTimeout "call-after-its-timeout";
    /// A request arrives twice.
    Duplicated "request-duplicated";
    /// A client finds the service down.
    ConnectionRefused "connection-refused";
    /// A crash ends a call that is under way.
    CallEndedByCrash "call-ended-by-a-crash";
    /// A request waits for the end of a stall.
    CallWaitsForStall "call-waits-for-a-stall";
    /// A backup is restored although the service has crashed while it was CREATING.
    CrashDuringBackup "crash-during-a-backup";
    /// A restore ends although the service has crashed during it.
    CrashDuringRestore "crash-during-a-restore";
    /// An export completes although the service has crashed during it.
    CrashDuringExport "crash-during-an-export";
    /// An import ends although the service has crashed during it.
    CrashDuringImport "crash-during-an-import";
    /// A table is deleted although the service has crashed during the deletion.
    CrashDuringDeletion "crash-during-a-deletion";
    /// After a fault of the service, a table is restored to a time before it.
    RestoredToBeforeFault "restore-to-before-a-fault";
    /// A restore whose response never arrived has made an ACTIVE table.
    UnansweredRestoreEnds "unanswered-restore-ends";
    /// An export is requested again with its token, and no second export appears.
    ExportRetried "export-retried";
}
