//! Decides which guarantee each finding of a run breaks.
//!
//! | the finding | breaks |
//! | --- | --- |
//! | wrong items in a backup, restore or export | the guarantee of that kind; for a backup that was restored after its table's deletion, survival |
//! | wrong items in a table itself | [`Guarantee::Items`] |
//! | a restored table has a wrong key or wrong indexes | the guarantee of its restore |
//! | another wrong response | the guarantee of its clause, if there is one |
//! | a step of the workload fails or does not end | the guarantee that the step tests, if there is one |

use std::collections::BTreeSet;

use lookback_checker::history::{Call, Entry};
use lookback_checker::verdict::{Reading, Source, Violation};
use lookback_protocol::wire::Operation;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::run::Report;

/// What a row of a summary is about. Each but the first belongs to a promise of `corpus/promises.json`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Guarantee {
    /// The reads and writes of tables, against which all copies are judged.
    Items,
    Backup,
    Survival,
    SystemBackup,
    RateLimits,
    PointInTime,
    Export,
}

/// The guarantees of the clauses about responses, by a clause's id or the start of it.
const CLAUSES: [(&str, Guarantee); 7] = [
    ("SURVIVAL-001", Guarantee::Survival),
    ("SYSTEM-BACKUP-", Guarantee::SystemBackup),
    ("RATE-", Guarantee::RateLimits),
    ("ERRORS-015", Guarantee::RateLimits),
    ("PITR-", Guarantee::PointInTime),
    ("EXPORT-FULL-", Guarantee::Export),
    ("EXPORT-INCR-", Guarantee::Export),
];

/// The clauses about the key and the indexes of a restored table, which hold for every kind of restore.
const DEFINITION_CLAUSES: [&str; 2] = ["RESTORE-007", "RESTORE-017"];

impl Guarantee {
    /// The guarantee that a reading of a backup, restore or export tests.
    pub(crate) fn of_reading(reading: &Reading) -> Option<Self> {
        match reading.kind.as_str() {
            "on-demand-backup" if reading.is_restored_after_deletion => Some(Self::Survival),
            "on-demand-backup" => Some(Self::Backup),
            "system-backup" => Some(Self::SystemBackup),
            "point-in-time-restore" => Some(Self::PointInTime),
            "export" | "export-at" | "incremental-export" => Some(Self::Export),
            _ => None,
        }
    }

    /// The guarantees against which a run has a finding.
    pub(crate) fn failed_in(report: &Report) -> BTreeSet<Self> {
        let mut failed = report.stats.deeds.failed_guarantees.clone();
        let violations = report.verdict.violations.iter();
        let (certain, ambiguous): (Vec<_>, Vec<_>) =
            violations.map(|violation| Self::of_violation(report, violation)).partition(|suspects| suspects.len() == 1);
        failed.extend(certain.into_iter().flatten());
        // Where copies of several kinds contradict each other, one that is known to be wrong explains it.
        for mut suspects in ambiguous {
            if suspects.is_disjoint(&failed) {
                // A backup that differs only after the deletion has not survived it.
                if suspects.contains(&Self::Survival) {
                    suspects.remove(&Self::Backup);
                }
                failed.extend(suspects);
            }
        }
        failed
    }

    /// The guarantees of which a violation breaks at least one.
    fn of_violation(report: &Report, violation: &Violation) -> BTreeSet<Self> {
        let facts = &violation.witness.facts;
        let readings = Vec::from_iter(facts.iter().filter_map(|fact| match fact.source {
            Source::Artefact(id) => report.verdict.readings.get(&id),
            _ => None,
        }));
        if !readings.is_empty() {
            return readings.into_iter().filter_map(Self::of_reading).collect();
        }
        if facts.iter().any(|fact| fact.item.is_some()) {
            return BTreeSet::from([Self::Items]);
        }
        let Some(clause) = violation.clauses.first() else {
            return BTreeSet::new();
        };
        if DEFINITION_CLAUSES.contains(&clause.as_str()) {
            let restore = facts.last().and_then(|fact| Self::of_restore(report, fact.source));
            return BTreeSet::from_iter(restore);
        }
        let rows = CLAUSES.iter().filter(|(start, _)| clause.starts_with(start));
        rows.map(|(_, guarantee)| *guarantee).collect()
    }

    /// The guarantee of the restore that has created the table which this call restores or describes.
    fn of_restore(report: &Report, source: Source) -> Option<Self> {
        let calls = report.history.entries.iter().rev().filter_map(|entry| match entry {
            Entry::Call(call) => Some(call),
            _ => None,
        });
        let mut calls_up_to_source = calls.skip_while(|call| source != Source::Call(call.id)).peekable();
        let last = calls_up_to_source.peek()?;
        let table = input_member(last, "TargetTableName").or_else(|| input_member(last, "TableName"))?;
        let restore = calls_up_to_source.find(|call| input_member(call, "TargetTableName").as_ref() == Some(&table))?;
        match Operation::from_name(&restore.op)? {
            Operation::RestoreTableFromBackup => Some(Self::Backup),
            Operation::RestoreTableToPointInTime => Some(Self::PointInTime),
            _ => None,
        }
    }
}

fn input_member(call: &Call, member: &str) -> Option<Value> {
    let input: Value = serde_json::from_str(call.input.get()).ok()?;
    input.get(member).cloned()
}
