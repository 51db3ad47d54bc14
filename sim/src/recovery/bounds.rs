//! The promises that no history decides: invalid requests are rejected, quotas hold, and slow background work ends.
//!
//! They are checked after the program, on a table in another region, without faults and without a record.

use lookback_protocol::error::ErrorCode;
use lookback_protocol::time::{DAY_US, HOUR_US, MILLISECOND_US, MINUTE_US, SECOND_US};
use lookback_protocol::wire::Operation;
use lookback_traffic::recovery::Place;
use serde_json::{Value, json};

use super::client::{Client, body_of, epoch_seconds, merged, string_at};
use super::exports::BUCKET;
use crate::runtime::{Sleep, now_us, sleep_us};

pub(super) const TABLE: &str = "bounds";
/// RESTORE-028.
const CONCURRENT_RESTORES_MAX: usize = 50;
/// How many restores beyond the quota are started as others end.
const FURTHER_RESTORES: usize = 5;

fn index() -> Value {
    json!({
        "IndexName": "by-group",
        "KeySchema": [{ "AttributeName": "group", "KeyType": "HASH" }],
        "Projection": { "ProjectionType": "KEYS_ONLY" },
    })
}

pub(super) fn restore_input(target: &str) -> Value {
    json!({ "SourceTableName": TABLE, "TargetTableName": target, "UseLatestRestorableTime": true })
}

pub(super) fn outcome_name(error: Option<ErrorCode>) -> &'static str {
    error.map_or("a success", ErrorCode::name)
}

impl Client {
    pub async fn check_bounds(&self) -> Option<()> {
        let attributes = ["pk", "group"].map(|it| json!({ "AttributeName": it, "AttributeType": "S" }));
        let definition = json!({
            "AttributeDefinitions": attributes,
            "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
            "GlobalSecondaryIndexes": [index()],
            "BillingMode": "PAY_PER_REQUEST",
        });
        let recovery = json!({ "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true } });
        let ttl = json!({ "TimeToLiveSpecification": { "Enabled": true, "AttributeName": "expires_s" } });
        let expiry = json!({ "N": (now_us() / SECOND_US).to_string() });
        for (operation, members) in [
            (Operation::CreateTable, definition),
            (Operation::UpdateContinuousBackups, recovery),
            (Operation::UpdateTimeToLive, ttl),
            (Operation::PutItem, json!({ "Item": { "pk": { "S": "kept" }, "group": { "S": "a" } } })),
            (Operation::PutItem, json!({ "Item": { "pk": { "S": "expired" }, "expires_s": expiry } })),
        ] {
            self.accepted(operation, &merged(json!({ "TableName": TABLE }), members))?;
            sleep_us(HOUR_US).await;
        }
        // Two days for the deletion (TTL-006), then six hours for the statistics (TABLE-019), to a whole second.
        Sleep::until((now_us() + 2 * DAY_US + 6 * HOUR_US) / SECOND_US * SECOND_US).await;
        let arn = self.check_background_work()?;
        self.check_request_validation(&arn)?;
        self.check_restore_quota().await?;
        // The restores end meanwhile.
        sleep_us(2 * HOUR_US).await;
        self.check_lifetimes(&arn).await
    }

    pub(super) fn outcome(&self, operation: Operation, input: &Value) -> Option<Result<Value, ErrorCode>> {
        match self.call_elsewhere(Place::OtherRegion, self.request(operation, input)?)? {
            Ok(response) => body_of(&response).map(Ok),
            Err(error) => Some(Err(error.code)),
        }
    }

    pub(super) fn accepted(&self, operation: Operation, input: &Value) -> Option<Value> {
        let outcome = self.outcome(operation, input)?;
        outcome.map_or_else(|code| self.reject(operation, &code.name()), Some)
    }

    /// Returns the table's ARN.
    fn check_background_work(&self) -> Option<String> {
        let input = json!({ "TableName": TABLE });
        let count = self.accepted(Operation::Scan, &input)?.get("Count").cloned();
        let message = "two days after an expiry, a table has other than its unexpired items (TTL-006)";
        let got = format!("a Scan with the Count {}", json!(count));
        self.ensure(count == Some(json!(1)), message, TABLE, ["1 of its 2 items", &got])?;
        let body = self.accepted(Operation::DescribeTable, &input)?;
        // The table and its index both hold the two keys of one item.
        let key_bytes = ["pk", "kept", "group", "a"].concat().len() as u64;
        for (owner, size) in [("/Table", "TableSizeBytes"), ("/Table/GlobalSecondaryIndexes/0", "IndexSizeBytes")] {
            let number = |member| body.pointer(&format!("{owner}/{member}"))?.as_u64();
            let is_right = number("ItemCount") == Some(1) && number(size) >= Some(key_bytes);
            let message = "a count or size is wrong six hours after the last change (TABLE-019)";
            let expected = format!("ItemCount 1, and {size} of at least {key_bytes}");
            let got = format!("ItemCount {} and {size} {}", json!(number("ItemCount")), json!(number(size)));
            self.ensure(is_right, message, TABLE, [&expected, &got])?;
        }
        let arn = string_at(&body, "/Table/TableArn").map(str::to_owned);
        self.required(arn, "TableArn")
    }

    fn check_request_validation(&self, arn: &str) -> Option<()> {
        let export = |members: Value| {
            let input = merged(json!({ "TableArn": arn, "S3Bucket": BUCKET }), members);
            (Operation::ExportTableToPointInTime, input)
        };
        // The period ends at the very instant of the request (EXPORT-INCR-004).
        let (operation, input) = export(json!({
            "ExportType": "INCREMENTAL_EXPORT",
            "IncrementalExportSpecification": { "ExportFromTime": epoch_seconds(now_us() - HOUR_US) },
        }));
        self.accepted(operation, &input)?;
        let same_index_twice = json!({ "GlobalSecondaryIndexOverride": [index(), index()] });
        for (subject, (operation, input)) in [
            ("a KMS key without KMS (VALIDATION-021)", export(json!({ "S3SseKmsKeyId": "alias/a" }))),
            (
                "a malformed KMS key (VALIDATION-021)",
                export(json!({ "S3SseAlgorithm": "KMS", "S3SseKmsKeyId": "not a key" })),
            ),
            (
                "a restore with two indexes of one name",
                (Operation::RestoreTableToPointInTime, merged(restore_input("invalid"), same_index_twice)),
            ),
        ] {
            let error = self.outcome(operation, &input)?.err();
            self.ensure(
                error == Some(ErrorCode::ValidationException),
                "an invalid request is not rejected as such",
                TABLE,
                [&format!("ValidationException for {subject}"), outcome_name(error)],
            )?;
        }
        Some(())
    }

    /// Asks for more restores than the quota. Each must be accepted exactly if fewer than that many tables are
    /// CREATING.
    async fn check_restore_quota(&self) -> Option<()> {
        let is_creating = |target: &String| {
            let body = self.outcome(Operation::DescribeTable, &json!({ "TableName": target }));
            matches!(body, Some(Ok(it)) if string_at(&it, "/Table/TableStatus") == Some("CREATING"))
        };
        let (mut running, deadline_us) = (Vec::new(), now_us() + 2 * HOUR_US);
        for number in 0..CONCURRENT_RESTORES_MAX + FURTHER_RESTORES {
            let target = format!("{TABLE}-{number}");
            loop {
                if running.len() == CONCURRENT_RESTORES_MAX {
                    running.retain(is_creating);
                }
                let is_full = running.len() == CONCURRENT_RESTORES_MAX;
                let input = restore_input(&target);
                let error = self.outcome(Operation::RestoreTableToPointInTime, &input)?.err();
                let message = match is_full {
                    true => "more than 50 restores run at once (RESTORE-028)",
                    false => "a restore is rejected while fewer than 50 run (RESTORE-028)",
                };
                let expected = is_full.then_some(ErrorCode::LimitExceededException);
                let wanted = format!(
                    "{} of RestoreTableToPointInTime, while at most {} restores are running",
                    outcome_name(expected),
                    running.len()
                );
                self.ensure(error == expected, message, TABLE, [&wanted, outcome_name(error)])?;
                if !is_full {
                    break;
                }
                let sides = ["an ACTIVE table within two hours", "50 tables that are still CREATING"];
                self.ensure(now_us() < deadline_us, "no restore ends", TABLE, sides)?;
                sleep_us(MINUTE_US).await;
            }
            running.push(target);
            // Slower than any rate limit of restores.
            sleep_us(110 * MILLISECOND_US).await;
        }
        Some(())
    }
}
