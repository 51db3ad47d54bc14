//! The replay itself is tested on recordings of our own, so that it can neither pass nor fail everything.

use serde_json::{Value, json};

use crate::accepted::Accepted;
use crate::compare::Kind;
use crate::recording::Recording;
use crate::replay::{self, DifferingStep};

fn step(index: usize, operation: &str, request: Value, output: Value, rules: Value) -> Value {
    let headers = json!({
        "X-Amz-Target": format!("DynamoDB_20120810.{operation}"),
        "Content-Type": "application/x-amz-json-1.0",
    });
    json!({
        "index": index, "service": "dynamodb", "operation": operation, "region": "us-west-2",
        "input": {"method": "POST", "path": "/", "headers": headers, "body": request},
        "output": output, "match": rules,
    })
}

/// Creates a table with one item, waits for it, and then has a Scan with this response as its step 4.
fn scan_recording(table: &str, output: Value, overrides: Value) -> Recording {
    let (accepted, by_status) = (json!({"status": 200}), json!({"mode": "status-only"}));
    let definition = json!({
        "TableName": "{{table}}", "BillingMode": "PAY_PER_REQUEST",
        "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
        "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
    });
    let put = json!({"TableName": "{{arn}}", "Item": {"pk": {"S": "a"}, "v": {"SS": ["x", "y"]}}});
    let golden = json!({"mode": "golden", "overrides": overrides});
    let name = json!({"TableName": "{{table}}"});
    let mut steps = [
        step(1, "CreateTable", definition, accepted.clone(), by_status.clone()),
        step(2, "DescribeTable", name, accepted.clone(), by_status.clone()),
        step(3, "PutItem", put, accepted, by_status),
        step(4, "Scan", json!({"TableName": table}), output, golden),
    ];
    steps[1]["poll"] = json!({"path": "$.Table.TableStatus", "until": ["ACTIVE"], "max_attempts": 2, "delay": 60});
    let bindings = json!([
        {"name": "table", "kind": "generated", "prefix": "music-", "suffix_length": 8},
        {"name": "arn", "kind": "minted", "origin": {"step": 1, "path": "$.TableDescription.TableArn"}},
    ]);
    serde_json::from_str(&json!({"bindings": bindings, "steps": steps}).to_string()).unwrap()
}

async fn scan(body: Value, path: &str, policy: &str) -> Vec<DifferingStep> {
    let output = json!({"status": 200, "body": body});
    let overrides = json!([{"path": path, "policy": policy}]);
    replay::on_the_model(&scan_recording("{{table}}", output, overrides)).await
}

#[tokio::test]
async fn each_policy_passes_what_it_allows_and_nothing_else() {
    let set = |members: &[&str]| json!({"Items": [{"v": {"SS": members}}]});
    let (count, item, members) = ("$.Count", "$.Items[0]", "$.Items[0].v.SS");
    let whole_item = json!({"Items": [{"pk": {"S": "a"}, "v": {"SS": ["x", "y"]}}]});
    let rows = [
        (json!({"Count": 1.0}), "$.None", "ignore", true),
        (json!({"Count": 2}), "$.None", "ignore", false),
        (json!({"Other": 1}), "$.None", "ignore", false),
        (json!({"Items": []}), "$.None", "ignore", false),
        (json!({"Count": 2}), count, "ignore", true),
        (json!({"Count": 2}), count, "type", true),
        (json!({"Count": "2"}), count, "type", false),
        (json!({"Count": 2}), count, "shape:integer", true),
        (json!({"Count": 1}), count, "shape:uuid", false),
        (json!({"Count": 2}), count, "shape:regex:^(1|2)$", true),
        (json!({"Count": 1}), count, "shape:regex:^2$", false),
        (json!({}), "$.LastEvaluatedKey", "expect_absent", true),
        (json!({}), count, "expect_absent", false),
        (set(&["y", "x"]), "$.None", "ignore", false),
        (set(&["y"]), members, "shape:array-unordered", true),
        (set(&["y", "y"]), members, "shape:array-unordered", false),
        (set(&["y", "x"]), members, "shape:array-unordered-exact", true),
        (set(&["y"]), members, "shape:array-unordered-exact", false),
        (whole_item.clone(), item, "shape:map-exact", true),
        (set(&["x", "y"]), item, "shape:map-exact", false),
        (whole_item.clone(), "$.Items", "shape:json-document", true),
        (set(&["x", "y"]), "$.Items", "shape:json-document", false),
        (whole_item, "$.Items", "shape:pages-exact:4", true),
        (json!({"Items": []}), "$.Items", "shape:pages-exact:4", false),
    ];
    for (body, path, policy, passes) in rows {
        let differing = scan(body.clone(), path, policy).await;
        let found: Vec<_> = differing.iter().map(|it| (it.index, it.kind())).collect();
        let expected = Vec::from_iter((!passes).then_some((4, Kind::Members)));
        assert_eq!(found, expected, "{body} {path} {policy}");
    }
}

#[tokio::test]
async fn outcomes_and_words_are_told_apart() {
    let not_found = "com.amazonaws.dynamodb.v20120810#ResourceNotFoundException";
    for (status, body, expected) in [
        (400, json!({"__type": not_found}), None),
        (400, json!({"__type": not_found, "message": "other"}), Some(Kind::Words)),
        (400, json!({"__type": "#ValidationException"}), Some(Kind::Outcome)),
        (200, json!({}), Some(Kind::Outcome)),
    ] {
        let recording = scan_recording("missing", json!({"status": status, "body": body}), json!([]));
        let differing = replay::on_the_model(&recording).await;
        assert_eq!(differing.first().map(DifferingStep::kind), expected);
    }
}

#[tokio::test]
async fn the_list_accepts_only_its_own_steps_and_only_while_they_differ() {
    let differing = scan(json!({"Count": 2}), "$.None", "ignore").await;
    let accepted = Accepted::parse("# A reason.\nlisted 4\nother-step 3\n");
    assert_eq!(accepted.failures("listed", &differing), [""; 0]);
    assert_eq!(accepted.failures("unlisted", &differing).len(), 1);
    assert_eq!(accepted.failures("other-step", &differing).len(), 2);
    assert!(accepted.failures("listed", &[])[0].contains("no longer differs"));
}

#[test]
fn each_accepted_difference_has_a_reason() {
    Accepted::parse(include_str!("accepted.txt"));
}
