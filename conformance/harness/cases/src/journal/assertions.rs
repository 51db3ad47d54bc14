//! Gives a finding the clause of the assertion that it breaks.
//!
//! The API says what a member of a response is for, so [the table](crate::knowledge) has the rule of one that is missing or malformed. Why a
//! request has to be rejected, which entries a listing has, or which value a case has led up to, only the step knows.

use crate::finding::{Finding, Place, Wanted};
use crate::knowledge;
use crate::program::{Action, Program, flattened};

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
    let mut candidates = steps
        .into_iter()
        .filter(|it| it.label() == finding.step.label);
    // Any valid request may only prepare its case, unless its step names a clause. A server error says nothing about that clause.
    let narrowed = finding.narrowed();
    if narrowed.is_wrong_rejection() && !narrowed.got.is_server_error() {
        return candidates.find_map(|it| {
            it.call()?
                .clause
                .as_deref()
                .filter(|_| !program.is_random())
        });
    }
    let step = candidates.find(|it| is_about_assertion(it, is_last, finding))?;
    // What a generated program is reported under says nothing about its single steps.
    let is_written = !program.is_random() && !program.kind.is_data_case();
    let own = step.call().and_then(|it| it.clause.as_ref());
    let of_case = program.clauses.iter().filter(|_| is_written);
    let wants_wording = finding.place == Place::Message;
    let mut clauses = own.into_iter().chain(of_case).map(String::as_str);
    clauses.find(|it| knowledge::is_wording(it) == wants_wording)
}

fn is_about_assertion(step: &Action, is_last: bool, finding: &Finding) -> bool {
    if step.wants_error() || finding.is_wrong_acceptance() {
        return finding.is_wrong_status_or_error() || finding.place == Place::Message;
    }
    let finding = finding.narrowed();
    // No case prepares anything by waiting for a job to fail.
    if matches!(&finding.wanted, Wanted::Pattern(it) if it.value().is_some_and(|it| it == "FAILED"))
    {
        return true;
    }
    // A poll, and a call whose values later steps use, only prepare what the case is about.
    let prepares = !is_last && (step.polls() || step.bound().next().is_some());
    let is_about_value = match &finding.wanted {
        Wanted::Operator(name, _) if name == "$regex" => is_last,
        Wanted::Operator(name, _) => !OPERATORS_OF_FORM.contains(&name.as_str()),
        Wanted::Element(_) | Wanted::Elements(..) | Wanted::NoFurtherElement => true,
        // Any other step may assert a literal value in passing.
        Wanted::Pattern(_) => is_last,
        _ => false,
    };
    is_about_value && !prepares && !finding.shows_wrong_items() && !finding.lacks_member()
}
