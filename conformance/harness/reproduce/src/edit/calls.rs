//! Shrinking passes that remove steps, or single writes within a step. Used by `edit::PASSES` and `guesses`.
//!
//! The *check* is the last step of the sequence, which fails. A *scenario* is a handwritten case for one rule of DynamoDB.

use std::collections::BTreeMap;

use lookback_cases::pattern::item;
use lookback_protocol::wire::Operation::CreateTable;
use serde_json::{Value, json};

use super::slice::{is_precondition, slice};
use super::{Edit, both, delete, edit, faults, names, remove, replace, waits};
use crate::json::{Json, only_field, substituted};
use crate::sequence::Sequence;
use crate::step::{self, Group, Step};

/// Sends overlapping steps one after the other.
pub fn without_overlap(sequence: &Sequence) -> Vec<Edit> {
    let groups = sequence.groups().filter_map(|steps| steps.first()?.group());
    groups.map(dissolve).collect()
}

fn dissolve(group: Group) -> Edit {
    edit(move |sequence| {
        for step in sequence.iter_mut().filter(|it| it.group() == Some(group)) {
            step.leave_group();
        }
    })
}

/// One edit for each entry (a write, a key or an uploaded line) that `is_removed` selects. The check's only entry is never removed.
fn without_entries(sequence: &Sequence, is_removed: impl Fn(&Step, &Value) -> bool) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (position, step) in sequence.iter().enumerate() {
        let entries = step.entries();
        let is_whole_check = position == sequence.check_position() && entries.len() <= 1;
        if is_whole_check || faults::feeds_interrupted_job(sequence, step) {
            continue;
        }
        for entry in entries.iter().filter(|it| is_removed(step, it.value)) {
            edits.push(remove(position, &entry.pointer));
        }
    }
    edits
}

/// Removes single writes. A race keeps all its writers, since fewer would only make it rarer.
pub fn without_writes(sequence: &Sequence) -> Vec<Edit> {
    without_entries(sequence, |step, _| step.marks.winner.is_none())
}

/// Removes the writes of more than so many bytes, which make each try slow.
pub fn without_large_writes(sequence: &Sequence, bytes_max: usize) -> Vec<Edit> {
    without_entries(sequence, |_, entry| entry.to_string().len() > bytes_max)
}

/// Removes the writes of all items but those with these keys.
pub fn without_other_keys(sequence: &Sequence, keys: &[Value]) -> Vec<Edit> {
    let mut spellings = Vec::from_iter(keys.iter().map(as_in_csv));
    spellings.extend_from_slice(keys);
    without_entries(sequence, |_, entry| match step::item_of(entry) {
        Some(written) => !spellings.iter().any(|key| item::has(key, written)),
        None => false,
    })
}

/// A key as it appears in a decoded CSV row. CSV has no types, so all its values are strings.
fn as_in_csv(key: &Value) -> Value {
    let cells = key.fields("").map(|(name, value)| {
        let content = only_field(value).map(|(_, content)| content);
        (name, json!({ "S": content }))
    });
    cells.collect()
}

/// Removes whole steps, whatever they do, so that half of a long case can go at once.
pub fn without_calls(sequence: &Sequence) -> Vec<Edit> {
    let steps = sequence.select_setup(|step| {
        let is_write = step.writes_items() && step.marks.winner.is_none();
        is_write || (is_removable(sequence, step) && step.created_table().is_none())
    });
    steps.map(|(position, _)| delete(position)).collect()
}

/// Removes steps that write no items. Polling steps and variable definitions are left to `tidy`, which removes them once they are unused.
pub fn without_steps(sequence: &Sequence) -> Vec<Edit> {
    let steps = sequence.select_setup(|step| is_removable(sequence, step));
    steps.map(|(position, _)| delete(position)).collect()
}

fn is_removable(sequence: &Sequence, step: &Step) -> bool {
    // Polling normally goes together with the call that it waits for. Polling as another account or region is unrelated to the tables of
    // the check, so it may be removed separately.
    let is_own_poll = step.awaits_work() && step.caller().is_none();
    let is_left_to_other_passes = step.is_wait() || step.is_let() || step.writes_items();
    if is_own_poll || is_left_to_other_passes || is_precondition(sequence, step) {
        return false;
    }
    // A scenario keeps the changes that it is about.
    !sequence.is_scenario || step.is_read() || step.wants_error() || step.calls(CreateTable)
}

/// Replaces a restored or imported table by a new one, or by one that it descends from.
pub fn without_ancestors(sequence: &Sequence) -> Vec<Edit> {
    if sequence.is_scenario {
        return Vec::new();
    }
    let mut edits = Vec::new();
    for (position, step) in sequence.setup().iter().enumerate().rev() {
        let Some(copy) = step.created_copy() else {
            continue;
        };
        let backwards = || sequence.iter().take(position + 1).rev();
        if let Some(mut definition) = backwards().find_map(Step::definition).cloned() {
            definition.set("TableName", copy);
            let mut create = step::call(CreateTable, definition);
            create.marks = step.marks.clone();
            create.change_call(|call| call.group = step.group());
            edits.push(both(replace(position, create), edit(slice)));
        }
        if let Some(source) = backwards().skip(1).find_map(Step::created_table) {
            edits.push(with_source_for_copy(position, copy, source));
        }
    }
    edits
}

/// Removes the step that makes a copy, and lets the later steps use the source in its place.
fn with_source_for_copy(position: usize, copy: &str, source: &str) -> Edit {
    let new_names = BTreeMap::from([(copy.to_owned(), source.to_owned())]);
    edit(move |sequence| {
        sequence.steps.remove(position);
        for later in sequence.iter_mut().skip(position) {
            names::rename_tables_of(later, &new_names);
        }
        slice(sequence);
    })
}

/// Removes a branch. Some cases accept that a restore is rejected as too early, and compute from the outcome which table to read. This
/// edit retries the restore until it is accepted, and always reads the restored table.
pub fn without_branches(sequence: &Sequence) -> Vec<Edit> {
    let checked_table = json!(sequence.check().scanned_table());
    let Some(variable) = step::variables(&checked_table).pop_first() else {
        return Vec::new();
    };
    let mut edits = Vec::new();
    for (position, restore) in sequence.select(|step| step.observes() && step.names_time()) {
        let variable = variable.clone();
        let copy = json!(restore.created_table());
        edits.push(edit(move |sequence| {
            sequence.change(position, waits::retry_until_restorable);
            let value_of = |name: &str| (name == variable).then(|| copy.clone());
            for step in &mut sequence.steps {
                step.map_strings(&|text| substituted(text, &value_of));
            }
        }));
    }
    edits
}
