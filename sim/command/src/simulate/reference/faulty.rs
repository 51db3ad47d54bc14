//! Implements the planted bugs as a layer in front of the model, so that the model itself contains no faulty code.

use std::collections::BTreeMap;

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::time::{DAY_US, HOUR_US, SECOND_US};
use lookback_protocol::wire::backup::{BackupSummary, DescribeBackupOutput};
use lookback_protocol::wire::{Operation, Request, Response, WireValue};
use lookback_reference::{Caller, Service};
use lookback_sim::time::now_us;
use serde_json::{Map, Value, json};

use super::altered::apply_altered;
use super::{ReferenceBug as Bug, caller};

/// How much too early or too late a SYSTEM backup expires.
const EXPIRY_ERROR_US: i64 = 10 * SECOND_US;

/// Forwards requests to the model, and alters requests or responses to simulate one bug.
pub struct FaultyProxy {
    bug: Bug,
    backups_by_arn: BTreeMap<String, Backup>,
    /// The recovery period that was last set, by the table's name. A deletion moves it to `deleted_periods_us`.
    periods_us: BTreeMap<String, i64>,
    /// The recovery periods of deleted tables, by their id.
    deleted_periods_us: BTreeMap<String, i64>,
    /// By table: the time of each write, and the items just before it.
    snapshots: BTreeMap<String, Vec<(i64, Vec<Value>)>>,
    /// By restored table: the wrong items that replace its contents before its first scan.
    replacements: BTreeMap<String, Vec<Value>>,
    /// The times of the calls that the faulty rate limiter counts.
    rate_limited_calls_us: Vec<i64>,
    /// When the restores began that the faulty quota counts.
    restores_elsewhere_us: Vec<i64>,
    /// Throttled CreateBackup requests, which are executed anyway before the next ListBackups.
    deferred: Vec<Request>,
    /// For each table with a time to live, by the key `pk`: the first expiry time of each item, in seconds.
    first_expiries_s: BTreeMap<String, BTreeMap<String, i64>>,
}

#[derive(Default)]
struct Backup {
    table: String,
    created_us: i64,
    /// Set for SYSTEM backups, and `None` for on-demand ones.
    expires_us: Option<i64>,
    /// The recovery period of a SYSTEM backup's table.
    period_us: Option<i64>,
    table_deleted: bool,
    is_of_backfilling_table: bool,
    restore_count: u32,
    /// The last DescribeBackup response, which `ExpiresLate` repeats after the backup has expired.
    description: Option<DescribeBackupOutput>,
}

impl FaultyProxy {
    pub fn new(bug: Bug) -> Self {
        Self {
            bug,
            backups_by_arn: BTreeMap::new(),
            periods_us: BTreeMap::new(),
            deleted_periods_us: BTreeMap::new(),
            snapshots: BTreeMap::new(),
            replacements: BTreeMap::new(),
            rate_limited_calls_us: Vec::new(),
            restores_elsewhere_us: Vec::new(),
            deferred: Vec::new(),
            first_expiries_s: BTreeMap::new(),
        }
    }

    pub fn apply(
        &mut self,
        service: &mut Service,
        request: Request,
    ) -> Result<Response, ServiceError> {
        if let Some(result) = self.intercept(&request) {
            return result;
        }
        self.before_request(service, &request);
        let mut result = apply_altered(self.bug, service, request.clone());
        match &mut result {
            Ok(response) => self.track_and_falsify(service, &request, response),
            Err(error) if error.code == ErrorCode::ThrottlingException => {
                match (self.bug, request.operation()) {
                    (Bug::ThrottleSticks, Operation::DescribeContinuousBackups) => {
                        self.rate_limited_calls_us.push(now_us())
                    }
                    (Bug::ThrottledCreateApplied, Operation::CreateBackup) => {
                        self.deferred.push(request)
                    }
                    _ => {}
                }
            }
            Err(_) => {}
        }
        result
    }

    /// Handles a request of another region or account.
    pub fn apply_elsewhere(
        &mut self,
        service: &mut Service,
        caller: &Caller,
        request: Request,
    ) -> Result<Response, ServiceError> {
        let is_counted = self.bug == Bug::FinishedRestoreCounts
            && request.operation() == Operation::RestoreTableToPointInTime;
        let restores_us = self.restores_elsewhere_us.iter();
        if is_counted && restores_us.filter(|it| now_us() - **it < HOUR_US).count() >= 50 {
            let code = ErrorCode::LimitExceededException;
            return Err(ServiceError::new(code, "Subscriber limit exceeded"));
        }
        let response = service.apply(now_us(), caller, request)?;
        self.restores_elsewhere_us.extend(is_counted.then(now_us));
        Ok(response)
    }

    /// The faulty response to a request, if the bug responds without calling the model.
    fn intercept(&mut self, request: &Request) -> Option<Result<Response, ServiceError>> {
        let error = |code, message| Some(Err(ServiceError::new(code, message)));
        let throttled = || error(ErrorCode::ThrottlingException, "Rate exceeded");
        let not_found = || error(ErrorCode::BackupNotFoundException, "Backup not found");
        match (self.bug, request) {
            (Bug::LimitTooLow, Request::ListBackups(_)) => {
                self.rate_limited_calls_us
                    .retain(|at_us| now_us() - at_us < SECOND_US);
                self.rate_limited_calls_us.push(now_us());
                throttled().filter(|_| self.rate_limited_calls_us.len() > 4)
            }
            (Bug::ThrottleSticks, Request::DescribeContinuousBackups(_)) => {
                let since_us = now_us() - self.rate_limited_calls_us.last()?;
                throttled().filter(|_| since_us < 3 * SECOND_US)
            }
            (Bug::ExpiresLate, Request::DescribeBackup(input)) => {
                let backup = self.backups_by_arn.get(&input.backup_arn)?;
                let overdue = (0..EXPIRY_ERROR_US).contains(&(now_us() - backup.expires_us?));
                overdue.then_some(Ok(backup.description.clone()?.into()))
            }
            (_, Request::DescribeBackup(input)) if self.hides(&input.backup_arn) => not_found(),
            (_, Request::RestoreTableFromBackup(input)) if self.hides(&input.backup_arn) => {
                not_found()
            }
            _ => None,
        }
    }

    /// Whether the bug makes this backup appear not to exist.
    fn hides(&self, arn: &str) -> bool {
        self.backups_by_arn
            .get(arn)
            .is_some_and(|backup| match (self.bug, backup.expires_us) {
                (Bug::ExpiresEarly, Some(expires_us)) => now_us() > expires_us - EXPIRY_ERROR_US,
                (Bug::ExpiresUnannounced, Some(_)) => backup
                    .period_us
                    .is_some_and(|it| now_us() > backup.created_us + it),
                (Bug::BackupsDeletedWithTable, None) => backup.table_deleted,
                _ => false,
            })
    }

    /// Applies the bug's side effects before a request reaches the model.
    fn before_request(&mut self, service: &mut Service, request: &Request) {
        match request {
            _ if self.bug == Bug::RenewalIgnored => self.delete_at_first_expiry(service, request),
            Request::Scan(scan) => {
                if let Some(items) = self.replacements.remove(&scan.table_name) {
                    replace_items(service, &scan.table_name, items);
                }
            }
            Request::ListBackups(_) => {
                self.deferred
                    .retain(|request| service.apply(now_us(), &caller(), request.clone()).is_err());
            }
            _ if matches!(
                self.bug,
                Bug::BackupTooOld
                    | Bug::BackupTooNew
                    | Bug::SystemBackupTooOld
                    | Bug::RestoresDiffer
            ) =>
            {
                for table in changed_tables(request) {
                    let snapshots = self.snapshots.entry(table.clone()).or_default();
                    snapshots.push((now_us(), scan(service, table)));
                }
            }
            _ => {}
        }
    }

    /// A reaper that notes when an item is due, and does not look at the item again.
    fn delete_at_first_expiry(&mut self, service: &mut Service, request: &Request) {
        match request {
            Request::UpdateTimeToLive(input) => {
                self.first_expiries_s
                    .entry(input.table_name.clone())
                    .or_default();
            }
            Request::PutItem(input) => {
                if let Some(expiries_s) = self.first_expiries_s.get_mut(&input.table_name)
                    && let Some(WireValue::S(key)) = input.item.get("pk")
                    && let Some(WireValue::N(at_s)) = input.item.get("expires_s")
                    && let Ok(at_s) = at_s.parse()
                {
                    expiries_s.entry(key.clone()).or_insert(at_s);
                }
            }
            Request::Scan(input) => {
                let expiries_s = self
                    .first_expiries_s
                    .get(&input.table_name)
                    .into_iter()
                    .flatten();
                for (key, _) in expiries_s.filter(|(_, at_s)| **at_s < now_us() / SECOND_US) {
                    let item =
                        json!({ "TableName": input.table_name, "Key": { "pk": { "S": key } } });
                    call(service, "DeleteItem", &item, "");
                }
            }
            _ => {}
        }
    }

    /// Tracks the backups in a response, and falsifies it.
    fn track_and_falsify(
        &mut self,
        service: &mut Service,
        request: &Request,
        response: &mut Response,
    ) {
        match (request, response) {
            (Request::CreateBackup(input), Response::CreateBackup(output)) => {
                if let Some(details) = &output.backup_details {
                    let indexes = described(service, &input.table_name, "GlobalSecondaryIndexes");
                    let backup = Backup {
                        is_of_backfilling_table: indexes
                            .iter()
                            .any(|it| it.get("IndexStatus") == Some(&json!("CREATING"))),
                        table: input.table_name.clone(),
                        created_us: now_us(),
                        ..Backup::default()
                    };
                    self.backups_by_arn
                        .insert(details.backup_arn.clone(), backup);
                }
            }
            (_, Response::ListBackups(output)) => {
                let summaries = output.backup_summaries.get_or_insert_default();
                summaries.retain_mut(|summary| self.falsify_listed_backup(summary));
            }
            (Request::DescribeBackup(input), Response::DescribeBackup(output)) => {
                if let Some(backup) = self.backups_by_arn.get_mut(&input.backup_arn) {
                    backup.description = Some(DescribeBackupOutput::clone(output));
                }
            }
            (Request::UpdateContinuousBackups(input), _) => {
                let recovery = &input.point_in_time_recovery_specification;
                if let Some(days) = recovery.recovery_period_in_days {
                    self.periods_us
                        .insert(input.table_name.clone(), i64::from(days) * DAY_US);
                }
            }
            (Request::DeleteTable(input), Response::DeleteTable(output)) => {
                let table_id = output
                    .table_description
                    .as_ref()
                    .and_then(|it| it.table_id.clone());
                let period_us = self.periods_us.remove(&input.table_name);
                self.deleted_periods_us.extend(table_id.zip(period_us));
                for backup in self.backups_by_arn.values_mut() {
                    backup.table_deleted |= backup.table == input.table_name;
                }
            }
            (Request::RestoreTableFromBackup(input), _) => {
                if let Some(backup) = self.backups_by_arn.get_mut(&input.backup_arn) {
                    backup.restore_count += 1;
                }
                if let Some(items) = self.wrong_items(&input.backup_arn) {
                    self.replacements
                        .insert(input.target_table_name.clone(), items);
                }
            }
            _ => {}
        }
    }

    /// Tracks a listed SYSTEM backup and falsifies its summary. Returns whether the backup stays in the listing.
    fn falsify_listed_backup(&mut self, summary: &mut BackupSummary) -> bool {
        let arn = summary.backup_arn.clone().unwrap_or_default();
        if let (Some(created), Some(expires)) = (
            summary.backup_creation_date_time,
            &mut summary.backup_expiry_date_time,
        ) {
            let table_id = summary.table_id.as_deref().unwrap_or_default();
            let period_us = self.deleted_periods_us.get(table_id).copied();
            self.backups_by_arn.entry(arn.clone()).or_insert(Backup {
                table: summary.table_name.clone().unwrap_or_default(),
                created_us: created.0,
                expires_us: Some(expires.0),
                period_us,
                ..Backup::default()
            });
            match self.bug {
                Bug::WrongExpiryTime => expires.0 -= DAY_US,
                Bug::HalfPeriodReported if period_us.is_some_and(|it| it < 35 * DAY_US) => {
                    expires.0 = i64::midpoint(created.0, expires.0);
                }
                _ => {}
            }
        }
        !self.hides(&arn)
    }

    /// The items that a restore of this backup returns instead of the right ones.
    fn wrong_items(&self, arn: &str) -> Option<Vec<Value>> {
        let backup = self.backups_by_arn.get(arn)?;
        let shift_s = match (self.bug, backup.expires_us) {
            (Bug::BackupTooOld, None) => -62,
            (Bug::BackupTooNew, None) => 62,
            (Bug::SystemBackupTooOld, Some(_)) => -2,
            (Bug::RestoresDiffer, None) if backup.restore_count == 2 => -30,
            (Bug::BackupsEmptiedWithTable, None) => return backup.table_deleted.then(Vec::new),
            (Bug::BackupDuringBackfillEmpty, None) => {
                return backup.is_of_backfilling_table.then(Vec::new);
            }
            _ => return None,
        };
        let mut snapshots = self.snapshots.get(&backup.table)?.iter();
        let (_, items) =
            snapshots.find(|(at_us, _)| *at_us > backup.created_us + shift_s * SECOND_US)?;
        Some(items.clone())
    }
}

fn changed_tables(request: &Request) -> Vec<&String> {
    match request {
        Request::PutItem(input) => vec![&input.table_name],
        Request::UpdateItem(input) => vec![&input.table_name],
        Request::DeleteItem(input) => vec![&input.table_name],
        Request::DeleteTable(input) => vec![&input.table_name],
        Request::BatchWriteItem(input) => input.request_items.keys().collect(),
        Request::TransactWriteItems(input) => {
            let tables = input.transact_items.iter().flat_map(|item| {
                [
                    item.put.as_ref().map(|it| &it.table_name),
                    item.update.as_ref().map(|it| &it.table_name),
                    item.delete.as_ref().map(|it| &it.table_name),
                ]
            });
            tables.flatten().collect()
        }
        _ => Vec::new(),
    }
}

/// Calls the model, and returns the array at `pointer` in its response.
pub(super) fn call(
    service: &mut Service,
    operation: &str,
    input: &Value,
    pointer: &str,
) -> Vec<Value> {
    let target = format!("DynamoDB_20120810.{operation}");
    let answer = service.answer(
        now_us(),
        &caller(),
        Some(&target),
        input.to_string().as_bytes(),
    );
    let mut output: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
    let array = output.pointer_mut(pointer).and_then(Value::as_array_mut);
    array.map(std::mem::take).unwrap_or_default()
}

fn scan(service: &mut Service, table: &str) -> Vec<Value> {
    call(
        service,
        "Scan",
        &json!({"TableName": table, "ConsistentRead": true}),
        "/Items",
    )
}

/// The list `member` of a table's description.
fn described(service: &mut Service, table: &str, member: &str) -> Vec<Value> {
    let (input, pointer) = (json!({ "TableName": table }), format!("/Table/{member}"));
    call(service, "DescribeTable", &input, &pointer)
}

fn replace_items(service: &mut Service, table: &str, items: Vec<Value>) {
    let schema = described(service, table, "KeySchema");
    for item in scan(service, table) {
        let names = schema
            .iter()
            .filter_map(|key| key.get("AttributeName")?.as_str());
        let key: Map<_, _> = names
            .filter_map(|name| Some((name.to_owned(), item.get(name)?.clone())))
            .collect();
        call(
            service,
            "DeleteItem",
            &json!({"TableName": table, "Key": key}),
            "",
        );
    }
    for item in items {
        call(
            service,
            "PutItem",
            &json!({"TableName": table, "Item": item}),
            "",
        );
    }
}
