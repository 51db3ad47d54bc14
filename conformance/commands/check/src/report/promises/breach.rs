//! Decides which findings of a case are *breaches*, which break the case's promise, and describes each in a few words.
//!
//! Any failure of a promise's own case breaks it, with three exceptions:
//!
//! - something else is at fault: the source table, a limit on restores, or a call that only prepares the table;
//! - a request was rightly rejected, only with another error or message;
//! - a case of the promise that it [rests on](Promise::rests_on) has the same failure. A backup that is wrong while its
//!   table exists says nothing about the deletion of that table.

use lookback_case_format::case::Case;
use lookback_client::Operation::{
    self, CreateBackup, DeleteBackup, DescribeBackup, DescribeContinuousBackups, DescribeExport, DescribeImport,
    ExportTableToPointInTime, ImportTable, ListBackups, RestoreTableFromBackup, RestoreTableToPointInTime,
    UpdateContinuousBackups,
};
use lookback_findings::finding::{Blamed, Finding, Insight, Kind, Place, RecoveryPath, StepId, StepKind, Tier, Wanted};
use lookback_findings::words;

use crate::check::Promise;

/// The start of a step's `note` that says what a failure of that step means for the promise.
const OTHERWISE: &str = "Otherwise ";

/// The findings that break the promise of their case, the most informative first.
pub fn of<'f>(promise: &Promise, case: &Case, findings: &[&'f Finding]) -> Vec<&'f Finding> {
    let mut breaches = findings.to_vec();
    breaches.retain(|it| !is_harmless(it) && is_about_promise(promise, case, it));
    // An index is compared with the expected items, so it is bound to differ if the source table was already wrong.
    if findings.iter().any(|it| it.blamed.is_live_table() && it.shows_wrong_items() && !is_of_index(it)) {
        breaches.retain(|it| !(is_of_index(it) && it.shows_wrong_items()));
    }
    // The items of a restore that a limit has rejected are not the path's loss.
    if findings.iter().any(|it| is_of_restore_limit(it)) {
        breaches.retain(|it| it.kind != Kind::NotReturned);
    }
    breaches.sort_by_key(|it| (rank(it), it.step.index));
    breaches
}

/// Whether a request was rightly rejected, only with another error or message. A case goes on past that.
pub fn is_harmless(finding: &Finding) -> bool {
    let has_other_error = finding.is_wrong_status_or_error()
        && finding.got.reply().is_some_and(|it| it.status == 400)
        && !finding.is_wrong_rejection();
    has_other_error || finding.place == Place::Message || finding.tier() == Some(Tier::Wording)
}

/// Whether two cases have found the same. Messages are left out, because they name tables.
pub fn are_alike(one: &Finding, other: &Finding) -> bool {
    // One defect of backups spoils other items in each case.
    let has_wrong_items = |it: &Finding| matches!(it.blamed, Blamed::Path(_)) && it.shows_wrong_items();
    if has_wrong_items(one) && has_wrong_items(other) {
        return true;
    }
    let is_same_result = match (one.got.reply(), other.got.reply()) {
        (Some(one), Some(other)) => one.status == other.status && one.error == other.error,
        _ if one.asserted.is_some() && one.asserted == other.asserted => one.has_place_of(other),
        _ => one.wanted == other.wanted && one.got == other.got,
    };
    one.operation() == other.operation() && is_same_result
}

fn is_about_promise(promise: &Promise, case: &Case, finding: &Finding) -> bool {
    let is_check = finding.early_end_verdict().is_none() && finding.kind != Kind::NotCompared;
    match finding.blamed {
        _ if !is_check || finding.is_broken_relation() => false,
        _ if is_of_restore_limit(finding) => promise.path.is_none(),
        Blamed::Path(path) => promise.path == Some(path),
        Blamed::Step => operations(promise.path).contains(&finding.operation()) || meaning(case, finding).is_some(),
        Blamed::LiveTable | Blamed::MisansweredWrite | Blamed::Unjudged => false,
    }
}

/// Whether a restore was rejected because others were running. That is a limit which is too low, whatever the case is
/// about.
pub fn is_of_restore_limit(finding: &Finding) -> bool {
    let error = finding.got.reply().and_then(|it| it.error.as_deref());
    error == Some("LimitExceededException")
        && matches!(finding.operation(), RestoreTableFromBackup | RestoreTableToPointInTime)
}

/// The operations of a path, or else those that have a rate limit.
pub fn operations(path: Option<RecoveryPath>) -> &'static [Operation] {
    match path {
        Some(RecoveryPath::Backup) => {
            &[CreateBackup, DescribeBackup, ListBackups, DeleteBackup, RestoreTableFromBackup]
        }
        Some(RecoveryPath::SystemBackup) => &[DescribeBackup, ListBackups, RestoreTableFromBackup],
        Some(RecoveryPath::PointInTime) => &[UpdateContinuousBackups, RestoreTableToPointInTime],
        Some(RecoveryPath::Export | RecoveryPath::Incremental) => {
            &[ExportTableToPointInTime, DescribeExport, Operation::Other("export")]
        }
        Some(RecoveryPath::Import) => &[ImportTable, DescribeImport],
        None => &[
            CreateBackup,
            DescribeBackup,
            ListBackups,
            DeleteBackup,
            RestoreTableFromBackup,
            DescribeContinuousBackups,
        ],
    }
}

fn is_of_index(finding: &Finding) -> bool {
    finding.step.kind == StepKind::Items { reads_index: true }
}

/// Wrong items come first, then a wrong index, a rejection or an unlisted backup, then items that never came back.
fn rank(finding: &Finding) -> u8 {
    match finding.kind {
        _ if finding.shows_wrong_items() && !is_of_index(finding) => 0,
        Kind::NotReturned => 2,
        _ if is_of_index(finding) || finding.is_wrong_rejection() => 1,
        _ if matches!(finding.wanted, Wanted::Element(_)) => 1,
        _ => 3,
    }
}

/// What the note of a finding's step says about it.
pub fn meaning<'c>(case: &'c Case, finding: &Finding) -> Option<&'c str> {
    let step = case.steps.get(finding.step.index?)?;
    step.note()?.strip_prefix(OTHERWISE)
}

/// How a finding breaks a promise.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Breach {
    pub words: String,
    /// Whether `words` says no more than how many items are wrong.
    pub is_count: bool,
    pub finding: Box<Finding>,
}

/// How a finding breaks a promise. `otherwise` is what a failure of its case means, if that is known.
pub fn reason(promise: &Promise, otherwise: Option<&str>, case: &Case, finding: &Finding) -> Breach {
    let operation = finding.operation();
    let copy = match promise.path {
        Some(RecoveryPath::Export) => "the export",
        _ => "the restored table",
    };
    let meaning = meaning(case, finding);
    let mut is_count = false;
    let words = match (&finding.insight, finding.got.reply()) {
        _ if finding.place == Place::Rate => throttle(finding),
        (Some(Insight::NoDataFile), _) => format!("{copy} has no data file"),
        (Some(Insight::UnreadableFile(_) | Insight::UnreadableManifest(_)), _) => {
            format!("a file of {copy} cannot be read")
        }
        (Some(Insight::ChangedSource(operation)), _) => format!("{operation} changes a live table"),
        (_, Some(_)) if is_of_index(finding) => format!("{copy} lacks an index"),
        _ if is_of_index(finding) => format!("an index of {copy} is wrong"),
        (_, Some(reply)) if finding.is_wrong_rejection() => {
            let error = reply.error.clone().unwrap_or_else(|| words::outcome(reply));
            format!("{operation} fails with {error}")
        }
        _ if finding.kind == Kind::NotReturned => words::got_alone(finding),
        _ if let Some(meaning) = meaning => meaning.to_owned(),
        (Some(Insight::Generated(cause)), _) => cause.clone(),
        _ if finding.is_wrong_acceptance() => format!("{operation} still finds it"),
        _ if let Some(words) = otherwise => words.to_owned(),
        _ if let Some(how) = lookback_findings::failure_report::wrong_items(finding) => {
            is_count = true;
            format!("{copy} {how}")
        }
        _ => lookback_findings::failure_report::title(finding),
    };
    Breach { words, is_count, finding: Box::new(finding.clone()) }
}

pub fn throttle(finding: &Finding) -> String {
    if let Some(Insight::Generated(summary)) = &finding.insight {
        return summary.clone();
    }
    let operation = finding.operation();
    if finding.step.position == StepId::BESIDE_OTHER_OPERATIONS {
        return format!("{operation} shares its limit with other operations");
    }
    throttled_too_early(operation)
}

pub fn throttled_too_early(operation: Operation) -> String {
    match lookback_client::pace::per_second(operation.name()) {
        Some(rate) => format!("{operation} is throttled below {rate} calls a second"),
        None => format!("{operation} is throttled below its limit"),
    }
}
