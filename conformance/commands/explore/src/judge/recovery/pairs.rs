//! Works out which pairs a program has tried, for the coverage that `search::record` adds to the summary.
//!
//! A [`Pair`] is a way to recover items, such as a backup, combined with a *situation*: what else goes on meanwhile or has gone on before,
//! such as the expiry of items. Only the programs of the frozen generator, which `--expectations` uses, have pairs.
//!
//! Two kinds of position occur here. A program consists of *operations*, such as "take a backup", and a pair takes several consecutive
//! ones. The program runs as a case, in which each operation becomes some *steps*. The *origin* of a step names its operation, in the field
//! `Origin::step`.

use lookback_cases::finding::Tier;
use lookback_traffic::recovery::Step;
use lookback_traffic::recovery::situation::Pair;

use crate::draw::Frozen;
use crate::run::recovery::Execution;
use crate::settings::Gate;

/// A pair whose first step a program has completed.
pub(crate) struct TriedPair {
    pub pair: Pair,
    /// Whether the program completed the pair's last step, and no recovery up to there had lost data.
    pub is_right: bool,
}

impl Execution {
    /// The pairs that this program has begun. Empty unless it is from the frozen generator.
    pub(crate) fn tried_pairs(&self) -> Vec<TriedPair> {
        let Some(frozen) = self.program.frozen() else {
            return Vec::new();
        };
        let findings = self.findings(&Gate::default());
        // Wrong items in the live table, which clients write to, are not the fault of a recovery.
        let first_loss = findings
            .iter()
            .find(|it| it.tier == Tier::Data && !it.is_of_live_table);
        let mut tried = Vec::new();
        for (last_step, origin) in frozen.script.origins().iter().enumerate() {
            // Only the last step of a pair names it.
            let Some(pair) = origin.pair else {
                continue;
            };
            let operation = origin.step;
            let Some(first_step) = first_step_of_pair(frozen, operation) else {
                continue;
            };
            // `has_passed` says that the run got past the step, and not that the step was right.
            if !self.has_passed(first_step) {
                continue;
            }
            let ends_before_loss = match first_loss {
                Some(loss) => loss.step.is_some_and(|step| last_step < step),
                None => true,
            };
            let is_right = self.has_passed(last_step) && ends_before_loss;
            tried.push(TriedPair { pair, is_right });
        }
        tried
    }
}

/// The index of the case step at which a pair begins. `operation` is the index of any of the pair's operations.
fn first_step_of_pair(frozen: &Frozen, operation: usize) -> Option<usize> {
    // The type `Step` is an operation. After the operations of each pair comes a marker, `Step::Crossed`, with their number in `steps`.
    let mut later = frozen.program.steps().iter().enumerate().skip(operation);
    let first_operation = later.find_map(|(index, it)| match it {
        Step::Crossed { steps, .. } => index.checked_sub(usize::from(*steps)),
        _ => None,
    })?;
    let origins = frozen.script.origins();
    origins.iter().position(|it| it.step >= first_operation)
}
