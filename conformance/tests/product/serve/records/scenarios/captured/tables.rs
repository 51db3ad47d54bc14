//! The descriptions of tables, and their changes.

use lookback_client::Target as _;
use serde_json::{Value, json};

use super::super::{Service, definition, recovery, table};
use super::backups::in_another_region;
use super::{
    accepted, attributes, error, index, indexed, invalid, maxima, provisioned, provisioned_with_index, stream, units,
    warm, with,
};

const DAY_S: f64 = 86_400.0;

fn capacity(read: i64, write: i64) -> Value {
    json!({ "ProvisionedThroughput": units(read, write) })
}

fn index_update(action: Value) -> Value {
    json!({ "GlobalSecondaryIndexUpdates": [action] })
}

fn index_capacity(read: i64, write: i64) -> Value {
    let update = with(json!({ "IndexName": "by-town" }), capacity(read, write));
    index_update(json!({ "Update": update }))
}

fn new_index(more: Value) -> Value {
    let definitions = json!({ "AttributeDefinitions": attributes(&["town"]) });
    with(definitions, index_update(json!({ "Create": index(more) })))
}

impl Service {
    pub(super) async fn captured_tables(&mut self) {
        self.on_demand_table().await;
        self.provisioned_table().await;
        self.added_index().await;
        self.decreases().await;
        self.switches().await;
        self.table_requests().await;
    }

    /// Demands the response to an UpdateTable, and waits until the change has ended.
    async fn updates(&mut self, ids: &'static str, name: &str, change: Value, pattern: Value) {
        let request = with(table(name), change);
        self.answers(ids, "UpdateTable", request, pattern).await;
        self.wait(5.0).await;
    }

    async fn on_demand_table(&mut self) {
        let settings = json!({ "OnDemandThroughput": maxima(7, 8), "StreamSpecification": stream(), "TableClass": "STANDARD_INFREQUENT_ACCESS" });
        let summaries = |date: &Value| {
            json!({
                "BillingModeSummary": { "BillingMode": "PAY_PER_REQUEST", "LastUpdateToPayPerRequestDateTime": date },
                "TableThroughputModeSummary": { "TableThroughputMode": "PAY_PER_REQUEST", "LastUpdateToPayPerRequestDateTime": date },
            })
        };
        let request = with(definition("dated"), settings);
        let created = self.call("CreateTable", request).await;
        self.fits("21.4 21.6", &created, summaries(&Value::Null));
        self.describes("21.4", "dated", summaries(&Value::Null)).await;
        self.wait(10.0).await;
        let dated = summaries(&created["CreationDateTime"]);
        self.describes("21.4 21.6", "dated", dated).await;

        let kept = json!({
            "KeySchema": null, "DeletionProtectionEnabled": false, "OnDemandThroughput": maxima(7, 8),
            "StreamSpecification": stream(), "LatestStreamArn": "~/stream/", "LatestStreamLabel": "~T",
            "TableClassSummary": { "TableClass": "STANDARD_INFREQUENT_ACCESS", "LastUpdateDateTime": null },
        });
        let deleted = self.call("DeleteTable", table("dated")).await;
        self.fits("21.7", &deleted, kept.clone());
        self.wait(3.0).await;
        self.describes("21.7", "dated", kept).await;
        self.wait(7.0).await;
        for operation in ["DescribeTable", "DeleteTable"] {
            let missing = error("ResourceNotFoundException", "Table: dated not found");
            self.answers("21.7", operation, table("dated"), missing).await;
        }
    }

    async fn provisioned_table(&mut self) {
        let settings = with(provisioned_with_index(2), json!({ "StreamSpecification": stream() }));
        let created = self.ready_table("raised", settings).await;
        let new = json!({ "BillingModeSummary": null, "WarmThroughput": null, "AttributeDefinitions": attributes(&["pk", "town"]), "LatestStreamArn": "~/stream/" });
        self.fits("21.12", &created, new);
        self.put("raised", super::key("a")).await;
        self.wait(60.0).await;
        let warmed = json!({ "ItemCount": 0, "WarmThroughput": warm(2, 2, "ACTIVE") });
        let active = with(warmed.clone(), json!({ "GlobalSecondaryIndexes": [warmed] }));
        self.describes("21.12", "raised", active).await;

        let updating = |read, write| {
            let earlier = json!({ "IndexStatus": "UPDATING", "ProvisionedThroughput": units(read, write) });
            json!({ "TableDescription": { "GlobalSecondaryIndexes": [earlier] } })
        };
        let both = with(capacity(5, 6), index_capacity(6, 5));
        self.updates("21.9", "raised", both, updating(2, 2)).await;
        let raised = json!({ "IndexStatus": "ACTIVE", "ProvisionedThroughput": units(6, 5), "WarmThroughput": warm(6, 5, "ACTIVE") });
        let pattern = json!({ "GlobalSecondaryIndexes": [raised] });
        let described = self.describes("21.9", "raised", pattern).await;
        let history = &described["GlobalSecondaryIndexes"][0]["ProvisionedThroughput"];
        self.shows("21.9", history["LastIncreaseDateTime"].is_number(), true);
        self.updates("21.9", "raised", index_capacity(7, 7), updating(6, 5)).await;
        self.updates("22.23", "raised", index_capacity(7, 7), invalid("")).await;
    }

    async fn added_index(&mut self) {
        self.create("growing", 0).await;
        let unlimited = json!({ "OnDemandThroughput": maxima(-1, 3) });
        let out_of_range = invalid("MaxReadRequestUnits for OnDemandThroughput for index: by-town is outside");
        let request = with(definition("never"), indexed(unlimited.clone()));
        self.answers("22.27", "CreateTable", request, out_of_range.clone()).await;
        self.updates("22.27", "growing", new_index(unlimited), out_of_range).await;

        let state = |status, index| json!({ "TableStatus": status, "GlobalSecondaryIndexes": [index] });
        let allocating = state("UPDATING", json!({ "Backfilling": false, "WarmThroughput": null }));
        let pattern = json!({ "TableDescription": allocating });
        self.updates("21.10", "growing", new_index(json!({})), pattern).await;
        let disable = recovery("growing", false);
        self.answers("21.10", "UpdateContinuousBackups", disable, accepted()).await;
        for wait_s in [138.0, 135.0] {
            self.wait(wait_s).await;
            let filling = json!({ "Backfilling": true, "WarmThroughput": warm(12_000, 4_000, "UPDATING") });
            self.describes("21.10", "growing", state("ACTIVE", filling)).await;
        }
        let busy = error("ResourceInUseException", "while indexes are being created");
        self.answers("21.10", "DeleteTable", table("growing"), busy).await;

        let short = json!({ "IndexStatus": "DELETING", "KeySchema": null, "Projection": null, "Backfilling": null });
        let cancelled = with(state("UPDATING", short), json!({ "AttributeDefinitions": attributes(&["pk"]) }));
        let delete = index_update(json!({ "Delete": { "IndexName": "by-town" } }));
        self.updates("21.11", "growing", delete, json!({ "TableDescription": cancelled })).await;
    }

    async fn decreases(&mut self) {
        // The count starts again at midnight.
        let now_s = self.model.now().await.unwrap();
        self.wait(DAY_S - now_s % DAY_S).await;
        self.ready_table("lowered", provisioned_with_index(20)).await;
        for earlier_count in 0..4 {
            let counted =
                json!({ "TableDescription": { "ProvisionedThroughput": { "NumberOfDecreasesToday": earlier_count } } });
            let mixed = capacity(19 - earlier_count, 21 + earlier_count);
            self.updates("22.22", "lowered", mixed, counted).await;
        }
        let counted = json!({ "ProvisionedThroughput": { "NumberOfDecreasesToday": 4 } });
        let described = self.describes("22.22", "lowered", counted).await;
        let history = &described["ProvisionedThroughput"];
        self.shows("22.22", &history["LastIncreaseDateTime"], &history["LastDecreaseDateTime"]);
        let exceeded = || error("LimitExceededException", "");
        self.updates("22.21", "lowered", capacity(1, 1), exceeded()).await;
        for count in (16..20).rev() {
            self.updates("22.21", "lowered", index_capacity(count, count), accepted()).await;
        }
        let both = with(capacity(30, 30), index_capacity(1, 1));
        self.updates("22.21", "lowered", both, exceeded()).await;
        self.updates("22.21", "lowered", capacity(30, 30), accepted()).await;

        let deleted = self.call("DeleteTable", table("lowered")).await;
        let uncounted = with(units(30, 30), json!({ "NumberOfDecreasesToday": 0 }));
        self.shows("21.8", &deleted["ProvisionedThroughput"], &uncounted);
    }

    async fn switches(&mut self) {
        let on_demand = || json!({ "BillingMode": "PAY_PER_REQUEST" });
        let created = self.ready_table("switched", on_demand()).await;
        let request = with(table("switched"), provisioned(2));
        let switching = self.call("UpdateTable", request).await;
        let history = &switching["ProvisionedThroughput"];
        self.fits("22.25", history, units(2, 2));
        self.shows("22.25", history["LastIncreaseDateTime"].is_number(), true);
        self.wait(5.0).await;
        let date = &created["CreationDateTime"];
        let switched = json!({
            "ProvisionedThroughput": { "LastIncreaseDateTime": null }, "WarmThroughput": warm(12_000, 4_000, "ACTIVE"),
            "BillingModeSummary": { "BillingMode": "PROVISIONED", "LastUpdateToPayPerRequestDateTime": date },
            "TableThroughputModeSummary": { "TableThroughputMode": "PROVISIONED", "LastUpdateToPayPerRequestDateTime": date },
        });
        self.describes("22.25 21.6", "switched", switched).await;

        for _ in 0..3 {
            for change in [on_demand(), on_demand(), provisioned(2)] {
                self.updates("22.24", "switched", change, accepted()).await;
            }
        }
        let exceeded = error("LimitExceededException", "are limited to 4 in 1 day(s). Last update at ");
        self.updates("22.24", "switched", on_demand(), exceeded).await;
        self.wait(DAY_S).await;
        self.updates("22.24", "switched", on_demand(), accepted()).await;
    }

    async fn table_requests(&mut self) {
        let include = json!({ "Projection": { "ProjectionType": "INCLUDE" } });
        for (fault, message) in [
            (json!({ "AttributeDefinitions": attributes(&["pk", "unused"]) }), "does not exactly match"),
            (indexed(include), "INCLUDE, but NonKeyAttributes is not specified"),
            (capacity(1, 1), "Neither ReadCapacityUnits nor WriteCapacityUnits"),
        ] {
            let request = with(definition("never"), fault);
            self.answers("22.16", "CreateTable", request, invalid(message)).await;
        }
        let created = self.ready_table("zz-A", json!({})).await;
        let arn = created["TableArn"].as_str().unwrap();
        let by_arn = definition(&arn.replace("zz-A", "zz-a"));
        let named = json!({ "TableDescription": { "TableName": "zz-a" } });
        self.answers("22.16 22.31", "CreateTable", by_arn, named).await;
        self.describes("22.31", arn, json!({ "TableName": "zz-A" })).await;
        let elsewhere = in_another_region(arn);
        let message = format!("1 validation error detected: Invalid AWS region in '{elsewhere}'");
        self.answers("22.31", "DescribeTable", table(&elsewhere), invalid(&message)).await;

        for (cursor, page) in [
            ("zz-", json!({ "TableNames": ["zz-A"], "LastEvaluatedTableName": "zz-A" })),
            ("zz-A", json!({ "TableNames": ["zz-a"], "LastEvaluatedTableName": null })),
            ("zzz", json!({ "TableNames": [] })),
        ] {
            let request = json!({ "ExclusiveStartTableName": cursor, "Limit": 1 });
            self.answers("22.17", "ListTables", request, page).await;
        }
        let limits = json!({
            "AccountMaxReadCapacityUnits": 80_000, "AccountMaxWriteCapacityUnits": 80_000,
            "TableMaxReadCapacityUnits": 40_000, "TableMaxWriteCapacityUnits": 40_000,
        });
        self.answers("22.20", "DescribeLimits", json!({}), limits).await;
        let cached = json!({ "Endpoints": [{ "CachePeriodInMinutes": 1_440 }] });
        self.answers("22.20", "DescribeEndpoints", json!({}), cached).await;
    }
}
