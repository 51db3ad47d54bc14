//! The wording of what a comparison checks, and of what is wrong when it fails.

use lookback_formats::manifest::View;

use crate::compare::{DifferenceKind, Relation};
use crate::compared_inputs::ComparedInputs;
use crate::report::Comparison;

const WRONG_OLD_IMAGE: &str = "an old image differs from the item's state before the period";

/// What a comparison checks.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Invariant {
    /// The old images in a chain (a full export and its incremental exports) match the preceding state.
    OldImages,
    /// A live table has the same items as a full export or another table.
    SameSides,
    /// A chain, once applied, equals a live table.
    ChainEqualsTable,
    /// The number of incremental exports between the two full ones.
    ChainEqualsExport(usize),
    /// Consecutive incremental exports, combined, agree with one export of the whole period.
    Composed(View),
}

impl Invariant {
    pub(crate) fn of(relation: Relation, inputs: &ComparedInputs) -> Self {
        // The first and the last input are the two that are compared.
        let incremental_count = inputs.kinds().len().saturating_sub(2);
        match relation {
            _ if inputs.ends_with_incremental_export => Self::OldImages,
            _ if incremental_count == 0 && inputs.has_table() => Self::SameSides,
            _ if inputs.last_table.is_some() => Self::ChainEqualsTable,
            Relation::LaterFull => Self::ChainEqualsExport(incremental_count),
            Relation::Composed(view) => Self::Composed(view),
        }
    }

    /// The statement that is true if the invariant holds.
    pub(crate) fn statement(self) -> String {
        self.wording(true)
    }

    /// The statement that is true if it does not.
    pub(crate) fn negation(self) -> String {
        self.wording(false)
    }

    fn wording(self, holds: bool) -> String {
        let choose = |held: &str, violated: &str| if holds { held } else { violated }.to_owned();
        let equals = choose("equals", "differs from");
        match self {
            Self::OldImages => choose("each old image in the chain equals the state before it", WRONG_OLD_IMAGE),
            Self::SameSides => choose("both sides hold the same items", "the two sides hold different items"),
            Self::ChainEqualsTable => {
                format!("the full export with its incremental ones applied {equals} the table")
            }
            Self::ChainEqualsExport(0) => {
                choose("both full exports hold the same items", "the two full exports hold different items")
            }
            Self::ChainEqualsExport(1) => {
                format!("the first full export with the incremental one applied {equals} the last one")
            }
            Self::ChainEqualsExport(count) => {
                format!("the first full export with {count} incremental ones applied {equals} the last one")
            }
            Self::Composed(View::NewAndOldImages) => {
                format!("the incremental exports {} to the last one", choose("add up", "do not add up"))
            }
            Self::Composed(View::NewImage) => {
                format!("the incremental exports {} the last one", choose("do not contradict", "contradict"))
            }
        }
    }
}

/// The result of a comparison, as a statement.
pub fn outcome(comparison: &Comparison) -> String {
    let counts = &comparison.difference_counts;
    if comparison.holds {
        comparison.law.clone()
    } else if counts.is_empty() {
        format!("it is not known whether {}", comparison.law)
    } else if counts.keys().all(|kind| *kind == DifferenceKind::OldImage) {
        // No final state was found to differ, so the statement must not say that one does.
        WRONG_OLD_IMAGE.to_owned()
    } else {
        comparison.negation.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failed(invariant: Invariant, kinds: &[DifferenceKind]) -> Comparison {
        Comparison {
            law: invariant.statement(),
            negation: invariant.negation(),
            holds: false,
            difference_counts: kinds.iter().map(|kind| (*kind, 1)).collect(),
            differences: Vec::new(),
        }
    }

    #[test]
    fn a_failed_comparison_states_what_is_wrong() {
        for (invariant, expected) in [
            (Invariant::SameSides, "the two sides hold different items"),
            (Invariant::ChainEqualsTable, "applied differs from the table"),
            (Invariant::ChainEqualsExport(0), "the two full exports hold different items"),
            (Invariant::ChainEqualsExport(3), "3 incremental ones applied differs from the last one"),
            (Invariant::Composed(View::NewAndOldImages), "exports do not add up to the last one"),
            (Invariant::Composed(View::NewImage), "exports contradict the last one"),
        ] {
            let text = outcome(&failed(invariant, &[DifferenceKind::Missing]));
            assert!(text.ends_with(expected), "{text}");
        }
    }

    #[test]
    fn items_are_said_to_differ_only_if_they_do() {
        let chain = Invariant::ChainEqualsExport(1);
        assert_eq!(outcome(&failed(chain, &[DifferenceKind::OldImage])), WRONG_OLD_IMAGE);
        assert!(outcome(&failed(chain, &[])).starts_with("it is not known whether"));
    }
}
