//! The edits by which `shrink` simplifies a failing [`Sequence`], and the order in which it tries them.
//!
//! A [`Pass`] generates all edits of one kind, such as one edit for each write that could be removed. The shrinker
//! applies several of them at once, a *chunk*, and halves the chunks when that does not work. An edit need not be
//! valid: the shrinker keeps it only if the reference model passes the result, and the service still fails the last
//! step, the *final check*.
//!
//! The passes are in the submodules. The small functions at the end of this file are what they build their edits from.

mod attributes;
mod calls;
mod expiry;
mod expressions;
mod faults;
mod guesses;
mod keys;
mod names;
mod options;
mod quantity;
mod requests;
mod slice;
mod statements;
mod tables;
mod values;
mod waits;

use std::collections::BTreeSet;

use lookback_client::Operation::ImportTable;
use lookback_sequence::json::{Json, children};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{Action, Step};
use serde_json::Value;

use crate::tidy::tidied;

pub use faults::without_faults;
pub use guesses::guesses;
pub use lookback_sequence::items::{sent_attributes, sent_items};
pub use statements::as_transaction;
pub use values::{is_plain, plain_values_like};

/// Changes a sequence, and adds the positions of the steps to remove to the set. Removal is deferred until all edits of
/// a chunk are applied, so that it does not shift the positions that the other edits use.
pub type Edit = Box<dyn Fn(&mut Sequence, &mut BTreeSet<usize>) + Send + Sync>;

/// A `Halves` pass ends once a chunk would be smaller than the number of its edits divided by this.
const HALVES_CHUNK_COUNT: usize = 8;
/// The smallest chunk of a `Halves` pass. Later passes remove single steps.
const HALVES_CHUNK_SIZE_MIN: usize = 4;

/// Whether a step stays in the sequence after an edit.
#[derive(PartialEq)]
enum Fate {
    Keep,
    Delete,
}

/// One kind of edit: the function that generates the edits, and how they are tried.
#[derive(Clone, Copy)]
pub enum Pass {
    /// Edits that can be applied together, ordered by their position in the sequence.
    Chunks(fn(&Sequence) -> Vec<Edit>),
    /// Like `Chunks`, but starts with half of the edits, and is never tried in small chunks, because a later pass does
    /// that better.
    Halves(fn(&Sequence) -> Vec<Edit>),
    /// Alternatives that are tried one at a time, the best first.
    Each(fn(&Sequence) -> Vec<Edit>),
}

/// All passes in order. Those that make a candidate faster to run come first.
pub const PASSES: [Pass; 31] = [
    Pass::Chunks(faults::without_faults),
    Pass::Chunks(calls::without_overlap),
    Pass::Each(slice::sliced),
    Pass::Chunks(requests::decoded_sources),
    Pass::Each(quantity::numbered_copies),
    Pass::Halves(calls::without_any_steps),
    Pass::Chunks(calls::without_writes),
    Pass::Each(calls::without_copying),
    Pass::Chunks(calls::without_non_writes),
    Pass::Each(faults::shorter_jobs),
    Pass::Chunks(faults::milder_faults),
    Pass::Each(calls::without_branches),
    Pass::Each(expiry::deletions),
    Pass::Chunks(waits::polling_for_lag),
    Pass::Each(waits::all_cut_to_margins),
    Pass::Chunks(tables::without_indexes),
    Pass::Chunks(requests::without_statements),
    Pass::Chunks(requests::single_writes),
    Pass::Chunks(options::without_options),
    Pass::Chunks(attributes::without_attributes),
    Pass::Chunks(requests::puts_for_updates),
    Pass::Each(expressions::shorter),
    Pass::Each(statements::shorter),
    Pass::Each(keys::simpler_keys),
    Pass::Each(tables::simpler_definitions),
    Pass::Chunks(values::simplest_values),
    Pass::Each(values::smaller_values),
    Pass::Each(waits::one_shorter),
    Pass::Chunks(attributes::short_names),
    Pass::Chunks(expressions::without_name_placeholders),
    Pass::Chunks(names::named_by_role),
];

impl Pass {
    /// The edits of this pass. The shrinker tries the last of the list first, so the alternatives of `Each` are
    /// reversed to put the best one there.
    pub fn edits(self, sequence: &Sequence) -> Vec<Edit> {
        match self {
            Self::Chunks(edits) | Self::Halves(edits) => edits(sequence),
            Self::Each(edits) => edits(sequence).into_iter().rev().collect(),
        }
    }

    /// How many of `edit_count` edits are applied at once in the first round.
    pub fn first_chunk_size(self, edit_count: usize) -> usize {
        match self {
            Self::Chunks(_) => edit_count,
            Self::Halves(_) => edit_count.div_ceil(2),
            Self::Each(_) => 1,
        }
    }

    /// The size of chunks below which the pass ends.
    pub fn chunk_size_min(self, edit_count: usize) -> usize {
        match self {
            Self::Halves(_) => (edit_count / HALVES_CHUNK_COUNT).max(HALVES_CHUNK_SIZE_MIN),
            Self::Chunks(_) | Self::Each(_) => 1,
        }
    }
}

/// Applies the edits, and removes what they leave unused. `None` if they remove the final check, or all source files of
/// an import.
pub fn applied(sequence: &Sequence, edits: &[Edit]) -> Option<Sequence> {
    let mut edited = sequence.clone();
    let mut removed = BTreeSet::new();
    // Apply the edits from last to first, so that one which inserts or removes an element does not shift the targets of
    // the others.
    for edit in edits.iter().rev() {
        edit(&mut edited, &mut removed);
    }
    let mut edited = edited.without(&removed)?;
    mirror_repetitions(sequence, &mut edited);
    let edited = tidied(edited, &sequence.tables());
    // An import without source files tests another behaviour than the original failure did, and less is known about
    // what DynamoDB does then.
    if imports_nothing(&edited) && !imports_nothing(sequence) {
        return None;
    }
    Some(edited)
}

fn imports_nothing(sequence: &Sequence) -> bool {
    sequence.calls(ImportTable) && !sequence.any(|step| step.is_upload() || step.is_export())
}

fn token_of(step: &Step) -> Option<&Value> {
    let input = step.input();
    input.get("ClientRequestToken").or(input.get("ClientToken"))
}

/// Requests that were identical and had the same idempotency token have to stay identical. So if an edit has changed
/// one of them, this copies its new input to the others.
fn mirror_repetitions(original: &Sequence, edited: &mut Sequence) {
    for first in original.iter().filter(|step| token_of(step).is_some()) {
        let has_same_token = |step: &Step| token_of(step) == token_of(first);
        let differs = |step: &Step| has_same_token(step) && step.input() != first.input();
        // The case may reuse a token for another request on purpose.
        if original.any(differs) {
            continue;
        }
        let Some(changed) = edited.iter().find(|step| differs(step)).cloned() else {
            continue;
        };
        for step in edited.iter_mut().filter(|step| has_same_token(step)) {
            if let Some(input) = step.input_mut("") {
                input.clone_from(changed.input());
            }
        }
    }
}

/// The same sequence, with its concurrent steps sent one after the other.
pub fn without_overlap(sequence: &Sequence) -> Option<Sequence> {
    applied(sequence, &calls::without_overlap(sequence))
}

/// The same writes without PartiQL, which a service may lack.
pub fn without_statements(sequence: &Sequence) -> Option<Sequence> {
    applied(sequence, &requests::without_statements(sequence))
}

/// An edit that marks no step for removal.
fn edit(change: impl Fn(&mut Sequence) + Send + Sync + 'static) -> Edit {
    Box::new(move |sequence, _| change(sequence))
}

fn edit_step(position: usize, change: impl Fn(&mut Step) + Send + Sync + 'static) -> Edit {
    edit(move |sequence| sequence.change(position, &change))
}

/// One edit that applies `first`, and then `second`.
fn both(first: Edit, second: Edit) -> Edit {
    Box::new(move |sequence, removed| {
        first(sequence, removed);
        second(sequence, removed);
    })
}

fn replace_step(position: usize, new: Step) -> Edit {
    edit_step(position, move |step| step.clone_from(&new))
}

fn delete_step(position: usize) -> Edit {
    edit_or_delete(position, |_| Fate::Delete)
}

/// An edit that applies `change` to a step, which also decides whether the step stays.
fn edit_or_delete(position: usize, change: impl Fn(&mut Step) -> Fate + Send + Sync + 'static) -> Edit {
    Box::new(move |sequence, removed| {
        if let Some(step) = sequence.steps.get_mut(position)
            && change(step) == Fate::Delete
        {
            removed.insert(position);
        }
    })
}

/// Removes the part of a step's input at this JSON pointer. In an upload to S3, the pointer names a line, as in `/3`.
/// Containers that become empty are removed too, up to the step itself.
fn remove_part(position: usize, pointer: &str) -> Edit {
    let pointer = pointer.to_owned();
    edit_or_delete(position, move |step| {
        if let Action::Put(put) = &mut step.action
            && let Some(lines) = &mut put.lines
        {
            remove_line(lines, &pointer);
            return if lines.is_empty() { Fate::Delete } else { Fate::Keep };
        }
        remove_from_input(step, &pointer)
    })
}

fn remove_line(lines: &mut Vec<Value>, pointer: &str) {
    if let Ok(index) = pointer.trim_start_matches('/').parse::<usize>()
        && index < lines.len()
    {
        lines.remove(index);
    }
}

/// Removes the value at `pointer`, and then the lists and objects that have become empty. If nothing of the input is
/// left, the step has to be deleted.
fn remove_from_input(step: &mut Step, mut pointer: &str) -> Fate {
    while let Some((parent, _)) = pointer.rsplit_once('/') {
        step.unset(pointer);
        let parent_has_more = children(step.input().at(parent)).next().is_some();
        if parent_has_more {
            return Fate::Keep;
        }
        pointer = parent;
    }
    Fate::Delete
}

#[cfg(test)]
mod tests;
