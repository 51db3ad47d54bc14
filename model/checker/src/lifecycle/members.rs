//! Passes the calls of a history through the [relations](crate::relations) between the members of requests and
//! responses.
//!
//! A recorder may abridge responses, so a member that is left out is no violation here.

use std::collections::BTreeMap;

use super::{ControlCall, ControlCalls, Interval, Outcome, parse, violation};
use crate::relations::{Breach, Exchange, Relations};
use crate::verdict::Violation;

/// The name of the table that a call creates, changes or deletes.
fn changed_table(call: &ControlCall) -> Option<&str> {
    match call.operation.as_str() {
        "UpdateTable" | "DeleteTable" => call.source_table(),
        _ => call.created_table(),
    }
}

/// The first violation of each clause, and of each member that a copy only repeats from the description of its table.
/// The latter cites the table's clause first, and then those that the copies break as a result.
pub(super) fn judge(calls: &ControlCalls) -> Vec<Violation> {
    let ordered = Vec::from_iter(calls.by_start().filter(|it| it.effects_max() > 0));
    // By table: each change, with its position in `ordered`.
    let mut changes: BTreeMap<&str, Vec<(usize, Interval)>> = BTreeMap::new();
    for (position, call) in ordered.iter().enumerate() {
        if let Some(name) = changed_table(call) {
            changes.entry(name).or_default().push((position, call.effect()));
        }
    }
    let (mut relations, mut violations) = (Relations::default(), BTreeMap::new());
    let mut of_sources = BTreeMap::new();
    for (position, call) in ordered.iter().enumerate() {
        // An export that a repeated token returns may be that of an earlier table.
        let own = Interval::new(calls.first_attempt(call).sent_us, call.effect().to_us);
        let names = call.source_table().into_iter().chain(call.created_table());
        let mut others = names.filter_map(|it| changes.get(it)).flatten();
        let is_disturbed = others.any(|(other, change)| match other.cmp(&position) {
            std::cmp::Ordering::Less => change.to_us > own.from_us,
            std::cmp::Ordering::Equal => call.duplicated,
            std::cmp::Ordering::Greater => change.from_us < own.to_us,
        });
        let description = call.description.as_deref().map(parse);
        let breaches = relations.judge(&Exchange {
            id: position as u64,
            operation: &call.operation,
            input: &call.input,
            output: description.as_ref().or(call.output()),
            scope: 0,
            table: call.source_table(),
            is_undisturbed: !is_disturbed && call.outcome != Outcome::Unknown,
            sent_us: call.sent_us,
            returned_us: call.returned_us,
        });
        for breach in breaches.iter().filter(|it| it.got.is_some()) {
            let report_at = |breach: &Breach, position: u64| {
                let call_at = |position: u64| ordered.get(position as usize).copied();
                let basis = breach.basis.as_ref().filter(|it| it.0 != position);
                report(breach, basis.and_then(|it| call_at(it.0)), call_at(position).unwrap_or(call))
            };
            let Some(flaw) = &breach.repeats else {
                violations.entry(breach.clause).or_insert_with(|| report_at(breach, position as u64));
                continue;
            };
            let member = member_name(&flaw.breach).to_owned();
            let violation = of_sources.entry(member).or_insert_with(|| {
                let mut violation = report_at(&flaw.breach, flaw.shown_by);
                violation.grade = crate::clauses::grade(breach.clause);
                violation.witness.facts.push(call.fact("repeated it"));
                violation
            });
            if !violation.clauses.iter().any(|it| it == breach.clause) {
                violation.clauses.push(breach.clause.to_owned());
            }
        }
    }
    of_sources.into_values().chain(violations.into_values()).collect()
}

fn member_name(Breach { at, .. }: &Breach) -> &str {
    let mut names = at.rsplit('/');
    names.find(|it| it.parse::<usize>().is_err()).unwrap_or(at)
}

/// `basis` is the earlier call that the response contradicts, if any.
fn report(breach: &Breach, basis: Option<&ControlCall>, call: &ControlCall) -> Violation {
    let Breach { at, expected, .. } = breach;
    let member = member_name(breach);
    let got = breach.got.clone().unwrap_or_default();
    let reason = breach.basis.as_ref().map(|it| format!(", as in {}", it.1));
    let summary = format!(
        "{} reports a wrong value for {member}. It has {got} at {at}, and must have {expected}{}.",
        call.operation,
        reason.unwrap_or_default()
    );
    let facts = basis.map(|it| it.fact(&format!("set {member}"))).into_iter();
    let facts = facts.chain([call.fact(&format!("reported {got}"))]);
    violation(breach.clause, summary, &format!("{expected} for {member}"), facts.collect())
}
