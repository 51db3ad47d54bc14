//! Makes a generated test stricter than its shrunk case, so that an incomplete fix does not pass. Called by `Shrinker::finish`.
//!
//! A case ends at the service's first wrong response. A fix that merely reports success would pass it, so the test also reads what a
//! write, an import or a filtered export stored. These reads are the *sequel*.
//!
//! Shrinking also removes items that matter only for detecting a wrong fix. A *control* is such an item, added back.
//!
//! - The *check* is the step that fails, which is the last step of a shrunk case.
//! - The *oracle* computes a sequence's expected results by running it on the reference model.

use lookback_cases::margins::BAND_S;
use lookback_cases::program::build;
use lookback_protocol::wire::Operation::{CreateTable, PutItem};
use serde_json::json;

use crate::edit;
use crate::json::{Json, template};
use crate::oracle::{self, Broken};
use crate::sequence::Sequence;
use crate::step::{self, Action, IMPORT_STATUS, Step};

const EXPORT_ARN: &str = "/ExportDescription/ExportArn";
/// How long an imported table may take to become active.
const ACTIVE_WITHIN_S: i64 = 1800;

/// The sequence with a control before its check, or with reads after it. `None` if neither would tell anything.
pub async fn extended(sequence: &Sequence) -> Result<Option<Sequence>, Broken> {
    if let Some(controlled) = with_control(sequence) {
        return Ok(oracle::completed(controlled).await?.map(|it| it.sequence));
    }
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
    let last_read = completed.sequence.check();
    let finds_items = last_read.lists().are.is_some_and(|it| !it.is_empty());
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

/// Makes each wait for an import require the status COMPLETED. A case continues after a failed import to see which items are lost, but a
/// test should report the failed import itself.
pub fn demand_completion(sequence: &mut Sequence) {
    for step in &mut sequence.steps {
        step.change_call(|call| {
            let body = call.until.as_mut().and_then(|it| it.body.as_mut());
            if let Some(status) = body.and_then(|it| it.pointer_mut(IMPORT_STATUS))
                && status.has("$one_of")
            {
                *status = "COMPLETED".into();
                call.always = None;
            }
        });
    }
    // The check may now only repeat the poll before it.
    if let [.., poll, check] = &sequence.steps[..]
        && check.expected_body().has(IMPORT_STATUS)
        && poll.polls()
        && poll.expectation() == check.expected_once()
        && poll.input() == check.input()
    {
        sequence.steps.pop();
    }
}

fn describes_export(check: &Step) -> bool {
    !check.polls() && check.expected_body().has("ExportDescription")
}

/// The position after the last step before `end` that is no wait.
fn after_last_action(sequence: &Sequence, end: usize) -> Option<usize> {
    Some(sequence.iter().take(end).rposition(|it| !it.is_wait())? + 1)
}

/// Writes an item before a filtered export of an empty table. A response that echoes the filter does not prove that it is applied.
fn with_filtered_item(sequence: &Sequence) -> Option<Sequence> {
    if sequence.writes_items()
        || sequence.mentions("INCREMENTAL_EXPORT")
        || !describes_export(sequence.check())
    {
        return None;
    }
    let is_filtered = |it: &Step| it.input().has("FilterSpecification") && !it.wants_error();
    let export_position = sequence.iter().rposition(is_filtered)?;
    let put = settled_put(sequence)?;
    let mut longer = sequence.clone();
    let export = longer.steps.get_mut(export_position)?;
    export.change_bindings(|bindings| {
        bindings.insert("export_arn".into(), EXPORT_ARN.into());
    });
    // The put brings its own wait, which replaces those before the export.
    let first_wait = after_last_action(sequence, export_position)?;
    longer.steps.splice(first_wait..export_position, put);
    Some(longer)
}

/// Adds a control: a write before the export period, or before the index is read. Without it, an export that ignores its period would
/// pass, and so would an index that is never filled.
fn with_control(sequence: &Sequence) -> Option<Sequence> {
    let check = sequence.check();
    let setup = sequence.setup();
    let position = if check.checks_records() {
        let start_of_period = setup.iter().position(Step::notes_time)?;
        after_last_action(sequence, start_of_period)?
    } else if check.index().is_some() && !sequence.writes_items() {
        setup.iter().position(Step::awaits_work)? + 1
    } else {
        return None;
    };
    let has_earlier_write = setup.iter().take(position).any(|it| it.writes_items());
    let has_one_plain_table = sequence.definitions().count() == 1 && sequence.calls(CreateTable);
    if has_earlier_write || !has_one_plain_table {
        return None;
    }
    let mut controlled = sequence.clone();
    controlled
        .steps
        .splice(position..position, settled_put(sequence)?);
    Some(controlled)
}

/// A PutItem of a new item with every index key, and a wait long enough that any later backup or export must include it.
fn settled_put(sequence: &Sequence) -> Option<[Step; 2]> {
    let table = sequence.definitions().next()?;
    let used = Vec::from_iter(edit::sent_attributes(sequence).map(|(_, value)| value));
    let mut item = json!({});
    for attribute in table.list("AttributeDefinitions") {
        let of_its_type = json!({ attribute.text("AttributeType")?: "" });
        let mut values = edit::plainest(&of_its_type).into_iter();
        let value = values.find(|value| !used.contains(value))?;
        item.set(attribute.text("AttributeName")?, value);
    }
    let put = step::call(
        PutItem,
        json!({ "TableName": table.at("TableName"), "Item": item }),
    );
    let mut wait = step::wait(BAND_S);
    wait.marks.timing.short_s = Some(1.0);
    Some([put, wait])
}

/// The steps that read what the check has waited for or written. The oracle has to fill in the items of the last.
fn reads_after(sequence: &Sequence) -> Option<Vec<Step>> {
    let check = sequence.check();
    let scan = |table: &str| step::items(table, None, Vec::new());
    if check.writes_items() {
        if !check.wants_only_success() || check.entries().len() != 1 {
            return None;
        }
        return Some(vec![scan(&step::tables(check).pop_first()?)]);
    }
    if sequence.has_filter() && describes_export(check) {
        let mut bindings = sequence.iter().flat_map(|step| step.bound());
        let (arn, _) = bindings.rfind(|(_, pointer)| *pointer == EXPORT_ARN)?;
        return Some(vec![step::export(&template(arn), Some(json!([])))]);
    }
    let import = sequence.iter().rfind(|it| it.input().has("InputFormat"))?;
    let table = import.created_table()?;
    if check.expected_body().is(IMPORT_STATUS, "COMPLETED") {
        let active = build::table(table, "ACTIVE", ACTIVE_WITHIN_S);
        return Some(vec![active.into(), scan(table)]);
    }
    match &check.action {
        Action::Table(poll) if poll.table == table && poll.becomes == "ACTIVE" => {
            Some(vec![scan(table)])
        }
        _ => None,
    }
}
