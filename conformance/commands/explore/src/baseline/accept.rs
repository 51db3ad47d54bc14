//! The regressions that `--accept` lets pass. They have the names that `check` gives them, so one list serves both commands.

use lookback_cases::baseline::cause::Cause;
use lookback_cases::case::Case;
use lookback_cases::finding::mask_volatile;
use lookback_cases::tier::Tier;
use lookback_command::CommandError;
use lookback_gate::baseline::Standing;

use super::build::{Run, Sample};
use super::findings::Loss;
use super::{Builds, State};
use crate::judge::items::difference::Kind;
use crate::judge::items::execute::WrongPart;

/// The cause that `check` would give this difference of an item program, if it has one.
pub(super) fn cause_of(part: &WrongPart) -> Option<Cause> {
    let difference = &part.difference.cause;
    match difference.kind {
        Kind::Accepted => Cause::of_lost_check(&difference.expected),
        Kind::Refused | Kind::Error | Kind::Message => {
            let (error, message) = part.rejection.as_ref()?;
            Some(Cause::of_rejection(&difference.operation, error, message))
        }
        Kind::Body if difference.tier() != Tier::Data => {
            Some(Cause::Member(mask_volatile(&difference.at)))
        }
        Kind::Body | Kind::Unanswered => None,
    }
}

impl State {
    /// What `run` gets wrong and `baseline` does not.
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
        if cases.is_empty() {
            return Ok(());
        }
        let samples = Vec::from_iter(cases.iter().map(|it| Sample::saved(it.program())));
        let runs = futures::try_join!(self.change.run(&samples), self.baseline.run(&samples))?;
        let pairs = runs.0.iter().zip(&runs.1);
        let losses = pairs.flat_map(|(change, baseline)| change.losses(baseline, self.tier));
        let worse = losses.filter(|it| it.standing == Standing::Worse && it.check.is_some());
        self.state().accepted.extend(worse.map(|it| it.name));
        Ok(())
    }
}
