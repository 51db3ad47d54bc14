//! Mutants for the content of point-in-time restores (clauses `PITR-RESTORE-*`, `CONSISTENCY-*` and
//! `RESTORED-SETTINGS-*`).

use super::content::is_expired;
use super::recovery::{EARLIEST_TIME_POINTER, with_latest_time};
use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("restore-time-is-ignored", "PITR-RESTORE-011")
            .does("The latest time is restored instead of the requested one.")
            .on(RESTORE_TO_TIME)
            .with_members("RestoreDateTime")
            .handles(|model, call| model.forward(&with_latest_time(&call))),
        mutant("restore-point-a-second-late", "PITR-RESTORE-011")
            .does("A restore includes writes made more than a second after the requested time.")
            .handles(|model, call| shift_restore_time(model, &call, 1.25)),
        mutant("restore-point-a-second-early", "CONSISTENCY-012")
            .does("A restore misses writes made more than a second before the requested time.")
            .handles(|model, call| shift_restore_time(model, &call, -1.25)),
        mutant("restore-point-a-minute-early", "CONSISTENCY-009")
            .does("A restore returns the state of 62 seconds before the requested time.")
            .handles(|model, call| shift_restore_time(model, &call, -62.0)),
        mutant("deletions-are-lost", "PITR-RESTORE-011")
            .does("Items deleted before the restore time reappear in the restored table.")
            .on("DeleteItem Scan")
            .handles(|model, call| {
                if call.is("DeleteItem")
                    && let Some(item) = item_before_write(model, &call)
                {
                    model.append_remembered(call.table_name(), item);
                }
                let mut reply = model.forward(&call);
                let deleted = model.recall(&restore_source_name(model, &call)).list("");
                if !deleted.is_empty() {
                    let mut items = reply.body.list("/Items");
                    for item in deleted {
                        if items.iter().all(|restored| restored["pk"] != item["pk"]) {
                            items.push(item);
                        }
                    }
                    set_items(&mut reply.body, items);
                }
                reply
            }),
        mutant("restore-loses-updates", "PITR-RESTORE-011")
            .does("An updated item is restored in its original version.")
            .on("UpdateItem Scan")
            .without_members("IndexName")
            .handles(|model, call| {
                if call.is("UpdateItem")
                    && let Some(item) = item_before_write(model, &call)
                {
                    model.remember_first(first_version_key(call.table_name(), &item), item);
                }
                let mut reply = model.forward(&call);
                let source = restore_source_name(model, &call);
                for item in reply.body.children_mut("/Items") {
                    if let Some(first) = model.memory.get(&first_version_key(&source, item)) {
                        *item = first.clone();
                    }
                }
                reply
            }),
        mutant("restored-index-reads-live-source", "CONSISTENCY-008")
            .does("Scanning a restored table's index returns the source's current entries.")
            .on("Scan")
            .with_members("IndexName")
            .when(|model, call| !restore_source_name(model, call).is_empty())
            .handles(|model, call| {
                let source = restore_source_name(model, &call);
                model.forward(&call.with("TableName", source))
            }),
        mutant("pitr-restore-uses-historical-capacity", "RESTORED-SETTINGS-005")
            .does("A point-in-time restore uses the source's earlier capacity, not its current one.")
            .on("UpdateTable DescribeTable")
            .handles(|model, call| {
                let name = call.table_name();
                if call.is("UpdateTable") && call.has("ProvisionedThroughput") {
                    let old_capacity = model.describe_table(name)["ProvisionedThroughput"].take();
                    model.remember(name, old_capacity);
                }
                let mut reply = model.forward(&call);
                let old_capacity = model.recall(&restore_source_name(model, &call));
                if old_capacity.is_object() {
                    reply.body.put("/Table/ProvisionedThroughput", old_capacity);
                }
                reply
            }),
        mutant("source-rejects-writes-during-restore", "PITR-RESTORE-013")
            .does("The source table rejects writes while a restore runs.")
            .on("PutItem")
            .when(|model, call| model.has_running_restore(|request, _| request["SourceTableName"] == call.table_name()))
            .rejects("ResourceInUseException"),
        mutant("pitr-restore-omits-items-expired-since", "PITR-RESTORE-022")
            .does("A restore omits items that expired after the restore time.")
            .on("Scan")
            .when(|model, call| !restore_source_name(model, call).is_empty())
            .edits_response(|model, call, body| {
                let now_s = model.now_s();
                let mut items = model.forward(&call.without("Select")).body.list("/Items");
                items.retain(|item| !is_expired(item, "expires", now_s));
                set_items(body, items);
            }),
        mutant("restored-table-inherits-recovery-window", "PITR-RESTORE-023")
            .does("A restored table reports its source's EarliestRestorableDateTime.")
            .edits_response(|model, call, body| {
                let source = model.recovery_description(restore_source_name(model, call));
                let start = &source["EarliestRestorableDateTime"];
                if start.is_number() && body.pointer(EARLIEST_TIME_POINTER).is_some() {
                    body.put(EARLIEST_TIME_POINTER, start.clone());
                }
            }),
    ]
}

/// Shifts the restore time by `offset_s` seconds, if the result is restorable.
fn shift_restore_time(model: &mut Model, call: &Call, offset_s: f64) -> Reply {
    if let (true, Some(time_s)) = (call.is(RESTORE_TO_TIME), call.body.number("/RestoreDateTime")) {
        let mut reply = model.forward(&call.with("RestoreDateTime", time_s + offset_s));
        if !reply.is_error("InvalidRestoreTimeException") {
            let reported = "/TableDescription/RestoreSummary/RestoreDateTime";
            reply.body.put(reported, time_s);
            return reply;
        }
    }
    model.forward(call)
}

/// The name of the table from which the call's table was restored to a point in time; empty if it was not.
fn restore_source_name(model: &Model, call: &Call) -> String {
    let restore = model.restore_request(call.table_name());
    restore.text("/SourceTableName").to_owned()
}

/// The current state of the item that a call is about to write.
fn item_before_write(model: &mut Model, call: &Call) -> Option<Value> {
    model.call("GetItem", call.table_and_key()).body.get("Item").cloned()
}

/// The name under which the first version of an item is remembered.
fn first_version_key(table: &str, item: &Value) -> String {
    format!("{table} {}", item["pk"])
}

/// Replaces the items of a Scan response, or only its count if it has no `Items`.
fn set_items(page: &mut Value, items: Vec<Value>) {
    page.put("/Count", items.len());
    if page.get("Items").is_some() {
        page.put("/Items", items);
    }
}
