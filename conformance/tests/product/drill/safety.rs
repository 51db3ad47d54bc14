//! A drill changes only what it created, and leaves nothing that `lookback sweep` cannot find.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use lookback_account::clean::CleanupReport;
use lookback_drill::report::Status;
use lookback_drill::sweep::Sweep;
use lookback_drill::{Options, Origin};
use lookback_reference::Choices;
use serde_json::Value;
use tokio::sync::Notify;

use super::service::{HookAction, TestService, write_request};

/// One API operation from each phase of a drill.
const PHASE_OPERATIONS: [&str; 4] = ["RestoreTableToPointInTime", "ExportTableToPointInTime", "DescribeExport", "Scan"];

/// Runs the clean-up and returns its output. The clean-up regards a drill as killed if the heartbeat tag on the
/// drill's copy stays unchanged for `heartbeat_timeout`.
async fn sweep(service: &Arc<TestService>, heartbeat_timeout: Duration, is_dry_run: bool) -> String {
    let (mut report, lines) = (CleanupReport::default(), RefCell::new(String::new()));
    let sweep = Sweep { watch: heartbeat_timeout, is_dry_run, ..Sweep::default() };
    sweep.run(service.target(), &mut report, &|line| lines.borrow_mut().push_str(line)).await.unwrap();
    // No resource is left, and no listing has failed.
    assert!(report.left.is_empty() && report.unseen.is_empty(), "{report:?}");
    lines.into_inner()
}

/// Applies `hook_action` to every request after the first call of `operation`. The returned `Notify` is
/// signalled when `operation` is called.
fn intercept_after(service: &TestService, operation: &'static str, hook_action: fn(&str) -> HookAction) -> Arc<Notify> {
    let (operation_called, mut was_called) = (Arc::new(Notify::new()), false);
    let signal = operation_called.clone();
    service.set_hook(move |called_operation, _| {
        let hook_action = if was_called { hook_action(called_operation) } else { HookAction::Forward };
        if called_operation == operation {
            was_called = true;
            signal.notify_one();
        }
        hook_action
    });
    operation_called
}

/// The IAM actions of one statement of the policy in docs/policies/drill-policy.json.
fn documented_actions(statement: &str) -> BTreeSet<String> {
    let file = include_str!("../../../../docs/policies/drill-policy.json");
    let policy: Value = serde_json::from_str(file).unwrap();
    let statement = policy["Statement"].as_array().unwrap().iter().find(|it| it["Sid"] == statement).unwrap();
    statement["Action"]
        .as_array()
        .unwrap()
        .iter()
        .map(|action| action.as_str().unwrap().replace("dynamodb:", ""))
        .collect()
}

#[tokio::test]
async fn a_drill_changes_only_its_copy_and_uses_exactly_the_documented_iam_actions() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let backup = service.backup().await;
    service.advance_s(1.0).await;
    service.send(write_request("1", Some(1))).await;
    service.plan_drill(service.options(Origin::Latest)).await;
    assert!(
        service
            .log
            .lock()
            .unwrap()
            .iter()
            .all(|(operation, _)| operation.starts_with("Describe") || operation.starts_with("Get")),
        "a plan only reads"
    );
    let (mut source_operations, mut copy_operations) = (BTreeSet::new(), BTreeSet::new());
    for options in [
        service.options(Origin::Latest),
        service.options(backup.clone()),
        Options { bucket: None, ..service.options(backup) },
    ] {
        let copy = service.drill(options).await.copy;
        for (operation, body) in service.log.lock().unwrap().drain(..) {
            let names_copy = |member: &str| body[member].as_str().is_some_and(|name| name.ends_with(&copy));
            if names_copy("TableName") || names_copy("ResourceArn") {
                copy_operations.insert(operation);
                continue;
            }
            let only_reads = ["Describe", "List", "Get", "Scan"].iter().any(|verb| operation.starts_with(verb));
            assert!(only_reads || names_copy("TargetTableName") || names_copy("S3Prefix"), "{operation} {body}");
            source_operations.insert(operation);
        }
    }
    assert_eq!(source_operations, &documented_actions("ReadTheSource") | &documented_actions("OnlyWithoutBucket"));
    assert_eq!(copy_operations, documented_actions("UseTheCopy"));
    assert!(service.is_clean().await);
}

#[tokio::test]
async fn an_interrupt_in_any_phase_leaves_nothing() {
    let service = TestService::new(Choices::typical(), 3_600.0).await;
    for operation in PHASE_OPERATIONS {
        let operation_called = intercept_after(&service, operation, |_| HookAction::Forward);
        let drill = service.plan_drill(service.options(Origin::Latest)).await;
        let mut report = drill.run(operation_called.notified()).await;
        drill.clean_up(&mut report).await;
        assert_eq!(report.verdict(), Status::Error);
        assert!(report.left.is_empty() && service.is_clean().await, "{operation}");
    }
}

/// This also covers a killed process, which looks the same to the service: no further call takes effect.
#[tokio::test]
async fn a_sweep_deletes_the_leftovers_of_a_drill_whose_credentials_expired_in_any_phase() {
    let service = TestService::new(Choices::typical(), 3_600.0).await;
    for operation in PHASE_OPERATIONS {
        // Once `operation` has been called, the drill can no longer delete its copy.
        intercept_after(&service, operation, |_| HookAction::Reject("ExpiredTokenException"));
        let report = service.drill(service.options(Origin::Latest)).await;
        assert!(report.verdict() == Status::Error && !report.left.is_empty(), "{}", report.text());
        service.set_hook(|_, _| HookAction::Forward);
        // First a dry run, then the real clean-up.
        assert!(sweep(&service, Duration::ZERO, true).await.contains(&report.copy));
        assert!(sweep(&service, Duration::ZERO, false).await.contains("deleting table"));
        assert!(service.is_clean().await, "{operation}");
    }
    assert_eq!(sweep(&service, Duration::ZERO, false).await, "");
}

#[tokio::test]
async fn a_sweep_spares_a_running_drill() {
    let service = TestService::new(Choices::typical(), 3_600.0).await;
    let operation_called = intercept_after(&service, "Scan", |called_operation| {
        if called_operation == "Scan" { HookAction::Reject("ThrottlingException") } else { HookAction::Forward }
    });
    let drill = service.plan_drill(service.options(Origin::Latest)).await;
    let sweeping = async {
        operation_called.notified().await;
        let lines = sweep(&service, Duration::from_mins(5), false).await;
        service.set_hook(|_, _| HookAction::Forward);
        lines
    };
    let (report, lines) = tokio::join!(drill.run(pending()), sweeping);
    assert!(lines.ends_with("is still running"), "{lines}");
    assert_eq!(report.verdict(), Status::Passed, "{}", report.text());
}

#[tokio::test]
async fn by_default_a_recent_drill_is_swept_only_if_its_heartbeat_is_long_past() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    service.set_hook(|operation, _| match operation {
        "TagResource" => HookAction::Reject("AccessDeniedException"),
        _ => HookAction::Forward,
    });
    let drill = service.plan_drill(service.options(Origin::Latest)).await;
    let name = drill.run(pending()).await.copy;
    let sweep = async || {
        let (mut sweep, mut report) = (Sweep::default(), CleanupReport::default());
        (sweep.filter.older_than, sweep.watch) = (None, Duration::ZERO);
        sweep.run(service.target(), &mut report, &|_| {}).await.unwrap();
        (report.deleted.len(), report.young.len())
    };
    assert_eq!(sweep().await, (0, 1));
    let copy = service.call_ok("DescribeTable", serde_json::json!({ "TableName": name })).await;
    let tag = serde_json::json!({ "Key": "lookback-drill-heartbeat", "Value": "1" });
    let request = serde_json::json!({ "ResourceArn": copy["Table"]["TableArn"], "Tags": [tag] });
    service.set_hook(|_, _| HookAction::Forward);
    let request = lookback_client::Request::of("TagResource", &request);
    assert_eq!(service.target().call(&request).await.unwrap().status, 200);
    service.advance_s(60.0).await;
    assert_eq!(sweep().await, (2, 0));
    assert!(service.is_clean().await);
}

#[tokio::test]
async fn lost_responses_create_nothing_twice() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let mut responses_to_lose = BTreeSet::from(PHASE_OPERATIONS);
    service.set_hook(
        move |operation, _| {
            if responses_to_lose.remove(operation) { HookAction::LoseResponse } else { HookAction::Forward }
        },
    );
    let report = service.drill(service.options(Origin::Latest)).await;
    assert_eq!(report.verdict(), Status::Passed, "{}", report.text());
    assert_eq!(
        service.call_ok("ListExports", serde_json::json!({})).await["ExportSummaries"].as_array().unwrap().len(),
        1
    );
    assert!(service.is_clean().await);
}

#[tokio::test]
async fn a_sweep_spares_the_files_of_a_running_drill_of_a_given_copy() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let origin = service.restore_point_now().await;
    let restore = serde_json::json!({ "SourceTableName": "orders", "TargetTableName": "theirs", "UseLatestRestorableTime": true });
    service.call_ok("RestoreTableToPointInTime", restore).await;
    service.advance_s(600.0).await;
    let scanning = intercept_after(&service, "Scan", |operation| match operation {
        "Scan" => HookAction::Reject("ThrottlingException"),
        _ => HookAction::Forward,
    });
    let options = Options { copy: Some("theirs".to_owned()), ..service.options(origin) };
    let drill = service.plan_drill(options).await;
    let sweeping = async {
        scanning.notified().await;
        let lines = sweep(&service, Duration::from_mins(5), false).await;
        service.set_hook(|_, _| HookAction::Forward);
        lines
    };
    let (report, lines) = tokio::join!(drill.run(pending()), sweeping);
    assert!(lines.ends_with("is still running"), "{lines}");
    assert_eq!(report.verdict(), Status::Passed, "{}", report.text());
    assert!(sweep(&service, Duration::ZERO, false).await.contains("deleting files"));
}
