//! What a drill proves about a copy that something else has restored.

use std::sync::Arc;

use lookback_drill::report::Status;
use lookback_drill::{Options, Origin};
use lookback_reference::Choices;
use serde_json::json;

use super::service::{TestService, write_request};

/// Restores `orders` into the table `name`, `late_s` after the instant, and returns the options that judge it.
pub async fn restore(service: &Arc<TestService>, name: &str, at: &Origin, late_s: f64) -> Options {
    let Origin::At(at_us) = at else {
        unreachable!()
    };
    let at_s = *at_us as f64 / 1e6 + late_s;
    let request =
        json!({ "SourceTableName": "orders", "TargetTableName": name, "RestoreDateTime": at_s });
    service.call_ok("RestoreTableToPointInTime", request).await;
    service.advance_s(600.0).await;
    Options {
        copy: Some(name.to_owned()),
        ..service.options(at.clone())
    }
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
    let said = |is_copy_of_backup: bool| Options {
        is_copy_of_backup,
        is_copy_of_instant: !is_copy_of_backup,
        ..late.clone()
    };
    let tolerant = Options {
        tolerated: 1,
        ..late.clone()
    };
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
    service
        .call_ok("PutItem", json!({ "TableName": "orders", "Item": item }))
        .await;
    service.advance_s(3_600.0).await;
    let at = service.restore_point_now().await;
    service.advance_s(600.0).await;
    let options = Options {
        is_copy_of_instant: true,
        differences_max: 0,
        ..restore(&service, "theirs", &at, 0.0).await
    };
    let expiry = json!({ "TableName": "theirs", "TimeToLiveSpecification": { "Enabled": true, "AttributeName": "expires" } });
    service.call_ok("UpdateTimeToLive", expiry).await;
    service.advance_s(3_600.0).await;
    for (lost, verdict) in [("old", Status::Unproved), ("secret-1", Status::Failed)] {
        let deletion = json!({ "TableName": "theirs", "Key": { "id": id(lost) } });
        service.call_ok("DeleteItem", deletion).await;
        let report = service.drill(options.clone()).await;
        assert_eq!(report.verdict(), verdict, "{}", report.text());
    }
}
