//! Cleans up a sequence after an edit by the shrinker. Removes the steps that have become useless, or that use a table or variable which
//! no longer exists.
//!
//! The *check* is the step that fails, which is the last step of a shrunk case.

use std::collections::{BTreeMap, BTreeSet};

use lookback_cases::case::Quantity;
use lookback_cases::case::names::ALWAYS;
use lookback_cases::program::build;
use lookback_protocol::wire::Operation::{DeleteTable, UpdateTable};
use serde_json::{Value, json};

use crate::json::{Json, template};
use crate::sequence::Sequence;
use crate::step::{self, Action, Overlap, Step};

/// A tidy sequence without the steps at these positions. `None` if the check is among them.
pub fn without(sequence: Sequence, positions: &BTreeSet<usize>) -> Option<Sequence> {
    let tables = sequence.tables();
    Some(tidied(sequence.without(positions)?, &tables))
}

/// Cleans up an edited sequence. `tables` are those that it created before the edit.
pub fn tidied(mut sequence: Sequence, tables: &[String]) -> Sequence {
    let Some(mut check) = sequence.steps.pop() else {
        return sequence;
    };
    check.change_bindings(BTreeMap::clear);
    remove_races_without_winner(&mut sequence.steps);
    remove_orphans(&mut sequence, tables);
    remove_idle_polls(&mut sequence.steps);
    sequence.steps.push(check);
    dissolve_groups(&mut sequence.steps);
    remove_unused_variables(&mut sequence.steps);
    merge_waits(&mut sequence.steps);
    sequence
}

/// Removes racing writes if the read that determines their winner has been removed, because their result is then unknown.
fn remove_races_without_winner(steps: &mut Vec<Step>) {
    let defined = steps.iter().flat_map(|step| step.defined_variables());
    let defined = BTreeSet::from_iter(defined.cloned());
    steps.retain(|step| {
        step.marks
            .winner
            .as_ref()
            .is_none_or(|name| defined.contains(name))
    });
}

/// Removes the steps that need a variable which is no longer bound, or one of the `tables` which is no longer created.
fn remove_orphans(sequence: &mut Sequence, tables: &[String]) {
    let mut bound = BTreeSet::from(ALWAYS.map(str::to_owned));
    bound.extend(sequence.buckets.iter().cloned());
    let mut uncreated = BTreeSet::from_iter(tables.iter().cloned());
    sequence.steps.retain(|step| {
        let lacks_table = !step.wants_error() && !needed_tables(step).is_disjoint(&uncreated);
        let is_known = |name: &String| {
            bound.contains(name) || step.computed().any(|(own_name, _)| own_name == name)
        };
        if lacks_table || !step::variables(step).iter().all(is_known) {
            return false;
        }
        bound.extend(step.defined_variables().cloned());
        if let Some(table) = step.created_table() {
            uncreated.remove(table);
        }
        true
    });
}

/// The tables that have to exist before a step.
fn needed_tables(step: &Step) -> BTreeSet<String> {
    if matches!(step.action, Action::Table(_) | Action::Restart(_)) {
        return step::tables(step);
    }
    let mut tables = BTreeSet::new();
    for (name, value) in step.input().fields("") {
        // A backup name or a token can look like a table name.
        if !name.ends_with("Token") && name != "BackupName" {
            tables.extend(step::tables(value));
        }
    }
    if let Some(created) = step.created_table() {
        tables.remove(created);
    }
    tables
}

/// Removes a poll if the same one has ended before, and nothing has given its table or job work since.
fn remove_idle_polls(steps: &mut Vec<Step>) {
    // The states that earlier polls have waited for, keyed by the template of the table name or job ARN.
    let mut reached = BTreeMap::<String, Vec<Value>>::new();
    steps.retain(|step| {
        if let Some(table) = step.created_table() {
            reached.remove(table);
        } else if step.calls_any(&[UpdateTable, DeleteTable]) {
            match step.input().text("TableName") {
                Some(table) if table.starts_with(step::OWN) => {
                    reached.remove(table);
                }
                // An ARN may be that of any table.
                _ => reached.clear(),
            }
        }
        for name in step.defined_variables() {
            reached.remove(&template(name));
        }
        let Some((subject, goal)) = subject_and_goal(step) else {
            return true;
        };
        let goals = reached.entry(subject.to_owned()).or_default();
        // A table that an earlier poll has found, and that nothing has deleted since, will never be gone.
        let is_idle = goals.contains(&goal) || (goal == "GONE" && !goals.is_empty());
        goals.push(goal);
        !is_idle
    });
}

/// The table or job that a step waits for, and the state in which it has to be. `None` if the step does anything else.
fn subject_and_goal(step: &Step) -> Option<(&str, Value)> {
    match &step.action {
        Action::Table(poll) => Some((poll.table.as_str(), json!(poll.becomes))),
        Action::Call(call) if step.awaits_work() && !step.binds() => {
            let mut fields = ["BackupArn", "ExportArn", "ImportArn"].into_iter();
            let arn = fields.find_map(|field| call.input.text(field))?;
            Some((arn, json!(call.until)))
        }
        _ => None,
    }
}

/// Turns the steps of a group that no longer makes sense into ordinary ones.
fn dissolve_groups(steps: &mut [Step]) {
    for run in steps.chunk_by_mut(|one, next| one.group() == next.group()) {
        if is_intact_group(run) {
            continue;
        }
        for step in run {
            step.leave_group();
            step.marks.winner = None;
        }
    }
}

/// Whether a concurrent group is still meaningful. It needs at least two steps. Writes that run during another call also need that call,
/// which is the first step of the group.
fn is_intact_group(steps: &[Step]) -> bool {
    let [first, _, ..] = steps else {
        return false;
    };
    first.group().is_some_and(|group| {
        group.overlap == Overlap::Together || first.marks.origin == Some(group.first)
    })
}

fn remove_unused_variables(steps: &mut Vec<Step>) {
    let mut used = BTreeSet::from_iter(steps.iter().filter_map(|it| it.marks.winner.clone()));
    for step in steps.iter_mut().rev() {
        if let Action::Let(definitions) = &mut step.action {
            let values = &mut definitions.values;
            // The values of one `let` may refer to each other, in a chain that is at most as long as their number.
            for _ in 0..values.len() {
                for (name, value) in values.iter() {
                    if used.contains(name) {
                        used.extend(step::variables(value));
                    }
                }
            }
            values.retain(|name, _| used.remove(name));
        }
        step.change_bindings(|bindings| bindings.retain(|name, _| used.remove(name)));
        used.extend(step::variables(step));
    }
    steps.retain(|step| !step.is_let() || step.computed().next().is_some());
}

/// Adds up neighbouring waits whose lengths are numbers.
fn merge_waits(steps: &mut Vec<Step>) {
    let is_fixed_wait = |step: &Step| match &step.action {
        Action::Wait(wait) => matches!(wait.wait_s, Quantity::Number(_)),
        _ => false,
    };
    steps.dedup_by(|next, first| {
        if !is_fixed_wait(first) || !is_fixed_wait(next) {
            return false;
        }
        first.action = build::wait(first.length_s() + next.length_s());
        true
    });
}
