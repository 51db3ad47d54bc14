//! Restores, and the descriptions of their tables.

use lookback_client::Target as _;
use serde_json::{Value, json};

use super::super::{Service, has, recovery, table};
use super::recovery::{UPDATE, window};
use super::{
    accepted, attributes, error, index, indexed, invalid, key, maxima, provisioned_with_index, seconds, stream, units,
    warm, with,
};

const RESTORE: &str = "RestoreTableFromBackup";

fn restore(backup: &Value, target: &str, overrides: Value) -> Value {
    let request = with(backup.clone(), json!({ "TargetTableName": target }));
    with(request, overrides)
}

fn query(name: &str) -> Value {
    json!({ "TableName": name, "IndexName": "by-town", "KeyConditionExpression": "town = :town", "ExpressionAttributeValues": { ":town": { "S": "Ely" } } })
}

/// Whether a table or index dates a decrease and an increase, and how many decreases it counts.
fn history(description: &Value) -> (bool, bool, Option<i64>) {
    let throughput = &description["ProvisionedThroughput"];
    (
        throughput["LastDecreaseDateTime"].is_number(),
        throughput["LastIncreaseDateTime"].is_number(),
        throughput["NumberOfDecreasesToday"].as_i64(),
    )
}

impl Service {
    pub(super) async fn captured_restores(&mut self) {
        self.provisioned_copy().await;
        self.overridden_units().await;
        self.on_demand_copy().await;
        self.overridden_billing().await;
        self.latest_time().await;
    }

    async fn provisioned_copy(&mut self) {
        let settings = json!({ "StreamSpecification": stream(), "TableClass": "STANDARD_INFREQUENT_ACCESS", "Tags": [{ "Key": "team", "Value": "till" }] });
        self.ready_table("sales", with(provisioned_with_index(3), settings)).await;
        let expiry = json!({ "TimeToLiveSpecification": { "Enabled": true, "AttributeName": "until" } });
        self.call("UpdateTimeToLive", with(table("sales"), expiry)).await;
        let item = with(key("a"), json!({ "town": { "S": "Ely" } }));
        self.put("sales", item.clone()).await;
        self.wait(65.0).await;
        let backup = self.back_up("sales").await;
        self.wait(65.0).await;
        self.put("sales", key("later")).await;

        let request = restore(&backup, "sales-copy", json!({}));
        let restoring = json!({
            "BillingModeSummary": { "BillingMode": "PROVISIONED" }, "DeletionProtectionEnabled": null,
            "ProvisionedThroughput": { "NumberOfDecreasesToday": 0, "LastDecreaseDateTime": null }, "GlobalSecondaryIndexes": [{ "IndexStatus": null }],
        });
        let started = self.call(RESTORE, request.clone()).await;
        self.fits("21.21", &started, restoring.clone());
        self.wait(60.0).await;
        self.describes("21.21", "sales-copy", restoring).await;
        self.is_not_ready("sales-copy").await;
        let second = restore(&backup, "second-copy", json!({}));
        for (operation, request, pattern) in [
            (RESTORE, second.clone(), error("BackupInUseException", "")),
            (RESTORE, request.clone(), error("TableInUseException", "")),
            (
                "DeleteTable",
                table("sales-copy"),
                error("ResourceInUseException", "still in use: Table: sales-copy is being used."),
            ),
            (
                "DescribeBackup",
                backup,
                json!({ "BackupDescription": { "BackupDetails": { "BackupStatus": "AVAILABLE" } } }),
            ),
        ] {
            self.answers("21.31", operation, request, pattern).await;
        }

        let is_active = has(r#""TableStatus":"ACTIVE""#);
        let active_s = 60.0 + self.until("DescribeTable", table("sales-copy"), is_active).await;
        self.takes("21.29", active_s, 105.0..=790.0);
        self.answers("21.31", RESTORE, second, accepted()).await;
        let warmed = json!({ "WarmThroughput": warm(3, 3, "ACTIVE") });
        let active = json!({ "BillingModeSummary": null, "RestoreSummary": null, "StreamSpecification": null, "TableClassSummary": null, "GlobalSecondaryIndexes": [warmed] });
        let copy = self.describes("21.22", "sales-copy", with(active, warmed)).await;
        self.shows("21.22", history(&copy), (true, false, Some(1)));
        self.shows("21.28", history(&copy["GlobalSecondaryIndexes"][0]), (true, false, Some(1)));
        for (operation, request, pattern) in [
            ("Scan", table("sales-copy"), json!({ "Items": [item] })),
            ("Query", query("sales-copy"), json!({ "Items": [item] })),
            ("ListTagsOfResource", json!({ "ResourceArn": copy["TableArn"] }), json!({ "Tags": [] })),
            (
                "DescribeTimeToLive",
                table("sales-copy"),
                json!({ "TimeToLiveDescription": { "TimeToLiveStatus": "DISABLED" } }),
            ),
            (RESTORE, request, error("TableAlreadyExistsException", "")),
        ] {
            self.answers("21.22", operation, request, pattern).await;
        }
        self.wait(11.0).await;
        let now_s = self.model.now().await.unwrap();
        self.answers("21.29", UPDATE, recovery("sales-copy", true), window(now_s, 35)).await;
    }

    async fn overridden_units(&mut self) {
        self.ready_table("large", provisioned_with_index(50)).await;
        let read_units = [2, 3, 4, 5, 9];
        for read in read_units {
            let overrides = json!({
                "ProvisionedThroughputOverride": units(read, 9),
                "GlobalSecondaryIndexOverride": [index(json!({ "ProvisionedThroughput": units(read + 1, 1) }))],
            });
            let request = restore(&self.back_up("large").await, &format!("read-{read}"), overrides);
            self.answers("21.31", RESTORE, request, accepted()).await;
        }
        self.wait(210.0).await;
        for read in read_units {
            let own = json!({ "ProvisionedThroughput": units(read, 9), "GlobalSecondaryIndexes": [{ "ProvisionedThroughput": units(read + 1, 1) }] });
            let copy = self.describes("21.27", &format!("read-{read}"), own).await;
            let are_raised = [&copy, &copy["GlobalSecondaryIndexes"][0]].map(|it| history(it).1);
            self.shows("21.27", are_raised, [read >= 4, read + 1 >= 4]);
        }
    }

    async fn on_demand_copy(&mut self) {
        let limits = |read, write| json!({ "OnDemandThroughput": maxima(read, write) });
        self.ready_table("elastic", with(limits(31, 41), indexed(limits(5, 7)))).await;
        let kept = with(limits(31, 41), json!({ "GlobalSecondaryIndexes": [limits(5, 7)] }));
        let request = restore(&self.back_up("elastic").await, "elastic-copy", json!({}));
        let started = self.call(RESTORE, request).await;
        self.wait(60.0).await;
        let described = self.describes("21.25", "elastic-copy", kept.clone()).await;
        for copy in [&started, &described] {
            let histories = [copy, &copy["GlobalSecondaryIndexes"][0]].map(history);
            self.shows("21.25", histories, [(false, false, None); 2]);
            self.shows("21.25", &copy["BillingModeSummary"], &json!({ "BillingMode": "PAY_PER_REQUEST" }));
            self.shows("21.6", copy.get("TableThroughputModeSummary"), None);
        }
        self.wait(150.0).await;
        let active = with(kept, json!({ "WarmThroughput": warm(12_000, 4_000, "ACTIVE") }));
        let copy = self.describes("21.26", "elastic-copy", active).await;
        let dated_s = seconds(&copy["BillingModeSummary"]["LastUpdateToPayPerRequestDateTime"]);
        self.takes("21.26", dated_s - seconds(&copy["CreationDateTime"]), 160.0..=360.0);
        self.shows("21.26", history(&copy), (false, false, Some(0)));
        self.shows("21.28", history(&copy["GlobalSecondaryIndexes"][0]), (true, false, Some(1)));
    }

    /// Uses the tables `elastic` and `large` of the earlier scenarios.
    async fn overridden_billing(&mut self) {
        let backup = self.back_up("elastic").await;
        let indexes = |more| json!({ "GlobalSecondaryIndexOverride": [index(more)] });
        let mode = json!({ "BillingModeOverride": "PROVISIONED" });
        let with_units = with(mode.clone(), json!({ "ProvisionedThroughputOverride": units(3, 3) }));
        let other_keys = json!({ "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }] });
        for (overrides, message) in [
            (json!({ "BillingModeOverride": "FREE" }), "satisfy enum value set"),
            (json!({ "ProvisionedThroughputOverride": units(0, 3) }), "greater than or equal to 1"),
            (indexes(other_keys), "does not match a secondary index"),
            (indexes(json!({ "Projection": { "ProjectionType": "KEYS_ONLY" } })), "does not match a secondary index"),
            (mode, "Must override ProvisionedThroughput"),
            (with_units.clone(), "overridden to PROVISIONED for index by-town"),
        ] {
            let request = restore(&backup, "renamed", overrides);
            self.answers("21.32", RESTORE, request, invalid(message)).await;
        }
        let renamed = indexes(json!({ "IndexName": "towns", "ProvisionedThroughput": units(3, 3) }));
        self.call(RESTORE, restore(&backup, "renamed", with(with_units, renamed))).await;
        let lean = json!({ "BillingModeOverride": "PAY_PER_REQUEST", "GlobalSecondaryIndexOverride": [], "OnDemandThroughputOverride": maxima(30, 40) });
        self.call(RESTORE, restore(&self.back_up("large").await, "lean", lean)).await;
        self.wait(210.0).await;
        let unlimited = json!({ "OnDemandThroughput": null, "GlobalSecondaryIndexes": [{ "IndexName": "towns", "OnDemandThroughput": null }] });
        self.describes("21.33", "renamed", unlimited).await;
        let limited = json!({ "OnDemandThroughput": maxima(30, 40), "GlobalSecondaryIndexes": null, "AttributeDefinitions": attributes(&["pk"]) });
        self.describes("21.33", "lean", limited).await;
        self.answers("21.33", "Query", query("lean"), invalid("does not have the specified index")).await;
    }

    async fn latest_time(&mut self) {
        self.create("recent", 0).await;
        let enabled_s = self.model.now().await.unwrap();
        let latest =
            |target| json!({ "SourceTableName": "recent", "TargetTableName": target, "UseLatestRestorableTime": true });
        for (target, wait_s, recorded_s) in [("early", 63.0, enabled_s.floor()), ("late", 267.0, enabled_s + 30.0)] {
            self.wait(wait_s).await;
            let started = self.call("RestoreTableToPointInTime", latest(target)).await;
            let restored_s = seconds(&started["RestoreSummary"]["RestoreDateTime"]);
            self.takes("21.23", restored_s - recorded_s, -0.002..=0.002);
        }
        let both = with(latest("never"), json!({ "RestoreDateTime": enabled_s + 1.0 }));
        self.answers("21.23", "RestoreTableToPointInTime", both, invalid("cannot be set")).await;
    }
}
