use std::time::Duration;

use lookback_client::{Answer, Caller, Request, Target};
use lookback_in_process::model::Model;
use lookback_reference::{Choices, Settings};
use lookback_runner::run::Options;
use serde_json::{Value, json};

use super::{clean, dry_run};
use crate::names::ResourceFilter;

const CLEANUP_TIMEOUT: Duration = Duration::from_secs(1_800);

fn model() -> Model {
    Model::new(Settings { choices: Choices::typical(), ..Settings::default() })
}

async fn call(model: &Model, caller: Caller, operation: &str, body: Value) -> Answer {
    let request = Request { caller, ..Request::of(operation, &body) };
    Answer::new(model.call(&request).await.unwrap())
}

async fn call_ok(model: &Model, operation: &str, body: Value) -> Value {
    let answer = call(model, Caller::Own, operation, body).await;
    assert!(answer.is_ok(), "{operation}: {}", answer.outline());
    answer.json.unwrap()
}

fn create_table_request(name: &str) -> Value {
    json!({
        "TableName": name,
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
        "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
    })
}

async fn create_active_table(model: &Model, body: Value) {
    call_ok(model, "CreateTable", body).await;
    model.wait(Duration::from_secs(60)).await.unwrap();
}

async fn create_backup(model: &Model, table: &str) -> String {
    let response = call_ok(model, "CreateBackup", json!({ "TableName": table, "BackupName": "nightly" })).await;
    response["BackupDetails"]["BackupArn"].as_str().unwrap().to_owned()
}

async fn table_names(model: &Model) -> Vec<String> {
    let listed = call_ok(model, "ListTables", json!({})).await;
    serde_json::from_value(listed["TableNames"].clone()).unwrap()
}

async fn backup_count(model: &Model) -> usize {
    let listed = call_ok(model, "ListBackups", json!({ "BackupType": "ALL" })).await;
    listed["BackupSummaries"].as_array().unwrap().len()
}

fn new_run_prefix_and_filter() -> (String, ResourceFilter) {
    let prefix = Options::new().prefix;
    let filter = ResourceFilter::of_run(&prefix);
    (prefix, filter)
}

#[tokio::test(start_paused = true)]
async fn cleanup_waits_for_a_restore_and_then_deletes_its_backup() {
    let (model, (prefix, filter)) = (model(), new_run_prefix_and_filter());
    let source = format!("{prefix}-0-music");
    create_active_table(&model, create_table_request(&source)).await;
    let arn = create_backup(&model, &source).await;
    model.wait(Duration::from_secs(60)).await.unwrap();
    let restored = format!("{prefix}-0-restored");
    call_ok(&model, "RestoreTableFromBackup", json!({ "TargetTableName": restored, "BackupArn": arn })).await;
    let mut messages = Vec::new();
    let report = clean(&model, &filter, CLEANUP_TIMEOUT, |line| messages.push(line.to_owned())).await.unwrap();
    assert_eq!((report.deleted.len(), report.left.len()), (3, 0), "{report:?}");
    assert!(messages.iter().any(|line| line.starts_with(&format!("waiting for table {restored} "))), "{messages:?}");
    assert_eq!((table_names(&model).await.len(), backup_count(&model).await), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn cleanup_disables_deletion_protection_before_deleting() {
    let (model, (prefix, filter)) = (model(), new_run_prefix_and_filter());
    let mut body = create_table_request(&format!("{prefix}-0-music"));
    body["DeletionProtectionEnabled"] = json!(true);
    create_active_table(&model, body).await;
    let report = clean(&model, &filter, CLEANUP_TIMEOUT, |_| {}).await.unwrap();
    assert_eq!((report.deleted.len(), report.left.len()), (1, 0), "{report:?}");
    assert!(table_names(&model).await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn resources_that_do_not_belong_to_the_run_are_kept() {
    let (model, (prefix, filter)) = (model(), new_run_prefix_and_filter());
    for name in ["music", "lb-production", "lb-mlz5s0ao-1-music"] {
        create_active_table(&model, create_table_request(name)).await;
        create_backup(&model, name).await;
    }
    create_active_table(&model, create_table_request(&format!("{prefix}-0-music"))).await;
    let report = clean(&model, &filter, CLEANUP_TIMEOUT, |_| {}).await.unwrap();
    assert_eq!(report.deleted, [format!("table {prefix}-0-music")]);
    assert_eq!((table_names(&model).await.len(), backup_count(&model).await), (3, 3));
}

#[tokio::test(start_paused = true)]
async fn the_second_region_is_cleaned_too() {
    let (model, (prefix, filter)) = (model(), new_run_prefix_and_filter());
    let name = format!("{prefix}-0-elsewhere");
    assert!(call(&model, Caller::OtherRegion, "CreateTable", create_table_request(&name)).await.is_ok());
    let report = clean(&model, &filter, CLEANUP_TIMEOUT, |_| {}).await.unwrap();
    assert_eq!(report.deleted, [format!("table {name} in the other region")]);
    let listed = call(&model, Caller::OtherRegion, "ListTables", json!({})).await;
    assert_eq!(listed.at("/TableNames"), Some(&json!([])));
}

#[tokio::test(start_paused = true)]
async fn system_backups_are_counted_and_stay() {
    let (model, (prefix, filter)) = (model(), new_run_prefix_and_filter());
    let name = format!("{prefix}-0-music");
    create_active_table(&model, create_table_request(&name)).await;
    let pitr = json!({ "PointInTimeRecoveryEnabled": true });
    call_ok(&model, "UpdateContinuousBackups", json!({ "TableName": name, "PointInTimeRecoverySpecification": pitr }))
        .await;
    let report = clean(&model, &filter, CLEANUP_TIMEOUT, |_| {}).await.unwrap();
    assert_eq!((report.left.len(), report.system), (0, 1));
    assert!(report.system_backups_note().unwrap().starts_with("1 SYSTEM backup stays"));
    assert_eq!(backup_count(&model).await, 1);
}

#[tokio::test(start_paused = true)]
async fn cleanup_reads_every_page_of_the_listings() {
    let (model, (prefix, filter)) = (model(), new_run_prefix_and_filter());
    for number in 0..230 {
        call_ok(&model, "CreateTable", create_table_request(&format!("{prefix}-{number}"))).await;
    }
    model.wait(Duration::from_secs(60)).await.unwrap();
    for _ in 0..130 {
        create_backup(&model, &format!("{prefix}-0")).await;
    }
    let (resources, _) = dry_run(&model, &filter).await.unwrap();
    assert_eq!(resources.len(), 360);
    let report = clean(&model, &filter, CLEANUP_TIMEOUT, |_| {}).await.unwrap();
    assert_eq!((report.deleted.len(), report.left.len()), (360, 0));
    assert_eq!((table_names(&model).await.len(), backup_count(&model).await), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn recent_resources_are_counted_and_kept() {
    let (model, (prefix, _)) = (model(), new_run_prefix_and_filter());
    create_active_table(&model, create_table_request(&format!("{prefix}-0-music"))).await;
    let filter = ResourceFilter { older_than: Some(Duration::from_secs(3_600)), ..ResourceFilter::of_run(&prefix) };
    let report = clean(&model, &filter, CLEANUP_TIMEOUT, |_| {}).await.unwrap();
    assert_eq!((report.deleted.len(), report.young), (0, [(prefix, 1)].into()));
    assert_eq!(table_names(&model).await.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn resources_remaining_at_the_timeout_are_reported() {
    let (model, (prefix, filter)) = (model(), new_run_prefix_and_filter());
    let source = format!("{prefix}-0-music");
    create_active_table(&model, create_table_request(&source)).await;
    let arn = create_backup(&model, &source).await;
    model.wait(Duration::from_secs(60)).await.unwrap();
    call_ok(&model, "RestoreTableFromBackup", json!({ "TargetTableName": format!("{prefix}-0-r"), "BackupArn": arn }))
        .await;
    let report = clean(&model, &filter, Duration::from_secs(20), |_| {}).await.unwrap();
    assert_eq!(report.left.len(), 2, "{report:?}");
    assert!(report.left.iter().all(|line| line.contains("InUse")), "{report:?}");
}

#[tokio::test(start_paused = true)]
async fn only_the_buckets_of_the_run_are_emptied_and_deleted() {
    let (model, (prefix, filter)) = (model(), new_run_prefix_and_filter());
    let buckets = model.buckets().unwrap();
    let own_buckets = [format!("{prefix}-0-exports"), format!("{prefix}-12-files")];
    let foreign_buckets = ["exports", "lb-production-exports", "lb-1-0-exports"];
    for name in own_buckets.iter().map(String::as_str).chain(foreign_buckets) {
        buckets.create(name).await.unwrap();
        buckets.put(name, "a/b", vec![1]).await.unwrap();
    }
    let (listed, _) = dry_run(&model, &filter).await.unwrap();
    assert_eq!(listed.len(), 2, "{listed:?}");
    let report = clean(&model, &filter, CLEANUP_TIMEOUT, |_| {}).await.unwrap();
    assert_eq!((report.deleted.len(), report.left.len()), (2, 0), "{report:?}");
    let mut left = buckets.names().await.unwrap();
    left.sort();
    let mut expected = foreign_buckets.map(str::to_owned);
    expected.sort();
    assert_eq!(left, expected);
}
