//! Makes a generated test stricter than its shrunk case, so that an incomplete fix does not pass. Called by
//! `Shrinker::prepare_test`.
//!
//! A case ends at the service's first wrong response, in the step that is its [check](Sequence::check). Two additions
//! are possible:
//!
//! - The *sequel* is reads after the final check. If a service wrongly rejects a PutItem, a "fix" could report success
//!   and store nothing. So the test goes on to scan the table. Imports and filtered exports are read back likewise.
//! - A *companion* is an item that is written before the final check, only to expose a wrong fix. For example, a "fix"
//!   could leave an index empty, which no read of an empty table would notice. Shrinking removes such items, because
//!   the failure does not need them.
//!
//! The [`oracle`] computes what the new steps have to return, by running them on the reference model.
//! `oracle::completed` returns the sequence with those expectations filled in, or `None` if the sequence is not valid
//! on the model.

use lookback_case_format::program::build;
use lookback_client::Operation::{CreateTable, PutItem};
use lookback_findings::margins::BAND_S;
use lookback_sequence::json::{Json, template};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Action, IMPORT_STATUS, Step};
use serde_json::{Value, json};

use crate::edit;
use crate::oracle::{self, OracleError};

/// Where the response that starts an export has its ARN.
const EXPORT_ARN: &str = "/ExportDescription/ExportArn";
/// How long an imported table may take to become active.
const ACTIVE_WITHIN_S: i64 = 1800;
/// How long a test waits after an added write when it shortens its waits, as it does on an emulator.
const SHORT_WAIT_S: f64 = 1.0;

/// The sequence with a companion before its final check, or with reads after it. `None` if neither would tell anything.
pub async fn with_companion_or_sequel(sequence: &Sequence) -> Result<Option<Sequence>, OracleError> {
    if let Some(accompanied) = with_companion(sequence) {
        let completed = oracle::completed(accompanied).await?;
        return Ok(completed.map(|it| it.sequence));
    }
    with_sequel(sequence).await
}

/// The sequence with reads after its final check. `None` if they would tell nothing.
async fn with_sequel(sequence: &Sequence) -> Result<Option<Sequence>, OracleError> {
    // What concurrent writes leave behind depends on their order.
    if sequence.is_concurrent() {
        return Ok(None);
    }
    let sequence = with_filtered_item(sequence).unwrap_or_else(|| sequence.clone());
    let Some(mut reads) = reads_after(&sequence) else {
        return Ok(None);
    };
    let followed_by = |reads: &[Step]| sequence.with_steps([&sequence.steps, reads].concat());
    let Some(completed) = oracle::completed(followed_by(&reads)).await? else {
        return Ok(None);
    };
    // `check()` is always the last step, which is now the last added read. Its list `are` has all items that the model
    // has returned.
    let last_read = completed.sequence.check();
    let finds_items = last_read.lists().are.is_some_and(|it| !it.is_empty());
    // A read that expects no item would not expose a fix that stores nothing. It is only useful after a filtered
    // export, where it shows that the filter leaves an item out.
    if !finds_items && !sequence.has_filter() {
        return Ok(None);
    }
    // Only the last read takes its expectation from the model. The steps before stay as they are.
    reads.pop();
    reads.push(last_read.clone());
    for read in &mut reads {
        read.marks.is_sequel = true;
    }
    Ok(Some(followed_by(&reads)))
}

/// Makes each wait for an import require the status COMPLETED. A case continues after a failed import to see which
/// items are lost, but a test should report the failed import itself.
pub fn demand_completion(sequence: &mut Sequence) {
    for step in &mut sequence.steps {
        let accepts_several_ends = step.expected_body().at(IMPORT_STATUS).has("$one_of");
        if step.polls() && accepts_several_ends {
            poll_until_completed(step);
        }
    }
    // If the poll before the final check now demands the same as the final check, the final check is redundant, and the
    // poll takes its place.
    if check_repeats_poll_of_import(sequence) {
        sequence.steps.pop();
    }
}

fn poll_until_completed(poll: &mut Step) {
    poll.change_call(|call| {
        let body = call.until.as_mut().and_then(|it| it.body.as_mut());
        if let Some(status) = body.and_then(|it| it.pointer_mut(IMPORT_STATUS)) {
            *status = "COMPLETED".into();
            // `always` is what the poll demands of each response before the last.
            call.always = None;
        }
    });
}

/// Whether the final check only asserts the status of an import for which the step before it has already polled.
fn check_repeats_poll_of_import(sequence: &Sequence) -> bool {
    let [.., poll, check] = sequence.steps.as_slice() else {
        return false;
    };
    let is_same_call = poll.input() == check.input() && poll.expectation() == check.expected_once();
    is_same_call && poll.polls() && check.expected_body().has(IMPORT_STATUS)
}

/// Whether the final check asserts a field of an export's description.
fn describes_export(check: &Step) -> bool {
    !check.polls() && check.expected_body().has("ExportDescription")
}

/// The position after the last step before `end` that is no wait.
fn after_last_action(sequence: &Sequence, end: usize) -> Option<usize> {
    let last_action = sequence.iter().take(end).rposition(|it| !it.is_wait())?;
    Some(last_action + 1)
}

/// Adds a PutItem before a filtered export of an empty table, so that the sequel can show whether the filter is
/// applied. The final check alone only shows that the response repeats the filter. `None` if the sequence is of another
/// kind.
fn with_filtered_item(sequence: &Sequence) -> Option<Sequence> {
    if sequence.writes_items() || sequence.mentions("INCREMENTAL_EXPORT") || !describes_export(sequence.check()) {
        return None;
    }
    let is_filtered = |it: &Step| it.input().has("FilterSpecification") && !it.wants_error();
    let export_position = sequence.iter().rposition(is_filtered)?;
    let put = put_and_wait(sequence)?;
    let mut longer = sequence.clone();
    let export = longer.steps.get_mut(export_position)?;
    // `reads_after_export` needs the ARN of the export in a variable.
    export.change_bindings(|bindings| {
        bindings.insert("export_arn".into(), EXPORT_ARN.into());
    });
    // The put brings its own wait, which replaces those before the export.
    let first_wait = after_last_action(sequence, export_position)?;
    longer.steps.splice(first_wait..export_position, put);
    Some(longer)
}

/// Adds a companion: a write before the period of an incremental export, or before an index is read. Without it, an
/// export that ignores its period would pass, and so would an index that is never filled. `None` if the final check
/// reads neither, or if an earlier write already serves as a companion.
fn with_companion(sequence: &Sequence) -> Option<Sequence> {
    let check = sequence.check();
    let setup = sequence.setup();
    let position = if check.checks_records() {
        // The final check reads an incremental export. Its period starts at the first time that the sequence stores in
        // a variable.
        let start_of_period = setup.iter().position(Step::stores_time)?;
        after_last_action(sequence, start_of_period)?
    } else if check.index().is_some() && !sequence.writes_items() {
        let wait_for_table = setup.iter().position(Step::awaits_work)?;
        wait_for_table + 1
    } else {
        return None;
    };
    let has_earlier_write = setup.iter().take(position).any(|it| it.writes_items());
    // `put_and_wait` writes to the first table, so that has to be the only one. An imported table gets no companion.
    let has_one_created_table = sequence.definitions().count() == 1 && sequence.calls(CreateTable);
    if has_earlier_write || !has_one_created_table {
        return None;
    }
    let mut accompanied = sequence.clone();
    accompanied.steps.splice(position..position, put_and_wait(sequence)?);
    Some(accompanied)
}

/// A PutItem of a new item with every index key, and a wait long enough that any later backup or export must include
/// it.
fn put_and_wait(sequence: &Sequence) -> Option<[Step; 2]> {
    let table = sequence.definitions().next()?;
    let used = Vec::from_iter(edit::sent_attributes(sequence).map(|(_, value)| value));
    let mut item = json!({});
    for attribute in table.list("AttributeDefinitions") {
        let value = unused_value(attribute.text("AttributeType")?, &used)?;
        item.set(attribute.text("AttributeName")?, value);
    }
    let put = step::call(PutItem, json!({ "TableName": table.at("TableName"), "Item": item }));
    let mut wait = step::wait(BAND_S);
    wait.marks.timing.short_s = Some(SHORT_WAIT_S);
    Some([put, wait])
}

/// The simplest attribute value of a type, such as `S`, that is not among `used`.
fn unused_value(attribute_type: &str, used: &[Value]) -> Option<Value> {
    let example = json!({ attribute_type: "" });
    let mut simplest_first = edit::plain_values_like(&example).into_iter();
    simplest_first.find(|value| !used.contains(value))
}

/// The steps that read what the final check has waited for or written. The last one expects an empty list, which the
/// oracle later replaces by the right items.
fn reads_after(sequence: &Sequence) -> Option<Vec<Step>> {
    let check = sequence.check();
    if check.writes_items() {
        reads_after_write(check)
    } else if sequence.has_filter() && describes_export(check) {
        reads_after_export(sequence)
    } else {
        reads_after_import(sequence)
    }
}

/// Scans the table, if the write is of a single item and has to succeed.
fn reads_after_write(write: &Step) -> Option<Vec<Step>> {
    if !write.wants_only_success() || write.entries().len() != 1 {
        return None;
    }
    let table = step::tables(write).pop_first()?;
    Some(vec![step::items_from_oracle(&table)])
}

/// Reads the items of the last export.
fn reads_after_export(sequence: &Sequence) -> Option<Vec<Step>> {
    let mut bindings = sequence.iter().flat_map(|step| step.bound());
    let (arn_variable, _) = bindings.rfind(|(_, pointer)| *pointer == EXPORT_ARN)?;
    let no_items = json!([]);
    Some(vec![step::export(&template(arn_variable), Some(no_items))])
}

/// Scans the table of the last import, if the final check is that the import completes or that its table becomes
/// active.
fn reads_after_import(sequence: &Sequence) -> Option<Vec<Step>> {
    let check = sequence.check();
    let import = sequence.iter().rfind(|it| it.input().has("InputFormat"))?;
    let table = import.created_table()?;
    if check.expected_body().is(IMPORT_STATUS, "COMPLETED") {
        let active = build::table(table, "ACTIVE", ACTIVE_WITHIN_S);
        return Some(vec![active.into(), step::items_from_oracle(table)]);
    }
    match &check.action {
        Action::Table(poll) if poll.table == table && poll.becomes == "ACTIVE" => {
            Some(vec![step::items_from_oracle(table)])
        }
        _ => None,
    }
}
