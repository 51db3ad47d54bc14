//! What a drill checks besides items: the duration of the restore, and the settings and indexes of the copy.

use std::time::Duration;

use lookback_drill::report::{SettingState, Status};
use lookback_drill::{Options, Origin};
use lookback_reference::Choices;
use serde_json::json;

use super::service::{HookAction, TestService};

#[tokio::test]
async fn a_restore_slower_than_the_limit_fails() {
    let service = TestService::new(Choices::typical(), 3_600.0).await;
    // With typical behaviour, a restore takes about 200 s and the latest restorable time is 300 s in the past.
    for (limit_s, verdict) in [(199, Status::Failed), (215, Status::Passed)] {
        let report = service
            .drill(Options { restore_time_max: Some(Duration::from_secs(limit_s)), ..service.options(Origin::Latest) })
            .await;
        assert_eq!(report.verdict(), verdict, "{}", report.text());
        assert_eq!(report.times.latest_restorable_age_s.map(f64::round), Some(300.0));
    }
}

#[tokio::test]
async fn the_slowest_restore_passes() {
    let service = TestService::new(crate::all::slow_service::slowest(), 3_600.0).await;
    let report = service.drill(service.options(Origin::Latest)).await;
    assert_eq!(report.verdict(), Status::Passed, "{}", report.text());
}

#[tokio::test]
async fn a_lost_index_fails_and_an_unreadable_setting_is_not_compared() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    service.set_hook(|operation, body| {
        if operation.starts_with("Restore") {
            body["GlobalSecondaryIndexOverride"] = json!([]);
        }
        if operation == "DescribeTimeToLive" {
            HookAction::Reject("AccessDeniedException")
        } else {
            HookAction::Forward
        }
    });
    let report = service.drill(service.options(Origin::Latest)).await;
    assert!(report.text().contains("FAILED: schema"), "{}", report.text());
    let state = |name: &str| &report.settings.iter().find(|it| it.name == name).unwrap().state;
    assert!(matches!(state("time to live"), SettingState::NotCompared { .. }));
    assert!(
        matches!(state("deletion protection"), SettingState::Differs { commands, .. } if commands[0].ends_with("--deletion-protection-enabled"))
    );
    assert_eq!(*state("tags"), SettingState::Same);
    let waits_for_index = |commands: &[String]| commands.last().unwrap().contains("IndexStatus");
    assert!(matches!(state("global indexes"), SettingState::Differs { commands, .. } if waits_for_index(commands)));
    // The injected error message `<b>no</b>` must be escaped.
    assert!(report.html().contains("&lt;b&gt;no"));
}

#[tokio::test]
async fn a_large_table_with_little_capacity_is_restored_with_on_demand_billing() {
    let service = TestService::new(Choices::exact(), 0.0).await;
    for number in 0..7 {
        let item = json!({ "id": { "S": number.to_string() }, "text": { "S": "x".repeat(400_000) } });
        service.call_ok("PutItem", json!({ "TableName": "orders", "Item": item })).await;
    }
    let capacity = json!({ "ReadCapacityUnits": 1, "WriteCapacityUnits": 1 });
    let update = json!({
        "TableName": "orders", "BillingMode": "PROVISIONED", "ProvisionedThroughput": capacity,
        "GlobalSecondaryIndexUpdates": [{ "Update": { "IndexName": "by-state", "ProvisionedThroughput": capacity } }],
    });
    service.call_ok("UpdateTable", update).await;
    service.advance_s(7.0 * 3_600.0).await;
    assert_eq!(service.drill(service.options(Origin::Latest)).await.verdict(), Status::Passed);
    assert!(service.log.lock().unwrap().iter().any(|(_, body)| body["BillingModeOverride"] == "PAY_PER_REQUEST"));
}

#[tokio::test]
async fn what_a_system_backup_does_not_record_is_not_the_same() {
    let service = TestService::new(Choices::typical(), 3_600.0).await;
    for operation in ["UpdateTable", "DeleteTable"] {
        service.call_ok(operation, json!({ "TableName": "orders", "DeletionProtectionEnabled": false })).await;
        service.advance_s(3_600.0).await;
    }
    let listed = service.call_ok("ListBackups", json!({ "BackupType": "SYSTEM" })).await;
    let backup = Origin::Backup(listed["BackupSummaries"][0]["BackupArn"].as_str().unwrap().to_owned());
    let report = service.drill(Options { bucket: None, ..service.options(backup) }).await;
    let compared = report.settings.iter().filter(|it| !matches!(it.state, SettingState::NotCompared { .. }));
    assert_eq!(Vec::from_iter(compared.map(|it| &it.name)), ["billing and capacity", "on-demand limits"]);
    let not_proved = report.not_proved.concat();
    assert!(not_proved.contains("all indexes of the source") && not_proved.contains("stream"), "{not_proved}");
}

#[tokio::test]
async fn an_index_that_returns_no_items_fails_the_drill_unless_it_catches_up() {
    // The hook makes the first `empty_queries` index queries return nothing.
    for (empty_queries, verdict) in [(1, Status::Passed), (u32::MAX, Status::Failed)] {
        let service = TestService::new(Choices::exact(), 3_600.0).await;
        let mut queries = 0;
        service.set_hook(move |operation, body| {
            if operation == "Query" && body["IndexName"].is_string() && queries < empty_queries {
                queries += 1;
                body["ExpressionAttributeValues"][":k0"] = json!({ "S": "absent" });
            }
            HookAction::Forward
        });
        let report = service.drill(service.options(Origin::Latest)).await;
        let index = report.checks.iter().find(|it| it.name == "index by-state");
        assert_eq!((report.verdict(), index.unwrap().status), (verdict, verdict));
    }
}
