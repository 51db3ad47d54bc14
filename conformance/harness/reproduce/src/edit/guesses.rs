//! Guesses which small part of a failing sequence reproduces the failure. `shrink::first` tries these guesses before
//! the shrinking passes, because a right one saves most of the runs.
//!
//! For example, a restored table lacks one of 200 items. The first guess writes only that item (the
//! [subject](lookback_sequence::subject::TrackedItem)) and one *companion*: an item that the service returned
//! correctly, and that is kept for comparison.

use lookback_sequence::json::{Json, children};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step;
use lookback_sequence::symptom::TrackedFailure;
use serde_json::Value;

use super::{applied, calls, requests, slice, without_statements};

const ONE_COMPANION: usize = 1;
const SEVERAL_COMPANIONS: usize = 8;
/// Two guesses keep all keys, and instead drop the writes that exceed one of these sizes.
const WRITE_BYTES_MAX: [usize; 2] = [1024, 32 * 1024];

/// The guesses, roughly from smallest to largest. All but one start from the *slice*: the steps on which the failing
/// last step depends. A guess that cannot be built is left out.
pub fn guesses(sequence: &Sequence, failure: &TrackedFailure) -> Vec<Sequence> {
    let sliced = applied(sequence, &slice::sliced(sequence));
    // Reduces `base` to the writes of the wrong item, and of up to `companion_count` companions.
    let with_few_keys = |base: &Sequence, companion_count: usize| {
        let keys = match &sequence.subject {
            Some(subject) => subject.keys_with_companions(sequence, failure, companion_count),
            // No item is known to be wrong, so any one may do.
            None => vec![first_key(sliced.as_ref()?)?],
        };
        with_only_keys(base, &keys)
    };
    let mut guesses = Vec::new();
    if let Some(sliced) = &sliced {
        guesses.extend(with_few_keys(sliced, ONE_COMPANION));
        guesses.extend(with_few_keys(sliced, SEVERAL_COMPANIONS));
    }
    // The defect may need a step that has no effect on a correct service, and that the slice therefore lacks.
    guesses.extend(with_few_keys(sequence, ONE_COMPANION));
    if let Some(sliced) = sliced {
        for bytes_max in WRITE_BYTES_MAX {
            let edits = calls::without_large_writes(&sliced, bytes_max);
            guesses.extend(applied(&sliced, &edits));
        }
        guesses.push(sliced);
    }
    guesses
}

/// A sequence that writes only the items with these keys.
fn with_only_keys(sequence: &Sequence, keys: &[Value]) -> Option<Sequence> {
    // Keys cannot be matched inside uploaded text or PartiQL statements, so convert both to items first.
    let decoded = applied(sequence, &requests::decoded_sources(sequence))?;
    let plain = without_statements(&decoded)?;
    applied(&plain, &calls::without_other_keys(&plain, keys))
}

/// The key that the last step asks for, or that of the first item which it expects. The names of the key attributes are
/// taken from the first table of the sequence.
fn first_key(sequence: &Sequence) -> Option<Value> {
    let check = sequence.check();
    let lists = check.lists();
    let requested_key = check.input().get("Key");
    // `are` lists all items that the step expects, and `contain` some that must be among them.
    let item = requested_key
        .or(lists.are.unwrap_or_default().first())
        .or(lists.contain.unwrap_or_default().first())
        .or_else(|| first_item_in(check.expected_body()))?;
    let mut key = Value::Object(serde_json::Map::new());
    for name in step::key_names(sequence.definitions().next()?) {
        key.set(name, item.get(name)?.clone());
    }
    Some(key)
}

/// The first item that a pattern for a response expects. A pattern writes an item as `{"$item": ...}`.
fn first_item_in(pattern: &Value) -> Option<&Value> {
    let own = pattern.get("$item");
    own.or_else(|| children(pattern).find_map(first_item_in))
}
