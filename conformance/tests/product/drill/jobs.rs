//! Which table a restore job has made, what it costs, and what is left when AWS Backup denies or forgets it.

use std::time::Duration;

use lookback_client::Caller;
use lookback_drill::report::Status;
use lookback_drill::{Options, Plan};
use lookback_reference::Choices;
use serde_json::{Value, json};

use super::recovery_point::{assert_report, scene, validate};
use super::service::{HookAction, TestService, write_request};

pub async fn update(service: &TestService, mut request: Value) {
    request["TableName"] = request.get("TableName").cloned().unwrap_or(json!("orders"));
    service.call_ok("UpdateTable", request).await;
    service.advance_s(3_600.0).await;
}

pub fn without_the_index(table: &str) -> Value {
    json!({ "TableName": table, "GlobalSecondaryIndexUpdates": [{ "Delete": { "IndexName": "by-state" } }] })
}

pub fn with_an_index(name: &str, attribute: &str, kind: &str) -> Value {
    let key = json!([{ "AttributeName": attribute, "KeyType": "HASH" }]);
    let index = json!({ "IndexName": name, "KeySchema": key, "Projection": { "ProjectionType": "KEYS_ONLY" } });
    json!({
        "AttributeDefinitions": [{ "AttributeName": attribute, "AttributeType": kind }],
        "GlobalSecondaryIndexUpdates": [{ "Create": index }],
    })
}

fn calls(service: &TestService, operation: &str) -> usize {
    let log = service.log.lock().unwrap();
    log.iter().filter(|(it, _)| it == operation).count()
}

#[tokio::test]
async fn the_table_of_a_later_job_is_not_judged_for_an_earlier_one() {
    let (service, of_point) = scene(Caller::Own).await;
    let first = service.restore_test(&of_point, Caller::Own, "nightly").await;
    let planned = service.plan_drill(first.clone()).await;
    service.call_ok("DeleteTable", json!({ "TableName": "nightly" })).await;
    service.send(write_request("2", Some(2))).await;
    service.advance_s(600.0).await;
    let started = service.start_backup_job().await;
    let later = service.drill_of_point(&started, Caller::Own).await;
    let second = service.restore_test(&later, Caller::Own, "nightly").await;
    let error = Plan::new(service.target(), first).await.err().unwrap().0;
    assert!(error.contains("is not the one that the restore job"), "{error}");
    // This drill has identified the table before it was replaced.
    let mut report = planned.run(std::future::pending()).await;
    assert_report(&report, Status::Error, "has been replaced");
    assert!(!planned.send_validation(&mut report).await);
    assert_eq!(validate(&service, second).await.1, "SUCCESSFUL");
}

#[tokio::test]
async fn a_job_is_compared_with_the_indexes_of_its_time() {
    let (service, of_point) = scene(Caller::Own).await;
    let right = service.restore_test(&of_point, Caller::Own, "right").await;
    let bare = service.restore_test(&of_point, Caller::Own, "bare").await;
    update(&service, without_the_index("bare")).await;
    update(&service, without_the_index("orders")).await;
    // Today's table has no index that this copy lacks.
    let (report, result) = validate(&service, bare).await;
    assert_report(&report, Status::Unproved, "the index by-state is missing");
    assert_eq!(result, Value::Null);
    update(&service, with_an_index("by-number", "state", "N")).await;
    let (report, result) = validate(&service, right).await;
    assert_eq!(result, "SUCCESSFUL", "{}", report.text());
}

#[tokio::test]
async fn the_estimate_has_the_capacity_of_the_point() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    update(&service, without_the_index("orders")).await;
    let units = |count: u32| json!({ "BillingMode": "PROVISIONED", "ProvisionedThroughput": { "ReadCapacityUnits": count, "WriteCapacityUnits": count } });
    let mut points = Vec::new();
    for count in [20_000, 5] {
        update(&service, units(count)).await;
        let started = service.start_backup_job().await;
        points.push(service.drill_of_point(&started, Caller::Own).await);
    }
    for today in [6, 30_000] {
        update(&service, units(today)).await;
        // Two hours of 20,000 read and write units cost $31.20.
        for (options, dollars) in points.iter().zip([31.2..31.3, 0.0..0.1]) {
            let plan = Plan::new(service.target(), options.clone()).await.unwrap();
            assert!(dollars.contains(&plan.cost().0), "{}", plan.text());
        }
    }
}

#[tokio::test]
async fn a_denied_restore_ends_the_drill_and_leaves_nothing() {
    let (service, of_point) = scene(Caller::Own).await;
    let backup = service.options(service.backup().await);
    service.advance_s(600.0).await;
    service.set_hook(|operation, _| match operation {
        "StartRestoreJob" | "RestoreTableFromBackup" => HookAction::Deny,
        _ => HookAction::Forward,
    });
    for options in [of_point, backup] {
        let drill = service.plan_drill(options).await;
        let mut report = drill.run(std::future::pending()).await;
        assert_report(&report, Status::Error, "AccessDeniedException");
        assert!(report.left.iter().all(|it| !it.starts_with("table")), "{:?}", report.left);
        drill.clean_up(&mut report).await;
        assert_eq!((report.left.len(), calls(&service, "ListRestoreJobs")), (0, 0));
    }
}

#[tokio::test]
async fn a_denial_after_a_lost_response_does_not_hide_the_job() {
    let (service, options) = scene(Caller::Own).await;
    let mut actions = vec![HookAction::Deny, HookAction::LoseResponse];
    service.set_hook(move |operation, _| match operation {
        "StartRestoreJob" => actions.pop().unwrap(),
        _ => HookAction::Forward,
    });
    assert_report(&service.drill(options).await, Status::Error, "AccessDeniedException");
    assert!(service.is_clean_everywhere().await);
}

#[tokio::test]
async fn a_job_that_is_not_known_is_waited_for_and_never_taken_to_have_ended() {
    for (unknown_count, verdict, phrase) in [
        (2, Status::Passed, "everything that the drill created is deleted"),
        (u32::MAX, Status::Error, "its restore job may still create it"),
    ] {
        let (service, options) = scene(Caller::Own).await;
        let mut unknown = 0..unknown_count;
        service.set_hook(move |operation, _| match operation {
            "DescribeRestoreJob" if unknown.next().is_some() => HookAction::Reject("ResourceNotFoundException"),
            _ => HookAction::Forward,
        });
        assert_report(&service.drill(options).await, verdict, phrase);
    }
}

#[tokio::test]
async fn the_time_of_a_job_ends_when_its_indexes_are_seen_ready() {
    let (service, of_point) = scene(Caller::Own).await;
    let options = service.restore_test(&of_point, Caller::Own, "theirs").await;
    service.advance_s(5.0 * 3_600.0).await;
    for (minutes, verdict, phrase) in [
        (600, Status::Passed, "within the limit"),
        (60, Status::Unproved, "not known to be within"),
        (1, Status::Failed, "more than the limit"),
    ] {
        let options = Options { restore_time_max: Some(Duration::from_mins(minutes)), ..options.clone() };
        assert_report(&service.drill(options).await, verdict, phrase);
    }
}

#[tokio::test]
async fn a_point_whose_metadata_is_denied_is_drilled_without_a_firm_estimate() {
    let (service, options) = scene(Caller::Own).await;
    let is_in_doubt = async || {
        let plan = Plan::new(service.target(), options.clone()).await.unwrap();
        plan.doubt_about_cost().is_some()
    };
    assert!(!is_in_doubt().await);
    service.set_hook(|operation, _| match operation {
        "GetRecoveryPointRestoreMetadata" => HookAction::Deny,
        _ => HookAction::Forward,
    });
    assert!(is_in_doubt().await);
    assert_eq!(service.drill(options).await.verdict(), Status::Passed);
}
