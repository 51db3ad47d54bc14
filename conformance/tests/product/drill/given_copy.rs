//! What a drill proves about a copy that something else has restored.

use std::sync::{Arc, Mutex};

use lookback_drill::report::Status;
use lookback_drill::{Options, Origin, Plan, Report};
use lookback_reference::Choices;
use serde_json::json;

use super::service::{HookAction, TestService, write_request};

/// Restores `orders` into the table `name`, `late_s` after the instant, and returns the options that judge it.
pub async fn restore(service: &Arc<TestService>, name: &str, at: &Origin, late_s: f64) -> Options {
    let Origin::At(at_us) = at else { unreachable!() };
    let at_s = *at_us as f64 / 1e6 + late_s;
    let request = json!({ "SourceTableName": "orders", "TargetTableName": name, "RestoreDateTime": at_s });
    service.call_ok("RestoreTableToPointInTime", request).await;
    service.advance_s(600.0).await;
    Options { copy: Some(name.to_owned()), ..service.options(at.clone()) }
}

#[tokio::test]
async fn a_key_that_only_a_backup_could_hold_is_unproved_until_someone_says_what_the_copy_is() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let at = service.restore_point_now().await;
    for (key, pause_s) in [("1", 0.4), ("2", 30.0)] {
        service.advance_s(pause_s).await;
        service.send(write_request(key, Some(1))).await;
    }
    service.advance_s(600.0).await;
    let punctual = restore(&service, "punctual", &at, 0.9).await;
    let late = restore(&service, "late", &at, 45.0).await;
    let said =
        |is_copy_of_backup: bool| Options { is_copy_of_backup, is_copy_of_instant: !is_copy_of_backup, ..late.clone() };
    let tolerant = Options { tolerated: 1, ..late.clone() };
    for (options, verdict) in [
        (punctual, Status::Passed),
        (tolerant, Status::Unproved),
        (said(true), Status::Passed),
        (said(false), Status::Failed),
    ] {
        let report = service.drill(options).await;
        assert_eq!(report.verdict(), verdict, "{}", report.text());
    }
}

#[tokio::test]
async fn time_to_live_excuses_only_the_loss_of_items_that_could_have_expired() {
    let service = TestService::new(Choices::exact(), 0.0).await;
    let id = |id: &str| json!({ "S": id });
    let item = json!({ "id": id("old"), "expires": { "N": "1000" } });
    service.call_ok("PutItem", json!({ "TableName": "orders", "Item": item })).await;
    service.advance_s(3_600.0).await;
    let at = service.restore_point_now().await;
    service.advance_s(600.0).await;
    let options =
        Options { is_copy_of_instant: true, differences_max: 0, ..restore(&service, "theirs", &at, 0.0).await };
    let expiry =
        json!({ "TableName": "theirs", "TimeToLiveSpecification": { "Enabled": true, "AttributeName": "expires" } });
    service.call_ok("UpdateTimeToLive", expiry).await;
    service.advance_s(3_600.0).await;
    for (lost, verdict) in [("old", Status::Unproved), ("secret-1", Status::Failed)] {
        let deletion = json!({ "TableName": "theirs", "Key": { "id": id(lost) } });
        service.call_ok("DeleteItem", deletion).await;
        let report = service.drill(options.clone()).await;
        assert_eq!(report.verdict(), verdict, "{}", report.text());
    }
}

async fn put_expiring(service: &TestService, id: &str, expires_s: i64) {
    let item = json!({ "id": { "S": id }, "expires": { "N": expires_s.to_string() } });
    let request = json!({ "TableName": "orders", "Item": item });
    service.call_ok("PutItem", request).await;
}

async fn enable_expiry(service: &TestService, table: &str) {
    let specification = json!({ "Enabled": true, "AttributeName": "expires" });
    let request = json!({ "TableName": table, "TimeToLiveSpecification": specification });
    service.call_ok("UpdateTimeToLive", request).await;
    service.advance_s(3.0 * 86_400.0).await;
}

pub async fn delete(service: &TestService, table: &str, id: &str) {
    let request = json!({ "TableName": table, "Key": { "id": { "S": id } } });
    service.call_ok("DeleteItem", request).await;
}

async fn now_s(service: &Arc<TestService>) -> i64 {
    service.target().now().await.unwrap() as i64
}

/// The verdict, and the numbers of keys that are right within the band, undecided, and wrong.
fn counts(report: &Report) -> (Status, [u64; 3]) {
    let data = report.data.as_ref().unwrap();
    let counts = [data.within_band, data.undecided, data.violations];
    (report.verdict(), counts)
}

#[tokio::test]
async fn each_key_is_explained_by_itself_by_the_band_by_expiry_or_not_at_all() {
    let service = TestService::new(Choices::exact(), 0.0).await;
    let start_s = now_s(&service).await;
    put_expiring(&service, "visit", start_s + 7_200).await;
    put_expiring(&service, "contract", start_s + 100 * 86_400).await;
    service.advance_s(3_600.0).await;
    let at = service.restore_point_now().await;
    service.advance_s(10.0).await;
    service.send(write_request("1", Some(1))).await;
    service.advance_s(600.0).await;
    let options = Options { is_copy_of_backup: true, ..restore(&service, "theirs", &at, 20.0).await };
    enable_expiry(&service, "theirs").await;
    let report = service.drill(options.clone()).await;
    let text = report.text();
    assert_eq!(counts(&report), (Status::Unproved, [1, 1, 0]), "{text}");
    assert!(!text.contains("wrong") && !text.contains("A write near"), "{text}");
    assert_guide_lists(&report, "but expired");

    delete(&service, "theirs", "contract").await;
    let options = Options { shows_values: true, ..options };
    let report = service.drill(options).await;
    assert_eq!(counts(&report), (Status::Failed, [1, 1, 1]));
    let examples = report.data.unwrap().examples;
    let keys = Vec::from_iter(examples.into_iter().map(|it| it.key));
    assert_eq!(keys, [json!({ "id": { "S": "contract" } })]);
}

/// Asserts that the report has this phrase, and that the guide explains it under the report's verdict.
fn assert_guide_lists(report: &Report, phrase: &str) {
    let text = Vec::from_iter(report.text().split_whitespace()).join(" ");
    assert!(text.contains(phrase), "{text}");
    let guide = include_str!("../../../../docs/tools/drill.md");
    let status = format!("({})**", report.verdict().exit_status());
    let mut parts = guide.split("**After ");
    let part = parts.find(|it| it.lines().next().unwrap().contains(&status));
    assert!(part.unwrap().contains(&format!("`{phrase}`")), "{phrase}");
}

#[tokio::test]
async fn a_copy_without_an_index_has_the_verdict_that_the_guide_gives() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let at = service.restore_point_now().await;
    let backup = service.backup().await;
    service.advance_s(600.0).await;
    let request = json!({
        "SourceTableName": "orders", "TargetTableName": "bare", "UseLatestRestorableTime": true, "GlobalSecondaryIndexOverride": [],
    });
    service.call_ok("RestoreTableToPointInTime", request).await;
    service.advance_s(600.0).await;
    // Only a backup records which indexes the table had.
    for (origin, verdict, phrase) in
        [(at, Status::Unproved, "not proved to have all its indexes"), (backup, Status::Failed, "schema")]
    {
        let options = Options { copy: Some("bare".to_owned()), ..service.options(origin) };
        let report = service.drill(options).await;
        assert_eq!(report.verdict(), verdict, "{}", report.text());
        assert_guide_lists(&report, phrase);
    }
}

#[tokio::test]
async fn a_table_that_was_restored_under_its_own_name_is_judged_by_an_export() {
    let service = TestService::new(Choices::exact(), 0.0).await;
    put_expiring(&service, "visit", now_s(&service).await + 86_400).await;
    service.advance_s(3_600.0).await;
    let at_s = now_s(&service).await;
    let at = Origin::At(at_s * 1_000_000);
    service.advance_s(600.0).await;
    let call = async |operation: &str, body| {
        let response = service.call_ok(operation, body).await;
        service.advance_s(1_200.0).await;
        response
    };
    let table = call("UpdateTable", json!({ "TableName": "orders", "DeletionProtectionEnabled": false })).await;
    let arn = &table["TableDescription"]["TableArn"];
    call(
        "ExportTableToPointInTime",
        json!({ "TableArn": arn, "S3Bucket": "drills", "S3Prefix": "kept", "ExportTime": at_s }),
    )
    .await;
    call(
        "ExportTableToPointInTime",
        json!({ "TableArn": arn, "S3Bucket": "drills", "S3Prefix": "kept-in-part", "ExportTime": at_s,
            "FilterSpecification": { "FilterExpression": "attribute_exists(tenant)" } }),
    )
    .await;
    let with_bucket = Options { copy: Some("orders".to_owned()), ..restore(&service, "temporary", &at, 0.0).await };
    let options = Options {
        export: with_bucket.bucket.as_ref().map(|it| format!("{}/kept", it.root)),
        bucket: None,
        ..with_bucket.clone()
    };
    let rejection = async |options| Plan::new(service.target(), options).await.err().unwrap().0;
    assert!(rejection(options.clone()).await.contains("is the source table"));
    let backup = call("CreateBackup", json!({ "TableName": "temporary", "BackupName": "move" })).await;
    call("DeleteTable", json!({ "TableName": "orders" })).await;
    call(
        "RestoreTableFromBackup",
        json!({ "BackupArn": backup["BackupDetails"]["BackupArn"], "TargetTableName": "orders" }),
    )
    .await;
    assert!(rejection(with_bucket).await.contains("give --export"));

    let drill = async |options: Options| counts(&service.drill(options).await);
    assert_eq!(drill(options.clone()).await, (Status::Passed, [0, 0, 0]));
    // The copy is not to blame for what a filter has kept out of the export.
    let filtered = Options { export: options.export.as_ref().map(|it| format!("{it}-in-part")), ..options.clone() };
    assert_eq!(drill(filtered).await.0, Status::Unproved);
    enable_expiry(&service, "orders").await;
    assert_eq!(drill(options.clone()).await, (Status::Unproved, [0, 1, 0]));
    delete(&service, "orders", "secret-1").await;
    assert_eq!(drill(options.clone()).await, (Status::Failed, [0, 1, 1]));
    let changed = |change: fn(&mut Options)| {
        let mut options = options.clone();
        change(&mut options);
        options
    };
    let another_instant = Options { origin: Origin::At((at_s - 600) * 1_000_000), ..options.clone() };
    for (options, verdict) in [
        (changed(|it| it.tolerated = 2), Status::Passed),
        (changed(|it| it.is_copy_of_backup = true), Status::Unproved),
        (another_instant, Status::Unproved),
    ] {
        assert_eq!(drill(options).await, (verdict, [0, 2, 0]));
    }
}

#[tokio::test]
async fn the_progress_of_a_comparison_has_the_total_of_the_export() {
    // The table's statistics still say that it is empty.
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let options = Options { segments: std::num::NonZero::<u32>::MIN, ..service.options(Origin::Latest) };
    let drill = Arc::new(service.plan_drill(options).await);
    let (watched, seen) = (Arc::downgrade(&drill), Arc::new(Mutex::new(Vec::new())));
    let shared = Arc::clone(&seen);
    service.set_hook(move |operation, _| {
        if operation == "Scan" {
            let text = watched.upgrade().unwrap().progress.items_text();
            shared.lock().unwrap().push(text);
        }
        HookAction::Forward
    });
    drill.run(std::future::pending()).await;
    // The table, and then its index.
    let text = Some("0 of about 10 items (0 %)".to_owned());
    assert_eq!(*seen.lock().unwrap(), [text.clone(), text]);
}
