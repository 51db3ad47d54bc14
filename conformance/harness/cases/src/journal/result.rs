//! The verdict that follows from a journal.

use super::mismatches::Mismatches;
use super::{Fact, Journal, Stop, Weight};
use crate::case::typed::untyped;
use crate::finding::{Finding, Findings};
use crate::program::{Action, Program, flattened};
use crate::verdict::reason::{CONTINUED_LATE, FAULTY_CASE};
use crate::verdict::{CaseResult, Trail, Verdict};
use crate::words::summary;

impl Journal {
    pub fn result(&self, program: &Program) -> CaseResult {
        let Some((step, Fact::Ended(outcome))) = self.0.last() else {
            return CaseResult::new(&program.id, Verdict::Pending, None);
        };
        let (mismatches, mut trail) = (Mismatches::of(self, program), self.trail());
        trail.blocking_steps.clone_from(&mismatches.blocking_steps);
        let outcome =
            with_broken_relations(self, mismatches.merged(program, step, outcome.clone()));
        if let Err(Stop::Fail(findings)) = &outcome {
            trail.note_findings(&findings.0);
        }
        // Where the right response is not known, no build can be worse than another.
        if program.unspecified.is_some() {
            trail = Trail {
                calls: trail.calls,
                ..Trail::default()
            };
        }
        let (verdict, reason, mut failure) = verdict(program, outcome, self.late_s());
        failure
            .iter_mut()
            .for_each(|it| self.tell(program, &mut it.0));
        self.tell(program, &mut trail.further_findings);
        CaseResult {
            failure,
            trail,
            observed: self.observed(),
            ..CaseResult::new(&program.id, verdict, reason)
        }
    }
}

/// Adds the broken relations to the outcome of a case, except those that a step has reported itself.
fn with_broken_relations(journal: &Journal, outcome: Result<(), Stop>) -> Result<(), Stop> {
    let broken = Vec::from_iter(journal.facts().flat_map(|fact| match fact {
        Fact::Wrong(Weight::Relation, findings) => findings.0.clone(),
        _ => Vec::new(),
    }));
    let mut findings = match outcome {
        Ok(()) if !broken.is_empty() => Findings::default(),
        Err(Stop::Fail(findings)) => findings,
        outcome => return outcome,
    };
    for finding in broken {
        let is_same = |it: &Finding| {
            it.step.operation() == finding.step.operation() && it.has_place_of(&finding)
        };
        if !findings.counted().into_iter().any(is_same) {
            findings.0.push(finding);
        }
    }
    Err(Stop::Fail(findings))
}

/// Maps the way in which a case ended to its verdict, reason and failure. `late_s` is by how many seconds a suspended case
/// missed its deadline for resuming.
fn verdict(
    program: &Program,
    outcome: Result<(), Stop>,
    late_s: f64,
) -> (Verdict, Option<String>, Option<Findings>) {
    match (outcome, &program.unspecified) {
        (Ok(()), None) => match why_a_pass_proves_nothing(program) {
            Some(why) => (
                Verdict::Indeterminate,
                Some(format!("{FAULTY_CASE}{why}")),
                None,
            ),
            None => (Verdict::Pass, None, None),
        },
        (Ok(()), Some(reason)) => (Verdict::Unspecified, Some(reason.clone()), None),
        // The case was resumed late, so a time-limited guarantee may have expired.
        (Err(Stop::Fail(failure)), _) if late_s > 0.0 => {
            let why = format!("{CONTINUED_LATE} by {late_s:.0} s: {}", summary(&failure));
            (Verdict::Indeterminate, Some(why), None)
        }
        (Err(Stop::Blocked), _) => (Verdict::Fail, None, None),
        (Err(Stop::Fail(failure)), None) => (Verdict::Fail, None, Some(failure)),
        (Err(Stop::Fail(failure)), Some(reason)) => {
            let why = format!("{reason}; recorded at {}", summary(&failure));
            (Verdict::Unspecified, Some(why), None)
        }
        (Err(Stop::Unsupported(why)), _) => (Verdict::Unsupported, Some(why), None),
        // The target never reached the state under test. The case has a known right response, so it counts as unsupported, which
        // reduces the reported coverage.
        (Err(Stop::StateNotReached(why) | Stop::StatusMissed(why)), None) => {
            (Verdict::Unsupported, Some(why), None)
        }
        (Err(Stop::StateNotReached(why) | Stop::StatusMissed(why) | Stop::NotPromised(why)), _) => {
            (Verdict::Unspecified, Some(why), None)
        }
        (Err(Stop::Indeterminate(why) | Stop::TargetLost(why)), _) => {
            (Verdict::Indeterminate, Some(why), None)
        }
        // The case could not be suspended, because a write may have been applied twice. The attempt adds the reason.
        (Err(Stop::Suspend(_)), _) => (Verdict::Indeterminate, None, None),
    }
}

/// The mistake of a case that any service would pass.
fn why_a_pass_proves_nothing(program: &Program) -> Option<String> {
    let can_fail = |step: &Action| match step {
        Action::Call(call) => !call.observe,
        Action::Items(step) => {
            step.are.is_some()
                || step
                    .contain
                    .iter()
                    .chain(&step.lack)
                    .any(|it| !it.is_empty())
        }
        Action::Wait(_) | Action::Let(_) | Action::Each(_) => false,
        _ => true,
    };
    if !flattened(&program.steps).into_iter().any(can_fail) {
        return Some(
            "no step checks anything; add a check, or give the reason in `unspecified`".to_owned(),
        );
    }
    let name = *untyped(program).first()?;
    Some(format!("{name} has no type, so no item can match it"))
}
