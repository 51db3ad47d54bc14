//! What a run has shown: how often it checked each promise of `corpus/promises.json`, and which faults fired.

use std::collections::BTreeMap;

use lookback_checker::history::Entry;

use super::{Campaign, SeedResult};
use crate::fault::RECORDED_ENDS;
use crate::recovery::coverage::CoveragePoint;
use crate::run::Report;

/// What a campaign has to do to judge a promise.
#[doc(hidden)]
#[derive(Debug)]
pub struct Promise {
    /// Its id in the corpus, and its key in a result file.
    pub name: &'static str,
    /// What one check is.
    pub check: &'static str,
    /// What a campaign that has not judged it lacks.
    pub needs: &'static str,
    /// The kinds of artefacts that count as checks, if the writes required them to hold an item.
    artefact_kinds: &'static [&'static str],
    /// Each has to be reached. Without `artefact_kinds`, they count as the checks.
    points: &'static [CoveragePoint],
}

#[doc(hidden)]
pub const PROMISES: [Promise; 6] = [
    Promise {
        name: "one-minute-window",
        check: "backup",
        needs: "a backup of items that are over a minute old",
        artefact_kinds: &["on-demand-backup"],
        points: &[],
    },
    Promise {
        name: "survival",
        check: "restore",
        needs: "a restore of a deleted table's backup",
        artefact_kinds: &[],
        points: &[CoveragePoint::RestoreAfterDeletion],
    },
    Promise {
        name: "system-backup-expiry",
        check: "check",
        needs: "a restore just before and after the expiry",
        artefact_kinds: &[],
        points: &[
            CoveragePoint::RestoreBeforeExpiry,
            CoveragePoint::GoneAfterExpiry,
        ],
    },
    Promise {
        name: "rate-limits",
        check: "burst",
        needs: "a burst of calls at a limit",
        artefact_kinds: &[],
        points: &[CoveragePoint::BurstAtLimit],
    },
    Promise {
        name: "point-in-time-recovery",
        check: "restore",
        needs: "a restore to the oldest restorable time",
        artefact_kinds: &["point-in-time-restore"],
        points: &[CoveragePoint::OldestTimeRestored],
    },
    Promise {
        name: "exports",
        check: "export",
        needs: "an export that has to hold an item",
        artefact_kinds: &["export", "export-at"],
        points: &[],
    },
];

impl Promise {
    /// The number of checks, if the campaign has made every kind of check that the promise needs.
    pub fn checks(&self, campaign: &Campaign) -> Option<u64> {
        let is_reached = |it: &CoveragePoint| campaign.reached.get(it.name()) > Some(&0);
        let count = *campaign.totals(|it| &it.checks_by_promise).get(self.name)?;
        self.points.iter().all(is_reached).then_some(count)
    }
}

impl SeedResult {
    pub(super) fn tally(&mut self, report: &Report) {
        let add = |counts: &mut BTreeMap<String, u64>, name: &str, count: u64| {
            if count > 0 {
                *counts.entry(name.to_owned()).or_default() += count;
            }
        };
        for entry in &report.history.entries {
            if let Entry::Fault(it) = entry
                && !RECORDED_ENDS.contains(&it.kind.as_str())
            {
                add(&mut self.faults_by_kind, &it.kind, 1);
            }
        }
        // What the checker could not decide may be any of these checks.
        for promise in PROMISES.iter().filter(|_| self.unknowns == 0) {
            let (kinds, points) = (promise.artefact_kinds.iter(), promise.points.iter());
            let artefacts = kinds.filter_map(|it| report.verdict.nonempty_artefacts.get(*it));
            let reached = points.filter_map(|it| report.sometimes.get(it.name()));
            let count = match promise.artefact_kinds {
                [] => reached.sum(),
                _ => artefacts.sum(),
            };
            add(&mut self.checks_by_promise, promise.name, count);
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
