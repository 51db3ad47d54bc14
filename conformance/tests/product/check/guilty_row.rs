//! One defect breaks only the promises whose recoveries it damages, and its reason names only what the failure needs.

use std::collections::{BTreeMap, BTreeSet};

use lookback_reference::Answer;
use serde_json::{Value, json};

use super::generated::{Checked, check};
use crate::hooks::modified_backend::{Call, response};

const MINUTE_US: i64 = 60_000_000;

fn broken_rows(checked: &Checked) -> Vec<&str> {
    let rows = checked.report["promises"].as_array().unwrap().iter();
    let broken = rows.filter(|it| it["answer"] == "broken");
    broken.map(|it| it["id"].as_str().unwrap()).collect()
}

fn body(answer: &Answer) -> Value {
    serde_json::from_slice(&answer.body).unwrap_or_default()
}

/// The name of the table in a request, which may give its ARN.
fn table(input: &Value) -> String {
    let name = input["TableName"].as_str().unwrap_or_default();
    name.rsplit('/').next().unwrap().to_owned()
}

/// DeleteTable discards the on-demand backups of the table's last minute.
fn discarding_recent_backups() -> impl FnMut(Call<'_>) -> Answer + Send {
    let (mut backups, mut discarded) = (Vec::new(), BTreeSet::new());
    move |call| {
        let (operation, name, now_us) = (call.operation, table(&call.input), call.now_us);
        let is_discarded = call.input["BackupArn"].as_str().is_some_and(|it| discarded.contains(it));
        if is_discarded && operation != "DeleteBackup" {
            return response(400, &json!({ "__type": "x#BackupNotFoundException" }));
        }
        let answer = call.forward();
        match (operation, body(&answer)["BackupDetails"]["BackupArn"].as_str()) {
            ("CreateBackup", Some(arn)) => backups.push((name, now_us, arn.to_owned())),
            ("DeleteTable", _) if answer.status == 200 => {
                let recent = backups.iter().filter(|it| it.0 == name && now_us - it.1 < MINUTE_US);
                discarded.extend(recent.map(|it| it.2.clone()));
            }
            _ => {}
        }
        answer
    }
}

/// An on-demand backup that is restored under the name of its own table gives an empty table.
fn restoring_nothing_under_the_old_name() -> impl FnMut(Call<'_>) -> Answer + Send {
    let (mut emptied, mut sources) = (BTreeSet::new(), BTreeMap::<String, String>::new());
    move |call| {
        let mut send = |operation: &str, input: Value| {
            let target = format!("DynamoDB_20120810.{operation}");
            let input = input.to_string().into_bytes();
            body(&call.model.answer(call.now_us, call.caller, Some(&target), &input))
        };
        let arn = call.input["BackupArn"].as_str().unwrap_or_default().to_owned();
        let name = table(&call.input);
        if call.operation == "RestoreTableFromBackup"
            && sources.get(&arn).is_some_and(|it| call.input["TargetTableName"] == *it)
        {
            emptied.insert(sources[&arn].clone());
        }
        // The items go when the restored table is first read.
        if call.operation == "Scan" && emptied.remove(&name) {
            let keys = send("DescribeTable", json!({ "TableName": name }))["Table"]["KeySchema"].take();
            let items = send("Scan", json!({ "TableName": name }))["Items"].take();
            for item in items.as_array().into_iter().flatten() {
                let names = keys.as_array().unwrap().iter().map(|it| it["AttributeName"].as_str().unwrap());
                let key = Value::from_iter(names.map(|it| (it, item[it].clone())));
                send("DeleteItem", json!({ "TableName": name, "Key": key }));
            }
        }
        let operation = call.operation;
        let answer = call.forward();
        if let ("CreateBackup", Some(arn)) = (operation, body(&answer)["BackupDetails"]["BackupArn"].as_str()) {
            sources.insert(arn.to_owned(), name);
        }
        answer
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes minutes"]
async fn a_defect_of_backups_without_their_table_breaks_survival_alone() {
    let checked = check(discarding_recent_backups(), "--seed 0").await;
    assert_eq!(broken_rows(&checked), ["survival"], "{}", checked.text);
    let checked = check(restoring_nothing_under_the_old_name(), "--seed 0").await;
    assert_eq!(broken_rows(&checked), ["survival"], "{}", checked.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reason_names_the_wait_of_its_case_only_if_the_failure_needs_it() {
    let reason = async |age_us_min: i64| {
        let mut deleted_us = 0;
        let hook = move |call: Call<'_>| {
            let is_old_enough = call.now_us - deleted_us >= age_us_min;
            match call.operation {
                "DeleteTable" => deleted_us = call.now_us,
                "RestoreTableFromBackup" if is_old_enough => {
                    return response(400, &json!({ "__type": "x#ValidationException" }));
                }
                _ => {}
            }
            call.forward()
        };
        let checked = check(hook, "--filter system-backup/").await;
        checked.row("system-backup-expiry")["reason"].to_string()
    };
    let (at_once, after_weeks) = (reason(0).await, reason(20 * 1_440 * MINUTE_US).await);
    assert!(at_once.contains("ValidationException") && !at_once.contains("days"), "{at_once}");
    assert!(after_weeks.contains("after 34 days"), "{after_weeks}");
}

/// A backup keeps the status that its index had, and so does each table that is restored from it.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "waits for work that never ends"]
async fn an_index_that_was_changing_at_its_backup_has_to_become_usable() {
    let (mut has_changed_index, mut stuck) = (false, BTreeSet::new());
    let hook = move |call: Call<'_>| {
        let name = table(&call.input);
        has_changed_index |= call.input["GlobalSecondaryIndexUpdates"].is_array();
        stuck.extend(call.input["TargetTableName"].as_str().filter(|_| has_changed_index).map(str::to_owned));
        let is_stuck = call.operation == "DescribeTable" && stuck.contains(&name);
        let answer = call.forward();
        let mut description = body(&answer);
        if is_stuck && answer.status == 200 {
            let index = json!({ "IndexName": "by-genre", "IndexStatus": "CREATING" });
            description["Table"]["GlobalSecondaryIndexes"] = json!([index]);
            return response(200, &description);
        }
        answer
    };
    let checked = check(hook, "--case consistency/backup-while-an-index-is-created").await;
    assert_eq!(checked.status, Some(1), "{}", checked.text);
}
