//! Which differences fail a run of `explore`, given its options and its expectations.

use std::collections::{BTreeMap, BTreeSet};

use lookback_case_format::knowledge::{Strictness, Weight};
use lookback_findings::finding::Tier;
use lookback_gate::causes::not_offered;

/// Decides which classes of differences (*causes*) fail a run. By default, all do. Most fields come from the file of
/// `--expectations`.
#[derive(Clone, Debug, Default)]
pub struct FailingCauses {
    /// The lowest severity that fails a run.
    pub tier: Tier,
    /// The causes that are expected, and so never fail a run.
    pub expected: BTreeSet<String>,
    /// Those of them that only some runs show.
    pub intermittent: BTreeSet<String>,
    /// For each program that the expectations were written from, by its checksum, the steps that have passed.
    pub passed_steps: BTreeMap<String, String>,
    /// The features that the service did not offer. `None` if that is not recorded.
    pub missing_features: Option<BTreeSet<String>>,
    /// Whether the later steps of a recovery program are judged even after a loss of data that fails the run. That is
    /// needed where the loss will be excused afterwards: by a baseline, or by an update of the expectations.
    pub judges_whole_programs: bool,
    /// Whether a difference from the model fails the run only if it has enough [`Weight`]. A strict run needs no
    /// evidence.
    pub needs_evidence: bool,
    /// Whether the run has a file of `--expectations`.
    pub has_expectations: bool,
}

impl FailingCauses {
    /// Whether a difference of this weight has the evidence to fail the run.
    pub fn counts(&self, weight: Weight) -> bool {
        weight.fails(Strictness { is_strict: !self.needs_evidence, has_earlier_result: self.has_expectations })
    }

    /// The cause to report for a missing feature, if the service had it when the expectations were recorded.
    pub fn withdrawn_feature_cause(&self, feature: &str) -> Option<String> {
        let was_offered = !self.missing_features.as_ref()?.contains(feature);
        was_offered.then(|| not_offered(feature))
    }

    pub fn expects(&self, cause: &str) -> bool {
        self.expected.contains(cause)
    }

    /// Whether a class of differences fails the run: it is severe enough, and not expected. A smaller [`Tier`] is more
    /// severe.
    pub fn fails(&self, tier: Tier, cause: &str) -> bool {
        tier <= self.tier && !self.expects(cause)
    }

    /// Whether a finding may stand for its consequences in the later steps of its program. One that is excused must
    /// hide nothing.
    pub fn lets_hide(&self, tier: Tier, cause: &str) -> bool {
        !self.judges_whole_programs && self.fails(tier, cause)
    }
}
