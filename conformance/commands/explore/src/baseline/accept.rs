//! Implements `--accept`, which allows named regressions. They have the same names as in `check`, so one list serves both commands.
//!
//! A *loss* is a check that one build gets wrong and the other does not. Its *standing* is its status in the comparison report.

use lookback_cases::baseline::cause::Cause;
use lookback_cases::case::Case;
use lookback_cases::finding::mask_volatile;
use lookback_cases::tier::Tier;
use lookback_command::CommandError;
use lookback_gate::baseline::Standing;

use super::Builds;
use super::build::{Run, Sample};
use super::findings::Loss;
use super::state::State;
use crate::judge::items::difference::Kind;
use crate::judge::items::execute::WrongPart;

/// The cause that `check` would give this difference of an item program, if it has one.
pub(super) fn cause_of(part: &WrongPart) -> Option<Cause> {
    let difference = &part.difference.cause;
    match difference.kind {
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
    /// What `run` gets wrong and `baseline` does not. A regression that `--accept` names gets the standing `Accepted`.
    pub(super) fn losses(&self, run: &Run, baseline: &Run, tier: Tier) -> Vec<Loss> {
        let mut losses = run.losses(baseline, tier);
        for loss in &mut losses {
            if loss.standing == Standing::Worse && self.accepted.contains(&loss.name) {
                loss.standing = Standing::Accepted;
            }
        }
        losses
    }
}

impl Builds<'_> {
    /// Accepts the regressions with these names, and those that these cases show.
    ///
    /// # Errors
    /// A build cannot be reached.
    #[doc(hidden)]
    pub async fn accept(&self, names: &[String], cases: Vec<Case>) -> Result<(), CommandError> {
        self.state().accepted.extend(names.iter().cloned());
        let samples: Vec<Sample> = cases
            .iter()
            .map(|case| Sample::saved(case.program()))
            .collect();
        let (on_change, on_baseline) = futures::try_join!(
            self.change.run_each(&samples),
            self.baseline.run_each(&samples)
        )?;
        for (change, baseline) in on_change.iter().zip(&on_baseline) {
            for loss in change.losses(baseline, self.tier) {
                if loss.standing == Standing::Worse && loss.check.is_some() {
                    self.state().accepted.insert(loss.name);
                }
            }
        }
        Ok(())
    }
}
