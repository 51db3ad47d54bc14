//! Runs test cases in a real AWS account and deletes their resources, however the run ends.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use lookback_account::clean::{CleanupReport, clean};
use lookback_account::names::ResourceFilter;
use lookback_client::{RateLimitedTarget, Target};
use lookback_command::Signals;

use crate::case::Case;
use crate::run::{CaseResult, Options, Verdict, judge_many};

/// How long the clean-up waits for in-flight requests before it lists resources.
const IN_FLIGHT_TIMEOUT: Duration = Duration::from_secs(40);

/// How a run ended.
#[derive(Clone, Debug, PartialEq)]
pub enum RunEnd {
    /// All cases finished.
    Whole,
    /// A signal interrupted the run.
    Interrupted,
    /// The target became unreachable, for this reason.
    Lost(String),
}

/// Runs the cases until all have finished, a signal arrives, the target becomes unreachable or its credentials expire.
/// Unfinished cases get the verdict [`Verdict::Indeterminate`].
/// The cases send their requests to `shared`, which wraps `target`.
pub async fn run_through(
    shared: Arc<dyn Target>,
    target: &RateLimitedTarget,
    cases: &[&Case],
    jobs: usize,
    options: &Options,
    signals: &mut Signals,
    mut on_result: impl FnMut(&CaseResult),
) -> (Vec<CaseResult>, RunEnd) {
    let mut runs = Vec::new();
    let on_result = |run: &CaseResult| {
        on_result(run);
        runs.push(run.clone());
    };
    let running = judge_many(|| shared.clone(), cases, jobs, options, on_result);
    let run_end = tokio::select! {
        biased;
        why = target.until_expired() => RunEnd::Lost(why.to_owned()),
        runs = running => match runs {
            Ok(runs) => return (runs, RunEnd::Whole),
            Err(lost) => RunEnd::Lost(lost.to_string()),
        },
        () = signals.next() => RunEnd::Interrupted,
    };
    let finished_ids = BTreeSet::from_iter(runs.iter().map(|run| run.id.clone()));
    let missing = cases.iter().filter(|case| !finished_ids.contains(&case.id));
    runs.extend(missing.map(|case| unfinished_result(case)));
    runs.sort_by(|a, b| a.id.cmp(&b.id));
    (runs, run_end)
}

/// The indeterminate result of a case that did not finish.
pub(crate) fn unfinished_result(case: &Case) -> CaseResult {
    let reason = "the run ended before this case did".to_owned();
    CaseResult::new(&case.id, Verdict::Indeterminate, Some(reason))
}

/// Deletes the run's resources. Returns `None` if a signal interrupts the clean-up.
pub async fn clean_up(
    target: &RateLimitedTarget,
    options: &Options,
    limit: Duration,
    signals: &mut Signals,
    on_progress: impl FnMut(&str),
) -> Option<Result<CleanupReport, String>> {
    // With `--resume`, cases that are suspended in its state file (`keeper`) still need their resources.
    let suspended_prefixes = options
        .keeper
        .as_ref()
        .map(|store| store.suspended_prefixes());
    let filter = ResourceFilter {
        // Resources with a prefix in `held` are not deleted.
        held: suspended_prefixes.unwrap_or_default(),
        ..ResourceFilter::of_run(&options.prefix)
    };
    let cleaning = async {
        target.wait_until_idle(IN_FLIGHT_TIMEOUT).await;
        clean(target, &filter, limit, on_progress).await
    };
    tokio::select! {
        report = cleaning => Some(report),
        () = signals.next() => None,
    }
}
