//! The reference model with defects injected into its answers, and helpers that run the built-in cases on it.

use std::sync::LazyLock;
use std::time::Duration;

use futures::future::BoxFuture;
use serde_json::Value;

use crate::case::Case;
use crate::corpus::{Corpus, Source};
use crate::expectations::standing::Rules;
use crate::expectations::{Expectations, Policy};
use crate::report::{Report, RunInfo, TargetReport};
use crate::run::{CaseRun, Options, run_case};
use crate::target::buckets::Buckets;
use crate::target::model::Model;
use crate::target::{Description, RawAnswer, Request, Target, Unreachable};
use crate::tier::Tier;
use crate::tier::path::is_data_case_id;

/// The id of a case that backs up and restores generated edge-case items.
pub const GENERATED_DATA_CASE: &str = "data-backup/restores-numbers";

/// The built-in test suite, with only one of the slow `data-*` cases.
pub static CORPUS: LazyLock<Corpus> = LazyLock::new(|| {
    let mut corpus = Corpus::load(&Source::BuiltIn).unwrap();
    corpus
        .cases
        .retain(|case| !is_data_case_id(&case.id) || case.id == GENERATED_DATA_CASE);
    corpus
});

/// Takes an operation's name and changes the JSON body of its answer. A body that gets a `__type` member becomes an error.
pub type Defect = fn(&str, &mut Value);

/// The reference model, with the defects applied to each answer.
struct DefectiveModel(Model, Vec<Defect>);

impl Target for DefectiveModel {
    fn describe(&self) -> &Description {
        self.0.describe()
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(async {
            let mut answer = self.0.call(request).await?;
            if let Ok(mut body) = serde_json::from_slice::<Value>(&answer.body) {
                self.1
                    .iter()
                    .for_each(|defect| defect(&request.operation, &mut body));
                if body.get("__type").is_some() {
                    answer.status = if body["__type"] == "x#InternalServerError" {
                        500
                    } else {
                        answer.status.max(400)
                    };
                }
                answer.body = body.to_string().into_bytes();
            }
            Ok(answer)
        })
    }

    fn wait(&self, time: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        self.0.wait(time)
    }

    fn now(&self) -> BoxFuture<'_, Result<f64, Unreachable>> {
        self.0.now()
    }

    fn buckets(&self) -> Option<&dyn Buckets> {
        self.0.buckets()
    }
}

/// Runs each chosen case on a fresh model with these defects.
pub async fn run_where(defects: &[Defect], is_chosen: impl Fn(&Case) -> bool) -> Vec<CaseRun> {
    let (options, mut runs) = (Options::new(), Vec::new());
    for case in CORPUS.cases.iter().filter(|case| is_chosen(case)) {
        let target = DefectiveModel(Model::new(Default::default()), defects.to_vec());
        runs.push(run_case(&target, case, runs.len(), &options).await.unwrap());
    }
    assert!(!runs.is_empty());
    runs
}

/// Runs the case with this id on a model with these defects.
pub async fn run(defects: &[Defect], id: &str) -> Vec<CaseRun> {
    run_where(defects, |case| case.id == id).await
}

/// The list of known failures that `--update-expectations` would write for these runs.
pub fn expectations_from(runs: &[CaseRun]) -> Expectations {
    let mut known = Expectations::default();
    known.update(runs, &CORPUS.cases, "unused", "2026-01-01");
    lookback_files::read(&known.text(), 1).unwrap()
}

/// Reports the runs against the `known` failures, ignoring differences less severe than `tier`.
pub fn report(runs: &[CaseRun], known: Option<&Expectations>, tier: Tier) -> Report {
    let rules = Rules {
        expectations: known.cloned(),
        ..Rules::default()
    };
    let info = RunInfo {
        target: TargetReport {
            name: "service".to_owned(),
            url: None,
            versions: Vec::new(),
            movable_clock: true,
        },
        profile: "full".to_owned(),
        took_s: 1.0,
        repeat: "lookback check".to_owned(),
    };
    Report::judged(&CORPUS, runs, &Policy::new(&CORPUS, &rules, tier), info)
}
