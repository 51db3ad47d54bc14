//! Whatever names the copy, only evidence of its instant proves it.

use std::sync::Arc;

use lookback_client::{Caller, Request};
use lookback_drill::report::Status;
use lookback_drill::{Options, Origin, Plan};
use lookback_reference::Choices;
use serde_json::json;

use super::elsewhere::ORDERS;
use super::recovery_point::assert_report;
use super::service::{TestService, write_request};

/// Gives every item of a table today's value.
pub async fn rewrite(service: &TestService, table: &str) {
    for key in 0..10 {
        let request = write_request(&key.to_string(), Some(1));
        let mut body: serde_json::Value = serde_json::from_slice(&request.body).unwrap();
        body["TableName"] = json!(table);
        service.send(Request::of("PutItem", &body)).await;
    }
    service.advance_s(600.0).await;
}

/// Exports the table as it is now, and returns the export's location.
pub async fn export(service: &TestService, prefix: &str) -> String {
    let request = json!({ "TableArn": ORDERS, "S3Bucket": "drills", "S3Prefix": prefix });
    service.call_ok("ExportTableToPointInTime", request).await;
    let bucket = service.options(Origin::Latest).bucket.unwrap();
    format!("{}/{prefix}", bucket.root)
}

/// The options that name one instant as a point in time, as a backup and as a recovery point.
async fn sources(service: &Arc<TestService>) -> [Options; 3] {
    let (at, backup) = (service.restore_point_now().await, service.backup().await);
    let started = service.start_backup_job().await;
    let of_point = service.drill_of_point(&started, Caller::Own).await;
    [service.options(at), service.options(backup), of_point]
}

#[tokio::test]
async fn a_wrong_copy_never_passes_and_a_right_one_never_fails() {
    use Status::{Failed, Passed, Unproved};
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let of_then = export(&service, "then").await;
    let sources = sources(&service).await;
    rewrite(&service, "orders").await;
    let of_today = export(&service, "today").await;
    for (copy, is_right) in [(None, true), (Some("right"), true), (Some("wrong"), false)] {
        let mut drills = Vec::from(sources.clone().map(|it| Options { copy: copy.map(str::to_owned), ..it }));
        if let Some(name) = copy {
            drills.push(service.restore_test(&sources[2], Caller::Own, name).await);
        }
        if !is_right {
            rewrite(&service, "wrong").await;
        }
        for options in drills {
            let without_bucket =
                |export: Option<&String>| Options { bucket: None, export: export.cloned(), ..options.clone() };
            for (options, of_right, of_wrong) in [
                (options.clone(), Passed, Failed),
                (without_bucket(Some(&of_then)), Passed, Unproved),
                (without_bucket(Some(&of_today)), Unproved, Unproved),
                (without_bucket(None), Unproved, Unproved),
            ] {
                let report = service.drill(options.clone()).await;
                let verdict = if is_right { of_right } else { of_wrong };
                assert_eq!(report.verdict(), verdict, "{options:?}\n{}", report.text());
            }
        }
    }
}

#[tokio::test]
async fn an_export_from_before_the_latest_instant_does_not_prove_it() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let options =
        Options { bucket: None, export: Some(export(&service, "old").await), ..service.options(Origin::Latest) };
    for (pause_s, verdict, phrase) in
        [(60.0, Status::Passed, "equals the given export"), (3_600.0, Status::Unproved, "shows the table as of")]
    {
        service.advance_s(pause_s).await;
        assert_report(&service.drill(options.clone()).await, verdict, phrase);
    }
}

#[tokio::test]
async fn the_bucket_is_advised_only_where_it_is_accepted() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let sources = sources(&service).await;
    service.restore_test(&sources[2], Caller::Own, "theirs").await;
    let off = json!({ "PointInTimeRecoveryEnabled": false });
    let off = json!({ "TableName": "orders", "PointInTimeRecoverySpecification": off });
    // The window reaches the instant, has moved past it, and is gone. From the second on, the live table differs too.
    for stage in 0..3 {
        match stage {
            0 => {}
            1 => {
                rewrite(&service, "orders").await;
                service.advance_s(36.0 * 86_400.0).await;
            }
            _ => drop(service.call_ok("UpdateContinuousBackups", off.clone()).await),
        }
        for source in sources.clone() {
            let options = Options { copy: Some("theirs".to_owned()), ..source };
            let is_accepted = Plan::new(service.target(), options.clone()).await.is_ok();
            let options = Options { bucket: None, ..options };
            let plan = Plan::new(service.target(), options.clone()).await.unwrap();
            for text in [plan.text(), service.drill(options).await.text()] {
                let advised = ["--bucket", "--export"].map(|it| text.contains(it));
                assert_eq!(advised, [is_accepted, !is_accepted], "{text}");
            }
            assert_eq!(is_accepted, stage == 0);
        }
    }
}

#[tokio::test]
async fn a_later_table_of_the_same_name_says_nothing_about_the_key_of_a_copy() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let (at, of_then) = (service.restore_point_now().await, export(&service, "then").await);
    service.advance_s(600.0).await;
    let options = super::given_copy::restore(&service, "theirs", &at, 0.0).await;
    let table = json!({
        "TableName": "orders", "BillingMode": "PAY_PER_REQUEST", "KeySchema": [{ "AttributeName": "id", "KeyType": "HASH" }],
        "AttributeDefinitions": [{ "AttributeName": "id", "AttributeType": "N" }], "DeletionProtectionEnabled": false,
    });
    let unprotect = json!({ "TableName": "orders", "DeletionProtectionEnabled": false });
    for (operation, body) in [("UpdateTable", &unprotect), ("DeleteTable", &unprotect), ("CreateTable", &table)] {
        service.call_ok(operation, body.clone()).await;
        service.advance_s(600.0).await;
    }
    let options = Options { bucket: None, export: Some(of_then), ..options };
    assert_report(&service.drill(options).await, Status::Passed, "equals the given export");
}

#[tokio::test]
async fn an_export_proves_a_system_backup_only_if_no_write_followed_it() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let table = json!({ "TableName": "orders", "DeletionProtectionEnabled": false });
    service.call_ok("UpdateTable", table.clone()).await;
    let location = export(&service, "last").await;
    service.advance_s(40.0).await;
    service.call_ok("DeleteTable", table).await;
    service.advance_s(600.0).await;
    let listed = service.call_ok("ListBackups", json!({ "BackupType": "SYSTEM" })).await;
    let arn = listed["BackupSummaries"][0]["BackupArn"].as_str().unwrap();
    for (has_no_later_writes, verdict) in [(false, Status::Unproved), (true, Status::Passed)] {
        let options = Options {
            bucket: None,
            export: Some(location.clone()),
            has_no_later_writes,
            ..service.options(Origin::Backup(arn.to_owned()))
        };
        assert_report(&service.drill(options).await, verdict, "--no-later-writes");
    }
}
