//! What the throttles of a run say about the rate limits, beyond the verdicts of its cases.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Throttles {
    /// The operations that were throttled below their documented rates, in any case.
    pub below_limit: BTreeSet<String>,
    /// Whether a rate is not judged, because other clients of the service may have caused a throttle.
    pub may_be_of_others: bool,
}

impl Throttles {
    pub fn add(&mut self, other: &Self) {
        self.below_limit.extend(other.below_limit.iter().cloned());
        self.may_be_of_others |= other.may_be_of_others;
    }

    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}
