//! The result file of a campaign or of some of its shards.
//!
//! Format 2 adds the member `planned`, from which a merge learns that shards are missing. A file that lacks no planned
//! seed is written in format 1, so a complete merge equals the file of a single run.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU64;

use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use super::{Campaign, Interrupted, Kind, SeedResult, VERSION};

/// The version of a file that has the member `planned`.
const VERSION_WITH_PLANNED: u32 = 2;

/// Consecutive seeds that were divided among shards. Shard K runs every Nth seed, from number K on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct ShardedSeeds {
    /// The first seed.
    pub from: u64,
    /// The number of seeds in all shards together.
    pub seeds: u64,
    /// The number of shards.
    pub shards: NonZeroU64,
}

impl ShardedSeeds {
    /// `seeds` seeds that begin with `from`, in `shards` shards.
    pub fn new(from: u64, seeds: u64, shards: NonZeroU64) -> Self {
        Self { from, seeds, shards }
    }

    /// The number of these seeds that have no result in `campaign`.
    pub fn missing_count(self, campaign: &Campaign) -> u64 {
        self.seeds - self.indexes_with_result(campaign).count() as u64
    }

    /// The shards that have a seed without a result in `campaign`, in ascending order.
    pub fn incomplete_shards(self, campaign: &Campaign) -> impl Iterator<Item = u64> {
        let mut result_counts: BTreeMap<u64, u64> = BTreeMap::new();
        for index in self.indexes_with_result(campaign) {
            *result_counts.entry(index % self.shards).or_default() += 1;
        }
        (0..self.seeds.min(self.shards.get())).filter(move |shard| {
            let seed_count = (self.seeds - shard).div_ceil(self.shards.get());
            result_counts.get(shard) != Some(&seed_count)
        })
    }

    fn indexes_with_result(self, campaign: &Campaign) -> impl Iterator<Item = u64> {
        let seeds = campaign.seeds.range(self.from..);
        let indexes = seeds.map(move |(seed, _)| seed - self.from);
        indexes.take_while(move |index| *index < self.seeds)
    }
}

/// The content of a result file: results, and the seeds that their shards were meant to cover together.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ResultFile {
    /// The results.
    pub campaign: Campaign,
    /// One entry for each sharded run that contributed. Files of format 1 have none.
    pub planned: BTreeSet<ShardedSeeds>,
}

impl ResultFile {
    /// The results of a run; `planned` is given if the run was a shard.
    pub fn new(campaign: Campaign, planned: Option<ShardedSeeds>) -> Self {
        let planned = planned.into_iter().collect();
        Self { campaign, planned }
    }

    /// Parses a result file.
    ///
    /// # Errors
    /// The text is not a valid result file; the message has the location.
    pub fn from_json(text: &str) -> Result<Self, serde_json::Error> {
        let mut stored: Stored = lookback_files::read(text, VERSION_WITH_PLANNED)?;
        let planned = std::mem::take(&mut stored.planned);
        let campaign = stored.into();
        Ok(Self { campaign, planned })
    }

    /// Serialises the results, with the planned seeds if any are missing.
    pub fn to_json(&self) -> String {
        let planned: BTreeSet<ShardedSeeds> = self.incomplete().collect();
        if planned.is_empty() {
            return self.campaign.to_json();
        }
        let campaign = self.campaign.clone();
        let stored = Stored {
            version: VERSION_WITH_PLANNED,
            kind: campaign.kind,
            planned,
            interrupted: campaign.interrupted,
            seeds: campaign.seeds,
            reached: campaign.reached,
            coverage: campaign.coverage,
            _warnings: IgnoredAny,
            _generator: IgnoredAny,
        };
        // Serialising these types cannot fail.
        serde_json::to_string_pretty(&stored).unwrap_or_default() + "\n"
    }

    /// Merges in another file.
    ///
    /// # Errors
    /// As for [`Campaign::join`].
    pub fn join(&mut self, other: Self) -> Result<(), String> {
        self.campaign.join(other.campaign)?;
        self.planned.extend(other.planned);
        Ok(())
    }

    /// The sharded runs that have a seed without a result.
    pub fn incomplete(&self) -> impl Iterator<Item = ShardedSeeds> {
        let planned = self.planned.iter().copied();
        planned.filter(|planned| planned.missing_count(&self.campaign) > 0)
    }
}

/// The members of a file of either format.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Stored {
    version: u32,
    kind: Kind,
    #[serde(default)]
    planned: BTreeSet<ShardedSeeds>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    interrupted: Option<Interrupted>,
    seeds: BTreeMap<u64, SeedResult>,
    reached: BTreeMap<String, u64>,
    coverage: BTreeMap<String, u64>,
    /// The program adds them to a report, and repeats them when it reads one.
    #[serde(default, rename = "warnings", skip_serializing)]
    _warnings: IgnoredAny,
    /// The mark that the program adds to a report.
    #[serde(default, rename = "generator", skip_serializing)]
    _generator: IgnoredAny,
}

impl From<Stored> for Campaign {
    fn from(stored: Stored) -> Self {
        Self {
            // Without `planned`, the content is that of format 1.
            version: VERSION,
            kind: stored.kind,
            interrupted: stored.interrupted,
            seeds: stored.seeds,
            reached: stored.reached,
            coverage: stored.coverage,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn planned(from: u64, seeds: u64, shards: u64) -> ShardedSeeds {
        ShardedSeeds::new(from, seeds, NonZeroU64::new(shards).unwrap())
    }

    fn file(seeds: &[u64], planned: Option<ShardedSeeds>) -> ResultFile {
        let mut campaign = Campaign::new(Kind { profile: "quick".to_owned(), mutant: None });
        let results = seeds.iter().map(|seed| (*seed, SeedResult::default()));
        campaign.seeds.extend(results);
        ResultFile::new(campaign, planned)
    }

    #[test]
    fn a_merge_keeps_the_planned_seeds_until_none_is_missing() {
        let three = Some(planned(1, 3, 3));
        let mut merged = file(&[1], three);
        merged.join(file(&[2], three)).unwrap();
        let mut merged = ResultFile::from_json(&merged.to_json()).unwrap();
        assert!(merged.incomplete().eq(three));
        merged.join(file(&[3], three)).unwrap();
        assert_eq!(merged.to_json(), file(&[1, 2, 3], None).campaign.to_json());
    }

    #[test]
    fn shards_that_lack_a_seed_are_incomplete_and_shards_without_seeds_are_not() {
        let campaign = file(&[9, 10, 11, 13, 17], None).campaign;
        assert_eq!(planned(10, 7, 3).missing_count(&campaign), 4);
        assert!(planned(10, 5, 3).incomplete_shards(&campaign).eq([1, 2]));
        assert_eq!(planned(10, 2, 8).incomplete_shards(&campaign).count(), 0);
        let huge = planned(u64::MAX, u64::MAX, u64::MAX);
        assert_eq!(huge.missing_count(&campaign), u64::MAX);
        assert_eq!(huge.incomplete_shards(&campaign).next(), Some(0));
    }

    #[test]
    fn a_campaign_is_read_from_the_file_of_a_shard() {
        let shard = file(&[2], Some(planned(1, 3, 3)));
        let json = shard.to_json();
        assert!(json.contains("\"version\": 2"), "{json}");
        assert_eq!(Campaign::from_json(&json).unwrap(), shard.campaign);
        let deserialised: Campaign = serde_json::from_str(&json).unwrap();
        assert_eq!(deserialised, shard.campaign);
    }
}
