//! Tests that `lookback drill` detects data defects injected into restores.
//!
//! A sample runs by default; `-- --include-ignored drilled-` runs all.

use std::num::NonZero;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use libtest_mimic::Trial;
use lookback_client::{Answer, RawAnswer, Request, Target, Unreachable};
use lookback_drill::report::Status;
use lookback_drill::{Bucket, Drill, Options, Origin, Plan, Report};
use lookback_in_process::model::Model;
use lookback_mutants::data::{SOURCE_ORIGINS, defects};
use lookback_reference::Settings;
use lookback_reference_server::storage::{Location, Store};
use lookback_traffic::dataset::{Activity, Dataset};
use serde_json::{Value, json};

use super::target::{Defect, damaged_model};
use crate::hooks::modified_target::{Hooks, ModifiedTarget};

/// The defects that are tested by default.
const DEFAULT_DEFECTS: [&str; 3] = ["an-index-lacks-an-item", "an-index-ignores-its-sort-key", "keys-are-not-found"];

pub fn trials() -> Vec<Trial> {
    let mut mutants: Vec<_> = defects::all()
        .into_iter()
        .map(|(name, dataset_kind, defect)| (name.to_owned(), dataset_kind, None, defect))
        .collect();
    mutants.extend(SOURCE_ORIGINS.map(|source_origin| {
        (format!("loss-after-{source_origin}"), "numbers", Some(source_origin), defects::LOSES_LAST_ITEM)
    }));
    mutants.push(("items-with-a-time-to-live-are-lost".to_owned(), "numbers", None, defects::LOSES_ITEMS_WITH_TTL));
    let ignores_order = Defect::Read(|operation, request, answer| {
        let items = answer.get_mut("Items").and_then(Value::as_array_mut);
        let is_of_index = operation == "Query" && request.get("IndexName").is_some();
        if let Some(items) = items.filter(|_| is_of_index) {
            items.sort_by_key(|it| it.to_string());
        }
    });
    let name = "an-index-ignores-its-sort-key".to_owned();
    mutants.push((name, "numbers", None, ignores_order));
    let mut trials = Vec::new();
    for mechanism in ["pitr", "backup", "system-backup"] {
        for (name, dataset_kind, source_origin, defect) in mutants.clone() {
            let trial = crate::trial(format!("drilled-{name}-on-{mechanism}"), move || {
                let report = drill(mechanism, dataset_kind, source_origin, defect);
                let data_check_status =
                    report.checks.iter().find(|check| check.name == "data").map(|check| check.status);
                let is_caught = match (defect, mechanism) {
                    (Defect::Read(_), _) => report.verdict() == Status::Failed,
                    // A deleted table has no incremental exports that could rule out later writes as the
                    // cause of a difference, so the check is inconclusive rather than failed.
                    (_, "system-backup") => data_check_status == Some(Status::Unproved),
                    _ => data_check_status == Some(Status::Failed),
                };
                assert!(is_caught, "{}", report.text());
            });
            trials.push(trial.with_ignored_flag(mechanism != "pitr" || !DEFAULT_DEFECTS.contains(&name.as_str())));
        }
        for dataset_kind in ["numbers", "text", "bytes", "documents", "history", "large", "many", "mixed"] {
            let trial =
                crate::trial(format!("drilled-other-spelling-of-{dataset_kind}-passes-on-{mechanism}"), move || {
                    let report = drill(mechanism, dataset_kind, None, defects::EQUIVALENT_ENCODING);
                    assert_eq!(report.verdict(), Status::Passed, "{}", report.text());
                });
            trials.push(trial.with_ignored_flag((mechanism, dataset_kind) != ("system-backup", "numbers")));
        }
    }
    trials
}

/// Two models that have received the same writes. Restores come from the damaged one, and the source and its
/// exports from the healthy one, so that a lost write is a defect of the restore alone.
struct PairedModels {
    damaged: ModifiedTarget,
    /// The ARN of the damaged model's backup, which replaces the healthy model's in restore requests.
    damaged_backup: Value,
}

#[async_trait]
impl Hooks for PairedModels {
    async fn call(&self, healthy: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        let mut body: Value = serde_json::from_slice(&request.body).unwrap();
        // Only requests that name the restored copy, which has `-drill-` in its name, go to the damaged model.
        if request.operation.name().contains("Export") || !body.to_string().contains("-drill-") {
            return healthy.call(request).await;
        }
        if let Some(arn) = body.get_mut("BackupArn") {
            arn.clone_from(&self.damaged_backup);
        }
        let request = Request::of(request.operation, &body);
        self.damaged.call(&request).await
    }

    async fn wait(&self, healthy: &dyn Target, time: Duration) -> Result<(), Unreachable> {
        healthy.wait(time).await.and(self.damaged.wait(time).await)
    }
}

/// Runs a drill on a generated dataset, with the defect injected into the kind of restore that `mechanism` names.
/// `source_origin` is how the source table was created.
#[tokio::main(flavor = "current_thread")]
async fn drill(
    mechanism: &'static str,
    dataset_kind: &str,
    source_origin: Option<&'static str>,
    defect: Defect,
) -> Report {
    let folder = tempfile::tempdir().unwrap();
    let healthy =
        Model::new(Settings::default()).with_store(Store::open(&Location::Folder(folder.path().into())).unwrap());
    let damaged = damaged_model(mechanism, source_origin, defect);
    let data: Dataset = serde_json::from_value(json!({ "kind": dataset_kind, "seed": 10 })).unwrap();
    let (backup, damaged_backup) = (
        create_and_back_up_source(&healthy, &data, mechanism, source_origin).await,
        create_and_back_up_source(&damaged, &data, mechanism, source_origin).await,
    );
    let mut bucket: Bucket = "drills".parse().unwrap();
    bucket.root = folder.path().join("drills").display().to_string();
    let options = Options {
        table: Some("orders".to_owned()),
        // What the drill restores: the backup if there is one, otherwise the latest restorable time.
        origin: backup.as_str().map_or(Origin::Latest, |arn| Origin::Backup(arn.to_owned())),
        export: Some(bucket.root.clone()),
        has_no_later_writes: true,
        bucket: (mechanism != "system-backup").then_some(bucket),
        // Some defects depend on how many items came before, which requires a single sequential Scan.
        segments: NonZero::<u32>::MIN,
        ..Options::default()
    };
    let pair = PairedModels { damaged, damaged_backup };
    let target = ModifiedTarget::with_hooks(Arc::new(healthy), Arc::new(pair));
    let plan = Plan::new(Arc::new(target), options).await.unwrap();
    Drill::new(plan).run(std::future::pending()).await
}

/// Makes a call that must succeed, and advances the clock until it has taken effect.
async fn call_and_wait(target: &dyn Target, operation: &str, body: Value) -> Value {
    let answer = Answer::new(target.call(&Request::of(operation, &body)).await.unwrap());
    assert!(answer.is_ok(), "{operation}: {}", answer.shown());
    target.wait(Duration::from_mins(20)).await.unwrap();
    answer.json.unwrap()
}

async fn enable_recovery(target: &dyn Target, table: &str) {
    let request =
        json!({ "TableName": table, "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true } });
    call_and_wait(target, "UpdateContinuousBackups", request).await;
}

/// Creates a backup and returns its ARN; null for point-in-time recovery. A system backup is created by deleting the
/// table.
async fn back_up(target: &dyn Target, table: &str, mechanism: &str) -> Value {
    match mechanism {
        "backup" => call_and_wait(target, "CreateBackup", json!({ "TableName": table, "BackupName": "nightly" })).await,
        "system-backup" => call_and_wait(target, "DeleteTable", json!({ "TableName": table })).await,
        _ => return Value::Null,
    };
    call_and_wait(target, "ListBackups", json!({ "TableName": table, "BackupType": "ALL" })).await["BackupSummaries"][0]
        ["BackupArn"]
        .take()
}

/// Creates the table `orders` by the restore, import or re-creation that `source_origin` names, or directly if it
/// is `None`.
async fn create_source_table(target: &dyn Target, data: &Dataset, source_origin: Option<&str>) {
    let definition = |name: &str| {
        let mut definition = Value::from(data.schema().definition(|_| source_origin.is_none()));
        definition["TableName"] = json!(name);
        definition["BillingMode"] = json!("PAY_PER_REQUEST");
        definition
    };
    let (operation, request) = match source_origin {
        None => ("CreateTable", definition("orders")),
        Some("re-creation") => {
            call_and_wait(target, "CreateTable", definition("orders")).await;
            call_and_wait(target, "DeleteTable", json!({ "TableName": "orders" })).await;
            ("CreateTable", definition("orders"))
        }
        Some("import-json") => {
            let item = br#"{"Item":{"pk":{"N":"1"},"sk":{"N":"1"}}}"#;
            target.buckets().unwrap().put("drills", "item.json", item.to_vec()).await.unwrap();
            (
                "ImportTable",
                json!({ "S3BucketSource": { "S3Bucket": "drills" }, "InputFormat": "DYNAMODB_JSON", "ClientToken": "once", "TableCreationParameters": definition("orders") }),
            )
        }
        Some(mechanism) => {
            call_and_wait(target, "CreateTable", definition("first")).await;
            enable_recovery(target, "first").await;
            match back_up(target, "first", mechanism).await {
                Value::Null => (
                    "RestoreTableToPointInTime",
                    json!({ "SourceTableName": "first", "TargetTableName": "orders", "UseLatestRestorableTime": true }),
                ),
                arn => ("RestoreTableFromBackup", json!({ "BackupArn": arn, "TargetTableName": "orders" })),
            }
        }
    };
    call_and_wait(target, operation, request).await;
    // An import only completes on a further call, after its files have been read.
    call_and_wait(target, "ListTables", json!({})).await;
}

/// Creates the table `orders`, fills it with the dataset and backs it up. Returns the result of [`back_up`].
async fn create_and_back_up_source(
    target: &dyn Target,
    data: &Dataset,
    mechanism: &str,
    source_origin: Option<&str>,
) -> Value {
    target.buckets().unwrap().create("drills").await.unwrap();
    create_source_table(target, data, source_origin).await;
    enable_recovery(target, "orders").await;
    // Items with a time to live that ends far in the future (in 2096).
    let writes_with_ttl = data.after(Activity::Write, [].into()).next_writes(Activity::PutExpiring(4_000_000_000));
    for write in data.next_writes(Activity::Write).into_iter().chain(writes_with_ttl) {
        target.call(&Request::of(write.operation, &write.body(&data.schema(), "orders"))).await.unwrap();
    }
    let description = call_and_wait(target, "DescribeTable", json!({ "TableName": "orders" })).await;
    if mechanism == "system-backup" {
        let export = json!({ "TableArn": description["Table"]["TableArn"], "S3Bucket": "drills" });
        let export = Request::of("ExportTableToPointInTime", &export);
        assert_eq!(target.call(&export).await.unwrap().status, 200);
        target.wait(Duration::from_secs(30)).await.unwrap();
    }
    back_up(target, "orders", mechanism).await
}
