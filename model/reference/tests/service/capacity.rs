//! Consumed capacity and item collection metrics of batches and transactions.

use serde_json::{Value, json};

use crate::fixture::{TestService, wire_item};

const KB: usize = 1024;

/// An item with the partition key `key`, padded to `bytes` bytes.
fn item(key: &str, bytes: usize) -> Value {
    let filler = bytes - "pk".len() - key.len() - "x".len();
    wire_item(&json!({"pk": key, "x": "x".repeat(filler)}))
}

#[test]
fn batches_report_capacity_per_table() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    aws.create_table("films");
    let put = |key: &str| json!({"PutRequest": {"Item": item(key, 2 * KB)}});
    let written = aws.ok(
        "BatchWriteItem",
        json!({
            "RequestItems": {"music": [put("a"), put("b")], "films": [put("c")]},
            "ReturnConsumedCapacity": "TOTAL",
        }),
    );
    assert_eq!(
        written["ConsumedCapacity"],
        json!([
            {"TableName": "films", "CapacityUnits": 2.0},
            {"TableName": "music", "CapacityUnits": 4.0},
        ])
    );
    let keys = json!([{"pk": {"S": "a"}}, {"pk": {"S": "b"}}, {"pk": {"S": "none"}}]);
    let read =
        aws.ok("BatchGetItem", json!({"RequestItems": {"music": {"Keys": keys}}, "ReturnConsumedCapacity": "TOTAL"}));
    assert_eq!(read["ConsumedCapacity"], json!([{"TableName": "music", "CapacityUnits": 1.5}]));
}

#[test]
fn only_tables_with_local_indexes_report_collection_metrics() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    let put = json!({"TableName": "music", "Item": item("a", 100), "ReturnItemCollectionMetrics": "SIZE"});
    assert_eq!(aws.ok("PutItem", put), json!({}));
    aws.create_indexed_table("films");
    let metrics = json!({"ItemCollectionKey": {"pk": {"S": "a"}}, "SizeEstimateRangeGB": [0.0, 1.0]});
    let item = wire_item(&json!({"pk": "a", "sk": 1}));
    let put = json!({"TableName": "films", "Item": item, "ReturnItemCollectionMetrics": "SIZE"});
    assert_eq!(aws.ok("PutItem", put)["ItemCollectionMetrics"], metrics);
    let batch = json!({
        "RequestItems": {"films": [
            {"PutRequest": {"Item": wire_item(&json!({"pk": "a", "sk": 2}))}},
            {"PutRequest": {"Item": wire_item(&json!({"pk": "a", "sk": 3}))}},
        ]},
        "ReturnItemCollectionMetrics": "SIZE",
    });
    assert_eq!(aws.ok("BatchWriteItem", batch)["ItemCollectionMetrics"], json!({"films": [metrics]}));
    let update = json!({
        "TransactItems": [{"Update": {
            "TableName": "films", "Key": wire_item(&json!({"pk": "a", "sk": 1})), "UpdateExpression": "SET x = sk",
        }}],
        "ReturnItemCollectionMetrics": "SIZE",
    });
    assert_eq!(aws.ok("TransactWriteItems", update)["ItemCollectionMetrics"], json!({"films": [metrics]}));
}
