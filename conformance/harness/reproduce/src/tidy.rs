//! Removes what an edit has left without a purpose, or without what it needs.

use std::collections::{BTreeMap, BTreeSet};

use lookback_cases::case::Quantity;
use lookback_cases::case::names::ALWAYS;
use lookback_cases::program::build;
use serde_json::{Value, json};

use crate::json::Json;
use crate::sequence::Sequence;
use crate::step::{self, Action, Group, Overlap, Step};

/// A tidy sequence without the steps at these positions. `None` if the check is among them.
pub fn without(sequence: Sequence, positions: &BTreeSet<usize>) -> Option<Sequence> {
    let tables = sequence.tables();
    Some(tidied(sequence.without(positions)?, &tables))
}

/// `tables` are those that were created before the edit.
pub fn tidied(mut sequence: Sequence, tables: &[String]) -> Sequence {
    let mut check = sequence.steps.split_off(sequence.setup().len());
    (check.iter_mut()).for_each(|it| it.change_bindings(BTreeMap::clear));
    let defined = BTreeSet::from_iter(
        sequence
            .iter()
            .flat_map(|it| it.defined_variables())
            .cloned(),
    );
    // Without the read that tells who has won a race, its result is unknown.
    let is_told = |it: &Step| it.marks.winner.iter().all(|it| defined.contains(it));
    sequence.steps.retain(is_told);
    remove_orphans(&mut sequence, tables);
    remove_idle_polls(&mut sequence.steps);
    sequence.steps.append(&mut check);
    dissolve_groups(&mut sequence.steps);
    remove_unused_variables(&mut sequence.steps);
    sequence.steps.dedup_by(|next, first| {
        let is_fixed = |it: &Step| matches!(&it.action, Action::Wait(it) if matches!(it.wait_s, Quantity::Number(_)));
let are_waits = is_fixed(first) && is_fixed(next);
if are_waits {
first.action = build::wait(first.length_s() + next.length_s());
}
are_waits
});
    sequence
}

fn remove_orphans(sequence: &mut Sequence, tables: &[String]) {
    let mut bound = BTreeSet::from_iter(
        ALWAYS
            .map(str::to_owned)
            .into_iter()
            .chain(sequence.buckets.clone()),
    );
    let mut absent = BTreeSet::from_iter(tables.iter().cloned());
    sequence.steps.retain(|step| {
        let created = step.created_table();
        // A backup or a token may be called like a table.
        let fields = step.input().fields("");
        let fields = fields.filter(|(name, _)| !name.ends_with("Token") && *name != "BackupName");
        let mut used = match step.action {
            Action::Table(_) | Action::Restart(_) => step::tables(step),
            _ => fields.flat_map(|it| step::tables(it.1)).collect(),
        };
        used.retain(|it| Some(it.as_str()) != created);
        let lacks_table = !used.is_disjoint(&absent) && !step.wants_error();
        let is_kept = !lacks_table
            && step::variables(step)
                .iter()
                .all(|it| bound.contains(it) || step.computed().any(|own| own.0 == it));
        if is_kept {
            bound.extend(step.defined_variables().cloned());
            absent.retain(|it| Some(it.as_str()) != created);
        }
        is_kept
    });
}

/// Removes a poll if the same one has ended before, and nothing has given its subject work since.
fn remove_idle_polls(steps: &mut Vec<Step>) {
    let mut ended = BTreeMap::<String, Vec<Value>>::new();
    steps.retain(|step| {
        if let Some(table) = step.created_table() {
            ended.remove(table);
        } else if step.calls_any(&["UpdateTable", "DeleteTable"]) {
            match step.input().text("TableName") {
                Some(table) if table.starts_with(step::OWN) => drop(ended.remove(table)),
                _ => ended.clear(),
            }
        }
        for name in step.defined_variables() {
            ended.remove(&format!("${{{name}}}"));
        }
        let mut jobs = ["BackupArn", "ExportArn", "ImportArn"].into_iter();
        let (subject, goal) = match &step.action {
            Action::Table(it) => (it.table.as_str(), json!(it.becomes)),
            Action::Call(it)
                if step.awaits_work()
                    && it.bind.is_empty()
                    && let Some(job) = jobs.find_map(|field| it.input.text(field)) =>
            {
                (job, json!(it.until))
            }
            _ => return true,
        };
        let goals = ended.entry(subject.to_owned()).or_default();
        let is_idle = goals.contains(&goal) || (goal == "GONE" && !goals.is_empty());
        goals.push(goal);
        !is_idle
    });
}

/// Steps overlap only while there are several, and writes only with the call that they were meant to disturb.
fn dissolve_groups(steps: &mut [Step]) {
    for group in steps.chunk_by_mut(|one, next| one.group() == next.group()) {
        let is_led = |first: &Step| {
            let is_leader = |it: Group| first.marks.origin == Some(it.first);
            first
                .group()
                .is_some_and(|it| it.overlap == Overlap::Together || is_leader(it))
        };
        if !matches!(&*group, [first, _, ..] if is_led(first)) {
            for step in group {
                step.change_call(|it| it.group = None);
                step.marks.winner = None;
            }
        }
    }
}

fn remove_unused_variables(steps: &mut Vec<Step>) {
    let mut used = BTreeSet::from_iter(steps.iter().filter_map(|it| it.marks.winner.clone()));
    for step in steps.iter_mut().rev() {
        if let Action::Let(step) = &mut step.action {
            // The values of one `let` may refer to each other.
            for _ in &step.values {
                let needed = step.values.iter().filter(|(name, _)| used.contains(*name));
                used.extend(Vec::from_iter(needed.flat_map(|it| step::variables(it.1))));
            }
            step.values.retain(|name, _| used.remove(name));
        }
        step.change_bindings(|it| it.retain(|name, _| used.remove(name)));
        used.extend(step::variables(step));
    }
    steps.retain(|it| !it.is_let() || it.computed().next().is_some());
}
