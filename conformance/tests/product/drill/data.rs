//! What a drill proves about items without an export of the same instant, or on one shard.

use lookback_drill::report::Status;
use lookback_drill::{Options, Origin, Plan};
use lookback_reference::Choices;
use serde_json::json;

use super::service::{HookAction, TestService, shift_time, write_request};

#[tokio::test]
async fn differences_from_the_live_table_are_drift_and_values_are_hidden_by_default() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    // Without a bucket for exports, the copy is compared with the live table. A difference ("drift") may then be a
    // later write, so it is inconclusive unless `tolerated` allows that many.
    let against_live_table = Options { bucket: None, ..service.options(Origin::Latest) };
    assert_eq!(service.drill(against_live_table.clone()).await.verdict(), Status::Passed);
    for (key, value) in [("1", Some(1)), ("2", None), ("new", Some(1))] {
        service.send(write_request(key, value)).await;
    }
    for (tolerated, shows_values, verdict) in [(2, false, Status::Unproved), (3, true, Status::Passed)] {
        let report = service.drill(Options { tolerated, shows_values, ..against_live_table.clone() }).await;
        let data = report.data.as_ref().unwrap();
        assert_eq!((report.verdict(), data.drifted, data.violations), (verdict, 3, 0));
        assert_eq!(report.junit().unwrap().contains("<error"), verdict == Status::Unproved);
        for text in [report.text(), report.json(), report.html(), report.junit().unwrap()] {
            assert_eq!(text.contains("secret"), shows_values, "{text}");
        }
    }
    let log = service.log.lock().unwrap();
    let mut scans = log.iter().filter(|(operation, body)| operation == "Scan" && body["TableName"] == "orders");
    assert!(scans.all(|(_, body)| body["Limit"].is_u64()));
}

#[tokio::test]
async fn the_backup_of_a_deleted_table_cannot_be_verified_without_an_export() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let options = service.options(service.backup().await);
    for operation in ["UpdateTable", "DeleteTable"] {
        service.advance_s(60.0).await;
        service.call_ok(operation, json!({ "TableName": "orders", "DeletionProtectionEnabled": false })).await;
    }
    assert!(Plan::new(service.target(), options.clone()).await.err().unwrap().0.contains("--export"));
    assert_eq!(service.drill(Options { bucket: None, ..options }).await.verdict(), Status::Unproved);
}

#[tokio::test]
async fn the_verdict_of_a_sharded_drill_names_its_shard() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let mut options = service.options(service.restore_point_now().await);
    options.shard = "1/2".parse().unwrap();
    service.advance_s(400.0).await;
    let text = service.drill(options).await.text();
    assert!(text.contains("passed: shard 1/2"), "{text}");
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
    assert!(text.contains("NOT JUDGED: shard 7/1000000 of orders holds no key"), "{text}");
    let unwrapped = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let text = unwrapped(&text);
    assert!(text.contains("no key of the copy (10 items)"), "{text}");
    assert!(text.contains("so nothing was compared"), "{text}");
    let mut total = 0;
    for (value, shard) in [(1, "0/2"), (2, "1/2")] {
        // Every item drifts, so a shard has as many differences as items.
        for key in 0..10 {
            service.send(write_request(&key.to_string(), Some(value))).await;
        }
        let report = service.drill(options(shard)).await;
        let data = report.data.as_ref().unwrap();
        assert_eq!(data.items_in_shard, Some(data.drifted));
        let compared = format!("({} of 10 items compared)", data.drifted);
        assert_eq!(unwrapped(&report.text()).contains(&compared), data.drifted > 0);
        // The items outside the shard do not count as agreeing.
        assert_eq!(report.verdict(), Status::Unproved);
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
    let without_bucket = |origin| Options { bucket: None, ..service.options(origin) };
    let text = service.drill(without_bucket(Origin::Latest)).await.text();
    assert!(text.contains("passed: orders restores (compared with its present items"), "{text}");
    // This service restores a later state than was requested, which equals the live table.
    service.set_hook(|_, body| {
        shift_time(body, "RestoreDateTime", 500.0);
        HookAction::Forward
    });
    let report = service.drill(without_bucket(instant.clone())).await;
    assert_eq!(report.verdict(), Status::Unproved, "{}", report.text());
    assert_eq!(report.data.unwrap().drifted, 0);
    service.send(write_request("latest", Some(1))).await;
    let tolerant = Options { tolerated: 1, ..without_bucket(instant) };
    assert_eq!(service.drill(tolerant).await.verdict(), Status::Unproved);
}

#[tokio::test]
async fn differences_are_not_tolerated_unless_most_keys_agree() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let options = Options { bucket: None, tolerated: 1_000, ..service.options(Origin::Latest) };
    for (changed, verdict) in [(4, Status::Passed), (9, Status::Unproved), (10, Status::Unproved)] {
        for key in 0..changed {
            service.send(write_request(&key.to_string(), Some(1))).await;
        }
        let report = service.drill(options.clone()).await;
        assert_eq!(report.verdict(), verdict, "{}", report.text());
    }
}

#[tokio::test]
async fn the_users_tables_keep_most_of_their_read_capacity() {
    let service = TestService::new(Choices::exact(), 3_600.0).await;
    let capacity = json!({ "ReadCapacityUnits": 400, "WriteCapacityUnits": 1 });
    let index = json!({ "Update": { "IndexName": "by-state", "ProvisionedThroughput": capacity } });
    let request = json!({
        "TableName": "orders", "BillingMode": "PROVISIONED", "ProvisionedThroughput": capacity, "GlobalSecondaryIndexUpdates": [index],
    });
    service.call_ok("UpdateTable", request).await;
    service.advance_s(3_600.0).await;
    for (shard, rate) in [("0/1", "at 100 read units"), ("0/4", "at 25 read units")] {
        let options = Options {
            bucket: None,
            shard: shard.parse().unwrap(),
            ..service.options(service.restore_point_now().await)
        };
        service.advance_s(600.0).await;
        let text = Plan::new(service.target(), options).await.unwrap().text();
        let text = Vec::from_iter(text.split_whitespace()).join(" ");
        assert!(text.contains(rate), "{text}");
    }
    let at = service.restore_point_now().await;
    service.advance_s(600.0).await;
    let options = super::given_copy::restore(&service, "theirs", &at, 0.0).await;
    let report = service.drill(options).await;
    assert_eq!(report.verdict(), Status::Passed, "{}", report.text());
    let log = service.log.lock().unwrap();
    let scans = Vec::from_iter(log.iter().filter(|it| it.0 == "Scan").map(|it| &it.1));
    assert!(scans.iter().any(|it| it["IndexName"] == "by-state"));
    assert!(scans.iter().all(|it| it["Limit"].is_u64()), "{scans:?}");
}
