//! What a run has shown: how often it checked each of DynamoDB's four promises about backups, and which faults fired.

use std::collections::BTreeMap;

use lookback_checker::history::Entry;

use super::{Campaign, SeedResult};
use crate::fault::RECORDED_ENDS;
use crate::recovery::coverage::CoveragePoint;
use crate::run::Report;

/// A promise, and what counts as a check of it.
#[doc(hidden)]
#[derive(Debug)]
pub struct Promise {
    /// Its key in a result file.
    pub name: &'static str,
    pub statement: &'static str,
    /// What one check does.
    pub check: &'static str,
    /// A workload records a backup's items as an artefact, and a recovery program counts a coverage point instead.
    artefact_kind: Option<&'static str>,
    points: &'static [CoveragePoint],
}

#[doc(hidden)]
pub const PROMISES: [Promise; 4] = [
    Promise {
        name: "one-minute-window",
        statement: "a backup is accurate to one minute",
        check: "an on-demand backup is compared with the writes",
        artefact_kind: Some("on-demand-backup"),
        points: &[CoveragePoint::UserBackupRestored],
    },
    Promise {
        name: "system-backup-expiry",
        statement: "a SYSTEM backup expires after 35 days",
        check: "a restore seconds before or after that time",
        artefact_kind: None,
        points: &[
            CoveragePoint::RestoreBeforeExpiry,
            CoveragePoint::GoneAfterExpiry,
        ],
    },
    Promise {
        name: "rate-limits",
        statement: "calls within the rate limits succeed",
        check: "a burst at exactly the limit",
        artefact_kind: None,
        points: &[CoveragePoint::BurstAtLimit],
    },
    Promise {
        name: "survival",
        statement: "a backup survives its table",
        check: "a restore after the table's deletion",
        artefact_kind: Some("system-backup"),
        points: &[
            CoveragePoint::RestoreAfterDeletion,
            CoveragePoint::SystemBackupRestored,
        ],
    },
];

impl SeedResult {
    pub(super) fn tally(&mut self, report: &Report) {
        let add = |counts: &mut BTreeMap<String, u64>, name: &str, count: u64| {
            if count > 0 {
                *counts.entry(name.to_owned()).or_default() += count;
            }
        };
        for entry in &report.history.entries {
            match entry {
                Entry::Fault(it) if !RECORDED_ENDS.contains(&it.kind.as_str()) => {
                    add(&mut self.faults_by_kind, &it.kind, 1);
                }
                Entry::Artefact(it) => {
                    let kind = Some(it.kind.as_str());
                    for promise in PROMISES.iter().filter(|it| it.artefact_kind == kind) {
                        add(&mut self.checks_by_promise, promise.name, 1);
                    }
                }
                _ => {}
            }
        }
        for promise in &PROMISES {
            let counts = (promise.points.iter()).filter_map(|it| report.sometimes.get(it.name()));
            add(&mut self.checks_by_promise, promise.name, counts.sum());
        }
    }
}

impl Campaign {
    /// The sums of a tally over all seeds.
    #[doc(hidden)]
    pub fn totals(&self, tally: fn(&SeedResult) -> &BTreeMap<String, u64>) -> BTreeMap<&str, u64> {
        let mut totals = BTreeMap::new();
        for (name, count) in self.seeds.values().flat_map(tally) {
            *totals.entry(name.as_str()).or_default() += count;
        }
        totals
    }
}
