//! Finds other users' data on a shared service that could expire if Lookback advanced the service's clock.
//!
//! | resource | when it may lose data |
//! |---|---|
//! | a table with a time to live | at any time |
//! | a table with point-in-time recovery | when its earliest restorable time leaves the recovery period |
//! | a backup or a recovery point with an expiry time | at that time |

use serde::Deserialize;
use serde_json::{Value, json};

use crate::listing::{ListError, Listing};
use crate::retry::{self, Backoff};
use crate::{Caller, Request, Target};

/// The route at which the reference server lists each [`Scope`] in which something was created.
pub const SCOPES_PATH: &str = "/_lookback/accounts";

const DAY_S: f64 = 86_400.0;
const RECOVERY_DAYS_MAX: f64 = 35.0;
const VAULTS: Listing = Listing::of_aws_backup("ListBackupVaults", "BackupVaultList");
const POINTS: Listing = Listing::of_aws_backup("ListRecoveryPointsByBackupVault", "RecoveryPoints");

/// An account in a region.
#[derive(Deserialize)]
pub(crate) struct Scope {
    pub account: String,
    pub region: String,
}

/// Something that a move of the clock may remove.
#[derive(Clone, Debug)]
pub(super) struct Expiring {
    /// A phrase that names it.
    pub what: String,
    /// The earliest time at which it may go, in epoch seconds.
    pub at_s: f64,
}

/// Searches the account and the region of a target.
pub(super) struct Search<'a> {
    pub target: &'a dyn Target,
    /// Whether a table is not one of Lookback's runs.
    pub is_foreign: &'a (dyn Fn(&str) -> bool + Sync),
}

fn text<'v>(value: &'v Value, member: &str) -> &'v str {
    value.get(member).and_then(Value::as_str).unwrap_or_default()
}

impl Search<'_> {
    /// The tables and backups that may expire.
    ///
    /// # Errors
    /// A listing or a description fails, so there may be resources that the search cannot see.
    pub async fn of_dynamodb(&self) -> Result<Vec<Expiring>, ListError> {
        let mut found = Vec::new();
        let tables = self.list(Listing::TABLES, json!({})).await?;
        for table in tables.iter().filter_map(Value::as_str) {
            if (self.is_foreign)(table) {
                found.extend(self.of_table(table).await?);
            }
        }
        let backups = match self.list(Listing::BACKUPS, json!({ "BackupType": "ALL" })).await {
            Err(ListError::Unsupported(_)) => Vec::new(),
            backups => backups?,
        };
        let backups = backups.iter().filter(|it| (self.is_foreign)(text(it, "TableName")));
        found.extend(backups.filter_map(|backup| {
            let expiry_s = backup.get("BackupExpiryDateTime").and_then(Value::as_f64);
            let is_system = text(backup, "BackupType") == "SYSTEM";
            Some(Expiring {
                what: format!("the backup {}", text(backup, "BackupName")),
                at_s: expiry_s.or(is_system.then_some(0.0))?,
            })
        }));
        Ok(found)
    }

    /// The recovery points that will expire. Few services have AWS Backup, and they reject its requests in many ways.
    pub async fn of_aws_backup(&self) -> Vec<Expiring> {
        let mut points = Vec::new();
        for vault in self.list(VAULTS, json!({})).await.unwrap_or_default() {
            let request = json!({ "BackupVaultName": text(&vault, "BackupVaultName") });
            points.extend(self.list(POINTS, request).await.unwrap_or_default());
        }
        let table = |point| text(point, "ResourceArn").rsplit('/').next().unwrap_or_default();
        let points = points.iter().filter(|it| (self.is_foreign)(table(it)));
        Vec::from_iter(points.filter_map(|point| {
            Some(Expiring {
                what: format!("a recovery point in the vault {}", text(point, "BackupVaultName")),
                at_s: point.pointer("/CalculatedLifecycle/DeleteAt")?.as_f64()?,
            })
        }))
    }

    async fn of_table(&self, table: &str) -> Result<Option<Expiring>, ListError> {
        let expiry = self.describe("DescribeTimeToLive", table).await?;
        let status = expiry.pointer("/TimeToLiveDescription/TimeToLiveStatus");
        if status.is_some_and(|it| it != "DISABLED") {
            let what = format!("the items of the table {table}");
            return Ok(Some(Expiring { what, at_s: 0.0 }));
        }
        let backups = self.describe("DescribeContinuousBackups", table).await?;
        let recovery = backups.pointer("/ContinuousBackupsDescription/PointInTimeRecoveryDescription");
        let recovery = recovery.filter(|it| text(it, "PointInTimeRecoveryStatus") == "ENABLED");
        Ok(recovery.map(|recovery| {
            let number = |member| recovery.get(member).and_then(Value::as_f64);
            let period_s = number("RecoveryPeriodInDays").unwrap_or(RECOVERY_DAYS_MAX) * DAY_S;
            Expiring {
                what: format!("the history of the table {table}"),
                at_s: number("EarliestRestorableDateTime").unwrap_or_default() + period_s,
            }
        }))
    }

    async fn list(&self, listing: Listing, request: Value) -> Result<Vec<Value>, ListError> {
        let backoff = Backoff::default();
        listing.read(self.target, Caller::Own, request, &backoff).await
    }

    /// `null` if the service lacks the feature, or the table is not there.
    async fn describe(&self, operation: &'static str, table: &str) -> Result<Value, ListError> {
        let request = Request::of(operation, &json!({ "TableName": table }));
        let answer = retry::call(self.target, &request).await?;
        let is_absent = answer.error().is_some_and(|it| it.ends_with("NotFoundException"));
        match answer.is_ok() {
            true => Ok(answer.json.unwrap_or_default()),
            false if is_absent || answer.not_implemented().is_some() => Ok(Value::Null),
            false => Err(ListError::Rejected(operation, Box::new(answer))),
        }
    }
}
