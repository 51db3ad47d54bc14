//! Requires that a recovery path has brought back an earlier state of a table before a report says "right data".
//!
//! Without that, a service that copies the live table whenever it is asked for the past would pass.

use lookback_case_format::case::{CallStep, Case};
use lookback_case_format::program::{Action, flattened};
use lookback_client::Operation::{
    BatchWriteItem, CreateBackup, DeleteItem, PutItem, RestoreTableFromBackup, TransactWriteItems, UpdateItem,
};
use lookback_findings::finding::RecoveryPath;

/// The required test, in words, if none of the cases that found `right` data has made it.
pub fn missing<'c>(path: Option<RecoveryPath>, mut right: impl Iterator<Item = &'c Case>) -> Option<&'static str> {
    let (proves, words): (fn(&Case) -> bool, _) = match path? {
        RecoveryPath::Backup => (restores_after_a_change, "restored a backup after its table had changed"),
        RecoveryPath::PointInTime => (|it| asks_for_the_past(it, "RestoreDateTime"), "restored an earlier state"),
        RecoveryPath::Export => (|it| asks_for_the_past(it, "ExportTime"), "exported an earlier state"),
        // The table of a SYSTEM backup is gone, a period has two states, and an import has no live table to copy.
        RecoveryPath::SystemBackup | RecoveryPath::Incremental | RecoveryPath::Import => {
            return None;
        }
    };
    (!right.any(proves)).then_some(words)
}

/// Whether steps of these kinds occur in this order.
fn has_in_order(case: &Case, kinds: [&dyn Fn(&Action) -> bool; 3]) -> bool {
    let mut steps = flattened(&case.steps).into_iter();
    kinds.into_iter().all(|is_of_kind| steps.any(is_of_kind))
}

fn is_call(step: &Action, is_wanted: impl Fn(&CallStep) -> bool) -> bool {
    matches!(step, Action::Call(it) if is_wanted(it) && !it.expect.iter().any(|it| it.wants_error()))
}

fn changes_items(step: &Action) -> bool {
    let writes = [PutItem, UpdateItem, DeleteItem, BatchWriteItem, TransactWriteItems];
    matches!(step, Action::Round(_)) || is_call(step, |it| writes.contains(&it.call))
}

fn restores_after_a_change(case: &Case) -> bool {
    let backs_up = |step: &Action| is_call(step, |it| it.call == CreateBackup);
    let restores = |step: &Action| is_call(step, |it| it.call == RestoreTableFromBackup);
    has_in_order(case, [&backs_up, &changes_items, &restores])
}

/// Whether a case notes the time, writes, and then asks for a time by this field.
fn asks_for_the_past(case: &Case, field: &str) -> bool {
    let notes_time = |step: &Action| matches!(step, Action::Let(it) if it.values.values().any(|it| it.to_string().contains("${now}")));
    let asks = |step: &Action| is_call(step, |it| it.input.get(field).is_some());
    has_in_order(case, [&notes_time, &changes_items, &asks])
}
