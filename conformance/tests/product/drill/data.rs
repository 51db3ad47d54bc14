//! The verdicts of a drill, which restores a table into a copy and compares the copy with exports or the live table.
//! A restore may deviate from the requested time within a tolerance, which reports call the band.

use std::time::Duration;

use fastrand::Rng;
use futures::StreamExt;
use lookback_client::Request;
use lookback_drill::report::{SettingState, Status};
use lookback_drill::{Options, Origin, Plan, Report};
use lookback_reference::Choices;
use serde_json::{Value, json};

use super::service::{HookAction, TestService, write_request};

/// Two values for how long point-in-time recovery has been enabled. A drill checks a restore against incremental
/// exports, which span at least 900 s. After 100 s those exports must extend past the restore point; after 3,600 s they
/// can cover the time before it.
const RECOVERY_WINDOW_AGES_S: [f64; 2] = [100.0, 3_600.0];

/// Adds `by_s` seconds to a timestamp member of a request, if it is present.
fn shift_time(body: &mut Value, member: &str, by_s: f64) {
    if let Some(time) = body.get_mut(member) {
        *time = json!(time.as_f64().unwrap() + by_s);
    }
}

/// Runs a drill on a service that restores `error_s` seconds away from the requested time. An update, a deletion and an
/// insertion happen halfway between the two times. `age_s` is how long point-in-time recovery has been enabled.
async fn drill_with_restore_time_error(error_s: f64, age_s: f64) -> Report {
    let service = TestService::new(Choices::exact(), age_s).await;
    let before = service.restore_point_now().await;
    service.advance_s(error_s.abs() / 2.0).await;
    for (key, value) in [("1", Some(1)), ("2", None), ("new", Some(1))] {
        service.send(write_request(key, value)).await;
    }
    service.advance_s(error_s.abs() / 2.0).await;
    let origin = if error_s > 0.0 {
        before
    } else {
        service.restore_point_now().await
    };
    service.advance_s(400.0).await;
    service.set_hook(move |_, body| {
        shift_time(body, "RestoreDateTime", error_s);
        HookAction::Forward
    });
    service.drill(service.options(origin)).await
}

#[tokio::test]
async fn a_stale_restore_fails() {
    assert_eq!(
        drill_with_restore_time_error(-8.0, 3_600.0).await.verdict(),
        Status::Failed
    );
}

#[tokio::test]
#[ignore = "makes over 200 exports"]
async fn a_restore_passes_only_within_the_time_tolerance() {
    for age_s in RECOVERY_WINDOW_AGES_S {
        // `key_counts` is (keys that are wrong, keys that differ but are within the tolerance).
        for (error_s, verdict, key_counts) in [
            (-8.0, Status::Failed, (3, 0)),
            (8.0, Status::Failed, (3, 0)),
            (-0.9, Status::Passed, (0, 3)),
            (0.9, Status::Passed, (0, 3)),
        ] {
            let report = drill_with_restore_time_error(error_s, age_s).await;
            // With under 900 s of history, the incremental export starts within the tolerance. It shows only the last
            // write of each key, so it cannot rule out that a too-late value was also written within the tolerance.
            let expected = if error_s > 1.0 && age_s < 900.0 {
                (Status::Unproved, (0, 0))
            } else {
                (verdict, key_counts)
            };
            let actual = report
                .data
                .as_ref()
                .map(|data| (report.verdict(), (data.violations, data.within_band)));
            assert_eq!(
                actual,
                Some(expected),
                "{error_s} {age_s}\n{}",
                report.text()
            );
        }
    }
}

/// A random write. `style` selects 0: unique values, 1: recurring values, 2: short-lived items, or 3: a mix.
fn random_write(rng: &mut Rng, style: u64) -> Request {
    let key = rng.u32(..8);
    match if style == 3 { rng.u64(..3) } else { style } {
        0 => write_request(&rng.u32(..200).to_string(), Some(rng.u32(..))),
        1 => write_request(&key.to_string(), Some(u32::from(rng.u8(..4) == 0))),
        _ => write_request(
            &format!("job-{key}"),
            (rng.u8(..4) == 0).then(|| rng.u32(..)),
        ),
    }
}

/// Runs two drills, of a backup and of a point in time, both taken amid random writes that continue during the drills.
/// The model shows the worst behaviour that the documentation allows. Asserts that neither drill fails.
async fn drill_under_writes(seed: u64) -> [Report; 2] {
    let (mut rng, style) = (Rng::with_seed(seed), seed % 4);
    let service = TestService::new(
        Choices::adversarial(seed),
        RECOVERY_WINDOW_AGES_S[rng.usize(..2)],
    )
    .await;
    let pause_s = [0.3, 1.0, 5.0][rng.usize(..3)];
    let mut run_random_writes = async || {
        for _ in 0..(70.0 / pause_s) as u32 {
            service.send(random_write(&mut rng, style)).await;
            service.advance_s(rng.f64() * 2.0 * pause_s).await;
        }
    };
    run_random_writes().await;
    let (backup, instant) = (service.backup().await, service.restore_point_now().await);
    run_random_writes().await;
    service.advance_s(300.0).await;
    // The model restores and exports a named instant exactly, so the hook shifts the times within their tolerances.
    service.set_hook(move |_, body| {
        shift_time(body, "RestoreDateTime", rng.f64() * 2.0 - 1.0);
        shift_time(body, "ExportTime", rng.f64() * -60.0);
        if rng.u8(..8) == 0 {
            HookAction::ForwardAfter(random_write(&mut rng, style))
        } else {
            HookAction::Forward
        }
    });
    let first = service.drill(service.options(backup)).await;
    service.advance_s(300.0).await;
    let reports = [first, service.drill(service.options(instant)).await];
    for report in &reports {
        assert!(
            // Statuses are ordered by severity: this accepts a pass or an inconclusive result.
            report.verdict() <= Status::Unproved,
            "seed {seed}:\n{}",
            report.text()
        );
    }
    assert!(service.is_clean().await, "seed {seed}");
    reports
}

#[tokio::test]
async fn worst_legal_behaviour_under_writes_does_not_fail_a_drill() {
    let [backup, _] = drill_under_writes(3).await;
    assert!(backup.data.unwrap().within_band > 0);
}

#[tokio::test]
#[ignore = "takes minutes"]
async fn worst_legal_behaviour_fails_no_drill_in_a_hundred_seeds() {
    let (mut passed, mut within_band, mut undecided) = (0, 0, 0);
    let mut runs = futures::stream::iter(0..100)
        .map(drill_under_writes)
        .buffered(8)
        .enumerate();
    while let Some((seed, reports)) = runs.next().await {
        println!("seed {seed}: {:?}", reports.each_ref().map(Report::verdict));
        for report in reports {
            passed += u32::from(report.verdict() == Status::Passed);
            let data = report.data.unwrap();
            within_band += data.within_band;
            undecided += data.undecided;
        }
    }
    println!(
        "{passed} of 200 drills passed, the others are unproved; {within_band} keys within the band, {undecided} undecided"
    );
}

#[tokio::test]
async fn differences_from_the_live_table_are_drift_and_values_are_hidden_by_default() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    // Without a bucket for exports, the copy is compared with the live table. A difference ("drift") may then be a later
    // write, so it is inconclusive unless `tolerated` allows that many.
    let against_live_table = Options {
        bucket: None,
        ..service.options(Origin::Latest)
    };
    assert_eq!(
        service.drill(against_live_table.clone()).await.verdict(),
        Status::Passed
    );
    for (key, value) in [("1", Some(1)), ("2", None), ("new", Some(1))] {
        service.send(write_request(key, value)).await;
    }
    for (tolerated, shows_values, verdict) in
        [(2, false, Status::Unproved), (3, true, Status::Passed)]
    {
        let report = service
            .drill(Options {
                tolerated,
                shows_values,
                ..against_live_table.clone()
            })
            .await;
        let data = report.data.as_ref().unwrap();
        assert_eq!(
            (report.verdict(), data.drifted, data.violations),
            (verdict, 3, 0)
        );
        assert_eq!(
            report.junit().unwrap().contains("<error"),
            verdict == Status::Unproved
        );
        for text in [
            report.text(),
            report.json(),
            report.html(),
            report.junit().unwrap(),
        ] {
            assert_eq!(text.contains("secret"), shows_values, "{text}");
        }
    }
    let log = service.log.lock().unwrap();
    let mut scans = log
        .iter()
        .filter(|(operation, body)| operation == "Scan" && body["TableName"] == "orders");
    assert!(scans.all(|(_, body)| body["Limit"].is_u64()));
}

#[tokio::test]
async fn a_restore_slower_than_the_limit_fails() {
    let service = TestService::new(Choices::typical(), 3_600.0).await;
    // With typical behaviour, a restore takes about 200 s and the latest restorable time is 300 s in the past.
    for (limit_s, verdict) in [(199, Status::Failed), (215, Status::Passed)] {
        let report = service
            .drill(Options {
                restore_time_max: Some(Duration::from_secs(limit_s)),
                ..service.options(Origin::Latest)
            })
            .await;
        assert_eq!(report.verdict(), verdict, "{}", report.text());
        assert_eq!(
            report.times.latest_restorable_age_s.map(f64::round),
            Some(300.0)
        );
    }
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
    assert!(
        report.text().contains("FAILED: schema"),
        "{}",
        report.text()
    );
    let state = |name: &str| {
        &report
            .settings
            .iter()
            .find(|it| it.name == name)
            .unwrap()
            .state
    };
    assert!(matches!(
        state("time to live"),
        SettingState::NotCompared { .. }
    ));
    assert!(
        matches!(state("deletion protection"), SettingState::Differs { commands, .. } if commands[0].ends_with("--deletion-protection-enabled"))
    );
    assert_eq!(*state("tags"), SettingState::Same);
    // The injected error message `<b>no</b>` must be escaped.
    assert!(report.html().contains("&lt;b&gt;no"));
}

#[tokio::test]
async fn the_backup_of_a_deleted_table_cannot_be_verified_without_an_export() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let options = service.options(service.backup().await);
    for operation in ["UpdateTable", "DeleteTable"] {
        service.advance_s(60.0).await;
        service
            .call_ok(
                operation,
                json!({ "TableName": "orders", "DeletionProtectionEnabled": false }),
            )
            .await;
    }
    assert!(
        Plan::new(service.target(), options.clone())
            .await
            .err()
            .unwrap()
            .0
            .contains("--export")
    );
    assert_eq!(
        service
            .drill(Options {
                bucket: None,
                ..options
            })
            .await
            .verdict(),
        Status::Unproved
    );
}

#[tokio::test]
async fn a_large_table_with_little_capacity_is_restored_with_on_demand_billing() {
    let service = TestService::new(Choices::exact(), 0.0).await;
    for number in 0..7 {
        let item =
            json!({ "id": { "S": number.to_string() }, "text": { "S": "x".repeat(400_000) } });
        service
            .call_ok("PutItem", json!({ "TableName": "orders", "Item": item }))
            .await;
    }
    let capacity = json!({ "ReadCapacityUnits": 1, "WriteCapacityUnits": 1 });
    let update = json!({
        "TableName": "orders", "BillingMode": "PROVISIONED", "ProvisionedThroughput": capacity,
        "GlobalSecondaryIndexUpdates": [{ "Update": { "IndexName": "by-state", "ProvisionedThroughput": capacity } }],
    });
    service.call_ok("UpdateTable", update).await;
    service.advance_s(7.0 * 3_600.0).await;
    assert_eq!(
        service
            .drill(service.options(Origin::Latest))
            .await
            .verdict(),
        Status::Passed
    );
    assert!(
        service
            .log
            .lock()
            .unwrap()
            .iter()
            .any(|(_, body)| body["BillingModeOverride"] == "PAY_PER_REQUEST")
    );
}

#[tokio::test]
async fn the_verdict_of_a_sharded_drill_names_its_shard() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let mut options = service.options(service.restore_point_now().await);
    options.shard = "7/1000".parse().unwrap();
    service.advance_s(400.0).await;
    let text = service.drill(options).await.text();
    assert!(text.contains("passed: shard 7/1000"), "{text}");
}

#[tokio::test]
async fn a_sharded_drill_says_how_many_items_it_compared() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let options = |shard: &str| Options {
        bucket: None,
        tolerated: 10,
        shard: shard.parse().unwrap(),
        ..service.options(Origin::Latest)
    };
    let report = service.drill(options("7/1000000")).await;
    let text = report.text();
    assert!(
        text.contains("passed: shard 7/1000000 of orders holds no key"),
        "{text}"
    );
    let unwrapped = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let text = unwrapped(&text);
    assert!(text.contains("no key of the copy (10 items)"), "{text}");
    assert!(text.contains("so nothing was compared"), "{text}");
    let mut total = 0;
    for (value, shard) in [(1, "0/2"), (2, "1/2")] {
        // Every item drifts, so a shard has as many differences as items.
        for key in 0..10 {
            service
                .send(write_request(&key.to_string(), Some(value)))
                .await;
        }
        let report = service.drill(options(shard)).await;
        let data = report.data.as_ref().unwrap();
        assert_eq!(data.items_in_shard, Some(data.drifted));
        let compared = format!("({} of 10 items compared)", data.drifted);
        assert_eq!(
            unwrapped(&report.text()).contains(&compared),
            data.drifted > 0
        );
        // The items outside the shard do not count as agreeing.
        assert_eq!(report.verdict() == Status::Unproved, data.drifted > 0);
        total += data.drifted;
    }
    assert_eq!(total, 10);
}

#[tokio::test]
async fn matching_the_live_table_does_not_verify_a_restore_to_a_past_time() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let instant = service.restore_point_now().await;
    service.advance_s(100.0).await;
    service.send(write_request("later", Some(1))).await;
    service.advance_s(1_000.0).await;
    let without_bucket = |origin| Options {
        bucket: None,
        ..service.options(origin)
    };
    let text = service.drill(without_bucket(Origin::Latest)).await.text();
    assert!(
        text.contains("passed: orders restores (compared with its present items"),
        "{text}"
    );
    // This service restores a later state than was requested, which equals the live table.
    service.set_hook(|_, body| {
        shift_time(body, "RestoreDateTime", 500.0);
        HookAction::Forward
    });
    let report = service.drill(without_bucket(instant.clone())).await;
    assert_eq!(report.verdict(), Status::Unproved, "{}", report.text());
    assert_eq!(report.data.unwrap().drifted, 0);
    service.send(write_request("latest", Some(1))).await;
    let tolerant = Options {
        tolerated: 1,
        ..without_bucket(instant)
    };
    assert_eq!(service.drill(tolerant).await.verdict(), Status::Unproved);
}

#[tokio::test]
async fn differences_are_not_tolerated_unless_most_keys_agree() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let options = Options {
        bucket: None,
        tolerated: 1_000,
        ..service.options(service.backup().await)
    };
    service.advance_s(400.0).await;
    for (changed, verdict) in [
        (4, Status::Passed),
        (9, Status::Unproved),
        (10, Status::Unproved),
    ] {
        for key in 0..changed {
            service.send(write_request(&key.to_string(), Some(1))).await;
        }
        let report = service.drill(options.clone()).await;
        assert_eq!(report.verdict(), verdict, "{}", report.text());
    }
}

#[tokio::test]
async fn what_a_system_backup_does_not_record_is_not_the_same() {
    let service = TestService::new(Choices::typical(), 3_600.0).await;
    for operation in ["UpdateTable", "DeleteTable"] {
        service
            .call_ok(
                operation,
                json!({ "TableName": "orders", "DeletionProtectionEnabled": false }),
            )
            .await;
        service.advance_s(3_600.0).await;
    }
    let listed = service
        .call_ok("ListBackups", json!({ "BackupType": "SYSTEM" }))
        .await;
    let backup = Origin::Backup(
        listed["BackupSummaries"][0]["BackupArn"]
            .as_str()
            .unwrap()
            .to_owned(),
    );
    let report = service
        .drill(Options {
            bucket: None,
            ..service.options(backup)
        })
        .await;
    let compared = report
        .settings
        .iter()
        .filter(|it| !matches!(it.state, SettingState::NotCompared { .. }));
    assert_eq!(
        Vec::from_iter(compared.map(|it| &it.name)),
        ["billing and capacity", "on-demand limits"]
    );
    let not_proved = report.not_proved.concat();
    assert!(
        not_proved.contains("all indexes of the source") && not_proved.contains("stream"),
        "{not_proved}"
    );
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
        assert_eq!(
            (report.verdict(), index.unwrap().status),
            (verdict, verdict)
        );
    }
}
