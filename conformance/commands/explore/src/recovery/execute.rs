//! Runs recovery programs as test cases, and maps each failure back to the program step that caused it.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use lookback_cases::case::{Case, load};
use lookback_cases::finding::{Blamed, RecoveryPath};
use lookback_cases::released::outline::by_step;
use lookback_cases::run::{
    CaseResult, Options, RerunPolicy, TargetLost, Verdict, judge_case, judge_many,
};
use lookback_cases::target::model::Model;
use lookback_cases::tier::Tier;
use lookback_traffic::recovery::{Origin, Program, Script};

use super::{Explorer, Finding};
use crate::expectations::Gate;

/// Why a run ends early.
#[derive(Debug, thiserror::Error)]
pub(super) enum Abort {
    #[error(transparent)]
    TargetUnreachable(#[from] TargetLost),
    #[error("a generated case is invalid, which is a defect of Lookback: {0}")]
    InvalidCase(String),
}

/// A program, the test case generated from it, and the result of running that case.
pub(super) struct Execution {
    pub program: Program,
    /// The steps of the test case, each with the program step that it came from (its origin).
    pub script: Script,
    pub case: Case,
    pub run: CaseResult,
}

impl Explorer {
    pub(super) fn is_interrupted(&self) -> bool {
        self.settings.shared.interrupted.load(Ordering::Relaxed)
    }

    /// Runs cases concurrently. The results are sorted by id.
    pub(super) async fn run_cases(
        &self,
        cases: &[Case],
        wait_s_max: u64,
        on_finished: impl FnMut(&CaseResult),
    ) -> Result<Vec<CaseResult>, TargetLost> {
        let defaults = Options::new();
        let options = Options {
            prefix: format!(
                "{}-{}",
                defaults.prefix,
                self.batch_count.fetch_add(1, Ordering::Relaxed)
            ),
            wait_s_max: wait_s_max as f64,
            shared: Arc::clone(&self.settings.shared),
            // Never rerun a failed case to confirm it: shrinking repeats it anyway. This policy accepts every result, and
            // allows no confirmations (`proofs`).
            expecting: Some(RerunPolicy {
                expects: Arc::new(|_| true),
                proofs: 0,
            }),
            ..defaults
        };
        judge_many(
            &*self.target,
            &Vec::from_iter(cases),
            self.settings.jobs,
            &options,
            on_finished,
        )
        .await
    }

    /// Runs programs concurrently, and calls `on_finished` as each one ends.
    pub(super) async fn execute(
        &self,
        programs: Vec<Program>,
        wait_s_max: u64,
        on_finished: impl Fn(&Program),
    ) -> Result<Vec<Execution>, Abort> {
        let scripts: Vec<Script> = programs.iter().map(Program::script).collect();
        let cases = scripts.iter().enumerate().map(|(position, script)| {
            let id = format!("recovery/{position:06}");
            load::parse(&id, &id, &script.case_file("A recovery program", "", ""))
                .map_err(|error| Abort::InvalidCase(error.to_string()))
        });
        let cases = cases.collect::<Result<Vec<_>, _>>()?;
        let on_finished = |run: &CaseResult| {
            cases
                .iter()
                .zip(&programs)
                .filter(|(case, _)| case.id == run.id)
                .for_each(|(_, program)| on_finished(program))
        };
        let runs = self.run_cases(&cases, wait_s_max, on_finished).await?;
        let combined = programs.into_iter().zip(scripts).zip(cases).zip(runs);
        Ok(combined
            .map(|(((program, script), case), run)| Execution {
                program,
                script,
                case,
                run,
            })
            .collect())
    }
}

const LIVE_TABLE: &str = "live table";

/// Runs a case on the reference model, and returns why it does not pass; `None` if it passes.
pub(super) async fn model_failure(case: &Case) -> Option<String> {
    match judge_case(&Model::new(Default::default()), case, 0, &Options::new()).await {
        Ok(run) if run.verdict == Verdict::Pass => None,
        Ok(run) => Some(explanation(&run)),
        Err(error) => Some(error.to_string()),
    }
}

/// Why a case did not pass.
pub(super) fn explanation(run: &CaseResult) -> String {
    run.failure
        .as_ref()
        .map(lookback_cases::words::summary)
        .or(run.reason.clone())
        .unwrap_or_default()
}

impl Execution {
    /// The findings up to the first step with wrong or unrecoverable data ([`Tier::Data`]). Later findings are dropped, because
    /// they may only be consequences, unless the gate judges whole programs.
    pub fn findings(&self, gate: &Gate) -> Vec<Finding> {
        let mut findings = Vec::new();
        let mut step_with_wrong_data = None;
        for difference in self.run.failure.iter().flat_map(by_step) {
            if step_with_wrong_data.is_some_and(|step| step != difference.step) {
                break;
            }
            let origin = difference
                .step
                .and_then(|step| self.script.origins().get(step))
                .cloned()
                .unwrap_or_default();
            // A failure in a step that recovers items has the highest severity (`Tier::Data`). The exception is a read that
            // follows a Scan with the right items: it keeps the severity that the runner assigned.
            let is_follow_up_read = origin.compares_items && difference.is_about_items;
            let tier = if origin.is_needed_for_recovery && !is_follow_up_read {
                Tier::Data
            } else {
                difference.tier
            };
            // The paths are still judged after a defect of the live table.
            let is_live = difference.blamed.is_live_table();
            if tier == Tier::Data && !is_live && !gate.judges_whole_programs {
                step_with_wrong_data = Some(difference.step);
            }
            let step = difference
                .step
                .and_then(|it| Some((it, self.case.steps.get(it)?)));
            let own_path = step
                .and_then(|(index, step)| RecoveryPath::of_compared_items(&self.case, index, step));
            let own_subject = step.map_or("preparation", |_| &origin.subject);
            // A program calls a copy a live table once it writes to it, and knows nothing of what an earlier path has lost.
            let is_other = |path| own_path != Some(path) || own_subject == LIVE_TABLE;
            let (subject, clause) = match difference.blamed {
                Blamed::Path(path) if is_other(path) => {
                    (path.display_name(), path.guarantee_clause())
                }
                Blamed::Unjudged => (difference.blamed.culprit(), origin.clause),
                _ if is_live => (LIVE_TABLE, "ITEM-024"),
                _ => (own_subject, origin.clause),
            };
            findings.push(Finding {
                program: Some(self.program.ending_at(origin.step)),
                clause: clause.to_owned(),
                has_wrong_items: difference.is_about_items,
                former_cause: (!is_live).then(|| format!("{own_subject}: {}", difference.cause)),
                ..Finding::new(
                    tier,
                    format!("{subject}: {}", difference.cause),
                    difference.detail,
                )
            });
        }
        findings
    }

    /// The verdict and the reason, if the program ended inconclusively: it neither passed nor failed.
    pub fn inconclusive_verdict(&self) -> Option<(Verdict, &str)> {
        match (&self.run.failure, self.run.verdict) {
            (Some(failure), _) => failure.ending(),
            (None, Verdict::Pass) => None,
            (None, verdict) => Some((verdict, self.run.reason.as_deref().unwrap_or_default())),
        }
    }

    /// The descriptions of the restores, exports and imports that verifiably returned the right items. Those whose result
    /// may be empty are left out, because that proves nothing.
    pub fn verified(&self) -> impl Iterator<Item = &str> {
        self.passed_steps()
            .filter(|it| it.compares_items && !it.may_be_empty)
            .map(|it| it.subject.as_str())
    }

    /// The origins of the steps before the first difference.
    pub fn passed_steps(&self) -> impl Iterator<Item = &Origin> {
        let passed_step_count = match &self.run.failure {
            Some(failure) => by_step(failure).first().and_then(|it| it.step).unwrap_or(0),
            None if self.run.verdict == Verdict::Pass => usize::MAX,
            None => 0,
        };
        self.script.origins().iter().take(passed_step_count)
    }
}
