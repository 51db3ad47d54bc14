//! Implements `--accept`, by which the user lets named regressions pass. They have the same names as in `check`, so one
//! list serves both commands.
//!
//! `cli/baseline.rs` calls [`Builds::accept`] before the search. An accepted regression is still listed in the report,
//! but does not fail the run.

use lookback_case_format::case::Case;
use lookback_command::CommandError;
use lookback_differential_items::difference::DifferenceKind;
use lookback_differential_items::execute::DifferingPart;
use lookback_engine::baseline::RunPair;
use lookback_findings::finding::{Tier, mask_volatile};
use lookback_judge::baseline::cause::DefectCause;

use super::Builds;
use super::build::Sample;
use super::findings::name_of;

/// The cause that `check` would give this difference of an item program, and from which its name follows. `None` for
/// wrong data and for a missing response, which are named by their titles.
pub(super) fn cause_of(part: &DifferingPart) -> Option<DefectCause> {
    let difference = &part.difference.cause;
    match difference.kind {
        // The target accepts an invalid request, so it has lost a validation. The reference's error message identifies
        // which.
        DifferenceKind::Accepted => DefectCause::of_lost_check(&difference.expected),
        DifferenceKind::Refused | DifferenceKind::Error | DifferenceKind::Message => {
            let rejection = part.rejection.as_ref()?;
            Some(DefectCause::of_rejection(difference.operation, &rejection.error, &rejection.message))
        }
        DifferenceKind::Body if difference.tier() != Tier::Data => {
            Some(DefectCause::Member(mask_volatile(&difference.at)))
        }
        DifferenceKind::Body | DifferenceKind::Unanswered => None,
    }
}

impl Builds<'_> {
    /// Accepts the regressions with these names. `--accept` also takes the ids of built-in cases: those `cases` are run
    /// on both builds, and each regression that they show is accepted as well.
    ///
    /// # Errors
    /// A build cannot be reached.
    pub async fn accept(&self, names: &[String], cases: Vec<Case>) -> Result<(), CommandError> {
        let mut accepted = names.to_vec();
        let samples: Vec<Sample> = cases.iter().map(|case| Sample::saved(case.program().clone())).collect();
        let (on_change, on_baseline) =
            futures::try_join!(self.change.run_each(&samples), self.baseline.run_each(&samples))?;
        for (case, (change, baseline)) in cases.iter().zip(on_change.into_iter().zip(on_baseline)) {
            let pair = RunPair { sample: case.id.clone(), baseline, change };
            let regressions = self.driver.suspects().regressions(&pair);
            accepted.extend(regressions.iter().filter_map(name_of));
        }
        self.driver.suspects().rules.accepted.extend(accepted);
        Ok(())
    }
}
