//! Replaces many different items by numbered copies of one, which a test writes in a loop. That serves a bug that needs size.

use serde_json::{Value, json};

use super::{Edit, edit};
use crate::json::{Json, only_field};
use crate::sequence::Sequence;
use crate::step::{self, Step};

/// Fewer items are listed one by one.
const MANY: usize = 9;
/// The most writes of a BatchWriteItem (ITEM-016).
const BATCH_WRITES_MAX: usize = 25;

/// What the copies keep of the items.
#[derive(Clone, Copy, PartialEq)]
enum Kept {
    Count,
    Size,
    /// The attributes of the largest.
    Content,
    /// The number of writes, all to one key.
    Versions,
}

pub fn numbered(sequence: &Sequence) -> Vec<Edit> {
    let (mut edits, mut first) = (Vec::new(), 0);
    let is_write = |it: &Step| it.writes_items() && it.group().is_none();
    for run in sequence.setup().chunk_by(|one, next| {
        is_write(one) && is_write(next) && step::tables(one) == step::tables(next)
    }) {
        let range = first..first + run.len();
        first = range.end;
        let items = Vec::from_iter(run.iter().flat_map(Step::action_items));
        if items.len() < MANY || crate::pytest::is_one_loop(&items) {
            continue;
        }
        for kept in [Kept::Count, Kept::Size, Kept::Content, Kept::Versions] {
            let (range, items) = (range.clone(), items.clone());
            edits.push(edit(move |it| {
                if let Some(steps) = copies(it, &items, kept)
                    .and_then(|copies| writes(it.steps.get(range.start)?, copies, kept))
                {
                    it.steps.splice(range.clone(), steps);
                    it.subject = None;
                }
            }));
        }
    }
    edits
}

fn copies(sequence: &Sequence, items: &[Value], kept: Kept) -> Option<Vec<Value>> {
    let size = |item: &Value| {
        lookback_cases::bind::Bindings::new()
            .value(item)
            .map_or(0, |it| it.to_string().len())
    };
    let largest = items.iter().max_by_key(|it| size(it))?;
    let keys = sequence
        .definitions()
        .map(step::key_names)
        .filter(|names| names.iter().all(|it| largest.get(it).is_some()))
        .max_by_key(Vec::len)?;
    let mut first = largest.clone();
    first
        .as_object_mut()?
        .retain(|name, _| kept == Kept::Content || keys.contains(&name.as_str()));
    if kept == Kept::Size {
        let mean = items.iter().map(size).sum::<usize>() / items.len();
        first.set("a", json!({ "S": format!("${{repeat:x:{mean}}}") }));
    }
    // A Query reads one partition.
    let counter = match kept {
        Kept::Versions => "a",
        _ if sequence.calls("Query") => keys.last()?,
        _ => keys.first()?,
    };
    let kind = first
        .get(counter)
        .and_then(only_field)
        .map_or("N", |it| it.0);
    let copies = (0..items.len()).map(|number| {
        let mut copy = first.clone();
        // Eight digits are valid base64 too.
        copy.set(
            counter,
            json!({ kind: if kind == "N" { number.to_string() } else { format!("{number:08}") } }),
        );
        copy
    });
    Some(copies.collect())
}

/// The steps that bring items to the place where `like` has written.
fn writes(like: &Step, items: Vec<Value>, kept: Kept) -> Option<Vec<Step>> {
    if like.is_put() {
        let mut put = like.clone();
        put.set_lines(items.iter().map(|it| json!({ "Item": it })).collect());
        return (kept != Kept::Versions).then(|| vec![put]);
    }
    let table = step::tables(like).pop_first()?;
    let requests = items.chunks(if kept == Kept::Versions { 1 } else { BATCH_WRITES_MAX }).map(|items| match items {
        [item] if kept == Kept::Versions => ("PutItem", json!({ "TableName": table, "Item": item })),
        _ => ("BatchWriteItem", json!({ "RequestItems": { &table: Value::from_iter(items.iter().map(|it| json!({ "PutRequest": { "Item": it } }))) } })),
    });
    let steps = requests.map(|(operation, input)| step::call(operation, input));
    let steps = steps.map(|it| it.with(|it| it.marks.at_s = like.marks.at_s));
    Some(steps.collect())
}
