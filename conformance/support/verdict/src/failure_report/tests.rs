//! The failure reports of small histories. The simulation's tests tell those of planted bugs.

use lookback_checker::{Options, history, judge};

use super::*;

/// A history of the table `music`. Each step is its time in seconds, its operation, its request and its response.
fn told(steps: &[(i64, &str, &str, &str)], artefact: &str) -> String {
    let mut lines = vec![
        r#"{"history":{"version":1}}"#.to_owned(),
        r#"{"table":{"name":"music","at_us":0,"key_schema":[{"AttributeName":"pk","KeyType":"HASH"}],"attribute_definitions":[{"AttributeName":"pk","AttributeType":"S"}]}}"#.to_owned(),
        r#"{"estimate":{"at_us":0,"offset_us_min":0,"offset_us_max":0}}"#.to_owned(),
    ];
    for (id, (at_s, op, input, output)) in (1..).zip(steps) {
        let at_us = at_s * 1_000_000;
        lines.push(format!(r#"{{"call":{{"id":{id},"at_us":{at_us},"op":"{op}","in":{input}}}}}"#));
        lines.push(format!(r#"{{"return":{{"id":{id},"at_us":{},"out":{output}}}}}"#, at_us + 10));
    }
    lines.extend((!artefact.is_empty()).then(|| artefact.to_owned()));
    lines.push(r#"{"end":{"at_us":900000000}}"#.to_owned() + "\n");
    let history = history::read(lines.join("\n").as_bytes()).unwrap();
    let contract = Contract::dynamodb();
    let verdict = judge(&history, &contract, &Options::default());
    let failure_reports = ReportWriter::new(&history, &verdict, &contract).failure_reports();
    failure_reports.iter().map(|failure_report| failure_report.text(None)).collect()
}

const PUT_1: &str = r#"{"TableName":"music","Item":{"pk":{"S":"a"},"v":{"N":"1"}}}"#;
const BATCH_2: &str = r#"{"RequestItems":{"music":[{"PutRequest":{"Item":{"pk":{"S":"other"}}}},{"PutRequest":{"Item":{"pk":{"S":"a"},"v":{"N":"2"}}}}]}}"#;
const BACKUP: &str = r#"{"TableName":"music","BackupName":"nightly"}"#;

fn backup(call: u64, at_s: i64, items: &str) -> String {
    let items = format!(r#"[{{"pk":{{"S":"other"}}}}{items}]"#);
    format!(
        r#"{{"artefact":{{"id":1,"kind":"on-demand-backup","table":"music","call":{call},"anchor_us":{at_s}000000,"items":{items}}}}}"#
    )
}

#[test]
fn a_repeated_transaction_shows_both_of_its_calls() {
    let transaction = r#"{"ClientRequestToken":"t","TransactItems":[{"Put":{"TableName":"music","Item":{"pk":{"S":"a"},"v":{"N":"1"}}}}]}"#;
    let get = r#"{"TableName":"music","Key":{"pk":{"S":"a"}},"ConsistentRead":true}"#;
    let steps = [
        (0, "TransactWriteItems", transaction, "{}"),
        (10, "BatchWriteItem", BATCH_2, "{}"),
        (20, "TransactWriteItems", transaction, "{}"),
        (30, "GetItem", get, r#"{"Item":{"pk":{"S":"a"},"v":{"N":"1"}}}"#),
    ];
    let text = told(&steps, "");
    for line in [
        "FAIL  a repeated transaction was applied twice\n",
        "00:00:00  TransactWriteItems  music Put {pk: \"a\", v: 1}\n",
        "00:00:10  BatchWriteItem",
        "00:00:20  TransactWriteItems  (the same request again",
        "00:00:30  GetItem",
        "(ITEM-019)",
    ] {
        assert!(text.contains(line), "{line}\n{text}");
    }
}

#[test]
fn a_stale_backup_shows_the_member_of_the_batch_that_it_has_missed() {
    let steps =
        [(0, "PutItem", PUT_1, "{}"), (10, "BatchWriteItem", BATCH_2, "{}"), (100, "CreateBackup", BACKUP, "{}")];
    let text = told(&steps, &backup(3, 100, r#",{"pk":{"S":"a"},"v":{"N":"1"}}"#));
    for line in [
        "FAIL  a backup has an item without its last write\n",
        "00:00:00  PutItem         music {pk: \"a\", v: 1}\n",
        "00:00:10  BatchWriteItem  music PutRequest {pk: \"a\", v: 2}\n",
        "00:01:40  CreateBackup    music BackupName=\"nightly\"\n",
        "expected  the item {pk: \"a\", v: 2}, written 90 s before\n",
        "got       the item {pk: \"a\", v: 1}\n",
        "rule      A backup holds each item as it was within 60 s of its time. (CONSISTENCY-001)\n",
    ] {
        assert!(text.contains(line), "{line}\n{text}");
    }
    assert!(!text.contains("other"), "{text}");
}

#[test]
fn a_stale_read_shows_the_update_with_its_values() {
    let update = r##"{"TableName":"music","Key":{"pk":{"S":"a"}},"UpdateExpression":"SET #v = #v + :one","ExpressionAttributeNames":{"#v":"v"},"ExpressionAttributeValues":{":one":{"N":"1"}}}"##;
    let get = r#"{"TableName":"music","Key":{"pk":{"S":"a"}},"ConsistentRead":true}"#;
    let steps = [
        (0, "PutItem", PUT_1, "{}"),
        (1, "UpdateItem", update, "{}"),
        (2, "GetItem", get, r#"{"Item":{"pk":{"S":"a"},"v":{"N":"1"}}}"#),
    ];
    let text = told(&steps, "");
    for line in [
        "FAIL  GetItem returns an item without its last write\n",
        "music {pk: \"a\"} SET v = v + 1\n",
        "music {pk: \"a\"} ConsistentRead=true → {pk: \"a\", v: 1}\n",
    ] {
        assert!(text.contains(line), "{line}\n{text}");
    }
}
