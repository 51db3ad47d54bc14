//! Looks at what the service has kept. A fault does its damage quietly, and the program may never come back to what it
//! has damaged.
//!
//! Most of these calls only go into the history, where the checker judges them.

use lookback_protocol::error::ErrorCode::BackupNotFoundException;
use lookback_protocol::wire::{Operation, Response};
use lookback_traffic::recovery::Id;
use serde_json::json;

use super::backups::wait_until_restorable;
use super::client::{Client, body_of, string_at};
use super::coverage::CoveragePoint;
use super::tables::Table;

/// The chance that an audit also restores a table to a time before the fault.
const RESTORE_PER_MILLE: u32 = 500;

impl Client {
    fn live_tables(&self) -> Vec<(Id, Table)> {
        let state = self.state();
        let live = state.tables.iter().filter(|(_, table)| !table.is_deleted);
        live.map(|(id, table)| (*id, table.clone())).collect()
    }

    /// If a fault has struck the service since the last audit: reads the table that was changed last, and one other.
    pub async fn audit_after_fault(&self) -> Option<()> {
        let fault_us = self.driver.context.injector.unaudited_us.take()?;
        let mut tables = self.live_tables();
        tables.sort_by_key(|(_, table)| table.changed_us);
        let (id, table) = tables.pop()?;
        self.audit_table(&table).await?;
        if let Some((_, other)) = self.rng.pick(&tables) {
            self.audit_table(other).await?;
        }
        if table.has_recovery && self.rng.chance(RESTORE_PER_MILLE) {
            // Only the state before a later write shows whether the history has survived.
            let times_us = [&table.before_writes_us[..], &[fault_us]].concat();
            let at_us = *self.rng.pick(&times_us)?;
            let client = Client::new(&self.driver);
            self.driver.spawn(async move {
                wait_until_restorable(at_us).await;
                let table = client.table(id).filter(|it| !it.is_deleted)?;
                let point = CoveragePoint::RestoredToBeforeFault;
                client.probe_time(&table, at_us, point).await
            });
        }
        Some(())
    }

    async fn audit_table(&self, table: &Table) -> Option<()> {
        self.scan(&table.name).await?;
        self.describe_recovery(table).await?;
        self.check_settings(table).await
    }

    /// After a run with faults: reads all tables and exports, and waits for the work that unanswered calls may have
    /// started.
    pub async fn audit_everything(&self) -> Option<()> {
        for (_, table) in self.live_tables() {
            self.audit_table(&table).await;
        }
        let exports = Vec::from_iter(self.state().exports.keys().copied());
        for id in exports {
            self.read_export_again(id).await;
        }
        self.check_listed_statuses(Operation::ListExports, ["ExportSummaries", "/ExportArn", "/ExportStatus"]).await;
        self.check_listed_statuses(Operation::ListImports, ["ImportSummaryList", "/ImportArn", "/ImportStatus"]).await;
        let names = self.list_tables().await?;
        let doubtful = std::mem::take(&mut self.state().doubtful_tables);
        for name in doubtful.iter().filter(|it| names.contains(it)) {
            self.wait_until_active(name).await?;
            self.count(CoveragePoint::UnansweredRestoreEnds);
        }
        for page in self.list_backups(None).await? {
            let Response::ListBackups(page) = page else {
                continue;
            };
            let summaries = page.backup_summaries.iter().flatten();
            for backup in summaries.filter(|it| it.backup_status.as_deref() == Some("CREATING")) {
                let input = json!({ "BackupArn": backup.backup_arn });
                self.wait_until_backup_is_built(&input, &[BackupNotFoundException]).await?;
            }
        }
        Some(())
    }

    /// Each export or import has to be listed with the status with which it has ended. `fields` are those of the list,
    /// and of the ARN and the status in an entry.
    async fn check_listed_statuses(&self, operation: Operation, fields: [&str; 3]) -> Option<()> {
        let [list, arn_pointer, status_pointer] = fields;
        for page in self.fetch_all_pages(operation, json!({}), ("NextToken", "NextToken")).await? {
            for entry in body_of(&page)?.get(list)?.as_array()? {
                let (arn, listed) = (string_at(entry, arn_pointer)?, string_at(entry, status_pointer)?);
                let Some(ended) = self.state().final_statuses.get(arn).cloned() else {
                    continue;
                };
                let sides = [format!("{ended}, as it was described"), format!("{listed} from {}", operation.name())];
                let promise = "a listing contradicts the final status of a job (LIFECYCLE-007)";
                self.ensure(listed == ended, promise, arn, sides.each_ref().map(String::as_str))?;
            }
        }
        Some(())
    }

    pub async fn list_tables(&self) -> Option<Vec<String>> {
        let cursor = ("LastEvaluatedTableName", "ExclusiveStartTableName");
        let pages = self.fetch_all_pages(Operation::ListTables, json!({}), cursor);
        let names = pages.await?.into_iter().filter_map(|page| match page {
            Response::ListTables(page) => page.table_names,
            _ => None,
        });
        Some(names.flatten().collect())
    }
}
