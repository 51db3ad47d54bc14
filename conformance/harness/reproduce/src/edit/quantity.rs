//! A shrinking pass for failures that need many items or much data. It replaces different items by numbered copies of
//! one, which the generated test can write in a loop. It is listed in `edit::PASSES`.
//!
//! For example, a Scan loses items after its first page. The 300 random items of the case become 300 items with the
//! keys `00000000` to `00000299`, and with one long string each.

use std::ops::Range;

use lookback_case_format::bind::Bindings;
use lookback_client::Operation::{BatchWriteItem, PutItem, Query};
use lookback_sequence::json::{Json, only_field};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Step};
use serde_json::{Value, json};

use super::{Edit, edit};
use crate::pytest::is_one_loop;

/// Items are replaced by copies only if there are at least this many. Fewer are short enough for a test to list.
const MANY_ITEMS: usize = 9;
/// The most writes of a BatchWriteItem (ITEM-016).
const BATCH_WRITES_MAX: usize = 25;

/// The attribute that holds the padding of a copy, or the number of its version.
const EXTRA_ATTRIBUTE: &str = "a";

/// The property of the original items that the copies preserve.
#[derive(Clone, Copy, PartialEq)]
enum Preserved {
    /// Their number.
    Count,
    /// Their number and their mean size.
    Size,
    /// Their number, and the attributes of the largest.
    Content,
    /// Only the number of writes. The copies all have the same key, and so are successive versions of one item.
    Versions,
}

/// For each series of consecutive writes to the same tables, one edit for each variant of [`Preserved`].
pub fn numbered_copies(sequence: &Sequence) -> Vec<Edit> {
    // A step with a group is sent concurrently with others, and is left alone.
    let is_write = |step: &Step| step.writes_items() && step.group().is_none();
    let runs = sequence
        .setup()
        .chunk_by(|one, next| is_write(one) && is_write(next) && step::tables(one) == step::tables(next));
    let mut edits = Vec::new();
    let mut start = 0;
    for run in runs {
        let positions = start..start + run.len();
        start = positions.end;
        let items = Vec::from_iter(run.iter().flat_map(Step::entry_items));
        // Items that the test can already write in one loop need no replacement.
        if items.len() < MANY_ITEMS || is_one_loop(&items) {
            continue;
        }
        for preserved in [Preserved::Count, Preserved::Size, Preserved::Content, Preserved::Versions] {
            edits.push(with_copies(positions.clone(), items.clone(), preserved));
        }
    }
    edits
}

/// The edit that replaces the steps at `positions`, which write `items`, by writes of copies. It changes nothing if
/// there can be no such copies.
fn with_copies(positions: Range<usize>, items: Vec<Value>, preserved: Preserved) -> Edit {
    edit(move |sequence| {
        if let Some(copies) = copies(sequence, &items, preserved)
            && let Some(first) = sequence.steps.get(positions.start)
            && let Some(steps) = writes(first, &copies, preserved)
        {
            sequence.steps.splice(positions.clone(), steps);
            // The `subject` is the wrong item of the original failure, which each candidate must get wrong too. That
            // item is now gone.
            sequence.subject = None;
        }
    })
}

/// The length of an item's JSON once templates such as `${repeat:x:1000}` are expanded. It is 0 if the item has a
/// variable whose value is known only at run time.
fn expanded_size(item: &Value) -> usize {
    let expanded = Bindings::new().value(item);
    expanded.map_or(0, |it| it.to_string().len())
}

/// As many items as before, all made from the largest. They differ only in one attribute, the *counter*. `None` if no
/// table of the sequence has a key that fits that item.
fn copies(sequence: &Sequence, items: &[Value], preserved: Preserved) -> Option<Vec<Value>> {
    let mut prototype = items.iter().max_by_key(|item| expanded_size(item))?.clone();
    let key_names = key_names_of(sequence, &prototype)?;
    let attributes = prototype.as_object_mut()?;
    if preserved != Preserved::Content {
        attributes.retain(|name, _| key_names.contains(&name.as_str()));
    }
    if preserved == Preserved::Size {
        let mean_size = items.iter().map(expanded_size).sum::<usize>() / items.len();
        let padding = format!("${{repeat:x:{mean_size}}}");
        prototype.set(EXTRA_ATTRIBUTE, json!({ "S": padding }));
    }
    let counter = if preserved == Preserved::Versions {
        EXTRA_ATTRIBUTE
    } else if sequence.calls(Query) {
        // A Query reads one partition, so the copies differ in their sort key.
        key_names.last()?
    } else {
        key_names.first()?
    };
    let copy = |number| numbered_copy(&prototype, counter, number);
    Some((0..items.len()).map(copy).collect())
}

/// The key attributes of an item: those of the longest key schema in the sequence that the item fits.
fn key_names_of<'s>(sequence: &'s Sequence, item: &Value) -> Option<Vec<&'s str>> {
    let fits_item = |names: &Vec<&str>| names.iter().all(|name| item.get(name).is_some());
    let schemas = sequence.definitions().map(step::key_names);
    schemas.filter(fits_item).max_by_key(Vec::len)
}

/// The prototype with `number` in the attribute `counter`. That attribute keeps its type, and is a number if it is new.
fn numbered_copy(prototype: &Value, counter: &str, number: usize) -> Value {
    let kind = match prototype.get(counter).and_then(only_field) {
        Some((kind, _)) => kind,
        None => "N",
    };
    let text = match kind {
        "N" => number.to_string(),
        // Eight digits are valid base64 too.
        _ => format!("{number:08}"),
    };
    let mut copy = prototype.clone();
    copy.set(counter, json!({ kind: text }));
    copy
}

/// The steps that write `items` to the same table or S3 object as `original`.
fn writes(original: &Step, items: &[Value], preserved: Preserved) -> Option<Vec<Step>> {
    if original.is_upload() {
        // The lines of an import's source file are not successive writes, so they cannot make versions of one item.
        if preserved == Preserved::Versions {
            return None;
        }
        let mut upload = original.clone();
        upload.set_lines(items.iter().map(|item| json!({ "Item": item })).collect());
        return Some(vec![upload]);
    }
    let table = step::tables(original).pop_first()?;
    let steps: Vec<Step> = if preserved == Preserved::Versions {
        // A batch may not write one key twice.
        let put = |item| step::call(PutItem, json!({ "TableName": table, "Item": item }));
        items.iter().map(put).collect()
    } else {
        let batches = items.chunks(BATCH_WRITES_MAX);
        batches.map(|items| batch_of_puts(&table, items)).collect()
    };
    let timed = steps.into_iter().map(|it| it.at_time_of(original));
    Some(timed.collect())
}

fn batch_of_puts(table: &str, items: &[Value]) -> Step {
    let puts = items.iter().map(|it| json!({ "PutRequest": { "Item": it } }));
    let input = json!({ "RequestItems": { table: Value::from_iter(puts) } });
    step::call(BatchWriteItem, input)
}
