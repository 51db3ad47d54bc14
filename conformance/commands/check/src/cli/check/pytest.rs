//! `check --pytest`: shrinks the failures of a run, and writes each as a standalone test.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use lookback_command::{Bar, CommandError, INTERRUPTED, counted, listen, print};
use lookback_launch::started::{Instance, Launcher};
use lookback_reproduce::{Failure, Limits, files, reproduce};
use lookback_service::owned::supervise;
use lookback_service::setup::TargetSetup;
use serde_json::Value;
use tokio::sync::Mutex;

use super::Check;
use crate::blame::strength::CaseEvidence;
use crate::case::Case;
use crate::cli::args::CheckArgs;
use crate::finding::{Findings, Insight};
use crate::report::{Judged, JudgedCase, causes};
use crate::run::{CaseResult, Options, judge_case};
use crate::target::Target;
use crate::words;

/// The most runs on the service for one test.
const TRIES_MAX: u32 = 1500;

/// Runs the candidates of the shrinker.
struct Service<'a> {
    setup: &'a TargetSetup,
    options: &'a Options,
    /// The guarded target of a service that outlives the run.
    guarded: Option<Arc<dyn Target>>,
    /// The number of the last case, and the process of a started service.
    state: Mutex<(usize, Option<Arc<Instance>>)>,
}

impl Service<'_> {
    async fn run(&self, case: Case) -> Option<CaseResult> {
        let (number, target) = {
            let (number, instance) = &mut *self.state.lock().await;
            *number += 1;
            let target = match &self.setup.started {
                Some((launcher, _)) => usable(launcher, instance).await?,
                None => self.guarded.clone().unwrap_or_else(|| self.setup.target()),
            };
            (*number, target)
        };
        Box::pin(judge_case(&*target, &case, number, self.options))
            .await
            .ok()
    }
}

/// A process that no other case has used, so that a test fails by its own calls.
async fn usable(
    launcher: &Launcher,
    instance: &mut Option<Arc<Instance>>,
) -> Option<Arc<dyn Target>> {
    if let Some(spent) = instance.take_if(|it| it.has_ended() || it.is_too_far_ahead()) {
        spent.stop().await;
    }
    if instance.is_none() {
        *instance = Some(Box::pin(launcher.start()).await.ok()?);
    }
    Some(instance.clone()?)
}

/// The command that writes the test of the most important failure.
pub fn hint(args: &CheckArgs, report: &Judged) -> Option<String> {
    (args.is_external() && args.pytest.is_none() && !args.aws.aws && !args.persistent)
        .then_some(())?;
    let mut cases = causes::cases_in_fix_order(report).into_iter();
    let first = cases.find(|it| {
        it.failure.is_some() && it.standing != crate::expectations::Standing::Expected
    })?;
    Some(format!(
        "hint: for a short standalone test, run {} --pytest tests/\n",
        first.repeat
    ))
}

impl Check<'_> {
    /// One failure for each cause: of each case that was named, or else of the whole run.
    fn failures<'r>(&self, report: &'r Judged) -> Vec<(&'r JudgedCase, Failure)> {
        let (mut seen, mut failures) = (BTreeSet::new(), Vec::new());
        for case in causes::cases_in_fix_order(report) {
            let scope = self.selection.ids.contains(&case.id).then_some(&case.id);
            let mut own = case
                .failure
                .as_ref()
                .map(Failure::all_of)
                .unwrap_or_default();
            own.retain(|it| it.0.tier() <= Some(self.args.tier()));
            // The status of a failed import says no more than its missing items.
            let has_failed_import = own
                .iter()
                .any(|it| matches!(it.0.insight, Some(Insight::FailedImport { .. })));
            own.retain(|it| {
                !(has_failed_import && matches!(it.0.insight, Some(Insight::Failure { .. })))
            });
            // One response tends to be wrong in several places for one reason.
            own.dedup_by(|next, first| {
                let is_same = next.0.step == first.0.step && next.0.is_of_call();
                if is_same && next.is_failed_status() {
                    std::mem::swap(next, first);
                }
                is_same
            });
            failures.extend(
                own.into_iter()
                    .filter(|it| seen.insert((scope, words::cause(&it.0))))
                    .map(|it| (case, it)),
            );
        }
        failures
    }

    /// Returns the exit status, which only a signal or a failed clean-up changes.
    pub(super) async fn write_tests(
        &self,
        folder: &Path,
        setup: &TargetSetup,
        report: &Judged,
        status: u8,
    ) -> Result<u8, CommandError> {
        let failures = self.failures(report);
        if failures.is_empty() {
            print("--pytest: no case has failed, so no test was written\n");
            return Ok(status);
        }
        if let Some((_, first)) = &setup.started {
            first.stop().await;
        }
        let options = &self.args.options_without_reruns(self.corpus, setup)?;
        let owned = setup
            .own(&self.args.aws, &self.args.at, &options.prefix)
            .map(|it| it.announced());
        let guarded = owned
            .as_ref()
            .map(|it| it.target.clone() as Arc<dyn Target>);
        let service = Service {
            setup,
            options,
            guarded,
            state: Mutex::default(),
        };
        let (mut signals, shared) = (listen()?, options.shared.clone());
        let interrupt = tokio::spawn(async move {
            signals.next().await;
            shared.interrupted.store(true, Ordering::Relaxed);
        });
        let bar = Bar::new(failures.len() as u64, "failures shrunk", "");
        let (written, completion) = supervise(
            &Vec::from_iter(&owned),
            listen()?,
            self.shrink_each(folder, &failures, &service, &bar),
        )
        .await;
        bar.finish();
        interrupt.abort();
        written.transpose()?;
        Ok(if options.shared.interrupted.load(Ordering::Relaxed) {
            INTERRUPTED
        } else {
            completion.status(status)
        })
    }

    async fn shrink_each(
        &self,
        folder: &Path,
        failures: &[(&JudgedCase, Failure)],
        service: &Service<'_>,
        bar: &Bar,
    ) -> Result<(), CommandError> {
        let stops = &|| service.options.shared.interrupted.load(Ordering::Relaxed);
        let mut written = Vec::<(Value, PathBuf)>::new();
        for (judged, failure) in failures.iter().take_while(|_| !stops()) {
            let Some(case) = self.corpus.cases.iter().find(|it| it.id == judged.id) else {
                continue;
            };
            let (id, started) = (&case.id, std::time::Instant::now());
            let progress = &|tries, steps| {
                bar.advance(
                    0,
                    format!("{id}: {} left at try {tries}", counted(steps, "step")),
                )
            };
            let limits = Limits {
                tries_max: TRIES_MAX,
                has_movable_clock: service.setup.description.movable_clock,
                stops,
                progress,
            };
            let text = match Box::pin(reproduce(case, failure, limits, |it| service.run(it))).await
            {
                Err(why) => format!(
                    "{id}: no test for \"{}\": {why}\n",
                    words::cause(&failure.0)
                ),
                Ok(shrunk)
                    if let Some((_, path)) = written.iter().find(|it| it.0 == shrunk.calls()) =>
                {
                    format!("{id}: shrinks to the same calls as {}\n", path.display())
                }
                Ok(shrunk) => {
                    let (evidence, findings) = (
                        CaseEvidence::of(self.corpus, case),
                        Findings(vec![failure.0.clone()]),
                    );
                    let stronger = evidence
                        .stronger_clause_for_failure(Some(&findings))
                        .map(|it| it.1);
                    let clause = stronger
                        .or(evidence.clause_of_failed_step(case, &findings))
                        .unwrap_or(case.clause());
                    let name = id.trim_start_matches(crate::expectations::OWN);
                    let test = shrunk.pytest(
                        name,
                        self.corpus,
                        shrunk.clause(clause),
                        &format!("`lookback check`, in the case {id}"),
                    );
                    let path = files::write_new(&files::test_path(folder, name), &test)?;
                    let command = files::pytest_command(
                        &path,
                        self.args.at.endpoint.as_deref(),
                        self.args.at.s3_endpoint.as_deref(),
                    );
                    written.push((shrunk.calls(), path));
                    let limit = if shrunk.is_minimal {
                        ""
                    } else {
                        ", when shrinking was cut short"
                    };
                    let (calls, took_s) = (
                        counted(shrunk.call_count(), "call"),
                        started.elapsed().as_secs_f64(),
                    );
                    format!(
                        "{id}: shrunk to {calls} in {took_s:.1} s{limit}: {}\n{}  {command}\n",
                        shrunk.title(),
                        shrunk.outline()
                    )
                }
            };
            bar.progress_bar.suspend(|| print(&format!("\n{text}")));
            bar.advance(1, String::new());
        }
        Ok(())
    }
}
