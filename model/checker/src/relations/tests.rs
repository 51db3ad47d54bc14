//! Tests of the data, and of responses that are unusual but right.

use serde_json::{Value, json};

use super::data::DATA;
use super::{Breach, Exchange, Relations};

/// The pointers of the members that the responses of these calls get wrong.
fn wrong_members(calls: &[(&str, Value, Value)]) -> Vec<String> {
    breaches(calls).into_iter().map(|it| it.at).collect()
}

fn breaches(calls: &[(&str, Value, Value)]) -> Vec<Breach> {
    let mut relations = Relations::default();
    let breaches = calls.iter().flat_map(|(operation, input, output)| {
        relations.judge(&Exchange {
            id: 0,
            operation,
            input,
            output: Some(output),
            scope: 0,
            table: input["TableName"].as_str().or(input["SourceTableName"].as_str()),
            is_undisturbed: true,
            sent_us: 0,
            returned_us: 0,
        })
    });
    breaches.collect()
}

#[test]
fn the_api_model_has_every_member_that_a_relation_names() {
    let model: Value = serde_json::from_str(include_str!("../../../../corpus/api/shapes.json")).unwrap();
    let shape = |name: &Value| &model["shapes"][name.as_str().unwrap_or_default().trim_end_matches('!')];
    let assert_exists = |operation: &str, side: &str, path: &str| {
        let mut current = shape(&model["operations"][operation][side]);
        for name in path.split('/').filter(|it| !it.is_empty()) {
            let holder = current.get("member").map_or(current, shape);
            current = shape(&holder["members"][name]);
            assert!(current.is_object(), "{operation} has no {path}");
        }
    };
    for relation in &DATA.relations {
        for operation in relation.clauses.keys() {
            let at = &DATA.view(operation).unwrap().at;
            for path in relation.members().map(|it| it.0).chain(relation.present.keys().map(String::as_str)) {
                assert_exists(operation, "output", &format!("{at}/{path}"));
            }
        }
    }
    for page in &DATA.pages {
        assert_exists(&page.operation, "input", &page.limit);
        assert_exists(&page.operation, "output", &page.entries);
    }
}

/// The members are those of records S4 and S5, and of the example in the reference of the AWS CLI.
#[test]
fn a_recorded_point_in_time_restore_satisfies_the_relations() {
    let key = json!([{"AttributeName": "pk", "KeyType": "HASH"}]);
    let [pk, group] = ["pk", "g"].map(|it| json!({"AttributeName": it, "AttributeType": "S"}));
    let capacity = json!({"ReadCapacityUnits": 3, "WriteCapacityUnits": 4});
    let index = json!({
        "IndexName": "by-g", "KeySchema": [{"AttributeName": "g", "KeyType": "HASH"}], "Projection": {"ProjectionType": "ALL"},
        "ProvisionedThroughput": capacity,
    });
    let create = json!({
        "TableName": "t", "KeySchema": key, "AttributeDefinitions": [pk, group], "ProvisionedThroughput": capacity,
        "GlobalSecondaryIndexes": [index],
    });
    let mut active = create.clone();
    for (member, value) in [
        ("TableName", json!("r")),
        ("TableArn", json!("arn:aws:dynamodb:us-east-1:1:table/r")),
        ("TableId", json!("2")),
        ("CreationDateTime", json!(900.5)),
        ("AttributeDefinitions", json!([group, pk])),
        ("TableStatus", json!("ACTIVE")),
        ("ItemCount", json!(0)),
        ("TableSizeBytes", json!(0)),
    ] {
        active[member] = value;
    }
    let mut creating = active.clone();
    creating["TableStatus"] = json!("CREATING");
    creating["BillingModeSummary"] = json!({"BillingMode": "PROVISIONED"});
    creating["RestoreSummary"] = json!({"SourceTableArn": "t", "RestoreDateTime": 500.001, "RestoreInProgress": true});
    active["ProvisionedThroughput"]["NumberOfDecreasesToday"] = json!(1);
    let restore = json!({"SourceTableName": "t", "TargetTableName": "r", "RestoreDateTime": 500.0006});
    let mut calls = vec![
        ("CreateTable", create, json!({"TableDescription": {"TableArn": "t"}})),
        ("RestoreTableToPointInTime", restore, json!({"TableDescription": creating})),
        ("DescribeTable", json!({"TableName": "r"}), json!({"Table": active})),
    ];
    assert_eq!(wrong_members(&calls), [""; 0]);
    calls[2].2["Table"]["ProvisionedThroughput"]["ReadCapacityUnits"] = json!(9);
    assert_eq!(wrong_members(&calls), ["/Table/ProvisionedThroughput/ReadCapacityUnits"]);
    calls.insert(2, ("UpdateTable", json!({"TableName": "r"}), json!({})));
    assert_eq!(wrong_members(&calls), [""; 0]);
}

/// The members are those of record 4.7, and of the failed exports in Cloud Custodian's recordings, which have no
/// `EndTime`.
#[test]
fn a_recorded_failed_export_satisfies_the_relations() {
    let started = json!({"ExportDescription": {
        "ClientToken": "c", "ExportArn": "e", "ExportFormat": "DYNAMODB_JSON", "ExportStatus": "IN_PROGRESS", "ExportTime": 5.5,
        "S3Bucket": "b", "S3SseAlgorithm": "AES256", "StartTime": 5.5, "TableArn": "t", "TableId": "1",
    }});
    let mut failed = started.clone();
    for (member, value) in
        [("ExportStatus", "FAILED"), ("FailureCode", "S3AccessDenied"), ("FailureMessage", "m"), ("S3BucketOwner", "1")]
    {
        failed["ExportDescription"][member] = json!(value);
    }
    let mut calls = [
        ("ExportTableToPointInTime", json!({"TableArn": "t", "S3Bucket": "b"}), started),
        ("DescribeExport", json!({"ExportArn": "e"}), failed),
    ];
    assert_eq!(wrong_members(&calls), [""; 0]);
    calls[1].2["ExportDescription"]["ExportArn"].take();
    assert_eq!(wrong_members(&calls), ["/ExportDescription/ExportArn"]);
}

#[test]
fn a_page_may_be_shorter_than_its_limit_and_not_longer() {
    let page = |limit| wrong_members(&[("ListTables", json!({"Limit": limit}), json!({"TableNames": ["a", "b"]}))]);
    assert_eq!([page(1), page(2), page(3)].concat(), ["/TableNames"]);
}

/// Whether each wrong member of a restore repeats its source. `source` and `copy` replace members of the two
/// descriptions.
fn repeats(source: Value, overrides: Value, copy: Value) -> Vec<bool> {
    let with = |mut object: Value, members: Value| {
        for (name, value) in members.as_object().unwrap() {
            object[name] = value.clone();
        }
        object
    };
    let table = json!({ "TableName": "t", "BillingMode": "PAY_PER_REQUEST", "AttributeDefinitions": [],
        "GlobalSecondaryIndexes": [index("a", "ALL"), index("b", "ALL")] });
    let restore = json!({ "SourceTableName": "t", "TargetTableName": "t2" });
    let described = |members| json!({ "TableDescription": with(table.clone(), members) });
    let calls = [
        ("CreateTable", table.clone(), described(source)),
        ("RestoreTableToPointInTime", with(restore, overrides), described(with(copy, json!({ "TableName": "t2" })))),
    ];
    let wrong = breaches(&calls).into_iter().filter(|it| it.got.is_some());
    wrong.map(|it| it.repeats.is_some()).collect()
}

fn index(name: &str, projection: &str) -> Value {
    json!({ "IndexName": name, "Projection": { "ProjectionType": projection } })
}

#[test]
fn a_copy_repeats_only_the_same_wrong_value_in_the_same_place() {
    let indexes = |list: [(&str, &str); 2]| json!({ "GlobalSecondaryIndexes": list.map(|(name, it)| index(name, it)) });
    for (copy, expected) in [
        ([("b", "ALL"), ("a", "KEYS_ONLY")], &[true][..]),
        ([("b", "KEYS_ONLY"), ("a", "ALL")], &[false]),
        ([("a", "INCLUDE"), ("b", "ALL")], &[false]),
        ([("a", "ALL"), ("b", "ALL")], &[]),
    ] {
        let source = indexes([("a", "KEYS_ONLY"), ("b", "ALL")]);
        assert_eq!(repeats(source, json!({}), indexes(copy)), expected, "{copy:?}");
    }
    // A restore that ignores an override shows what its source rightly shows.
    let mode = json!({ "BillingModeSummary": { "BillingMode": "PAY_PER_REQUEST" } });
    let overrides = json!({ "BillingModeOverride": "PROVISIONED" });
    assert_eq!(repeats(mode.clone(), overrides, mode), [false]);
}

/// Record 4.8b has the type in the response of the call, and record 4.8 lacks it in DescribeExport.
#[test]
fn only_a_requested_type_of_an_export_has_to_be_repeated() {
    let is_type_wrong = |request: Value, described_type: Value| {
        let mut export = json!({"ExportArn": "e", "ExportType": "FULL_EXPORT"});
        let started = json!({"ExportDescription": export});
        export["ExportType"] = described_type;
        export.as_object_mut().unwrap().retain(|_, it| !it.is_null());
        let wrong = wrong_members(&[
            ("ExportTableToPointInTime", request, started),
            ("DescribeExport", json!({"ExportArn": "e"}), json!({"ExportDescription": export})),
        ]);
        wrong.iter().any(|it| it == "/ExportDescription/ExportType")
    };
    assert!(!is_type_wrong(json!({}), Value::Null));
    assert!(is_type_wrong(json!({}), json!("INCREMENTAL_EXPORT")));
    assert!(is_type_wrong(json!({"ExportType": "FULL_EXPORT"}), Value::Null));
}
