//! Read-only requests to the catalogue.

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::time::DAY_US;
use lookback_protocol::wire::backup::{BackupDescription, BackupSummary, DescribeBackupOutput, ListBackupsOutput};
use lookback_protocol::wire::continuous_backups::{
    ContinuousBackupsDescription, DescribeContinuousBackupsOutput, PointInTimeRecoveryDescription,
};
use lookback_protocol::wire::restore::RestoreSummary;
use lookback_protocol::wire::table::{DescribeTableOutput, TableDescription};
use lookback_protocol::wire::{Request, Response, Timestamp};

use super::api::{backup_not_found, table_not_found, unsupported};
use super::{Control, Origin, Table, TableState};

impl Control {
    /// Serves a read-only request.
    ///
    /// # Errors
    /// The error for the client.
    pub(super) fn describe(&self, request: &Request) -> Result<Response, ServiceError> {
        match request {
            Request::DescribeTable(input) => {
                let not_found_code = ErrorCode::ResourceNotFoundException;
                let table = self.table_by_name(&input.table_name, not_found_code)?;
                Ok(DescribeTableOutput { table: Some(table.description()) }.into())
            }
            Request::DescribeBackup(input) => {
                let arn = &input.backup_arn;
                let backup = self.backups.get(arn).ok_or_else(|| backup_not_found(arn))?;
                Ok(DescribeBackupOutput {
                    backup_description: Some(BackupDescription {
                        backup_details: Some(backup.details(arn)),
                        ..BackupDescription::default()
                    }),
                }
                .into())
            }
            Request::DescribeExport(input) => self.describe_export(&input.export_arn),
            Request::ListBackups(input) => {
                let matching = self.backups.iter().filter(|(_, backup)| {
                    let table = self.tables.get(&backup.table);
                    let table_filter = input.table_name.as_ref();
                    table_filter.is_none_or(|name| table.is_some_and(|it| it.name == *name))
                });
                let summaries = matching.map(|(arn, backup)| {
                    let details = backup.details(arn);
                    BackupSummary {
                        table_name: self.tables.get(&backup.table).map(|it| it.name.clone()),
                        backup_arn: Some(details.backup_arn),
                        backup_name: Some(details.backup_name),
                        backup_status: Some(details.backup_status),
                        backup_type: Some(details.backup_type),
                        backup_creation_date_time: Some(details.backup_creation_date_time),
                        ..BackupSummary::default()
                    }
                });
                Ok(ListBackupsOutput { backup_summaries: Some(summaries.collect()), ..ListBackupsOutput::default() }
                    .into())
            }
            Request::DescribeContinuousBackups(input) => {
                let not_found_code = ErrorCode::TableNotFoundException;
                let table = self.table_by_name(&input.table_name, not_found_code)?;
                Ok(DescribeContinuousBackupsOutput {
                    continuous_backups_description: Some(table.continuous_backups(self.timestamp_us)),
                }
                .into())
            }
            _ => Err(unsupported()),
        }
    }

    fn table_by_name(&self, name: &str, not_found_code: ErrorCode) -> Result<&Table, ServiceError> {
        let table = self.names.get(name).and_then(|id| self.tables.get(id));
        table.ok_or_else(|| table_not_found(not_found_code, name))
    }
}

impl Table {
    /// The table's description in responses.
    pub(super) fn description(&self) -> TableDescription {
        let status = match self.state {
            TableState::Creating | TableState::Loading => "CREATING",
            TableState::Active => "ACTIVE",
            TableState::Deleting | TableState::Deleted => "DELETING",
        };
        let restore_summary = self.restored.as_ref().map(|(origin, at_us)| RestoreSummary {
            source_backup_arn: match origin {
                Origin::Backup(arn) => Some(arn.clone()),
                Origin::Table(_) => None,
            },
            restore_date_time: Timestamp(*at_us),
            restore_in_progress: self.state != TableState::Active,
            ..RestoreSummary::default()
        });
        TableDescription {
            table_name: Some(self.name.clone()),
            table_status: Some(status.to_owned()),
            key_schema: Some(self.key_schema.clone()),
            attribute_definitions: Some(self.definitions.clone()),
            creation_date_time: Some(Timestamp(self.created_us)),
            restore_summary,
            ..TableDescription::default()
        }
    }

    /// The earliest and latest restorable time at `now_us`.
    pub(super) fn recovery_window_us(&self, now_us: i64) -> Option<(i64, i64)> {
        let since_us = self.recovery_since_us?;
        let oldest_us = now_us.saturating_sub(i64::from(self.recovery_days) * DAY_US);
        Some((since_us.max(oldest_us), now_us))
    }

    pub(super) fn continuous_backups(&self, now_us: i64) -> ContinuousBackupsDescription {
        let window = self.recovery_window_us(now_us);
        let status = if window.is_some() { "ENABLED" } else { "DISABLED" };
        ContinuousBackupsDescription {
            continuous_backups_status: "ENABLED".to_owned(),
            point_in_time_recovery_description: Some(PointInTimeRecoveryDescription {
                point_in_time_recovery_status: Some(status.to_owned()),
                recovery_period_in_days: window.map(|_| self.recovery_days),
                earliest_restorable_date_time: window.map(|(earliest, _)| Timestamp(earliest)),
                latest_restorable_date_time: window.map(|(_, latest)| Timestamp(latest)),
                ..PointInTimeRecoveryDescription::default()
            }),
        }
    }
}
