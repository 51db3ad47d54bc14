//! What watches a running case, apart from the expectations of its steps.

use lookback_differential_fields::fields::Shadow;
use lookback_findings::finding::StepId;
use lookback_judge::journal::Fact;
use lookback_judge::transcript::Transcript;

use super::control::Controls;
use super::env::Env;
use super::printed::ServiceOutput;
use super::relations::CitedRelations;
use crate::run::schedule::attempt::AttemptPlan;

/// Each of these follows the calls of a case, to find more than its steps do, or to explain what they find.
pub struct Observers<'a> {
    /// What follows from the evidence in the journal so far. Each request depends on it, so it is kept up to date.
    transcript: Option<Transcript>,
    pub controls: Controls,
    pub relations: CitedRelations<'a>,
    /// The reference model, if it gets the same calls so that all fields can be compared.
    pub shadow: Option<Box<Shadow>>,
    pub output: ServiceOutput,
}

impl<'a> Observers<'a> {
    /// `prefix` is that of the case's resource names.
    pub fn new(env: Env<'a>, prefix: &str, plan: &AttemptPlan) -> Self {
        let shadow = Shadow::of(&env, prefix);
        let (controls, transcript) = Controls::of(env, plan);
        Self {
            transcript,
            controls,
            relations: CitedRelations::of(env.program, prefix, shadow.is_some()),
            shadow,
            output: ServiceOutput::default(),
        }
    }

    pub(super) fn transcript(&self) -> Option<&Transcript> {
        self.transcript.as_ref()
    }

    /// Brings the transcript up to date with a new fact of the journal.
    pub(super) fn follow(&mut self, step: &StepId, fact: &Fact) {
        if let (Fact::Evidence(evidence), Some(transcript)) = (fact, &mut self.transcript) {
            transcript.follow(step, evidence);
        }
    }
}
