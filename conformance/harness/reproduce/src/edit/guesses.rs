//! Guesses which small part of a failing sequence reproduces the failure. `shrink::first` tries these guesses before the shrinking
//! passes, because a right one saves most of the runs.
//!
//! The *check* is the last step of the sequence, which fails. The *subject* is the item that was reported as wrong. A *control* is an
//! item that the service returned correctly, and that is kept for comparison.

use serde_json::Value;

use super::{applied, calls, requests, slice, without_statements};
use crate::json::{Json, children};
use crate::sequence::Sequence;
use crate::step;
use crate::symptom::Failure;

/// The number of controls in the second guess. The first guess has one.
const MORE_CONTROLS: usize = 8;
/// The sizes of the largest writes in the guesses that keep all keys.
const WRITE_BYTES_MAX: [usize; 2] = [1 << 10, 32 << 10];

/// The guesses, roughly from smallest to largest. Most keep only the steps that the check depends on, and the first ones also write only
/// the subject and a few controls.
pub fn guesses(sequence: &Sequence, failure: &Failure) -> Vec<Sequence> {
    let sliced = applied(sequence, &slice::sliced(sequence));
    let with_few_keys = |whole: &Sequence, control_count| {
        let keys = match &sequence.subject {
            Some(subject) => subject.keys_with_controls(sequence, failure, control_count),
            None => vec![first_key(sliced.as_ref()?)?],
        };
        with_only_keys(whole, &keys)
    };
    let mut guesses = Vec::new();
    if let Some(sliced) = &sliced {
        guesses.extend(with_few_keys(sliced, 1));
        guesses.extend(with_few_keys(sliced, MORE_CONTROLS));
    }
    guesses.extend(with_few_keys(sequence, 1));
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

/// The key that the check asks for, or that of the first item which it expects.
fn first_key(sequence: &Sequence) -> Option<Value> {
    let check = sequence.check();
    let lists = check.lists();
    let item = check
        .input()
        .get("Key")
        .or(lists.are.and_then(<[_]>::first))
        .or(lists.contain.and_then(<[_]>::first))
        .or_else(|| first_item_in(check.expected_body()))?;
    let mut key = Value::Object(serde_json::Map::new());
    for name in step::key_names(sequence.definitions().next()?) {
        key.set(name, item.get(name)?.clone());
    }
    Some(key)
}

fn first_item_in(pattern: &Value) -> Option<&Value> {
    let own = pattern.get("$item");
    own.or_else(|| children(pattern).find_map(first_item_in))
}
