//! Runs the same cases on the baseline and the changed build at once: the first runs, then the repetitions (*turns*).

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use futures::FutureExt as _;
use futures::future::join_all;
use lookback_case_format::case::Case;
use lookback_command::{Bar, CommandError, Signals, counted, print_diagnostic};
use lookback_engine::baseline::{Job, Repeater, RunPair};
use lookback_findings::finding::Tier;
use lookback_judge::baseline::{CheckId, CheckedRun, table_probe};
use lookback_runner::run::{CaseResult, Verdict};
use lookback_setup::baseline::{creates_no_table, of_baseline};
use tokio::sync::{OnceCell, oneshot};

use super::CheckCommand;
use super::build::{Build, FirstRun};

/// The results of some cases on the baseline, and those on the change.
pub type BothResults = [Vec<CaseResult>; 2];

/// Up to this many seconds, the cases of a turn run on one process.
const SHORT_TURN_S: f64 = 10.0;

pub struct Builds<'a> {
    pub baseline: Build<'a>,
    pub change: Build<'a>,
    pub cases: Vec<&'a Case>,
    /// The duration of each case in the first run of the changed build.
    pub took_s: BTreeMap<String, f64>,
    pub turns_max: OnceCell<usize>,
    pub signals: RefCell<Signals>,
    pub started: Instant,
}

/// Runs both builds side by side, so that they have the same load. Neither is abandoned, so that both clean up.
pub async fn both<T>(
    baseline: impl Future<Output = Result<T, CommandError>>,
    change: impl Future<Output = Result<T, CommandError>>,
) -> Result<[T; 2], CommandError> {
    let (baseline, change) = tokio::join!(baseline, change);
    Ok([baseline.map_err(of_baseline)?, change?])
}

/// The checks in which the first run is worse than the second, and those in which it is better.
fn differing_checks(runs: [&CaseResult; 2]) -> [Vec<CheckId>; 2] {
    let [one, other] = &runs.map(|it| CheckedRun::new(it.clone()).results);
    [(one, other), (other, one)].map(|(own, other)| {
        let differences = own.worse_than(other, Tier::Wording);
        differences.iter().map(|it| it.id.clone()).collect()
    })
}

fn is_repetition(first: &CaseResult, second: &CaseResult) -> bool {
    let [first, second] = [first, second].map(|it| CheckedRun::new(it.clone()).results);
    first.is_wrong_like(&second)
}

/// Pairs the results of each case. A case may have run several times.
pub fn paired([baseline, change]: BothResults) -> Vec<RunPair<CheckedRun>> {
    let mut of_baseline = BTreeMap::<String, Vec<CaseResult>>::new();
    for result in baseline {
        of_baseline.entry(result.id.clone()).or_default().push(result);
    }
    let pairs = change.into_iter().filter_map(|result| {
        Some(RunPair {
            sample: result.id.clone(),
            baseline: CheckedRun::new(of_baseline.get_mut(&result.id)?.pop()?),
            change: CheckedRun::new(result),
        })
    });
    pairs.collect()
}

impl Builds<'_> {
    /// The runs of a repetition, or `None` if a build has not started for it. The results so far still count then.
    fn unless_start_failed(
        &self,
        runs: Result<BothResults, CommandError>,
    ) -> Result<Option<BothResults>, CommandError> {
        match runs {
            Ok(runs) => Ok(Some(runs)),
            Err(error) if self.baseline.has_failed_start.get() || self.change.has_failed_start.get() => {
                lookback_command::warn(&format!("a repetition is not judged: {error}"));
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    pub async fn first_runs(&self, check: &CheckCommand<'_>) -> Result<[FirstRun; 2], CommandError> {
        let (has_ended, end) = oneshot::channel::<()>();
        let baseline = self.baseline.first_run(check, &self.cases, false).inspect(|_| drop(has_ended));
        let change = async {
            let run = self.change.first_run(check, &self.cases, true).await;
            let bar = Bar::new(1, "runs", "waiting for the baseline");
            let _ = end.await;
            bar.finish();
            run
        };
        both(Box::pin(baseline), Box::pin(change)).await
    }

    /// Runs on the baseline the generated programs that only the change has generated, and has not passed. The builds
    /// generate other programs if they differ in their features, or in the promises that their cases leave standing.
    pub async fn complete_baseline(&self, [baseline, change]: &mut BothResults) -> Result<(), CommandError> {
        let lacks_baseline = |case: &&Case| {
            change.iter().any(|it| it.id == case.id && it.verdict != Verdict::Pass)
                && baseline.iter().all(|it| it.id != case.id)
        };
        let cases = Vec::from_iter(self.cases.iter().copied().filter(lacks_baseline));
        if !cases.is_empty() {
            let results = self.baseline.turn(&cases, false).await;
            baseline.extend(results.map_err(of_baseline)?);
            baseline.sort_by(|one, other| one.id.cmp(&other.id));
        }
        Ok(())
    }

    /// Decides whether the source table or the recovery path is at fault for wrong bulk data. That takes another run,
    /// so it is done only for cases in which the builds differ.
    pub async fn complete_blame(&self, [baseline, change]: &mut BothResults) -> Result<(), CommandError> {
        let spare = |spares| [&self.baseline, &self.change].map(|it| it.spares_blame.set(spares));
        spare(false);
        for now in change {
            let Some(before) = baseline.iter_mut().find(|it| it.id == now.id) else {
                continue;
            };
            if let Some([of_baseline, of_change]) = self.results_with_blame(before, now).await? {
                *before = of_baseline;
                *now = of_change.with_losses(&now.losses);
            }
        }
        spare(true);
        Ok(())
    }

    /// Runs a case with bulk data again on both builds, if they differ and a result lacks its source scans. `None` if
    /// the first results stay.
    async fn results_with_blame(
        &self,
        before: &CaseResult,
        now: &CaseResult,
    ) -> Result<Option<[CaseResult; 2]>, CommandError> {
        if !before.lacks_source_scans() && !now.lacks_source_scans() {
            return Ok(None);
        }
        let mut cases = self.cases.iter();
        let is_bulk = cases.any(|case| case.id == now.id && case.has_bulk_data());
        if !is_bulk || self.change.is_interrupted.get() {
            return Ok(None);
        }
        let differing = differing_checks([before, now]);
        if differing.iter().all(Vec::is_empty) {
            return Ok(None);
        }
        let Some(runs) = self.unless_start_failed(self.turn(&[&now.id]).await)? else {
            return Ok(None);
        };
        let results = runs.map(|mut run| run.pop());
        let [Some(of_baseline), Some(of_change)] = results else {
            return Ok(None);
        };
        // If the second run shows something else, the defect may be intermittent, so the first results stay.
        let has_recurred = is_repetition(before, &of_baseline) && is_repetition(now, &of_change);
        if !has_recurred && differing_checks([&of_baseline, &of_change]) != differing {
            return Ok(None);
        }
        Ok(Some([of_baseline, of_change]))
    }

    /// Rejects a baseline that cannot create a table, because every change would pass a comparison with it.
    pub async fn require_tables(&self, of_baseline: &[CaseResult]) -> Result<(), CommandError> {
        let has_table = of_baseline.iter().any(|it| it.check_log.has_created_table());
        let Some(probe) = table_probe().filter(|_| !has_table) else {
            return Ok(());
        };
        // The change gets the probe too, so that both have had the same work.
        let cases = [&probe];
        let [run, _] = both(self.baseline.turn(&cases, true), self.change.turn(&cases, true)).await?;
        let failed = run.into_iter().find(|it| !it.check_log.has_created_table());
        failed.map_or(Ok(()), |it| Err(creates_no_table(it)))
    }

    async fn turn(&self, ids: &[impl AsRef<str>]) -> Result<BothResults, CommandError> {
        let case = |id: &str| self.cases.iter().copied().find(|it| it.id == id);
        let cases = Vec::from_iter(ids.iter().filter_map(|id| case(id.as_ref())));
        let took_s: f64 = cases.iter().filter_map(|it| self.took_s.get(&it.id)).sum();
        let is_short = took_s <= SHORT_TURN_S;
        both(self.baseline.turn(&cases, is_short), self.change.turn(&cases, is_short)).await
    }
}

impl Repeater<CheckedRun> for Builds<'_> {
    async fn turns_max(&self) -> usize {
        let find_out = async || {
            let (one, other) = tokio::join!(self.baseline.turns_max(), self.change.turns_max());
            one.min(other)
        };
        *self.turns_max.get_or_init(find_out).await
    }

    /// Shows its progress, because turns with large tables take minutes, and CI systems kill a job that is silent for
    /// too long.
    async fn repeat(&self, turns: &[Vec<Job>]) -> Result<Vec<Vec<RunPair<CheckedRun>>>, CommandError> {
        const WHERE: &str = "on each build";
        let ids = BTreeSet::from_iter(turns.iter().flatten().map(|it| &it.sample));
        print_diagnostic(&format!(
            "progress: {} of {} {WHERE}, {} s",
            counted(turns.len(), "repetition"),
            counted(ids.len(), "case"),
            self.started.elapsed().as_secs()
        ));
        let bar = &Bar::new(turns.len() as u64, "repetitions", WHERE);
        let running = turns.iter().map(|jobs| async move {
            let ids = Vec::from_iter(jobs.iter().map(|it| &it.sample));
            let results = self.turn(&ids).await;
            bar.advance(1, WHERE.to_owned());
            let results = self.unless_start_failed(results)?;
            Ok(results.map(paired).unwrap_or_default())
        });
        let pairs: Vec<Result<_, CommandError>> = join_all(running).await;
        bar.finish();
        pairs.into_iter().collect()
    }

    /// Any case may have led to a failure, because their order varies.
    async fn repeat_whole_run(
        &self,
        _suspected: &[&str],
        on_pair: impl FnMut(RunPair<CheckedRun>),
    ) -> Result<bool, CommandError> {
        print_diagnostic(&format!(
            "progress: the whole run again, for what did not recur alone, {} s",
            self.started.elapsed().as_secs()
        ));
        let results = both(self.baseline.whole_run(&self.cases, false), self.change.whole_run(&self.cases, true));
        let Some(results) = self.unless_start_failed(results.await)? else {
            return Ok(false);
        };
        paired(results).into_iter().for_each(on_pair);
        Ok(true)
    }

    async fn stop(&self) {
        tokio::join!(self.baseline.stop(), self.change.stop());
    }

    fn is_interrupted(&self) -> bool {
        let has_signal = self.signals.borrow_mut().next().now_or_never().is_some();
        self.change.is_interrupted.update(|it| it || has_signal);
        self.change.is_interrupted.get() || self.baseline.is_interrupted.get()
    }
}
