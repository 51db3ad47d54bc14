//! `verify-export --against` where either side is a live table.

use std::time::{Duration, Instant};

use lookback_client::{Identities, Request, Target};
use lookback_in_process::reference;
use lookback_reference::Settings;
use lookback_runner::run::Answer;
use serde_json::{Value, json};

use crate::orders::OrdersFixture;
use crate::program::{lookback, program, run_to_end};

#[tokio::test(flavor = "multi_thread")]
async fn a_table_is_compared_and_repaired() {
    let started = reference::start(Settings::default(), Identities::default()).await.unwrap();
    let (url, orders) = (started.running.url(), OrdersFixture::create_on(started.endpoint).await);
    orders.target.buckets().unwrap().create("nightly").await.unwrap();
    orders.export(json!({ "S3Bucket": "nightly" })).await;
    let restore =
        json!({ "SourceTableName": "orders", "TargetTableName": "restored", "UseLatestRestorableTime": true });
    orders.call_ok("RestoreTableToPointInTime", restore).await;
    orders.target.wait(Duration::from_mins(1)).await.unwrap();
    let folder = tempfile::tempdir().unwrap();
    let repair_file = folder.path().join("repair.jsonl");
    // `against_args` is the value of `--against` and any further arguments, separated by `|`.
    // Asserts the exit status, and that the output contains `expected`.
    let verify = |first: &str, against_args: &str, status, expected: &str| {
        // No run replaces an earlier repair.
        drop(std::fs::remove_file(&repair_file));
        let mut args = vec![
            "verify-export",
            first,
            "--endpoint",
            &url,
            "--overwrite",
            "--repair",
            repair_file.to_str().unwrap(),
            "--against",
        ];
        args.extend(against_args.split('|'));
        let output = tokio::task::block_in_place(|| lookback(&args));
        let text = output.out + &output.err;
        assert!(output.status == Some(status) && text.contains(expected), "{text}");
    };
    for known_good in ["s3://nightly", "dynamodb://restored"] {
        for key in ["o-1", "new \"é\""] {
            orders
                .call_ok("PutItem", json!({ "TableName": "orders", "Item": { "pk": { "S": key }, "n": { "N": "1" } } }))
                .await;
        }
        orders.call_ok("DeleteItem", json!({ "TableName": "orders", "Key": { "pk": { "S": "o-2" } } })).await;
        verify("dynamodb://orders", known_good, 1, r#"n: {"N":"1"} expected, nothing found"#);
        verify(known_good, "dynamodb://orders", 1, "2 to put, 1 to delete");
        let last_line = match known_good {
            "s3://nightly" => "\nDIFFERENT: the files are sound, and they differ from the table (3 differences)\n",
            _ => "\nDIFFERENT: the tables differ (3 differences)\n",
        };
        verify(known_good, "dynamodb://orders", 1, last_line);
        // With `--parts`, each shard saves the data that it read (a part) in a folder. A run without `--shard` then
        // compares the saved parts.
        let table_with_parts = format!("dynamodb://orders|--parts|{}", folder.path().display());
        for shard in 0..3 {
            // This shard's part is missing or, in the outer loop's second iteration, was saved for other inputs.
            verify(known_good, &table_with_parts, 2, &format!("part {shard} in"));
            verify(known_good, &format!("{table_with_parts}|--shard|{shard}/3"), 0, "nothing is compared yet");
        }
        verify(known_good, &table_with_parts, 1, "2 to put, 1 to delete");
        let requests: Vec<Value> = std::fs::read_to_string(&repair_file)
            .unwrap()
            .lines()
            .map(|line| serde_json::from_str(line).unwrap())
            .collect();
        orders.call_ok("BatchWriteItem", json!({ "RequestItems": { "orders": requests } })).await;
        verify(known_good, "dynamodb://orders", 0, "table, 3 items");
        // The saved parts still show the table before the repair, and must not be mixed with newer ones.
        verify(known_good, &table_with_parts, 1, "this run has not read the table");
        verify(known_good, &format!("{table_with_parts}|--shard|0/3"), 0, "is stored");
        verify(known_good, &table_with_parts, 2, "belongs to an earlier comparison");
        // A damaged record of that comparison must not disable the check.
        let record_file = folder.path().join("compared.json");
        let record = std::fs::read(&record_file).unwrap();
        for damaged in [&b"[1,"[..], b"\xff"] {
            std::fs::write(&record_file, damaged).unwrap();
            verify(known_good, &table_with_parts, 2, "compared.json cannot be read");
        }
        std::fs::write(&record_file, record).unwrap();
        for shard in 1..3 {
            verify(known_good, &format!("{table_with_parts}|--shard|{shard}/3"), 0, "is stored");
        }
        verify(known_good, &table_with_parts, 0, "sound: no difference");
        verify(known_good, &table_with_parts, 3, "no job has stored a part");
        verify(known_good, &format!("{table_with_parts}|--shard|0/1"), 2, "two shards");
    }
    verify("s3://nightly", "dynamodb://absent", 2, "check its name");
}

#[tokio::test(flavor = "multi_thread")]
async fn no_table_is_read_in_a_region_that_nothing_names() {
    let started = reference::start(Settings::default(), Identities::default());
    let started = started.await.unwrap();
    let url = started.running.url();
    let orders = OrdersFixture::create_on(started.endpoint).await;
    let buckets = orders.target.buckets().unwrap();
    buckets.create("nightly").await.unwrap();
    orders.export(json!({ "S3Bucket": "nightly" })).await;
    for line in ["verify-export s3://nightly --against dynamodb://orders", "drill --table orders --dry-run"] {
        let status_if_found = if line.ends_with("--dry-run") { 3 } else { 0 };
        for (region, status, expected) in
            [("us-east-1", status_if_found, "orders"), ("eu-west-1", 2, "eu-west-1"), ("", 2, "give --region")]
        {
            let mut command = program();
            command.args(line.split(' ')).args(["--endpoint", &url]);
            command.env("AWS_DEFAULT_REGION", region);
            let output = tokio::task::block_in_place(|| run_to_end(&mut command));
            let text = output.out + &output.err;
            assert!(output.status == Some(status) && text.contains(expected), "{line} in {region:?}: {text}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provisioned_table_keeps_half_of_its_read_capacity() {
    let started = reference::start(Settings::default(), Identities::default());
    let started = started.await.unwrap();
    let url = started.running.url();
    let orders = OrdersFixture::create_on(started.endpoint).await;
    // Each item costs a read unit.
    for number in 0..24 {
        let item = json!({ "pk": { "S": format!("o-{number}") }, "text": { "S": "x".repeat(4_050) } });
        let request = json!({ "TableName": "orders", "Item": item });
        orders.call_ok("PutItem", request).await;
    }
    let capacity = json!({ "ReadCapacityUnits": 16, "WriteCapacityUnits": 1 });
    let request = json!({ "TableName": "orders", "BillingMode": "PROVISIONED", "ProvisionedThroughput": capacity });
    orders.call_ok("UpdateTable", request).await;
    orders.target.wait(Duration::from_hours(1)).await.unwrap();
    let buckets = orders.target.buckets().unwrap();
    buckets.create("nightly").await.unwrap();
    orders.export(json!({ "S3Bucket": "nightly" })).await;
    let verify = |options: &str| {
        let line = format!("verify-export s3://nightly --against dynamodb://orders --endpoint {url} {options}");
        let (arguments, begun) = (Vec::from_iter(line.split_whitespace()), Instant::now());
        let output = tokio::task::block_in_place(|| lookback(&arguments));
        assert_eq!(output.status, Some(0), "{}{}", output.out, output.err);
        (output.err.contains("keeps half"), begun.elapsed())
    };
    // No pause follows the last page, which has up to a second's worth of units. A slow machine only takes longer.
    let (is_spared, elapsed) = verify("--segments 1");
    assert!(is_spared && elapsed.as_secs() >= (24 - 8) / 8, "{elapsed:?}");
    let (is_spared, elapsed) = verify("--segments 1 --shard 0/2");
    assert!(is_spared && elapsed.as_secs() >= (24 - 4) / 4, "{elapsed:?}");
    assert!(!verify("--read-rate 100000").0);
    // The jobs of --parts have another rate than the last run, and still agree with it on the segments.
    let folder = tempfile::tempdir().unwrap();
    for shard in ["--shard 0/2", "--shard 1/2", ""] {
        verify(&format!("--parts {} {shard}", folder.path().display()));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repair_spares_what_was_written_since_the_comparison() {
    repair_around_later_writes("dynamodb://orders").await;
    repair_around_later_writes("s3://damaged").await;
}

/// `against` is the table, or an export of it.
async fn repair_around_later_writes(against: &str) {
    let started = reference::start(Settings::default(), Identities::default());
    let started = started.await.unwrap();
    let url = started.running.url();
    let orders = OrdersFixture::create_on(started.endpoint).await;
    let write = async |name: &str, attributes: Option<Value>| {
        let key = json!({ "pk": { "S": name } });
        let Some(mut item) = attributes else {
            let request = json!({ "TableName": "orders", "Key": key });
            return orders.call_ok("DeleteItem", request).await;
        };
        item["pk"] = key["pk"].clone();
        let request = json!({ "TableName": "orders", "Item": item });
        orders.call_ok("PutItem", request).await
    };
    let good = json!({ "n": { "N": "1" }, "a.b c": { "SS": ["x", "y"] }, "same": { "M": { "l": { "L": [{ "NULL": true }] } } } });
    let bad = json!({ "n": { "N": "2" }, "junk": { "B": "AAE=" }, "same": good["same"] });
    let later = json!({ "n": { "N": "3" } });
    let with_note = |item: &Value| {
        let mut item = item.clone();
        item["note"] = json!({ "S": "new" });
        Some(item)
    };
    let with_usual_attribute = |item: &Value| {
        let mut item = item.clone();
        item["a.b c"] = json!({ "S": "new" });
        Some(item)
    };
    let wide = |count| Some(Value::from_iter((0..count).map(|n| (format!("a{n}"), json!({ "N": "1" })))));
    let [good_item, bad_item, later_item] = [&good, &bad, &later].map(|it| Some(it.clone()));
    // For each key: the item in the export, at the comparison, before the repair, and after it.
    let keys = [
        ("lost", [&good_item, &None, &None, &good_item]),
        ("changed", [&good_item, &bad_item, &bad_item, &good_item]),
        ("extra", [&None, &bad_item, &bad_item, &None]),
        ("lost, written", [&good_item, &None, &later_item, &later_item]),
        ("changed, written", [&good_item, &bad_item, &later_item, &later_item]),
        ("changed, deleted", [&good_item, &bad_item, &None, &None]),
        ("changed, extended", [&good_item, &bad_item, &with_note(&bad), &with_note(&good)]),
        ("extra, written", [&None, &bad_item, &later_item, &later_item]),
        ("extra, extended", [&None, &bad_item, &with_usual_attribute(&bad), &with_usual_attribute(&bad)]),
        ("widest", [&wide(131), &wide(0), &wide(0), &wide(131)]),
        ("too wide", [&wide(132), &wide(0), &wide(0), &wide(0)]),
    ];
    let write_all = async |stage: usize| {
        for (name, items) in &keys {
            write(name, items[stage].clone()).await;
        }
    };
    write_all(0).await;
    orders.target.wait(Duration::from_hours(1)).await.unwrap();
    orders.target.buckets().unwrap().create("nightly").await.unwrap();
    orders.export(json!({ "S3Bucket": "nightly" })).await;
    write_all(1).await;
    orders.target.wait(Duration::from_hours(1)).await.unwrap();
    let buckets = orders.target.buckets().unwrap();
    buckets.create("damaged").await.unwrap();
    orders.export(json!({ "S3Bucket": "damaged" })).await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("repair.jsonl");
    let line = format!("verify-export s3://nightly --against {against} --endpoint {url} --key pk --repair");
    let arguments = Vec::from_iter(line.split(' ').chain(file.to_str()));
    let out = tokio::task::block_in_place(|| lookback(&arguments)).out;
    let note = "2 to put, 5 to update, 3 to delete; NONE for 1 item with more than 132 attributes";
    assert!(out.contains(note), "{out}");
    write_all(2).await;
    for line in std::fs::read_to_string(&file).unwrap().lines() {
        let body = json!({ "TransactItems": [serde_json::from_str::<Value>(line).unwrap()] });
        let request = Request::of("TransactWriteItems", &body);
        let answer = Answer::new(orders.target.call(&request).await.unwrap());
        let shown = answer.shown();
        assert!(answer.is_ok() || shown.contains("ConditionalCheckFailed"), "{shown}");
    }
    for (name, [.., repaired]) in keys {
        let request = json!({ "TableName": "orders", "Key": { "pk": { "S": name } }, "ConsistentRead": true });
        let mut item = orders.call_ok("GetItem", request).await.get("Item").cloned();
        if let Some(Value::Object(item)) = &mut item {
            item.remove("pk");
        }
        assert_eq!(&item, repaired, "{name}");
    }
}
