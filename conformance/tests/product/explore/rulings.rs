//! A difference fails a run unless its row of `corpus/api/fields.txt` has a doubt, and its test cites the rule of that row.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use lookback_cases::corpus::Source;
use lookback_client::Target;
use lookback_explore::judge::exploration::Exploration;
use lookback_explore::judge::items::Pair;
use lookback_explore::judge::items::known::Matchers;
use lookback_explore::judge::recovery::Summary;
use lookback_explore::report::{Report, RunInfo};
use lookback_explore::run::{Explorer, TargetFactory};
use lookback_explore::save;
use lookback_explore::search::items::explore;
use lookback_explore::settings::{CampaignControl, Gate, Plan, Settings as ExploreSettings};
use lookback_in_process::model::Model;
use lookback_reference::{Answer, Buckets, Service, Settings};
use lookback_traffic::program::Programs;
use serde_json::{Value, json};

use crate::hooks::modified_backend::{Call, ModifiedBackend, response};

type Behaviour = fn(Call<'_>) -> Answer;

const PLAN_STEPS: u64 = 1_500;

fn service(behaviour: Behaviour) -> TargetFactory {
    Arc::new(move || -> Arc<dyn Target> {
        let service = Service::new(Settings::default()).with_buckets(Buckets::Served);
        Arc::new(Model::with(Box::new(ModifiedBackend::new(
            service, behaviour,
        ))))
    })
}

fn pair(behaviour: Behaviour) -> Pair {
    let mut gate = Gate::default();
    gate.needs_evidence = true;
    Pair {
        target: service(behaviour),
        reference: service(|call| call.forward()),
        permitted: Arc::default(),
        matchers: Arc::new(Matchers::default().with_gate(gate)),
        prefix: "lb-test".to_owned(),
        tears_down: false,
    }
}

fn plan() -> Plan {
    Plan {
        seed: 35_731,
        steps: PLAN_STEPS,
        jobs: 1,
        keeps_going: true,
        programs: Programs::default(),
    }
}

async fn run(pair: &Pair) -> Exploration {
    let info = RunInfo {
        target: "service",
        against: "model",
        seed: plan().seed,
        took_s: 1.0,
        command: "lookback explore",
    };
    let campaign = explore(pair, &plan(), &CampaignControl::default()).await;
    Exploration::new(Report::new(info, campaign), Summary::default())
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
    let text = run.items.text(&Default::default());
    assert!(
        text.contains("in Transact") && text.contains(reason),
        "{text}"
    );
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
    assert!(
        run.items
            .unjudged()
            .any(|it| it.cause.at == "/CancellationReasons")
    );
}

#[tokio::test]
async fn a_scan_that_ignores_its_segments_gets_a_test() {
    let pair = pair(|mut call| {
        if call.input["TotalSegments"].as_u64() > call.input["Segment"].as_u64()
            && call.input["Segment"].is_u64()
        {
            call.input["Segment"] = 0.into();
            call.input["TotalSegments"] = 1.into();
            return call.forward_input();
        }
        call.forward()
    });
    let run = run(&pair).await;
    let folder = tempfile::tempdir().unwrap();
    let mut options = save::Options::default();
    options.folder = Some(folder.path().to_owned());
    options.tries_max = 300;
    let saver = save::Saver::new(&options, &Source::BuiltIn, &run);
    let explorer = Explorer::new(pair.target.clone(), Default::default());
    let is_stopped = AtomicBool::new(false);
    saver
        .save(&explorer, &pair, &plan(), &is_stopped, |_| {})
        .await
        .unwrap();

    let files = Vec::from_iter(
        std::fs::read_dir(folder.path())
            .unwrap()
            .map(|it| it.unwrap().path()),
    );
    assert!(files.iter().all(|it| it.is_file()), "{files:?}");
    let test = files
        .iter()
        .find(|it| it.extension().is_some_and(|it| it == "py"));
    let text = std::fs::read_to_string(test.unwrap()).unwrap();
    assert!(
        text.contains("ITEM-021") && text.contains("TotalSegments"),
        "{text}"
    );
}

async fn probed(behaviour: Behaviour) -> Summary {
    let mut settings = ExploreSettings::default();
    // The probes run before any random program.
    settings.steps = 1;
    settings.keeps_going = true;
    settings.has_small_data = true;
    let mut summary = Summary::default();
    Explorer::new(service(behaviour), settings)
        .explore(&mut summary)
        .await;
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
    assert!(
        summary.left_out.is_empty() && !summary.findings.is_empty(),
        "{summary}"
    );
}

#[tokio::test]
async fn a_service_that_rejects_even_the_simplest_filter_lacks_filters() {
    let summary = probed(|call| rejecting_filters_with("FilterExpression", call)).await;
    assert!(
        summary.left_out.contains_key("filtered exports"),
        "{summary}"
    );
    assert!(summary.findings.is_empty(), "{summary}");
}
