//! Writes the test case steps for backups and point-in-time recovery (format: docs/cases.md).

use serde_json::{Value, json};

use super::{Writer, merged, table_name, variable, with_retries};
use crate::recovery::timeline::{CHANGE_S_MAX, JOB_S_MAX};
use crate::recovery::{Burst, Id, NewTable, Overrides};

/// The errors of a table that is too new for backups (PITR-CFG-020, BACKUP-CREATE-011).
pub(super) const NOT_READY_ERRORS: [&str; 2] = ["TableNotFoundException", "ContinuousBackupsUnavailableException"];
const INVALID_TIME_ERROR: &str = "InvalidRestoreTimeException";

/// The clause that decides which indexes a restored table has.
fn index_clause(overrides: Overrides) -> &'static str {
    if overrides == Overrides::None { "RESTORE-017" } else { "RESTORE-018" }
}

impl Writer<'_> {
    pub(super) fn set_recovery(&mut self, table: Id, period_days: Option<u8>) -> Option<()> {
        self.set_origin("recovery settings", "PITR-CFG-015");
        // The period defaults to 35 days. Omitting it also works on services that predate RecoveryPeriodInDays.
        let recovery = self.state.tables.get(&table)?.recovery;
        let is_default = period_days == Some(35) && recovery.is_some_and(|it| it.period_s_min == it.period_s);
        let specification = merged(
            json!({ "PointInTimeRecoveryEnabled": period_days.is_some() }),
            json!({ "RecoveryPeriodInDays": period_days.filter(|_| !is_default) }),
        );
        let input =
            json!({ "TableName": self.name_of_table(table)?, "PointInTimeRecoverySpecification": specification });
        self.push(with_retries(
            json!({ "call": "UpdateContinuousBackups", "in": input }),
            &NOT_READY_ERRORS,
            CHANGE_S_MAX,
        ));
        Some(())
    }

    pub(super) fn create_backup(&mut self, table: Id, backup: Id) -> Option<()> {
        self.set_recovery_origin("backup", "BACKUP-CREATE-008");
        let call = json!({
            "call": "CreateBackup",
            "in": { "TableName": self.name_of_table(table)?, "BackupName": format!("${{unique:nightly:{backup}}}") },
            "bind": { format!("backup{backup}"): "/BackupDetails/BackupArn" },
        });
        self.push(with_retries(call, &NOT_READY_ERRORS, CHANGE_S_MAX));
        self.push(json!({
            "call": "DescribeBackup",
            "in": { "BackupArn": variable("backup", backup) },
            "until": { "body": { "BackupDescription": { "BackupDetails": { "BackupStatus": "AVAILABLE" } } } },
            "within_s": JOB_S_MAX,
        }));
        Some(())
    }

    pub(super) fn delete_backup(&mut self, backup: Id) {
        self.set_origin("deletion of a backup", "BACKUP-DELETE-001");
        let call = json!({ "call": "DeleteBackup", "in": { "BackupArn": variable("backup", backup) } });
        self.push(with_retries(call, &["BackupInUseException"], CHANGE_S_MAX));
    }

    pub(super) fn delete_table(&mut self, table: Id, system_backup: Option<Id>) -> Option<()> {
        let name = self.name_of_table(table)?;
        let is_name_reused = self.state.tables_named(self.state.tables.get(&table)?.name).count() > 1;
        self.set_origin("deletion of a table", "TABLE-012");
        // A lower time bound keeps the SYSTEM backups of earlier tables with this name out of the listing below.
        if is_name_reused && system_backup.is_some() {
            self.push(json!({ "let": { "recently": { "$add": ["${now}", -30] } } }));
        }
        self.push(json!({ "call": "DeleteTable", "in": { "TableName": name } }));
        self.push(json!({ "table": name, "becomes": "GONE", "within_s": CHANGE_S_MAX }));
        if let Some(backup) = system_backup {
            self.set_recovery_origin("SYSTEM backup", "SYSTEM-BACKUP-001");
            let input = json!({ "TableName": name, "BackupType": "SYSTEM" });
            self.push(json!({
                "call": "ListBackups",
                "in": merged(input, json!({ "TimeRangeLowerBound": is_name_reused.then_some("${recently}") })),
                "until": { "body": { "BackupSummaries": [{ "BackupType": "SYSTEM" }] } },
                "within_s": CHANGE_S_MAX,
                "bind": { format!("backup{backup}"): "/BackupSummaries/0/BackupArn" },
            }));
        }
        Some(())
    }

    pub(super) fn restore_backup(&mut self, backup: Id, target: NewTable, overrides: Overrides) -> Option<()> {
        if self.state.backups.get(&backup)?.is_system {
            self.set_recovery_origin("SYSTEM backup", "SYSTEM-BACKUP-007");
        } else {
            self.set_recovery_origin("backup", "CONSISTENCY-001");
        }
        let input = json!({ "BackupArn": variable("backup", backup), "TargetTableName": table_name(target.name) });
        self.start_restore_or_export(
            json!({ "call": "RestoreTableFromBackup", "in": merged(input, overrides.members().into()) }),
            None,
            INVALID_TIME_ERROR,
        )?;
        self.verify_new_table(target.id, index_clause(overrides))
    }

    pub(super) fn restore_to_time(
        &mut self,
        table: Id,
        saved_time_id: Option<Id>,
        target: NewTable,
        overrides: Overrides,
    ) -> Option<()> {
        self.set_recovery_origin(
            if saved_time_id.is_some() { "point in time" } else { "latest restorable time" },
            "PITR-RESTORE-011",
        );
        let input = json!({
            "SourceTableName": self.name_of_table(table)?,
            "TargetTableName": table_name(target.name),
            "RestoreDateTime": saved_time_id.map(|saved_time_id| variable("mark", saved_time_id)),
            "UseLatestRestorableTime": saved_time_id.is_none().then_some(true),
        });
        self.start_restore_or_export(
            json!({ "call": "RestoreTableToPointInTime", "in": merged(input, overrides.members().into()) }),
            saved_time_id,
            INVALID_TIME_ERROR,
        )?;
        self.verify_new_table(target.id, index_clause(overrides))
    }

    pub(super) fn list_backups(&mut self, id: Id) -> Option<()> {
        self.set_origin("listing of backups", "LIST-BACKUPS-001");
        let table = self.state.tables.get(&id)?;
        let backups =
            self.state.backups.iter().filter(|(_, it)| it.table == id && !it.is_system && it.deleted_at.is_none());
        let listed: Vec<Value> =
            backups.map(|(backup, _)| json!({ "BackupArn": variable("backup", *backup) })).collect();
        // The count shows whether a throttled CreateBackup had an effect. It is checked only if the name was never
        // reused, because tables with the same name may share a listing (SURVIVAL-003).
        let count = listed.len() + table.burst_backups;
        let mut patterns = vec![json!({ "$contains": listed })];
        if self.state.tables_named(table.name).count() == 1 {
            patterns.push(json!({ "$length": count }));
        }
        self.push(json!({
            "pages": "ListBackups",
            "in": { "TableName": self.name_of_table(id)?, "Limit": (count / 2 + 1).min(100) },
            "collect": "/BackupSummaries",
            "cursor": "/LastEvaluatedBackupArn",
            "as_input": "ExclusiveStartBackupArn",
            "expect": { "body": { "$all": patterns } },
        }));
        Some(())
    }

    /// Sends more calls than the rate limit allows. The runner retries throttled calls, so each must finally succeed.
    pub(super) fn burst(&mut self, table: Id, burst: Burst) -> Option<()> {
        let (operation, clause, backup_name) = match burst {
            Burst::CreateBackup => {
                ("CreateBackup", "RATE-001", Some(format!("${{unique:burst:{}}}-${{n}}", self.script.steps.len())))
            }
            Burst::ListBackups => ("ListBackups", "RATE-004", None),
            Burst::DescribeContinuousBackups => ("DescribeContinuousBackups", "RATE-006", None),
        };
        self.set_origin("burst", clause);
        let input = merged(json!({ "TableName": self.name_of_table(table)? }), json!({ "BackupName": backup_name }));
        let call = with_retries(json!({ "call": operation, "in": input }), &NOT_READY_ERRORS, CHANGE_S_MAX);
        self.push(json!({ "each": { "n": Vec::from_iter(0..burst.calls()) }, "do": [call] }));
        Some(())
    }
}
