//! Implements `--accept`, by which the user lets named regressions pass. They have the same names as in `check`, so one list serves
//! both commands.
//!
//! `cli/baseline.rs` calls [`Builds::accept`] before the search. A [`Discrepancy`] is a result that only one of the two builds gets wrong.
//! An accepted one is still listed in the report, as [`Standing::Accepted`], but does not fail the run.

use lookback_cases::baseline::cause::Cause;
use lookback_cases::case::Case;
use lookback_cases::finding::{Tier, mask_volatile};
use lookback_command::CommandError;
use lookback_gate::baseline::Standing;

use super::Builds;
use super::build::{Run, Sample};
use super::findings::Discrepancy;
use super::state::State;
use crate::judge::items::difference::Kind;
use crate::judge::items::execute::WrongPart;

/// The cause that `check` would give this difference of an item program, and from which its name follows. `None` for wrong data and
/// for a missing response, which are named by their titles.
pub(super) fn cause_of(part: &WrongPart) -> Option<Cause> {
    let difference = &part.difference.cause;
    match difference.kind {
        // The target accepts an invalid request, so it has lost a validation. The reference's error message identifies which.
        Kind::Accepted => Cause::of_lost_check(&difference.expected),
        Kind::Refused | Kind::Error | Kind::Message => {
            let rejection = part.rejection.as_ref()?;
            Some(Cause::of_rejection(
                &difference.operation,
                &rejection.error,
                &rejection.message,
            ))
        }
        Kind::Body if difference.tier() != Tier::Data => {
            Some(Cause::Member(mask_volatile(&difference.at)))
        }
        Kind::Body | Kind::Unanswered => None,
    }
}

impl State {
    /// What `run` gets wrong and `baseline` does not, down to the severity `tier`. A regression that `--accept` names is marked `Accepted`.
    pub(super) fn discrepancies(&self, run: &Run, baseline: &Run, tier: Tier) -> Vec<Discrepancy> {
        let mut discrepancies = run.discrepancies(baseline, tier);
        for discrepancy in &mut discrepancies {
            if discrepancy.standing == Standing::Worse && self.accepted.contains(&discrepancy.name)
            {
                discrepancy.standing = Standing::Accepted;
            }
        }
        discrepancies
    }
}

impl Builds<'_> {
    /// Accepts the regressions with these names. `--accept` also takes the ids of built-in cases: those `cases` are run on both builds,
    /// and each regression that they show is accepted as well.
    ///
    /// # Errors
    /// A build cannot be reached.
    pub async fn accept(&self, names: &[String], cases: Vec<Case>) -> Result<(), CommandError> {
        self.state().accepted.extend(names.iter().cloned());
        let samples: Vec<Sample> = cases
            .iter()
            .map(|case| Sample::saved(case.program().clone()))
            .collect();
        let (on_change, on_baseline) = futures::try_join!(
            self.change.run_each(&samples),
            self.baseline.run_each(&samples)
        )?;
        for (change, baseline) in on_change.iter().zip(&on_baseline) {
            for discrepancy in change.discrepancies(baseline, self.tier) {
                // All early ends of runs share one name, so accepting that of one case would accept them in every program.
                if discrepancy.standing == Standing::Worse && discrepancy.is_of_check() {
                    self.state().accepted.insert(discrepancy.name);
                }
            }
        }
        Ok(())
    }
}
