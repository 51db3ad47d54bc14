//! Computes the result of a case from its journal: the verdict, the findings, and the [`CheckLog`] of the checks that
//! ran. The runner calls [`Journal::result`] when the case has ended.
//!
//! Some cases only record responses, because DynamoDB's right response is not known. They give the reason in
//! `Program::unspecified`, and can neither pass nor fail.

use std::collections::BTreeMap;

use lookback_case_format::case::typed::untyped;
use lookback_case_format::program::{Action, Program, flattened};
use lookback_case_format::recovery_paths;
use lookback_case_format::recovery_paths::comparison;
use lookback_findings::finding::{Finding, Findings};
use lookback_findings::verdict::reason::ReasonKind;
use lookback_findings::verdict::{CaseResult, CheckLog, Verdict};
use lookback_findings::words::summary;
use serde_json::Value;

use super::mismatches::Mismatches;
use super::{Fact, FindingRole, Journal, Stop, assertions};

impl Journal {
    /// The verdict is `Pending` unless the last entry of the journal is `Fact::Ended`.
    pub fn result(&self, program: &Program) -> CaseResult {
        let Some((last_step, Fact::Ended(outcome))) = self.entries.last() else {
            return CaseResult::new(&program.id, Verdict::Pending, None);
        };
        // A case goes on after some failures, so `outcome` alone may be `Ok` although it has failed. `mismatches` has
        // those failures.
        let mismatches = Mismatches::of(self, program);
        let mut check_log = self.check_log();
        check_log.blocking_steps.clone_from(&mismatches.blocking_steps);
        let outcome = mismatches.merged(program, last_step, outcome.clone());
        let outcome = with_broken_relations(self, outcome);
        if let Err(Stop::Fail(Findings(findings))) = &outcome {
            check_log.note_findings(findings);
            note_comparisons(&mut check_log, program, findings);
        }
        // If the correct response is unknown, nothing can count as a regression, so keep only the calls.
        if program.unspecified.is_some() {
            check_log = CheckLog { calls: check_log.calls, ..CheckLog::default() };
        }
        let mut result = match outcome {
            Ok(()) => of_completed_case(program),
            Err(stop) => of_stopped_case(program, stop, self.late_s()),
        };
        // Attach to each finding the requests that explain it.
        if let Some(Findings(findings)) = &mut result.failure {
            assertions::cite(program, findings);
            self.attach_events(program, findings);
        }
        assertions::cite(program, &mut check_log.further_findings);
        self.attach_events(program, &mut check_log.further_findings);
        result.check_log = check_log;
        result.observed = self.observed();
        result
    }
}

/// Notes what the items of these findings were compared with, and where they came from.
fn note_comparisons(check_log: &mut CheckLog, program: &Program, findings: &[Finding]) {
    let steps = BTreeMap::from_iter(findings.iter().map(|it| (&it.step.position, &it.step)));
    for (position, id) in steps {
        if let Some(Action::Export(step)) = comparison(program, id)
            && step.are.iter().chain(&step.changes).any(Value::is_string)
        {
            check_log.relative_steps.insert(position.clone());
        }
        let path = recovery_paths::of_comparison(program, id);
        check_log.paths.extend(path.map(|it| (position.clone(), it)));
    }
}

/// Adds the broken [relations](Weight::Relation), the rules that all responses must satisfy, to the outcome of a case,
/// except those that a step has reported itself. They fail a case that has otherwise passed, but do not change a stop
/// without a verdict.
fn with_broken_relations(journal: &Journal, outcome: Result<(), Stop>) -> Result<(), Stop> {
    let mut broken_relations: Vec<&Finding> = Vec::new();
    for fact in journal.facts() {
        if let Fact::Wrong(FindingRole::Relation, Findings(findings)) = fact {
            broken_relations.extend(findings);
        }
    }
    let mut failure = match outcome {
        Ok(()) if !broken_relations.is_empty() => Findings::default(),
        Err(Stop::Fail(failure)) => failure,
        unchanged => return unchanged,
    };
    for broken in broken_relations {
        if !has_same_finding(&failure, broken) {
            let Findings(findings) = &mut failure;
            findings.push(broken.clone());
        }
    }
    Err(Stop::Fail(failure))
}

/// Whether a failure has a finding for the same operation, at the same place in the response.
fn has_same_finding(failure: &Findings, finding: &Finding) -> bool {
    failure.counted().into_iter().any(|it| it.step.operation() == finding.step.operation() && it.has_place_of(finding))
}

/// The result of a case whose steps all passed.
fn of_completed_case(program: &Program) -> CaseResult {
    let result = |verdict, reason| CaseResult::new(&program.id, verdict, reason);
    if let Some(reason) = &program.unspecified {
        return result(Verdict::Unspecified, Some(reason.clone()));
    }
    match why_a_pass_proves_nothing(program) {
        Some(why) => {
            let reason = ReasonKind::FaultyCase.because(why);
            CaseResult::ended(&program.id, Verdict::Indeterminate, reason)
        }
        None => result(Verdict::Pass, None),
    }
}

/// The result of a case that has failed or ended early. `late_s` is by how many seconds a suspended case has missed its
/// deadline for resuming, or 0.
fn of_stopped_case(program: &Program, stop: Stop, late_s: f64) -> CaseResult {
    let ended = |verdict, reason| CaseResult::ended(&program.id, verdict, reason);
    let bare = |verdict| CaseResult::new(&program.id, verdict, None);
    match stop {
        // The case was resumed late, so a time-limited guarantee may have expired.
        Stop::Fail(failure) if late_s > 0.0 => {
            let why = format!(" by {late_s:.0} s: {}", summary(&failure));
            ended(Verdict::Indeterminate, ReasonKind::ResumedLate.because(why))
        }
        Stop::Fail(failure) => match &program.unspecified {
            Some(reason) => {
                let why = format!("{reason}; recorded at {}", summary(&failure));
                ended(Verdict::Unspecified, why.into())
            }
            None => CaseResult { failure: Some(failure), ..bare(Verdict::Fail) },
        },
        // `Mismatches::merged` has normally replaced this by the failure that has blocked the case.
        Stop::Blocked => bare(Verdict::Fail),
        Stop::Unsupported(why) => ended(Verdict::Unsupported, why),
        // The target never reached the state under test. The case has a known right response, so it counts as
        // unsupported, which reduces the reported coverage.
        Stop::StateNotReached(why) | Stop::StatusMissed(why) if program.unspecified.is_none() => {
            ended(Verdict::Unsupported, why)
        }
        // The right response is not known, or not promised, so the case can neither pass nor fail.
        Stop::StateNotReached(why) | Stop::StatusMissed(why) | Stop::NotPromised(why) => {
            ended(Verdict::Unspecified, why)
        }
        Stop::TargetLost(why) => ended(Verdict::Indeterminate, why.into()),
        Stop::Indeterminate(why) => ended(Verdict::Indeterminate, why),
        // A suspension gets here only if the runner has refused it, because a write may have been applied twice. The
        // runner then fills in the reason.
        Stop::Suspend(_) => bare(Verdict::Indeterminate),
    }
}

/// Explains why any service would pass this case, if the case has such a mistake.
fn why_a_pass_proves_nothing(program: &Program) -> Option<String> {
    if !flattened(&program.steps).into_iter().any(can_fail) {
        return Some("no step checks anything; add a check, or give the reason in `unspecified`".to_owned());
    }
    // Look for an attribute value without a type, such as `"a"` where `{"S": "a"}` was meant.
    let name = *untyped(program).first()?;
    Some(format!("{name} has no type, so no item can match it"))
}

/// Whether a step checks anything. The body of a loop is examined separately.
fn can_fail(step: &Action) -> bool {
    match step {
        Action::Call(call) => !call.observe,
        Action::Items(items) => {
            // `are` lists all items of the table, so even an empty list checks something. An empty `contain` or `lack`
            // does not.
            let mut partial_lists = items.contain.iter().chain(&items.lack);
            items.are.is_some() || partial_lists.any(|list| !list.is_empty())
        }
        Action::Wait(_) | Action::Let(_) | Action::Each(_) => false,
        _ => true,
    }
}
