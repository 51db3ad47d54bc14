//! Propagation delay and pagination of global indexes.

use serde_json::{Value, json};

use crate::fixture::{TestService, global_index, text, validation_error};

#[test]
fn an_index_cannot_be_read_before_it_is_filled() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    aws.put("music", json!({"pk": "a", "mood": "blue"}));
    aws.ok(
        "UpdateTable",
        json!({
            "TableName": "music",
            "AttributeDefinitions": [{"AttributeName": "mood", "AttributeType": "S"}],
            "GlobalSecondaryIndexUpdates": [{"Create": global_index("by-mood", "mood", "ALL", None)}],
        }),
    );
    for operation in ["Scan", "Query"] {
        let input = json!({
            "TableName": "music", "IndexName": "by-mood",
            "KeyConditions": {"mood": {"ComparisonOperator": "EQ", "AttributeValueList": [{"S": "blue"}]}},
        });
        assert_eq!(
            aws.expect_error(operation, input),
            validation_error("Cannot read from backfilling global secondary index: by-mood")
        );
    }
    aws.wait_for_pending_changes();
    assert_eq!(aws.scan_index("music", "by-mood").len(), 1);
}

/// A table with a global and a local index, in adversarial mode: with the worst permitted delays.
fn fixture_with_lagging_index(seed: u64) -> TestService {
    let mut aws = TestService::adversarial(seed);
    aws.create_indexed_table("music");
    aws
}

#[test]
fn only_global_indexes_may_lag_behind_their_table() {
    let mut stale_reads = 0;
    for seed in 0..20 {
        let mut aws = fixture_with_lagging_index(seed);
        aws.put("music", json!({"pk": "a", "sk": 1, "genre": "jazz", "year": 1959}));
        assert_eq!(aws.scan_index("music", "by-year").len(), 1);
        stale_reads += usize::from(aws.scan_index("music", "by-genre").is_empty());
        aws.advance_s(10);
        assert_eq!(aws.scan_index("music", "by-genre").len(), 1);
        aws.delete("music", json!({"pk": "a", "sk": 1}));
        assert!(aws.scan_index("music", "by-year").is_empty());
        stale_reads += aws.scan_index("music", "by-genre").len();
        aws.advance_s(10);
        assert!(aws.scan_index("music", "by-genre").is_empty());
    }
    assert!(stale_reads > 20, "{stale_reads} of 40");
}

#[test]
fn items_reach_a_global_index_out_of_order_and_none_is_lost() {
    let mut aws = fixture_with_lagging_index(3);
    for sk in 0..40 {
        aws.put("music", json!({"pk": "a", "sk": sk, "genre": "jazz", "round": 1}));
        aws.put("music", json!({"pk": "a", "sk": sk, "genre": "soul", "round": 2}));
        aws.advance_ms(200);
    }
    let visible = aws.scan_index("music", "by-genre");
    let numbers: Vec<i64> = visible.values().map(|item| item["sk"].as_i64().unwrap()).collect();
    let in_order: Vec<i64> = (0..i64::try_from(numbers.len()).unwrap()).collect();
    let mut sorted = numbers.clone();
    sorted.sort_unstable();
    assert_ne!(sorted, in_order, "{numbers:?}");
    aws.advance_s(10);
    let propagated = aws.scan_index("music", "by-genre");
    assert_eq!(propagated.len(), 40);
    assert!(propagated.values().all(|item| item["round"] == 2 && item["genre"] == "soul"));
}

#[test]
fn global_indexes_catch_up_after_a_clock_jump() {
    let mut aws = fixture_with_lagging_index(5);
    aws.put("music", json!({"pk": "a", "sk": 1, "genre": "jazz"}));
    aws.wait_for_pending_changes();
    assert_eq!(aws.scan_index("music", "by-genre").len(), 1);
}

/// Pages through entries that all have the same index key, forwards and backwards.
#[test]
fn pagination_resumes_between_entries_with_equal_index_keys() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_indexed_table("music");
    for sk in 0..6 {
        aws.put("music", json!({"pk": "a", "sk": sk, "genre": "jazz"}));
    }
    for (limit, forward) in [(1, true), (1, false), (4, true), (4, false)] {
        let mut query = json!({
            "TableName": "music", "IndexName": "by-genre", "KeyConditionExpression": "genre = :g",
            "ExpressionAttributeValues": {":g": {"S": "jazz"}}, "Limit": limit, "ScanIndexForward": forward,
        });
        let mut found = Vec::new();
        while !query["ExclusiveStartKey"].is_null() || found.is_empty() {
            let mut page = aws.ok("Query", query.clone());
            let items = page["Items"].as_array().unwrap();
            found.extend(items.iter().map(|item| text(&item["sk"]["N"])));
            query["ExclusiveStartKey"] = page["LastEvaluatedKey"].take();
        }
        found.sort_unstable();
        assert_eq!(found, ["0", "1", "2", "3", "4", "5"], "{limit} {forward}");
    }
}

#[test]
fn a_deleted_index_frees_its_name_and_no_longer_constrains_items() {
    let mut aws = TestService::with_fixed_delays();
    let definition = |name: &str| json!({"AttributeName": name, "AttributeType": "S"});
    aws.create_table_with(
        "music",
        json!({
            "AttributeDefinitions": [definition("genre"), definition("pk")],
            "GlobalSecondaryIndexes": [global_index("by-genre", "genre", "ALL", None)],
        }),
    );
    let update_index = |aws: &mut TestService, update: Value| {
        aws.ok("UpdateTable", json!({
            "TableName": "music", "AttributeDefinitions": [definition("label")], "GlobalSecondaryIndexUpdates": [update],
        }));
        aws.wait_for_pending_changes();
    };
    aws.put("music", json!({"pk": "a", "genre": "jazz"}));
    update_index(&mut aws, json!({"Delete": {"IndexName": "by-genre"}}));
    update_index(&mut aws, json!({"Create": global_index("by-genre", "label", "ALL", None)}));
    aws.put("music", json!({"pk": "b", "genre": 5, "label": "Impulse"}));
    let entries = aws.scan_index("music", "by-genre");
    assert_eq!(entries.into_keys().collect::<Vec<_>>(), ["b"]);
}

fn new_index(attribute: &str) -> Value {
    json!({
        "TableName": "music",
        "AttributeDefinitions": [{"AttributeName": attribute, "AttributeType": "S"}],
        "GlobalSecondaryIndexUpdates": [{"Create": global_index(&format!("by-{attribute}"), attribute, "ALL", None)}],
    })
}

#[test]
fn a_table_is_active_long_before_its_new_index() {
    let adversarial = (0..20).map(TestService::adversarial);
    for mut aws in adversarial.chain([TestService::with_aws_delays()]) {
        aws.create_table("music");
        let index = |aws: &mut TestService| aws.describe("music")["GlobalSecondaryIndexes"][0].clone();
        let accepted = aws.ok("UpdateTable", new_index("mood"));
        assert_eq!(accepted["TableDescription"]["GlobalSecondaryIndexes"][0]["Backfilling"], false);
        aws.advance_s(58);
        assert_eq!(aws.table_status("music"), "ACTIVE");
        assert_eq!(index(&mut aws)["IndexStatus"], "CREATING");
        assert_eq!(index(&mut aws)["Backfilling"], true);
        assert_eq!(aws.expect_error("UpdateTable", new_index("label")).code, "LimitExceededException");
        assert_eq!(aws.expect_error("DeleteTable", json!({"TableName": "music"})).code, "ResourceInUseException");
        aws.ok("UpdateTable", json!({"TableName": "music", "DeletionProtectionEnabled": true}));
        aws.advance_s(1_000);
        assert_eq!(index(&mut aws)["IndexStatus"], "ACTIVE");
        aws.ok("UpdateTable", new_index("label"));
    }
}

#[test]
fn most_changes_cannot_share_a_request() {
    let change = |name: &str| match name {
        "class" => json!({"TableClass": "STANDARD_INFREQUENT_ACCESS"}),
        "encryption" => json!({"SSESpecification": {"Enabled": true}}),
        "protection" => json!({"DeletionProtectionEnabled": true}),
        "warm" => json!({"WarmThroughput": {"ReadUnitsPerSecond": 20_000}}),
        "limits" => json!({"OnDemandThroughput": {"MaxReadRequestUnits": 9}}),
        "stream" => {
            json!({"StreamSpecification": {"StreamEnabled": true, "StreamViewType": "KEYS_ONLY"}})
        }
        "capacity" => {
            json!({"ProvisionedThroughput": {"ReadCapacityUnits": 2, "WriteCapacityUnits": 2}})
        }
        "on-demand" => json!({"BillingMode": "PAY_PER_REQUEST"}),
        _ => new_index("mood"),
    };
    for (names, rejection) in [
        ("class stream", Some("TableClass modification")),
        ("class encryption protection", Some("Server-Side Encryption modification")),
        ("protection on-demand", Some("DeletionProtection modification")),
        ("warm stream", Some("WarmThroughput must be")),
        ("warm index", Some("Create global secondary index")),
        ("limits stream", Some("OnDemandThroughput can only")),
        ("index stream", Some("while changing stream status")),
        ("index capacity", Some("index while updating table IOPS")),
        ("stream capacity", Some("modify stream status")),
        ("on-demand stream", None),
        ("on-demand limits", None),
        ("on-demand index", None),
    ] {
        let mut aws = TestService::with_fixed_delays();
        aws.create_table("music");
        let members = names.split(' ').flat_map(|it| change(it).as_object().unwrap().clone());
        let mut input = Value::from_iter(members);
        input["TableName"] = json!("music");
        match (aws.call("UpdateTable", input), rejection) {
            (Ok(_), None) => {}
            (Err(error), Some(text)) if error.message.contains(text) => {}
            (result, _) => panic!("{names}: {result:?}"),
        }
    }
}
