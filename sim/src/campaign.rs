//! The results of a *campaign*: a run of many seeds with one configuration.
//!
//! Seeds are independent, so a campaign can be sharded. Merging the shards gives the same result as a single process.

mod file;
mod tally;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use lookback_traffic::AdminOperationKind;
use serde::{Deserialize, Serialize};

use crate::bugs::PlantedBug;
use crate::finding::Finding;
use crate::guarantee::Guarantee;
use crate::plan::{Plan, Profile};
use crate::run::Report;

pub use file::{ResultFile, ShardedSeeds};
pub use tally::{PROMISES, Promise};

/// The format version of a result file that lacks no shard. [`ResultFile`] describes the other format.
pub const VERSION: u32 = 1;
/// A campaign with at least this many seeds must reach every coverage point (rare situation).
pub const REACHES_ALL_FROM: usize = 500;

/// The profile and the planted bug that all seeds of a campaign share.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "crate::stored::StoredKind")]
pub struct Kind {
    /// The name of the profile.
    pub profile: String,
    /// The enabled planted bug.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mutant: Option<PlantedBug>,
}

impl Kind {
    /// The plan of a seed; `None` if the profile is unknown.
    pub fn plan(&self, seed: u64) -> Option<Plan> {
        let plan = Plan::new(seed, Profile::named(&self.profile, seed)?);
        Some(Plan { bug: self.mutant, ..plan })
    }

    /// Whether the profile of a seed has backups, restores or exports; false if the profile is unknown.
    fn has_artefacts(&self, seed: u64) -> bool {
        use AdminOperationKind::{DeleteTable, RecoveryOff, RecoveryOn};
        let Some(profile) = Profile::named(&self.profile, seed) else {
            return self.profile.starts_with(crate::recovery::PROFILE)
                || self.profile == crate::plain::profile(seed).name;
        };
        let mut weights = profile.load.deeds.iter();
        weights.any(|(kind, weight)| *weight > 0 && !matches!(kind, RecoveryOn | RecoveryOff | DeleteTable))
    }
}

/// The result of one seed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SeedResult {
    /// The digest of its event log.
    pub digest: u32,
    /// The findings, worst first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub findings: Vec<Finding>,
    /// A one-sentence description of the worst finding.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub told: Option<String>,
    /// The number of checks that the checker could not decide.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub unknowns: usize,
    /// Virtual time, in microseconds.
    pub virtual_us: i64,
    /// The number of client calls.
    pub calls: u64,
    /// The number of backups, restores and exports whose content was read.
    pub artefacts: u64,
    /// The number of injected faults.
    pub faults: usize,
    /// How often each kind of fault fired. One injected fault may fire several, as the outage of a rack crashes its
    /// nodes.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub faults_by_kind: BTreeMap<String, u64>,
    /// How often each promise was checked, by its id in `corpus/promises.json`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub checks_by_promise: BTreeMap<String, u64>,
    /// What the findings break. `None` without findings, after a panic, and in the files of releases before 0.9.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub broken_guarantees: Option<BTreeSet<Guarantee>>,
}

fn is_zero(number: &usize) -> bool {
    *number == 0
}

/// The progress of an interrupted campaign.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Interrupted {
    /// The number of completed runs.
    pub after: u64,
    /// The number of planned runs.
    pub of: u64,
}

impl fmt::Display for Interrupted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "interrupted after {} of {}", self.after, self.of)
    }
}

/// The results of running many seeds with one configuration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "file::Stored")]
pub struct Campaign {
    /// The version of the file format.
    pub version: u32,
    /// The configuration.
    pub kind: Kind,
    /// Set if the campaign was interrupted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub interrupted: Option<Interrupted>,
    /// The result of each seed.
    pub seeds: BTreeMap<u64, SeedResult>,
    /// How often each coverage point (rare situation) was reached, by name.
    pub reached: BTreeMap<String, u64>,
    /// The lowest seed for each key `"<event kind> <bucket>"`. The bucket is the bit length of the number of such
    /// events in one run.
    pub coverage: BTreeMap<String, u64>,
}

impl Campaign {
    /// An empty campaign.
    pub fn new(kind: Kind) -> Self {
        Self {
            version: VERSION,
            kind,
            interrupted: None,
            seeds: BTreeMap::new(),
            reached: BTreeMap::new(),
            coverage: BTreeMap::new(),
        }
    }

    /// Parses a result file.
    ///
    /// # Errors
    /// The text is not a valid result file; the message has the location.
    pub fn from_json(text: &str) -> Result<Self, String> {
        let file = ResultFile::from_json(text).map_err(|error| error.to_string())?;
        Ok(file.campaign)
    }

    /// Serialises the results.
    pub fn to_json(&self) -> String {
        // Serialising these types cannot fail.
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }

    /// Adds the result of a seed.
    pub fn add(&mut self, seed: u64, run_result: &Result<Report, String>) {
        let mut result = SeedResult {
            findings: Finding::all(run_result),
            told: Finding::describe(run_result),
            ..SeedResult::default()
        };
        if let Ok(report) = run_result {
            let stats = &report.stats;
            result.digest = report.logged.digest;
            result.unknowns = report.verdict.unknowns.len();
            result.virtual_us = stats.virtual_us;
            result.calls = stats.calls;
            result.artefacts = stats.artefacts;
            result.faults = report.fault_count();
            result.tally(report);
            let coverage_counts = &report.sometimes;
            for (name, count) in coverage_counts {
                *self.reached.entry((*name).to_owned()).or_default() += count;
            }
            for (event_kind, count) in &report.logged.counts {
                let first_seed = self.coverage.entry(format!("{event_kind} {}", bucket(*count)));
                first_seed.and_modify(|it| *it = seed.min(*it)).or_insert(seed);
            }
        }
        self.seeds.insert(seed, result);
    }

    /// Merges in the results of other seeds of the same campaign.
    ///
    /// # Errors
    /// The configurations differ, or both contain the same seed.
    pub fn join(&mut self, other: Self) -> Result<(), String> {
        if self.kind != other.kind {
            let name = |kind: &Kind| match kind.mutant {
                Some(bug) => format!("{} with {}", kind.profile, bug.name()),
                None => kind.profile.clone(),
            };
            let (ours, theirs) = (name(&self.kind), name(&other.kind));
            return Err(format!("results of {theirs} cannot be merged with those of {ours}"));
        }
        if self.interrupted.is_some() || other.interrupted.is_some() {
            let (ours, theirs) = (self.progress(), other.progress());
            self.interrupted = Some(Interrupted { after: ours.after + theirs.after, of: ours.of + theirs.of });
        }
        for (seed, result) in other.seeds {
            match self.seeds.get(&seed) {
                Some(existing) if *existing == result => {
                    return Err(format!(
                        "seed {seed} is in two of the files: give each file once, and only shards of one campaign"
                    ));
                }
                Some(_) => {
                    return Err(format!(
                        "seed {seed} has two results: the files come from different versions of the program"
                    ));
                }
                None => self.seeds.insert(seed, result),
            };
        }
        for (name, count) in other.reached {
            *self.reached.entry(name).or_default() += count;
        }
        for (event_kind, seed) in other.coverage {
            let first_seed = self.coverage.entry(event_kind);
            first_seed.and_modify(|it| *it = seed.min(*it)).or_insert(seed);
        }
        Ok(())
    }

    /// Marks the campaign as interrupted if it has fewer results than the planned number of `seeds`.
    pub fn interrupted_of(&mut self, seeds: u64) {
        let of = seeds;
        self.interrupted = Some(Interrupted { of, ..self.progress() }).filter(|it| it.after < of);
    }

    /// Completed and planned runs.
    fn progress(&self) -> Interrupted {
        let after = self.seeds.len() as u64;
        self.interrupted.unwrap_or(Interrupted { after, of: after })
    }

    /// The seeds with findings.
    pub fn failing(&self) -> impl Iterator<Item = (u64, &SeedResult)> {
        let failing = self.seeds.iter().filter(|(_, it)| !it.findings.is_empty());
        failing.map(|(seed, result)| (*seed, result))
    }

    /// The rare situations that the campaign had to reach and did not. This applies from [`REACHES_ALL_FROM`] seeds on,
    /// without a planted bug, to the profiles `swarm` and `reference`: the others omit some faults by design.
    pub fn never_reached(&self) -> Vec<&str> {
        let required = self.seeds.len() >= REACHES_ALL_FROM
            && self.kind.mutant.is_none()
            && ["swarm", crate::recovery::PROFILE].contains(&self.kind.profile.as_str());
        let unreached = self.reached.iter().filter(|(_, count)| **count == 0);
        let unreached = unreached.map(|(name, _)| name.as_str());
        unreached.filter(|_| required).collect()
    }

    /// Whether coverage has plateaued: the last `window` seeds added none, and every rare situation was reached.
    pub fn is_flat(&self, window: usize) -> bool {
        let Some(window_start) = self.seeds.keys().rev().nth(window.saturating_sub(1)) else {
            return false;
        };
        self.seeds.len() > window
            && self.coverage.values().all(|first_seed| first_seed < window_start)
            && self.reached.values().all(|count| *count > 0)
    }

    /// Whether no seed read a backup, restore or export, although the profile has them.
    pub fn read_no_artefact(&self) -> bool {
        self.seeds.values().all(|it| it.artefacts == 0) && self.seeds.keys().any(|seed| self.kind.has_artefacts(*seed))
    }

    /// Whether the campaign is complete, has no findings, reached the required situations and read a backup, restore or
    /// export if its profile has them.
    pub fn is_good(&self) -> bool {
        self.is_good_as_shard() && !self.read_no_artefact()
    }

    /// Like [`Self::is_good`], but another shard may be the one that reads a backup, restore or export.
    pub fn is_good_as_shard(&self) -> bool {
        self.failing().next().is_none() && self.never_reached().is_empty() && self.interrupted.is_none()
    }
}

/// The bucket of a count: its length in bits.
fn bucket(count: u64) -> u32 {
    u64::BITS - count.leading_zeros()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A campaign in which every seed panics, and seeds 4, 8, ... each add a coverage key.
    fn campaign(seeds: &[u64]) -> Campaign {
        let mut campaign = Campaign::new(Kind { profile: "quick".to_owned(), mutant: None });
        for seed in seeds {
            campaign.add(*seed, &Err(format!("broke at {seed}")));
            campaign.coverage.entry(format!("crash {}", seed / 4)).or_insert(*seed);
        }
        campaign.reached.insert("torn upload".to_owned(), seeds.len() as u64);
        campaign
    }

    #[test]
    fn shards_merged_in_any_order_equal_the_whole_campaign() {
        let whole = campaign(&[1, 2, 3, 4, 5, 6]);
        let mut joined = campaign(&[3, 6]);
        joined.join(campaign(&[2, 5])).unwrap();
        joined.join(campaign(&[1, 4])).unwrap();
        assert_eq!(joined, whole);
        assert_eq!(Campaign::from_json(&joined.to_json()).unwrap(), whole);
    }

    #[test]
    fn merging_an_interrupted_shard_marks_the_campaign_interrupted() {
        let mut shard = campaign(&[1, 2]);
        shard.interrupted_of(5);
        let mut whole = campaign(&[7, 8, 9]);
        whole.join(shard).unwrap();
        let message = whole.interrupted.unwrap().to_string();
        assert_eq!(message, "interrupted after 5 of 8");
        assert!(!whole.is_good());
        assert_eq!(Campaign::from_json(&whole.to_json()).unwrap(), whole);
        // An interrupt during the last seed skips nothing.
        let mut whole = campaign(&[1, 2]);
        whole.interrupted_of(2);
        assert_eq!(whole.interrupted, None);
    }

    #[test]
    fn incompatible_results_are_not_merged() {
        let message = campaign(&[1]).join(campaign(&[1])).unwrap_err();
        assert!(message.contains("give each file once"), "{message}");
        let mut other = campaign(&[1]);
        other.add(1, &Err("broke elsewhere".to_owned()));
        let message = campaign(&[1]).join(other).unwrap_err();
        assert!(message.contains("different versions"), "{message}");
        let mut other = campaign(&[2]);
        other.kind.profile = "swarm".to_owned();
        assert!(campaign(&[1]).join(other).is_err());
    }

    #[test]
    fn only_large_campaigns_must_reach_every_situation() {
        let seeds: Vec<u64> = (1..=REACHES_ALL_FROM as u64).collect();
        let mut large = campaign(&seeds);
        large.kind.profile = "swarm".to_owned();
        assert!(large.never_reached().is_empty());
        large.reached.insert("never".to_owned(), 0);
        assert_eq!(large.never_reached(), ["never"]);
        let mut small = campaign(&[1]);
        small.kind.profile = "swarm".to_owned();
        small.reached.insert("never".to_owned(), 0);
        assert!(small.never_reached().is_empty());
    }

    #[test]
    fn a_campaign_that_read_no_backup_is_not_good() {
        let mut campaign = campaign(&[]);
        campaign.seeds.insert(1, SeedResult::default());
        for (profile, is_good) in [("unknown", true), ("reference", false), ("quick", false)] {
            campaign.kind.profile = profile.to_owned();
            assert_eq!(campaign.is_good(), is_good, "{profile}");
        }
        campaign.seeds.entry(2).or_default().artefacts = 1;
        assert!(campaign.is_good());
    }

    #[test]
    fn coverage_plateaus_when_the_last_seeds_add_none() {
        assert!(
            !campaign(&[1, 2, 3, 4, 5]).is_flat(2),
            "seed 4, one of the last two, added the coverage key `crash 1`"
        );
        assert!(campaign(&[1, 2, 3, 4, 5, 6, 7]).is_flat(2));
        assert!(!campaign(&[1]).is_flat(2));
    }
}
