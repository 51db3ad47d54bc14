//! Mutants that nobody picks: each kind of write, type of value and kind of index is lost or kept wrongly on each path.
//!
//! Such a mutant is two models that get the same calls. One gets them as they are, and is the live service. The other
//! gets them damaged, and is the source of the copies of one path.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_in_process::model::Model as ModelTarget;
use lookback_reference::Settings;

use super::profile::{EXPORTS, MINUTE, RECOVERY, SURVIVAL, SYSTEM_BACKUP, Subject};
use crate::hooks::modified_target::{Hooks, ModifiedTarget};
use crate::prelude::*;

/// Each row that has a path, with its name in those of the mutants.
const PATHS: [(usize, &str); 5] = [
    (MINUTE, "backup"),
    (SURVIVAL, "orphaned-backup"),
    (SYSTEM_BACKUP, "system-backup"),
    (RECOVERY, "point-in-time"),
    (EXPORTS, "export"),
];
/// Each operation that writes, with the text by which a request or one of its writes is of a kind.
const WRITES: [(&str, &str); 13] = [
    ("PutItem", ""),
    ("DeleteItem", ""),
    ("UpdateItem", "SET"),
    ("UpdateItem", "REMOVE"),
    ("UpdateItem", "ADD"),
    ("UpdateItem", "DELETE"),
    ("UpdateItem", "list_append"),
    ("UpdateItem", "AttributeUpdates"),
    ("BatchWriteItem", "PutRequest"),
    ("BatchWriteItem", "DeleteRequest"),
    ("TransactWriteItems", "Put"),
    ("TransactWriteItems", "Update"),
    ("TransactWriteItems", "Delete"),
];
const CONDITIONAL_WRITES: [&str; 4] = ["PutItem", "UpdateItem", "DeleteItem", "TransactWriteItems"];
const TYPES: [&str; 10] = ["S", "N", "B", "BOOL", "NULL", "SS", "NS", "BS", "L", "M"];
const INDEXES: [&str; 2] = ["GlobalSecondaryIndexes", "LocalSecondaryIndexes"];
/// The attributes without which an item could not be written, or would be missing from an index.
const KEYS: [&str; 5] = ["pk", "sk", "team", "score", "badge"];

#[derive(Clone, Copy, Debug)]
pub enum Damage {
    WriteIsLost(&'static str, &'static str),
    /// A write of this kind to the source, after the recovery point, reaches the copy.
    LaterWriteIsKept(&'static str, &'static str),
    RejectedWriteIsKept(&'static str),
    ValueIsLost(&'static str),
    ValueIsChanged(&'static str),
    IndexIsLost(&'static str),
    IndexHasAnotherProjection(&'static str),
    IndexHasAnotherSortKey(&'static str),
}

#[derive(Clone, Debug)]
pub struct Generated {
    pub name: String,
    /// The row that it has to break.
    pub row: usize,
    pub damage: Damage,
}

pub fn all() -> Vec<Generated> {
    let mut damages = Vec::new();
    for (operation, kind) in WRITES {
        damages.push(Damage::WriteIsLost(operation, kind));
        damages.push(Damage::LaterWriteIsKept(operation, kind));
    }
    damages.extend(CONDITIONAL_WRITES.map(Damage::RejectedWriteIsKept));
    damages.extend(TYPES.map(Damage::ValueIsLost));
    damages.extend(TYPES.map(Damage::ValueIsChanged));
    damages.extend(INDEXES.map(Damage::IndexIsLost));
    damages.extend(INDEXES.map(Damage::IndexHasAnotherProjection));
    damages.extend(INDEXES.map(Damage::IndexHasAnotherSortKey));
    let mut mutants = Vec::new();
    for (row, path) in PATHS {
        for damage in damages.iter().copied().filter(|it| it.applies_to(row)) {
            let text = format!("{path} {damage:?}");
            let words = text.split(|it: char| " (),\"".contains(it));
            let name = Vec::from_iter(words.filter(|it| !it.is_empty())).join("-");
            mutants.push(Generated { name, row, damage });
        }
    }
    mutants
}

impl Damage {
    /// An export has no indexes and is no table to write to, and nothing is written after the deletion that makes a
    /// SYSTEM backup.
    fn applies_to(self, row: usize) -> bool {
        match self {
            Self::LaterWriteIsKept(..) => ![SYSTEM_BACKUP, EXPORTS].contains(&row),
            Self::IndexIsLost(_) | Self::IndexHasAnotherProjection(_) | Self::IndexHasAnotherSortKey(_) => {
                row != EXPORTS
            }
            _ => true,
        }
    }

    /// The call as the damaged model gets it. One that is lost still has to advance its clock.
    fn apply(self, call: &Call) -> Call {
        match self {
            Self::WriteIsLost(operation, kind) if call.is(operation) => {
                select_writes(call, |write| !is_of_kind(write, kind))
                    .unwrap_or_else(|| Call::of("ListTables", &json!({})))
            }
            Self::RejectedWriteIsKept(operation) if call.is(operation) => call.edited(|body| {
                body.retain("/TransactItems", |it| it["ConditionCheck"].is_null());
                body.remove_at("/ConditionExpression");
            }),
            Self::ValueIsLost(kind) => edit_items(call, |item| {
                item.retain(|name, value| KEYS.contains(&name.as_str()) || value[kind].is_null());
            }),
            Self::ValueIsChanged(kind) => edit_items(call, |item| {
                for (_, value) in item.iter_mut().filter(|it| !KEYS.contains(&it.0.as_str())) {
                    if !value[kind].is_null() {
                        *value = changed(kind, &value[kind]);
                    }
                }
            }),
            Self::IndexIsLost(kind) if call.has(kind) => with_used_attributes(&call.without(kind)),
            Self::IndexHasAnotherProjection(kind) if call.has(kind) => call.edited(|body| {
                let index = body[kind].as_array_mut().unwrap().last_mut().unwrap();
                index["Projection"] = json!({ "ProjectionType": "ALL" });
            }),
            Self::IndexHasAnotherSortKey(kind) if call.has(kind) => call.edited(|body| {
                body.put(&format!("/{kind}/0/KeySchema/1/AttributeName"), "badge");
            }),
            _ => call.clone(),
        }
    }
}

fn is_of_kind(write: &Value, kind: &str) -> bool {
    kind.is_empty() || write.get(kind).is_some() || write.text("/UpdateExpression").contains(kind)
}

/// The call with only some of its writes, if any is left.
fn select_writes(call: &Call, is_kept: impl Fn(&Value) -> bool) -> Option<Call> {
    if !call.is("BatchWriteItem TransactWriteItems") {
        return is_kept(&call.body).then(|| call.clone());
    }
    let call = call.edited(|body| {
        body.retain("/TransactItems", &is_kept);
        for writes in body.children_mut("/RequestItems") {
            writes.retain("", &is_kept);
        }
        body.retain("/RequestItems", |it| *it != json!([]));
    });
    let is_empty = call.body["TransactItems"] == json!([]) || call.body["RequestItems"] == json!({});
    (!is_empty).then_some(call)
}

fn edit_items(call: &Call, edit: impl Fn(&mut serde_json::Map<String, Value>)) -> Call {
    if !call.is("PutItem BatchWriteItem TransactWriteItems") {
        return call.clone();
    }
    call.edited(|body| {
        body.for_each_object(|object| {
            if let Some(Value::Object(item)) = object.get_mut("Item") {
                edit(item);
            }
        })
    })
}

/// A value as a careless copy leaves it. Simple values of most types stay as they are.
fn changed(kind: &str, value: &Value) -> Value {
    let text = value.text("");
    match kind {
        "S" => json!({ "S": text.replace(|it: char| !it.is_ascii(), "?") }),
        "N" => json!({ "N": format!("{:e}", text.parse::<f64>().unwrap()) }),
        "B" => json!({ "B": text.replace('+', "A") }),
        "BOOL" => json!({ "BOOL": true }),
        "NULL" => json!({ "S": "None" }),
        "SS" | "NS" | "BS" => {
            let elements = value.list("").into_iter();
            json!({ "L": Vec::from_iter(elements.map(|it| json!({ &kind[..1]: it }))) })
        }
        "L" => json!({ "L": Vec::from_iter(value.list("").into_iter().rev()) }),
        _ => {
            let mut map = value.clone();
            map.for_each_object(|object| object.retain("", |it| *it != json!({ "M": {} })));
            json!({ "M": map })
        }
    }
}

fn with_used_attributes(call: &Call) -> Call {
    let keys = call.without("AttributeDefinitions").body.to_string();
    call.edited(|body| {
        body.retain("/AttributeDefinitions", |it| keys.contains(&it["AttributeName"].to_string()));
    })
}

impl Subject for Generated {
    fn start(&self) -> ModifiedTarget {
        let model = || Arc::new(ModelTarget::new(Settings::default()));
        let pair = Pair { mutant: self.clone(), live: model(), damaged: model(), state: Mutex::default() };
        // The files of exports are read from the inner target.
        let inner = if self.row == EXPORTS { &pair.damaged } else { &pair.live };
        ModifiedTarget::with_hooks(inner.clone(), Arc::new(pair))
    }
}

struct Pair {
    mutant: Generated,
    live: Arc<ModelTarget>,
    damaged: Arc<ModelTarget>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The names of the tables that the path has made.
    copies: BTreeSet<String>,
    /// The ARNs of the backups whose table exists.
    attached_backups: BTreeSet<String>,
    /// The writes that may reach a copy, with their times.
    later_writes: Vec<(f64, Call)>,
    /// The copies that have yet to get such writes, each with those writes.
    leaks: Vec<(String, Vec<Call>)>,
}

impl State {
    fn is_of_path(&self, row: usize, call: &Call) -> bool {
        let is_system = call.backup_arn().ends_with("-00000000");
        let is_of_user = call.is(RESTORE_FROM_BACKUP) && !is_system;
        match row {
            MINUTE => is_of_user,
            SURVIVAL => is_of_user && !self.attached_backups.contains(call.backup_arn()),
            SYSTEM_BACKUP => call.is(RESTORE_FROM_BACKUP) && is_system,
            RECOVERY => call.is(RESTORE_TO_TIME),
            _ => false,
        }
    }

    /// Takes note of a call that has succeeded.
    fn note(&mut self, mutant: &Generated, call: &Call, answer: &RawAnswer, now_s: f64) {
        match call.operation() {
            "CreateBackup" => {
                let body: Value = serde_json::from_slice(&answer.body).unwrap();
                let arn = body.text("/BackupDetails/BackupArn");
                self.attached_backups.insert(arn.to_owned());
            }
            "DeleteTable" => {
                let part = format!("/{}/", call.table_name());
                self.attached_backups.retain(|it| !it.contains(&part));
                self.copies.remove(call.table_name());
            }
            _ if self.is_of_path(mutant.row, call) => self.note_copy(call, now_s),
            _ => {
                if let Damage::LaterWriteIsKept(operation, kind) = mutant.damage
                    && call.is(operation)
                {
                    let write = select_writes(call, |it| is_of_kind(it, kind));
                    self.later_writes.extend(write.map(|it| (now_s, it)));
                }
            }
        }
    }

    fn note_copy(&mut self, restore: &Call, now_s: f64) {
        let copy = restore.text("TargetTableName");
        self.copies.insert(copy.to_owned());
        let arn = [restore.backup_arn(), restore.text("SourceTableArn")].concat();
        let source = arn.split('/').nth(1).unwrap_or(restore.text("SourceTableName"));
        let backup_ms = arn.split('/').nth(3).and_then(|it| it.split('-').next()?.parse::<f64>().ok());
        let point_s = restore.body["RestoreDateTime"].as_f64().or(backup_ms.map(|it| it / 1000.0));
        let [source, copy_name] = [source, copy].map(|it| format!("\"{it}\""));
        let later = self.later_writes.iter().filter(|it| it.0 > point_s.unwrap_or(now_s));
        let later = later.filter(|it| it.1.body.to_string().contains(&source));
        let writes = later.map(|it| it.1.rewritten(|text| text.replace(&source, &copy_name)));
        self.leaks.push((copy.to_owned(), writes.collect()));
    }

    /// The writes that reach a copy before it is first read.
    fn take_leak(&mut self, call: &Call) -> Vec<Call> {
        let is_due = |it: &mut (String, _)| call.is("Scan") && it.0 == call.table_name();
        self.leaks.extract_if(.., is_due).flat_map(|it| it.1).collect()
    }
}

#[async_trait]
impl Hooks for Pair {
    async fn call(&self, _: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        let call = Call::new(request.target.clone(), request.body.to_vec());
        let (is_of_copy, leak) = {
            let mut state = self.state.lock().unwrap();
            let mut tables = state.copies.iter();
            let is_named = |it: &String| {
                call.table_name() == it
                    || !call.body["RequestItems"][it].is_null()
                    || call.body["TransactItems"].to_string().contains(&format!("\"{it}\""))
            };
            (tables.any(is_named), state.take_leak(&call))
        };
        let idle = Request::of("ListTables", &json!({}));
        for write in leak {
            self.damaged.call(&Request::of(write.operation(), &write.body)).await?;
            self.live.call(&idle).await?;
        }
        let is_of_export = self.mutant.row == EXPORTS && call.is("ExportTableToPointInTime DescribeExport");
        let is_answered_wrongly = is_of_copy || is_of_export;
        let damaged = match is_answered_wrongly {
            true => call.clone(),
            false => self.mutant.damage.apply(&call),
        };
        let damaged = Request::of(damaged.operation(), &damaged.body);
        // Only one of the models has to answer a Scan, which is the dearest call.
        let requests = match (call.is("Scan"), is_answered_wrongly) {
            (true, true) => [&idle, &damaged],
            (true, false) => [request, &idle],
            (false, _) => [request, &damaged],
        };
        let live = self.live.call(requests[0]).await?;
        let damaged = self.damaged.call(requests[1]).await?;
        if live.status == 200 {
            let now_s = self.live.now().await?;
            self.state.lock().unwrap().note(&self.mutant, &call, &live, now_s);
        }
        Ok(if is_answered_wrongly { damaged } else { live })
    }

    async fn wait(&self, _: &dyn Target, time: Duration) -> Result<(), Unreachable> {
        self.live.wait(time).await?;
        self.damaged.wait(time).await
    }
}
