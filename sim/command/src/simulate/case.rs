//! Converts a violation's witness into a conformance test case (a JSON file), if sequential API calls can reproduce it.
//!
//! The case repeats the witness's facts in order, with gaps long enough for the documentation to promise one outcome: a
//! minute around a backup, a second around a point in time. This works only for acknowledged, non-overlapping PutItem
//! and DeleteItem calls on one item, and one backup or point-in-time restore (both called `backup` below). For other
//! findings no case is saved.
//!
//! The writes' condition expressions are dropped, since they were met. If the backup holds a version of the item that
//! no write of the witness produces, the case puts that version first, so that a faulty service can restore it.

use lookback_checker::history::{Artefact, Call, Entry};
use lookback_checker::verdict::{Fact, Role, Source};
use lookback_checker::{History, Violation};
use serde_json::{Map, Value, json};

const BACKUP_WAIT_REASON: &str =
    "Only writes more than a minute from a backup are certain to be included or excluded (CONSISTENCY-001)";
const POINT_IN_TIME_WAIT_REASON: &str = "A point in time has the resolution of a second";
/// The reason for the wait before a point-in-time restore.
const RESTORE_WAIT_REASON: &str = "The instant is then older than LatestRestorableDateTime, whatever its lag is (A-04)";

/// Builds the case.
///
/// # Errors
/// The reason why a sequential program cannot reproduce the violation.
pub fn from_violation(history: &History, violation: &Violation, seed: u64) -> Result<Value, &'static str> {
    if violation.clauses.is_empty() {
        return Err("no clause of DynamoDB promises it");
    }
    let facts = &violation.witness.facts;
    let backup = find_backup_entry(history, facts)?;
    let writes = sequential_writes(history, facts)?;
    let table = key_schema(history, &backup.table).ok_or("its table is not made in the history")?;
    let read_interval_us = facts.iter().find(|it| it.role == Role::ArtefactRead);
    let read_interval_us = read_interval_us.map(|it| it.shown_us).ok_or("it shows no item")?;
    let (mut before, mut after) = (Vec::new(), Vec::new());
    for (fact, call) in writes {
        let step = put_or_delete(call)?;
        // Without an anchor, use the start of the backup's call.
        let nominal_us = backup.anchor_us.unwrap_or(read_interval_us.0);
        if fact.shown_us.1 <= nominal_us {
            before.push(step);
        } else if fact.shown_us.0 >= nominal_us {
            after.push(step);
        } else {
            return Err("a write overlaps the artefact");
        }
    }
    if let Some(put_step) = put_for_unwritten_item(backup, facts, before.iter().chain(&after)) {
        before.insert(0, put_step);
    }
    let expected: Vec<Value> = match before.last() {
        Some(step) => step.pointer("/in/Item").cloned().into_iter().collect(),
        None => Vec::new(),
    };
    let mut steps = Vec::new();
    match backup.kind.as_str() {
        "on-demand-backup" => add_backup_steps(&mut steps, before, after),
        "point-in-time-restore" => add_point_in_time_steps(&mut steps, before, after),
        "system-backup" if after.is_empty() => add_system_backup_steps(&mut steps, before),
        _ => return Err("there is no case form for such an artefact"),
    }
    steps.push(json!({ "table": "${case}-restored", "becomes": "ACTIVE", "within_s": 1800 }));
    steps.push(json!({ "items": "${case}-restored", "are": expected }));
    Ok(json!({
        "$schema": "../../case.schema.json",
        "title": "A restore returns the items that the table held at that time",
        "clauses": violation.clauses,
        "why": format!("Found by the simulation with seed {seed}: {}", violation.witness.summary),
        "tables": { "t": table },
        "steps": steps,
    }))
}

/// The history's entry for the one backup, restore or export that the facts refer to.
fn find_backup_entry<'a>(history: &'a History, facts: &[Fact]) -> Result<&'a Artefact, &'static str> {
    let mut ids = facts.iter().filter_map(|fact| match fact.source {
        Source::Artefact(id) => Some(id),
        _ => None,
    });
    let (Some(backup_id), None) = (ids.next(), ids.next()) else {
        return Err("it is not about one artefact");
    };
    let found = history.entries.iter().find_map(|entry| match entry {
        Entry::Artefact(backup) if backup.id == backup_id => Some(backup),
        _ => None,
    });
    found.ok_or("its artefact is not in the history")
}

/// The writes of the witness in order of time; an error if they overlap.
fn sequential_writes<'a, 'b>(
    history: &'a History,
    facts: &'b [Fact],
) -> Result<Vec<(&'b Fact, &'a Call)>, &'static str> {
    let mut writes = Vec::new();
    for fact in facts.iter().filter(|it| it.role != Role::ArtefactRead) {
        let (Role::Write, Source::Call(id)) = (fact.role, fact.source) else {
            return Err("it needs more than acknowledged writes");
        };
        let call = history.entries.iter().find_map(|entry| match entry {
            Entry::Call(call) if call.id == id => Some(call),
            _ => None,
        });
        writes.push((fact, call.ok_or("its call is not in the history")?));
    }
    writes.sort_by_key(|(fact, _)| fact.shown_us);
    let mut pairs = writes.iter().zip(writes.iter().skip(1));
    if pairs.any(|((previous, _), (next, _))| next.shown_us.0 < previous.shown_us.1) {
        return Err("its writes overlap");
    }
    let mut items = facts.iter().filter_map(|fact| fact.item.as_ref());
    let first = items.next();
    if items.any(|item| Some(item) != first) {
        return Err("it is about several items");
    }
    Ok(writes)
}

fn put_or_delete(call: &Call) -> Result<Value, &'static str> {
    let input: Map<String, Value> = serde_json::from_str(call.input.get()).unwrap_or_default();
    let member = match call.op.as_str() {
        "PutItem" => "Item",
        "DeleteItem" => "Key",
        _ => return Err("it needs more than PutItem and DeleteItem"),
    };
    let value = input.get(member).cloned().unwrap_or_default();
    Ok(json!({ "call": call.op, "in": { "TableName": "${t}", member: value } }))
}

/// A PutItem step for the restored version of the item, unless one of the writes puts it.
fn put_for_unwritten_item<'a>(
    backup: &Artefact,
    facts: &[Fact],
    mut writes: impl Iterator<Item = &'a Value>,
) -> Option<Value> {
    let item = facts.iter().find_map(|fact| fact.item.as_deref())?;
    // A fact identifies its item by the table name, a space and the key as JSON.
    let (_, key) = item.split_once(' ')?;
    let key: Map<String, Value> = serde_json::from_str(key).ok()?;
    let mut items = backup.items.iter();
    let restored_item = items.find_map(|item| {
        let item: Map<String, Value> = serde_json::from_str(item.get()).ok()?;
        let mut key = key.iter();
        key.all(|(name, value)| item.get(name) == Some(value)).then_some(Value::from(item))
    })?;
    let is_written = writes.any(|step| step.pointer("/in/Item") == Some(&restored_item));
    (!is_written).then(|| json!({ "call": "PutItem", "in": { "TableName": "${t}", "Item": restored_item } }))
}

/// The key schema of a table in the notation of cases.
fn key_schema(history: &History, name: &str) -> Option<Value> {
    let created = history.entries.iter().find_map(|entry| match entry {
        Entry::Call(call) if call.op == "CreateTable" => {
            let input: Value = serde_json::from_str(call.input.get()).ok()?;
            (input.get("TableName")?.as_str()? == name).then_some(input)
        }
        _ => None,
    })?;
    let definitions = created.get("AttributeDefinitions")?.as_array()?;
    let key = |kind: &str| {
        let schema = created.get("KeySchema")?.as_array()?.iter();
        let mut of_kind = schema.filter(|it| it.get("KeyType").and_then(Value::as_str) == Some(kind));
        let name = of_kind.next()?.get("AttributeName")?.as_str()?;
        let mut named = definitions.iter().filter(|it| it.get("AttributeName").and_then(Value::as_str) == Some(name));
        let attribute_type = named.next()?.get("AttributeType")?.as_str()?;
        Some(format!("{name}:{attribute_type}"))
    };
    let mut table = Map::new();
    table.insert("hash".to_owned(), key("HASH")?.into());
    if let Some(range) = key("RANGE") {
        table.insert("range".to_owned(), range.into());
    }
    Some(table.into())
}

fn wait_step(duration_s: u32, why: &str) -> Value {
    json!({ "wait_s": duration_s, "why": why })
}

fn enable_recovery_step() -> Value {
    let enabled = json!({ "PointInTimeRecoveryEnabled": true });
    json!({
        "call": "UpdateContinuousBackups",
        "in": { "TableName": "${t}", "PointInTimeRecoverySpecification": enabled },
    })
}

/// Adds steps that wait until the backup is AVAILABLE and restore it.
fn add_restore_steps(steps: &mut Vec<Value>) {
    let available = json!({ "BackupDescription": { "BackupDetails": { "BackupStatus": "AVAILABLE" } } });
    steps.push(json!({
        "call": "DescribeBackup", "in": { "BackupArn": "${arn}" },
        "until": { "body": available }, "within_s": 900,
    }));
    let input = json!({ "TargetTableName": "${case}-restored", "BackupArn": "${arn}" });
    steps.push(json!({ "call": "RestoreTableFromBackup", "in": input }));
}

/// Adds the writes `before`, an on-demand backup, the writes `after` and a restore of the backup.
fn add_backup_steps(steps: &mut Vec<Value>, before: Vec<Value>, after: Vec<Value>) {
    steps.extend(before);
    steps.push(wait_step(61, BACKUP_WAIT_REASON));
    steps.push(json!({
        "call": "CreateBackup", "in": { "TableName": "${t}", "BackupName": "nightly" },
        "bind": { "arn": "/BackupDetails/BackupArn" },
    }));
    if !after.is_empty() {
        steps.push(wait_step(61, BACKUP_WAIT_REASON));
        steps.extend(after);
    }
    add_restore_steps(steps);
}

fn add_point_in_time_steps(steps: &mut Vec<Value>, before: Vec<Value>, after: Vec<Value>) {
    steps.extend([enable_recovery_step(), wait_step(2, POINT_IN_TIME_WAIT_REASON)]);
    steps.extend(before);
    steps.extend([
        wait_step(2, POINT_IN_TIME_WAIT_REASON),
        json!({ "let": { "cut": "${now}" } }),
        wait_step(2, POINT_IN_TIME_WAIT_REASON),
    ]);
    steps.extend(after);
    steps.push(wait_step(660, RESTORE_WAIT_REASON));
    let input = json!({
        "SourceTableName": "${t}", "TargetTableName": "${case}-restored", "RestoreDateTime": "${cut}",
    });
    steps.push(json!({ "call": "RestoreTableToPointInTime", "in": input }));
}

fn add_system_backup_steps(steps: &mut Vec<Value>, before: Vec<Value>) {
    steps.push(enable_recovery_step());
    steps.extend(before);
    steps.push(json!({ "call": "DeleteTable", "in": { "TableName": "${t}" } }));
    steps.push(json!({ "table": "${t}", "becomes": "GONE", "within_s": 300 }));
    steps.push(json!({
        "call": "ListBackups", "in": { "TableName": "${t}", "BackupType": "SYSTEM" },
        "until": { "body": { "BackupSummaries": [{ "BackupType": "SYSTEM" }] } }, "within_s": 15,
        "bind": { "arn": "/BackupSummaries/0/BackupArn" },
    }));
    add_restore_steps(steps);
}

#[cfg(test)]
mod tests {
    use lookback_checker::judge::{Options, judge};
    use lookback_checker::{Contract, history};

    use super::*;

    /// Converts the first violation of a recorded history in `corpus/traces/`.
    fn convert(name: &str) -> Result<Value, &'static str> {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../corpus/traces/");
        let text = std::fs::read(format!("{folder}{name}.jsonl")).unwrap();
        let history = history::read(text.as_slice()).unwrap();
        let verdict = judge(&history, &Contract::dynamodb(), &Options::default());
        from_violation(&history, verdict.violations.first().unwrap(), 7)
    }

    #[test]
    fn a_witness_of_writes_and_a_backup_becomes_a_case() {
        let lines = r#"{"history":{"version":1,"contract":"dynamodb"}}
{"call":{"id":1,"at_us":0,"client":0,"op":"CreateTable","in":{"TableName":"music","KeySchema":[{"AttributeName":"pk","KeyType":"HASH"}],"AttributeDefinitions":[{"AttributeName":"pk","AttributeType":"S"}]}}}
{"return":{"id":1,"at_us":10,"out":{}}}
{"estimate":{"at_us":0,"offset_us_min":0,"offset_us_max":2000}}
{"call":{"id":2,"at_us":10000000,"client":0,"op":"PutItem","in":{"TableName":"music","Item":{"pk":{"S":"a"},"v":{"S":"c0-1"}}}}}
{"return":{"id":2,"at_us":10003000,"out":{}}}
{"call":{"id":3,"at_us":100000000,"client":1,"op":"CreateBackup","in":{"TableName":"music","BackupName":"b"}}}
{"return":{"id":3,"at_us":100003000,"out":{"BackupDetails":{"BackupName":"b","BackupCreationDateTime":100.002}}}}
{"artefact":{"id":1,"kind":"on-demand-backup","table":"music","call":3,"anchor_us":100002000,"items":[]}}
{"end":{"at_us":200000000}}
"#;
        let history = history::read(lines.as_bytes()).unwrap();
        let verdict = judge(&history, &Contract::dynamodb(), &Options::default());
        let case = from_violation(&history, verdict.violations.first().unwrap(), 7).unwrap();
        let steps = case["steps"].as_array().unwrap();
        assert_eq!(steps.last().unwrap()["are"][0]["v"]["S"], "c0-1");
    }

    #[test]
    fn unconvertible_witness_is_rejected_with_a_reason() {
        assert_eq!(convert("backup-lacks-a-write-of-a-minute-before"), Err("its table is not made in the history"));
    }
}
