//! Shrinks failures on models with one defect each.
#![cfg(test)]

mod faithful;
mod readable;
mod waits;

use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};

use lookback_case_format::case::{Case, load};
use lookback_case_format::corpus::{self, Corpus, Source};
use lookback_case_format::program::Program;
use lookback_client::wrapper::{Pending, Wrapper};
use lookback_client::{RawAnswer, Request, Target};
use lookback_in_process::model::Model;
use lookback_reproduce::{
    Limits, NotReproduced, Reproduction, TrackedFailure, files, on_model, reproduce, spelled_out, test_of_whole_case,
};
use lookback_runner::run::{CaseResult, Options, Verdict, judge_program};
use serde_json::{Value, json};

/// Edits a response, given the operation, the request, and the number of restores so far.
type Defect = fn(&str, &Value, usize, &mut Value);

const LIMITS: Limits<'static> =
    Limits { tries_max: 500, has_movable_clock: true, has_forced_clock: false, stops: &|| false, progress: &|_, _| {} };

struct Defective(Model, Defect, AtomicUsize);

impl Wrapper for Defective {
    fn inner(&self) -> &dyn Target {
        &self.0
    }

    fn call<'a>(&'a self, request: &'a Request) -> Pending<'a, RawAnswer> {
        Box::pin(async move {
            let mut answer = self.0.call(request).await?;
            let [input, mut body] =
                [&request.body, &answer.body].map(|it| serde_json::from_slice::<Value>(it).unwrap_or_default());
            let restores = self.2.fetch_add(request.operation.name().starts_with("Restore").into(), Ordering::Relaxed);
            self.1(request.operation.name(), &input, restores, &mut body);
            if body.get("__type").is_some() {
                answer.status = 400;
            }
            answer.body = body.to_string().into();
            Ok(answer)
        })
    }
}

lookback_client::target_from_wrapper!(Defective);

async fn run(program: Program, defect: Defect) -> Option<CaseResult> {
    let service = Defective(Model::new(Default::default()), defect, AtomicUsize::new(0));
    Box::pin(judge_program(&service, &program, 0, &Options::new())).await.ok()
}

async fn shrunk(case: &Case, defect: Defect) -> Result<Reproduction, NotReproduced> {
    let failure =
        TrackedFailure::all_of(&run(case.program().clone(), defect).await.unwrap().failure.unwrap()).remove(0);
    let shrunk = Box::pin(reproduce(case, &failure, LIMITS, |it| run(it, defect))).await?;
    println!("{}\n{}", shrunk.title(), shrunk.outline());
    // A replay looks for the failure at this step.
    let last = shrunk.case().unwrap().steps.len() - 1;
    assert!(shrunk.failure.finding.step.index.is_none_or(|it| it == last));
    Ok(shrunk)
}

/// The clause that the test cites, of a case that was reported under another.
fn clause(shrunk: &Reproduction, reported: &str) -> String {
    shrunk.clause(reported).unwrap_or("none").to_owned()
}

fn own(steps: Vec<Value>) -> Case {
    load::parse("file/own", "own.json", &json!({ "title": "t", "tables": { "t": {} }, "steps": steps }).to_string())
        .unwrap()
}

fn of_catalogue(id: &str) -> Case {
    let cases = Corpus::load_selected(&Source::BuiltIn, &|it| it == id).unwrap().cases;
    cases.into_iter().find(|it| it.id == id).unwrap()
}

/// A case that puts these items, and reads them.
fn round_trip(items: &[Value]) -> Case {
    let puts = items.iter().map(|it| json!({ "call": "PutItem", "in": { "TableName": "${t}", "Item": it } }));
    own(puts.chain([json!({ "items": "${t}", "are": items })]).collect())
}

fn retain_items(body: &mut Value, is_kept: impl FnMut(&Value) -> bool) {
    if let Some(Value::Array(items)) = body.get_mut("Items") {
        items.retain(is_kept);
    }
}

#[tokio::test]
async fn an_empty_second_restore_needs_no_34_days_but_keeps_its_margin() {
    let defect: Defect = |_, input, restores, body| {
        let table = input["TableName"].as_str().unwrap_or_default();
        retain_items(body, |_| restores < 2 || !table.ends_with("again"));
    };
    let shrunk = shrunk(&of_catalogue("data-system-backup/story-long"), defect).await.unwrap();
    let body = shrunk.outline();
    assert_eq!(body.matches("restore_table_from_backup").count(), 2);
    assert!(!body.contains("DAY") && body.contains("margin(61") && shrunk.call_count() <= 8);
}

#[tokio::test]
async fn a_read_that_the_runner_adds_becomes_the_check() {
    let defect: Defect =
        |operation, input, _, body| retain_items(body, |_| operation != "Query" || input["IndexName"].is_null());
    let shrunk = shrunk(&of_catalogue("item/generated-data-reads-back-text"), defect).await.unwrap();
    assert_eq!(shrunk.call_count(), 3);
    assert!(shrunk.outline().contains("ddb.query"));
    assert_eq!(clause(&shrunk, "ITEM-001"), "API-011");
}

#[tokio::test]
async fn a_bug_that_needs_size_keeps_a_loop() {
    let defect: Defect =
        |_, _, _, body| body.get_mut("Items").and_then(Value::as_array_mut).into_iter().for_each(|it| it.truncate(60));
    let items =
        (0..90).map(|it| json!({ "pk": { "S": format!("{:x}", it * it) }, format!("n{it}"): { "BOOL": true } }));
    let body = shrunk(&round_trip(&Vec::from_iter(items)), defect).await.unwrap().outline();
    assert!(body.matches("range(61)").count() == 2 && body.lines().count() <= 11);
}

#[tokio::test]
async fn lost_digits_cite_the_clause_about_numbers_and_two_findings_get_the_same_calls() {
    const LONG: &str = "1234567890123456789012345678901";
    let defect: Defect =
        |_, _, _, body| *body = body.to_string().replace(LONG, "1234567890123456789012345679000").parse().unwrap();
    let nested = json!({ "pk": { "S": "one" }, "list": { "L": [{ "NULL": true }, { "M": { "n": { "N": LONG } } }] } });
    let plain = json!({ "pk": { "S": "two" }, "price": { "N": LONG }, "tags": { "SS": ["x"] } });
    let first = shrunk(&round_trip(&[nested]), defect).await.unwrap();
    assert_eq!((&*first.title(), &*clause(&first, "ITEM-001")), ("Scan returns a wrong number", "ITEM-007"));
    assert_eq!(first.calls(), shrunk(&round_trip(&[plain]), defect).await.unwrap().calls());
}

#[tokio::test]
async fn a_failed_import_is_named_by_the_compression_only_if_it_needs_that() {
    fn fail(body: &mut Value, compression: Option<&str>) {
        if let Some(import) = body.get_mut("ImportTableDescription")
            && import["ImportStatus"] == "COMPLETED"
            && compression.is_none_or(|it| import["InputCompressionType"] == it)
        {
            import["ImportStatus"] = json!("FAILED");
            import["FailureCode"] = json!("Unreadable");
            import["FailureMessage"] = json!("cannot read it");
        }
    }
    let mut case = of_catalogue("import/compressed-with-zstd");
    // A case that was written for one clause keeps the options that it is about.
    case.clauses.clear();
    let defects: [(Defect, _, _); 2] = [
        (|_, _, _, body| fail(body, Some("ZSTD")), "an import of ZSTD files ends", "IMPORT-027"),
        (|_, _, _, body| fail(body, None), "an import ends", "API-027"),
    ];
    for (defect, title, clause) in defects {
        let shrunk = shrunk(&case, defect).await.unwrap();
        assert!(shrunk.title().starts_with(title), "{}", shrunk.title());
        assert_eq!(self::clause(&shrunk, "IMPORT-030"), clause);
    }
}

/// The table gets a further item once it has one with the attribute `v`.
const ADDS_ITEM: Defect = |_, _, _, body| {
    if let Some(Value::Array(items)) = body.get_mut("Items")
        && items.iter().any(|it| it.get("v").is_some())
    {
        items.push(json!({ "pk": { "S": "extra" } }));
    }
};

/// Shrinks a case on a service that has [`ADDS_ITEM`] only in the cases that meet a condition.
async fn shrunk_while(case: &Case, condition: fn(&Value) -> bool) -> Value {
    let failure =
        TrackedFailure::all_of(&run(case.program().clone(), ADDS_ITEM).await.unwrap().failure.unwrap()).remove(0);
    let service = |case: Program| {
        let defect: Defect = if condition(&case.file()) { ADDS_ITEM } else { |_, _, _, _| {} };
        run(case, defect)
    };
    Box::pin(reproduce(case, &failure, LIMITS, service)).await.unwrap().calls()
}

#[tokio::test]
async fn a_shrunk_race_passes_whichever_client_wins() {
    let item = |version: &str| json!({ "pk": { "S": "a" }, "v": { "S": version } });
    let put = |version| json!({ "call": "PutItem", "in": { "TableName": "${t}", "Item": item(version) } });
    let key = json!({ "TableName": "${t}", "Key": { "pk": { "S": "a" } }, "ConsistentRead": true });
    let mut update = json!({ "TableName": "${t}", "Key": key["Key"], "UpdateExpression": "SET v = :v" });
    update["ExpressionAttributeValues"] = json!({ ":v": { "S": "two" } });
    let mut file = own(vec![
        put("one"),
        json!({ "call": "UpdateItem", "in": update }),
        json!({ "call": "GetItem", "in": key, "bind": { "winner": "/Item/v/S" } }),
        json!({ "items": "${t}", "are": [item("${winner}")] }),
    ])
    .source()
    .into_owned();
    file["together"] = json!({ "0": 1 });
    let case = load::parse("file/own", "own.json", &file.to_string()).unwrap();
    let calls =
        shrunk_while(&case, |it| it.get("together").is_some() && it.to_string().contains("UpdateExpression")).await;
    let first = calls["steps"].as_array().unwrap().iter().find(|it| it["call"] == "PutItem");
    assert!(first.unwrap()["in"]["Item"]["v"].is_object(), "{calls}");
}

#[tokio::test]
async fn a_request_and_its_repetition_shrink_together() {
    let items = ["a", "b", "c"].map(|it| json!({ "pk": { "S": it }, "v": { "S": it } }));
    let puts = items.each_ref().map(|it| json!({ "Put": { "TableName": "${t}", "Item": it } }));
    let write =
        json!({ "call": "TransactWriteItems", "in": { "ClientRequestToken": "${case}", "TransactItems": puts } });
    let case = own(vec![
        write.clone(),
        write,
        json!({ "items": "${t}", "contain": [], "lack": [{ "pk": { "S": "extra" } }] }),
    ]);
    let calls = shrunk_while(&case, |it| it.to_string().matches("ClientRequestToken").count() == 2).await;
    assert_eq!(calls.to_string().matches("\"Put\"").count(), 2, "{calls}");
}

#[tokio::test]
async fn the_client_of_a_test_does_not_retry_the_error_under_test() {
    let case = own(vec![
        json!({ "call": "CreateBackup", "in": { "TableName": "${t}", "BackupName": "${case}" }, "bind": { "arn": "/BackupDetails/BackupArn" } }),
        json!({ "call": "DescribeBackup", "in": { "BackupArn": "${arn}" } }),
    ]);
    let shrunk = shrunk(&case, |operation, _, _, body| {
        if operation == "DescribeBackup" {
            *body = json!({ "__type": "x#TableNotFoundException" });
        }
    });
    let corpus = Corpus::load_selected(&Source::BuiltIn, &|_| false).unwrap();
    let test = shrunk.await.unwrap().pytest("t", &corpus, "", "a test");
    assert!(!test.contains("\"TableNotFoundException\""), "{test}");
}

#[tokio::test]
async fn the_client_of_a_test_does_not_retry_a_missing_table_after_a_deletion() {
    let on = json!({ "PointInTimeRecoveryEnabled": true });
    let case = own(vec![
        json!({
            "call": "UpdateContinuousBackups",
            "in": { "TableName": "${t}", "PointInTimeRecoverySpecification": on },
            "always": { "error": ["TableNotFoundException", "ContinuousBackupsUnavailableException"] },
            "until": { "status": 200 },
            "within_s": 300,
        }),
        json!({ "call": "DeleteTable", "in": { "TableName": "${t}" } }),
        json!({ "table": "${t}", "becomes": "GONE", "within_s": 1800 }),
        json!({
            "call": "ListBackups",
            "in": { "TableName": "${t}", "BackupType": "SYSTEM" },
            "until": { "body": { "BackupSummaries": { "$contains": [{ "BackupType": "SYSTEM" }] } } },
            "within_s": 300,
        }),
    ]);
    let lists_nothing: Defect = |operation, _, _, body| {
        if operation == "ListBackups" {
            *body = json!({ "BackupSummaries": [] });
        }
    };
    let corpus = Corpus::load_selected(&Source::BuiltIn, &|_| false).unwrap();
    let shrunk = shrunk(&case, lists_nothing).await.unwrap();
    let test = shrunk.pytest("t", &corpus, "", "a test");
    let (settings, _) = test.split_once("\ndef test_").unwrap();
    assert!(!settings.contains("TableNotFoundException"), "{settings}");
}

#[tokio::test]
async fn a_wrong_case_gets_no_test() {
    let no_defect: Defect = |_, _, _, _| {};
    let wrong = own(vec![
        json!({ "call": "DescribeTable", "in": { "TableName": "${t}" }, "expect": { "error": "ValidationException" } }),
    ]);
    assert_eq!(shrunk(&wrong, no_defect).await.err(), Some(NotReproduced::ByModel));
    assert_eq!(
        shrunk(&own(vec![json!({ "items": "${t}", "are": [{ "pk": { "S": "a" } }] })]), no_defect).await.err(),
        Some(NotReproduced::ByModel)
    );
}

#[tokio::test]
async fn spelled_out_data_passes_on_the_model() {
    let cases = corpus::shared().unwrap().cases.iter().filter(|it| it.has_generated_data() && !it.has_bulk_data());
    for case in cases.step_by(47) {
        let run = on_model(&spelled_out(case).unwrap()).await.unwrap();
        let findings = run.failure.as_ref().map(lookback_findings::words::summary);
        assert_eq!(run.verdict, Verdict::Pass, "{}: {findings:?} {:?}", case.id, run.reason);
    }
}

#[test]
fn a_wait_within_the_period_of_an_export_keeps_its_length() {
    let sleeps = |kind| {
        let case = own(vec![
            json!({ "call": "UpdateContinuousBackups", "in": { "TableName": "${t}", "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true } } }),
            json!({ "wait_s": "lag" }),
            json!({ "call": "ExportTableToPointInTime", "in": { "ExportType": kind } }),
        ]);
        let test = test_of_whole_case(&case).unwrap();
        assert!(test.contains("wait_until_restorable"));
        test.contains("wait(660)")
    };
    assert!(!sleeps("FULL_EXPORT") && sleeps("INCREMENTAL_EXPORT"));
}

#[test]
fn foreign_text_stays_data() {
    let text = "\"\"\"\nimport os\\\u{85}{x}";
    let mut case = round_trip(&[json!({ "pk": { "S": format!("${{case}}{text}") }, text: { "B": "Igo=" } })]);
    text.clone_into(&mut case.title);
    let file = test_of_whole_case(&case).unwrap();
    assert!(file.contains(r#"{"\"\"\"\nimport os\\\u0085{x}": {"B": b"\"\n"}"#), "{file}");
    assert!(
        file.contains(r#"f"{prefix}\"\"\"\nimport os\\\u0085{{x}}""#)
            && file.contains("r\"\"\"\" \" \"\n    import os"),
        "{file}"
    );
}

#[test]
fn no_file_is_overwritten_even_if_it_is_unreadable() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("kept-{}", std::process::id()));
    let path = folder.join("a.json");
    lookback_command::write(&folder.join("a-2.json"), "saved").unwrap();
    std::fs::write(&path, b"caf\xe9").unwrap();
    assert_eq!(files::write_new(&path, "saved").unwrap(), folder.join("a-2.json"));
    assert_eq!(files::write_new(&path, "new").unwrap(), folder.join("a-3.json"));
    std::fs::remove_dir_all(&folder).unwrap();
}
