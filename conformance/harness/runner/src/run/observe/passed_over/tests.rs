//! Pairs of a lawful earlier response and an impossible one, each made from the model's own.

use std::time::Duration;

use lookback_client::Target;
use lookback_in_process::model::Model;
use serde_json::json;

use super::*;

const MUSIC: &str = "lb-music";

/// A correct service, with what a program has changed on it.
struct Run {
    model: Model,
    noted: PassedOver,
}

impl Run {
    /// It has a table with a capacity of 5.
    async fn new() -> Self {
        let mut run = Self { model: Model::new(Default::default()), noted: PassedOver::default() };
        run.change("CreateTable", table()).await;
        run
    }

    async fn change(&mut self, operation: &str, input: Value) -> Value {
        let request = Request::of(operation, &input);
        let answer = Answer::new(self.model.call(&request).await.unwrap());
        assert!(answer.is_ok(), "{}", answer.shown());
        self.noted.note(&request, &answer);
        self.model.wait(Duration::from_secs(60)).await.unwrap();
        answer.json.unwrap_or_default()
    }

    async fn backup(&mut self, name: &str) -> Value {
        let input = json!({ "TableName": MUSIC, "BackupName": name });
        self.change("CreateBackup", input).await["BackupDetails"]["BackupArn"].take()
    }

    async fn read(&self, operation: &str, input: &Value) -> Answer {
        let request = Request::of(operation, input);
        Answer::new(self.model.call(&request).await.unwrap())
    }

    /// Asserts for each edit whether the present response may have been preceded by the edited one. Null removes a
    /// member.
    async fn assert_lawful(&self, operation: &str, input: Value, edits: &[(&str, Value, bool)]) {
        let last = self.read(operation, &input).await;
        let history = History { changes: &self.noted.changes, is_complete: true, prefix: "lb-" };
        for (pointer, value, is_lawful) in edits {
            let mut earlier = last.clone();
            let body = earlier.json.as_mut().unwrap();
            match value {
                Value::Null => drop(body.unset(pointer).expect(pointer)),
                _ => *body.pointer_mut(pointer).expect(pointer) = value.clone(),
            }
            let found = finding(&Request::of(operation, &input), &earlier, &last, history);
            assert_eq!(found.is_none(), *is_lawful, "{pointer} {value}: {found:?}");
        }
    }
}

fn table() -> Value {
    json!({
        "TableName": MUSIC,
        "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
        "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
        "ProvisionedThroughput": capacity(5),
    })
}

fn capacity(units: u8) -> Value {
    json!({ "ReadCapacityUnits": units, "WriteCapacityUnits": units })
}

#[tokio::test]
async fn a_table_may_have_shown_only_what_it_has_had() {
    let mut run = Run::new().await;
    let update = json!({ "TableName": MUSIC, "ProvisionedThroughput": capacity(8) });
    run.change("UpdateTable", update).await;
    let units = "/Table/ProvisionedThroughput/ReadCapacityUnits";
    let edits = [
        (units, json!(5), true),
        (units, json!(6), false),
        ("/Table/TableStatus", json!("UPDATING"), true),
        ("/Table/TableStatus", json!("ARCHIVED"), false),
        ("/Table/ItemCount", json!(7), true),
        ("/Table/TableId", json!("another"), false),
        ("/Table/CreationDateTime", json!(1), false),
        ("/Table/KeySchema", Value::Null, false),
        ("/Table/KeySchema/0/KeyType", json!("RANGE"), false),
    ];
    let input = json!({ "TableName": MUSIC });
    run.assert_lawful("DescribeTable", input, &edits).await;
}

#[tokio::test]
async fn an_earlier_table_of_the_same_name_had_another_id() {
    let mut run = Run::new().await;
    let input = json!({ "TableName": MUSIC });
    run.change("DeleteTable", input.clone()).await;
    run.change("CreateTable", table()).await;
    let edits = [("/Table/TableId", json!("another"), true), ("/Table/TableArn", json!("another"), false)];
    run.assert_lawful("DescribeTable", input, &edits).await;
}

#[tokio::test]
async fn a_setting_of_a_copy_may_have_shown_only_what_it_has_had() {
    let mut run = Run::new().await;
    let restore = json!({ "TargetTableName": "lb-copy", "BackupArn": run.backup("one").await });
    let restored = run.change("RestoreTableFromBackup", restore).await;
    let input = json!({ "TableName": "lb-copy" });
    let edits =
        [("/Table/TableStatus", json!("CREATING"), true), ("/Table/KeySchema/0/AttributeName", json!("id"), false)];
    run.assert_lawful("DescribeTable", input, &edits).await;

    let arn = restored.at("/TableDescription/TableArn");
    for value in ["1", "2"] {
        let tags = json!({ "ResourceArn": arn, "Tags": [{ "Key": "a", "Value": value }] });
        run.change("TagResource", tags).await;
    }
    let edits = [
        ("/Tags", json!([]), true),
        ("/Tags/0/Value", json!("1"), true),
        ("/Tags/0/Value", json!("3"), false),
        ("/Tags/0/Key", json!("b"), false),
    ];
    let input = json!({ "ResourceArn": arn });
    run.assert_lawful("ListTagsOfResource", input, &edits).await;
}

#[tokio::test]
async fn a_backup_changes_only_its_status_and_its_size() {
    let mut run = Run::new().await;
    let input = json!({ "BackupArn": run.backup("one").await });
    let status = "/BackupDescription/BackupDetails/BackupStatus";
    let size = "/BackupDescription/BackupDetails/BackupSizeBytes";
    let billing = "/BackupDescription/SourceTableDetails/BillingMode";
    let edits = [
        (status, json!("CREATING"), true),
        (status, json!("DELETED"), false),
        (status, Value::Null, false),
        (size, json!(7), true),
        (size, Value::Null, false),
        (billing, json!("PAY_PER_REQUEST"), false),
    ];
    run.assert_lawful("DescribeBackup", input, &edits).await;
}

#[tokio::test]
async fn a_listing_may_have_had_other_entries_but_no_wrong_ones() {
    let mut run = Run::new().await;
    let deleted = json!({ "BackupArn": run.backup("one").await });
    let input = json!({ "TableName": MUSIC, "Limit": 1 });
    let former = run.read("ListBackups", &input).await.json.unwrap()["BackupSummaries"][0].take();
    run.change("DeleteBackup", deleted).await;
    let arn = run.backup("two").await;
    let with = |name: &str, value: &str| {
        let mut entry = former.clone();
        entry.set(name, value);
        entry
    };
    let (list, entry) = ("/BackupSummaries", "/BackupSummaries/0");
    let other_arn = json!(format!("{}0", arn.as_str().unwrap()));
    let edits = [
        (list, json!([]), true),
        (list, json!([former]), true),
        (list, json!([former, former]), false),
        (entry, with("TableName", "lb-films"), false),
        (entry, with("BackupType", "SYSTEM"), false),
        ("/BackupSummaries/0/BackupStatus", json!("CREATING"), true),
        ("/BackupSummaries/0/TableId", json!("another"), false),
        ("/BackupSummaries/0/BackupArn", other_arn, false),
        ("/BackupSummaries/0/BackupArn", Value::Null, false),
    ];
    run.assert_lawful("ListBackups", input, &edits).await;
}
