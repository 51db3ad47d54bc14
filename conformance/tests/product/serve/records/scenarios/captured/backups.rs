//! On-demand backups and their ARNs.

use lookback_client::Caller;
use serde_json::{Value, json};

use super::super::{Service, table};
use super::{attributes, error, index, indexed, invalid, maxima, stream, units, with};

/// An ARN with one of its fields replaced. The first field has the position 0.
pub(super) fn with_field(arn: &str, position: usize, text: &str) -> String {
    let mut fields = Vec::from_iter(arn.split(':'));
    fields[position] = text;
    fields.join(":")
}

pub(super) fn in_another_region(arn: &str) -> String {
    with_field(arn, 3, "eu-north-1")
}

fn backup(arn: &str) -> Value {
    json!({ "BackupArn": arn })
}

fn restore(arn: &str) -> Value {
    json!({ "BackupArn": arn, "TargetTableName": "never" })
}

fn not_found() -> Value {
    error("BackupNotFoundException", "Backup not found: arn:")
}

fn denied() -> Value {
    json!({ "__type": "~#AccessDeniedException", "Message": "Access is denied" })
}

impl Service {
    pub(super) async fn captured_backups(&mut self) {
        self.recorded_features().await;
        self.listed_backups().await;
        self.arn_grammar().await;
        self.arns_of_other_regions().await;
    }

    /// Backs a new table up, and returns the backup's ARN.
    async fn backup_of_new_table(&self, name: &str) -> String {
        self.ready_table(name, json!({})).await;
        let backup = self.back_up(name).await;
        backup["BackupArn"].as_str().unwrap().to_owned()
    }

    async fn recorded_features(&mut self) {
        let request = json!({ "TableName": "featured", "BackupName": "evening" });
        let missing = error("TableNotFoundException", "Table not found: featured");
        self.answers("21.18", "CreateBackup", request.clone(), missing).await;
        let keys = |second| json!([{ "AttributeName": "pk", "KeyType": "HASH" }, { "AttributeName": second, "KeyType": "RANGE" }]);
        let local = index(json!({ "IndexName": "local", "KeySchema": keys("town") }));
        let settings = json!({
            "AttributeDefinitions": attributes(&["pk", "sk", "town"]), "KeySchema": keys("sk"), "LocalSecondaryIndexes": [local],
            "StreamSpecification": stream(), "OnDemandThroughput": maxima(31, 41),
        });
        let limited = indexed(json!({ "OnDemandThroughput": maxima(5, 7) }));
        self.ready_table("featured", with(limited, settings)).await;
        let expiry = json!({ "TimeToLiveSpecification": { "Enabled": true, "AttributeName": "until" } });
        self.call("UpdateTimeToLive", with(table("featured"), expiry)).await;

        let created = self.call("CreateBackup", request).await;
        self.fits("21.18", &created, json!({ "BackupStatus": "CREATING", "BackupSizeBytes": 0 }));
        self.wait(0.4).await;
        let capacity = |limits| json!({ "OnDemandThroughput": limits, "ProvisionedThroughput": units(0, 0) });
        let description = json!({
            "BackupDetails": { "BackupStatus": "AVAILABLE" }, "SourceTableDetails": capacity(maxima(31, 41)),
            "SourceTableFeatureDetails": {
                "GlobalSecondaryIndexes": [index(capacity(maxima(5, 7)))], "LocalSecondaryIndexes": [local],
                "StreamDescription": stream(), "TimeToLiveDescription": { "AttributeName": "until" },
            },
        });
        let request = json!({ "BackupArn": created["BackupArn"] });
        let described = self.call("DescribeBackup", request).await;
        self.fits("21.18", &described, description);
    }

    async fn listed_backups(&mut self) {
        let page = |summaries, cursor| json!({ "BackupSummaries": summaries, "LastEvaluatedBackupArn": cursor });
        self.answers("21.19", "ListBackups", table("listed"), page(json!([]), None)).await;
        let arn = self.backup_of_new_table("listed").await;
        let (first, second) = (backup(&arn), self.back_up("listed").await);
        let mut described = self.call("DescribeBackup", first.clone()).await;
        self.shows("21.18", &described["SourceTableFeatureDetails"], &json!({}));
        self.call("DeleteTable", table("listed")).await;
        self.wait(20.0).await;
        let time = &described["BackupDetails"]["BackupCreationDateTime"];
        for (filter, pattern) in [
            (json!({}), page(json!([first, second]), None)),
            (json!({ "Limit": 1 }), page(json!([first]), Some(&arn))),
            (json!({ "Limit": 1, "ExclusiveStartBackupArn": arn }), page(json!([second]), None)),
            (json!({ "TimeRangeLowerBound": time }), page(json!([first, second]), None)),
            (json!({ "TimeRangeUpperBound": time }), page(json!([first]), None)),
        ] {
            self.answers("21.19", "ListBackups", with(table("listed"), filter), pattern).await;
        }

        let again = self.call("DescribeBackup", first.clone()).await;
        self.shows("21.20", &again, &described);
        described["BackupDetails"]["BackupStatus"] = "DELETED".into();
        let deleted = self.call("DeleteBackup", first.clone()).await;
        self.shows("21.20", deleted, described);
        for (operation, request) in
            [("DescribeBackup", first.clone()), ("DeleteBackup", first), ("RestoreTableFromBackup", restore(&arn))]
        {
            self.answers("21.20", operation, request, not_found()).await;
        }
        self.answers("21.20", "ListBackups", table("listed"), page(json!([second]), None)).await;
    }

    async fn arn_grammar(&mut self) {
        let arn = self.backup_of_new_table("spelled").await;
        let (prefix, id) = arn.rsplit_once('/').unwrap();
        let with_id = |id: &str| format!("{prefix}/{id}");
        let field = |position, text| with_field(&arn, position, text);
        let (not_valid, no_backup) = (invalid("BackupArn is not valid"), invalid("Invalid Backup ARN"));
        let foreign = field(4, "999999999999");
        for (text, pattern) in [
            (with_id("00000000000000-0a1b2c3d"), not_found()),
            (with_id("1700000000000-0a1b2c3d"), not_valid.clone()),
            (with_id("00001700000000000-0a1b2c3d"), not_valid.clone()),
            (with_id("01700000000000-wxyzwxyz"), not_valid.clone()),
            (field(3, "us-mock-1"), not_valid.clone()),
            (field(3, "us-west2"), not_valid.clone()),
            (field(1, "AWS"), not_valid.clone()),
            (field(2, "DYNAMODB"), not_valid),
            (arn.replace(":table/", ":TABLE/"), no_backup.clone()),
            (arn.replace("spelled", "s"), no_backup),
            (field(4, "1"), denied()),
            (with_field(&foreign, 2, "s3"), denied()),
        ] {
            self.answers("21.35", "DescribeBackup", backup(&text), pattern).await;
        }

        let in_capitals = with_id(&id.to_uppercase());
        assert_ne!(in_capitals, arn, "the id has no letter");
        for text in [with_field(&in_capitals, 3, "EU-NORTH-1"), in_capitals] {
            self.answers("21.36", "DescribeBackup", backup(&text), not_found()).await;
        }
        let own_region = arn.split(':').nth(3).unwrap().to_uppercase();
        let request = restore(&with_field(&arn, 3, &own_region));
        self.answers("21.36", "RestoreTableFromBackup", request, invalid("cross-region")).await;
    }

    async fn arns_of_other_regions(&mut self) {
        let arn = self.backup_of_new_table("regional").await;
        let (foreign, elsewhere) = (with_field(&arn, 4, "999999999999"), in_another_region(&arn));
        let echoed = json!({ "BackupDescription": { "BackupDetails": backup(&elsewhere) } });
        self.answers("21.34", "DescribeBackup", backup(&foreign), denied()).await;
        self.answers("21.34", "RestoreTableFromBackup", restore(&foreign), denied()).await;
        self.answers("21.34", "DescribeBackup", backup(&elsewhere), echoed.clone()).await;
        let needs_key = invalid("sseSpecificationOverride must be provided");
        self.answers("21.34", "RestoreTableFromBackup", restore(&elsewhere), needs_key).await;

        self.caller = Caller::OtherRegion;
        self.answers("22.30", "DeleteBackup", backup(&arn), not_found()).await;
        self.caller = Caller::Own;
        self.answers("22.30", "DeleteBackup", backup(&elsewhere), echoed).await;
        self.answers("22.30", "DescribeBackup", backup(&arn), not_found()).await;
    }
}
