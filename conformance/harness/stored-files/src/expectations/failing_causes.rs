//! Decides which differences fail a run of `explore`, the command that tests a service with random programs.
//!
//! Random programs have no stable ids, so failures are identified by their *cause*: a symptom without names or values,
//! such as `point in time: missing items`.

use std::collections::{BTreeMap, BTreeSet};

use lookback_case_format::knowledge::{Strictness, Weight};
use lookback_findings::finding::Tier;
use lookback_gate::causes::not_offered;

/// Decides which causes fail a run. By default, all do. Most fields come from the file of `--expectations`.
#[derive(Clone, Debug, Default)]
pub struct FailingCauses {
    /// The lowest severity that fails a run.
    pub tier: Tier,
    /// The causes that are expected, and so never fail a run.
    pub expected: BTreeSet<String>,
    /// The expected causes that appear only in some runs.
    pub intermittent: BTreeSet<String>,
    /// For each program that the expectations were written from, by its checksum, the steps that have passed.
    pub passed_steps: BTreeMap<String, String>,
    /// The features that the service did not offer. `None` if that is not recorded.
    pub missing_features: Option<BTreeSet<String>>,
    /// Whether the later steps of a program are judged even after a data loss that fails the run. This is needed if the
    /// loss will be excused afterwards: because the baseline build has it too, or by an update of the expectations.
    pub judges_whole_programs: bool,
    /// Whether a difference from the reference model fails the run only if the evidence for the rule has enough
    /// [`Weight`]. False in a strict run.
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

    /// Whether the follow-up failures of this difference, in later steps of its program, may go unreported. Only a
    /// difference that fails the run may hide others, or the run could pass despite a real failure.
    pub fn lets_hide(&self, tier: Tier, cause: &str) -> bool {
        !self.judges_whole_programs && self.fails(tier, cause)
    }
}
