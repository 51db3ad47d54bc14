//! Live tables with defects, as emulators have them.

use std::sync::Arc;

use crate::model::Behaviour;
use crate::prelude::*;
use crate::{item_reads, item_values, item_writes, legacy, transactions};

fn rejects(name: &'static str, is_hit: fn(&Call) -> bool) -> Mutant {
    let mutant = mutant(name, "").when(move |_, call| is_hit(call));
    mutant.handles(|_, _| Reply::error("ValidationException", "not understood"))
}

fn mentions(call: &Call, text: &str) -> bool {
    call.body.to_string().contains(text)
}

/// Habits of emulators that leave recovery faithful.
pub fn habits() -> Vec<Mutant> {
    let ignores =
        |name, member: &'static str| mutant(name, "").handles(move |model, call| model.forward(&call.without(member)));
    vec![
        rejects("no-index-scan", |it| it.is("Scan") && it.has("IndexName")),
        rejects("no-legacy-update", |it| it.has("AttributeUpdates")),
        rejects("no-remove", |it| mentions(it, "REMOVE ")),
        rejects("no-update", |it| it.is("UpdateItem")),
        rejects("no-batch-write", |it| it.is("BatchWriteItem")),
        rejects("no-transaction", |it| it.is("TransactWriteItems")),
        rejects("no-batch-get", |it| it.is("BatchGetItem")),
        rejects("no-consistent-scan", |it| it.is("Scan") && it.has("ConsistentRead")),
        rejects("no-local-index", |it| it.has("LocalSecondaryIndexes")),
        rejects("no-binary-set", |it| it.operation().contains("Item") && mentions(it, r#""BS""#)),
        rejects("no-deletion", |it| it.is("DeleteItem")),
        rejects("no-get", |it| it.is("GetItem")),
        rejects("no-query", |it| it.is("Query")),
        mutant("reads-add-an-attribute", "").on("Scan Query").edits_response(|_, _, body| {
            let items = body.get_mut("Items").and_then(Value::as_array_mut);
            for item in items.into_iter().flatten() {
                item["_version"] = json!({ "N": "1" });
            }
        }),
        mutant("scans-trim-strings", "").on("Scan").edits_response(|_, _, body| {
            body["Items"].for_each_object(|it| {
                if let Some(Value::String(text)) = it.get_mut("S")
                    && !text.trim().is_empty()
                {
                    *text = text.trim().to_owned();
                }
            })
        }),
        mutant("scans-repeat-an-item", "").on("Scan").edits_response(|_, _, body| {
            if let Some(Value::Array(items)) = body.get_mut("Items") {
                items.extend(items.first().cloned());
            }
        }),
        mutant("scans-ignore-the-index", "").on("Scan").ignores("IndexName"),
        mutant("listings-ignore-the-type", "").on("ListBackups").edits_request(|it| it["BackupType"] = json!("ALL")),
        mutant("listings-ignore-the-table", "").on("ListBackups").ignores("TableName"),
        mutant("batches-drop-a-write", "").on("BatchWriteItem").edits_request(|body| {
            let tables = body["RequestItems"].as_object_mut().unwrap().values_mut();
            for writes in tables.filter_map(Value::as_array_mut).filter(|it| it.len() > 1) {
                writes.pop();
            }
        }),
        mutant("updates-are-dropped", "").on("UpdateItem").returns(json!({})),
        ignores("no-condition", "ConditionExpression"),
        ignores("no-direction", "ScanIndexForward"),
        mutant("no-token", "")
            .on("TransactWriteItems")
            .handles(|model, call| model.forward(&call.without("ClientRequestToken"))),
        mutant("deletions-are-dropped", "").on("DeleteItem").handles(|_, _| Reply::ok(json!({}))),
    ]
}

pub fn of_the_live_table() -> Vec<Mutant> {
    let mutants = [
        item_writes::mutants(),
        item_reads::mutants(),
        item_values::mutants(),
        legacy::mutants(),
        transactions::mutants(),
    ];
    mutants.concat()
}

/// Live tables with defects of writes and of reads, to put in front of a mutant of a path.
pub const LIVE_TABLES: [(&str, Defect); 4] = [
    ("wrong-updates", |model, call, next| match call.is("UpdateItem") {
        true if mentions(&call, "REMOVE ") => Reply::error("ValidationException", "not understood"),
        true if mentions(&call, "list_append") => Reply::ok(json!({})),
        _ => next(model, call),
    }),
    ("stamped-puts", |model, call, next| {
        let stamp = |it: &mut Value| {
            // A stamp must not make an item too large.
            if let Some(item) = it.get_mut("Item").filter(|it| it.to_string().len() < 100_000) {
                item["_stamp"] = json!({ "N": "1" });
            }
        };
        next(model, call.edited(|body| body.for_each_object(stamp)))
    }),
    ("stamped-scans", |model, call, next| {
        let (is_scan, mut reply) = (call.is("Scan"), next(model, call));
        let items = reply.body.get_mut("Items").and_then(Value::as_array_mut);
        for item in items.into_iter().flatten().filter(|_| is_scan) {
            item["_version"] = json!({ "N": "1" });
        }
        reply
    }),
    ("repeating-scans", |model, call, next| {
        let (is_scan, mut reply) = (call.is("Scan"), next(model, call));
        if let Some(Value::Array(items)) = reply.body.get_mut("Items").filter(|_| is_scan) {
            items.splice(..0, items.first().cloned());
        }
        reply
    }),
];

type Defect = fn(&mut Model, Call, &Behaviour) -> Reply;

pub fn beside(defect: Defect, behaviour: &Behaviour) -> Behaviour {
    let behaviour = Arc::clone(behaviour);
    Arc::new(move |model, call| defect(model, call, &behaviour))
}
