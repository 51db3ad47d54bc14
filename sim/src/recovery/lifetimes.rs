//! What ends by itself: tokens, the pause between changes of time to live, stale sizes, and the records of exports and
//! imports.
//!
//! These checks continue those of [`super::bounds`], on its table.

use lookback_protocol::error::ErrorCode;
use lookback_protocol::time::{DAY_US, HOUR_US, MINUTE_US};
use lookback_protocol::wire::Operation;
use serde_json::{Value, json};

use super::bounds::{TABLE, outcome_name, restore_input};
use super::client::{Client, string_at};
use super::exports::BUCKET;
use crate::runtime::sleep_us;

impl Client {
    pub(super) async fn check_lifetimes(&self, table_arn: &str) -> Option<()> {
        self.check_transaction_token().await?;
        self.check_pause_of_expiry().await?;
        self.check_sizes_of_copies().await?;
        self.check_records_of_transfers(table_arn).await
    }

    /// The text at `pointer` in the response to a valid request.
    fn accepted_text(&self, operation: Operation, input: &Value, pointer: &str) -> Option<String> {
        let body = self.accepted(operation, input)?;
        let text = string_at(&body, pointer).map(str::to_owned);
        self.required(text, pointer)
    }

    async fn check_transaction_token(&self) -> Option<()> {
        let key = json!({ "pk": { "S": "kept" } });
        let update = json!({
            "TableName": TABLE, "Key": key, "UpdateExpression": "ADD n :one", "ExpressionAttributeValues": { ":one": { "N": "1" } },
        });
        let write = json!({ "TransactItems": [{ "Update": update }], "ClientRequestToken": "once" });
        let read = json!({ "TableName": TABLE, "Key": key, "ConsistentRead": true });
        // The last pause is long enough whether or not a repetition renews the token.
        for (pause_minutes, expected) in [(0, "1"), (9, "1"), (11, "2")] {
            sleep_us(pause_minutes * MINUTE_US).await;
            self.accepted(Operation::TransactWriteItems, &write)?;
            let count = self.accepted_text(Operation::GetItem, &read, "/Item/n/N")?;
            let message = "the token of a transaction does not last ten minutes (ITEM-019)";
            let wanted = format!("the counter {expected} after a repetition {pause_minutes} minutes later");
            self.ensure(count == expected, message, TABLE, [&wanted, &format!("the counter {count}")])?;
        }
        Some(())
    }

    async fn check_pause_of_expiry(&self) -> Option<()> {
        for (pause_minutes, is_enabled, is_due) in [(0, false, true), (30, true, false), (31, true, true)] {
            sleep_us(pause_minutes * MINUTE_US).await;
            let setting = json!({ "Enabled": is_enabled, "AttributeName": "expires_s" });
            let input = json!({ "TableName": TABLE, "TimeToLiveSpecification": setting });
            let error = self.outcome(Operation::UpdateTimeToLive, &input)?.err();
            let message = "time to live is not locked for half an hour to an hour after a change (TTL-004)";
            let expected = match is_due {
                true => "a success, over an hour after the last change",
                false => "an error, half an hour after the last change",
            };
            self.ensure(error.is_none() == is_due, message, TABLE, [expected, outcome_name(error)])?;
        }
        Some(())
    }

    async fn check_sizes_of_copies(&self) -> Option<()> {
        let input = json!({ "TableName": TABLE, "BackupName": "sized" });
        let arn = self.accepted_text(Operation::CreateBackup, &input, "/BackupDetails/BackupArn")?;
        self.accepted(Operation::RestoreTableToPointInTime, &restore_input("sized"))?;
        // The restore, and two periods of the statistics.
        sleep_us(13 * HOUR_US).await;
        let backup = self.accepted(Operation::DescribeBackup, &json!({ "BackupArn": arn }))?;
        let size = backup.pointer("/BackupDescription/BackupDetails/BackupSizeBytes");
        let message = "a backup with an item has no size after half a day (BACKUP-DESCRIBE-013)";
        let sides = ["a BackupSizeBytes above 0", &json!(size).to_string()];
        self.ensure(size.and_then(Value::as_u64) > Some(0), message, &arn, sides)?;
        let table = self.accepted(Operation::DescribeTable, &json!({ "TableName": "sized" }))?;
        let count = json!(table.pointer("/Table/ItemCount"));
        let message = "a restored table has a wrong item count after half a day (RESTORE-034)";
        self.ensure(count == 1, message, "sized", ["ItemCount 1", &format!("ItemCount {count}")])
    }

    async fn check_records_of_transfers(&self, table_arn: &str) -> Option<()> {
        let input = json!({ "TableArn": table_arn, "S3Bucket": BUCKET, "ClientToken": "once" });
        let pointer = "/ExportDescription/ExportArn";
        let export = || self.accepted_text(Operation::ExportTableToPointInTime, &input, pointer);
        let export_arn = export()?;
        let import = json!({
            "S3BucketSource": { "S3Bucket": BUCKET, "S3KeyPrefix": "nothing/" },
            "InputFormat": "DYNAMODB_JSON",
            "ClientToken": "once",
            "TableCreationParameters": {
                "TableName": "imported",
                "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
                "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
                "BillingMode": "PAY_PER_REQUEST",
            },
        });
        let pointer = "/ImportTableDescription/ImportArn";
        let import_arn = self.accepted_text(Operation::ImportTable, &import, pointer)?;
        // The hours count from the export's end, which a service may notice only at the first repetition.
        for (pause_hours, is_remembered) in [(7, true), (9, false)] {
            sleep_us(pause_hours * HOUR_US).await;
            let message = "the token of an export does not last eight hours (EXPORT-API-003)";
            let is_same = export()? == export_arn;
            let side = |is_same| {
                if is_same { "the first export" } else { "a new export" }
            };
            let expected =
                format!("{}, {pause_hours} hours after the last request with its token", side(is_remembered));
            self.ensure(is_same == is_remembered, message, &export_arn, [&expected, side(is_same)])?;
        }
        let records = [
            (
                Operation::DescribeExport,
                json!({ "ExportArn": export_arn }),
                ErrorCode::ExportNotFoundException,
                "an export is not described for 90 days (EXPORT-API-015)",
            ),
            (
                Operation::DescribeImport,
                json!({ "ImportArn": import_arn }),
                ErrorCode::ImportNotFoundException,
                "an import is not described for 90 days (IMPORT-048)",
            ),
        ];
        for (pause_days, day, is_gone) in [(89, "90th", false), (1, "91st", true)] {
            sleep_us(pause_days * DAY_US).await;
            for (operation, input, not_found, message) in &records {
                let error = self.outcome(*operation, input)?.err();
                let expected = is_gone.then_some(*not_found);
                let wanted = format!("{} of {} on the {day} day", outcome_name(expected), operation.name());
                self.ensure(error == expected, message, TABLE, [&wanted, outcome_name(error)])?;
            }
        }
        Some(())
    }
}
