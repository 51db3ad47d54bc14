//! Runs the cases again that differ from their expectations only in how much they lose.

use std::collections::BTreeSet;

use lookback_cases::expectations::Standing;
use lookback_command::{CommandError, counted, print_diagnostic};
use lookback_service::setup::TargetSetup;

use super::{Check, Results};
use crate::check::{RECOUNTS, needs_recount, varies_by_chance};

impl Check<'_> {
    /// The ids of the cases whose difference from the expectations is due to chance.
    pub(super) async fn recount(
        &self,
        setup: &TargetSetup,
        results: &mut Results,
    ) -> Result<BTreeSet<String>, CommandError> {
        let (args, mut flaky) = (self.args, BTreeSet::new());
        let policy = args.policy(self.corpus, &self.expectation_file, Some(setup));
        let (mut suspects, others): (Vec<_>, Vec<_>) = (results.runs.iter())
            .filter(|it| policy.standing_of(it) == Standing::Unexpected)
            .partition(|it| needs_recount(&policy, it));
        // More runs would cost money or days, or could not keep the job from failing.
        if args.aws.aws || args.resume.is_some() || !others.is_empty() {
            return Ok(flaky);
        }
        suspects.sort_by(|a, b| a.took_s.total_cmp(&b.took_s));
        for first in suspects {
            let Some(case) = self.cases.iter().copied().find(|it| it.id == first.id) else {
                continue;
            };
            let mut runs = vec![first.clone()];
            let is_of_chance = |runs: &[_]| varies_by_chance(&policy, runs);
            while runs.len() <= RECOUNTS && !is_of_chance(&runs) && results.completion.is_complete()
            {
                let count = counted(runs.len(), "run");
                print_diagnostic(&format!(
                    "progress: {} has another loss than expected in {count}",
                    case.id
                ));
                runs.extend(self.run_again(setup, case, &mut results.completion).await?);
            }
            if !is_of_chance(&runs) {
                break;
            }
            flaky.insert(case.id.clone());
        }
        Ok(flaky)
    }
}
