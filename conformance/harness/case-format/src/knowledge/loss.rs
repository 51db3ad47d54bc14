//! Tells whether a failure shows a *loss*: a table or a backup that is gone, or items that are missing or wrong.
//!
//! For example, a case about a minor detail of DescribeBackup gets BackupNotFoundException for the backup that it has
//! just created. The evidence for that detail may be weak, but it is documented that backups, tables and items persist.
//! So a loss breaks a rule of its own, whatever its case is about. A *finding* is one difference from what the case
//! expects, and a *clause* is the id of a rule.

use lookback_client::Operation;
use lookback_findings::finding::{
    Blamed, Finding, Findings, Got, Harm, Kind, Mismatch, RecoveryPath, StepKind, Wanted,
};
use lookback_findings::words;
use lookback_protocol::error::ErrorCode;
use lookback_reporting::losses::Loss;
use serde_json::Value;

use super::api::is_about_items;
use crate::program::Program;
use crate::recovery_paths;

const LASTING_WRITES: &str = "ITEM-024";
const LASTING_BACKUPS: &str = "LIFECYCLE-010";
const LASTING_SYSTEM_BACKUPS: &str = "SYSTEM-BACKUP-005";

/// The operations that find a backup by its ARN.
const USES_OF_BACKUP: [Operation; 3] =
    [Operation::DescribeBackup, Operation::DeleteBackup, Operation::RestoreTableFromBackup];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Missing {
    Table,
    Backup,
    /// A backup is missing from a listing.
    Entry,
    Item,
}

/// The clauses, by id prefix, that are themselves about whether something exists or is listed. In a case about such a
/// clause, its absence is the very behaviour in question, and does not count as a loss.
const CLAUSES_ABOUT_EXISTENCE: [(&str, Missing); 11] = [
    // A failed import may leave no table.
    ("IMPORT-", Missing::Table),
    // A table that is still being restored.
    ("RESTORE-009", Missing::Table),
    // What another region shows.
    ("RESTORE-033", Missing::Table),
    ("RESTORE-033", Missing::Backup),
    ("RESTORE-042", Missing::Table),
    ("RESTORE-042", Missing::Backup),
    ("VALIDATION-011", Missing::Table),
    // An ARN that the case has edited.
    ("VALIDATION-010", Missing::Backup),
    // Filters and cursors.
    ("LIST-BACKUPS-", Missing::Entry),
    // Point-in-time recovery is switched on or off while the table is being deleted.
    ("SYSTEM-BACKUP-010", Missing::Entry),
    // An incremental export's record of a write that changes nothing.
    ("EXPORT-INCR-018", Missing::Item),
];

/// The losses that a failure of this program shows, each with its finding.
pub fn losses_in<'f>(program: &Program, failure: &'f Findings) -> Vec<(Loss, &'f Finding)> {
    let path_of_step = |index| recovery_paths::served_by(program, program.steps.get(index)?);
    let clause = program.clause().unwrap_or_default();
    losses_at(&program.id, clause, failure, path_of_step)
}

/// [`losses_in`] for a case with this id and clause. `path_of_step` gives the recovery path (backup, export and so on)
/// that the step with an index belongs to.
pub fn losses_at<'f>(
    id: &str,
    clause: &str,
    failure: &'f Findings,
    path_of_step: impl Fn(usize) -> Option<RecoveryPath>,
) -> Vec<(Loss, &'f Finding)> {
    let findings = failure.counted();
    let losses = findings.iter().filter_map(|finding| {
        let of_backup = |how: &str| {
            let path = match finding.step.index.and_then(&path_of_step) {
                Some(path) => path,
                None if clause.starts_with("SYSTEM-BACKUP-") => RecoveryPath::SystemBackup,
                None => RecoveryPath::Backup,
            };
            (format!("{}: {how}", path.display_name()), Some(path))
        };
        let (cause, path) = match what_is_lost(finding, &findings, clause) {
            Some(Missing::Table) => ("a table is gone".to_owned(), None),
            Some(Missing::Backup) => of_backup("it is gone"),
            Some(Missing::Entry) => of_backup("it is not listed"),
            None if !has_wrong_items(finding, &findings) || is_overdue(finding, clause) => {
                return None;
            }
            Some(Missing::Item) | None => (cause_of_items(finding), finding.recovery_path()),
        };
        let loss = Loss {
            cause,
            case: id.to_owned(),
            detail: format!("{}: {}", words::step(finding), words::difference(finding)),
            path: path.map(|it| it.name().to_owned()),
            ..Loss::default()
        };
        Some((loss, *finding))
    });
    losses.collect()
}

/// The *cause* (symptom) of a finding that shows wrong items, such as `point in time: missing items`. Expectation files
/// store this text, so it depends only on what is blamed and on whether items are missing.
pub fn cause_of_items(finding: &Finding) -> String {
    let is_missing = finding.kind.mismatch() == Some(Mismatch::Missing) || finding.got == Got::Nothing;
    let how = if is_missing { "missing" } else { "wrong" };
    format!("{}: {how} items", finding.blamed.culprit())
}

/// Whether a finding shows wrong items that no wrong response to a write explains.
fn has_wrong_items(finding: &Finding, all: &[&Finding]) -> bool {
    let is_explained = match finding.blamed {
        Blamed::MisansweredWrite => true,
        Blamed::Path(_) => false,
        _ => follows_wrong_acceptance(finding, all),
    };
    finding.shows_wrong_items()
        && !is_explained
        && !finding.is_of_page_size
        && !finding.harm().is_some_and(Harm::is_outage)
}

/// Whether a finding only shows that an expired item is still in its table, as on any service without a working time to
/// live.
fn is_overdue(finding: &Finding, clause: &str) -> bool {
    let is_still_there = match &finding.kind {
        Kind::Generated { mismatch, .. } => *mismatch == Mismatch::Extra,
        Kind::Listed { counts, .. } => counts.is_some_and(|it| it.missing + it.changed == 0),
        _ => finding.operation() == Operation::GetItem,
    };
    let is_about_expiry = finding.clause.as_deref().unwrap_or(clause) == "TTL-006";
    is_still_there && is_about_expiry && finding.recovery_path().is_none()
}

/// Whether an earlier request was wrongly accepted, which may explain the finding. For example, the service deletes a
/// SYSTEM backup instead of refusing, so the backup is later missing.
fn follows_wrong_acceptance(finding: &Finding, all: &[&Finding]) -> bool {
    let mut earlier = all.iter().filter(|it| it.step.index < finding.step.index);
    earlier.any(|it| it.is_wrong_acceptance())
}

/// The rule that some `findings` break by showing that something is gone. `clause` is the one that their expectations
/// rest on.
pub fn rule_of_loss(findings: &[&Finding], clause: &str) -> Option<&'static str> {
    findings.iter().find_map(|finding| {
        let missing = what_is_lost(finding, findings, clause)?;
        Some(match (missing, finding.recovery_path()) {
            (Missing::Item, Some(path)) => path.guarantee_clause(),
            (Missing::Item | Missing::Table, _) => LASTING_WRITES,
            _ if clause.starts_with("SYSTEM-BACKUP-") => LASTING_SYSTEM_BACKUPS,
            _ => LASTING_BACKUPS,
        })
    })
}

/// What is missing, unless it need not be there.
fn what_is_lost(finding: &Finding, all: &[&Finding], clause: &str) -> Option<Missing> {
    let missing = what_is_missing(finding, all)?;
    let mut exceptions = CLAUSES_ABOUT_EXISTENCE.iter();
    let may_not_exist = exceptions.any(|(id, it)| clause.starts_with(id) && *it == missing);
    let is_one_of_several_outcomes = !finding.variants.is_empty();
    let was_never_written = finding.blamed == Blamed::MisansweredWrite;
    if may_not_exist || is_one_of_several_outcomes || was_never_written || follows_wrong_acceptance(finding, all) {
        return None;
    }
    Some(missing)
}

fn what_is_missing(finding: &Finding, all: &[&Finding]) -> Option<Missing> {
    let operation = finding.operation();
    let error = finding.got.reply().and_then(|it| it.error.as_deref());
    let has_error = |code: ErrorCode| error == Some(code.name());
    let uses_backup = USES_OF_BACKUP.contains(&operation);
    if has_error(ErrorCode::BackupNotFoundException) && uses_backup {
        return finding.is_wrong_rejection().then_some(Missing::Backup);
    }
    // A missing index is no loss: whether a restored table keeps it depends on the case's own evidence.
    let names_index = finding.request.iter().any(|it| it.contains("\"IndexName\""));
    if names_index || finding.step.kind == (StepKind::Items { reads_index: true }) {
        return None;
    }
    if has_error(ErrorCode::ResourceNotFoundException) && expects_table(finding) {
        // A service that does not accept an ARN as a table name gives the same error, although the table exists.
        let names_arn = finding.request.iter().any(|it| it.contains("\"arn:"));
        return (!names_arn).then_some(Missing::Table);
    }
    if operation == Operation::ListBackups {
        return is_list_too_short(finding, all).then_some(Missing::Entry);
    }
    lacks_items(finding, all).then_some(Missing::Item)
}

/// Whether the step of a finding needs its table to exist.
fn expects_table(finding: &Finding) -> bool {
    let operation = finding.operation();
    match finding.step.kind {
        StepKind::Items { .. } => true,
        StepKind::Table => finding.wanted == Wanted::Status("ACTIVE".to_owned()),
        _ => {
            let uses_table = is_about_items(operation) || operation == Operation::DescribeTable;
            uses_table && finding.is_wrong_rejection()
        }
    }
}

fn lacks_items(finding: &Finding, all: &[&Finding]) -> bool {
    match &finding.kind {
        Kind::Generated { mismatch, .. } => *mismatch == Mismatch::Missing,
        Kind::Listed { counts, .. } => counts.is_some_and(|it| it.missing > 0),
        _ if finding.operation() == Operation::GetItem => {
            finding.pointer() == Some("/Item") && finding.got == Got::Nothing
        }
        _ => finding.operation() == Operation::Scan && is_list_too_short(finding, all),
    }
}

/// Whether the list in a response has fewer elements than expected. A list that only has a wrong element does not
/// count.
fn is_list_too_short(finding: &Finding, all: &[&Finding]) -> bool {
    // A step that follows pages compares the list itself.
    let is_of_list = matches!(finding.pointer(), Some("" | "/BackupSummaries" | "/Items"));
    let (Got::Value(list), true) = (&finding.got, is_of_list) else {
        return false;
    };
    let whole = list.value();
    let length = list.length.or(whole.as_ref().and_then(Value::as_array).map(Vec::len));
    match &finding.wanted {
        Wanted::Elements(count, _) => length.is_some_and(|it| it < *count),
        Wanted::Operator(name, count) if name == "$length" => length == Some(0) && count.json != "0",
        Wanted::Element(_) => {
            let of_step = || all.iter().filter(|it| it.step == finding.step);
            let missing = of_step().filter(|it| matches!(it.wanted, Wanted::Element(_)));
            let extra = of_step().filter(|it| it.wanted == Wanted::NoFurtherElement);
            missing.count() > extra.count()
        }
        _ => false,
    }
}
