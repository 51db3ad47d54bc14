//! Checks what an invalid request has destroyed when the service failed to reject it, and undoes the damage if
//! possible.
//!
//! This serves the comparison of two builds. For example, both answer an invalid PutItem with HTTP 500, but only the
//! new build also overwrites the item. The responses are equally wrong, so only the effect shows the regression.

use lookback_case_format::program::{Action, Program};
use lookback_client::Operation::{
    self, CreateTable, DeleteBackup, DeleteTable, DescribeBackup, DescribeTable, ImportTable,
};
use lookback_client::{Caller, Request};
use lookback_findings::equality::{has, items_equal, unmatched};
use lookback_findings::finding::{Aspect, Finding, Got, Place, Read, Wanted};
use lookback_findings::json::Json;
use lookback_findings::verdict::check_log::CheckSubject;
use lookback_judge::journal::{Fact, FindingRole};
use lookback_judge::judge::agreement::{key_names, key_of};
use lookback_judge::judge::generated::format_brief;
use lookback_judge::tracker::twin::names_table;
use serde_json::{Value, json};

use crate::run::CreatedResources;
use crate::run::observe::faults::is_not_found;
use crate::run::observe::reads::{delete_item, put_item};
use crate::run::observe::session::Session;

/// How to see whether a deletion has happened.
struct Deletion {
    operation: Operation,
    /// The operation that describes the resource, and takes the same request.
    described_by: Operation,
    status_pointer: &'static str,
    noun: &'static str,
}

const DELETIONS: [Deletion; 2] = [
    Deletion {
        operation: DeleteTable,
        described_by: DescribeTable,
        status_pointer: "/Table/TableStatus",
        noun: "the table",
    },
    Deletion {
        operation: DeleteBackup,
        described_by: DescribeBackup,
        status_pointer: "/BackupDescription/BackupDetails/BackupStatus",
        noun: "the backup",
    },
];

/// The names and the items of the tables that a request names.
pub type Tables = Vec<(String, Vec<Value>)>;

/// Whether a step has to be rejected, and would otherwise write to a small table or replace it.
pub(super) fn can_watch(program: &Program, step: &Action) -> bool {
    let Action::Call(call) = step else {
        return false;
    };
    let Some(expectation) = &call.expect else {
        return false;
    };
    let is_harmful = match call.call {
        CreateTable | ImportTable => expectation.allows_error("ResourceInUseException"),
        operation => {
            expectation.allows_error("TableAlreadyExistsException")
                || (operation.writes_items() && expectation.wants_error())
        }
    };
    is_harmful && call.raw.is_none() && call.caller.is_none() && !program.has_generated_data()
}

/// Scans the tables that a step names, if the step has to be rejected and this attempt watches such steps.
pub(super) async fn tables_before(session: &mut Session<'_>, step: &Action) -> Option<Tables> {
    let Action::Call(call) = step else {
        return None;
    };
    // A scan would delay the step, which may have to arrive during a transient status such as CREATING.
    if !session.attempt.plan.is_watching
        || session.attempt.transient_status.is_some()
        || !can_watch(session.env.program, step)
    {
        return None;
    }
    let request = Request::of(call.call, &session.bindings.value(&call.input).ok()?);
    let created = CreatedResources::of(&session.resources.created);
    let mut tables = Tables::new();
    for (caller, table) in created.tables() {
        if caller == Caller::Own && names_table(&request, table) {
            let was = session.step_aside(Caller::Own);
            let items = Box::pin(session.scan(table, None)).await;
            session.step_back(was);
            tables.push((table.to_owned(), items.ok()?));
        }
    }
    Some(tables).filter(|it| !it.is_empty())
}

/// Notes what the request of a step has destroyed. Returns whether the tables are now as a rejection would have left
/// them.
pub(super) async fn look_and_undo(session: &mut Session<'_>, step: &Action, before: Option<Tables>) -> bool {
    let was = session.step_aside(Caller::Own);
    let mut results = Vec::new();
    let is_undone = Box::pin(look(session, step, before, &mut results)).await;
    session.step_back(was);
    results.into_iter().for_each(|it| note(session, it));
    is_undone
}

/// Adds one entry to `results` for each resource that it checks: what was destroyed there, or `None`.
async fn look(
    session: &mut Session<'_>,
    step: &Action,
    before: Option<Tables>,
    results: &mut Vec<Option<String>>,
) -> bool {
    let Action::Call(call) = step else {
        return false;
    };
    if let Some(deletion) = DELETIONS.iter().find(|it| it.operation == call.call)
        && session.env.policy().makes_every_check
        && let Ok(input) = session.bindings.value(&call.input)
        && let Ok(answer) = session.call(deletion.described_by, &input).await
    {
        let status = answer.text(deletion.status_pointer);
        let is_deleted = matches!(status, Some("DELETING" | "DELETED"));
        let is_gone = is_not_found(&answer) || is_deleted;
        if is_gone || answer.is_ok() {
            results.push(is_gone.then(|| deletion.noun.to_owned()));
        }
    }
    let mut is_undone = before.is_some() && call.call.writes_items();
    for (table, items) in before.into_iter().flatten() {
        let Ok(now) = session.scan(&table, None).await else {
            return false;
        };
        let (lost, added) = unmatched(items.clone(), now, items_equal);
        let destroyed = lost.iter().find(|old| !added.iter().any(|new| has(old, new)));
        results.push(destroyed.map(|it| format!("the item {}", format_brief(it))));
        if is_undone && !(lost.is_empty() && added.is_empty()) {
            let now = undo(session, &table, lost, added).await;
            is_undone = now.is_some_and(|now| unmatched(items, now, items_equal) == (vec![], vec![]));
        }
    }
    is_undone
}

fn note(session: &mut Session<'_>, destroyed: Option<String>) {
    let subject = CheckSubject::Read(Read::default(), Aspect::Aftermath);
    let finding = destroyed.map(|it| Finding {
        aspect: Aspect::Aftermath,
        ..Finding::new(
            Place::Read(Read::default()),
            Wanted::Words(format!("{it} is kept")),
            Got::words("it is deleted or overwritten"),
        )
    });
    session.note(Fact::Checked(subject, Default::default()));
    let findings = session.findings(Vec::from_iter(finding));
    session.note(Fact::Wrong(FindingRole::BesideBaseline, findings));
}

/// Deletes the `added` items and puts the `lost` ones back. Returns the items of the table afterwards.
async fn undo(session: &mut Session<'_>, table: &str, lost: Vec<Value>, added: Vec<Value>) -> Option<Vec<Value>> {
    let input = json!({ "TableName": table });
    let description = session.call(DescribeTable, &input).await.ok()?;
    let names = key_names(description.at("/Table")?);
    for item in added {
        let key = key_of(&names, &item)?;
        session.send(delete_item(table, &key)).await.ok()?;
    }
    for item in lost {
        session.send(put_item(table, &item)).await.ok()?;
    }
    session.scan(table, None).await.ok()
}
