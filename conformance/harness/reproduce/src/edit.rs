//! The ways in which a sequence can become simpler. An edit need not be valid: the model and the service decide.

mod attributes;
mod calls;
mod expressions;
mod faults;
mod names;
mod quantity;
mod requests;
mod statements;
mod tables;
mod values;
mod waits;

use std::collections::BTreeSet;

use serde_json::Value;

use crate::json::Json;
use crate::sequence::Sequence;
use crate::step::{self, Action, Step};
use crate::symptom::Failure;
use crate::tidy::tidied;

pub use attributes::{Item, sent_items};
pub use faults::{feeds_interrupted_job, without_faults};
pub use statements::as_transaction;
pub use values::{is_plain, plainest};

/// Changes a sequence, and notes the positions of the steps to remove. Those stay until all edits are made, and so do all positions.
pub type Edit = Box<dyn Fn(&mut Sequence, &mut BTreeSet<usize>) + Send + Sync>;

/// One kind of edit.
#[derive(Clone, Copy)]
pub enum Pass {
    /// Edits that can be combined, in the order of their places.
    Chunks(fn(&Sequence) -> Vec<Edit>),
    /// Like `Chunks`, but only in large ones.
    Halves(fn(&Sequence) -> Vec<Edit>),
    /// Alternatives, the best first.
    Each(fn(&Sequence) -> Vec<Edit>),
}

/// Those that make a try cheaper come first.
pub const PASSES: [Pass; 30] = [
    Pass::Chunks(faults::without_faults),
    Pass::Chunks(calls::without_overlap),
    Pass::Each(calls::sliced),
    Pass::Chunks(requests::decoded_sources),
    Pass::Each(quantity::numbered),
    Pass::Halves(calls::without_calls),
    Pass::Chunks(calls::without_writes),
    Pass::Each(calls::without_ancestors),
    Pass::Chunks(calls::without_steps),
    Pass::Each(faults::shorter_jobs),
    Pass::Chunks(faults::milder),
    Pass::Each(calls::without_branches),
    Pass::Chunks(waits::polling_for_lag),
    Pass::Each(waits::shortest),
    Pass::Chunks(tables::without_indexes),
    Pass::Chunks(requests::without_statements),
    Pass::Chunks(requests::single_writes),
    Pass::Chunks(requests::without_options),
    Pass::Chunks(attributes::without_attributes),
    Pass::Chunks(requests::plain_puts),
    Pass::Each(expressions::shorter),
    Pass::Each(statements::shorter),
    Pass::Each(attributes::plain_keys),
    Pass::Each(tables::plainer),
    Pass::Chunks(values::plain),
    Pass::Each(values::smaller),
    Pass::Each(waits::shorter),
    Pass::Chunks(attributes::plain_names),
    Pass::Chunks(expressions::without_name_placeholders),
    Pass::Chunks(names::canonical),
];

impl Pass {
    /// The shrinker begins with the last.
    pub fn edits(self, sequence: &Sequence) -> Vec<Edit> {
        match self {
            Self::Chunks(edits) | Self::Halves(edits) => edits(sequence),
            Self::Each(edits) => edits(sequence).into_iter().rev().collect(),
        }
    }

    /// How many of so many edits are applied at once: at first, and at the least.
    pub fn chunk_sizes(self, count: usize) -> [usize; 2] {
        const HALVES_MIN: usize = 4;
        match self {
            Self::Chunks(_) => [count, 1],
            Self::Halves(_) => [count.div_ceil(2), HALVES_MIN.max(count / 8)],
            Self::Each(_) => [1, 1],
        }
    }
}

/// Applies the last edit first, so that the places of the others stay where they are.
pub fn applied(sequence: &Sequence, edits: &[Edit]) -> Option<Sequence> {
    let (mut edited, mut removed) = (sequence.clone(), BTreeSet::new());
    for edit in edits.iter().rev() {
        edit(&mut edited, &mut removed);
    }
    let mut edited = edited.without(&removed)?;
    mirror_repetitions(sequence, &mut edited);
    // What an import of nothing does is another question, and one with weaker evidence.
    let lacks_source =
        |it: &Sequence| it.calls("ImportTable") && !it.any(|it| it.is_put() || it.is_export());
    Some(tidied(edited, &sequence.tables()))
        .filter(|it| !lacks_source(it) || lacks_source(sequence))
}

/// A request that is repeated with its token has to stay the same, so an edit of one applies to all.
fn mirror_repetitions(original: &Sequence, edited: &mut Sequence) {
    fn token(step: &Step) -> Option<&Value> {
        (step.input().get("ClientRequestToken")).or(step.input().get("ClientToken"))
    }
    for first in original.iter().filter(|it| token(it).is_some()) {
        let differs = |step: &&Step| token(step) == token(first) && step.input() != first.input();
        if let [None, Some(changed)] = [original, edited].map(|it| it.iter().find(differs).cloned())
        {
            let related = edited.iter_mut().filter(|it| token(it) == token(first));
            let inputs = related.filter_map(|it| it.input_mut(""));
            inputs.for_each(|it| it.clone_from(changed.input()));
        }
    }
}

/// Small parts of a sequence that most bugs need no more than: what its check depends on, at first for the wrong item alone, or
/// with its control.
pub fn guesses(sequence: &Sequence, failure: &Failure) -> Vec<Sequence> {
    let sliced = applied(sequence, &calls::sliced(sequence));
    let keys = |control_count| match &sequence.subject {
        Some(subject) => {
            let count = if subject.needs_control {
                control_count
            } else {
                0
            };
            let controls = subject.controls(sequence, failure, count);
            Some([vec![subject.key.clone().into()], controls].concat())
        }
        None => Some(vec![first_key(sliced.as_ref()?)?]),
    };
    let of_keys = |it: Option<&Sequence>, control_count| {
        let plain = without_statements(&applied(it?, &requests::decoded_sources(it?))?)?;
        applied(
            &plain,
            &calls::without_other_keys(&plain, &keys(control_count)?),
        )
    };
    let few = [
        (sliced.as_ref(), 1),
        (sliced.as_ref(), 8),
        (Some(sequence), 1),
    ];
    let few = few.map(|(it, control_count)| of_keys(it, control_count));
    let light = [1 << 10, 32 << 10].map(|bytes_max| {
        let sliced = sliced.as_ref()?;
        applied(sliced, &calls::without_large_writes(sliced, bytes_max))
    });
    few.into_iter()
        .chain(light)
        .flatten()
        .chain(sliced)
        .collect()
}

/// The same steps, one after the other.
pub fn without_overlap(sequence: &Sequence) -> Option<Sequence> {
    applied(sequence, &calls::without_overlap(sequence))
}

/// The same writes without PartiQL, which a service may lack.
pub fn without_statements(sequence: &Sequence) -> Option<Sequence> {
    applied(sequence, &requests::without_statements(sequence))
}

/// The key that the check asks for, or that of the first item which it expects.
fn first_key(sequence: &Sequence) -> Option<Value> {
    fn first_item(pattern: &Value) -> Option<&Value> {
        let mut inner = pattern.fields("").map(|it| it.1).chain(pattern.list(""));
        pattern.get("$item").or_else(|| inner.find_map(first_item))
    }
    let check = sequence.check();
    let [are, contain, ..] = check.lists().map(|it| it?.first());
    let listed = check.input().get("Key").or(are).or(contain);
    let item = listed.or_else(|| first_item(check.expected_body()))?;
    let names = step::key_names(sequence.definitions().next()?).into_iter();
    names
        .map(|name| Some((name, item.get(name)?.clone())))
        .collect()
}

fn edit(change: impl Fn(&mut Sequence) + Send + Sync + 'static) -> Edit {
    Box::new(move |it, _| change(it))
}

fn edit_step(position: usize, change: impl Fn(&mut Step) + Send + Sync + 'static) -> Edit {
    edit(move |it| it.change(position, &change))
}

fn both(first: Edit, second: Edit) -> Edit {
    Box::new(move |it, removed| {
        first(it, removed);
        second(it, removed);
    })
}

fn replace(position: usize, step: Step) -> Edit {
    edit_step(position, move |it| it.clone_from(&step))
}

fn delete(position: usize) -> Edit {
    edit_or_delete(position, |_| false)
}

/// `change` returns whether anything of the step is left.
fn edit_or_delete(
    position: usize,
    change: impl Fn(&mut Step) -> bool + Send + Sync + 'static,
) -> Edit {
    Box::new(move |sequence, removed| {
        sequence.change(position, |it| {
            removed.extend((!change(it)).then_some(position))
        })
    })
}

/// Removes a line, or a part of a step's input, and with that whatever becomes empty, up to the step itself.
fn remove(position: usize, pointer: &str) -> Edit {
    let pointer = pointer.to_owned();
    edit_or_delete(position, move |step| {
        if let Action::Put(put) = &mut step.action
            && let Some(lines) = &mut put.lines
        {
            let index = pointer.trim_start_matches('/').parse().ok();
            index
                .filter(|it| *it < lines.len())
                .map(|it| lines.remove(it));
            return !lines.is_empty();
        }
        let mut pointer = pointer.as_str();
        while let Some((parent, _)) = pointer.rsplit_once('/') {
            step.unset(pointer);
            let rest = step.input().at(parent);
            if rest.get(0).is_some() || rest.fields("").next().is_some() {
                return true;
            }
            pointer = parent;
        }
        false
    })
}

#[cfg(test)]
mod tests;
