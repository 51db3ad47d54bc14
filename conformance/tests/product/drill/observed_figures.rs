//! A time, an age or a statement of the report is observed, or else it is given as a bound or as unknown.

use std::future::pending;
use std::time::Duration;

use lookback_client::Caller;
use lookback_drill::report::Status::{Error, Failed, Passed, Unproved};
use lookback_drill::{Options, Origin, Plan, join};
use lookback_reference::Choices;
use serde_json::{Value, json};

use super::given_copy::delete;
use super::recovery_point::{assert_report, scene, validate};
use super::resume::{self, interrupt_at_the_scan};
use super::service::HookAction::{Deny, Edit, Forward};
use super::service::TestService;

#[tokio::test]
async fn a_restore_that_ends_just_within_its_limit_does_not_fail() {
    let service = TestService::new(Choices::typical(), 3_600.0).await;
    // The restore takes 200 s.
    for (limit_ms, verdict) in [(200_600, Passed), (199_900, Failed)] {
        let options =
            Options { restore_time_max: Some(Duration::from_millis(limit_ms)), ..service.options(Origin::Latest) };
        assert_report(&service.drill(options).await, verdict, "the limit");
    }
}

#[tokio::test]
async fn the_time_of_a_restore_that_nobody_watched_is_a_bound_in_every_format() {
    let (service, of_point) = scene(Caller::Own).await;
    let of_job = service.restore_test(&of_point, Caller::Own, "theirs").await;
    service.advance_s(5.0 * 3_600.0).await;
    for (options, is_watched) in [(of_job, false), (of_point, true)] {
        let report = service.drill(options).await;
        assert_eq!(report.html().contains("<dd>at most "), !is_watched);
        let junit = report.junit().unwrap();
        let case = junit.lines().find(|it| it.contains(r#"name="time""#));
        assert_eq!(case.unwrap().contains(" time="), is_watched);
    }
}

#[tokio::test]
async fn a_join_has_no_time_without_all_shards_and_counts_the_tolerated_keys() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let mut options = service.options(service.restore_point_now().await);
    options.shard = "0/2".parse().unwrap();
    service.advance_s(600.0).await;
    let mut report = service.drill(options.clone()).await;
    report.data.as_mut().unwrap().undecided = 1;
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, report.json()).unwrap();
    let joined = join(&options, &[file.path().into()]).unwrap();
    assert_eq!(joined.times.indexes_ready_s, None);
    assert_report(&joined, Error, "1 of them not judged");
}

#[tokio::test]
async fn a_pause_does_not_add_to_the_age_of_the_restored_instant() {
    let (service, options, _folder) = resume::scene().await;
    interrupt_at_the_scan(&service, &options).await;
    service.advance_s(36_000.0).await;
    let age_s = service.drill(options).await.times.restored_age_s;
    assert!((300.0..302.0).contains(&age_s), "{age_s}");
}

#[tokio::test]
async fn a_clean_up_that_may_be_in_the_wrong_account_says_so() {
    let (service, options, _folder) = resume::scene().await;
    let options = Options { bucket: None, ..options };
    service.plan_drill(options.clone()).await.run(pending()).await;
    let elsewhere = TestService::new(Choices::exact(), 2.0 * 86_400.0).await;
    elsewhere.delete_table("orders").await;
    assert_report(&elsewhere.drill(options).await, Unproved, "other credentials");
}

#[tokio::test]
async fn a_result_that_was_accepted_is_neither_called_recorded_nor_rejected() {
    let (service, of_point) = scene(Caller::Own).await;
    for (table, is_denied, verdict) in [("lagging", false, Passed), ("denied", true, Error)] {
        let options = service.restore_test(&of_point, Caller::Own, table).await;
        let mut is_sent = false;
        service.set_hook(move |operation, _| {
            is_sent |= operation == "PutRestoreValidationResult";
            match is_sent && operation == "DescribeRestoreJob" {
                true if is_denied => Deny,
                true => Edit(|job| job["ValidationStatus"] = Value::Null),
                false => Forward,
            }
        });
        let drill = service.plan_drill(options.clone()).await;
        let mut report = drill.run(pending()).await;
        drill.send_validation(&mut report).await;
        let phrase = if is_denied { "has not confirmed" } else { "does not show it yet" };
        assert_report(&report, verdict, phrase);
        service.set_hook(|_, _| Forward);
        assert_report(&validate(&service, options).await.0, Passed, "has the result");
    }
}

#[tokio::test]
async fn a_recovery_window_that_cannot_be_read_is_not_called_off() {
    let (service, of_point) = scene(Caller::Own).await;
    service.set_hook(|operation, _| match operation {
        "DescribeContinuousBackups" => Deny,
        _ => Forward,
    });
    let report = service.drill(Options { bucket: None, ..of_point }).await;
    assert_report(&report, Unproved, "window could not be read");
}

#[tokio::test]
async fn a_recovery_point_of_a_deleted_table_has_no_item_count() {
    let (service, of_point) = scene(Caller::Own).await;
    service.delete_table("orders").await;
    let plan = Plan::new(service.target(), Options { bucket: None, ..of_point });
    let text = plan.await.unwrap().text();
    assert!(text.contains("no item count"), "{text}");
}

#[tokio::test]
async fn a_system_backup_has_no_band_of_a_minute() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    service.delete_table("orders").await;
    let listed = service.call_ok("ListBackups", json!({ "BackupType": "SYSTEM" })).await;
    let arn = listed["BackupSummaries"][0]["BackupArn"].as_str().unwrap();
    let options = Options { bucket: None, ..service.options(Origin::Backup(arn.to_owned())) };
    assert_report(&service.drill(options).await, Unproved, "band the deletion");
}

#[tokio::test]
async fn only_an_export_shows_that_the_table_was_empty_at_the_instant() {
    let service = TestService::new(Choices::exact(), 0.0).await;
    for key in 0..10 {
        delete(&service, "orders", &format!("secret-{key}")).await;
    }
    service.advance_s(3_600.0).await;
    let mut options = service.options(Origin::Latest);
    for phrase in ["was empty at that instant", "but the copy is empty"] {
        assert_report(&service.drill(options.clone()).await, Passed, phrase);
        options.bucket = None;
    }
}
