//! Shrinks each *breach*, a failure that has broken a promise, so that the promise's row in the report can name what
//! triggers the failure. The long program that found the breach has many steps that are irrelevant to it.

use lookback_case_format::case::Case;
use lookback_command::{Bar, CommandError, counted};
use lookback_findings::finding::Finding;
use lookback_reproduce::{Limits, TrackedFailure, reproduce};
use lookback_setup::owned::Completion;
use lookback_setup::setup::TargetSetup;

use super::CheckCommand;
use super::candidates::CandidateRunner;
use crate::check::promises::damage;
use crate::check::promises::generated::is_history;
use crate::report::promises::{self, Shrunk};
use crate::report::{CaseReport, Report};

/// The most runs on the service for one reason.
const TRIES_MAX: u32 = 300;
/// The most failures to shrink. Shrinking may move a failure to another promise, and so uncover the next one.
const FAILURES_MAX: usize = 6;

/// The failure that decides the answer for a promise.
struct Deciding<'a> {
    case: &'a Case,
    run: &'a CaseReport,
    breach: &'a Finding,
}

impl CheckCommand<'_> {
    /// Rewrites the rows of the report, and returns how the clean-up has gone. On a real clock nothing runs, because
    /// each try would wait.
    pub(super) async fn shrink_breaches(
        &self,
        setup: &TargetSetup,
        report: &mut Report,
    ) -> Result<Completion, CommandError> {
        if !setup.description.movable_clock || self.next_breach(report, &[]).is_none() {
            return Ok(Completion::default());
        }
        let bar = Bar::new(0, "failures shrunk", "");
        let work = async |service: &CandidateRunner<'_>| {
            let mut all = Vec::new();
            while let Some(deciding) = self.next_breach(report, &all)
                && all.len() < FAILURES_MAX
                && !service.is_interrupted()
            {
                bar.progress_bar.inc_length(1);
                all.push(self.shrink_breach(&deciding, service, &bar).await);
                report.promises = promises::whole_rows(self.corpus, report, &all, self.args.strict);
                bar.advance(1, String::new());
            }
        };
        let (_, completion) = self.with_candidate_runner(setup, work).await?;
        bar.finish();
        Ok(completion)
    }

    /// Shrinks the first damage in each long history that `--case` names. The `details` line of a broken promise prints
    /// such a command.
    pub(super) async fn shrink_named_histories(
        &self,
        setup: &TargetSetup,
        report: &mut Report,
    ) -> Result<Completion, CommandError> {
        let is_named_history =
            |case: &&Case| self.args.cases.contains(&case.id) && (case.is_long_history() || is_history(&case.id));
        let mut damaged = Vec::new();
        for case in self.corpus.cases.iter().filter(is_named_history) {
            let run = report.cases.iter().find(|it| it.id == case.id);
            let breach = run.and_then(|it| Some(damage::of(case, it).first()?.1.clone()));
            damaged.extend(breach.map(|it| (case, it)));
        }
        // `--pytest` shrinks them itself.
        let may_shrink = setup.description.movable_clock && self.args.pytest.is_none();
        if !may_shrink || damaged.is_empty() || damaged.len() > FAILURES_MAX {
            return Ok(Completion::default());
        }
        let bar = Bar::new(damaged.len() as u64, "failures shrunk", "");
        let work = async |service: &CandidateRunner<'_>| {
            for (case, breach) in &damaged {
                if let Some(run) = report.cases.iter_mut().find(|it| it.id == case.id) {
                    let deciding = Deciding { case, run, breach };
                    let shrunk = self.shrink_breach(&deciding, service, &bar).await;
                    run.shrunk = shrunk.into_failure_report();
                }
                bar.advance(1, String::new());
            }
        };
        let (_, completion) = self.with_candidate_runner(setup, work).await?;
        bar.finish();
        Ok(completion)
    }

    /// The first failure that gives a row a vague reason, and is not among those that are `shrunk`.
    fn next_breach<'r>(&'r self, report: &'r Report, shrunk: &[Shrunk]) -> Option<Deciding<'r>> {
        report.promises.iter().find_map(|row| {
            let (id, breach) = row.case.as_ref().zip(row.breach.as_deref())?;
            let case = self.corpus.cases.iter().find(|it| it.id == *id)?;
            let run = report.cases.iter().find(|it| it.id == *id)?;
            let is_new = shrunk.iter().all(|it| !it.is_of(id, breach));
            (row.is_vague && is_new).then_some(Deciding { case, run, breach })
        })
    }

    async fn shrink_breach(&self, deciding: &Deciding<'_>, service: &CandidateRunner<'_>, bar: &Bar) -> Shrunk {
        let Deciding { case, run, breach } = deciding;
        let limits = Limits {
            tries_max: TRIES_MAX,
            has_movable_clock: true,
            has_forced_clock: service.pool.has_forced_clock(),
            stops: &|| service.is_interrupted(),
            progress: &|tries, steps| {
                let left = counted(steps, "step");
                bar.advance(0, format!("{}: {left} left at try {tries}", case.id));
            },
        };
        let mut failures = run.failure.iter().flat_map(TrackedFailure::all_of);
        let is_breach = |it: &TrackedFailure| it.finding.step == breach.step && it.finding.blamed == breach.blamed;
        let mut reproduction = None;
        if let Some(failure) = failures.find(is_breach) {
            let run_candidate = |it| service.run(it, run.check_log.time_of_day_s);
            reproduction = Box::pin(reproduce(case, &failure, limits, run_candidate)).await.ok();
        }
        Shrunk::new(self.corpus, &case.id, breach, reproduction.as_ref())
    }
}
