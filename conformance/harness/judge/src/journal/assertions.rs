//! Gives a finding the *clause* (the id of a DynamoDB rule) that the failed expectation of its step checks.
//!
//! If a field of a response is missing or malformed, [a general table](lookback_case_format::knowledge) has the rule
//! for that field. But only the step knows why its request has to be rejected, which entries a listing must have, or
//! which value the earlier steps should have produced. Those findings get the clause of the step, or else of its case.

use lookback_case_format::knowledge;
use lookback_case_format::program::{Action, Program, flattened};
use lookback_findings::finding::{Blamed, Finding, Place, Wanted};

/// The operators that are about the form of a value, whatever its case has done.
const OPERATORS_OF_FORM: [&str; 2] = ["$type", "$any"];

pub(super) fn cite(program: &Program, findings: &mut [Finding]) {
    for finding in findings {
        finding.asserted = clause_of(program, finding).map(str::to_owned);
    }
}

fn clause_of<'p>(program: &'p Program, finding: &Finding) -> Option<&'p str> {
    let index = finding.step.index?;
    let steps = flattened(program.steps.get(index..=index)?);
    let is_last = index + 1 == program.steps.len();
    // The clauses of a generated program say nothing about its individual steps.
    let is_handwritten = !program.is_random() && !program.kind.is_data_case();
    let mut candidates = steps.into_iter().filter(|it| it.label() == finding.step.label);
    let step = candidates.find(|step| {
        let role = match own_clause(step) {
            Some(_) if is_handwritten || step.polls() => Role::Named,
            _ if is_last => Role::Last,
            _ => Role::Earlier,
        };
        is_about_assertion(step, role, finding)
    })?;
    let of_case = program.clauses.iter().filter(|_| is_handwritten);
    let wants_wording = finding.place == Place::Message;
    let mut clauses = own_clause(step).into_iter().chain(of_case);
    let clause = clauses.find(|it| knowledge::is_wording(it) == wants_wording)?;
    Some(clause)
}

fn own_clause(step: &Action) -> Option<&String> {
    step.call()?.clause.as_ref()
}

/// How likely it is that a step tests the subject of its case, instead of only preparing it. The least likely is first.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Earlier,
    Last,
    /// The author of the case has given it a clause.
    Named,
}

/// Whether a finding is about what the step is meant to test, and not about something that it checks in passing.
fn is_about_assertion(step: &Action, role: Role, finding: &Finding) -> bool {
    if step.wants_error() || finding.is_wrong_acceptance() {
        return finding.is_wrong_status_or_error() || finding.place == Place::Message;
    }
    let finding = finding.narrowed();
    if finding.is_wrong_rejection() {
        // A server error may as well mean that the whole operation is missing.
        return role == Role::Named && !finding.got.is_server_error();
    }
    // No case prepares anything by waiting for a job to fail.
    if matches!(&finding.wanted, Wanted::Pattern(it) if it.value().is_some_and(|it| it == "FAILED")) {
        return true;
    }
    // A poll, and a call whose values later steps use, only prepare what the case is about.
    let is_decisive = role != Role::Earlier;
    let prepares = !is_decisive && (step.polls() || step.bound().next().is_some());
    let is_about_value = match &finding.wanted {
        Wanted::Operator(name, _) if name == "$regex" => is_decisive,
        Wanted::Operator(name, _) => !OPERATORS_OF_FORM.contains(&name.as_str()),
        Wanted::Element(_) | Wanted::Elements(..) | Wanted::NoFurtherElement => true,
        // Any other step may assert a literal value in passing.
        Wanted::Pattern(_) => is_decisive,
        Wanted::Absent => role == Role::Named,
        _ => false,
    };
    let is_of_own_read = role == Role::Named && finding.blamed == Blamed::Step;
    let may_be_of_other_step = finding.shows_wrong_items() && !is_of_own_read;
    is_about_value && !prepares && !may_be_of_other_step && !finding.lacks_member()
}
