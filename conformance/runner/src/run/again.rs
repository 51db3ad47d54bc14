//! Reruns cases whose verdict may have been caused by other cases.
//!
//! Another case can cause an HTTP 5xx or a closed connection, and a target may confuse resources that were created concurrently.
//! Suspect cases therefore run again, one at a time, and the second verdict counts.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Instant;

use super::health::Health;
use super::many::side_by_side;
use super::{CaseRun, Lost, Options, Verdict};
use crate::case::Case;
use crate::target::Target;

/// Cases that wait longer than this many seconds are rerun concurrently, to save time.
const ALONE_S_MAX: f64 = 10.0;
/// The minimum time budget for all reruns, in seconds.
const LOOKS_S_MIN: f64 = 120.0;

/// Decides which cases run a second time.
#[derive(Clone)]
pub struct Expecting {
    /// Returns true for a result that needs no rerun.
    pub expects: Arc<dyn Fn(&CaseRun) -> bool + Send + Sync>,
    /// Reruns stop after this many verdicts were unexpected twice, because the run has failed anyway.
    pub proofs: usize,
}

impl fmt::Debug for Expecting {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = formatter.debug_struct("Expecting");
        shown.field("proofs", &self.proofs).finish_non_exhaustive()
    }
}

impl Options {
    fn expects(&self, run: &CaseRun) -> bool {
        let expecting = self.expecting.as_ref();
        expecting.is_none_or(|expecting| (expecting.expects)(run))
    }

    /// Whether a verdict may have a cause outside its case.
    fn doubts(&self, run: &CaseRun) -> bool {
        let was_disturbed = run.is_server_error() || run.lost_its_connection();
        // A resumed case would take days to repeat.
        let keeper = self.keeper.as_ref();
        let was_continued = keeper.is_some_and(|keeper| keeper.was_continued(&run.id));
        // A poll that timed out would also time out alone.
        let is_doubtful = match &self.expecting {
            Some(_) => !self.expects(run) && !run.is_cut_short(),
            None => was_disturbed,
        };
        is_doubtful && !was_continued && run.verdict != Verdict::Pending
    }
}

/// Reruns the suspect cases, shortest first, and replaces their results.
pub(super) async fn look(
    target: &impl Fn() -> Arc<dyn Target>,
    cases: &[&Case],
    runs: &mut [CaseRun],
    options: &Options,
    health: &Health,
) -> Result<(), Lost> {
    let find = |id: &str| cases.iter().copied().find(|case| case.id == id);
    let mut doubtful: Vec<(usize, &Case, f64)> = Vec::new();
    for (place, run) in runs.iter().enumerate() {
        if options.doubts(run)
            && let Some(case) = find(&run.id)
        {
            doubtful.push((place, case, run.took_s));
        }
    }
    doubtful.sort_by(|(.., one), (.., other)| one.total_cmp(other));
    let is_long = |case: &Case| {
        let is_virtual = target().describe().movable_clock;
        !is_virtual && case.waits_s() > ALONE_S_MAX
    };
    let (together, alone): (Vec<_>, Vec<_>) =
        doubtful.into_iter().partition(|(_, case, _)| is_long(case));
    let together = Some(together).filter(|cases| !cases.is_empty());
    let groups = alone.into_iter().map(|one| vec![one]).chain(together);
    let started = Instant::now();
    let looks_s_max = LOOKS_S_MIN.max(2.0 * options.wait_s_max);
    let mut proofs = options
        .expecting
        .as_ref()
        .map_or(usize::MAX, |expecting| expecting.proofs);
    for group in groups {
        let is_over = options.is_interrupted() || health.is_broken();
        if is_over || proofs == 0 || started.elapsed().as_secs_f64() > looks_s_max {
            return Ok(());
        }
        let places: BTreeMap<&str, usize> = group
            .iter()
            .map(|(place, case, _)| (case.id.as_str(), *place))
            .collect();
        let numbered = group.iter().filter_map(|(_, case, _)| {
            let number = cases.iter().position(|known| known.id == case.id)?;
            Some((cases.len() + number, *case))
        });
        let seconds = side_by_side(target, numbered.collect(), 1, options, health, |_| {}).await?;
        for second in seconds {
            let first = places.get(second.id.as_str());
            if let Some(first) = first.and_then(|place| runs.get_mut(*place)) {
                *first = replaced(first, second);
                proofs = proofs.saturating_sub(usize::from(!options.expects(first)));
            }
        }
    }
    Ok(())
}

/// Merges the results of the first and the second run.
fn replaced(first: &CaseRun, mut second: CaseRun) -> CaseRun {
    second.leftovers.extend(first.leftovers.iter().cloned());
    if second.verdict == Verdict::Pass && first.verdict != Verdict::Pass {
        let why = match &first.failure {
            Some(_) if first.is_server_error() => "the target answered HTTP 5xx".to_owned(),
            Some(failure) => format!("it failed at {}", failure.told()),
            None => first.reason.clone().unwrap_or_default(),
        };
        second.reason = Some(format!(
            "passed when it was run again alone; before that: {why}"
        ));
    }
    second
}
