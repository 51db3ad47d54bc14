//! Runs item programs on the model, and on a model with a bug, which must be found, shrunk and reported.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use lookback_case_format::case::load;
use lookback_case_format::corpus::Source;
use lookback_client::{Operation, Target};
use lookback_differential_items::ServicePair;
use lookback_differential_items::difference::DifferenceKind;
use lookback_differential_items::known::{Classification, EvidenceClass, KnownCauses, Matchers};
use lookback_differential_items::results::CampaignResult;
use lookback_explore::judge::exploration::Exploration;
use lookback_explore::report::{CauseReport, ItemReport, ItemRunInfo};
use lookback_explore::run::{Explorer, TargetFactory};
use lookback_explore::save;
use lookback_explore::search::items::explore;
use lookback_explore::settings::{CampaignControl, ItemSettings};
use lookback_explore::shrink::assertion::asserting_case;
use lookback_explore::shrink::{case_file, shrink};
use lookback_in_process::model::Model;
use lookback_reference::{Buckets, ChoiceKind, Choices, Service, Settings};
use lookback_traffic::program::Programs;
use serde_json::{Value, json};

use crate::hooks::modified_backend::{ModifiedBackend, response};

mod incidents;

/// The reference model, without exports and imports.
fn service() -> Service {
    Service::new(Settings::default()).with_buckets(Buckets::Absent)
}

fn model() -> TargetFactory {
    Arc::new(|| -> Arc<dyn Target> { Arc::new(Model::with(Box::new(service()))) })
}

/// A model that ignores `ScanIndexForward: false`.
fn forward_only_model() -> TargetFactory {
    Arc::new(|| -> Arc<dyn Target> {
        let backend = ModifiedBackend::new(service(), |mut call| {
            if call.input["ScanIndexForward"] != false {
                return call.forward();
            }
            call.input["ScanIndexForward"] = true.into();
            call.forward_input()
        });
        Arc::new(Model::with(Box::new(backend)))
    })
}

/// Pairs a target with the unmodified model for comparison.
fn pair(target: TargetFactory, known: &KnownCauses) -> ServicePair {
    ServicePair {
        target,
        reference: model(),
        // No two error messages count as equivalent.
        permitted: Arc::default(),
        matchers: Arc::new(Matchers::new(known).unwrap()),
        prefix: "lb-test".to_owned(),
        tears_down: false,
        has_unmoved_timers: false,
    }
}

/// A plan with a fixed seed for `steps` calls. With `keeps_going`, the run continues after the first new difference.
fn plan(steps: u64, keeps_going: bool) -> ItemSettings {
    ItemSettings {
        seed: 7,
        steps,
        jobs: 4,
        keeps_going,
        programs: Programs {
            // Generate waits between calls.
            gaps: true,
            ..Programs::default()
        },
    }
}

async fn run_campaign(pair: &ServicePair, plan: &ItemSettings) -> CampaignResult {
    explore(pair, plan, &CampaignControl::default()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn the_model_matches_itself_with_full_coverage() {
    let campaign = run_campaign(&pair(model(), &KnownCauses::default()), &plan(12_000, true)).await;
    assert!(campaign.causes.is_empty(), "{:?}", campaign.causes);
    assert_eq!(campaign.coverage.gaps(&campaign.missing), Vec::<String>::new());
}

#[tokio::test(flavor = "multi_thread")]
async fn tags_may_be_listed_late_but_not_be_lost() {
    let differs_in_tags = async |loses_tags: bool| {
        let target = Arc::new(move || -> Arc<dyn Target> {
            let settings = Settings { choices: Choices::typical(), ..Settings::default() };
            let service = Service::new(settings).with_buckets(Buckets::Absent);
            let backend = ModifiedBackend::new(service, move |call| {
                if loses_tags && call.operation == "TagResource" {
                    return response(200, &json!({}));
                }
                call.forward()
            });
            Arc::new(Model::with(Box::new(backend)))
        });
        let pair = pair(target, &KnownCauses::default());
        let campaign = run_campaign(&pair, &plan(4_000, true)).await;
        let mut causes = campaign.causes.keys();
        causes.any(|(_, cause)| cause.operation == Operation::ListTagsOfResource)
    };
    assert!(!differs_in_tags(false).await);
    assert!(differs_in_tags(true).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_may_be_processed_in_parts() {
    let target = Arc::new(|| -> Arc<dyn Target> {
        let choices =
            Choices { applies_to: [ChoiceKind::PartialBatches].into_iter().collect(), ..Choices::adversarial(1) };
        let settings = Settings { choices, ..Settings::default() };
        let service = Service::new(settings).with_buckets(Buckets::Absent);
        Arc::new(Model::with(Box::new(service)))
    });
    let campaign = run_campaign(&pair(target, &KnownCauses::default()), &plan(4_000, true)).await;
    let causes = Vec::from_iter(campaign.causes.keys());
    assert!(causes.is_empty(), "{causes:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_summary_has_no_dangling_separator() {
    let known = KnownCauses::default();
    let campaign = run_campaign(&pair(model(), &known), &plan(1, true)).await;
    let info = ItemRunInfo { target: "model", against: "model", seed: 7, took_s: 1.0, command: "lookback explore" };
    let text = whole_run(&ItemReport::new(info, campaign)).text(&known);
    assert!(text.contains(" in 1 program,"), "{text}");
    // The line of an operation that returned no error ends after its parameters.
    assert!(text.contains(" parameters\n"), "{text}");
    assert!(!text.contains("; \n"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stop_while_shrinking_saves_the_program_as_it_is() {
    let mut pair = pair(forward_only_model(), &KnownCauses::default());
    let plan = plan(50_000, false);
    let info = ItemRunInfo { target: "forward", against: "model", seed: plan.seed, took_s: 0.0, command: "test" };
    let report = ItemReport::new(info, run_campaign(&pair, &plan).await);
    let run = Exploration::new(report, Default::default());
    // The signal arrives during the first run of the shrinker.
    let state = Arc::new((AtomicBool::new(false), AtomicU32::new(0)));
    let shared = Arc::clone(&state);
    pair.target = Arc::new(move || {
        shared.0.store(true, Ordering::Relaxed);
        shared.1.fetch_add(1, Ordering::Relaxed);
        forward_only_model()()
    });
    let (folder, mut options) = (tempfile::tempdir().unwrap(), save::SaveOptions::default());
    (options.folder, options.tries_max) = (Some(folder.path().to_owned()), 3_000);
    let saver = save::Saver::new(&options, &Source::BuiltIn, &run);
    let explorer = Explorer::new(model(), Default::default());
    let saving = saver.save(&explorer, &pair, &plan, &state.0, |_| {});
    saving.await.unwrap();
    assert_eq!(saver.done.load(Ordering::Relaxed), 1);
    // These runs only show the difference again, and check the case that is saved.
    assert!(state.1.load(Ordering::Relaxed) <= 4, "{state:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bug_is_found_shrunk_and_saved_as_a_case() {
    let pair = pair(forward_only_model(), &KnownCauses::default());
    let plan = plan(50_000, false);
    let campaign = run_campaign(&pair, &plan).await;
    let (cause, occurrences) = campaign.unjudged().next().expect("the bug is found");
    assert_eq!((cause.operation.name(), cause.kind), ("Query", DifferenceKind::Body));
    let shrunk = shrink(&pair, &plan, occurrences.examples[0].program, cause, 3_000).await.unwrap();
    // The minimum is two puts and a Query.
    assert!(shrunk.program.steps.len() <= 3, "{:#?}", shrunk.program.steps);
    assert!(shrunk.difference.request.contains("\"ScanIndexForward\":false"));
    let text = case_file::text(&shrunk, "forward", "lookback explore");
    let case = load::parse("traces/x", "x.json", &text).unwrap_or_else(|error| panic!("{error:?}\n{text}"));
    assert!(case.unspecified.is_some(), "a case that only records the responses must not fail any service");
    let text = asserting_case(&pair, &shrunk, "lookback explore")
        .await
        .expect("a documented requirement covers the order of Query results");
    assert!(text.contains("$item") && !text.contains("unspecified"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_difference_is_the_same_in_every_run() {
    let pair = pair(forward_only_model(), &KnownCauses::default());
    let (first_run, second_run) =
        (run_campaign(&pair, &plan(50_000, false)).await, run_campaign(&pair, &plan(50_000, false)).await);
    let summary = |campaign: &CampaignResult| format!("{:?}", campaign.unjudged().next().unwrap().1.first);
    assert_eq!(summary(&first_run), summary(&second_run));
    assert_eq!(first_run.steps, second_run.steps);
}

#[tokio::test(flavor = "multi_thread")]
async fn differences_that_match_a_known_classification_are_not_reported_as_new() {
    let known = KnownCauses {
        target: "forward".to_owned(),
        causes: vec![Classification {
            about: "Everything is read forward".to_owned(),
            class: EvidenceClass::DocumentSaysModel,
            cite: vec!["ITEM-020".to_owned()],
            operation: Some("Query".to_owned()),
            kinds: vec![DifferenceKind::Body],
            // Optional patterns for the location of the difference, the model's response and the target's response.
            at: None,
            model: None,
            found: None,
            request: Some("\"ScanIndexForward\":false".to_owned()),
            seen: 0,
        }],
        ..KnownCauses::default()
    };
    let campaign = run_campaign(&pair(forward_only_model(), &known), &plan(4_000, true)).await;
    assert!(campaign.unjudged().next().is_none(), "{:?}", campaign.causes);
    let run_info =
        ItemRunInfo { target: "forward", against: "model", seed: 7, took_s: 1.0, command: "lookback explore" };
    let mut report = ItemReport::new(run_info, campaign);
    let occurrences = report.seen()[&0];
    assert!(occurrences > 0 && occurrences >= report.differences);
    let summary = "Everything is read forward (a document says the model is right)";
    assert!(whole_run(&report).text(&known).contains(summary));
    // Classification applies to each request, so a narrower pattern splits a group of differences.
    let total_count: u64 = report.causes.iter().map(CauseReport::count).sum();
    let consistent_reads_only = KnownCauses {
        causes: vec![Classification { request: Some("\"ConsistentRead\":true".to_owned()), ..known.causes[0].clone() }],
        ..known.clone()
    };
    report.judge(&Matchers::new(&consistent_reads_only).unwrap());
    assert!(report.unjudged().next().is_some() && report.seen()[&0] > 0);
    for cause_report in &report.causes {
        let is_consistent_read = |request: &str| request.contains("\"ConsistentRead\":true");
        for example in &cause_report.examples {
            assert_eq!(cause_report.judged.is_some(), is_consistent_read(&example.request));
        }
    }
    assert_eq!(report.causes.iter().map(CauseReport::count).sum::<u64>(), total_count);
    // Without known causes, every difference is unclassified.
    report.judge(&Matchers::default());
    assert!(report.unjudged().next().is_some() && report.seen().is_empty());
}

/// Explores a model that answers every Scan, Query and GetItem with this status and body.
async fn explore_with_fixed_reads(status: u16, body: Value) -> ItemReport {
    let target: TargetFactory = Arc::new(move || -> Arc<dyn Target> {
        let body = body.clone();
        let backend = ModifiedBackend::new(service(), move |call| match call.operation {
            "Scan" | "Query" | "GetItem" => response(status, &body),
            _ => call.forward(),
        });
        Arc::new(Model::with(Box::new(backend)))
    });
    let run_info =
        ItemRunInfo { target: "broken", against: "model", seed: 7, took_s: 1.0, command: "lookback explore" };
    ItemReport::new(run_info, run_campaign(&pair(target, &KnownCauses::default()), &plan(300, true)).await)
}

#[tokio::test(flavor = "multi_thread")]
async fn no_list_of_known_differences_excuses_a_service_whose_reads_return_nothing() {
    for (status, body) in [
        (200, json!({})),
        (400, json!({ "__type": "x#ResourceNotFoundException" })),
        (400, json!({ "__type": "x#ThrottlingException" })),
        (400, json!({ "__type": "x#UnknownOperationException" })),
        (500, json!({ "__type": "x#InternalFailure" })),
    ] {
        let mut report = explore_with_fixed_reads(status, body.clone()).await;
        for known in KnownCauses::all(&Source::find(None).unwrap()).unwrap() {
            report.judge(&Matchers::new(&known).unwrap());
            assert_ne!(whole_run(&report).exit_status(), 0, "{}: {body}", known.target);
            assert!(!whole_run(&report).text(&known).contains("verdict: pass"));
        }
        let reparsed: ItemReport = lookback_files::read(&whole_run(&report).json(), report.version).unwrap();
        assert_eq!(whole_run(&reparsed).exit_status(), whole_run(&report).exit_status());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repeated_pagination_cursor_is_reported_as_a_difference() {
    let report =
        explore_with_fixed_reads(200, json!({ "Items": [], "LastEvaluatedKey": { "pk": { "S": "a" } } })).await;
    assert!(report.unjudged().any(|cause_report| cause_report.found.contains("repeats a cursor")));
}

/// A run that has had only these item programs.
fn whole_run(items: &ItemReport) -> Exploration {
    Exploration::new(items.clone(), Default::default())
}
