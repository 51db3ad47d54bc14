//! `lookback drill` as a process, against the reference server.

use std::time::Duration;

use lookback_conformance::target::{Identities, Target, reference};
use lookback_reference::Settings;
use serde_json::json;

use crate::orders::OrdersFixture;
use crate::program::lookback;

#[tokio::test(flavor = "multi_thread")]
async fn each_drill_outcome_has_its_exit_status_and_message() {
    let started = reference::start(Settings::default(), Identities::default())
        .await
        .unwrap();
    let (url, orders) = (
        started.running.url(),
        OrdersFixture::create_on(started.endpoint).await,
    );
    orders
        .target
        .buckets()
        .unwrap()
        .create("drills")
        .await
        .unwrap();
    orders.target.wait(Duration::from_hours(1)).await.unwrap();
    orders
        .call_ok(
            "PutItem",
            json!({ "TableName": "orders", "Item": { "pk": { "S": "late" } } }),
        )
        .await;
    for (options, status, expected) in [
        ("orders --aws --region us-east-1", 0, "add --i-accept-costs"),
        (
            "orders --aws --region us-east-1 --max-restore-time 1h",
            2,
            "add --i-accept-costs",
        ),
        // Without a bucket the copy is compared with the live table, and differences ("drift") are inconclusive.
        ("orders", 3, "1 counted as drift"),
        (
            "orders --bucket drills --junit /dev/stdout",
            0,
            "failures=\"0\" errors=\"0\"",
        ),
        (
            "orders --bucket drills --max-restore-time 0s",
            1,
            "FAILED: time",
        ),
        (
            "orders --bucket drills --budget 0.0001",
            2,
            "above --budget 0.0001",
        ),
        ("orders --bucket absent", 2, "an existing bucket"),
        ("orders --export s3://drills/absent", 2, "no export here"),
        (
            "orders --at 2001-01-01T00:00:00Z",
            2,
            "give --at a time between",
        ),
        ("absent", 2, "there is no table absent"),
    ] {
        let line = format!("drill --endpoint {url} --table {options}");
        let output = tokio::task::block_in_place(|| lookback(&line.split(' ').collect::<Vec<_>>()));
        let text = output.out + &output.err;
        assert!(
            output.status == Some(status) && text.contains(expected),
            "{options}: {:?}\n{text}",
            output.status
        );
        assert_eq!(
            orders.call_ok("ListTables", json!({})).await["TableNames"],
            json!(["orders"])
        );
    }
    // A drill that cannot start must remove the report of an earlier run.
    let stale_report = tempfile::NamedTempFile::new().unwrap();
    let path = stale_report.path().to_str().unwrap();
    let arguments = [
        "drill",
        "--endpoint",
        &url,
        "--table",
        "absent",
        "--json",
        path,
    ];
    let output = tokio::task::block_in_place(|| lookback(&arguments));
    assert_eq!(
        (output.status, stale_report.path().exists()),
        (Some(2), false)
    );
}
