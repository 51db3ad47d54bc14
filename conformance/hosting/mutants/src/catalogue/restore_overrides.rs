//! Mutants for indexes and overrides in a restore. Clauses: RESTORE-017 to -026, CONSISTENCY-008.

use crate::prelude::*;

const INDEX_OVERRIDES: [&str; 2] = ["/GlobalSecondaryIndexOverride", "/LocalSecondaryIndexOverride"];

pub fn mutants() -> Vec<Mutant> {
    let five_units = json!({ "ReadCapacityUnits": 5, "WriteCapacityUnits": 5 });
    vec![
        mutant("indexes-not-restored", "RESTORE-017")
            .does("Without overrides a restore has no indexes.")
            .on(RESTORE_FROM_BACKUP)
            .without_members("GlobalSecondaryIndexOverride LocalSecondaryIndexOverride")
            .edits_request(|body| {
                for pointer in INDEX_OVERRIDES {
                    body.put(pointer, json!([]));
                }
            }),
        mutant("restored-indexes-are-empty", "RESTORE-017")
            .does("A restored index exists but is empty.")
            .with_members("IndexName")
            .on_restored_tables()
            .edits_response(|_, _, body| {
                body.put("/Items", json!([]));
                body.put("/Count", 0);
            }),
        mutant("restored-index-misses-an-item", "CONSISTENCY-008")
            .does("A restored index permanently lacks one item.")
            .with_members("IndexName")
            .on_restored_tables()
            .edits_response(|_, _, body| {
                let mut items = body.list("/Items");
                items.pop();
                body.put("/Items", items);
            }),
        mutant("empty-index-override-is-ignored", "RESTORE-018")
            .does("An empty list of index overrides is treated as no override.")
            .edits_request(|body| {
                for pointer in INDEX_OVERRIDES {
                    if body.pointer(pointer) == Some(&json!([])) {
                        body.remove_at(pointer);
                    }
                }
            }),
        mutant("null-index-override-drops-indexes", "RESTORE-018")
            .does("A null list of index overrides drops the indexes.")
            .edits_request(|body| {
                for pointer in INDEX_OVERRIDES {
                    if body.pointer(pointer) == Some(&Value::Null) {
                        body.put(pointer, json!([]));
                    }
                }
            }),
        mutant("overrides-keep-the-other-indexes", "RESTORE-019")
            .does("Indexes that an override does not list are restored anyway.")
            .on(RESTORE_FROM_BACKUP)
            .edits_request(|body| {
                for pointer in INDEX_OVERRIDES {
                    if !body.list(pointer).is_empty() {
                        body.remove_at(pointer);
                    }
                }
            }),
        mutant("unmatched-overrides-are-ignored", "RESTORE-020")
            .does("Overrides that match no index are left out.")
            .on(RESTORE_FROM_BACKUP)
            .on_error("ValidationException")
            .ignores("GlobalSecondaryIndexOverride LocalSecondaryIndexOverride"),
        mutant("overrides-match-by-name", "RESTORE-021")
            .does("An override must name an index of the backup.")
            .on(RESTORE_FROM_BACKUP)
            .when(|model, call| {
                let mut backup = model.describe_backup(call.backup_arn());
                let backup_indexes = index_names(&mut backup);
                !backup.is_null()
                    && index_names(&mut call.body.clone()).iter().any(|name| !backup_indexes.contains(name))
            })
            .rejects("ValidationException"),
        mutant("renamed-indexes-keep-their-name", "RESTORE-021")
            .does("An index override's new IndexName is ignored.")
            .handles(|model, call| {
                let backup = model.describe_backup(call.backup_arn());
                let backup_indexes = backup.list("/SourceTableFeatureDetails/GlobalSecondaryIndexes");
                model.forward(&call.edited(|body| {
                    for index in body.children_mut("/GlobalSecondaryIndexOverride") {
                        let original_index =
                            backup_indexes.iter().find(|backup_index| backup_index["KeySchema"] == index["KeySchema"]);
                        if let Some(original_index) = original_index {
                            index.put("/IndexName", original_index["IndexName"].clone());
                        }
                    }
                }))
            }),
        mutant("index-override-may-have-warm-throughput", "RESTORE-039")
            .does("WarmThroughput in an index override is ignored, not rejected.")
            .on(RESTORE_FROM_BACKUP)
            .edits_request_objects(|object| object.remove_at("/WarmThroughput")),
        mutant("on-demand-restore-accepts-capacity", "RESTORE-022")
            .does("ProvisionedThroughputOverride in an on-demand restore is ignored, not rejected.")
            .on(RESTORE_FROM_BACKUP)
            .on_error("ValidationException")
            .ignores("ProvisionedThroughputOverride"),
        mutant("missing-capacity-override-gets-default", "RESTORE-023")
            .does("A restore to PROVISIONED without capacity gets five units.")
            .on(RESTORE_FROM_BACKUP)
            .when(|_, call| call.text("BillingModeOverride") == "PROVISIONED")
            .on_error("ValidationException")
            .defaults("ProvisionedThroughputOverride", five_units.clone()),
        mutant("provisioned-restore-accepts-on-demand-limits", "RESTORE-024")
            .does("OnDemandThroughputOverride in a provisioned restore is ignored, not rejected.")
            .on(RESTORE_FROM_BACKUP)
            .on_error("ValidationException")
            .ignores("OnDemandThroughputOverride"),
        mutant("on-demand-throughput-override-is-ignored", "RESTORE-024")
            .does("OnDemandThroughputOverride is accepted but has no effect.")
            .on(RESTORE_FROM_BACKUP)
            .ignores("OnDemandThroughputOverride"),
        mutant("missing-index-capacity-gets-default", "RESTORE-025")
            .does("An index override without capacity gets five units.")
            .on(RESTORE_FROM_BACKUP)
            .on_error("ValidationException")
            .edits_request(move |body| {
                for index in body.children_mut("/GlobalSecondaryIndexOverride") {
                    index.put("/ProvisionedThroughput", five_units.clone());
                }
            }),
        mutant("on-demand-restore-accepts-index-capacity", "RESTORE-025")
            .does("A capacity in an index override of an on-demand restore is ignored.")
            .on(RESTORE_FROM_BACKUP)
            .on_error("ValidationException")
            .edits_request(|body| {
                for index in body.children_mut("/GlobalSecondaryIndexOverride") {
                    index.remove_at("/ProvisionedThroughput");
                }
            }),
        mutant("table-capacity-override-applies-to-indexes", "RESTORE-026")
            .does("The table's ProvisionedThroughputOverride is also applied to its indexes.")
            .edits_response(|model, call, body| {
                // A call has at most one of these two members.
                let names = [call.table_name(), call.text("TargetTableName")];
                let restore = model.restore_request(&names.concat());
                if let Some(capacity) = restore.get("ProvisionedThroughputOverride") {
                    body.for_each_object(|object| {
                        if object.get("IndexName").is_some() {
                            object["ProvisionedThroughput"] = capacity.clone();
                        }
                    });
                }
            }),
    ]
}

/// The names of the indexes in a backup or an override.
fn index_names(value: &mut Value) -> Vec<Value> {
    let mut names = Vec::new();
    value.for_each_object(|object| names.extend(object.get("IndexName").cloned()));
    names
}
