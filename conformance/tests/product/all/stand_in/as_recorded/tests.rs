//! Every record that the server does not follow is applied, and neither the catalogue nor `explore` fails the result.

use std::collections::BTreeSet;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::join_all;
use lookback_case_format::case::Case;
use lookback_case_format::corpus::{self, Source};
use lookback_client::{Answer, Identities, Request, Target};
use lookback_differential_items::ServicePair;
use lookback_differential_items::known::{KnownCauses, Matchers};
use lookback_differential_items::message::EquivalentMessages;
use lookback_explore::judge::recovery::RecoverySummary;
use lookback_explore::run::Explorer;
use lookback_explore::search::items::explore;
use lookback_explore::settings::{CampaignControl, ItemSettings, Settings as ExploreSettings};
use lookback_in_process::model::Model;
use lookback_in_process::reference;
use lookback_reference::Settings;
use lookback_runner::run::{Options, Verdict, judge_case};
use lookback_stored_files::expectations::FailingCauses;
use lookback_traffic::program::Programs;
use serde_json::{Value, json};

use super::{Application, applications, settings, settings_with, wrap, wrap_with};

fn service() -> Arc<dyn Target> {
    wrap(Arc::new(Model::new(settings())))
}

pub fn definition(table: &str) -> Value {
    let key = |name| json!([{ "AttributeName": name, "KeyType": "HASH" }]);
    let attribute = |name| json!({ "AttributeName": name, "AttributeType": "S" });
    json!({
        "TableName": table, "BillingMode": "PAY_PER_REQUEST", "KeySchema": key("pk"),
        "AttributeDefinitions": [attribute("artist"), attribute("pk")],
        "GlobalSecondaryIndexes": [{ "IndexName": "by-artist", "KeySchema": key("artist"), "Projection": { "ProjectionType": "ALL" } }],
    })
}

/// Sends `[operation, input]`.
async fn send(service: &dyn Target, call: &Value, variables: &Value) -> Value {
    let mut input = call[1].clone();
    for value in input.as_object_mut().unwrap().values_mut() {
        if let Some(known) = value.as_str().and_then(|it| variables.get(it)) {
            *value = known.clone();
        }
    }
    let request = Request::of(call[0].as_str().unwrap(), &input);
    let answer = Answer::new(service.call(&request).await.unwrap());
    answer.json.unwrap_or_default()
}

/// The responses to some steps, which find the table `music` with recovery and a backup. A step is a call, a number of
/// seconds to wait, or a `call` that is sent several `times` at once.
async fn transcript(applications: Vec<&'static Application>, steps: &Value) -> Vec<Value> {
    let server = Arc::new(Model::new(settings_with(&applications)));
    let service = wrap_with(applications, server);
    let recovery =
        json!({ "TableName": "music", "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true } });
    let set_up = json!([
        ["CreateTable", definition("music")], 60, ["DescribeTable", { "TableName": "music" }],
        ["UpdateContinuousBackups", recovery], ["CreateBackup", { "TableName": "music", "BackupName": "nightly" }], 600,
    ]);
    let (mut variables, mut responses) = (json!({}), Vec::new());
    for step in [&set_up, steps].iter().flat_map(|it| it.as_array().unwrap()) {
        if let Some(seconds) = step.as_u64() {
            service.wait(Duration::from_secs(seconds)).await.unwrap();
            continue;
        }
        variables["${a second ago}"] = json!(service.now().await.unwrap() - 1.5);
        let (call, times) = match step.get("call") {
            Some(call) => (call, step["times"].as_u64().unwrap()),
            None => (step, 1),
        };
        responses.extend(join_all((0..times).map(|_| send(&*service, call, &variables))).await);
        for (name, pointer) in [
            ("${arn}", "/Table/TableArn"),
            ("${backup}", "/BackupDetails/BackupArn"),
            ("${earliest}", "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/EarliestRestorableDateTime"),
        ] {
            if let Some(value) = responses.last().unwrap().pointer(pointer) {
                variables[name] = value.clone();
            }
        }
    }
    responses
}

#[test]
fn each_record_that_is_not_followed_is_applied() {
    let corpus = corpus::shared().unwrap();
    let applied = applications().into_iter().flat_map(|it| it.records);
    let applied = BTreeSet::from_iter(applied.copied());
    assert!(applied.iter().all(|it| corpus.records.contains_key(*it)));
    let not_followed = corpus.records.values().filter(|it| !it.is_followed());
    let open = Vec::from_iter(not_followed.map(|it| &*it.id).filter(|it| !applied.contains(it)));
    assert!(open.is_empty(), "each of {open:?} needs an `Application`");
}

#[tokio::test]
async fn each_application_changes_an_answer_of_the_typical_server() {
    let mut idle = Vec::new();
    for application in applications() {
        let steps = (application.occasion)();
        let typical = transcript(Vec::new(), &steps).await;
        assert!(typical == transcript(Vec::new(), &steps).await);
        let recorded = transcript(vec![application], &steps).await;
        if recorded == typical {
            idle.push(format!("{:?}: {:?}", application.records, typical.last()));
        }
    }
    assert!(idle.is_empty(), "{idle:#?}");
}

async fn assert_none_fails(is_chosen: fn(&Case) -> bool) {
    let (corpus, options) = (corpus::shared().unwrap(), Options::new());
    let (mut problems, mut passed_count) = (Vec::new(), 0);
    let cases = Vec::from_iter(corpus.cases.iter().filter(|it| is_chosen(it)));
    for case in &cases {
        // The pauses after a throttle are real ones. Sockets need real time, but the model in this process does not.
        tokio::time::pause();
        let mut run = judge_case(&*service(), case, 0, &options).await.unwrap();
        tokio::time::resume();
        if run.reason.as_deref() == Some("needs HTTP") {
            let server = reference::start(settings(), Identities::default()).await;
            let reference::Reference { running, endpoint } = server.unwrap();
            let service = wrap(Arc::new(endpoint));
            run = judge_case(&*service, case, 0, &options).await.unwrap();
            drop(running);
        }
        passed_count += usize::from(run.verdict == Verdict::Pass);
        let is_lost = matches!(run.verdict, Verdict::Fail | Verdict::Indeterminate);
        if is_lost || !run.leftovers.is_empty() {
            let failure = run.failure.map(|it| lookback_findings::words::summary(&it));
            let (id, reason, leftovers) = (run.id, run.reason, run.leftovers);
            problems.push(format!("{id} {failure:?} {reason:?} {leftovers:?}"));
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
    // A service that the cases take for incapable would fail none of them either.
    assert!(passed_count * 4 > cases.len() * 3, "{passed_count} passed");
}

#[tokio::test]
async fn the_cases_without_generated_data_pass() {
    assert_none_fails(|it| !it.has_generated_data()).await;
}

#[tokio::test]
#[ignore = "takes minutes; .ci/run full runs it"]
async fn the_cases_with_generated_data_pass() {
    assert_none_fails(|it| it.has_generated_data()).await;
}

async fn assert_recovery_programs_pass(seed: u64, steps: u64) {
    let mut settings = ExploreSettings::default();
    settings.seed = seed;
    settings.steps = steps;
    settings.keeps_going = true;
    settings.has_small_data = true;
    let mut summary = RecoverySummary::default();
    let explorer = Explorer::new(Arc::new(service), settings);
    explorer.explore(&mut summary).await;
    let has_passed = summary.findings.is_empty() && summary.not_compared.is_empty();
    let has_ended = summary.steps > 0 && summary.lost.is_none();
    assert!(has_passed && has_ended, "seed {seed}: {summary}");
}

async fn assert_item_programs_pass(seed: u64, steps: u64) {
    let gate = FailingCauses { needs_evidence: true, ..FailingCauses::default() };
    let matchers = Matchers::new(&KnownCauses::default()).unwrap();
    let pair = ServicePair {
        target: Arc::new(service),
        reference: Arc::new(|| Arc::new(Model::new(Settings::default()))),
        permitted: Arc::new(EquivalentMessages::load(&Source::BuiltIn).unwrap()),
        matchers: Arc::new(matchers.with_gate(gate)),
        prefix: "lb-test".to_owned(),
        tears_down: false,
        has_unmoved_timers: false,
    };
    let plan = ItemSettings { seed, steps, jobs: 2, keeps_going: true, programs: Programs::default() };
    let campaign = explore(&pair, &plan, &CampaignControl::default()).await;
    let unknown = campaign.causes.keys().filter(|it| it.0.is_none());
    assert_eq!(Vec::from_iter(unknown.map(|it| it.1.to_string())), [""; 0]);
}

#[tokio::test]
async fn explore_passes() {
    assert_item_programs_pass(12, 6_000).await;
    assert_recovery_programs_pass(12, 800).await;
}

/// With this seed, a restore has to wait for the name of a table that was made and deleted at the same instant.
#[tokio::test]
async fn a_table_is_not_held_to_the_creation_time_of_an_earlier_one() {
    assert_recovery_programs_pass(123, 2_500).await;
}

#[tokio::test]
#[ignore = "100 searches take half an hour; .ci/run full runs it"]
async fn explore_passes_with_any_of_100_seeds() {
    let mut failed_seeds = Vec::new();
    for seed in crate::all::many_seeds() {
        let searches = async {
            assert_item_programs_pass(seed, 6_000).await;
            assert_recovery_programs_pass(seed, 2_500).await;
        };
        if AssertUnwindSafe(searches).catch_unwind().await.is_err() {
            failed_seeds.push(seed);
        }
    }
    assert!(failed_seeds.is_empty(), "{failed_seeds:?}");
}
