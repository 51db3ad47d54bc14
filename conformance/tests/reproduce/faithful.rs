//! A shrunk case shows the defect that was reported, reliably, under a fitting name and clause.

use lookback_reproduce::ShrinkEnding;
use lookback_reproduce::files::Folder;

use super::*;

fn items(keys: &[&str]) -> Vec<Value> {
    Vec::from_iter(keys.iter().map(|it| json!({ "pk": { "S": it }, "v": { "N": "7" } })))
}

const LOSES_ZEBRA: Defect = |_, _, _, body| retain_items(body, |it| it["pk"]["S"] != "zebra");
const LOSES_ONLY_ITEM: Defect = |_, _, _, body| {
    let is_alone = body.get("Count").is_some_and(|it| it == 1);
    retain_items(body, |_| !is_alone);
};

async fn failure(case: &Case, defect: Defect) -> TrackedFailure {
    let findings = run(case.program().clone(), defect).await.unwrap().failure.unwrap();
    TrackedFailure::all_of(&findings).remove(0)
}

async fn fails(shrunk: &Reproduction, defect: Defect) -> bool {
    run(shrunk.case().unwrap().program().clone(), defect).await.unwrap().verdict == Verdict::Fail
}

#[tokio::test]
async fn beside_a_second_defect_the_reported_item_is_followed_and_the_other_is_kept() {
    let both: Defect = |operation, input, restores, body| {
        if operation == "Scan" {
            LOSES_ONLY_ITEM(operation, input, restores, body);
            LOSES_ZEBRA(operation, input, restores, body);
        }
    };
    let case = round_trip(&items(&["ant", "bee", "zebra", "cat"]));
    let beside = shrunk(&case, both).await.unwrap();
    assert!(fails(&beside, LOSES_ZEBRA).await && !fails(&beside, LOSES_ONLY_ITEM).await);
    let [other] = &beside.others[..] else { panic!("{:?}", beside.others) };
    assert!(fails(other, LOSES_ONLY_ITEM).await && !fails(other, LOSES_ZEBRA).await);

    let alone = shrunk(&case, LOSES_ZEBRA).await.unwrap();
    assert_eq!((alone.call_count(), alone.others.len(), alone.runs), (3, 0, 1));
    assert_ne!(alone.defect(), other.defect());
}

#[tokio::test]
async fn the_reported_attribute_is_followed() {
    let drops_both: Defect = |_, _, _, body| {
        for item in body.get_mut("Items").and_then(Value::as_array_mut).into_iter().flatten() {
            item.as_object_mut().unwrap().retain(|_, it| it.get("BOOL").or(it.get("NULL")).is_none());
        }
    };
    for [first, second] in [["BOOL", "NULL"], ["NULL", "BOOL"]] {
        let item = json!({ "pk": { "S": "a" }, "x": { first: true }, "y": { second: true } });
        let calls = shrunk(&round_trip(&[item]), drops_both).await.unwrap().calls().to_string();
        assert!(calls.contains(first) && !calls.contains(second), "{calls}");
    }
}

#[tokio::test]
async fn a_rare_bug_gets_a_test_that_repeats_often_enough() {
    let case = round_trip(&items(&["ant", "zebra", "cat"]));
    let failure = failure(&case, LOSES_ZEBRA).await;
    // With the first, the search is lucky at once.
    for offset in [0, 3] {
        let runs = AtomicUsize::new(offset);
        let service = |case| match runs.fetch_add(1, Ordering::Relaxed) % 10 {
            0 => run(case, LOSES_ZEBRA),
            _ => run(case, |_, _, _, _| {}),
        };
        let limits = Limits { tries_max: 1500, ..LIMITS };
        let shrunk = Box::pin(reproduce(&case, &failure, limits, service)).await.unwrap();
        assert_eq!((shrunk.call_count(), shrunk.runs, shrunk.deserves_test()), (3, 100, true));
    }
}

#[tokio::test]
async fn a_call_that_only_meets_what_a_restore_has_lost_is_not_blamed() {
    let loses_all: Defect = |operation, input, _, body| {
        if input["TableName"].as_str().is_some_and(|it| !it.ends_with("-t") && !it.ends_with("table")) {
            retain_items(body, |_| false);
            if operation == "DeleteItem" && input.get("ConditionExpression").is_some() {
                *body = json!({ "__type": "x#ConditionalCheckFailedException" });
            }
        }
    };
    let key = json!({ "pk": { "S": "a" } });
    let case = own(vec![
        json!({ "call": "PutItem", "in": { "TableName": "${t}", "Item": key } }),
        json!({ "wait_s": 61 }),
        json!({ "call": "CreateBackup", "in": { "TableName": "${t}", "BackupName": "${case}" }, "bind": { "arn": "/BackupDetails/BackupArn" } }),
        json!({ "call": "DescribeBackup", "in": { "BackupArn": "${arn}" }, "until": { "body": { "BackupDescription": { "BackupDetails": { "BackupStatus": "AVAILABLE" } } } }, "within_s": 3600 }),
        json!({ "call": "RestoreTableFromBackup", "in": { "BackupArn": "${arn}", "TargetTableName": "${case}-copy" } }),
        json!({ "table": "${case}-copy", "becomes": "ACTIVE", "within_s": 7200 }),
        json!({ "call": "DeleteItem", "in": { "TableName": "${case}-copy", "Key": key, "ConditionExpression": "attribute_exists(pk)" } }),
    ]);
    let shrunk = shrunk(&case, loses_all).await.unwrap();
    assert_eq!(shrunk.title(), "the restore of a backup lacks an item");
    assert_eq!(clause(&shrunk, "ITEM-014"), "CONSISTENCY-001");
}

#[tokio::test]
async fn a_clause_about_another_operation_is_not_cited() {
    let defect: Defect = |operation, _, _, body| {
        if operation == "DeleteTable" {
            *body = json!({ "TableDescription": {} });
        }
    };
    for (field, cited) in [("TableStatus", "API-013"), ("TableId", "TABLE-018")] {
        let expect = json!({ "body": { "TableDescription": { field: { "$any": true } } } });
        let case = own(vec![json!({ "call": "DeleteTable", "in": { "TableName": "${t}" }, "expect": expect })]);
        assert_eq!(clause(&shrunk(&case, defect).await.unwrap(), "LIST-BACKUPS-007"), cited);
    }
}

#[tokio::test]
async fn a_case_that_was_stopped_gets_no_test_and_one_without_tries_does() {
    let case = round_trip(&items(&["ant", "zebra"]));
    let failure = failure(&case, LOSES_ZEBRA).await;
    let runs = AtomicUsize::new(0);
    let service = |case| {
        runs.fetch_add(1, Ordering::Relaxed);
        run(case, LOSES_ZEBRA)
    };
    let stops = &|| runs.load(Ordering::Relaxed) > 4;
    for (limits, ending) in [
        (Limits { stops, ..LIMITS }, ShrinkEnding::Stopped),
        (Limits { tries_max: 0, ..LIMITS }, ShrinkEnding::AsFound),
    ] {
        let shrunk = Box::pin(reproduce(&case, &failure, limits, service)).await.unwrap();
        assert_eq!((shrunk.ending, shrunk.deserves_test(), shrunk.runs), (ending, ending == ShrinkEnding::AsFound, 1));
    }
}

#[tokio::test]
async fn a_file_and_its_function_have_one_unique_name() {
    let corpus = Corpus::load_selected(&Source::BuiltIn, &|_| false).unwrap();
    let (path, case) = (tempfile::tempdir().unwrap(), round_trip(&items(&["zebra"])));
    let (tests, traces) = (Folder::of_tests(path.path().into()), Folder::of_traces(path.path().into()));
    for (folder, defect, name) in [
        (&tests, LOSES_ZEBRA, "test_scan_lacks_item"),
        (&tests, LOSES_ONLY_ITEM, "test_scan_lacks_item_2"),
        (&tests, LOSES_ZEBRA, "test_scan_lacks_item"),
        (&traces, LOSES_ZEBRA, "trace_scan_lacks_item"),
    ] {
        let shrunk = shrunk(&case, defect).await.unwrap();
        let (file, text) = folder.add_test(&shrunk, |it| shrunk.pytest(it, &corpus, "", "a test")).unwrap();
        assert_eq!(file, path.path().join(format!("{name}.py")));
        assert!(text.contains(&format!("def {}(", name.replace("trace", "test"))), "{text}");
    }
}

#[tokio::test]
async fn an_edit_that_makes_a_race_rare_is_not_kept() {
    let key = json!({ "pk": { "S": "a" } });
    let input = json!({ "TableName": "${t}", "Key": key, "UpdateExpression": "ADD v :v", "ExpressionAttributeValues": { ":v": { "N": "1" } } });
    let add = json!({ "call": "UpdateItem", "in": input });
    let mut slow = add.clone();
    slow["in"]["ReturnValues"] = json!("ALL_NEW");
    let sum = json!({ "items": "${t}", "are": [{ "pk": { "S": "a" }, "v": { "N": "2" } }] });
    let mut file = own(vec![add, slow, sum]).source().into_owned();
    file["together"] = json!({ "0": 1 });
    let case = load::parse("file/own", "own.json", &file.to_string()).unwrap();
    let failure = failure(&case, ADDS_ITEM).await;
    // Without the option, a case loses the race in one run of five, beginning with its first.
    let earlier = std::sync::Mutex::new(Vec::new());
    let service = |case: Program| {
        let (file, mut earlier) = (case.file().to_string(), earlier.lock().unwrap());
        let run_count = earlier.iter().filter(|it| **it == file).count();
        let is_lost = file.contains("together") && (file.contains("ALL_NEW") || run_count.is_multiple_of(5));
        earlier.push(file);
        let defect: Defect = if is_lost { ADDS_ITEM } else { |_, _, _, _| {} };
        run(case, defect)
    };
    let shrunk = Box::pin(reproduce(&case, &failure, LIMITS, service)).await.unwrap();
    let calls = shrunk.calls().to_string();
    assert!(calls.contains("ALL_NEW"), "{calls}");
}

#[tokio::test]
async fn a_race_repeats_and_keeps_only_writes_whose_order_does_not_matter() {
    let key = json!({ "pk": { "S": "a" } });
    let input = json!({ "TableName": "${t}", "Key": key, "UpdateExpression": "ADD v :v", "ExpressionAttributeValues": { ":v": { "N": "1" } } });
    let add = json!({ "call": "UpdateItem", "in": input });
    let sum = json!({ "items": "${t}", "are": [{ "pk": { "S": "a" }, "v": { "N": "2" } }] });
    let mut file = own(vec![add.clone(), add, sum]).source().into_owned();
    file["together"] = json!({ "0": 1 });
    let case = load::parse("file/own", "own.json", &file.to_string()).unwrap();
    let failure = failure(&case, ADDS_ITEM).await;
    let service = |case: Program| match case.file().get("together").filter(|_| case.file().to_string().contains("ADD"))
    {
        Some(_) => run(case, |_, _, _, body| {
            let items = body.get_mut("Items").and_then(Value::as_array_mut);
            items.into_iter().for_each(|it| it.push(json!({ "pk": { "S": "extra" } })));
        }),
        None => run(case, |_, _, _, _| {}),
    };
    let shrunk = Box::pin(reproduce(&case, &failure, LIMITS, service)).await.unwrap();
    let mut reversed = shrunk.case_file(None, "a test");
    let steps = reversed["steps"].as_array_mut().unwrap();
    let count = steps.len();
    steps.swap(count - 3, count - 2);
    let reversed = load::parse("file/own", "own.json", &reversed.to_string()).unwrap();
    assert_eq!((on_model(&reversed).await.unwrap().verdict, shrunk.runs), (Verdict::Pass, 20));
}

#[tokio::test]
async fn a_field_that_two_responses_lack_is_one_defect_and_another_field_another() {
    let defect: Defect = |_, _, _, body| {
        for table in body.as_object_mut().into_iter().flat_map(|it| it.values_mut()).filter_map(Value::as_object_mut) {
            table.retain(|name, _| name != "ItemCount" && name != "TableSizeBytes");
        }
    };
    let lacking = async |call: &str, description: &str, field: &str| {
        let input = json!({ "TableName": "${case}-u", "BillingMode": "PAY_PER_REQUEST",
            "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }], "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }] });
        let mut steps = vec![json!({ "call": "CreateTable", "in": input })];
        if call == "DescribeTable" {
            steps.push(json!({ "table": "${case}-u", "becomes": "ACTIVE", "within_s": 300 }));
            steps.push(json!({ "call": call, "in": { "TableName": "${case}-u" } }));
        }
        steps.last_mut().unwrap()["expect"] = json!({ "body": { description: { field: 0 } } });
        shrunk(&own(steps), defect).await.unwrap()
    };
    let created = lacking("CreateTable", "TableDescription", "ItemCount").await;
    assert_eq!(created.name(), "create_table_returns_no_item_count");
    assert_eq!(created.defect(), lacking("DescribeTable", "Table", "ItemCount").await.defect());
    assert_ne!(created.defect(), lacking("DescribeTable", "Table", "TableSizeBytes").await.defect());
}
