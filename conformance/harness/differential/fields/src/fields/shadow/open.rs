//! Says which fields are *open*: DynamoDB allows several values after some changes, so the reference model cannot
//! predict them, and they are not compared. For example, a backup that is taken a minute after UpdateTable may record
//! the old or the new billing mode.

use lookback_client::Operation::{
    DeleteTable, DescribeContinuousBackups, RestoreTableToPointInTime, UpdateContinuousBackups, UpdateTable,
    UpdateTimeToLive,
};
use lookback_client::{Input, Request};
use lookback_findings::margins::LAG_WAIT_S;
use serde_json::{Value, json};

use super::Shadow;
use crate::fields::description::source_table;

/// What a SYSTEM backup may or may not record (SYSTEM-BACKUP-011), and what a restore to a time before an update may
/// take from either time (PITR-RESTORE-021, RESTORED-SETTINGS-005).
pub(super) const SHAPE: [&str; 9] = [
    "SourceTableFeatureDetails",
    "AttributeDefinitions",
    "GlobalSecondaryIndexes",
    "LocalSecondaryIndexes",
    "BillingMode",
    "BillingModeSummary",
    "ProvisionedThroughput",
    "OnDemandThroughput",
    "SSEDescription",
];

/// How long a backup may record a table's former settings: "minutes" (BACKUP-CREATE-019).
pub(super) const SETTINGS_LAG_S: f64 = 600.0;

/// How long before its instant a restore may already take the settings of a later update.
const RESTORE_MARGIN_S: f64 = 60.0;

const RECOVERY_PERIOD: &str = "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/RecoveryPeriodInDays";
const DEFAULT_PERIOD_DAYS: u8 = 35;

impl Shadow {
    /// Notes which fields a change makes open in later responses, and returns those that are open in its own response.
    pub(super) async fn note_change(&mut self, request: &Request, sent_s: f64) -> Vec<&'static str> {
        let (operation, input) = (request.operation, request.input());
        let table = source_table(input).unwrap_or_default().to_owned();
        let mut open = self.open_fields(input);
        if matches!(operation, UpdateTable | DeleteTable) {
            // A restored table may keep its summary when it is ACTIVE (RESTORE-004).
            open.push("RestoreSummary");
            self.copies.remove(&table);
        }
        match operation {
            UpdateTable => {
                self.reconfigured_s.insert(table.clone(), sent_s);
                self.updated_s.insert(table, sent_s);
            }
            UpdateTimeToLive => {
                self.writes.has_expiry = true;
                self.reconfigured_s.insert(table, sent_s);
            }
            DeleteTable => {
                self.note_period(&table).await;
                self.memory.lengthened.remove(&table);
                self.open_windows.remove(&table);
            }
            UpdateContinuousBackups => self.note_window(table, input).await,
            RestoreTableToPointInTime if self.was_updated_since(&table, input, sent_s) => {
                open.extend(SHAPE);
            }
            _ => {}
        }
        open
    }

    /// Tracks a table's recovery period. If recovery is enabled again without a period, a shorter earlier period may or
    /// may not be kept (PITR-CFG-013), so the period becomes open.
    async fn note_window(&mut self, table: String, input: &Input) {
        let request = json!({ "TableName": table });
        let current = self.ask(DescribeContinuousBackups, &request).await;
        let days = current.as_ref().and_then(|it| it.pointer(RECOVERY_PERIOD));
        let has_own_period = days.is_some_and(|it| *it != DEFAULT_PERIOD_DAYS);
        if let Some(days) = days.and_then(Value::as_f64)
            && input.recovery_period_days > Some(days)
        {
            self.memory.lengthened.insert(table.clone());
        }
        if !input.enables_recovery {
            self.memory.lengthened.remove(&table);
            self.open_windows.remove(&table);
        } else if has_own_period && input.recovery_period_days.is_none() {
            self.open_windows.insert(table);
        }
    }

    /// Whether a table may have been updated after the instant of the restore with this input.
    fn was_updated_since(&self, table: &str, input: &Input, sent_s: f64) -> bool {
        let instant_s = input.time_s.unwrap_or(sent_s - LAG_WAIT_S);
        let from_s = instant_s - self.memory.latency_s - RESTORE_MARGIN_S;
        self.updated_s.get(table).is_some_and(|it| *it >= from_s)
    }

    /// The open fields when a request describes or restores a backup whose recorded settings are uncertain.
    pub(in crate::fields) fn open_fields(&self, input: &Input) -> Vec<&'static str> {
        let backup = input.backup_arn.as_ref().and_then(|it| self.memory.arns.get(it));
        let has_open_settings = |it: &String| self.system_backups.contains(it) || self.early_backups.contains(it);
        match backup.is_some_and(has_open_settings) {
            true => SHAPE.into(),
            false => Vec::new(),
        }
    }
}
