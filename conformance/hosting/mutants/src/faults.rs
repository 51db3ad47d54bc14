//! Mutants that are right until a fault strikes: a crash, a lost or repeated request, or a wrong clock. Only the
//! simulation runs them, so they are not among [`crate::all`].
//!
//! A crash reaches a mutant as a call of [`CRASH`]. Saved plans name their mutant, so the names have to stay.

use std::collections::BTreeMap;

use crate::model::CRASH;
use crate::prelude::*;

/// What a mutant puts before a token so that the model takes it for a new one.
const FORGOTTEN: &str = "again:";

pub fn mutants() -> Vec<Mutant> {
    [of_crashes(), of_retries(), of_clocks()].concat()
}

fn of_crashes() -> Vec<Mutant> {
    vec![
        mutant("restart-loses-the-last-puts", "CONSISTENCY-001")
            .does("A PutItem is acknowledged at once, and reaches the disk five seconds later.")
            .on("PutItem Crash")
            .handles_with_state(|undoings: &mut Vec<(f64, Call)>, model, call| {
                undoings.retain(|(at_s, _)| *at_s > model.now_s() - 5.0);
                if call.is(CRASH) {
                    undoings.drain(..).rev().for_each(|(_, undoing)| drop(model.forward(&undoing)));
                    return model.forward(&call);
                }
                let (table, key) = (call.table_name(), key_of(model, call.table_name(), &call.body["Item"]));
                let read = json!({ "TableName": table, "Key": key, "ConsistentRead": true });
                let undoing = match model.call("GetItem", read).body.get("Item") {
                    Some(item) => Call::of("PutItem", &json!({ "TableName": table, "Item": item })),
                    None => Call::of("DeleteItem", &json!({ "TableName": table, "Key": key })),
                };
                undoings.push((model.now_s(), undoing));
                model.forward(&call)
            }),
        mutant("restart-forgets-expiry-timers", "SYSTEM-BACKUP-006")
            .does("A timer removes each SYSTEM backup from the listing, and a restart does not set it again.")
            .on("ListBackups Crash")
            .handles_with_state(|[listed, timerless]: &mut [BTreeMap<String, Value>; 2], model, call| {
                let mut reply = model.forward(&call);
                let is_expired = |summary: &Value| summary.number("/BackupExpiryDateTime") < Some(model.now_s() - 10.0);
                if call.is(CRASH) {
                    timerless.extend(std::mem::take(listed).into_iter().filter(|(_, it)| !is_expired(it)));
                }
                let is_whole_listing = call.text("BackupType") == "ALL" && !call.has("TableName");
                let is_last_page = reply.body.get("LastEvaluatedBackupArn").is_none();
                if let Some(Value::Array(summaries)) = reply.body.get_mut("BackupSummaries") {
                    for summary in summaries.iter().filter(|it| it["BackupType"] == "SYSTEM") {
                        listed.insert(summary.text("/BackupArn").to_owned(), summary.clone());
                    }
                    let expired = timerless.values().filter(|it| is_expired(it));
                    summaries.extend(expired.filter(|_| is_whole_listing && is_last_page).cloned());
                }
                reply
            }),
        mutant("restart-ends-a-restore-early", "CONSISTENCY-001")
            .does("A table that is being restored during a crash becomes ACTIVE with half of its items.")
            .on("DescribeTable Crash")
            .handles(|model, call| {
                let targets = Vec::from_iter(model.common.restores.keys().filter(|_| call.is(CRASH)).cloned());
                for target in targets {
                    if model.describe_table(&*target)["TableStatus"] == "CREATING" {
                        model.remember(target, true);
                    }
                }
                let (reply, table) = (model.forward(&call), call.table_name());
                if reply.body.text("/Table/TableStatus") == "ACTIVE" && model.memory.remove(table).is_some() {
                    let items = model.items(table);
                    for item in &items[items.len() / 2..] {
                        let key = key_of(model, table, item);
                        model.call("DeleteItem", json!({ "TableName": table, "Key": key }));
                    }
                }
                reply
            }),
        mutant("restart-drops-a-creating-backup", "SURVIVAL-001")
            .does("A backup is stored only once it is AVAILABLE, so a crash loses one that is CREATING.")
            .on("CreateBackup DescribeBackup RestoreTableFromBackup Crash")
            .handles(|model, call| {
                if model.memory.contains_key(call.backup_arn()) {
                    return Reply::error("BackupNotFoundException", "Backup not found");
                }
                if let (true, Value::String(arn)) = (call.is(CRASH), model.recall("newest"))
                    && model.describe_backup(&*arn)["BackupDetails"]["BackupStatus"] == "CREATING"
                {
                    model.remember(arn, true);
                }
                let reply = model.forward(&call);
                if call.is("CreateBackup") {
                    model.remember("newest", reply.body.text("/BackupDetails/BackupArn"));
                }
                reply
            }),
        mutant("restart-skips-the-system-backup", "SYSTEM-BACKUP-001")
            .does("A restart finishes the deletion of a table, but does not take its SYSTEM backup.")
            .on("DeleteTable ListBackups Crash")
            .handles(|model, call| {
                if call.is("DeleteTable") {
                    model.remember("deleted", call.table_name());
                } else if call.is(CRASH) {
                    let table = model.describe_table(model.recall("deleted"));
                    if table["TableStatus"] == "DELETING" {
                        model.remember(table.text("/TableId"), true);
                    }
                }
                let mut reply = model.forward(&call);
                reply.body.retain("/BackupSummaries", |it| it["BackupType"] != "SYSTEM" || !model.memory.contains_key(it.text("/TableId")));
                reply
            }),
        mutant("restart-forgets-tokens", "EXPORT-API-001")
            .does("The tokens of exports are kept in memory, so a retry after a crash starts a second export.")
            .on("ExportTableToPointInTime DescribeExport Crash")
            .handles(|model, call| {
                if call.is(CRASH) {
                    model.memory.values_mut().for_each(|is_known| *is_known = false.into());
                }
                let is_forgotten = call.is(EXPORT) && model.remember_first(call.text("ClientToken"), true.into()) == false;
                forward_export(model, &call, is_forgotten)
            }),
        mutant("restart-compacts-the-history", "PITR-RESTORE-011")
            .does("A restart keeps only the latest version of each item, so an earlier time is restored as that of the crash.")
            .on("RestoreTableToPointInTime Crash")
            .handles(|model, call| {
                if call.is(CRASH) {
                    model.remember("crash", (model.now_s() * 1e3).floor() / 1e3);
                }
                let (crash_s, requested_s) = (model.recall("crash").as_f64(), call.body.number("/RestoreDateTime"));
                if requested_s.is_none() || crash_s <= requested_s {
                    return model.forward(&call);
                }
                let window = model.recovery_description(call.text("SourceTableName"));
                let restorable_s = window.number("/EarliestRestorableDateTime")..=window.number("/LatestRestorableDateTime");
                if !restorable_s.contains(&requested_s) || !restorable_s.contains(&crash_s) {
                    return model.forward(&call);
                }
                let mut reply = model.forward(&call.with("RestoreDateTime", crash_s));
                reply.body.put("/TableDescription/RestoreSummary/RestoreDateTime", requested_s);
                reply
            }),
    ]
}

fn of_retries() -> Vec<Mutant> {
    vec![
        mutant("retry-starts-a-second-export", "EXPORT-API-001")
            .does("Until an export is COMPLETED, its token is only in a cache that drops unused entries after five seconds.")
            .on("ExportTableToPointInTime DescribeExport Crash")
            .handles_with_state(|unused: &mut BTreeMap<String, (f64, String)>, model, call| {
                // A restart reads all tokens from the stored exports.
                unused.retain(|_, _| !call.is(CRASH));
                let token = call.text("ClientToken");
                let is_forgotten = unused.remove(token).is_some_and(|(at_s, arn)| {
                    let export = model.call("DescribeExport", json!({ "ExportArn": arn })).body;
                    model.now_s() > at_s + 5.0 && export.text("/ExportDescription/ExportStatus") == "IN_PROGRESS"
                });
                let reply = forward_export(model, &call, is_forgotten);
                if call.is(EXPORT) && reply.is_ok() && model.memory.insert(token.to_owned(), Value::Null).is_none() {
                    let arn = reply.body.text("/ExportDescription/ExportArn").to_owned();
                    unused.insert(token.to_owned(), (model.now_s(), arn));
                }
                reply
            }),
        mutant("only-the-last-token-is-kept", "ITEM-019")
            .does("Each connection remembers the token of its last transaction only, so a request that its successors overtake is applied again.")
            .on("TransactWriteItems")
            .handles_with_state(|last: &mut BTreeMap<u32, String>, model, call| {
                let token = call.text("ClientRequestToken");
                let is_last = last.insert(model.sender().client, token.to_owned()).is_some_and(|it| it == token);
                let is_repeated = model.memory.insert(token.to_owned(), Value::Null).is_some();
                match is_repeated && !is_last {
                    true => model.forward(&call.without("ClientRequestToken")),
                    false => model.forward(&call),
                }
            }),
        mutant("double-deletion-leaves-two-backups", "SYSTEM-BACKUP-001")
            .does("Two DeleteTable requests within ten milliseconds both find the table ACTIVE, and each leaves a SYSTEM backup.")
            .on("DeleteTable ListBackups")
            .handles(|model, call| {
                if call.is("DeleteTable") {
                    let id = model.describe_table(call.table_name()).text("/TableId").to_owned();
                    let first_s = model.memory.insert(id.clone(), model.now_s().into()).and_then(|it| it.as_f64());
                    if first_s.is_some_and(|it| (0.0..0.01).contains(&(model.now_s() - it))) {
                        model.remember(format!("twice {id}"), true);
                    }
                }
                let mut reply = model.forward(&call);
                let is_doubled = |it: &Value| it["BackupType"] == "SYSTEM" && model.memory.contains_key(&format!("twice {}", it.text("/TableId")));
                if let Some(Value::Array(summaries)) = reply.body.get_mut("BackupSummaries") {
                    for mut second in Vec::from_iter(summaries.iter().filter(|it| is_doubled(it)).cloned()) {
                        second["BackupArn"] = second.text("/BackupArn").replace("-00000000", "-00000001").into();
                        summaries.push(second);
                    }
                }
                reply
            }),
    ]
}

fn of_clocks() -> Vec<Mutant> {
    vec![
        mutant("versions-ordered-by-the-clock", "CONSISTENCY-001")
            .does("The version of an item with the latest timestamp wins, so a PutItem is lost after the clock has stepped back.")
            .on("PutItem")
            .handles(|model, call| {
                let key = key_of(model, call.table_name(), &call.body["Item"]);
                let item = format!("{} {key}", call.table_name());
                if model.recall(&item).as_f64() > Some(model.now_s()) {
                    return Reply::ok(json!({}));
                }
                model.remember(item, model.now_s());
                model.forward(&call)
            }),
        mutant("rate-limiter-runs-backwards", "RATE-006")
            .does("The rate limiter adds tokens for the time since its last call, and takes them away if that time is negative.")
            .on("DescribeBackup DescribeContinuousBackups ListBackups")
            .handles(|model, call| {
                if model.recall(call.operation()).as_f64() > Some(model.now_s()) {
                    return Reply::error("ThrottlingException", "Rate exceeded");
                }
                model.remember(call.operation(), model.now_s());
                model.forward(&call)
            }),
        mutant("backup-dated-by-its-request", "CONSISTENCY-002")
            .does("A service that finds X-Amz-Date far from its own clock trusts the client, and reports that as BackupCreationDateTime.")
            .on("CreateBackup DescribeBackup DeleteBackup ListBackups")
            .edits_response(|model, call, body| {
                let date_s = (model.sender().date_us / 1_000) as f64 / 1e3;
                if call.is("CreateBackup") && (date_s - model.now_s()).abs() > 6.0 {
                    model.remember(body.text("/BackupDetails/BackupArn"), date_s);
                }
                body.for_each_object(|object| {
                    if let Some(date_s) = model.memory.get(object.text("/BackupArn")) {
                        object["BackupCreationDateTime"] = date_s.clone();
                    }
                });
            }),
    ]
}

fn key_of(model: &mut Model, table: &str, item: &Value) -> Value {
    let schema = model.describe_table(table).list("/KeySchema");
    let names = schema.iter().map(|it| it.text("/AttributeName"));
    Value::from_iter(names.map(|name| (name, item[name].clone())))
}

/// Forwards a call about an export. A forgotten token starts a new export, which reports that token all the same.
fn forward_export(model: &mut Model, call: &Call, is_forgotten: bool) -> Reply {
    let reply = match is_forgotten {
        true => model.forward(&call.with("ClientToken", format!("{FORGOTTEN}{}", call.text("ClientToken")))),
        false => model.forward(call),
    };
    reply.rewritten(|text| text.replace(FORGOTTEN, ""))
}
