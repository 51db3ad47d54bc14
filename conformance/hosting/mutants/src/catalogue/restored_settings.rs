//! Mutants for what a restored table inherits (clauses `RESTORED-SETTINGS-*` and STREAM-001).

use super::content::{is_expired, source_table_arn};
use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("restored-table-omits-sort-key", "RESTORED-SETTINGS-001")
            .does("A restored table reports only its partition key.")
            .on_restored_tables()
            .edits_response_objects(|object| {
                if object.get("TableId").is_some() {
                    object.retain("/KeySchema", |key| key["KeyType"] == "HASH");
                }
            }),
        mutant("restore-uses-current-source-indexes", "RESTORED-SETTINGS-002")
            .does("A restored table gets the indexes that its source has now.")
            .edits_response(|model, call, body| report_source_setting(model, call, body, "GlobalSecondaryIndexes")),
        mutant("restored-tables-are-on-demand", "RESTORED-SETTINGS-003")
            .does("A restored table is on demand unless something else is asked for.")
            .on(RESTORE_FROM_BACKUP)
            .without_members("BillingModeOverride ProvisionedThroughputOverride")
            .handles(|model, call| match model.forward(&call.with("BillingModeOverride", "PAY_PER_REQUEST")) {
                reply if reply.is_ok() => reply,
                _ => model.forward(&call),
            }),
        mutant("the-billing-override-is-ignored", "RESTORED-SETTINGS-003")
            .does("BillingModeOverride is accepted and has no effect.")
            .on(RESTORE_FROM_BACKUP)
            .with_members("BillingModeOverride")
            .ignores(
                "BillingModeOverride ProvisionedThroughputOverride OnDemandThroughputOverride \
                 GlobalSecondaryIndexOverride",
            ),
        mutant("restore-uses-current-source-capacity", "RESTORED-SETTINGS-004")
            .does("A restored table gets the capacity that its source has now.")
            .edits_response(|model, call, body| report_source_setting(model, call, body, "ProvisionedThroughput")),
        mutant("restore-resets-read-capacity", "RESTORED-SETTINGS-004")
            .does("A restored table has one unit of capacity.")
            .on_restored_tables()
            .edits_response(|_, _, body| {
                if body["Table"]["BillingModeSummary"].is_null() {
                    body.put("/Table/ProvisionedThroughput/ReadCapacityUnits", 1);
                }
            }),
        mutant("on-demand-throughput-is-not-restored", "RESTORED-SETTINGS-006")
            .does("The backup's OnDemandThroughput is not restored.")
            .on_restored_tables()
            .hides("/Table/OnDemandThroughput /TableDescription/OnDemandThroughput"),
        mutant("encryption-is-not-restored", "RESTORED-SETTINGS-007")
            .does("A restored table uses the service's own key.")
            .on_restored_tables()
            .hides("/Table/SSEDescription"),
        mutant("streams-are-restored", "RESTORED-SETTINGS-009")
            .does("A restored table has the stream that the backup records.")
            .once_restored(|model, name, restore| {
                let stream = backup_feature(model, restore, "StreamDescription");
                update_table(model, name, "StreamSpecification", stream);
            }),
        mutant("restored-table-reports-stream-arn", "STREAM-001")
            .does("A restored table reports a LatestStreamArn although it has no stream.")
            .on_restored_tables()
            .edits_response(|_, _, body| {
                let table = &body["Table"];
                if table["TableStatus"] == "ACTIVE" && table["LatestStreamArn"].is_null() {
                    let arn = table.text("/TableArn");
                    let arn = format!("{arn}/stream/2026-01-01T00:00:00.000");
                    body.put("/Table/LatestStreamArn", arn);
                }
            }),
        mutant("time-to-live-is-restored", "RESTORED-SETTINGS-010")
            .does("A restored table has the time to live that the backup records.")
            .once_restored(|model, name, restore| {
                let attribute = backup_feature(model, restore, "TimeToLiveDescription")["AttributeName"].take();
                let ttl = json!({ "Enabled": true, "AttributeName": attribute });
                model.call("UpdateTimeToLive", json!({ "TableName": name, "TimeToLiveSpecification": ttl }));
            }),
        mutant("point-in-time-recovery-is-restored", "RESTORED-SETTINGS-011")
            .does("Point-in-time recovery is on for a restored table.")
            .once_restored(|model, name, _| {
                model.update_pitr(name, true);
            }),
        mutant("tags-are-restored", "RESTORED-SETTINGS-012")
            .does("A restored table has its source's tags.")
            .once_restored(|model, name, restore| {
                let source = source_table_arn(restore.text("/BackupArn"));
                let tags = model.call("ListTagsOfResource", json!({ "ResourceArn": source })).body;
                let arn = model.describe_table(name)["TableArn"].take();
                model.call("TagResource", json!({ "ResourceArn": arn, "Tags": tags["Tags"] }));
            }),
        mutant("the-table-class-is-restored", "RESTORED-SETTINGS-013")
            .does("A restored table has its source's class.")
            .once_restored(|model, name, restore| {
                let class = live_source_table(model, restore)["TableClassSummary"]["TableClass"].take();
                update_table(model, name, "TableClass", class);
                model.advance(1.0);
            }),
        mutant("deletion-protection-is-restored", "RESTORED-SETTINGS-014")
            .does("A restored table is protected like its source.")
            .once_restored(|model, name, restore| {
                let protected = live_source_table(model, restore)["DeletionProtectionEnabled"].take();
                update_table(model, name, "DeletionProtectionEnabled", protected);
            }),
        mutant("restored-tables-cannot-be-changed", "RESTORED-SETTINGS-018")
            .does("Settings of a restored table cannot be changed.")
            .on("UpdateTable UpdateTimeToLive")
            .on_restored_tables()
            .rejects("ValidationException"),
        mutant("large-items-are-left-out", "RESTORED-SETTINGS-019")
            .does("A restore leaves items above 64 KB out.")
            .once_restored(|model, name, _| {
                delete_items(model, name, |item| item.to_string().len() > 65_536);
            }),
        mutant("expired-items-are-not-restored", "RESTORED-SETTINGS-020")
            .does("A restore leaves expired items out.")
            .once_restored(|model, name, restore| {
                let ttl = backup_feature(model, restore, "TimeToLiveDescription");
                let now_s = model.now_s();
                delete_items(model, name, |item| is_expired(item, ttl.text("/AttributeName"), now_s));
            }),
    ]
}

/// A member of `SourceTableFeatureDetails` of the backup that the request `restore` names.
fn backup_feature(model: &mut Model, restore: &Value, feature: &str) -> Value {
    model.describe_backup(restore["BackupArn"].clone())["SourceTableFeatureDetails"][feature].take()
}

/// The source table of a restore as it is now.
fn live_source_table(model: &mut Model, restore: &Value) -> Value {
    model.describe_table(source_table_arn(restore.text("/BackupArn")))
}

/// Calls UpdateTable with one setting.
fn update_table(model: &mut Model, table: &str, member: &str, value: Value) {
    model.call("UpdateTable", json!({ "TableName": table, member: value }));
}

/// Deletes items of a table.
fn delete_items(model: &mut Model, table: &str, should_delete: impl Fn(&Value) -> bool) {
    for item in model.items(table).iter().filter(|item| should_delete(item)) {
        let key = json!({ "pk": item["pk"] });
        model.call("DeleteItem", json!({ "TableName": table, "Key": key }));
    }
}

/// Makes DescribeTable report, for a restored table, the value of `member` that the source table had when the restore
/// was requested, instead of the value in the backup.
fn report_source_setting(model: &mut Model, call: &Call, body: &mut Value, member: &str) {
    if call.is(RESTORE_FROM_BACKUP) {
        let mut value = live_source_table(model, &call.body)[member].take();
        // This counter belongs to the source and is not copied.
        value.for_each_object(|object| {
            if object.get("NumberOfDecreasesToday").is_some() {
                object["NumberOfDecreasesToday"] = json!(0);
            }
        });
        model.remember(call.text("TargetTableName"), value);
    } else if let Some(value) = model.memory.get(call.table_name()) {
        body.put(&format!("/Table/{member}"), value.clone());
    }
}
