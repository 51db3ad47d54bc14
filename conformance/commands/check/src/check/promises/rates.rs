//! Plans the generated programs that test the promise about rate limits: no call within the limits may be refused.

use std::collections::BTreeSet;

use lookback_case_format::case::Case;
use lookback_case_format::case::rates::tests_full_rates;
use lookback_generator::{RateKind, rate_program};
use lookback_machine::Feature;
use lookback_runner::run::{CaseResult, Verdict};

use super::Promise;

/// The features that the programs depend on.
pub const FEATURES: [Feature; 3] = [Feature::Backups, Feature::PointInTime, Feature::Exports];

/// All that one program depends on.
#[derive(Clone, Debug)]
pub struct RatePlan {
    pub seed: u64,
    pub kind: RateKind,
    pub features: BTreeSet<Feature>,
    /// `None` on a movable clock.
    pub wait_s_max: Option<i64>,
}

impl RatePlan {
    /// `None` if the service lacks what the program needs, or the time is too short.
    pub fn case(&self, id: String) -> Option<Case> {
        let mut program = rate_program(self.kind, self.seed, &self.features, self.wait_s_max)?;
        program.id = id;
        let title = format!("No limit refuses {}", about(self.kind));
        Some(Case::of_program(program, title))
    }
}

/// What a program tries.
pub fn about(kind: RateKind) -> &'static str {
    match kind {
        RateKind::Patterns => "patterns of calls within the rates",
        RateKind::Restores => "more restores in a row than may run at once",
        RateKind::Exports => "exports in a row",
    }
}

/// The features that the results so far show the service to offer. Empty unless a case that sends the full documented
/// rates has passed, because that case's failure is easier to read than a generated program's.
pub fn features(cases: &[&Case], results: &[CaseResult]) -> BTreeSet<Feature> {
    let result = |id: &str| results.iter().find(|it| it.id == id);
    let has_passed = |id: &str| result(id).is_some_and(|it| it.verdict == Verdict::Pass);
    let mut of_full_rates = cases.iter().filter(|it| tests_full_rates(it));
    if !of_full_rates.any(|it| has_passed(&it.id)) {
        return BTreeSet::new();
    }
    let offered = Promise::all().iter().filter_map(|promise| {
        let (ending, _) = result(&promise.sample.first()?.case)?.ending();
        (ending != Verdict::Unsupported).then_some(Feature::of_path(promise.path?))
    });
    let offered = offered.filter(|it| FEATURES.contains(it));
    offered.chain([Feature::Backups]).collect()
}
