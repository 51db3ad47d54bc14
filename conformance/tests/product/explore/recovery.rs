//! Runs recovery programs on correct and on broken services.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use async_trait::async_trait;
use lookback_case_format::case::{Case, load};
use lookback_case_format::corpus::Source;
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_differential_items::ServicePair;
use lookback_differential_items::results::CampaignResult;
use lookback_explore::judge::expectations::ExpectedCauses;
use lookback_explore::judge::exploration::Exploration;
use lookback_explore::judge::recovery::{FailureGroup, RecoverySummary};
use lookback_explore::judge::sdk::SdkCheck;
use lookback_explore::report::{ItemReport, ItemRunInfo};
use lookback_explore::run::{Explorer, TargetFactory};
use lookback_explore::save::{self, Saver};
use lookback_explore::search::regressions::load_regressions;
use lookback_explore::settings::{ItemSettings, Settings};
use lookback_findings::finding::Tier;
use lookback_in_process::model::Model;
use lookback_reference::{Buckets, Choices, Service};
use lookback_runner::run::{Options, Shared, UnsupportedCapabilities, Verdict, judge_case};
use serde_json::{Value, json};

use crate::hooks::modified_backend::{ModifiedBackend, response};
use crate::hooks::modified_target::{Hooks, ModifiedTarget};
use crate::program::program;

mod confirmation;
mod expectations;

/// An injected defect. Given the time, the operation and the request, it either edits the request
/// or returns the status and body to respond with.
type Defect = fn(i64, &str, &mut Value) -> Option<(u16, Value)>;

/// Creates reference models that have this defect and support exports and imports.
fn service(defect: Defect) -> TargetFactory {
    Arc::new(move || {
        let model = Service::new(Default::default()).with_buckets(Buckets::Served);
        let backend =
            ModifiedBackend::new(model, move |mut call| match defect(call.now_us, call.operation, &mut call.input) {
                Some((status, body)) => response(status, &body),
                None => call.forward_input(),
            });
        Arc::new(Model::with(Box::new(backend)))
    })
}

/// The same, with a clock that Lookback takes for a real one, although each wait only moves it.
fn on_real_clock(defect: Defect) -> TargetFactory {
    Arc::new(move || {
        let mut target = ModifiedTarget::new(service(defect)());
        target.description.movable_clock = false;
        Arc::new(target)
    })
}

const NO_DEFECT: Defect = |_, _, _| None;
/// Restores the current state, whatever time is requested.
const IGNORES_RESTORE_TIME: Defect = |now_us, _, request| {
    *request.get_mut("RestoreDateTime")? = json!(now_us as f64 / 1e6 - 0.001);
    None
};

fn settings(steps: u64) -> Settings {
    let mut settings = Settings::default();
    settings.seed = std::env::var("PROPTEST_RNG_SEED").map_or(7, |seed| seed.parse().unwrap());
    settings.steps = steps;
    settings.keeps_going = true;
    settings.has_small_data = true;
    settings
}

async fn explore(target: TargetFactory, settings: Settings) -> Exploration {
    let mut summary = RecoverySummary::default();
    Explorer::new(target, settings).explore(&mut summary).await;
    let info = ItemRunInfo { target: "test", against: "model", seed: 7, took_s: 0.0, command: "" };
    Exploration::new(ItemReport::new(info, CampaignResult::default()), summary)
}

#[tokio::test(start_paused = true)]
async fn every_legal_model_behaviour_passes_even_when_throttled() {
    for choices in [Choices::exact(), Choices::typical(), Choices::adversarial(7)] {
        let model_settings =
            lookback_reference::Settings { choices, throttling: lookback_reference::Throttling::Documented };
        let run = explore(Arc::new(move || Arc::new(Model::new(model_settings.clone()))), settings(300)).await;
        assert_eq!(run.exit_status(), 0, "{}", run.recovery);
        assert!(run.recovery.verified.len() >= 8 && run.recovery.left_out.is_empty(), "{}", run.recovery);
    }
}

/// Shrinks and saves one finding of `run`, as the command does, and returns its case.
async fn saved_case(defect: Defect, mut run: Exploration, is_wanted: impl Fn(&FailureGroup) -> bool) -> Case {
    let finding = run.recovery.findings.iter().find(|it| is_wanted(it));
    let finding = finding.unwrap_or_else(|| panic!("{}", run.recovery));
    run.recovery.findings = vec![finding.clone()];
    let (folder, mut options) = (tempfile::tempdir().unwrap(), save::SaveOptions::default());
    options.folder = Some(folder.path().join("older"));
    (options.findings_max, options.tries_max) = (1, 500);
    // There are no item programs to shrink.
    let pair = ServicePair {
        target: service(defect),
        reference: service(NO_DEFECT),
        permitted: Arc::default(),
        matchers: Arc::default(),
        prefix: "lb-test".to_owned(),
        tears_down: false,
        has_unmoved_timers: false,
    };
    let plan = ItemSettings { seed: 7, steps: 0, jobs: 1, keeps_going: false, programs: Default::default() };
    let explorer = Explorer::new(service(defect), settings(0));
    let never_stops = AtomicBool::new(false);
    let saver = Saver::new(&options, &Source::BuiltIn, &run);
    let saving = saver.save(&explorer, &pair, &plan, &never_stops, |_| {});
    Box::pin(saving).await.unwrap();
    load_regressions(folder.path()).unwrap().remove(0)
}

#[tokio::test(start_paused = true)]
async fn a_saved_finding_fails_until_the_service_is_fixed() {
    let run = explore(service(IGNORES_RESTORE_TIME), settings(0)).await;
    let is_of_restore = |it: &FailureGroup| it.cause == "point in time: missing items";
    let case = saved_case(IGNORES_RESTORE_TIME, run, is_of_restore).await;
    assert!(case.steps.len() <= 15, "{}", case.source());
    assert_eq!(case.clause(), "PITR-RESTORE-011");
    for (defect, fails) in [(IGNORES_RESTORE_TIME, true), (NO_DEFECT, false)] {
        let mut summary = RecoverySummary::default();
        Explorer::new(service(defect), settings(0)).replay(std::slice::from_ref(&case), &mut summary).await;
        assert_eq!((summary.replayed, summary.has_new_findings()), (1, fails));
    }
}

#[tokio::test(start_paused = true)]
async fn a_saved_finding_keeps_its_tier() {
    let lists_no_backups: Defect =
        |_, operation, _| (operation == "ListBackups").then(|| (200, json!({ "BackupSummaries": [] })));
    let deletes_no_backup: Defect = |_, operation, _| {
        (operation == "DeleteBackup").then(|| (400, json!({ "__type": "x#BackupNotFoundException" })))
    };
    for (defect, steps, tier) in [(lists_no_backups, 0, Tier::Data), (deletes_no_backup, 100, Tier::Behaviour)] {
        let (mut search, mut data_only) = (settings(steps), settings(0));
        search.seed = 7;
        data_only.gate = ExpectedCauses::default().gate(Tier::Data);
        let run = explore(service(defect), search).await;
        let case = saved_case(defect, run, |it| it.tier == tier).await;
        let mut summary = RecoverySummary::default();
        Explorer::new(service(defect), data_only).replay(std::slice::from_ref(&case), &mut summary).await;
        assert_eq!(summary.findings[0].tier, tier, "{}", case.source());
        assert_eq!(summary.has_new_findings(), tier == Tier::Data);
    }
}

#[tokio::test(start_paused = true)]
async fn the_first_programs_of_a_run_judge_every_path() {
    let run = explore(service(IGNORES_RESTORE_TIME), settings(0)).await.recovery;
    let rows = run.table_of_paths().into_iter().skip(1);
    let rows = Vec::from_iter(rows.map(|(name, it)| (name, it.unwrap().right.min(1), it.unwrap().wrong.min(1))));
    let expected = [
        ("backup", 1, 0),
        ("SYSTEM backup", 1, 0),
        // The restore to the latest time is right.
        ("point in time", 1, 1),
        ("full export", 1, 0),
        ("incremental export", 1, 0),
        ("import", 1, 0),
    ];
    assert_eq!(rows, expected);
}

#[tokio::test(start_paused = true)]
async fn a_restore_of_the_present_is_found_on_a_real_clock_although_the_window_lags() {
    let run = explore(on_real_clock(IGNORES_RESTORE_TIME), settings(0)).await.recovery;
    let causes = Vec::from_iter(run.findings.iter().map(|it| &it.cause));
    let wrong_time = "RestoreTableToPointInTime has a wrong RestoreSummary/RestoreDateTime";
    assert_eq!(causes, ["point in time: extra items", wrong_time], "{run}");
}

#[tokio::test(start_paused = true)]
async fn a_service_may_reject_a_time_after_its_latest_restorable_one() {
    let rejects_recent_times: Defect = |now_us, _, request| {
        let is_recent = request.get("RestoreDateTime")?.as_f64()? > now_us as f64 / 1e6 - 300.0;
        is_recent.then(|| (400, json!({ "__type": "x#InvalidRestoreTimeException" })))
    };
    let run = explore(on_real_clock(rejects_recent_times), settings(90)).await;
    assert_eq!(run.exit_status(), 0, "{}", run.recovery);
}

#[tokio::test(start_paused = true)]
async fn a_wrong_live_table_is_in_the_table_and_keeps_no_path_from_being_judged() {
    let adds_attribute: Defect = |_, operation, request| {
        (operation == "PutItem").then(|| request["Item"]["added"] = json!({ "BOOL": true }));
        None
    };
    let run = explore(service(adds_attribute), settings(0)).await.recovery;
    let [live, backup] = [0, 1].map(|row| run.table_of_paths()[row].1.unwrap());
    assert!(live.wrong > 0 && live.right == 0, "{live:?}");
    assert!(backup.right > 0 && backup.wrong == 0, "{backup:?}");
}

#[test]
fn a_run_whose_minutes_end_before_it_has_judged_its_paths_does_not_pass() {
    let ran = crate::program::lookback(&["explore", "--endpoint", "model", "--minutes", "0.000001"]);
    assert_eq!(ran.status, Some(3), "{}", ran.out);
    assert!(ran.out.contains("left out by --minutes: "), "{}", ran.out);
    assert!(!ran.out.contains("--focus") && !ran.out.contains("--lacks"), "{}", ran.out);
}

#[test]
fn steps_end_a_run_before_its_minutes_and_its_report_begins_with_the_paths() {
    let options = "explore --endpoint model --focus recovery --small-data --minutes 60 --steps 50";
    let ran = crate::program::lookback(&Vec::from_iter(options.split(' ')));
    assert_eq!(ran.status, Some(0), "{}", ran.out);
    let rows = ran.out.lines().take(8);
    let right = rows.filter(|it| it.contains("  right data in "));
    assert!(ran.out.starts_with("what comes back\n") && right.count() == 7, "{}", ran.out);
}

#[tokio::test(start_paused = true)]
async fn a_restore_that_ignores_an_override_of_indexes_is_found_by_every_run() {
    let keeps_all_indexes: Defect = |_, _, request| {
        request.as_object_mut()?.remove("GlobalSecondaryIndexOverride");
        None
    };
    let run = explore(service(keeps_all_indexes), settings(0)).await;
    let mut causes = run.recovery.findings.iter().map(|it| &it.cause);
    assert!(causes.any(|it| it.contains("GlobalSecondaryIndexes")), "{}", run.recovery);
}

#[tokio::test(start_paused = true)]
async fn a_missing_compression_can_be_declared_and_no_defect_gets_that_advice() {
    let run = async |defect, lacks: &[String]| {
        let mut probes = settings(0);
        probes.shared = Arc::new(Shared::with_unsupported(UnsupportedCapabilities::declare(lacks, &[]).unwrap()));
        let run = explore(service(defect), probes).await;
        (run.exit_status(), run.recovery.to_string())
    };
    let lacks_zstd: Defect = |_, _, request| {
        let compression = request.get_mut("InputCompressionType");
        *compression.filter(|it| *it == "ZSTD")? = json!("NONE");
        None
    };
    let (status, report) = run(lacks_zstd, &[]).await;
    assert!(status == 1 && report.contains("ZSTD") && !report.contains("--lacks"), "{report}");
    assert_eq!(run(lacks_zstd, &["zstd".to_owned()]).await.0, 0);
    let (status, report) = run(IGNORES_RESTORE_TIME, &[]).await;
    assert!(status == 1 && !report.contains("--lacks"), "{report}");
}

/// Does not implement RestoreTableFromBackup.
const CANNOT_RESTORE: Defect = |_, operation, _| {
    (operation == "RestoreTableFromBackup").then(|| (400, json!({ "__type": "x#UnknownOperationException" })))
};

#[tokio::test(start_paused = true)]
async fn an_unimplemented_operation_does_not_count_as_an_expected_rejection() {
    let text = include_str!("../../../../corpus/cases/restore/refusal-leaves-no-table.json");
    let case = load::parse("restore/rejected", "rejected.json", text).unwrap();
    for (defect, verdict) in [(NO_DEFECT, Verdict::Pass), (CANNOT_RESTORE, Verdict::Unsupported)] {
        let run = judge_case(&*service(defect)(), &case, 0, &Options::new()).await.unwrap();
        assert_eq!(run.verdict, verdict);
    }
}

#[tokio::test(start_paused = true)]
async fn missing_operations_are_skipped_but_a_run_that_verifies_nothing_does_not_pass() {
    fn unknown_operation_if(is_unknown: bool) -> Option<(u16, Value)> {
        is_unknown.then(|| (400, json!({ "__type": "x#UnknownOperationException" })))
    }
    let run =
        explore(service(|_, operation, _| unknown_operation_if(operation.contains("Export"))), settings(60)).await;
    assert_eq!((run.exit_status(), Vec::from_iter(run.recovery.left_out.into_keys())), (0, vec!["exports".to_owned()]));
    let run = explore(
        service(|_, operation, _| {
            let recovers = ["Restore", "Export", "Import"].map(|it| operation.starts_with(it));
            unknown_operation_if(recovers.contains(&true))
        }),
        settings(60),
    )
    .await;
    assert_eq!(run.exit_status(), 3);
}

#[tokio::test(start_paused = true)]
async fn shards_add_up_to_the_whole_run() {
    let mut steps = Vec::new();
    for shard in ["0/1", "0/2", "1/2"] {
        let mut settings = settings(100);
        settings.shard = shard.parse().unwrap();
        steps.push(explore(service(NO_DEFECT), settings).await.recovery.steps);
    }
    assert!(steps[0] == steps[1] + steps[2] && !steps.contains(&0), "{steps:?}");
}

#[tokio::test(start_paused = true)]
async fn the_sdk_finds_a_member_of_the_wrong_type() {
    let check = SdkCheck::default();
    let returns_date_as_text: Defect = |_, operation, _| {
        (operation == "DeleteBackup").then(|| {
            (200, json!({ "BackupDescription": { "BackupDetails": { "BackupCreationDateTime": "2026-01-01" } } }))
        })
    };
    let mut run = explore(check.wrap(service(returns_date_as_text)).unwrap(), settings(0)).await;
    check.report(&mut run.recovery, &Default::default());
    let causes = Vec::from_iter(run.recovery.findings.iter().map(|it| &it.cause));
    assert_eq!(causes, ["aws-sdk-dynamodb cannot parse an answer to DeleteBackup"]);
}

/// Throttles the first attempt of every restore, and accepts only requests of the SDK.
struct SdkOnly;

#[async_trait]
impl Hooks for SdkOnly {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        let attempt = request.headers.iter().find(|(name, _)| name == "amz-sdk-request");
        let Some((_, Some(attempt))) = attempt else {
            panic!("not from the SDK: {}", String::from_utf8_lossy(&request.body));
        };
        if !request.operation.name().starts_with("Restore") || !attempt.contains("attempt=1") {
            return inner.call(request).await;
        }
        Ok(RawAnswer {
            status: 400,
            body: json!({ "__type": "ThrottlingException" }).to_string().into(),
            ..RawAnswer::default()
        })
    }
}

#[tokio::test(start_paused = true)]
async fn the_sdk_sends_and_retries_every_request_of_a_recovery_program() {
    let check = SdkCheck::default();
    let factory: TargetFactory = Arc::new(|| {
        let model = service(NO_DEFECT)();
        Arc::new(ModifiedTarget::with_hooks(model, Arc::new(SdkOnly)))
    });
    let mut run = explore(check.wrap(factory).unwrap(), settings(200)).await;
    check.report(&mut run.recovery, &Default::default());
    let RecoverySummary { findings, not_compared, .. } = &run.recovery;
    assert!(findings.is_empty() && not_compared.is_empty(), "{:?}", run.recovery);
}

#[test]
fn default_exploration_passes_on_the_reference_server_with_and_without_the_sdk() {
    let folder = tempfile::tempdir().unwrap();
    let run = |extra_args: &[&str]| {
        let options =
            ["explore", "--steps", "600", "--small-data", "--expectations", "known.json", "--json", "run.json"];
        program().current_dir(&folder).args(options).args(extra_args).output().unwrap()
    };
    assert_eq!(run(&[]).status.code(), Some(2), "the file is missing");
    for extra_args in [&["--seed", "5", "--update-expectations"][..], &["--sdk"]] {
        let output = run(extra_args);
        assert!(output.status.success(), "{output:?}");
        let report: Exploration =
            serde_json::from_slice(&std::fs::read(folder.path().join("run.json")).unwrap()).unwrap();
        assert!(report.items.seed == 5 && report.items.steps >= 600 && report.recovery.steps >= 60);
    }
}

#[tokio::test(start_paused = true)]
async fn a_rejected_write_is_not_reported_again_as_a_missing_item() {
    let rejects_lists: Defect = |_, operation, request| {
        let has_list = operation == "PutItem" && request["Item"].get("l").is_some();
        has_list.then(|| (400, json!({ "__type": "x#ValidationException" })))
    };
    let run = explore(service(rejects_lists), settings(200)).await.recovery;
    let is_rejection = |cause: &String| cause.contains("PutItem rejects a valid request");
    assert!(!run.findings.is_empty(), "{run}");
    assert!(run.findings.iter().all(|it| is_rejection(&it.cause)), "{run}");
}
