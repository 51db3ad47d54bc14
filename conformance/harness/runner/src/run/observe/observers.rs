//! The parts of a session that watch all calls of a case, independently of what its steps expect.

use lookback_differential_fields::fields::Shadow;
use lookback_findings::finding::StepId;
use lookback_judge::journal::Fact;
use lookback_judge::tracker::TableTracker;

use super::env::Env;
use super::printed::ServiceOutput;
use super::relations::CitedRelations;
use super::source_scan::SourceScans;
use crate::run::schedule::attempt::AttemptPlan;

/// Each of these follows the calls of a case, to find more than its steps do, or to explain what they find.
pub struct Observers<'a> {
    /// The states that the case's tables have gone through, according to the journal so far; `None` if the case takes
    /// no recovery path. It is updated with each new fact, because it decides what to scan before the next request.
    tracker: Option<TableTracker>,
    pub source_scans: SourceScans,
    pub relations: CitedRelations<'a>,
    /// The reference model, if it gets the same calls so that all fields can be compared.
    pub shadow: Option<Box<Shadow>>,
    pub output: ServiceOutput,
}

impl<'a> Observers<'a> {
    /// `prefix` is that of the case's resource names.
    pub fn new(env: Env<'a>, prefix: &str, plan: &AttemptPlan) -> Self {
        let shadow = Shadow::of(&env, prefix);
        let (source_scans, tracker) = SourceScans::of(env, plan);
        Self {
            tracker,
            source_scans,
            relations: CitedRelations::of(env.program, prefix, shadow.is_some()),
            shadow,
            output: ServiceOutput::default(),
        }
    }

    pub(super) fn tracker(&self) -> Option<&TableTracker> {
        self.tracker.as_ref()
    }

    /// Brings the tracker up to date with a new fact of the journal.
    pub(super) fn follow(&mut self, step: &StepId, fact: &Fact) {
        if let (Fact::Evidence(evidence), Some(tracker)) = (fact, &mut self.tracker) {
            tracker.follow(step, evidence);
        }
    }
}
