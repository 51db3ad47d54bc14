//! Removes steps, and single writes within them.

use std::collections::{BTreeMap, BTreeSet};

use lookback_cases::pattern::item;
use serde_json::{Value, json};

use super::{Edit, both, delete, edit, names, remove, waits};
use crate::json::{Json, only_field};
use crate::literal::substituted;
use crate::sequence::Sequence;
use crate::step::{self, Access, Step};

/// Sends overlapping steps one after the other.
pub fn without_overlap(sequence: &Sequence) -> Vec<Edit> {
    let groups = sequence.groups().filter_map(|it| it.first()?.group());
    let dissolve = |group| {
        edit(move |it| {
            for step in &mut it.steps {
                step.change_call(|it| it.group = it.group.filter(|it| *it != group));
            }
        })
    };
    groups.map(dissolve).collect()
}

/// Whether a step establishes that the scenario has come about.
fn is_precondition(sequence: &Sequence, step: &Step) -> bool {
    sequence.is_scenario
        && step.is_read()
        && step.bound().next().is_none()
        && (step.excuse().is_some() || step.polls())
}

/// Keeps only the steps that the check depends on, through tables and variables.
pub fn sliced(_: &Sequence) -> Vec<Edit> {
    vec![edit(slice)]
}

fn slice(sequence: &mut Sequence) {
    let mut tables_of_arns = BTreeMap::<_, BTreeSet<_>>::new();
    for step in &sequence.steps {
        for (name, _) in step.bound().filter(|(_, it)| it.ends_with("TableArn")) {
            tables_of_arns
                .entry(name.clone())
                .or_default()
                .extend(step::tables(step));
        }
    }
    let names = |step: &Step| {
        let mut names = step::variables(step);
        names.extend(Vec::from_iter(
            names
                .iter()
                .filter_map(|it| tables_of_arns.get(it))
                .flatten()
                .cloned(),
        ));
        names.extend(step::tables(step));
        names
    };
    let winners = BTreeSet::from_iter(sequence.iter().filter_map(|it| it.marks.winner.clone()));
    let (mut needed, mut removals) = (names(sequence.check()), BTreeSet::new());
    let is_listing = sequence.check().access() == Some(Access::Listing);
    for (position, step) in sequence.setup().iter().enumerate().rev() {
        let is_capture =
            step.calls_any(&["CreateBackup", "ExportTableToPointInTime"]) && !is_listing;
        let changes_needed = match step.created_table() {
            Some(table) => needed.contains(table),
            None => {
                !step.is_read()
                    && !is_capture
                    && !step.is_let()
                    && !names(step).is_disjoint(&needed)
            }
        };
        let is_premise = sequence.is_scenario
            && step.is_change()
            && !step.writes_items()
            && !step.wants_error()
            && !step.calls("CreateTable");
        let tells_winner = step
            .defined_variables()
            .any(|it| winners.contains(it.as_str()));
        if changes_needed || is_premise || step.defined_variables().any(|it| needed.contains(it)) {
            needed.extend(names(step));
        } else if !(step.is_wait()
            || step.is_restart()
            || step.awaits_work()
            || tells_winner
            || is_precondition(sequence, step))
        {
            removals.insert(position);
        }
    }
    let mut is_removed = (0..).map(|it| removals.contains(&it));
    sequence.steps.retain(|_| is_removed.next() == Some(false));
}

/// Removes each action that `is_removed` selects, given its step.
fn without_actions(sequence: &Sequence, is_removed: impl Fn(&Step, &Value) -> bool) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (position, step) in sequence.iter().enumerate() {
        let actions = step.actions();
        if super::faults::feeds_interrupted_job(sequence, step) {
            continue;
        }
        if position < sequence.setup().len() || actions.len() > 1 {
            let selected = actions.iter().filter(|it| is_removed(step, it.1));
            edits.extend(selected.map(|it| remove(position, &it.0)));
        }
    }
    edits
}

/// A race keeps all its writers, since fewer would only make it rarer.
pub fn without_writes(sequence: &Sequence) -> Vec<Edit> {
    without_actions(sequence, |step, _| step.marks.winner.is_none())
}

/// Removes the writes of more than so many bytes, which make each try slow.
pub fn without_large_writes(sequence: &Sequence, bytes_max: usize) -> Vec<Edit> {
    without_actions(sequence, |_, action| action.to_string().len() > bytes_max)
}

pub fn without_other_keys(sequence: &Sequence, keys: &[Value]) -> Vec<Edit> {
    // A cell of CSV has no type.
    let cells = keys.iter().map(|key| {
        let cells = key
            .fields("")
            .map(|(name, it)| (name, json!({ "S": only_field(it).map(|it| it.1) })));
        Value::from_iter(cells)
    });
    let keys = Vec::from_iter(cells.chain(keys.iter().cloned()));
    without_actions(sequence, |_, action| {
        step::item_of(action).is_some_and(|it| !keys.iter().any(|key| item::has(key, it)))
    })
}

/// Removes whole steps, whatever they do, so that half of a long case can go at once.
pub fn without_calls(sequence: &Sequence) -> Vec<Edit> {
    let steps = sequence.select_setup(|step| {
        let is_write = step.writes_items() && step.marks.winner.is_none();
        is_write || (is_removable(sequence, step) && step.created_table().is_none())
    });
    steps.map(|(position, _)| delete(position)).collect()
}

/// Removes the steps that write no items. Polls and variables go with the steps that they serve.
pub fn without_steps(sequence: &Sequence) -> Vec<Edit> {
    let steps = sequence.select_setup(|it| is_removable(sequence, it));
    steps.map(|(position, _)| delete(position)).collect()
}

fn is_removable(sequence: &Sequence, step: &Step) -> bool {
    // What another caller waits for is no work on the tables of the check.
    let is_poll = step.awaits_work() && step.caller().is_none();
    let is_derived = step.is_wait() || step.is_let() || is_poll || step.writes_items();
    let is_optional = step.is_read() || step.wants_error() || step.calls("CreateTable");
    !is_derived && !is_precondition(sequence, step) && (is_optional || !sequence.is_scenario)
}

/// Replaces a restored or imported table by a new one, or by one that it descends from.
pub fn without_ancestors(sequence: &Sequence) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (position, step) in sequence.setup().iter().enumerate().rev() {
        let Some(copy) = step.created_copy().filter(|_| !sequence.is_scenario) else {
            continue;
        };
        let earlier = || sequence.iter().take(position + 1).rev();
        if let Some(mut definition) = earlier().find_map(Step::definition).cloned() {
            definition.set("TableName", copy);
            let mut create = step::call("CreateTable", definition);
            create.marks = step.marks.clone();
            create.change_call(|it| it.group = step.group());
            edits.push(both(super::replace(position, create), edit(slice)));
        }
        if let Some(source) = earlier().skip(1).find_map(Step::created_table) {
            let new_names = BTreeMap::from([(copy.to_owned(), source.to_owned())]);
            edits.push(edit(move |it| {
                it.steps.remove(position);
                let later = it.iter_mut().skip(position);
                later.for_each(|it| names::rename_tables_of(it, &new_names));
                slice(it);
            }));
        }
    }
    edits
}

/// A case that lets a restore be rejected as too early computes which table to read. A test waits until it is accepted.
pub fn without_branches(sequence: &Sequence) -> Vec<Edit> {
    let table = sequence.check().scanned();
    let Some(variable) = table.and_then(|it| step::variables(&json!(it.0)).pop_first()) else {
        return Vec::new();
    };
    let restores = sequence.select(|it| it.observes() && crate::margins::names_time(it));
    let edits = restores.map(|(position, restore)| {
        let (variable, copy) = (variable.clone(), json!(restore.created_table()));
        edit(move |it| {
            it.change(position, waits::retry_until_restorable);
            let value_of = |name: &str| (name == variable).then(|| copy.clone());
            for step in &mut it.steps {
                step.map_strings(&|it| substituted(it, &value_of));
            }
        })
    });
    edits.collect()
}
