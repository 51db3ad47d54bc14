//! Examines the new differences of an item program by second runs. `search::items` calls this before it records them.
//!
//! The rules are those of the engine's table: a wrong response stands, whatever the second run does, and a call without a response
//! counts only if it has none again.
//!
//! A difference is new if its *cause*, the symptom by which differences are grouped, is neither listed as known nor seen earlier in this
//! run. A [`ServicePair`] is the two services whose responses are compared: the target and the reference.

use std::collections::BTreeMap;

use lookback_reporting::incidents::{Incident, IncidentKind};
use lookback_traffic::program::Program;

use crate::judge::items::ServicePair;
use crate::judge::items::difference::DifferenceKind;
use crate::judge::items::execute::{DifferingStep, ProgramResult};
use crate::judge::items::intervals::{RequestInterval, TOKEN_S};
use crate::judge::items::results::CampaignResult;
use crate::run::side::WAIT_MAX;
use crate::settings::CampaignControl;

/// What the log of incidents says about a difference that [`Examiner::withdraw_effects_of_timers`] has removed.
const NEEDS_TIMER: &str = "a difference that shows only after a token or a limit was to expire, which the service may time by a \
    clock that was not moved";

/// Examines the differences of one program.
pub(in crate::search) struct Examiner<'a> {
    pub pair: &'a ServicePair,
    pub control: &'a CampaignControl,
    pub number: u64,
    pub program: &'a Program,
}

impl Examiner<'_> {
    /// Runs the program again if any difference of its `first` run is new. `result` is that of all programs so far.
    pub async fn examine(&self, first: &mut ProgramResult, result: &mut CampaignResult) {
        if self.control.has_unmoved_timers {
            self.withdraw_effects_of_timers(first, result).await;
        }
        if !first.differences.iter().any(|it| self.is_new(it, result)) {
            return;
        }
        let second = self.run(self.program, "again").await;
        if second.lost.is_some() {
            // Give a supervisor the time to restart the service before the next program.
            self.pair.reconnects().await;
        }
        let has_compared_all =
            second.timed_out.is_none() && second.indeterminate == 0 && second.steps >= first.steps;
        for difference in std::mem::take(&mut first.differences) {
            let differs_again = second
                .differences
                .iter()
                .any(|it| it.step == difference.step);
            let has_passed = self.is_new(&difference, result) && has_compared_all && !differs_again;
            if has_passed && difference.cause.kind == DifferenceKind::Unanswered {
                continue;
            }
            if has_passed {
                result.flaky.insert(difference.cause.clone());
            }
            first.differences.push(difference);
        }
    }

    /// `label` keeps the names of its tables apart from those of the first run.
    async fn run(&self, program: &Program, label: &str) -> ProgramResult {
        let name = format!("{}-{label}", self.number);
        let wait_max = self.control.wait_max.unwrap_or(WAIT_MAX);
        Box::pin(self.pair.run_within(program, &name, wait_max)).await
    }

    fn is_new(&self, difference: &DifferingStep, result: &CampaignResult) -> bool {
        // The key of a cause begins with the index of its entry among the known differences, which a new cause lacks.
        let key_if_new = (None, difference.cause.clone());
        self.pair.known(difference).is_none() && !result.causes.contains_key(&key_if_new)
    }

    /// Advancing the wall clock does not expire the timers of a service that uses its monotonic clock. So a new difference at or after a
    /// step that needs such an expiry counts only if it comes again without those steps. The others are removed from `first`, and logged
    /// as not judged.
    async fn withdraw_effects_of_timers(&self, first: &mut ProgramResult, result: &CampaignResult) {
        let timed_positions = positions_after_intervals(self.program);
        let Some(first_position) = timed_positions.first() else {
            return;
        };
        // Step indexes start after the CreateTable requests, of which there is one per table.
        let first_step = self.program.tables.len() + first_position;
        let may_be_effect = |it: &DifferingStep| it.step >= first_step && self.is_new(it, result);
        let differences = &mut first.differences;
        if !differences.iter().any(may_be_effect) {
            return;
        }
        let mut untimed = self.program.clone();
        for position in timed_positions.iter().rev() {
            untimed.steps.remove(*position);
        }
        let untimed_run = self.run(&untimed, "untimed").await;
        let comes_again = |difference: &DifferingStep| {
            let mut later = untimed_run.differences.iter();
            later.any(|it| it.cause == difference.cause)
        };
        for _ in differences.extract_if(.., |it| may_be_effect(it) && !comes_again(it)) {
            let incident = Incident::new(IncidentKind::NotJudged, NEEDS_TIMER);
            self.control.incidents.add(incident);
        }
    }
}

/// The positions of the steps whose responses may depend on an interval having expired, in ascending order.
fn positions_after_intervals(program: &Program) -> Vec<usize> {
    // When each interval first started, in seconds since the start of the program. `gap_s` is the pause before a step.
    let mut starts_s = BTreeMap::new();
    let mut now_s = 0;
    let mut positions = Vec::new();
    for (position, step) in program.steps.iter().enumerate() {
        now_s += step.gap_s;
        let Some(interval) = RequestInterval::of(step) else {
            continue;
        };
        let start_s = *starts_s.entry(interval).or_insert(now_s);
        // No interval is shorter than that of a token.
        if now_s - start_s >= TOKEN_S {
            positions.push(position);
        }
    }
    positions
}
