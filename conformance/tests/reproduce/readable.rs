//! A written test names what its defect needs, has nothing else, and is too strict for a fix that only reports success.

use super::*;

fn reject(body: &mut Value) {
    *body = json!({ "__type": "x#ValidationException", "message": "no" });
}

fn text(shrunk: &Reproduction, reported: &str) -> String {
    let corpus = Corpus::load_selected(&Source::BuiltIn, &|_| false).unwrap();
    shrunk.pytest(&shrunk.name(), &corpus, &clause(shrunk, reported), "a test")
}

#[tokio::test]
async fn a_rejected_write_is_named_by_its_value_and_read_back() {
    let item = json!({ "pk": { "S": "one" }, "text": { "S": "say \"so\"" }, "n": { "N": "12" } });
    let case = round_trip(&[item]);
    let shrunk = shrunk(&case, |_, input, _, body| {
        if input["Item"].to_string().contains("\\\"") {
            reject(body);
        }
    });
    let shrunk = shrunk.await.unwrap();
    assert_eq!(shrunk.name(), "put_item_rejects_valid_request_with_quote_in_string");
    assert!(shrunk.outline().lines().last().unwrap().contains("assert scan(ddb, table) == [{"));
}

#[tokio::test]
async fn an_insert_keeps_only_its_key() {
    let values = json!([{ "S": "one" }, { "N": "12" }, { "BOOL": true }]);
    let insert = json!({ "Statement": "INSERT INTO \"${t}\" VALUE {'pk': ?, 'v': ?, 'x': ?}", "Parameters": values });
    let case = own(vec![json!({ "call": "ExecuteStatement", "in": insert })]);
    let shrunk = shrunk(&case, |operation, _, _, body| {
        if operation == "ExecuteStatement" {
            reject(body);
        }
    });
    let body = shrunk.await.unwrap().outline();
    assert!(body.contains("{{'pk': ?}}") && body.ends_with("== [{\"pk\": {\"S\": \"a\"}}]\n"));
}

#[tokio::test]
async fn a_table_keeps_only_the_key_and_the_settings_that_the_defect_needs() {
    let key = |name, kind| json!({ "AttributeName": name, "KeyType": kind });
    let attributes = ["pk", "sk", "g"].map(|it| json!({ "AttributeName": it, "AttributeType": "S" }));
    let units = json!({ "ReadCapacityUnits": 5, "WriteCapacityUnits": 5 });
    let index = json!({ "IndexName": "index", "KeySchema": [key("g", "HASH")], "Projection": { "ProjectionType": "ALL" }, "ProvisionedThroughput": units });
    let table = "${case}-u";
    let case = own(vec![
        json!({ "call": "CreateTable", "in": { "TableName": table, "KeySchema": [key("pk", "HASH"), key("sk", "RANGE")],
            "AttributeDefinitions": attributes[..2], "ProvisionedThroughput": units } }),
        json!({ "table": table, "becomes": "ACTIVE", "within_s": 300 }),
        json!({ "call": "UpdateTable", "in": { "TableName": table, "AttributeDefinitions": attributes, "GlobalSecondaryIndexUpdates": [{ "Create": index }] } }),
    ]);
    let shrunk = shrunk(&case, |operation, _, _, body| {
        if operation == "UpdateTable" {
            reject(body);
        }
    });
    let body = shrunk.await.unwrap().outline();
    assert!(!body.contains("\"sk\"") && !body.contains("Throughput"));
}

#[tokio::test]
async fn a_failed_import_fails_its_test_at_the_status() {
    let mut case = of_catalogue("import/compressed-with-zstd");
    case.clauses.clear();
    let shrunk = shrunk(&case, |_, _, _, body| {
        if let Some(status) = body.pointer_mut("/ImportTableDescription/ImportStatus")
            && status == "COMPLETED"
        {
            *status = json!("FAILED");
        }
    });
    let body = shrunk.await.unwrap().outline();
    assert!(body.contains("== \"COMPLETED\"") && !body.contains("FAILED") && !body.contains("ClientToken"));
}

/// An incremental export of one new item.
fn period() -> Case {
    let (item, on) = (json!({ "pk": { "S": "a" } }), json!({ "PointInTimeRecoveryEnabled": true }));
    let period = json!({ "ExportFromTime": "${from}", "ExportToTime": "${to}" });
    let input = json!({ "TableArn": "${t.arn}", "S3Bucket": "${files}", "ExportType": "INCREMENTAL_EXPORT", "IncrementalExportSpecification": period });
    let file = json!({ "title": "t", "tables": { "t": {} }, "buckets": ["files"], "steps": [
        { "call": "UpdateContinuousBackups", "in": { "TableName": "${t}", "PointInTimeRecoverySpecification": on } },
        { "wait_s": 61 },
        { "let": { "from": "${now}" } },
        { "wait_s": 61 },
        { "call": "PutItem", "in": { "TableName": "${t}", "Item": item } },
        { "wait_s": 900 },
        { "let": { "to": "${now}" } },
        { "wait_s": "lag" },
        { "call": "ExportTableToPointInTime", "in": input, "bind": { "arn": "/ExportDescription/ExportArn" } },
        { "export": "${arn}", "changes": [{ "keys": item, "new": item }] },
    ] });
    load::parse("file/own", "own.json", &file.to_string()).unwrap()
}

/// Shrinks [`period`] on a service that makes full exports in place of incremental ones, if their period is long
/// enough.
async fn shrunk_period(period_s_min: f64) -> String {
    let service = |program: Program| {
        let mut file = program.file();
        file["title"] = json!("t");
        let steps = file["steps"].as_array_mut().unwrap();
        let waits_s: f64 = steps.iter().filter_map(|it| it["wait_s"].as_f64()).sum();
        for input in steps.iter_mut().filter_map(|it| it.get_mut("in")?.as_object_mut()) {
            input.retain(|name, _| {
                waits_s < period_s_min || !["ExportType", "IncrementalExportSpecification"].contains(&&**name)
            });
        }
        run(load::parse("file/own", "own.json", &file.to_string()).unwrap().program().clone(), |_, _, _, _| {})
    };
    let findings = service(period().program().clone()).await.unwrap().failure.unwrap();
    let failure = TrackedFailure::all_of(&findings).remove(0);
    let shrunk = Box::pin(reproduce(&period(), &failure, LIMITS, service)).await;
    text(&shrunk.unwrap(), "CONSISTENCY-007")
}

#[tokio::test]
async fn an_incremental_export_gets_a_short_period_if_the_service_accepts_that() {
    let [lenient, strict] = [shrunk_period(0.0).await, shrunk_period(900.0).await];
    let skips = "\"\"\"\n    if not has_full_waits():";
    assert!(lenient.contains("= export_period(") && !lenient.contains(skips), "{lenient}");
    assert!(!strict.contains("export_period") && strict.contains(skips), "{strict}");
}

#[tokio::test]
async fn a_test_that_would_always_be_skipped_is_not_written() {
    let case = of_catalogue("pitr-cfg/earliest-is-35-days-ago-by-default");
    let stays: Defect = |_, _, _, body| {
        let earliest = "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/EarliestRestorableDateTime";
        body.pointer_mut(earliest).into_iter().for_each(|it| *it = json!(1));
    };
    let findings = run(case.program().clone(), stays).await.unwrap().failure.unwrap();
    let mut failures = TrackedFailure::all_of(&findings).into_iter();
    let failure = failures.find(|it| it.finding.step.index == Some(6)).unwrap();
    for has_forced_clock in [false, true] {
        let limits = Limits { has_forced_clock, ..LIMITS };
        let shrunk = Box::pin(reproduce(&case, &failure, limits, |it| run(it, stays))).await.unwrap();
        assert_eq!(shrunk.title(), "DescribeContinuousBackups returns a wrong EarliestRestorableDateTime");
        assert_eq!(shrunk.deserves_test(), !has_forced_clock);
    }
}

#[tokio::test]
async fn a_filter_that_a_response_lacks_has_to_leave_out_an_item() {
    let case = of_catalogue("data-export/story-filter");
    let shrunk = shrunk(&case, |_, _, _, body| {
        if let Some(Value::Object(export)) = body.get_mut("ExportDescription") {
            export.remove("FilterSpecification");
        }
    });
    let test = text(&shrunk.await.unwrap(), "EXPORT-FULL-023");
    assert!(test.contains("ddb.put_item(") && test.contains("in export_lines(s3, export)] == []"), "{test}");
}
