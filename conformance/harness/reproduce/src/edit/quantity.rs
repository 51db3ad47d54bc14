//! A shrinking pass for failures that need many items or much data. It replaces different items by numbered copies of one, which the
//! generated test can write in a loop. It is listed in `edit::PASSES`.

use std::ops::Range;

use lookback_cases::bind::Bindings;
use lookback_protocol::wire::Operation::{BatchWriteItem, PutItem, Query};
use serde_json::{Value, json};

use super::{Edit, edit};
use crate::json::{Json, only_field};
use crate::pytest::is_one_loop;
use crate::sequence::Sequence;
use crate::step::{self, Step};

/// The fewest items that are replaced by copies. A test lists fewer items one by one.
const MANY_ITEMS: usize = 9;
/// The most writes of a BatchWriteItem (ITEM-016).
const BATCH_WRITES_MAX: usize = 25;

/// The property of the original items that the copies preserve.
#[derive(Clone, Copy, PartialEq)]
enum Kept {
    /// Their number.
    Count,
    /// Their number and their mean size.
    Size,
    /// Their number, and the attributes of the largest.
    Content,
    /// The number of writes, which all go to one key.
    Versions,
}

/// For each series of consecutive writes to the same tables, one edit for each variant of [`Kept`].
pub fn numbered(sequence: &Sequence) -> Vec<Edit> {
    let is_write = |step: &Step| step.writes_items() && step.group().is_none();
    let runs = sequence.setup().chunk_by(|one, next| {
        is_write(one) && is_write(next) && step::tables(one) == step::tables(next)
    });
    let mut edits = Vec::new();
    let mut start = 0;
    for run in runs {
        let positions = start..start + run.len();
        start = positions.end;
        let items = Vec::from_iter(run.iter().flat_map(Step::entry_items));
        if items.len() < MANY_ITEMS || is_one_loop(&items) {
            continue;
        }
        for kept in [Kept::Count, Kept::Size, Kept::Content, Kept::Versions] {
            edits.push(with_copies(positions.clone(), items.clone(), kept));
        }
    }
    edits
}

/// Replaces the steps at these positions, which write these items.
fn with_copies(positions: Range<usize>, items: Vec<Value>, kept: Kept) -> Edit {
    edit(move |sequence| {
        if let Some(copies) = copies(sequence, &items, kept)
            && let Some(first) = sequence.steps.get(positions.start)
            && let Some(steps) = writes(first, &copies, kept)
        {
            sequence.steps.splice(positions.clone(), steps);
            // The item that was reported is gone.
            sequence.subject = None;
        }
    })
}

/// The length of an item's JSON once its templates are expanded.
fn size_of(item: &Value) -> usize {
    let expanded = Bindings::new().value(item);
    expanded.map_or(0, |it| it.to_string().len())
}

/// As many items as before, which differ only in one attribute that counts up.
fn copies(sequence: &Sequence, items: &[Value], kept: Kept) -> Option<Vec<Value>> {
    let mut model = items.iter().max_by_key(|item| size_of(item))?.clone();
    let fits_model = |names: &Vec<&str>| names.iter().all(|name| model.get(name).is_some());
    let schemas = sequence.definitions().map(step::key_names);
    let key_names = schemas.filter(fits_model).max_by_key(Vec::len)?;
    let attributes = model.as_object_mut()?;
    if kept != Kept::Content {
        attributes.retain(|name, _| key_names.contains(&name.as_str()));
    }
    if kept == Kept::Size {
        let mean_size = items.iter().map(size_of).sum::<usize>() / items.len();
        model.set("a", json!({ "S": format!("${{repeat:x:{mean_size}}}") }));
    }
    let counter = match kept {
        Kept::Versions => "a",
        // A Query reads one partition, so the copies differ in their sort key.
        _ if sequence.calls(Query) => key_names.last()?,
        _ => key_names.first()?,
    };
    let kind = match model.get(counter).and_then(only_field) {
        Some((kind, _)) => kind,
        None => "N",
    };
    let mut copies = Vec::new();
    for number in 0..items.len() {
        let text = match kind {
            "N" => number.to_string(),
            // Eight digits are valid base64 too.
            _ => format!("{number:08}"),
        };
        let mut copy = model.clone();
        copy.set(counter, json!({ kind: text }));
        copies.push(copy);
    }
    Some(copies)
}

/// The steps that write `items` to the same table or S3 object as `original`.
fn writes(original: &Step, items: &[Value], kept: Kept) -> Option<Vec<Step>> {
    if original.is_put() {
        // The source of an import has no versions.
        if kept == Kept::Versions {
            return None;
        }
        let mut put = original.clone();
        put.set_lines(items.iter().map(|item| json!({ "Item": item })).collect());
        return Some(vec![put]);
    }
    let table = step::tables(original).pop_first()?;
    let steps: Vec<Step> = if kept == Kept::Versions {
        let put = |item| step::call(PutItem, json!({ "TableName": table, "Item": item }));
        items.iter().map(put).collect()
    } else {
        let batches = items.chunks(BATCH_WRITES_MAX);
        batches.map(|items| batch_of_puts(&table, items)).collect()
    };
    Some(
        steps
            .into_iter()
            .map(|it| it.at_time_of(original))
            .collect(),
    )
}

fn batch_of_puts(table: &str, items: &[Value]) -> Step {
    let puts = items
        .iter()
        .map(|it| json!({ "PutRequest": { "Item": it } }));
    let input = json!({ "RequestItems": { table: Value::from_iter(puts) } });
    step::call(BatchWriteItem, input)
}
