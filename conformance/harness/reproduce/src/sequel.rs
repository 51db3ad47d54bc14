//! The steps of a test, which may go on after the check of its case.
//!
//! A case ends where the service has first gone wrong. A fix that merely reports success would pass that, so the test also reads
//! what a write, an import or a filtered export has stored. And shrinking removes the items that only a wrong fix would show.

use lookback_cases::program::build;
use serde_json::{Value, json};

use crate::edit;
use crate::json::Json;
use crate::margins::{self, BAND_S};
use crate::oracle::{self, Broken};
use crate::sequence::Sequence;
use crate::step::{self, Action, Step};

const EXPORT_ARN: &str = "/ExportDescription/ExportArn";
const STATUS: &str = "/ImportTableDescription/ImportStatus";

/// A case goes on after a failed import, to see which items it has lost. A test says that it has failed.
pub fn demand_completion(sequence: &mut Sequence) {
    for step in &mut sequence.steps {
        step.change_call(|call| {
            let body = call.until.as_mut().and_then(|it| it.body.as_mut());
            let status = body.and_then(|it| it.pointer_mut(STATUS));
            if let Some(status) = status.filter(|it| it.has("$one_of")) {
                *status = "COMPLETED".into();
                call.always = None;
            }
        });
    }
    if let [.., poll, check] = &sequence.steps[..]
        && check.expected_body().has(STATUS)
        && poll.polls()
        && (poll.expectation(), poll.input()) == (check.expected_once(), check.input())
    {
        sequence.steps.pop();
    }
}

fn describes_export(check: &Step) -> bool {
    !check.polls() && check.expected_body().has("ExportDescription")
}

/// A response that repeats a filter does not show that it is applied. That takes an item to export.
fn add_filtered_item(sequence: &mut Sequence) -> Option<()> {
    let is_filtered = |it: &Step| it.input().has("FilterSpecification") && !it.wants_error();
    let (position, _) = sequence.select(is_filtered).last()?;
    let is_bare = !sequence.any(|it| it.writes_items()) && !sequence.mentions("INCREMENTAL_EXPORT");
    (is_bare && describes_export(sequence.check())).then_some(())?;
    let put = settled_put(sequence)?;
    sequence.change(position, |export| {
        export.change_bindings(|it| drop(it.insert("export_arn".into(), EXPORT_ARN.into())))
    });
    let first = sequence
        .steps
        .iter()
        .take(position)
        .rposition(|it| !it.is_wait())?
        + 1;
    sequence.steps.splice(first..position, put);
    Some(())
}

/// An export that ignores its period would pass without an earlier write, and an index that is never filled without any item.
fn with_control(sequence: &Sequence) -> Option<Sequence> {
    let (check, steps) = (sequence.check(), sequence.setup());
    let position = match check.index() {
        _ if check.checks_records() => {
            let start = steps.iter().position(margins::notes_time)?;
            steps.iter().take(start).rposition(|it| !it.is_wait())?
        }
        Some(_) if !sequence.any(|it| it.writes_items()) => {
            steps.iter().position(Step::awaits_work)?
        }
        _ => return None,
    };
    let is_bare = !steps.iter().take(position + 1).any(|it| it.writes_items());
    (is_bare && sequence.definitions().count() == 1 && sequence.calls("CreateTable"))
        .then_some(())?;
    let mut controlled = sequence.clone();
    let after = position + 1;
    controlled
        .steps
        .splice(after..after, settled_put(sequence)?);
    Some(controlled)
}

/// Puts a new item that every index has, and waits until every recovery has it too.
fn settled_put(sequence: &Sequence) -> Option<[Step; 2]> {
    let table = sequence.definitions().next()?;
    let items = sequence.iter().flat_map(edit::sent_items).flatten();
    let used = Vec::from_iter(items.map(|it| it.1));
    let attributes = table.list("AttributeDefinitions").iter().map(|it| {
        let mut values = edit::plainest(&json!({ it.text("AttributeType")?: "" })).into_iter();
        let value = values.find(|it| !used.contains(it))?;
        Some((it.text("AttributeName")?, value))
    });
    let put = json!({ "TableName": table.at("TableName"), "Item": attributes.collect::<Option<Value>>()? });
    let wait = step::wait(BAND_S).with(|it| it.marks.timing.short_s = Some(1.0));
    Some([step::call("PutItem", put), wait])
}

/// The steps that read what the check has waited for or written.
fn reads(sequence: &Sequence) -> Option<Vec<Step>> {
    let check = sequence.check();

    if check.writes_items() {
        let is_plain = check.wants_only_success() && check.actions().len() == 1;
        let table = step::tables(check).pop_first();
        return Some(vec![step::items(
            &table.filter(|_| is_plain)?,
            None,
            Vec::new(),
        )]);
    }
    if sequence.has_filter() && describes_export(check) {
        let mut bindings = sequence.iter().flat_map(|it| it.bound());
        let (arn, _) = bindings.rfind(|it| it.1 == EXPORT_ARN)?;
        return Some(vec![step::export(&format!("${{{arn}}}"), Some(json!([])))]);
    }
    let mut imports = sequence.iter().filter(|it| it.input().has("InputFormat"));
    let table = imports.next_back()?.created_table()?;
    let scan = step::items(table, None, Vec::new());
    match &check.action {
        _ if check.expected_body().is(STATUS, "COMPLETED") => {
            Some(vec![build::table(table, "ACTIVE", 1800).into(), scan])
        }
        Action::Table(it) if it.table == table && it.becomes == "ACTIVE" => Some(vec![scan]),
        _ => None,
    }
}

/// The sequence with its sequel, if that tells anything.
pub async fn extended(sequence: &Sequence) -> Result<Option<Sequence>, Broken> {
    if let Some(controlled) = with_control(sequence) {
        return Ok(oracle::completed(controlled).await?.map(|it| it.0));
    }
    let sequence = &mut sequence.clone();
    add_filtered_item(sequence);
    let Some(mut reads) = reads(sequence).filter(|_| !sequence.is_concurrent()) else {
        return Ok(None);
    };
    let with = |reads: &[Step]| sequence.with_steps([&sequence.steps, reads].concat());
    let Some((completed, _)) = oracle::completed(with(&reads)).await? else {
        return Ok(None);
    };
    reads.pop();
    reads.push(completed.check().clone());
    reads.iter_mut().for_each(|it| it.marks.is_sequel = true);
    let [are, ..] = completed.check().lists();
    let is_telling = are.is_some_and(|it| !it.is_empty()) || sequence.has_filter();
    Ok(is_telling.then(|| with(&reads)))
}
