//! Drills of recovery points and restore jobs, here and in other regions and accounts.

use std::collections::BTreeSet;
use std::sync::Arc;

use lookback_client::ledger::{GuardedTarget, Ledger};
use lookback_client::{Caller, Request, Target, aws_backup};
use lookback_drill::report::Status;
use lookback_drill::sweep::Sweep;
use lookback_drill::{Drill, Options, Origin, Report};
use lookback_reference::Choices;
use serde_json::{Value, json};

use super::elsewhere::{ORDERS, ROLE, drill, plan, text};
use super::service::{HookAction, TestService, write_request};

const PLACES: [Caller; 3] = [Caller::Own, Caller::OtherRegion, Caller::OtherAccount];

#[track_caller]
pub fn assert_report(report: &Report, verdict: Status, phrase: &str) {
    let text = Vec::from_iter(report.text().split_whitespace()).join(" ");
    assert!(report.verdict() == verdict && text.contains(phrase), "{}", report.text());
}

/// A service with the recorded times, and the drill of a point whose job began 175 s after an item was written.
pub async fn scene(place: Caller) -> (Arc<TestService>, Options) {
    let service = TestService::new(Choices::typical(), 3_600.0).await;
    let started = service.start_backup_job().await;
    service.advance_s(100.0).await;
    service.send(write_request("1", Some(1))).await;
    let options = service.drill_of_point(&started, place).await;
    (service, options)
}

fn delete_item(caller: Caller, table: &Value) -> Request {
    let deletion = json!({ "TableName": table, "Key": { "id": { "S": "secret-2" } } });
    Request { caller, ..Request::of("DeleteItem", &deletion) }
}

/// Makes the next copy lose an item before it is read.
fn lose_an_item(service: &TestService, caller: Caller) {
    service.set_hook(move |operation, body| match operation {
        "Scan" => HookAction::ForwardAfter(delete_item(caller, &body["TableName"])),
        _ => HookAction::Forward,
    });
}

#[tokio::test]
async fn a_point_is_restored_where_it_is_and_fails_if_it_lacks_an_item() {
    for place in PLACES {
        let (service, options) = scene(place).await;
        let report = drill(service.target(), place, options.clone()).await;
        assert_report(&report, Status::Passed, "the copy (10 items) equals the export");
        lose_an_item(&service, place);
        let report = drill(service.target(), place, options).await;
        assert_report(&report, Status::Failed, "(1 missing): 1 wrong");
        assert!(service.is_clean_everywhere().await, "{place:?}");
    }
}

#[tokio::test]
async fn the_band_of_a_point_reaches_from_before_its_creation_to_its_completion() {
    let service = TestService::new(Choices::typical(), 3_600.0).await;
    let Origin::At(created_us) = service.restore_point_now().await else { unreachable!() };
    let started = service.start_backup_job().await;
    for (key, pause_s) in [("1", 100.0), ("2", 200.0), ("3", 100.0)] {
        service.advance_s(pause_s).await;
        service.send(write_request(key, Some(1))).await;
    }
    let of_point = service.drill_of_point(&started, Caller::Own).await;
    let of_job = service.restore_test(&of_point, Caller::Own, "theirs").await;
    // A minute around CreationDate is too narrow for this correct copy.
    let by_date =
        Options { copy: Some("theirs".to_owned()), is_copy_of_backup: true, ..service.options(Origin::At(created_us)) };
    assert_report(&service.drill(by_date).await, Status::Failed, "1 wrong");
    assert_report(&service.drill(of_job).await, Status::Passed, "to its completion");
    // Tables that are cut at either end of the band, and one that is cut after it.
    for (name, late_s, verdict) in
        [("early", -59.0, Status::Passed), ("late", 329.0, Status::Passed), ("beyond", 401.0, Status::Failed)]
    {
        super::given_copy::restore(&service, name, &Origin::At(created_us), late_s).await;
        let options = Options { copy: Some(name.to_owned()), ..of_point.clone() };
        assert_report(&service.drill(options).await, verdict, "differs from the export");
    }
}

#[tokio::test]
async fn a_copied_point_whose_original_is_gone_is_judged_by_the_creation_date_that_it_keeps() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let at = service.restore_point_now().await;
    let (mut started, place) = (service.start_backup_job().await, Caller::OtherAccount);
    // This write lies between the completions of the original and of its copy.
    service.advance_s(300.0).await;
    service.send(write_request("1", Some(1))).await;
    let options = service.drill_of_point(&started, place).await;
    started["BackupVaultName"] = json!("main");
    service.call_backup(Caller::Own, "DeleteRecoveryPoint", started).await;
    assert_report(&drill(service.target(), place, options.clone()).await, Status::Passed, "orders restores");
    super::given_copy::restore(&service, "late", &at, 400.0).await;
    let late = service.call_ok("Scan", json!({ "TableName": "late" })).await;
    let of_job = service.restore_test(&options, place, "theirs").await;
    for item in late["Items"].as_array().unwrap() {
        let put = Request::of("PutItem", &json!({ "TableName": "theirs", "Item": item }));
        service.send(Request { caller: place, ..put }).await;
    }
    assert_report(&drill(service.target(), place, of_job).await, Status::Unproved, "its original was not found");
    lose_an_item(&service, place);
    assert_report(&drill(service.target(), place, options).await, Status::Failed, "(1 missing): 1 wrong");
}

#[tokio::test]
async fn a_point_that_cannot_be_drilled_is_explained_before_anything_is_created() {
    let (service, options) = scene(Caller::OtherAccount).await;
    let changed = |change: fn(&mut Options)| {
        let mut options = options.clone();
        change(&mut options);
        options
    };
    for (place, options, advice) in [
        (Caller::Own, options.clone(), "there is no recovery point"),
        (Caller::OtherAccount, changed(|it| it.restore_role = None), "give --restore-role"),
        (Caller::OtherAccount, changed(|it| it.table = Some("users".to_owned())), "correct --table"),
        (Caller::OtherAccount, changed(|it| it.restore_job = Some("1".to_owned())), "there is no restore job 1"),
    ] {
        let error = plan(service.target(), place, options).await.err().unwrap();
        assert!(error.contains(advice), "{error}");
    }
    let log = service.log.lock().unwrap();
    assert!(log.iter().all(|(it, _)| { ["Describe", "List", "Get"].iter().any(|verb| it.starts_with(verb)) }));
}

#[tokio::test]
async fn a_point_of_a_table_that_was_replaced_is_not_compared_with_its_namesake() {
    let (service, options) = scene(Caller::Own).await;
    let orders = json!({ "TableName": "orders", "DeletionProtectionEnabled": false });
    for operation in ["UpdateTable", "DeleteTable"] {
        service.call_ok(operation, orders.clone()).await;
        service.advance_s(600.0).await;
    }
    service.restore_test(&options, Caller::Own, "orders").await;
    let report = service.drill(Options { bucket: None, ..options }).await;
    assert_report(&report, Status::Unproved, "the copy has 10 items, but the table no longer exists");
}

#[tokio::test]
async fn a_restore_job_that_fails_is_an_error_with_its_message() {
    let (service, options) = scene(Caller::Own).await;
    let options = Options { copy_kms_key: Some("alias/absent".to_owned()), ..options };
    assert_report(&service.drill(options).await, Status::Error, "is FAILED (KMS validation error");
    assert!(service.is_clean_everywhere().await);
}

#[tokio::test]
async fn dynamodb_restores_an_instant_or_a_backup_into_another_region() {
    let (service, place) = (TestService::new(Choices::exact(), 3_600.0).await, Caller::OtherRegion);
    let backup = service.backup().await;
    service.advance_s(600.0).await;
    for origin in [Origin::Latest, backup] {
        let options = service.options(origin);
        let planned = plan(service.target(), place, options.clone()).await.unwrap().text();
        assert!(planned.contains("us-west-2") && planned.contains("other region"), "{planned}");
        assert_report(&drill(service.target(), place, options).await, Status::Passed, "arn:aws:dynamodb:us-west-2:");
    }
    assert!(service.is_clean_everywhere().await);
}

#[tokio::test]
async fn a_table_that_another_account_has_imported_is_judged_there() {
    let (service, caller) = (TestService::new(Choices::exact(), 3_600.0).await, Caller::OtherAccount);
    let at = service.restore_point_now().await;
    let export = json!({ "TableArn": ORDERS, "S3Bucket": "drills", "S3Prefix": "moved" });
    let arn = text(&service.call_ok("ExportTableToPointInTime", export).await["ExportDescription"]["ExportArn"]);
    service.advance_s(600.0).await;
    let source = service.call_ok("DescribeTable", json!({ "TableName": "orders" })).await["Table"].take();
    let index = &source["GlobalSecondaryIndexes"][0];
    let prefix = format!("moved/AWSDynamoDB/{}/data/", arn.rsplit('/').next().unwrap());
    let open = json!({ "Statement": { "Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": "*" } });
    let target = service.target();
    target.buckets().unwrap().put_policy("drills", open.to_string().into()).await.unwrap();
    let import = json!({
        "ClientToken": "move", "InputFormat": "DYNAMODB_JSON", "InputCompressionType": "GZIP",
        "S3BucketSource": { "S3Bucket": "drills", "S3KeyPrefix": prefix, "S3BucketOwner": "111122223333" },
        "TableCreationParameters": {
            "TableName": "orders", "BillingMode": "PAY_PER_REQUEST", "KeySchema": source["KeySchema"],
            "AttributeDefinitions": source["AttributeDefinitions"],
            "GlobalSecondaryIndexes": [{ "IndexName": "by-state", "KeySchema": index["KeySchema"], "Projection": index["Projection"] }],
        },
    });
    service.send(Request { caller, ..Request::of("ImportTable", &import) }).await;
    service.advance_s(600.0).await;
    let options = Options { copy: Some("orders".to_owned()), is_copy_of_backup: true, ..service.options(at) };
    assert_report(&drill(service.target(), caller, options.clone()).await, Status::Passed, "444455556666:table/orders");
    service.send(delete_item(caller, &json!("orders"))).await;
    assert_report(&drill(service.target(), caller, options).await, Status::Failed, "1 wrong");
}

/// Judges the job of a restore test, and returns the report and the result that the job then has.
pub async fn validate(service: &Arc<TestService>, options: Options) -> (Report, Value) {
    let job = json!({ "RestoreJobId": options.restore_job });
    let drill = service.plan_drill(options).await;
    let mut report = drill.run(std::future::pending()).await;
    drill.clean_up(&mut report).await;
    drill.send_validation(&mut report).await;
    let mut job = service.call_backup(Caller::Own, "DescribeRestoreJob", job).await;
    (report, job["ValidationStatus"].take())
}

#[tokio::test]
async fn only_a_pass_or_a_failure_is_sent_to_aws_backup_and_the_first_result_stays() {
    let (service, of_point) = scene(Caller::Own).await;
    let options = service.restore_test(&of_point, Caller::Own, "first").await;
    service.send(write_request("later", Some(1))).await;
    let (report, result) = validate(&service, Options { bucket: None, ..options.clone() }).await;
    assert_eq!((report.verdict(), result), (Status::Unproved, Value::Null));
    service.set_hook(|operation, _| match operation {
        "Scan" => HookAction::Reject("ValidationException"),
        _ => HookAction::Forward,
    });
    let (report, result) = validate(&service, options.clone()).await;
    assert_eq!((report.verdict(), result), (Status::Error, Value::Null));
    service.set_hook(|_, _| HookAction::Forward);
    for _ in 0..2 {
        let (report, result) = validate(&service, options.clone()).await;
        assert_report(&report, Status::Passed, "AWS Backup has the result SUCCESSFUL");
        assert_eq!(result, "SUCCESSFUL");
    }
    lose_an_item(&service, Caller::Own);
    assert_report(&validate(&service, options).await.0, Status::Failed, "already has the result SUCCESSFUL");
    let options = service.restore_test(&of_point, Caller::Own, "second").await;
    assert_eq!(validate(&service, options).await.1, "FAILED");
}

#[tokio::test]
async fn the_guard_lets_nothing_change_a_point_a_vault_or_a_foreign_table() {
    let (service, options) = scene(Caller::Own).await;
    let guarded = GuardedTarget::new(service.target(), Ledger::new("lb-own"));
    let body = json!({
        "BackupVaultName": "main", "RecoveryPointArn": options.origin.recovery_point(), "IamRoleArn": ROLE,
        "Metadata": { "TargetTableName": "orders" },
    });
    for operation in ["DeleteRecoveryPoint", "DeleteBackupVault", "PutBackupVaultAccessPolicy", "StartRestoreJob"] {
        let error = guarded.call(&aws_backup::request(operation, &body)).await.unwrap_err();
        assert!(error.as_refusal().is_some(), "{error}");
    }
    assert!(service.log.lock().unwrap().iter().all(|(it, _)| it == "DescribeTable"));
}

#[tokio::test]
async fn drills_use_exactly_the_documented_actions_of_aws_backup() {
    let (service, options) = scene(Caller::OtherAccount).await;
    let planned = plan(service.target(), Caller::OtherAccount, options.clone()).await.unwrap();
    let mut sweep = Sweep::default();
    planned.name().clone_into(&mut sweep.filter.prefix);
    sweep.run(service.target(), &mut Default::default(), &|_| {}).await.unwrap();
    let of_job = service.restore_test(&options, Caller::OtherAccount, "theirs").await;
    for planned in [planned, plan(service.target(), Caller::OtherAccount, of_job).await.unwrap()] {
        let drill = Drill::new(planned);
        let mut report = drill.run(std::future::pending()).await;
        drill.clean_up(&mut report).await;
        drill.send_validation(&mut report).await;
    }
    let log = service.log.lock().unwrap();
    let used = log.iter().filter(|(it, _)| aws_backup::is_operation(it));
    let policy = include_str!("../../../../docs/policies/drill-policy-aws-backup.json");
    let documented = policy.split('"').filter_map(|it| it.strip_prefix("backup:"));
    assert_eq!(BTreeSet::from_iter(used.map(|(it, _)| it.as_str())), BTreeSet::from_iter(documented));
}
