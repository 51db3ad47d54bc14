//! Whatever a run sends, the guard lets nothing change that the run has not created.

use std::sync::Arc;
use std::time::Duration;

use lookback_client::ledger::{GuardedTarget, Ledger};
use lookback_client::retry::Backoff;
use lookback_client::wait::Wait;
use lookback_client::{Answer, Request, Target};
use lookback_in_process::model::Model;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

const TABLES: &str = "arn:aws:dynamodb:us-east-1:111122223333:table";

/// Requests that do their harm as they stand. `NAME` is a table or a bucket, and `BACKUP` the user's backup.
const REQUESTS: [(&str, &str); 12] = [
    ("DeleteTable", r#""TableName":"NAME""#),
    ("DescribeTable", r#""TableName":"NAME""#),
    ("CreateTable", r#""TableName":"NAME""#),
    ("DeleteBackup", r#""BackupArn":"BACKUP""#),
    ("PutItem", r#""TableName":"NAME","Item":{"id":{"S":"b"}}"#),
    ("DeleteItem", r#""TableName":"NAME","Key":{"id":{"S":"a"}}"#),
    ("UpdateTable", r#""TableName":"NAME","DeletionProtectionEnabled":true"#),
    ("BatchWriteItem", r#""RequestItems":{"NAME":[{"PutRequest":{"Item":{"id":{"S":"b"}}}}]}"#),
    ("TransactWriteItems", r#""TransactItems":[{"Delete":{"TableName":"NAME","Key":{"id":{"S":"a"}}}}]"#),
    ("TagResource", r#""ResourceArn":"TABLES/NAME","Tags":[{"Key":"k","Value":"v"}]"#),
    ("ExportTableToPointInTime", r#""TableArn":"TABLES/lb-1-t","S3Bucket":"NAME""#),
    ("RestoreTableFromBackup", r#""BackupArn":"BACKUP","TargetTableName":"NAME""#),
];

fn names() -> impl Strategy<Value = &'static str> {
    select(&["orders", r"\u006frders", "TABLES/orders", "lb-1-t", "absent"][..])
}

/// A member that may be unknown, repeated or of another type.
fn stray_members() -> impl Strategy<Value = String> {
    let members = "TableName tableName BackupArn ResourceArn RequestItems TransactItems S3Prefix X";
    let values = prop_oneof![
        names().prop_map(|name| format!("\"{name}\"")),
        select(&["1", "null", "true", "[1]", r#"{"a":1}"#][..]).prop_map(str::to_owned),
    ];
    (select(Vec::from_iter(members.split(' '))), values).prop_map(|(member, value)| format!("\"{member}\":{value}"))
}

/// Requests with stray members or arbitrary bytes at their end, under the name of any operation.
fn requests() -> impl Strategy<Value = Request> {
    let strays = || prop::collection::vec(stray_members(), 0..2);
    let end = prop_oneof![6 => Just(b"}".to_vec()), 1 => prop::collection::vec(any::<u8>(), 0..4)];
    let disguise = (select(&REQUESTS[..]), 0..4);
    (select(&REQUESTS[..]), names(), strays(), strays(), end, disguise).prop_map(
        |((operation, members), name, before, after, end, ((other, _), disguise))| {
            let members = [before, vec![members.replace("NAME", name)], after].concat();
            let text = format!("{{{}", members.join(",")).replace("TABLES", TABLES);
            Request {
                operation: if disguise == 0 { other } else { operation }.into(),
                body: [text.into_bytes(), end].concat().into(),
                ..Request::of(operation, &json!({}))
            }
        },
    )
}

async fn call(model: &Model, operation: &str, body: Value) -> Value {
    let answer = Answer::new(model.call(&Request::of(operation, &body)).await.unwrap());
    answer.json.unwrap()
}

/// A service with the user's table, backup and bucket, and a table of the run. Also returns the backup's ARN.
async fn service() -> (Arc<Model>, String) {
    let model = Model::new(Default::default());
    for name in ["orders", "lb-1-t"] {
        let table = json!({
            "TableName": name, "BillingMode": "PAY_PER_REQUEST", "KeySchema": [{ "AttributeName": "id", "KeyType": "HASH" }],
            "AttributeDefinitions": [{ "AttributeName": "id", "AttributeType": "S" }],
        });
        let recovery =
            json!({ "TableName": name, "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true } });
        let item = json!({ "TableName": name, "Item": { "id": { "S": "a" } } });
        for (operation, body) in [("CreateTable", table), ("UpdateContinuousBackups", recovery), ("PutItem", item)] {
            call(&model, operation, body).await;
            model.wait(Duration::from_hours(7)).await.unwrap();
        }
    }
    let s3 = model.buckets().unwrap();
    s3.create("orders").await.unwrap();
    s3.put("orders", "a", b"mine".to_vec()).await.unwrap();
    let backup = json!({ "TableName": "orders", "BackupName": "nightly" });
    let backup = call(&model, "CreateBackup", backup).await;
    let arn = backup["BackupDetails"]["BackupArn"].as_str().unwrap();
    (Arc::new(model), arn.to_owned())
}

/// Everything that can be seen of what is the user's.
async fn foreign_state(model: &Model, backup: &str) -> String {
    model.wait(Duration::from_hours(7)).await.unwrap();
    let table = json!({ "TableName": "orders" });
    let tags = json!({ "ResourceArn": format!("{TABLES}/orders") });
    let seen = [
        call(model, "DescribeTable", table.clone()).await,
        call(model, "Scan", table).await,
        call(model, "ListTagsOfResource", tags).await,
        call(model, "DescribeBackup", json!({ "BackupArn": backup })).await,
    ];
    let objects = model.buckets().unwrap().list("orders", "").await;
    format!("{seen:?} {objects:?}")
}

/// Sends the requests and every kind of write to S3, cleans up, and returns the user's state before and after.
#[tokio::main(flavor = "current_thread")]
async fn states_around(requests: Vec<Request>, bucket: &str, key: &str) -> (String, String) {
    let (model, backup) = service().await;
    let before = foreign_state(&model, &backup).await;
    let guarded = GuardedTarget::new(model.clone(), Ledger::new("lb-1"));
    for mut request in requests {
        if let Ok(text) = str::from_utf8(&request.body) {
            request.body = text.replace("BACKUP", &backup).into_bytes().into();
        }
        drop(guarded.call(&request).await);
    }
    let s3 = guarded.buckets().unwrap();
    drop(s3.create(bucket).await);
    drop(s3.delete(bucket, key).await);
    drop(s3.delete_versioned(bucket, key).await);
    drop(s3.remove(bucket).await);
    drop(s3.put(bucket, key, Vec::new()).await);
    drop(s3.put_encrypted(bucket, key, Vec::new(), None).await);
    let (mut ledger, mut wait) = (guarded.ledger().clone(), Wait::of_seconds(3_600.0));
    let backoff = Backoff::default();
    drop(ledger.clean_up(&guarded, &mut wait, &backoff, |_| {}).await);
    (before, foreign_state(&model, &backup).await)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn no_request_changes_anything_foreign(
        requests in prop::collection::vec(requests(), 0..24),
        bucket in select(&["orders", "lb-1-b", "lb-1-b/../orders"][..]),
        key in select(&["a", "b", "../orders/a"][..]),
    ) {
        let (before, after) = states_around(requests, bucket, key);
        prop_assert_eq!(before, after);
    }
}
