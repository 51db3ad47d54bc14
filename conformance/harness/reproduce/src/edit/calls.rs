//! Shrinking passes that remove steps, or single writes within a step. Used by `edit::PASSES` and `guesses`.

use std::collections::BTreeMap;

use lookback_case_format::pattern::item;
use lookback_client::Operation::CreateTable;
use lookback_sequence::json::{Json, only_field, substituted};
use lookback_sequence::sequence::{Sequence, feeds_interrupted_job};
use lookback_sequence::step::{self, Group, Step};
use serde_json::{Value, json};

use super::slice::{is_precondition, slice};
use super::{Edit, both, delete_step, edit, names, remove_part, replace_step, waits};

/// Sends overlapping steps one after the other.
pub fn without_overlap(sequence: &Sequence) -> Vec<Edit> {
    let groups = sequence.groups().filter_map(|steps| steps.first()?.group());
    groups.map(made_sequential).collect()
}

fn made_sequential(group: Group) -> Edit {
    edit(move |sequence| {
        for step in sequence.iter_mut().filter(|it| it.group() == Some(group)) {
            step.leave_group();
        }
    })
}

/// One edit for each entry (a write, a key or an uploaded line) that `is_removed` selects. The final check's only entry
/// is never removed.
fn without_entries(sequence: &Sequence, is_removed: impl Fn(&Step, &Value) -> bool) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (position, step) in sequence.iter().enumerate() {
        let entries = step.entries();
        let would_empty_check = position == sequence.check_position() && entries.len() <= 1;
        // An import that a restart interrupts needs its many lines to be still running then, so its upload is left
        // alone.
        if would_empty_check || feeds_interrupted_job(sequence, step) {
            continue;
        }
        for entry in entries.iter().filter(|it| is_removed(step, it.value)) {
            edits.push(remove_part(position, &entry.pointer));
        }
    }
    edits
}

/// Removes single writes. Concurrent writes to one item (a *race*) all stay, since with fewer writers the failure would
/// only be rarer.
pub fn without_writes(sequence: &Sequence) -> Vec<Edit> {
    without_entries(sequence, |step, _| !step.is_racing_write())
}

/// Removes the writes of more than `bytes_max` bytes, which make each run slow.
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

/// Removes whole steps, writes and others in the same pass, so that half of a long case can go at once. Racing writes
/// stay, and so do the other steps that `is_removable_non_write` protects.
pub fn without_any_steps(sequence: &Sequence) -> Vec<Edit> {
    let steps = sequence.select_setup(|step| {
        let is_write = step.writes_items() && !step.is_racing_write();
        // Steps that create a table stay. The shrinker tries many removals together, and the final check probably needs
        // the table, so one such removal would spoil all the others.
        let creates_table = step.created_table().is_some();
        is_write || (is_removable_non_write(sequence, step) && !creates_table)
    });
    steps.map(|(position, _)| delete_step(position)).collect()
}

/// Removes steps that write no items. Polling steps and variable definitions are left to `tidy`, which removes them
/// once they are unused.
pub fn without_non_writes(sequence: &Sequence) -> Vec<Edit> {
    let steps = sequence.select_setup(|step| is_removable_non_write(sequence, step));
    steps.map(|(position, _)| delete_step(position)).collect()
}

/// Whether a step that writes no items may be removed by itself.
fn is_removable_non_write(sequence: &Sequence, step: &Step) -> bool {
    // Polling normally goes together with the call that it waits for. Polling as another account or region is unrelated
    // to the tables of the final check, so it may be removed separately.
    let polls_as_usual_caller = step.awaits_work() && step.caller().is_none();
    let is_left_to_other_passes = step.is_wait() || step.is_let() || step.writes_items();
    // A precondition is a read by which a handwritten case verifies or awaits its setup.
    if polls_as_usual_caller || is_left_to_other_passes || is_precondition(sequence, step) {
        return false;
    }
    if !sequence.is_handwritten {
        return true;
    }
    // A handwritten case keeps its successful changes, because the rule that it tests may be about them.
    step.is_read() || step.wants_error() || step.calls(CreateTable)
}

/// For each restored or imported table (a *copy*), from last to first, tries to do without the restore or the import.
/// One edit creates an empty table of that name instead. Another uses the table that was created before it, which is
/// probably its source. Both then call [`slice()`] to remove the steps on which the final check no longer depends, such
/// as the backup.
///
/// A handwritten case is left alone, because the rule that it tests may be about the restore or the import.
pub fn without_copying(sequence: &Sequence) -> Vec<Edit> {
    if sequence.is_handwritten {
        return Vec::new();
    }
    let mut edits = Vec::new();
    for (position, step) in sequence.setup().iter().enumerate().rev() {
        let Some(copy) = step.created_copy() else {
            continue;
        };
        let mut earlier = sequence.iter().take(position).rev();
        // The request of an import defines its table. That of a restore does not, so take the latest definition before
        // it.
        let definition = step.definition().or_else(|| earlier.clone().find_map(Step::definition));
        if let Some(definition) = definition {
            let create = creation_in_place_of(step, copy, definition.clone());
            edits.push(both(replace_step(position, create), edit(slice)));
        }
        if let Some(source) = earlier.find_map(Step::created_table) {
            edits.push(with_source_for_copy(position, copy, source));
        }
    }
    edits
}

/// A CreateTable of `table` that takes over from `step` the shrinker's notes (`marks`), and the group of steps with
/// which it overlaps.
fn creation_in_place_of(step: &Step, table: &str, mut definition: Value) -> Step {
    definition.set("TableName", table);
    let mut create = step::call(CreateTable, definition);
    create.marks = step.marks.clone();
    create.change_call(|call| call.group = step.group());
    create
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

/// Removes a branch. Some cases accept that a restore is rejected as too early, and compute from the outcome which
/// table to read. This edit retries the restore until it is accepted, and always reads the restored table.
pub fn without_branches(sequence: &Sequence) -> Vec<Edit> {
    let checked_table = json!(sequence.check().scanned_table());
    let Some(variable) = step::variables(&checked_table).pop_first() else {
        return Vec::new();
    };
    let mut edits = Vec::new();
    for (position, restore) in sequence.select(|step| step.accepts_any_response() && step.names_time()) {
        let variable = variable.clone();
        let copy = json!(restore.created_table());
        edits.push(edit(move |sequence| {
            sequence.change(position, waits::retry_until_restorable);
            replace_variable(sequence, &variable, &copy);
        }));
    }
    edits
}

/// Writes `value` wherever a step uses the variable.
fn replace_variable(sequence: &mut Sequence, variable: &str, value: &Value) {
    let value_of = |name: &str| (name == variable).then(|| value.clone());
    for step in &mut sequence.steps {
        step.map_strings(&|text| substituted(text, &value_of));
    }
}
