//! Reruns cases whose verdict may have been caused by other cases.
//!
//! Another case can cause an HTTP 5xx or a closed connection, and a target may confuse resources that were created concurrently.
//! Suspect cases therefore run again, one at a time, and the second verdict counts. A case that has unexpectedly lost
//! data is no suspect: a second result could only hide that. The cases that [`throttling`](super::throttling) wants to run
//! alone are suspects too.
//!
//! Second runs stop when ten of them have confirmed a verdict, because the run has failed anyway. A smoke run without
//! expectations, with `--start-cmd` and a movable clock, repeats only what met a server error, a throttle or a lost connection.

use std::sync::Arc;
use std::time::Instant;

use lookback_client::Target;

use super::health::Health;
use super::many::run_concurrently;
use crate::finding::Findings;
use crate::program::Program;
use crate::run::{CaseResult, Options, TargetLost, Verdict};
use crate::sync::lock;
use crate::words;

/// Cases that wait longer than this many real seconds are rerun together, so that their waits overlap.
const SEQUENTIAL_WAIT_S_MAX: f64 = 10.0;
/// The minimum time budget for all reruns, in seconds.
const RERUN_BUDGET_S_MIN: f64 = 120.0;

impl Options {
    /// Whether the rerun policy (the field `expecting`) accepts this result; true if there is no policy.
    pub fn expects(&self, run: &CaseResult) -> bool {
        self.expecting.as_ref().is_none_or(|it| (it.expects)(run))
    }

    /// Whether a verdict may have a cause outside its case.
    pub(crate) fn needs_rerun(&self, run: &CaseResult) -> bool {
        // An error that the control has got too has had its second try.
        let first = run.failure.as_ref().and_then(Findings::first);
        let is_repeated = first.is_some_and(|it| it.blamed.is_live_table());
        let was_disturbed = (run.is_server_error() && !is_repeated) || run.lost_its_connection();
        // A case that was resumed from the state file of `--resume` (`keeper`) would take days to repeat.
        let was_resumed = self.has_resumed(&run.id);
        // A first look at a started service asks only about the items.
        let is_answered = self.shared.service_ends_with_run && run.has_only_right_items();
        // A poll that hit the run's time limit would hit it again if its case ran alone.
        let is_suspect = match &self.expecting {
            Some(_) => !self.expects(run) && !run.is_cut_short(),
            None => was_disturbed && !run.has_wrong_items() && !is_answered,
        };
        let is_throttled = self.shared.is_throttled(&run.id) && !run.has_wrong_items();
        (is_suspect || is_throttled) && !was_resumed && run.verdict != Verdict::Pending
    }

    /// For a case that gets no second run: if it was throttled, its rate is not judged, so it has not passed.
    pub(crate) fn withdraw_throttled_pass(&self, run: &mut CaseResult) {
        if run.verdict == Verdict::Pass && self.shared.is_throttled(&run.id) {
            run.verdict = Verdict::Indeterminate;
            run.reason =
                Some("it was throttled, and the run ended before it could run alone".to_owned());
        }
    }
}

/// Reruns the suspect cases, shortest first, and replaces their results. The remaining ones keep their first result once the run
/// is interrupted, the target is broken, the time budget is spent or enough failures are confirmed.
pub(crate) async fn rerun_suspects(
    target: &impl Fn() -> Arc<dyn Target>,
    programs: &[Program],
    runs: &mut [CaseResult],
    options: &Options,
    health: &Health,
) -> Result<(), TargetLost> {
    // A case's number is part of its resource names, so a rerun gets a number that the first run did not use.
    let numbered = |run: &CaseResult| {
        (programs.len()..)
            .zip(programs)
            .find(|(_, program)| program.id == run.id)
    };
    let suspects = runs.iter_mut().filter(|it| options.needs_rerun(it));
    let mut suspects = Vec::from_iter(suspects.filter_map(|it| Some((numbered(it)?, it))));
    suspects.sort_by(|(_, a), (_, b)| a.took_s.total_cmp(&b.took_s));
    let is_throttled = |program: &Program| options.shared.is_throttled(&program.id);
    let is_long = |program: &Program| {
        let has_movable_clock = target().describe().movable_clock;
        let is_restarted = health
            .instance
            .as_ref()
            .is_some_and(|it| it.is_persistent());
        !has_movable_clock
            && !is_restarted
            && program.waits_s() > SEQUENTIAL_WAIT_S_MAX
            && !is_throttled(program)
    };
    let (concurrent, sequential): (Vec<_>, Vec<_>) = suspects
        .into_iter()
        .partition(|((_, program), _)| is_long(program));
    let concurrent = Some(concurrent).filter(|programs| !programs.is_empty());
    let groups = sequential
        .into_iter()
        .map(|suspect| vec![suspect])
        .chain(concurrent);
    let started = Instant::now();
    let budget_s = RERUN_BUDGET_S_MIN.max(2.0 * options.wait_s_max);
    let mut confirmations_left = options
        .expecting
        .as_ref()
        .map_or(usize::MAX, |policy| policy.proofs);
    for mut group in groups {
        // The first run of a throttled case has not judged its rate, so no budget applies.
        let leader = group.first().map(|((_, program), _)| *program);
        let paced = leader.filter(|it| is_throttled(it));
        let is_spent = confirmations_left == 0 || started.elapsed().as_secs_f64() > budget_s;
        if options.is_interrupted() || health.is_broken() || (is_spent && paced.is_none()) {
            for (_, first) in group {
                options.withdraw_throttled_pass(first);
            }
            continue;
        }
        let throttled_cases = &options.shared.throttled_cases;
        let paced = paced.map(|program| program.id.clone());
        lock(throttled_cases).paced.extend(paced);
        let numbered = Vec::from_iter(group.iter().map(|(numbered, _)| *numbered));
        let second_run = &options.shared.second_run;
        *lock(second_run) = leader.map(|program| program.id.clone());
        let second_runs = run_concurrently(target, numbered, 1, options, health, |_| {}).await?;
        *lock(second_run) = None;
        for second in second_runs {
            lock(throttled_cases).paced.remove(&second.id);
            if let Some((_, first)) = group.iter_mut().find(|(_, it)| it.id == second.id) {
                **first = merge(first, second);
                confirmations_left =
                    confirmations_left.saturating_sub(usize::from(!options.expects(first)));
            }
        }
    }
    Ok(())
}

/// Returns the second result, with the leftover resources of both runs and a note if only the second run passed.
fn merge(first: &CaseResult, mut second: CaseResult) -> CaseResult {
    second.leftovers.extend(first.leftovers.iter().cloned());
    if second.verdict == Verdict::Pass && first.verdict != Verdict::Pass {
        let why = match &first.failure {
            Some(_) if first.is_server_error() => "the service returned HTTP 5xx".to_owned(),
            Some(failure) => format!("it failed at {}", words::summary(failure)),
            None => first.reason.clone().unwrap_or_default(),
        };
        second.reason = Some(format!(
            "passed when it was run again alone; before that: {why}"
        ));
    }
    second
}
