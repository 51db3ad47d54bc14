//! `--repair` never deletes what an export has merely left out.

use std::fs;

use lookback_client::{Identities, Target};
use lookback_formats::Format;
use lookback_in_process::reference;
use lookback_reference::Settings;
use serde_json::json;
use tempfile::tempdir;

use super::fixtures::{full_export, table_of_size};
use crate::orders::OrdersFixture;
use crate::program::lookback;

/// Runs a repair. Returns its status, its output, and how many requests its file has, if there is one.
fn repair(arguments: &str) -> (i32, String, Option<usize>) {
    let folder = tempdir().unwrap();
    let file = folder.path().join("repair.jsonl");
    let mut all = vec!["verify-export", "--repair", file.to_str().unwrap()];
    all.extend(arguments.split_whitespace());
    let output = lookback(&all);
    let requests = fs::read_to_string(&file).ok().map(|it| it.lines().count());
    (output.status.unwrap(), output.out + &output.err, requests)
}

#[tokio::test(flavor = "multi_thread")]
async fn no_repair_is_written_from_part_of_a_table() {
    let started = reference::start(Settings::default(), Identities::default());
    let started = started.await.unwrap();
    let url = started.running.url();
    let orders = OrdersFixture::create_on(started.endpoint).await;
    let put = async |key: &str| {
        let item = json!({ "pk": { "S": key }, "tenant": { "S": "a" } });
        let request = json!({ "TableName": "orders", "Item": item });
        orders.call_ok("PutItem", request).await
    };
    put("o-0").await;
    let hour = std::time::Duration::from_hours(1);
    orders.target.wait(hour).await.unwrap();
    let buckets = orders.target.buckets().unwrap();
    buckets.create("nightly").await.unwrap();
    let only = |member: &str, expression: &str, value: &str| json!({ member: expression, "ExpressionAttributeValues": { ":v": { "S": value } } });
    for (prefix, filter) in [
        ("whole", json!(null)),
        ("tenant", only("FilterExpression", "tenant = :v", "a")),
        ("key", only("KeyConditionExpression", "pk = :v", "o-0")),
        ("keys", json!({ "ProjectionExpression": "pk" })),
    ] {
        let request = json!({ "S3Bucket": "nightly", "S3Prefix": prefix, "FilterSpecification": filter });
        orders.export(request).await;
    }
    put("new").await;
    let run = |first: &str, rest: &str| {
        let arguments = format!("s3://nightly/{first} --key pk --endpoint {url} --against {rest}");
        tokio::task::block_in_place(|| repair(&arguments))
    };
    for (first, rest, restriction) in [
        ("tenant", "dynamodb://orders --overwrite", "a filter"),
        ("key", "dynamodb://orders", "a filter"),
        ("keys", "dynamodb://orders --if-unchanged", "a projection"),
        ("tenant", "s3://nightly/whole", "a filter"),
        ("whole", "s3://nightly/keys", "a projection"),
        ("tenant", "dynamodb://orders --unfiltered", "a filter"),
    ] {
        let (status, text, requests) = run(first, rest);
        assert_eq!((status, requests), (2, None), "{first} {rest}: {text}");
        assert!(text.contains(&format!("exported with {restriction}")), "{text}");
    }
    let (status, text, requests) = run("whole", "dynamodb://orders --if-unchanged");
    assert_eq!((status, requests), (1, Some(1)), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_export_that_the_service_does_not_know_removes_nothing_without_the_users_word() {
    let started = reference::start(Settings::default(), Identities::default());
    let started = started.await.unwrap();
    let url = started.running.url();
    let orders = OrdersFixture::create_on(started.endpoint).await;
    let bucket = tempdir().unwrap();
    let export = full_export(bucket.path(), 1, Format::Ion, 0, &table_of_size(2));
    let expect = |requests: Option<usize>| {
        for form in ["", "--overwrite"] {
            let export = export.display();
            let arguments = format!("{export} --against dynamodb://orders --endpoint {url} {form}");
            let (status, text, written) = tokio::task::block_in_place(|| repair(&arguments));
            assert_eq!((status, written), (1, requests), "{text}");
            assert_eq!(text.contains("give --unfiltered"), requests.is_none());
            let vouched = tokio::task::block_in_place(|| repair(&(arguments + " --unfiltered")));
            assert!(vouched.2.is_some(), "{}", vouched.1);
        }
    };
    // The table's three items would be deleted.
    expect(None);
    for key in ["o-0", "o-1", "o-2"] {
        let request = json!({ "TableName": "orders", "Key": { "pk": { "S": key } } });
        orders.call_ok("DeleteItem", request).await;
    }
    for (attribute, requests) in [("value", Some(2)), ("mail", None)] {
        let item = json!({ "pk": { "S": "key 0" }, attribute: { "S": "written later" } });
        let request = json!({ "TableName": "orders", "Item": item });
        orders.call_ok("PutItem", request).await;
        expect(requests);
    }
}

#[test]
fn between_folders_no_service_is_asked_and_nothing_is_deleted() {
    let bucket = tempdir().unwrap();
    let export = |id, table| full_export(bucket.path(), id, Format::Ion, 0, &table);
    let good = export(1, table_of_size(3));
    for (damaged, requests) in [(export(2, [(0, 7), (1, 10)].into()), Some(2)), (export(3, table_of_size(4)), None)] {
        let (good, damaged) = (good.display(), damaged.display());
        let (status, text, written) = repair(&format!("{good} --against {damaged} --key pk"));
        assert_eq!((status, written), (1, requests), "{text}");
        assert_eq!(text.contains("no --endpoint was given"), requests.is_none());
    }
}
