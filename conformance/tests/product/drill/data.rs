//! The verdicts of a drill.

use std::time::Duration;

use fastrand::Rng;
use futures::StreamExt;
use lookback_client::Request;
use lookback_drill::report::{SettingState, Status};
use lookback_drill::{Options, Origin, Plan, Report};
use lookback_reference::Choices;
use serde_json::{Value, json};

use super::shop::{Fate, Shop, write};

/// Ages of the recovery window, for which the periods of incremental exports lie after and before the instant.
const AGES_S: [f64; 2] = [100.0, 3_600.0];

fn shift(body: &mut Value, member: &str, by_s: f64) {
    if let Some(time) = body.get_mut(member) {
        *time = json!(time.as_f64().unwrap() + by_s);
    }
}

/// A drill whose restore is off by `error_s`. An update, a deletion and an insertion lie halfway between.
async fn restored_off_by(error_s: f64, age_s: f64) -> Report {
    let shop = Shop::open(Choices::exact(), age_s).await;
    let before = shop.this_instant().await;
    shop.pass(error_s.abs() / 2.0).await;
    for (key, value) in [("1", Some(1)), ("2", None), ("new", Some(1))] {
        shop.send(write(key, value)).await;
    }
    shop.pass(error_s.abs() / 2.0).await;
    let origin = if error_s > 0.0 {
        before
    } else {
        shop.this_instant().await
    };
    shop.pass(400.0).await;
    shop.hook(move |_, body| {
        shift(body, "RestoreDateTime", error_s);
        Fate::Answered
    });
    shop.drill(shop.options(origin)).await
}

#[tokio::test]
async fn a_stale_restore_fails() {
    assert_eq!(
        restored_off_by(-8.0, 3_600.0).await.verdict(),
        Status::Failed
    );
}

#[tokio::test]
#[ignore = "makes over 200 exports"]
async fn a_restore_outside_the_band_fails_and_one_inside_passes() {
    for age_s in AGES_S {
        for (error_s, verdict, classes) in [
            (-8.0, Status::Failed, (3, 0)),
            (8.0, Status::Failed, (3, 0)),
            (-0.9, Status::Passed, (0, 3)),
            (0.9, Status::Passed, (0, 3)),
        ] {
            let report = restored_off_by(error_s, age_s).await;
            // Periods that start in the band do not show whether a later write had predecessors within it.
            let expected = if error_s > 1.0 && age_s < 900.0 {
                (Status::Unproved, (0, 0))
            } else {
                (verdict, classes)
            };
            let found = report
                .data
                .as_ref()
                .map(|data| (report.verdict(), (data.violations, data.within_band)));
            assert_eq!(
                found,
                Some(expected),
                "{error_s} {age_s}\n{}",
                report.text()
            );
        }
    }
}

/// Unique values, values that return, short-lived items, or all of them.
fn random_write(random: &mut Rng, style: u64) -> Request {
    let key = random.u32(..8);
    match if style == 3 { random.u64(..3) } else { style } {
        0 => write(&random.u32(..200).to_string(), Some(random.u32(..))),
        1 => write(&key.to_string(), Some(u32::from(random.u8(..4) == 0))),
        _ => write(
            &format!("job-{key}"),
            (random.u8(..4) == 0).then(|| random.u32(..)),
        ),
    }
}

/// Drills a backup and an instant in the middle of random writes, which go on during the drills.
async fn under_writes(seed: u64) -> [Report; 2] {
    let (mut random, style) = (Rng::with_seed(seed), seed % 4);
    let shop = Shop::open(Choices::adversarial(seed), AGES_S[random.usize(..2)]).await;
    let pause_s = [0.3, 1.0, 5.0][random.usize(..3)];
    let mut load = async || {
        for _ in 0..(70.0 / pause_s) as u32 {
            shop.send(random_write(&mut random, style)).await;
            shop.pass(random.f64() * 2.0 * pause_s).await;
        }
    };
    load().await;
    let (backup, instant) = (shop.backup().await, shop.this_instant().await);
    load().await;
    shop.pass(300.0).await;
    // The model restores and exports a named instant exactly, so the hook uses the freedom that the contract leaves.
    shop.hook(move |_, body| {
        shift(body, "RestoreDateTime", random.f64() * 2.0 - 1.0);
        shift(body, "ExportTime", random.f64() * -60.0);
        if random.u8(..8) == 0 {
            Fate::After(random_write(&mut random, style))
        } else {
            Fate::Answered
        }
    });
    let first = shop.drill(shop.options(backup)).await;
    shop.pass(300.0).await;
    let reports = [first, shop.drill(shop.options(instant)).await];
    for report in &reports {
        assert!(
            report.verdict() <= Status::Unproved,
            "seed {seed}:\n{}",
            report.text()
        );
    }
    assert!(shop.is_clean().await, "seed {seed}");
    reports
}

#[tokio::test]
async fn an_adversarial_service_under_writes_is_not_accused() {
    let [backup, _] = under_writes(3).await;
    assert!(backup.data.unwrap().within_band > 0);
}

#[tokio::test]
#[ignore = "takes minutes"]
async fn a_hundred_adversarial_seeds_accuse_nothing() {
    let (mut passed, mut within_band, mut undecided) = (0, 0, 0);
    let mut runs = futures::stream::iter(0..100)
        .map(under_writes)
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
async fn a_difference_from_the_live_table_is_drift_and_shows_no_values() {
    let shop = Shop::open(Choices::exact(), 3_600.0).await;
    let live = Options {
        bucket: None,
        ..shop.options(Origin::Latest)
    };
    assert_eq!(shop.drill(live.clone()).await.verdict(), Status::Passed);
    for (key, value) in [("1", Some(1)), ("2", None), ("new", Some(1))] {
        shop.send(write(key, value)).await;
    }
    for (tolerated, shows_values, verdict) in
        [(2, false, Status::Unproved), (3, true, Status::Passed)]
    {
        let report = shop
            .drill(Options {
                tolerated,
                shows_values,
                ..live.clone()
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
    let log = shop.log.lock().unwrap();
    let mut scans = log
        .iter()
        .filter(|(operation, body)| operation == "Scan" && body["TableName"] == "orders");
    assert!(scans.all(|(_, body)| body["Limit"].is_u64()));
}

#[tokio::test]
async fn the_time_of_a_restore_is_a_gate() {
    let shop = Shop::open(Choices::typical(), 3_600.0).await;
    for (limit_s, verdict) in [(199, Status::Failed), (215, Status::Passed)] {
        let report = shop
            .drill(Options {
                restore_time_max: Some(Duration::from_secs(limit_s)),
                ..shop.options(Origin::Latest)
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
    let shop = Shop::open(Choices::exact(), 3_600.0).await;
    shop.hook(|operation, body| {
        if operation.starts_with("Restore") {
            body["GlobalSecondaryIndexOverride"] = json!([]);
        }
        if operation == "DescribeTimeToLive" {
            Fate::Rejected("AccessDeniedException")
        } else {
            Fate::Answered
        }
    });
    let report = shop.drill(shop.options(Origin::Latest)).await;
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
    assert!(report.html().contains("&lt;b&gt;no"));
}

#[tokio::test]
async fn the_backup_of_a_deleted_table_is_unproved() {
    let shop = Shop::open(Choices::exact(), 3_600.0).await;
    let options = shop.options(shop.backup().await);
    for operation in ["UpdateTable", "DeleteTable"] {
        shop.pass(60.0).await;
        shop.ask(
            operation,
            json!({ "TableName": "orders", "DeletionProtectionEnabled": false }),
        )
        .await;
    }
    assert!(
        Plan::new(shop.clone(), options.clone())
            .await
            .err()
            .unwrap()
            .0
            .contains("--export")
    );
    assert_eq!(
        shop.drill(Options {
            bucket: None,
            ..options
        })
        .await
        .verdict(),
        Status::Unproved
    );
}

#[tokio::test]
async fn a_large_table_with_little_capacity_is_restored_on_demand() {
    let shop = Shop::open(Choices::exact(), 0.0).await;
    for number in 0..7 {
        let item =
            json!({ "id": { "S": number.to_string() }, "text": { "S": "x".repeat(400_000) } });
        shop.ask("PutItem", json!({ "TableName": "orders", "Item": item }))
            .await;
    }
    let capacity = json!({ "ReadCapacityUnits": 1, "WriteCapacityUnits": 1 });
    let update = json!({
        "TableName": "orders", "BillingMode": "PROVISIONED", "ProvisionedThroughput": capacity,
        "GlobalSecondaryIndexUpdates": [{ "Update": { "IndexName": "by-state", "ProvisionedThroughput": capacity } }],
    });
    shop.ask("UpdateTable", update).await;
    shop.pass(7.0 * 3_600.0).await;
    assert_eq!(
        shop.drill(shop.options(Origin::Latest)).await.verdict(),
        Status::Passed
    );
    assert!(
        shop.log
            .lock()
            .unwrap()
            .iter()
            .any(|(_, body)| body["BillingModeOverride"] == "PAY_PER_REQUEST")
    );
}

#[tokio::test]
async fn a_shard_speaks_only_for_its_own_keys() {
    let shop = Shop::open(Choices::exact(), 3_600.0).await;
    let mut options = shop.options(shop.this_instant().await);
    options.shard = "7/1000".parse().unwrap();
    shop.pass(400.0).await;
    let text = shop.drill(options).await.text();
    assert!(text.contains("passed: shard 7/1000"), "{text}");
}
