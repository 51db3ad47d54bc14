//! Mutants for tables. Clauses: TABLE-001 to -026.

use super::settings::keep_first_value;
use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("table-of-an-import-can-be-deleted", "IMPORT-009")
            .does("DeleteTable succeeds while an import fills the table.")
            .on("DeleteTable")
            .while_table("TableName", "CREATING")
            .handles(|model, call| model.table_description(&call)),
        mutant("capacity-of-an-on-demand-index-ignored", "TABLE-005")
            .does("CreateTable ignores the capacity of an index of an on-demand table.")
            .on("CreateTable")
            .on_error("should not be specified for index")
            .ignores("GlobalSecondaryIndexes/0/ProvisionedThroughput"),
        mutant("tables-are-active-at-once", "TABLE-001")
            .does("CreateTable answers ACTIVE.")
            .on("CreateTable")
            .sets("/TableDescription/TableStatus", "ACTIVE"),
        mutant("tables-are-never-active", "TABLE-001")
            .does("DescribeTable says CREATING forever.")
            .sets("/Table/TableStatus", "CREATING"),
        mutant("new-tables-are-not-described", "TABLE-002")
            .does("DescribeTable fails for a table in its first five minutes.")
            .on("DescribeTable")
            .when(|model, call| {
                let created_s = model.describe_table(call.table_name()).number("/CreationDateTime");
                created_s.is_some_and(|created_s| model.now_s() - created_s < 300.0)
            })
            .rejects("ResourceNotFoundException"),
        mutant("duplicate-create-table-has-wrong-message", "TABLE-003")
            .does("CreateTable gives the wrong message for a table that is still CREATING.")
            .on("CreateTable")
            .on_error("Table is being created")
            .rejects("ResourceInUseException"),
        mutant("create-table-is-idempotent", "TABLE-003")
            .does("CreateTable on an existing table succeeds and returns its description.")
            .on("CreateTable")
            .on_error("ResourceInUseException")
            .handles(|model, call| model.table_description(&call)),
        mutant("recreated-table-reuses-table-id", "TABLE-004")
            .does("A recreated table has the id of its predecessor.")
            .edits_response(|model, _, body| keep_first_value(model, body, "TableId")),
        mutant("on-demand-by-default", "TABLE-005")
            .does("Without a BillingMode a table is on demand.")
            .on("CreateTable")
            .without_members("BillingMode")
            .edits_request(|body| {
                body.put("/BillingMode", "PAY_PER_REQUEST");
                body.remove_at("/ProvisionedThroughput");
            }),
        mutant("capacity-of-on-demand-tables-is-ignored", "TABLE-005")
            .does("On-demand tables may state a capacity.")
            .on("CreateTable")
            .when(|_, call| call.text("BillingMode") == "PAY_PER_REQUEST")
            .ignores("ProvisionedThroughput"),
        mutant("on-demand-table-omits-provisioned-throughput", "TABLE-006")
            .does("On-demand tables report no ProvisionedThroughput at all.")
            .edits_response(|_, _, body| {
                if body.text("/Table/BillingModeSummary/BillingMode") == "PAY_PER_REQUEST" {
                    body.remove_at("/Table/ProvisionedThroughput");
                }
            }),
        mutant("any-number-of-local-indexes", "TABLE-007")
            .does("A table may have more than five local indexes.")
            .edits_request(|body| {
                let indexes = body.list("/LocalSecondaryIndexes");
                let (kept, dropped) = indexes.split_at(indexes.len().min(5));
                let dropped_sort_keys: Vec<_> =
                    dropped.iter().map(|it| it.text("/KeySchema/1/AttributeName")).collect();
                body.retain("/LocalSecondaryIndexes", |it| kept.contains(it));
                body.retain("/AttributeDefinitions", |it| !dropped_sort_keys.contains(&it.text("/AttributeName")));
            }),
        mutant("local-indexes-without-a-sort-key", "TABLE-008")
            .does("A table without a sort key may have local indexes.")
            .on("CreateTable")
            .with_members("LocalSecondaryIndexes")
            .when(|_, call| call.body.list("/KeySchema").len() == 1)
            .edits_request(|body| {
                let key = body["KeySchema"][0]["AttributeName"].clone();
                body.remove_at("/LocalSecondaryIndexes");
                body.retain("/AttributeDefinitions", |it| it["AttributeName"] == key);
            }),
        mutant("updates-are-done-at-once", "TABLE-009")
            .does("UpdateTable answers ACTIVE.")
            .on("UpdateTable")
            .sets("/TableDescription/TableStatus", "ACTIVE"),
        mutant("updates-may-overlap", "TABLE-009")
            .does("A table that is UPDATING can be updated again.")
            .on("UpdateTable")
            .on_error("ResourceInUseException")
            .handles(|model, call| model.forward_after(1.0, &call)),
        mutant("several-indexes-in-one-update", "TABLE-010")
            .does("One UpdateTable may create several indexes.")
            .on("UpdateTable")
            .edits_request(|body| {
                if let Some(first) = body.pointer("/GlobalSecondaryIndexUpdates/0") {
                    body["GlobalSecondaryIndexUpdates"] = json!([first]);
                }
            }),
        mutant("a-stream-may-come-with-any-change", "TABLE-032")
            .does("UpdateTable accepts a new table class together with a stream.")
            .on("UpdateTable")
            .edits_request(|body| {
                if body.get("TableClass").is_some() {
                    body.remove_at("/StreamSpecification");
                }
            }),
        mutant("index-build-blocks-table-updates", "TABLE-010")
            .does("While an index is built, every UpdateTable is ResourceInUseException.")
            .on("UpdateTable")
            .when(|model, call| {
                let table = model.describe_table(call.table_name());
                table["GlobalSecondaryIndexes"][0]["IndexStatus"] == "CREATING"
            })
            .rejects("ResourceInUseException"),
        mutant("new-indexes-are-active-at-once", "TABLE-011")
            .does("A new index is ACTIVE in the answer to UpdateTable.")
            .edits_response_objects(|object| {
                if object.get("IndexStatus").is_some() {
                    object.put("/IndexStatus", "ACTIVE");
                    object.remove_at("/Backfilling");
                }
            }),
        mutant("deletion-answers-active", "TABLE-012")
            .does("DeleteTable answers with the table as it was, ACTIVE.")
            .on("DeleteTable")
            .sets("/TableDescription/TableStatus", "ACTIVE"),
        mutant("tables-are-deleting-forever", "TABLE-012")
            .does("A deleted table stays DELETING.")
            .on("DeleteTable DescribeTable")
            .handles(|model, call| {
                let reply = model.forward(&call);
                let name = call.table_name();
                if call.is("DeleteTable") && reply.is_ok() {
                    model.remember(name, reply.body["TableDescription"].clone());
                } else if !reply.is_ok() && model.memory.contains_key(name) {
                    return Reply::ok(json!({ "Table": model.recall(name) }));
                }
                reply
            }),
        mutant("creating-table-can-be-deleted", "TABLE-013")
            .does("A table that is CREATING can be deleted.")
            .on("DeleteTable")
            .on_error("ResourceInUseException")
            .handles(|model, call| model.forward_after(1.0, &call)),
        mutant("a-second-deletion-succeeds", "TABLE-013")
            .does("Deleting a table that is DELETING succeeds again.")
            .on("DeleteTable")
            .while_table("TableName", "DELETING")
            .handles(|model, call| model.table_description(&call)),
        mutant("deletion-protection-is-ignored", "TABLE-014")
            .does("A protected table can be deleted.")
            .on("DeleteTable")
            .on_error("ValidationException")
            .handles(|model, call| {
                let name = call.table_name();
                let unprotect = json!({ "TableName": name, "DeletionProtectionEnabled": false });
                model.call("UpdateTable", unprotect);
                model.forward_after(1.0, &call)
            }),
        mutant("protected-by-default", "TABLE-015")
            .does("A new table is protected from deletion.")
            .on("CreateTable")
            .defaults("DeletionProtectionEnabled", true),
        mutant("list-tables-ignores-limit", "TABLE-017")
            .does("ListTables ignores Limit.")
            .on("ListTables")
            .ignores("Limit"),
        mutant("list-tables-starts-over", "TABLE-017")
            .does("ListTables ignores ExclusiveStartTableName once the first page was read.")
            .on("ListTables")
            .with_members("ExclusiveStartTableName")
            .handles(|model, call| {
                let mut reply = model.forward(&call.without("ExclusiveStartTableName"));
                reply.body.remove_at("/LastEvaluatedTableName");
                reply
            }),
        mutant("table-ids-in-capitals", "TABLE-018").does("A TableId is an upper-case UUID.").edits_response_objects(
            |object| {
                if let Some(id) = object["TableId"].as_str() {
                    object["TableId"] = json!(id.to_uppercase());
                }
            },
        ),
        mutant("unknown-counts-are-minus-one", "TABLE-019")
            .does("A table that was never counted has -1 items.")
            .edits_response_objects(|object| {
                for member in ["ItemCount", "TableSizeBytes"] {
                    if object.get(member).is_some() {
                        object[member] = json!(-1);
                    }
                }
            }),
        mutant("standard-class-is-reported", "TABLE-020")
            .does("A table with the default class reports a TableClassSummary.")
            .sets_if_missing("/Table/TableClassSummary", json!({ "TableClass": "STANDARD" })),
        mutant("table-class-is-ignored", "TABLE-020")
            .does("The infrequent-access class is accepted and forgotten.")
            .ignores("TableClass"),
        mutant("describe-limits-omits-table-limits", "TABLE-023")
            .does("DescribeLimits returns only the account's limits.")
            .hides("/TableMaxReadCapacityUnits /TableMaxWriteCapacityUnits"),
        mutant("the-view-type-can-be-changed", "TABLE-024")
            .does("An enabled stream can be given another view type.")
            .on("UpdateTable")
            .with_members("StreamSpecification")
            .on_error("ValidationException")
            .handles(|model, call| model.table_description(&call)),
        mutant("encryption-is-always-described", "TABLE-025")
            .does("Every table has an SSEDescription.")
            .sets_if_missing("/Table/SSEDescription", json!({ "Status": "ENABLED", "SSEType": "AES256" })),
        mutant("item-calls-accepted-while-creating", "TABLE-026")
            .does("A table that is CREATING accepts item operations.")
            .on("PutItem GetItem Scan Query")
            .on_error("ResourceNotFoundException")
            .handles(|model, call| model.forward_after(1.0, &call)),
        mutant("item-calls-rejected-while-deleting", "TABLE-026")
            .does("Calls on items do not find a table that is DELETING.")
            .on("PutItem GetItem Scan Query")
            .while_table("TableName", "DELETING")
            .rejects_with_message("ResourceNotFoundException", "Requested resource not found"),
    ]
}
