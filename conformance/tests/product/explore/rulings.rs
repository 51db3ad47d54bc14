//! A difference fails a run unless its row of `corpus/api/fields.txt` allows it or has weak evidence, and its test
//! cites the rule of that row.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use lookback_case_format::corpus::Source;
use lookback_client::Target;
use lookback_differential_items::ServicePair;
use lookback_differential_items::known::Matchers;
use lookback_explore::judge::exploration::Exploration;
use lookback_explore::judge::recovery::RecoverySummary;
use lookback_explore::report::{ItemReport, ItemRunInfo};
use lookback_explore::run::{Explorer, TargetFactory};
use lookback_explore::save;
use lookback_explore::search::items::explore;
use lookback_explore::settings::{CampaignControl, ItemSettings, Settings as ExploreSettings};
use lookback_in_process::model::Model;
use lookback_reference::{Answer, Buckets, Service, Settings};
use lookback_stored_files::expectations::FailingCauses;
use lookback_traffic::program::{Body, Program, ProgramStep, Programs, Reading};
use serde_json::{Value, json};

use crate::hooks::modified_backend::{Call, ModifiedBackend, response};

type Behaviour = fn(Call<'_>) -> Answer;

const PLAN_STEPS: u64 = 1_500;

fn service(behaviour: Behaviour) -> TargetFactory {
    Arc::new(move || -> Arc<dyn Target> {
        let service = Service::new(Settings::default()).with_buckets(Buckets::Served);
        Arc::new(Model::with(Box::new(ModifiedBackend::new(service, behaviour))))
    })
}

fn pair(behaviour: Behaviour) -> ServicePair {
    let gate = FailingCauses { needs_evidence: true, ..FailingCauses::default() };
    ServicePair {
        target: service(behaviour),
        reference: service(|call| call.forward()),
        permitted: Arc::default(),
        matchers: Arc::new(Matchers::default().with_gate(gate)),
        prefix: "lb-test".to_owned(),
        tears_down: false,
        has_unmoved_timers: false,
    }
}

fn plan() -> ItemSettings {
    ItemSettings { seed: 35_731, steps: PLAN_STEPS, jobs: 1, keeps_going: true, programs: Programs::default() }
}

async fn run(pair: &ServicePair) -> Exploration {
    let info = ItemRunInfo {
        target: "service",
        against: "model",
        seed: plan().seed,
        took_s: 1.0,
        command: "lookback explore",
    };
    let campaign = explore(pair, &plan(), &CampaignControl::default()).await;
    Exploration::new(ItemReport::new(info, campaign), RecoverySummary::default())
}

/// Forwards a call, and edits the body of its error.
fn with_edited_error(call: Call<'_>, edit: fn(&mut Value)) -> Answer {
    let answer = call.forward();
    if answer.status == 200 {
        return answer;
    }
    let mut body: Value = serde_json::from_slice(&answer.body).unwrap();
    edit(&mut body);
    response(answer.status, &body)
}

fn reword_cancellation(body: &mut Value) {
    if body["CancellationReasons"].is_array() {
        body["Message"] = "The transaction was cancelled".into();
    }
}

#[tokio::test]
async fn another_wording_is_excused_with_its_reason() {
    let run = run(&pair(|call| with_edited_error(call, reword_cancellation))).await;
    assert_eq!(run.items.unjudged().count(), 0);
    let reason = "The wording of a message varies by region and release.";
    let json: Value = run.json().parse().unwrap();
    assert_eq!(json["excused"][0]["reason"], reason);
    let text = run.text(&Default::default());
    assert!(text.contains("in Transact") && text.contains(reason), "{text}");
}

#[tokio::test]
async fn another_wording_does_not_hide_the_rest_of_an_error() {
    let run = run(&pair(|call| {
        with_edited_error(call, |body| {
            reword_cancellation(body);
            body.as_object_mut().unwrap().remove("CancellationReasons");
        })
    }))
    .await;
    assert!(run.items.unjudged().any(|it| it.cause.at == "/CancellationReasons"));
}

#[tokio::test]
async fn a_scan_that_ignores_its_segments_gets_a_test() {
    let pair = pair(|mut call| {
        if call.input["TotalSegments"].as_u64() > call.input["Segment"].as_u64() && call.input["Segment"].is_u64() {
            call.input["Segment"] = 0.into();
            call.input["TotalSegments"] = 1.into();
            return call.forward_input();
        }
        call.forward()
    });
    let run = run(&pair).await;
    let folder = tempfile::tempdir().unwrap();
    let mut options = save::SaveOptions::default();
    options.folder = Some(folder.path().to_owned());
    options.tries_max = 300;
    let saver = save::Saver::new(&options, &Source::BuiltIn, &run);
    let explorer = Explorer::new(pair.target.clone(), Default::default());
    let is_stopped = AtomicBool::new(false);
    saver.save(&explorer, &pair, &plan(), &is_stopped, |_| {}).await.unwrap();

    let files = Vec::from_iter(std::fs::read_dir(folder.path()).unwrap().map(|it| it.unwrap().path()));
    assert!(files.iter().all(|it| it.is_file()), "{files:?}");
    let test = files.iter().find(|it| it.file_name().unwrap().to_string_lossy().starts_with("test_"));
    let text = std::fs::read_to_string(test.unwrap()).unwrap();
    assert!(text.contains("ITEM-021") && text.contains("TotalSegments"), "{text}");
}

fn probe_settings() -> ExploreSettings {
    let mut settings = ExploreSettings::default();
    // The probes run before any random program.
    settings.steps = 1;
    settings.keeps_going = true;
    settings.has_small_data = true;
    settings
}

async fn probed(behaviour: Behaviour) -> RecoverySummary {
    probed_with(behaviour, probe_settings()).await
}

async fn probed_with(behaviour: Behaviour, settings: ExploreSettings) -> RecoverySummary {
    let mut summary = RecoverySummary::default();
    Explorer::new(service(behaviour), settings).explore(&mut summary).await;
    summary
}

/// Rejects the exports whose filter has this field.
fn rejecting_filters_with(field: &str, call: Call<'_>) -> Answer {
    if call.input["FilterSpecification"][field].is_null() {
        return call.forward();
    }
    let error = json!({ "__type": "com.amazon.coral.validate#ValidationException", "message": "Invalid filter" });
    response(400, &error)
}

#[tokio::test]
async fn a_service_that_rejects_one_filter_of_an_export_fails() {
    let summary = probed(|call| rejecting_filters_with("KeyConditionExpression", call)).await;
    assert!(summary.left_out.is_empty() && !summary.findings.is_empty(), "{summary}");
}

#[tokio::test]
async fn a_service_that_rejects_even_the_simplest_filter_lacks_filters() {
    let summary = probed(|call| rejecting_filters_with("FilterExpression", call)).await;
    assert!(summary.left_out.contains_key("filtered exports"), "{summary}");
    assert!(summary.findings.is_empty(), "{summary}");
}

fn refused(error: &str) -> Answer {
    response(400, &json!({ "__type": format!("x#{error}"), "message": "Not now" }))
}

#[tokio::test]
async fn a_change_that_is_refused_for_ever_fails() {
    let operations = ["UpdateTable", "UpdateTimeToLive", "TagResource", "UntagResource"];
    let run = run(&pair(|call| match call.operation {
        "UpdateTable" | "TagResource" => refused("LimitExceededException"),
        "UpdateTimeToLive" | "UntagResource" => refused("ResourceInUseException"),
        _ => call.forward(),
    }))
    .await;
    for operation in operations {
        let mut causes = run.items.unjudged();
        assert!(causes.any(|it| it.cause.operation == operation.into()), "{operation}");
    }
}

/// Forwards a call, and edits the body of its response if that is a success.
fn with_edited_success(call: Call<'_>, edit: fn(&mut Value)) -> Answer {
    let answer = call.forward();
    let (200, Ok(mut body)) = (answer.status, serde_json::from_slice(&answer.body)) else {
        return answer;
    };
    edit(&mut body);
    response(200, &body)
}

/// The causes that fail a program which raises the capacity of its table from 5 to 8.
async fn causes_of_update(behaviour: Behaviour) -> Vec<String> {
    let capacity = |units: u8| json!({ "ReadCapacityUnits": units, "WriteCapacityUnits": units });
    let table = json!({
        "TableName": "${t}",
        "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
        "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
        "ProvisionedThroughput": capacity(5),
    });
    let update = ProgramStep {
        gap_s: 0,
        operation: "UpdateTable".to_owned(),
        body: Body::Json(json!({ "TableName": "${t}", "ProvisionedThroughput": capacity(8) })),
        reading: Reading::Whole,
    };
    let program = Program { tables: vec![table], steps: vec![update] };
    let pair = pair(behaviour);
    let result = pair.run(&program, "update").await;
    assert_eq!(result.steps, 2);
    let failing = result.differences.iter().filter(|it| pair.known(it).is_none());
    failing.map(|it| it.cause.to_string()).collect()
}

fn showing_units<const UNITS: u8>(call: Call<'_>) -> Answer {
    if call.operation != "UpdateTable" {
        return call.forward();
    }
    with_edited_success(call, |body| {
        body["TableDescription"]["ProvisionedThroughput"]["ReadCapacityUnits"] = UNITS.into();
    })
}

#[tokio::test]
async fn an_update_shows_the_capacity_before_or_after_it_and_no_other() {
    assert_eq!(causes_of_update(showing_units::<5>).await, [""; 0]);
    assert_eq!(causes_of_update(showing_units::<8>).await, [""; 0]);
    let place = "UpdateTable at /TableDescription/ProvisionedThroughput/ReadCapacityUnits";
    assert_eq!(causes_of_update(showing_units::<6>).await, [format!("{place}: expected a number, got a number")]);
}

#[tokio::test]
async fn a_change_may_be_refused_for_a_while() {
    static CALL_COUNT: AtomicUsize = AtomicUsize::new(0);
    let causes = causes_of_update(|call| match call.operation {
        "UpdateTable" if CALL_COUNT.fetch_add(1, Ordering::Relaxed) < 3 => refused("ResourceInUseException"),
        _ => call.forward(),
    });
    assert_eq!(causes.await, [""; 0]);
    assert_eq!(CALL_COUNT.load(Ordering::Relaxed), 4);
}

/// The causes that fail a Scan with a projection, of a table whose index `by-name` has only the keys. `None` if it is
/// not judged.
async fn causes_of_scan(index: &str, behaviour: Behaviour) -> Option<Vec<String>> {
    let key = json!([{ "AttributeName": "pk", "KeyType": "HASH" }]);
    let projection = json!({ "ProjectionType": "KEYS_ONLY" });
    let table = json!({
        "TableName": "${t}",
        "BillingMode": "PAY_PER_REQUEST",
        "KeySchema": key,
        "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
        "GlobalSecondaryIndexes": [{ "IndexName": "by-name", "KeySchema": key, "Projection": projection }],
    });
    let input = json!({ "TableName": "${t}", "IndexName": index, "ProjectionExpression": "a" });
    let scan = ProgramStep { gap_s: 0, operation: "Scan".to_owned(), body: Body::Json(input), reading: Reading::Whole };
    let program = Program { tables: vec![table], steps: vec![scan] };
    let pair = pair(behaviour);
    let result = pair.run(&program, "scan").await;
    let differences = result.differences.iter();
    let failing = differences.filter(|it| pair.known(it).is_none());
    let causes = Vec::from_iter(failing.map(|it| it.cause.operation.to_string()));
    (result.steps == 2 || !causes.is_empty()).then_some(causes)
}

#[tokio::test]
async fn a_scan_may_name_an_attribute_that_its_index_lacks_but_no_unknown_index() {
    let accepting: Behaviour = |call| match call.operation {
        "Scan" => response(200, &json!({ "Items": [], "Count": 0, "ScannedCount": 0 })),
        _ => call.forward(),
    };
    assert_eq!(causes_of_scan("by-name", accepting).await.unwrap(), [""; 0]);
    assert_eq!(causes_of_scan("by-nothing", accepting).await.unwrap(), ["Scan"]);
}

#[tokio::test]
async fn a_new_table_may_be_refused_for_a_while_and_for_ever_only_in_a_full_account() {
    static CALL_COUNT: AtomicUsize = AtomicUsize::new(0);
    let for_a_while = causes_of_scan("by-name", |call| match call.operation {
        "CreateTable" if CALL_COUNT.fetch_add(1, Ordering::Relaxed) < 3 => refused("LimitExceededException"),
        _ => call.forward(),
    });
    assert_eq!(for_a_while.await.unwrap(), [""; 0]);
    let for_ever = causes_of_scan("by-name", |call| match call.operation {
        "CreateTable" => refused("LimitExceededException"),
        _ => call.forward(),
    });
    assert_eq!(for_ever.await.unwrap(), ["CreateTable"]);
    let full = causes_of_scan("by-name", |call| match call.operation {
        "CreateTable" => refused("LimitExceededException"),
        "ListTables" => {
            let names = Vec::from_iter((0..2_500).map(|it| format!("table-{it}")));
            response(200, &json!({ "TableNames": names }))
        }
        _ => call.forward(),
    });
    assert_eq!(full.await, None);
}

/// The causes that fail the probes of recovery programs without `--strict`, and those that are excused.
async fn failing_and_excused(behaviour: Behaviour) -> [Vec<String>; 2] {
    let mut settings = probe_settings();
    settings.gate.needs_evidence = true;
    let summary = probed_with(behaviour, settings).await;
    let causes = |is_new: bool| {
        let findings = summary.findings.iter().filter(|it| it.is_new == is_new);
        Vec::from_iter(findings.map(|it| it.cause.clone()))
    };
    [causes(true), causes(false)]
}

#[tokio::test]
async fn a_single_source_or_an_unknown_member_fails_no_recovery_program() {
    let [failing, excused] = failing_and_excused(|call| {
        with_edited_success(call, |body| {
            let Some(export) = body.get_mut("ExportDescription") else {
                return;
            };
            export["Engine"] = "ours".into();
            match export.get_mut("IncrementalExportSpecification") {
                Some(period) => drop(period.as_object_mut().unwrap().remove("ExportViewType")),
                None => export["ExportType"] = "FULL_EXPORT".into(),
            }
        })
    })
    .await;
    assert_eq!(failing, [""; 0]);
    let is_excused = |name| excused.iter().any(|it| it.ends_with(name));
    assert!(is_excused("ExportViewType") && is_excused("Engine"), "{excused:?}");
    assert!(!is_excused("ExportType"), "{excused:?}");
}

#[tokio::test]
async fn a_deleted_table_must_not_show_keys_that_it_never_had() {
    let [failing, _] = failing_and_excused(|call| match call.operation {
        "DeleteTable" => with_edited_success(call, |body| {
            body["TableDescription"]["KeySchema"] = json!([{ "AttributeName": "other", "KeyType": "HASH" }]);
        }),
        _ => call.forward(),
    })
    .await;
    assert_eq!(failing, ["DeleteTable has wrong KeySchema"]);
}
