//! Which findings of a case break its promise, and how to say that in a few words.
//!
//! A case also creates tables, writes items and polls jobs, and a defect there says nothing about the promise. Only three kinds
//! of finding do: items that are blamed on the promise's path, a throttle below a documented rate, and a backup that is there or
//! missing against the rule after its table's deletion.

use crate::case::{Case, Quantity, Step};
use crate::check::Promise;
use crate::finding::{Finding, Got, Insight, Kind, Place, RecoveryPath, Tier};
use crate::words;

/// The operations that show whether a backup exists.
const LOOKUPS: [&str; 3] = ["DescribeBackup", "ListBackups", "RestoreTableFromBackup"];
const DAY_S: f64 = 86_400.0;
/// A wait of this many days is what its case is about. Shorter ones only let something settle.
const DAYS_SAID_MIN: u64 = 30;

/// How the `findings` of a case break its promise, if they do.
pub fn of(promise: &Promise, case: &Case, findings: &[&Finding]) -> Option<String> {
    findings.iter().find_map(|finding| {
        let Some(path) = promise.path else {
            return throttle(finding);
        };
        let before = case.steps.get(..finding.step.index?)?;
        let how = wrong_lookup(finding, before).or_else(|| wrong_items(finding, path, findings))?;
        Some(match (waited_s(before) / DAY_S) as u64 {
            days @ DAYS_SAID_MIN.. => format!("after {days} days, {how}"),
            _ => how,
        })
    })
}

fn waited_s(steps: &[Step]) -> f64 {
    let waits = steps.iter().map(|step| match step {
        Step::Wait(wait) if let Quantity::Number(seconds) = wait.wait_s => seconds,
        _ => 0.0,
    });
    waits.sum()
}

fn throttle(finding: &Finding) -> Option<String> {
    let operation = finding.operation();
    (finding.place == Place::Rate).then(|| format!("{operation} is throttled below its limit"))
}

fn wrong_lookup(finding: &Finding, before: &[Step]) -> Option<String> {
    let operation = finding.operation();
    let deletes = |step: &Step| matches!(step, Step::Call(it) if it.call == "DeleteTable");
    if !LOOKUPS.contains(&operation) || !before.iter().any(deletes) {
        return None;
    }
    // A listing with too many backups may only ignore its filter.
    let is_empty = matches!(&finding.got, Got::Value(it) if it.json == "[]");
    let is_about_list = matches!(finding.pointer(), Some("" | "/BackupSummaries"));
    match &finding.got {
        _ if is_empty && is_about_list => Some(format!("{operation} shows no such backup")),
        _ if finding.is_wrong_acceptance() => Some(format!("{operation} still finds it")),
        _ => rejection(finding),
    }
}

fn rejection(finding: &Finding) -> Option<String> {
    let reply = finding
        .got
        .reply()
        .filter(|_| finding.is_wrong_rejection())?;
    let error = reply.error.clone().unwrap_or_else(|| words::outcome(reply));
    Some(format!("{} fails with {error}", finding.operation()))
}

fn wrong_items(finding: &Finding, path: RecoveryPath, all: &[&Finding]) -> Option<String> {
    if finding.recovery_path() != Some(path) || finding.tier() != Some(Tier::Data) {
        return None;
    }
    let copy = match path {
        RecoveryPath::Export => "the export",
        _ => "the restored table",
    };
    Some(match &finding.kind {
        _ if finding.insight == Some(Insight::NoDataFile) => format!("{copy} has no data file"),
        Kind::NotReturned => {
            let explained = all.iter().find(|it| words::names_cause(it));
            explained
                .and_then(|it| words::insight(it))
                .or_else(|| all.iter().find_map(|it| rejection(it)))
                .unwrap_or_else(|| words::got_alone(finding))
        }
        _ if let Some(how) = lookback_cases::story::wrong_items(finding) => format!("{copy} {how}"),
        _ => words::cause(finding),
    })
}
