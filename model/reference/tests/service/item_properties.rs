//! Property tests: pagination does not change a result, and transactions are atomic.

use std::collections::BTreeMap;

use proptest::prelude::*;
use serde_json::{Value, json};

use crate::fixture::{TestService, merged, to_plain_json, wire_item};

/// Creates an indexed table with one item per element of `genres`. Values 0 to 2 select a genre, and 3 means none.
fn table_with_genres(genres: &[u8]) -> TestService {
    let mut aws = TestService::with_fixed_delays();
    aws.create_indexed_table("music");
    for (sk, genre) in genres.iter().enumerate() {
        let item = json!({"pk": format!("p{}", sk % 3), "sk": sk, "year": 2_000 - sk});
        let genre = json!({"genre": if *genre < 3 { json!(format!("g{genre}")) } else { Value::Null }});
        aws.put("music", merged(item, genre));
    }
    aws
}

/// Reads all pages. Returns the items in order and the total ScannedCount.
fn read_all_pages(aws: &mut TestService, operation: &str, mut input: Value, limit: Option<u32>) -> (Vec<Value>, u64) {
    if let Some(limit) = limit {
        input["Limit"] = json!(limit);
    }
    let (mut items, mut scanned) = (Vec::new(), 0);
    loop {
        let page = aws.ok(operation, input.clone());
        items.extend(page["Items"].as_array().unwrap().iter().map(to_plain_json));
        scanned += page["ScannedCount"].as_u64().unwrap();
        match page.get("LastEvaluatedKey") {
            Some(key) => input["ExclusiveStartKey"] = key.clone(),
            None => return (items, scanned),
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, ..ProptestConfig::default() })]

    #[test]
    fn concatenated_pages_equal_an_unpaged_read(
        genres in proptest::collection::vec(0..4_u8, 0..24),
        limit in 1..9_u32,
        forward in any::<bool>(),
        filtered in any::<bool>(),
    ) {
        let mut aws = table_with_genres(&genres);
        let filter = if filtered {
            json!({"FilterExpression": "#y > :y", "ExpressionAttributeNames": {"#y": "year"}})
        } else {
            json!({})
        };
        let year = if filtered { json!({":y": {"N": "1990"}}) } else { json!({}) };
        let query = |index: Value, name: &str, value: &str| {
            let keys = json!({
                "TableName": "music", "IndexName": index, "ScanIndexForward": forward,
                "KeyConditionExpression": format!("{name} = :k"),
                "ExpressionAttributeValues": merged(json!({":k": {"S": value}}), year.clone()),
            });
            merged(keys, filter.clone())
        };
        let mut reads = vec![
            ("Query", query(Value::Null, "pk", "p1")),
            ("Query", query(json!("by-genre"), "genre", "g1")),
        ];
        for index in [Value::Null, json!("by-genre"), json!("by-year")] {
            let values = if filtered { year.clone() } else { Value::Null };
            let scan = json!({"TableName": "music", "IndexName": index, "ExpressionAttributeValues": values});
            reads.push(("Scan", merged(scan, filter.clone())));
        }
        for (operation, input) in reads {
            let whole = read_all_pages(&mut aws, operation, input.clone(), None);
            prop_assert_eq!(read_all_pages(&mut aws, operation, input, Some(limit)), whole);
        }
    }

    #[test]
    fn concatenated_segments_equal_a_full_scan(
        genres in proptest::collection::vec(0..4_u8, 0..24),
        totals in proptest::collection::vec(1..6_u32, 3),
    ) {
        let mut aws = table_with_genres(&genres);
        for (round, total) in totals.into_iter().enumerate() {
            for index in [Value::Null, json!("by-genre")] {
                let scan = merged(json!({"TableName": "music", "IndexName": index}), json!({}));
                let (mut whole, _) = read_all_pages(&mut aws, "Scan", scan.clone(), None);
                let mut parts = Vec::new();
                for segment in 0..total {
                    let segment_parameters = json!({"Segment": segment, "TotalSegments": total});
                    parts.extend(read_all_pages(&mut aws, "Scan", merged(scan.clone(), segment_parameters), Some(3)).0);
                }
                let by_key = |item: &Value| item["sk"].as_i64();
                whole.sort_by_key(by_key);
                parts.sort_by_key(by_key);
                prop_assert_eq!(parts, whole);
            }
            // Later Scans have to show a new item, one that moves in the index, and a deletion.
            let partition = format!("p{round}");
            aws.put("music", json!({"pk": "new", "sk": 100 + round, "genre": "g0"}));
            aws.put("music", json!({"pk": partition, "sk": round, "genre": "other"}));
            aws.delete("music", json!({"pk": partition, "sk": round + 3}));
            aws.advance_s(10);
            aws.service.check_invariants().unwrap();
        }
    }

    #[test]
    fn a_transaction_is_atomic(
        transactions in proptest::collection::vec(
            proptest::collection::btree_map(0..6_u8, (0..4_u8, 0..3_u8), 1..5), 1..12,
        ),
    ) {
        let mut aws = TestService::with_fixed_delays();
        aws.create_table("music");
        let mut expected: BTreeMap<u8, u8> = BTreeMap::new();
        // Each transaction maps keys to (action, value). Actions: 0 put, 1 delete, 2 add, 3 condition check.
        for actions_by_key in transactions {
            let is_condition_met = |(key, (action, value)): (&u8, &(u8, u8))| match action {
                // Puts are unconditional. The other actions require the item's `v` to equal `value`.
                0 => true,
                _ => expected.get(key) == Some(value),
            };
            let all_conditions_met = actions_by_key.iter().all(is_condition_met);
            let transact_item = |(key, (action, value)): (&u8, &(u8, u8))| {
                let table_name = json!({"TableName": "music"});
                let key = json!({"pk": format!("k{key}")});
                let conditional_request = json!({
                    "Key": wire_item(&key), "ConditionExpression": "v = :v",
                    "ExpressionAttributeValues": {":v": {"N": value.to_string()}},
                });
                match action {
                    0 => {
                        let item = wire_item(&merged(key, json!({"v": value})));
                        json!({"Put": merged(table_name, json!({"Item": item}))})
                    }
                    1 => json!({"Delete": merged(table_name, conditional_request)}),
                    2 => {
                        let update = json!({"UpdateExpression": "ADD v :v"});
                        json!({"Update": merged(table_name, merged(conditional_request, update))})
                    }
                    _ => json!({"ConditionCheck": merged(table_name, conditional_request)}),
                }
            };
            let items: Vec<Value> = actions_by_key.iter().map(transact_item).collect();
            let answer = aws.call("TransactWriteItems", json!({"TransactItems": items}));
            prop_assert_eq!(answer.is_ok(), all_conditions_met, "{:?}", answer);
            if all_conditions_met {
                for (key, (action, value)) in actions_by_key {
                    match action {
                        0 => { expected.insert(key, value); }
                        1 => { expected.remove(&key); }
                        2 => { expected.insert(key, 2 * value); }
                        _ => {}
                    }
                }
            }
            let found = aws.items("music");
            let expected_items: BTreeMap<String, Value> = expected
                .iter()
                .map(|(key, value)| (format!("k{key}"), json!({"pk": format!("k{key}"), "v": value})))
                .collect();
            prop_assert_eq!(found, expected_items);
        }
    }
}
