//! Deletes and re-creates a table, and restores the SYSTEM backup that DynamoDB takes automatically on deletion.
//!
//! The restored items are recorded in the history as an artefact.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use lookback_client::pagination::Cursors;
use lookback_protocol::wire::table::DeleteTableInput;
use lookback_traffic::artefact::{AdminResponse, restore, until_available};
use serde_json::{Value, json};

use super::{AdminClient, AdminError, create_within};
use crate::caller::{micros, set};
use crate::lacks::{BACKUPS, SYSTEM_BACKUPS};

impl AdminClient<'_> {
    /// Deletes and re-creates a table. If it had point-in-time recovery, restores and reads its SYSTEM backup.
    pub(super) async fn delete(&self, index: usize, table: &str) -> Result<(), AdminError> {
        let (Some(source), Some(request)) = (self.tables.get(index), self.traffic.tables().into_iter().nth(index))
        else {
            return Ok(());
        };
        let mut earlier_backup_arns = source.system_backups.lock().await;
        let table_guard = source.lock.write().await;
        let expects_system_backup = match self.has_recovery(table).await {
            Err(AdminError::Unsupported(_)) => false,
            result => result?,
        };
        // Deleting the table discards its point-in-time recovery window, which a concurrent restore or export may need.
        let reset_guard = source.begin_recovery_window_reset();
        let table_name = table.to_owned();
        let delete_result = self.with_retries(&DeleteTableInput { table_name }.into()).await;
        let delete_result = match delete_result {
            Ok(response) => Ok(response),
            // An earlier attempt, whose response was lost, deleted the table at an unknown time.
            Err(failure @ AdminError::Skipped(_)) => Err(failure),
            // One of this run's restores is still reading the table.
            Err(error) if error.is_rejection("InUseException") => {
                return Err(AdminError::Skipped(error.to_string()));
            }
            Err(failure) => return Err(failure),
        };
        source.deleted.store(true, Ordering::SeqCst);
        self.wait_until_deleted(table).await?;
        let created = create_within(&self.caller, self.client, &request, table, self.wait_s_max).await;
        created
            .map_err(|_| "a deleted table could not be re-created".to_owned())?
            .map_err(|timed_out| format!("a re-created table is not ACTIVE {timed_out}; raise --max-wait"))?;
        source.deleted.store(false, Ordering::SeqCst);
        drop((reset_guard, table_guard));
        if !expects_system_backup {
            return Ok(());
        }
        // The rest is left out if the target does not offer these capabilities (see `--lacks`).
        self.require_capability(BACKUPS)?;
        self.require_capability(SYSTEM_BACKUPS)?;
        let answer = delete_result.as_ref().ok().map(|(_, answer)| answer);
        let table_id = answer.and_then(|answer| answer.at("/TableDescription/TableId"));
        let backup = self.system_backup(table, table_id, &earlier_backup_arns).await?;
        earlier_backup_arns.extend(backup.arn.clone());
        drop(earlier_backup_arns);
        // The history attributes the backup to the DeleteTable call. If that call's id is unknown, the restore is
        // skipped.
        let call = Some(delete_result?.0);
        let restored = async {
            until_available(self, backup.arn.as_deref().unwrap_or_default()).await?;
            let backup = AdminResponse { call, ..backup };
            restore(self, "system-backup", table, &backup).await
        };
        restored.await.map_err(|it| it.on_path("system-backup"))
    }

    /// Waits for the SYSTEM backup of the table that was just deleted, ignoring those of earlier tables with that name.
    async fn system_backup(
        &self,
        table: &str,
        table_id: Option<&Value>,
        earlier_backup_arns: &BTreeSet<String>,
    ) -> Result<AdminResponse, AdminError> {
        let match_backup = |backup: &Value| {
            let arn = backup.get("BackupArn")?.as_str()?;
            let is_match = backup.get("BackupType").is_none_or(|kind| kind == "SYSTEM")
                && table_id
                    .zip(backup.get("TableId"))
                    .is_none_or(|(table_id, backup_table_id)| table_id == backup_table_id)
                && !earlier_backup_arns.contains(arn);
            let created = backup.get("BackupCreationDateTime").and_then(Value::as_f64);
            is_match.then(|| AdminResponse {
                arn: Some(arn.to_owned()),
                at_us: created.map(micros),
                ..AdminResponse::default()
            })
        };
        let (target, mut wait) = (self.caller.unrecorded(), self.system_backup_wait());
        loop {
            if let Some(backup) = self.system_backups(table).await?.iter().find_map(match_backup) {
                return Ok(backup);
            }
            let paused = wait.pause(&target).await;
            if self.caller.time.is_stopped() {
                return Err("ListBackups: not done when the run ended".to_owned().into());
            }
            paused.map_err(|_| AdminError::NoSystemBackup)?;
        }
    }

    /// Lists all SYSTEM backups of tables with this name.
    async fn system_backups(&self, table: &str) -> Result<Vec<Value>, AdminError> {
        let mut body = json!({ "TableName": table, "BackupType": "SYSTEM" });
        let (mut backups, mut cursors) = (Vec::new(), Cursors::default());
        loop {
            let answer = self.request_unrecorded("ListBackups", &body).await?;
            let listed = answer.at("/BackupSummaries").and_then(Value::as_array);
            backups.extend(listed.into_iter().flatten().cloned());
            let next = cursors.follow(answer.at("/LastEvaluatedBackupArn"), backups.len());
            match next.map_err(|reason| AdminError::endless_pagination("ListBackups", reason))? {
                Some(arn) => set(&mut body, "ExclusiveStartBackupArn", arn),
                None => return Ok(backups),
            }
        }
    }
}
