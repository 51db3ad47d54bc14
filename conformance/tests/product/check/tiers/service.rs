//! The reference model with defects injected into its responses, and helpers that run the built-in cases on it.

use std::sync::{Arc, LazyLock};

use async_trait::async_trait;
use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_check::report::{Outcome, Report, RunInfo, TargetReport, terminal};
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_findings::finding::Tier;
use lookback_in_process::model::Model;
use lookback_runner::run::{CaseResult, Options, judge_case};
use lookback_stored_files::expectations::standing::Rules;
use lookback_stored_files::expectations::{Criteria, Expectations};
use serde_json::Value;

use crate::hooks::modified_target::{Hooks, ModifiedTarget};

/// The id of a case that backs up and restores generated edge-case items.
pub const GENERATED_DATA_CASE: &str = "data-backup/restores-numbers";

/// The built-in test suite, with only one of the slow `data-*` cases.
pub static CORPUS: LazyLock<Corpus> = LazyLock::new(|| {
    lookback_case_format::corpus::shared()
        .unwrap()
        .part(|case| !case.kind().is_data_case() || case.id == GENERATED_DATA_CASE)
});

/// Takes an operation's name and changes the JSON body of its response. A body that gets a `__type` member becomes an
/// error.
pub type Defect = fn(&str, &mut Value);

struct Defects(Vec<Defect>);

#[async_trait]
impl Hooks for Defects {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        let mut answer = inner.call(request).await?;
        if let Ok(mut body) = serde_json::from_slice::<Value>(&answer.body) {
            for defect in &self.0 {
                defect(request.operation.name(), &mut body);
            }
            if body["__type"] == "x#InternalServerError" {
                answer.status = 500;
            } else if body.get("__type").is_some() {
                answer.status = answer.status.max(400);
            }
            answer.body = body.to_string().into_bytes();
        }
        Ok(answer)
    }
}

/// Runs each chosen case on a fresh model with these defects.
pub async fn run_where(defects: &[Defect], is_chosen: impl Fn(&Case) -> bool) -> Vec<CaseResult> {
    let (options, mut runs) = (Options::new(), Vec::new());
    for case in CORPUS.cases.iter().filter(|case| is_chosen(case)) {
        let model = Arc::new(Model::new(Default::default()));
        let target = ModifiedTarget::with_hooks(model, Arc::new(Defects(defects.to_vec())));
        runs.push(judge_case(&target, case, runs.len(), &options).await.unwrap());
    }
    assert!(!runs.is_empty());
    runs
}

/// Runs the case with this id on a model with these defects.
pub async fn run(defects: &[Defect], id: &str) -> Vec<CaseResult> {
    run_where(defects, |case| case.id == id).await
}

/// The list of known failures that `--update-expectations` would write for these runs.
pub fn expectations_from(runs: &[CaseResult]) -> Expectations {
    let mut known = Expectations::default();
    known.record(runs, &CORPUS.cases, &CORPUS.ids(), "unused", "2026-01-01");
    lookback_files::read(&known.text(), 1).unwrap()
}

/// Reports the runs against the `known` failures, ignoring differences less severe than `tier`.
pub fn report(runs: &[CaseResult], known: Option<&Expectations>, tier: Tier) -> Report {
    let rules = Rules { expectations: known.cloned(), ..Rules::default() };
    let criteria = Criteria::new(&CORPUS, &rules, tier);
    Report::of_results(&CORPUS, runs, &criteria, run_info())
}

/// The report as a terminal shows it.
pub fn printed(report: &Report, layout: terminal::Layout) -> String {
    let is_gate = report.cases.iter().any(|case| case.expected.is_some());
    terminal::of_run(report, layout, &Outcome::of(report), is_gate, false, &CORPUS)
}

pub fn run_info() -> RunInfo {
    RunInfo {
        target: TargetReport { name: "service".to_owned(), url: None, versions: Vec::new(), movable_clock: true },
        profile: "full".to_owned(),
        took_s: 1.0,
        repeat: "lookback check".to_owned(),
    }
}
