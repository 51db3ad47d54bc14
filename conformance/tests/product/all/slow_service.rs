//! A correct service that is slow: as slow as AWS was ever recorded or documented to be, or slower. Lookback takes its
//! clock for a real one where `--aws` would, but each wait only moves it.

use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use lookback_case_format::case::Case;
use lookback_check::cli::CheckArgs;
use lookback_check::report::{Outcome, Report, terminal};
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_explore::judge::recovery::RecoverySummary;
use lookback_explore::run::Explorer;
use lookback_explore::settings::Settings as ExploreSettings;
use lookback_findings::finding::Tier;
use lookback_in_process::model::Model;
use lookback_reference::{Choices, Settings};
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Server};
use lookback_runner::run::{CaseResult, Options, Verdict, judge_case};
use lookback_stored_files::expectations::Criteria;
use lookback_stored_files::expectations::standing::Rules;
use serde_json::{Value, json};

use crate::check::tiers::service::run_info;
use crate::hooks::modified_target::{Hooks, ModifiedTarget};
use crate::program::{CommandOutput, lookback};

pub fn slowest() -> Choices {
    Choices { takes_longest: true, has_long_restores: true, ..Choices::adversarial(7) }
}

fn settings(choices: Choices) -> Settings {
    Settings { choices, ..Settings::default() }
}

fn on_real_clock(choices: Choices) -> ModifiedTarget {
    let mut target = ModifiedTarget::new(Arc::new(Model::new(settings(choices))));
    target.description.movable_clock = false;
    target
}

async fn run_as_on_aws(target: &dyn Target, case: &Case) -> CaseResult {
    let mut args = CheckArgs::default();
    args.aws.aws = true;
    let options = Options { wait_s_max: args.wait_s_max(), ..Options::new() };
    judge_case(target, case, 0, &options).await.unwrap()
}

/// Keeps a status pending for so long after it is first reported.
struct Pending {
    pointer: &'static str,
    status: &'static str,
    delay_s: f64,
    first_seen_s: OnceLock<f64>,
}

#[async_trait]
impl Hooks for Pending {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        let (mut answer, now_s) = (inner.call(request).await?, inner.now().await?);
        let mut body: Value = serde_json::from_slice(&answer.body).unwrap();
        if let Some(status) = body.pointer_mut(self.pointer)
            && now_s < self.first_seen_s.get_or_init(|| now_s) + self.delay_s
        {
            *status = json!(self.status);
            answer.body = body.to_string().into_bytes();
        }
        Ok(answer)
    }
}

#[tokio::test(start_paused = true)]
async fn slow_work_passes_and_endless_work_never_does() {
    let corpus = lookback_case_format::corpus::shared().unwrap();
    for (id, pointer, status) in [
        ("data-export/story-short", "/ExportDescription/ExportStatus", "IN_PROGRESS"),
        ("export-full/item-count", "/ExportDescription/ExportStatus", "IN_PROGRESS"),
        ("import/several-items-without-line-feeds", "/ImportTableDescription/ImportStatus", "IN_PROGRESS"),
        ("restore/all-items", "/BackupDescription/BackupDetails/BackupStatus", "CREATING"),
        ("table/new-index-leaves-out-other-types", "/Table/GlobalSecondaryIndexes/0/IndexStatus", "CREATING"),
    ] {
        let case = corpus.cases.iter().find(|it| it.id == id).unwrap();
        for (has_movable_clock, delay_s, verdict) in [
            (false, 32.0 * 60.0, Verdict::Pass),
            (true, 32.0 * 60.0, Verdict::Pass),
            (false, f64::INFINITY, Verdict::Indeterminate),
            (true, f64::INFINITY, Verdict::Fail),
        ] {
            let mut target = on_real_clock(Choices::exact());
            target.description.movable_clock = has_movable_clock;
            target.hooks = Arc::new(Pending { pointer, status, delay_s, first_seen_s: OnceLock::new() });
            let run = run_as_on_aws(&target, case).await;
            assert_eq!(run.verdict, verdict, "{delay_s} s, movable: {has_movable_clock}: {run:?}");
        }
    }
}

/// A restored table with a sort key stays CREATING.
struct StuckRestores;

#[async_trait]
impl Hooks for StuckRestores {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        let mut answer = inner.call(request).await?;
        let mut body: Value = serde_json::from_slice(&answer.body).unwrap();
        let table = &body["Table"];
        if table["TableName"].to_string().contains("-restored") && table["KeySchema"][1].is_object() {
            body["Table"]["TableStatus"] = json!("CREATING");
            answer.body = body.to_string().into_bytes();
        }
        Ok(answer)
    }
}

#[tokio::test(start_paused = true)]
async fn a_restore_that_never_ends_fails_where_a_plainer_one_does_end() {
    let corpus = lookback_case_format::corpus::shared().unwrap();
    let mut cases = corpus.cases.iter();
    let case = cases.find(|it| it.id == "restore/indexes-hold-the-items");
    let model = Arc::new(Model::new(Settings::default()));
    let mut target = ModifiedTarget::with_hooks(model, Arc::new(StuckRestores));
    // A service with an address may work in real time.
    target.description.url = Some(crate::closed_port::url());
    target.description.http = true;
    for (wait_s_max, verdict) in [(29.0, Verdict::Indeterminate), (31.0, Verdict::Fail)] {
        let options = Options { wait_s_max, ..Options::new() };
        let run = judge_case(&target, case.unwrap(), 0, &options).await.unwrap();
        assert_eq!(run.verdict, verdict, "{run:?}");
        let criteria = Criteria::new(corpus, &Rules::default(), Tier::Wording);
        let report = Report::of_results(corpus, &[run], &criteria, run_info());
        let outcome = Outcome::of(&report);
        let text = terminal::of_run(&report, Default::default(), &outcome, false, false, corpus);
        assert_eq!(text.contains("a table stays CREATING"), verdict == Verdict::Fail, "{text}");
    }
}

async fn assert_none_fails(is_chosen: impl Fn(&Case) -> bool) {
    let (corpus, mut problems) = (lookback_case_format::corpus::shared().unwrap(), Vec::new());
    let cases = Vec::from_iter(corpus.cases.iter().filter(|it| is_chosen(it)));
    assert!(!cases.is_empty());
    for case in cases {
        let run = run_as_on_aws(&on_real_clock(slowest()), case).await;
        let is_lost = matches!(run.verdict, Verdict::Fail | Verdict::Indeterminate);
        if is_lost || !run.leftovers.is_empty() {
            let failure = run.failure.map(|it| lookback_findings::words::summary(&it));
            problems.push(format!("{} {failure:?} {:?} {:?}", run.id, run.reason, run.leftovers));
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
}

#[tokio::test(start_paused = true)]
async fn check_outwaits_the_slowest_indexes() {
    assert_none_fails(|it| it.source().to_string().contains("GlobalSecondaryIndexUpdates") && !it.has_generated_data())
        .await;
}

#[tokio::test(start_paused = true)]
#[ignore = "takes minutes; .ci/run full runs it"]
async fn check_outwaits_the_slowest_service() {
    assert_none_fails(|_| true).await;
}

async fn explore_on_real_clock(choices: Choices, edit: impl FnOnce(&mut ExploreSettings)) -> RecoverySummary {
    let mut settings = ExploreSettings::default();
    (settings.seed, settings.keeps_going) = (7, true);
    settings.has_small_data = true;
    edit(&mut settings);
    let target = move || Arc::new(on_real_clock(choices.clone())) as _;
    let mut summary = RecoverySummary::default();
    Explorer::new(Arc::new(target), settings).explore(&mut summary).await;
    assert!(summary.findings.is_empty() && summary.steps > 0, "{summary}");
    summary
}

#[tokio::test(start_paused = true)]
#[ignore = "takes minutes; .ci/run full runs it"]
async fn recovery_programs_find_nothing_in_the_slowest_service() {
    for seed in 0..20 {
        let summary = explore_on_real_clock(slowest(), |it| {
            (it.seed, it.steps, it.wait_s_max) = (seed, 90, 7_200);
        });
        assert_eq!(summary.await.not_compared, [""; 0], "seed {seed}");
    }
}

#[tokio::test(start_paused = true)]
async fn on_a_real_clock_recovery_programs_judge_what_fits_into_their_waits() {
    let without_lag = Choices { restorable_lag_us: 0, ..Choices::exact() };
    for (choices, wait_s_max, left_out) in [
        (without_lag, 75, &["incremental exports"][..]),
        (Choices::exact(), 75, &["exact restores to a point in time", "incremental exports"]),
        (Choices::typical(), 7_200, &[]),
    ] {
        let summary = explore_on_real_clock(choices, |it| (it.steps, it.wait_s_max) = (90, wait_s_max)).await;
        assert!(summary.not_compared.is_empty(), "{summary}");
        let for_time = summary.left_out.iter().filter(|it| it.1.contains("--max-wait"));
        assert_eq!(Vec::from_iter(for_time.map(|it| it.0)), left_out, "{summary}");
        for subject in ["backup", "SYSTEM backup", "point in time", "full export"] {
            let is_verified = summary.verified.keys().any(|it| it.starts_with(subject));
            assert!(is_verified, "{subject}: {summary}");
        }
    }
}

async fn on_slowest_server(words: &str) -> CommandOutput {
    let config = Config { clock: ClockKind::Manual, settings: settings(slowest()), ..Config::default() };
    let server = Server::start(config).await.unwrap();
    let words = format!("{words} --endpoint {}", server.url());
    let run = move || lookback(&Vec::from_iter(words.split(' ')));
    tokio::task::spawn_blocking(run).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes minutes; .ci/run full runs it"]
async fn soak_and_explore_find_nothing_in_the_slowest_service() {
    for words in [
        "soak --seed 7 --seconds 120 --clients 2",
        "explore --seed 7 --steps 1000 --focus recovery --small-data --keep-going --max-wait 1",
    ] {
        let output = on_slowest_server(words).await;
        assert!(matches!(output.status, Some(0 | 3)), "{}{}", output.out, output.err);
    }
}
