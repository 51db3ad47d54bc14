//! Shrinking passes that replace requests by simpler ones, such as a batch by single writes. Used by `edit::PASSES` and
//! `guesses`.

use lookback_client::Input;
use lookback_client::Operation::{self, BatchWriteItem, ImportTable, PutItem, TransactWriteItems, UpdateItem};
use lookback_sequence::json::{Json, child, only_field, segments};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::source;
use lookback_sequence::step::{Action, RequestEntry, Step};
use serde_json::{Value, json};

use super::{Edit, as_transaction, both, edit, remove_part, replace_step};

/// A batch or a transaction with up to so many writes is taken apart.
const SINGLE_WRITES_MAX: usize = 3;

/// The JSON pointers to the requests nested in a step's transaction or batch, followed by the empty pointer for the
/// step's own input.
pub fn request_pointers(step: &Step) -> Vec<String> {
    let mut pointers = Vec::new();
    for (index, action) in step.input().list("TransactItems").iter().enumerate() {
        if let Some((kind, _)) = only_field(action) {
            pointers.push(format!("/TransactItems/{index}/{kind}"));
        }
    }
    for (table, _) in step.input().fields("RequestItems") {
        pointers.push(child("/RequestItems", table));
    }
    pointers.push(String::new());
    pointers
}

/// Decodes the source files of imports into items, so that the passes on items apply to them. `InputFormatOptions` is
/// removed, because CSV is encoded again with commas and a header line.
pub fn decoded_sources(sequence: &Sequence) -> Vec<Edit> {
    // A handwritten case keeps its files as written, because the rule that it tests may be about their exact text or
    // their format options.
    if sequence.is_handwritten {
        return Vec::new();
    }
    let mut edits = Vec::new();
    for (position, upload) in sequence.select(Step::is_upload) {
        let mut readers = sequence.select(|step| imports_object_of(step, upload));
        if let Some((import_position, import)) = readers.find(|(later, _)| *later > position)
            && let Some(decoded) = source::decoded(upload, import.input())
        {
            let without_options = remove_part(import_position, "/InputFormatOptions");
            edits.push(both(replace_step(position, decoded), without_options));
        }
    }
    edits
}

/// Whether `step` is an import whose key prefix covers the S3 object that `put` uploads.
fn imports_object_of(step: &Step, put: &Step) -> bool {
    let Action::Put(upload) = &put.action else {
        return false;
    };
    let prefix = Input::of(step.input()).prefix;
    step.calls(ImportTable) && upload.put.starts_with(&prefix.unwrap_or_default())
}

/// A copy of the step with another request. Its assertions were about the response to the old request, so they are
/// dropped, and the new request only has to succeed. A step that expects an error still does.
fn with_request(step: &Step, operation: Operation, input: Value) -> Step {
    let mut step = step.clone();
    if !step.wants_error() {
        step.remove_checks();
    }
    step.change_call(|call| {
        operation.clone_into(&mut call.call);
        call.input = input;
    });
    step
}

/// Replaces PartiQL by the equivalent transaction.
pub fn without_statements(sequence: &Sequence) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (position, step) in sequence.select_setup(Step::is_statement) {
        if let Some(transaction) = as_transaction(step.input()) {
            let plain = with_request(step, TransactWriteItems, transaction);
            edits.push(replace_step(position, plain));
        }
    }
    edits
}

/// Sends the writes of a small batch or transaction one by one.
pub fn single_writes(sequence: &Sequence) -> Vec<Edit> {
    let mut edits = Vec::new();
    let has_many_writes = |step: &Step| step.calls_any(&[BatchWriteItem, TransactWriteItems]);
    for (position, step) in sequence.select(has_many_writes) {
        let entries = step.entries();
        if !(1..=SINGLE_WRITES_MAX).contains(&entries.len()) {
            continue;
        }
        let writes = entries.iter().map(|entry| single_write(step, entry));
        if let Some(writes) = writes.collect::<Option<Vec<Step>>>() {
            edits.push(edit(move |sequence| {
                sequence.steps.splice(position..=position, writes.clone());
            }));
        }
    }
    edits
}

/// An entry of a batch or a transaction as a request of its own: both `Put` and `PutRequest` become a PutItem.
fn single_write(step: &Step, entry: &RequestEntry<'_>) -> Option<Step> {
    let (kind, fields) = only_field(entry.value)?;
    let mut input = fields.clone();
    if !input.has("TableName") {
        // The pointer into a batch is `/RequestItems/TABLE/INDEX`.
        let path = segments(&entry.pointer);
        let [_request_items, table, ..] = path.as_slice() else {
            return None;
        };
        input.set("TableName", table.as_str());
    }
    let operation = format!("{}Item", kind.trim_end_matches("Request"));
    Some(with_request(step, (&operation).into(), input))
}

/// Replaces an UpdateItem by a PutItem of its key. The item gets an attribute such as `"version": {"S": "version 2"}`,
/// with the position of the step, so that a read still shows which write it has seen.
pub fn puts_for_updates(sequence: &Sequence) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (position, update) in sequence.select_setup(|step| step.calls(UpdateItem)) {
        // This is one of several concurrent writes to the same item. A later read tells by their values which was
        // applied last, so the values must stay.
        if update.is_racing_write() {
            continue;
        }
        let mut item = update.input().at("Key").clone();
        item.set("version", json!({ "S": format!("version {position}") }));
        let input = json!({ "TableName": update.input().at("TableName"), "Item": item });
        edits.push(replace_step(position, with_request(update, PutItem, input)));
    }
    edits
}
