//! Examines the new differences of an item program by second runs. `search::items` calls this before it records them.
//!
//! The rules are those of the engine's table: a wrong response stands, whatever the second run does, and a call without
//! a response counts only if it has none again.
//!
//! A difference is new if its *cause*, the symptom by which differences are grouped, is neither listed as known nor
//! seen earlier in this run. A [`ServicePair`] is the two services whose responses are compared: the target and the
//! reference.

use lookback_differential_items::ServicePair;
use lookback_differential_items::difference::DifferenceKind;
use lookback_differential_items::execute::{DifferingStep, ProgramResult};
use lookback_differential_items::results::CampaignResult;
use lookback_differential_items::side::WAIT_MAX;
use lookback_traffic::program::Program;

use crate::settings::CampaignControl;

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
        if !first.differences.iter().any(|it| self.is_new(it, result)) {
            return;
        }
        let second = self.run_again().await;
        if second.lost.is_some() {
            // Give a supervisor the time to restart the service before the next program.
            self.pair.reconnects().await;
        }
        let has_compared_all = second.timed_out.is_none() && second.indeterminate == 0 && second.steps >= first.steps;
        for difference in std::mem::take(&mut first.differences) {
            let differs_again = second.differences.iter().any(|it| it.step == difference.step);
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

    async fn run_again(&self) -> ProgramResult {
        // The names of its tables must differ from those of the first run.
        let name = format!("{}-again", self.number);
        let wait_max = self.control.wait_max.unwrap_or(WAIT_MAX);
        Box::pin(self.pair.run_within(self.program, &name, wait_max)).await
    }

    fn is_new(&self, difference: &DifferingStep, result: &CampaignResult) -> bool {
        // The key of a cause begins with the index of its entry among the known differences, which a new cause lacks.
        let key_if_new = (None, difference.cause.clone());
        self.pair.known(difference).is_none() && !result.causes.contains_key(&key_if_new)
    }
}
