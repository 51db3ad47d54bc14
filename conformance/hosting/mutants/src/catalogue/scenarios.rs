//! Mutants for the slips of an author who adds history, backups, exports and imports to a service. The scenarios catch
//! them.
//!
//! A mutant cannot reach into the model's history. So it sends each call to a second table as well, which stands for
//! the history, and takes restores and exports from there. The slip is in what that table is told.

use lookback_traffic::statements::without_statements;

use crate::mutant::{Layer, MutantBuilder, ThreadSafe};
use crate::prelude::*;

const WRITES: &str = "PutItem UpdateItem DeleteItem BatchWriteItem TransactWriteItems";
const WINDOW_S: f64 = 35.0 * 86_400.0;

pub fn mutants() -> Vec<Mutant> {
    [history_mutants(), copy_mutants(), member_mutants()].concat()
}

fn history_mutants() -> Vec<Mutant> {
    vec![
        mutant("history-forgets-writes-by-arn", "PITR-RESTORE-011")
            .does("A write that names its table by its ARN leaves no version.")
            .tells_history(|_, call| (!names_arn(&call)).then_some(call)),
        mutant("changes-lack-writes-by-arn", "EXPORT-INCR-011")
            .does("A write that names its table by its ARN is in no incremental export.")
            .tells_history(|_, call| (!names_arn(&call)).then_some(call)),
        mutant("history-forgets-deletes-in-batches", "PITR-RESTORE-011")
            .does("Of a BatchWriteItem, only the puts leave a version.")
            .tells_history(|_, call| {
                Some(call.edited(|body| {
                    let tables = body.get_mut("RequestItems").and_then(Value::as_object_mut);
                    for requests in tables.into_iter().flat_map(|it| it.values_mut()) {
                        requests.retain("", |it| it.get("DeleteRequest").is_none());
                    }
                }))
            }),
        mutant("history-forgets-statements", "PITR-RESTORE-011")
            .does("The service offers PartiQL, but its writes leave no version.")
            .tells_history_and_offers_partiql(),
        mutant("history-keeps-cancelled-transactions", "PITR-RESTORE-011")
            .does("The writes of a cancelled transaction are rolled back, but their versions stay.")
            .tells_history(|_, call| match call.is("TransactWriteItems") {
                true => Some(call.edited(|body| {
                    // A check without its condition would make the whole request invalid.
                    if let Some(actions) = body["TransactItems"].as_array_mut() {
                        actions.retain(|it| it.get("ConditionCheck").is_none());
                    }
                    body.for_each_object(|it| it.remove_at("/ConditionExpression"))
                })),
                false => Some(call),
            }),
        mutant("history-is-kept-by-table-name", "SURVIVAL-008")
            .does("A new table inherits the history of a deleted one of the same name.")
            .tells_history(|_, call| (!call.is("DeleteTable")).then_some(call)),
        mutant("history-resumes-after-a-gap", "PITR-RESTORE-010")
            .does("Recovery that is turned on again continues the old history, without the writes in between.")
            .tells_history(|model, call| {
                if call.is("UpdateContinuousBackups") {
                    model.remember("is off", call.sets_pitr_enabled(false));
                }
                (!call.is(WRITES) || model.recall("is off") != true).then_some(call)
            }),
        mutant("pruning-drops-the-last-version", "PITR-RESTORE-011")
            .does("Versions older than the window are dropped, even the current one of an item.")
            .tells_history(|model, call| {
                let (now_s, last_s) = (model.now_s(), model.recall("last call").as_f64());
                model.remember("last call", now_s);
                if last_s.is_some_and(|last_s| now_s - last_s > WINDOW_S) {
                    empty_histories(model);
                }
                Some(call)
            }),
        mutant("history-keeps-256-writes", "PITR-RESTORE-011").does("Only the last 256 writes can be undone.").handles(
            |model, call| {
                if call.is(WRITES) {
                    model.append_remembered("writes", model.now_s().into());
                }
                let Some(asked_s) = call.body.number("/RestoreDateTime") else {
                    return model.forward(&call);
                };
                let times = model.recall("writes").list("");
                let oldest_s = times.iter().rev().nth(256).and_then(Value::as_f64);
                match oldest_s.filter(|oldest_s| *oldest_s > asked_s) {
                    Some(oldest_s) => model.forward(&call.with("RestoreDateTime", oldest_s + 1.0)),
                    None => model.forward(&call),
                }
            },
        ),
    ]
}

fn copy_mutants() -> Vec<Mutant> {
    vec![
        mutant("backup-shares-nested-values", "SURVIVAL-005")
            .does("A backup copies its items but not their maps and lists, so later updates of those reach it.")
            .handles(|model, call| {
                let is_nested = call.is("UpdateItem") && call.text("UpdateExpression").contains('.');
                if call.is("CreateBackup") {
                    model.remember("updates", json!([]));
                } else if is_nested && model.recall("updates").is_array() {
                    model.append_remembered("updates", call.body.clone());
                }
                let reply = model.forward(&call);
                let is_copy = model.restore_request(call.table_name())["BackupArn"].is_string();
                if is_copy && reply.body.text("/Table/TableStatus") == "ACTIVE" {
                    for update in model.recall("updates").list("") {
                        let update = Call::of("UpdateItem", &update);
                        model.forward(&update.with("TableName", call.table_name()));
                    }
                }
                reply
            }),
    ]
}

/// A request member that changes the data is accepted, and has no effect.
fn member_mutants() -> Vec<Mutant> {
    vec![
        mutant("export-accepts-and-ignores-its-filter", "EXPORT-FULL-023")
            .does("FilterSpecification has no effect.")
            .ignores("FilterSpecification"),
        mutant("export-ignores-its-projection", "EXPORT-FULL-023")
            .does("Only the conditions of a FilterSpecification have an effect.")
            .when(|_, call| call.body["FilterSpecification"]["ProjectionExpression"].is_string())
            .ignores("FilterSpecification"),
        mutant("incremental-export-ignores-its-view", "EXPORT-INCR-005")
            .does("NEW_IMAGE exports the old images too.")
            .ignores("IncrementalExportSpecification/ExportViewType"),
        mutant("compressed-csv-loses-its-options", "IMPORT-034")
            .does("The delimiter is passed on only for objects that are not compressed.")
            .with_members("InputCompressionType")
            .ignores("InputFormatOptions"),
    ]
}

pub fn names_arn(call: &Call) -> bool {
    call.is(WRITES) && call.body.to_string().contains("arn:aws:")
}

fn tables(model: &Model) -> Vec<String> {
    let names = model.recall("tables").list("");
    names.iter().map(|it| it.text("").to_owned()).collect()
}

pub fn empty_histories(model: &mut Model) {
    for history in tables(model).iter().map(|name| format!("{name}.history")) {
        let schema = model.describe_table(history.as_str()).list("/KeySchema");
        for item in model.items(&history) {
            let key = super::content::key_of(&item, &schema);
            model.call("DeleteItem", json!({ "TableName": history, "Key": key }));
        }
    }
}

impl MutantBuilder {
    /// Keeps a faithful history of everything but statements.
    fn tells_history_and_offers_partiql(self) -> Mutant {
        let Layer::Model(faithful) = mutant("", "").tells_history(|_, call| Some(call)).layer else {
            panic!("not a mutant of the model");
        };
        self.handles(move |model, call| match without_statements(&call.body) {
            Some(transaction) => model.call("TransactWriteItems", transaction),
            None => faithful(model, call),
        })
    }

    /// Keeps a second table beside each one, which gets what `slip` makes of a call, if anything.
    pub fn tells_history(self, slip: impl Fn(&mut Model, Call) -> Option<Call> + ThreadSafe) -> Mutant {
        self.handles(move |model, call| {
            if call.is("CreateTable") && !tables(model).iter().any(|it| it == call.table_name()) {
                model.append_remembered("tables", call.table_name().into());
            }
            let names = tables(model);
            let for_history = call.rewritten(|text| {
                names.iter().fold(text.to_owned(), |text, name| {
                    text.replace(&format!("{name}\""), &format!("{name}.history\""))
                })
            });
            if call.is(EXPORT) {
                return model.forward(&for_history);
            }
            if call.is(RESTORE_TO_TIME) {
                let target = call.text("TargetTableName");
                return model.forward(&for_history.with("TargetTableName", target));
            }
            let is_told =
                call.is(WRITES) || call.is("CreateTable DeleteTable UpdateContinuousBackups UpdateTimeToLive");
            if is_told
                && for_history.raw != call.raw
                && let Some(mut told) = slip(model, for_history)
            {
                // With the same token, the live table's transaction would be rejected.
                if told.has("ClientRequestToken") {
                    let token = String::from_iter(told.text("ClientRequestToken").chars().rev());
                    told = told.with("ClientRequestToken", token);
                }
                model.forward(&told);
            }
            model.forward(&call)
        })
    }
}
