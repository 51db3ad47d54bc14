//! What a run has shown: how often it checked each promise of `corpus/promises.json`, which it saw broken, and which
//! faults fired.

use std::collections::{BTreeMap, BTreeSet};

use lookback_checker::history::Entry;

use super::{Campaign, SeedResult};
use crate::fault::RECORDED_ENDS;
use crate::guarantee::Guarantee;
use crate::recovery::coverage::CoveragePoint;
use crate::run::Report;

/// What a campaign has to do to judge a promise.
#[derive(Debug)]
pub struct Promise {
    /// Its id in the corpus, and its key in a result file.
    pub name: &'static str,
    pub guarantee: Guarantee,
    /// What one check is.
    pub check: &'static str,
    /// What a campaign that has not judged it lacks.
    pub needs: &'static str,
    /// Each has to be reached.
    points: &'static [CoveragePoint],
}

pub const PROMISES: [Promise; 6] = [
    Promise {
        name: "one-minute-window",
        guarantee: Guarantee::Backup,
        check: "backup",
        needs: "a backup of items that are over a minute old",
        points: &[],
    },
    Promise {
        name: "survival",
        guarantee: Guarantee::Survival,
        check: "backup",
        needs: "a backup that is right until its table is deleted",
        points: &[],
    },
    Promise {
        name: "system-backup-expiry",
        guarantee: Guarantee::SystemBackup,
        check: "backup",
        needs: "a restore just before and after the expiry",
        points: &[CoveragePoint::RestoreBeforeExpiry, CoveragePoint::GoneAfterExpiry],
    },
    Promise {
        name: "rate-limits",
        guarantee: Guarantee::RateLimits,
        check: "burst",
        needs: "a burst of calls at a limit",
        points: &[],
    },
    Promise {
        name: "point-in-time-recovery",
        guarantee: Guarantee::PointInTime,
        check: "restore",
        needs: "a restore to the oldest restorable time",
        points: &[CoveragePoint::OldestTimeRestored],
    },
    Promise {
        name: "exports",
        guarantee: Guarantee::Export,
        check: "export",
        needs: "an export that has to hold an item",
        points: &[],
    },
];

impl Promise {
    /// The number of checks, if the campaign has made every kind of check that the promise needs.
    pub fn checks(&self, campaign: &Campaign) -> Option<u64> {
        let is_reached = |it: &CoveragePoint| campaign.reached.get(it.name()) > Some(&0);
        let count = self.check_count(campaign);
        (count > 0 && self.points.iter().all(is_reached)).then_some(count)
    }

    /// The number of checks of any kind. A seed does not count if nobody knows what its findings break.
    pub fn check_count(&self, campaign: &Campaign) -> u64 {
        let seeds = campaign.seeds.values();
        seeds
            .filter(|seed| seed.findings.is_empty() || seed.broken_guarantees.is_some())
            .filter_map(|seed| seed.checks_by_promise.get(self.name))
            .sum()
    }

    /// A backup counts once, however often it was restored, and only if the writes required it to hold an item.
    fn checks_in(&self, report: &Report) -> u64 {
        if self.guarantee == Guarantee::RateLimits {
            let bursts = report.sometimes.get(CoveragePoint::BurstAtLimit.name());
            return bursts.copied().unwrap_or(0);
        }
        let readings =
            report.verdict.readings.iter().filter(|(_, reading)| {
                reading.must_hold_item && Guarantee::of_reading(reading) == Some(self.guarantee)
            });
        let artefacts = readings.map(|(id, reading)| reading.origin.ok_or(id));
        BTreeSet::from_iter(artefacts).len() as u64
    }
}

impl SeedResult {
    pub(super) fn tally(&mut self, report: &Report) {
        for entry in &report.history.entries {
            if let Entry::Fault(fault) = entry
                && !RECORDED_ENDS.contains(&fault.kind.as_str())
            {
                *self.faults_by_kind.entry(fault.kind.clone()).or_default() += 1;
            }
        }
        let mut failed = Guarantee::failed_in(report);
        // What the checker could not decide may be any check. And it compares no copy of an item whose own history is
        // wrong.
        if self.unknowns == 0 && !failed.contains(&Guarantee::Items) {
            for promise in PROMISES.iter().filter(|it| !failed.contains(&it.guarantee)) {
                if let count @ 1.. = promise.checks_in(report) {
                    self.checks_by_promise.insert(promise.name.to_owned(), count);
                }
            }
        }
        // If backups are wrong while their table exists, a wrong one after the deletion says nothing about survival.
        if failed.contains(&Guarantee::Backup) {
            failed.remove(&Guarantee::Survival);
        }
        if !self.findings.is_empty() {
            self.broken_guarantees = Some(failed);
        }
    }
}

impl Campaign {
    /// The sums of a tally over all seeds.
    pub fn totals(&self, tally: fn(&SeedResult) -> &BTreeMap<String, u64>) -> BTreeMap<&str, u64> {
        let mut totals = BTreeMap::new();
        for (name, count) in self.seeds.values().flat_map(tally) {
            *totals.entry(name.as_str()).or_default() += count;
        }
        totals
    }
}
