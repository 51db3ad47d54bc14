//! Decides when a program (a test case) runs again, and what both results mean together.
//!
//! A second run only explains a failure. The failure stands unless Lookback itself turns out to have caused it. No row
//! can withdraw a *loss* (lost or wrong data): the runner has appended the loss to the
//! [record](lookback_reporting::losses), and [`Engine::run`] adds it to the final result.
//!
//! | the first run | runs again | then |
//! | --- | --- | --- |
//! | failed after the clock had jumped over work or an interval | at once, with a careful [`clock`] | a pass withdraws the failure, and leaves a loss in doubt |
//! | met a [`crash`] | on an unused process | it fails if it crashes that too; the crash fails the run either way |
//! | was throttled above a limit whose rate it tests | alone, and paced | both [count](combined) |
//! | has no verdict, by chance | alone | the second result counts |
//! | has another verdict than expected, but no failure | alone | the second result counts |
//! | failed unexpectedly | alone at the same time of day, and then with the earlier and concurrent programs | the [`explanation`] is added to the failure |
//! | has wrong items that are not expected | in the same way, unless that costs money or bulk data | the same |
//! | passed, but was saved for a failure that comes and goes | as often as its file says | the first failure counts |
//! | differs from a known loss only in its size | up to five times | it is expected if the size varies by chance ([`recount`]) |
//!
//! On a real clock, waits cost real time, so a failure is not explained if its program waits more than a few seconds.
//! On [one timeline](crate::pool::Pool::with_one_timeline), only a throttled or flaky case may repeat a long wait.
//!
//! Two kinds of repetition are elsewhere. The runner starts a program again after a write that may have been applied
//! twice. When two builds are compared, the [trial](crate::baseline) repeats what differs.

mod clock;
mod crash;
pub mod explanation;
mod recount;

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::try_join_all;
use lookback_case_format::program::{Circumstances, Program};
use lookback_findings::finding::{Finding, Findings};
use lookback_runner::run::{CaseResult, Options, TargetLost, Verdict};
use lookback_stored_files::expectations;

use crate::Engine;
use crate::run::{Ended, Recorded, not_run};
use explanation::Recheck;

/// On a real clock, programs that wait longer than this run again together, so that their waits overlap.
const SEQUENTIAL_WAIT_S_MAX: f64 = 10.0;
/// An explanation changes no verdict, so it is not worth more real time than this.
const EXPLANATION_WAIT_S_MAX: f64 = 3.0;
/// The least time that all second runs get together.
const BUDGET_S_MIN: f64 = 120.0;
/// After so many results have stayed unexpected, the run has failed anyway.
const UNEXPECTED_MAX: usize = 10;
/// How many runs of a flaky case are made side by side.
const CONCURRENT_REPEATS_MAX: usize = 10;

/// Which rows of this module's table apply. The row for throttled cases always does.
#[derive(Clone, Debug, Default)]
pub struct RerunPolicy {
    /// Says which results are unexpected. Without it, none is.
    pub expectations: Option<Arc<expectations::Criteria>>,
    /// If Lookback moves the service's clock: check after each program that the service still follows the clock, and
    /// rule out a jump of the clock before blaming the service for a failure.
    pub doubts_clock: bool,
    /// If set, a crash fails only a program that also crashes the service when it runs alone. Otherwise a crash fails
    /// every program that it cuts off.
    pub isolates_crashes: bool,
    /// A program that has lost its connection runs again, whatever is expected of it.
    pub repeats_lost_connections: bool,
    /// A program may run many times, because that costs neither money nor days.
    pub repeats_often: bool,
}

impl RerunPolicy {
    /// Whether a result is not as expected, and a second run could say more about it.
    pub fn questions(&self, result: &CaseResult) -> bool {
        let expectations = self.expectations.as_ref();
        expectations.is_some_and(|it| !it.needs_no_rerun(result))
    }

    /// Whether a result has wrong items whose explanation is not worth its cost. They fail the run whatever it is.
    fn spares_explanation(&self, program: &Program, result: &CaseResult) -> bool {
        let expectations = self.expectations.as_ref();
        let is_costly = !self.repeats_often || program.has_bulk_data();
        is_costly && expectations.is_some_and(|it| it.has_unexpected_data_loss(result))
    }
}

/// Why a program runs again after all first runs have ended, in the order in which that happens.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum SecondRunReason {
    Crash,
    Throttle,
    NoVerdict,
    OtherVerdict,
    Failure,
    FlakyCase,
}

/// Limits the optional second runs, by their total time and by the number of results that have stayed unexpected.
pub(crate) struct Budget {
    time: Duration,
    unexpected_count: usize,
}

impl Budget {
    pub fn new(options: &Options) -> Self {
        let time_s = BUDGET_S_MIN.max(2.0 * options.wait_s_max);
        Self { time: Duration::try_from_secs_f64(time_s).unwrap_or(Duration::MAX), unexpected_count: 0 }
    }

    fn allows(&self, reason: SecondRunReason, waits_long: bool) -> bool {
        let has_time = !self.time.is_zero();
        let may_still_pass = self.unexpected_count < UNEXPECTED_MAX;
        match reason {
            SecondRunReason::Throttle | SecondRunReason::FlakyCase => true,
            SecondRunReason::Crash => has_time || !waits_long,
            SecondRunReason::NoVerdict => has_time,
            SecondRunReason::OtherVerdict | SecondRunReason::Failure => has_time && may_still_pass,
        }
    }
}

impl Engine {
    fn reason(&self, ended: &Ended<'_>, were_requests_broken: bool) -> Option<SecondRunReason> {
        let (policy, result) = (&self.policy, &ended.run.result);
        // A case that was resumed has taken days.
        if result.verdict == Verdict::Pending || self.options.has_resumed(&result.id) {
            return None;
        }
        let met_crash = result.lost_its_connection() || crash::met_broken_service(result);
        // A poll that has met the run's time limit would do so again.
        let is_questioned =
            policy.questions(result) && !result.is_cut_short() && !policy.spares_explanation(ended.program, result);
        let has_lost_connection = policy.repeats_lost_connections && result.lost_its_connection();
        let is_known_as_flaky = policy.repeats_often && ended.program.circumstances.runs > Some(1);
        Some(match result.verdict {
            _ if met_crash && were_requests_broken => SecondRunReason::Crash,
            _ if self.options.shared.is_throttled(&result.id) => SecondRunReason::Throttle,
            Verdict::Indeterminate if is_questioned || has_lost_connection => SecondRunReason::NoVerdict,
            Verdict::Fail if is_questioned => SecondRunReason::Failure,
            Verdict::Pass if is_known_as_flaky => SecondRunReason::FlakyCase,
            _ if is_questioned => SecondRunReason::OtherVerdict,
            _ => return None,
        })
    }

    /// Whether a program waits in real time for long.
    pub(crate) fn waits_long(&self, program: &Program) -> bool {
        !self.pool.has_movable_clock && program.waits_s() > SEQUENTIAL_WAIT_S_MAX
    }

    /// Whether a second run would repeat more real waits than it is worth. On one timeline, the polls of the first run
    /// count too.
    fn repeats_too_much(&self, reason: SecondRunReason, ended: &Ended<'_>) -> bool {
        let waits_s = match self.pool.has_one_timeline {
            true => ended.run.result.took_s.max(ended.program.waits_s()),
            false => ended.program.waits_s(),
        };
        match reason {
            _ if self.pool.has_movable_clock => false,
            SecondRunReason::Throttle | SecondRunReason::FlakyCase => false,
            SecondRunReason::Failure => waits_s > EXPLANATION_WAIT_S_MAX,
            _ => self.pool.has_one_timeline && waits_s > SEQUENTIAL_WAIT_S_MAX,
        }
    }

    /// Gives each program the second run that the table has for it, the shortest first.
    pub(crate) async fn run_again(&self, all: &mut [Ended<'_>], budget: &mut Budget) -> Result<(), TargetLost> {
        let were_requests_broken = self.may_have_crashed(all);
        let mut queue = Vec::new();
        for ended in all {
            if let Some(reason) = self.reason(ended, were_requests_broken) {
                queue.push((reason, ended));
            }
        }
        queue.sort_by_key(|(reason, ended)| (*reason, (ended.run.result.took_s * 1e3) as u64));

        let mut together = Vec::new();
        for (reason, ended) in queue {
            let waits_long = self.waits_long(ended.program);
            let is_allowed = budget.allows(reason, waits_long) && !self.repeats_too_much(reason, ended);
            if self.options.is_interrupted() || !is_allowed {
                self.withdraw_throttled_pass(&mut ended.run.result);
            } else if waits_long && matches!(reason, SecondRunReason::NoVerdict | SecondRunReason::OtherVerdict) {
                together.push(Box::pin(self.second_run(reason, ended)));
            } else {
                let started = Instant::now();
                Box::pin(self.second_run(reason, &mut *ended)).await?;
                budget.time = budget.time.saturating_sub(started.elapsed());
                budget.unexpected_count += usize::from(self.policy.questions(&ended.run.result));
            }
        }
        try_join_all(together).await.map(drop)
    }

    async fn second_run(&self, reason: SecondRunReason, ended: &mut Ended<'_>) -> Result<(), TargetLost> {
        let (shared, first) = (&self.options.shared, ended.run.result.clone());
        let program = ended.program.under(Circumstances {
            time_of_day_s: first.check_log.time_of_day_s,
            ..ended.program.circumstances.clone()
        });
        shared.note_second_run(Some(&program.id));
        ended.run.result = match reason {
            SecondRunReason::Crash => self.isolate_crash(&program, first).await?,
            SecondRunReason::Throttle => {
                shared.set_paced(&program.id, true);
                let second = self.run_after(&program, &first).await?;
                shared.set_paced(&program.id, false);
                combined(first, second)
            }
            SecondRunReason::NoVerdict | SecondRunReason::OtherVerdict => {
                let second = self.run_after(&program, &first).await?;
                combined(first, second)
            }
            SecondRunReason::Failure => self.explained(&program, &ended.run.other_programs, first).await?,
            SecondRunReason::FlakyCase => self.repeat_flaky_case(&program, first).await?,
        };
        shared.note_second_run(None);
        Ok(())
    }

    /// Runs a program again. If the `first` run has failed, the new result does not replace that failure in the
    /// recording or in the file of `--resume`.
    async fn run_after(&self, program: &Program, first: &CaseResult) -> Result<CaseResult, TargetLost> {
        if first.failure.is_some() {
            return self.run_extra(program).await;
        }
        let Ok(lease) = self.pool.lease().await else {
            return Ok(not_run(program));
        };
        let number = self.new_number();
        self.run_on(&lease, program, number, &self.options, Recorded::Always).await
    }

    async fn explained(
        &self,
        program: &Program,
        other_programs: &[Arc<Program>],
        first: CaseResult,
    ) -> Result<CaseResult, TargetLost> {
        let recheck = |second: &CaseResult| Recheck::of_all(&first, second);
        let (explanation, second) = self.explain(program, other_programs, recheck).await?;
        let mut result = combined(first, second);
        if let Some(note) = explanation.note() {
            result.add_note(&note);
        }
        Ok(result)
    }

    /// One pass does not show that a failure which comes and goes is fixed.
    async fn repeat_flaky_case(&self, program: &Program, mut result: CaseResult) -> Result<CaseResult, TargetLost> {
        let mut runs_left = usize::from(program.circumstances.runs.unwrap_or(1)) - 1;
        while runs_left > 0 && result.verdict == Verdict::Pass && !self.options.is_interrupted() {
            let mut repeats = Vec::new();
            for _ in 0..runs_left.min(CONCURRENT_REPEATS_MAX) {
                repeats.push(Box::pin(self.run_after(program, &result)));
            }
            runs_left -= repeats.len();
            for mut next in try_join_all(repeats).await? {
                // A run without a verdict is not made up for by a pass.
                if next.verdict == Verdict::Pass {
                    result.leftovers.append(&mut next.leftovers);
                } else {
                    result = combined(result, next);
                }
            }
        }
        Ok(result)
    }

    /// The first run of a throttled case has not judged its rate, so without a second one it has not passed.
    fn withdraw_throttled_pass(&self, result: &mut CaseResult) {
        if result.verdict == Verdict::Pass && self.options.shared.is_throttled(&result.id) {
            let why = "it was throttled, and the run ended before it could run alone";
            *result = result.clone().not_judged(why.to_owned());
        }
    }
}

/// Merges two results of one program. If the first run has failed, its failure stays, and gains the second run's
/// findings at other steps. Otherwise the second result counts.
fn combined(mut first: CaseResult, mut second: CaseResult) -> CaseResult {
    if let Some(Findings(findings)) = &mut first.failure {
        let of_second = second.failure.iter().flat_map(Findings::counted);
        let is_new = |later: &&Finding| later.tier().is_some() && findings.iter().all(|it| it.step != later.step);
        let further = Vec::from_iter(of_second.filter(is_new).cloned());
        findings.extend(further);
        first.leftovers.append(&mut second.leftovers);
        return first;
    }
    second.leftovers.append(&mut first.leftovers);
    if second.verdict == Verdict::Pass && first.verdict != Verdict::Pass {
        let why = first.reason.as_deref().unwrap_or_default();
        second.add_note(&format!("passed when it was run again alone; before that: {why}"));
    }
    second
}
