//! Decides which generated programs try to break the promises.
//!
//! Probes find the features that work. The histories of the seed then use those, on the paths that are still open. A history that
//! damages a path may end there, so it is drawn again without that path.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Mutex;

use lookback_cases::case::Case;
use lookback_cases::finding::{Findings, RecoveryPath};
use lookback_cases::run::{CaseResult, TargetLost, Verdict};
use lookback_cases::verdict::reason::ReasonKind;
use lookback_machine::{Feature, OrdinaryPlan, RateKind};

use super::damage;
use super::generated::{self, Generated};
use super::rates::RatePlan;

/// The paths that a service has only with point-in-time recovery.
const OF_CONTINUOUS_BACKUPS: [Feature; 3] = [
    Feature::PointInTime,
    Feature::SystemBackups,
    Feature::Exports,
];

/// What DynamoDB lacks, a run on it lacks, or AWS bills by the hour or through KMS. It has all other features, so none is probed.
const NOT_ON_AWS: [Feature; 8] = [
    Feature::NoLag,
    Feature::OtherAccounts,
    Feature::OtherRegions,
    Feature::CapacityChanges,
    Feature::InitialSettings,
    Feature::RestoreOptions,
    Feature::ExportOptions,
    Feature::ImportOptions,
];
/// Each restore takes DynamoDB minutes, so all histories would take many hours.
const HISTORIES_ON_AWS: u64 = 3;

/// On a real clock, jobs in a row come after all other programs, and get this part of their time.
const JOBS_SHARE_OF_WAITS: i64 = 4;

pub struct Search {
    seed: u64,
    /// The limit on the waits of a history. `None` on a movable clock.
    wait_s_max: Option<i64>,
    is_on_aws: bool,
    drawn: Mutex<Vec<Case>>,
}

/// The programs that have run together, by their ids.
type Batch = BTreeMap<String, (Case, CaseResult)>;

impl Search {
    pub fn new(seed: u64, wait_s_max: Option<i64>) -> Self {
        Self {
            seed,
            wait_s_max,
            is_on_aws: false,
            drawn: Mutex::default(),
        }
    }

    pub fn on_aws(seed: u64, wait_s_max: i64) -> Self {
        Self {
            is_on_aws: true,
            ..Self::new(seed, Some(wait_s_max))
        }
    }

    pub fn has_real_clock(&self) -> bool {
        self.wait_s_max.is_some()
    }

    /// The cases of the programs that have begun.
    pub fn into_cases(self) -> Vec<Case> {
        self.drawn.into_inner().unwrap_or_default()
    }

    /// Tries to break these paths. `run` runs some cases side by side.
    ///
    /// # Errors
    /// The service has become unreachable.
    pub async fn run(
        &self,
        open_paths: &BTreeSet<RecoveryPath>,
        run: impl AsyncFn(&[&Case]) -> Result<Vec<CaseResult>, TargetLost>,
    ) -> Result<Vec<CaseResult>, TargetLost> {
        if open_paths.is_empty() {
            return Ok(Vec::new());
        }
        let mut features = self.useful_features(open_paths);
        let probes = Vec::from_iter(features.iter().filter_map(|it| self.probe(*it)));
        let probed = self.run_batch(&probes, &run).await?;
        features.retain(|feature| {
            let result = self.probe(*feature).and_then(|it| probed.get(&it.id()));
            result.is_none_or(|(_, result)| works(*feature, result))
        });
        let mut results = Vec::from_iter(probed.into_values().map(|(_, result)| result));

        let mut numbers = Vec::from_iter(self.numbers());
        loop {
            drop_unfounded(&mut features);
            let is_left = |path: &RecoveryPath| features.contains(&Feature::of_path(*path));
            if numbers.is_empty() || !open_paths.iter().any(is_left) {
                return Ok(results);
            }
            let histories = Vec::from_iter(numbers.iter().map(|it| self.history(*it, &features)));
            let batch = self.run_batch(&histories, &run).await?;
            let damaged = |number: &u64| {
                let ended = batch.get(&self.history(*number, &features).id());
                ended.map_or_else(Vec::new, |(case, result)| damage::of(case, result))
            };
            let lost_features = BTreeSet::from_iter(
                (numbers.iter().flat_map(damaged)).map(|(path, _)| Feature::of_path(path)),
            );
            // On a real clock, the time is used up.
            let can_avoid_damage = !self.has_real_clock() && !features.is_disjoint(&lost_features);
            numbers.retain(|number| can_avoid_damage && !damaged(number).is_empty());
            features.retain(|it| !lost_features.contains(it));
            results.extend(batch.into_values().map(|(_, result)| result));
        }
    }

    /// Tries to break the rates with programs of these kinds, side by side.
    ///
    /// # Errors
    /// The service has become unreachable.
    pub async fn run_rates(
        &self,
        kinds: &[RateKind],
        features: &BTreeSet<Feature>,
        run: &impl AsyncFn(&[&Case]) -> Result<Vec<CaseResult>, TargetLost>,
    ) -> Result<Vec<CaseResult>, TargetLost> {
        let programs = Vec::from_iter(kinds.iter().map(|it| self.rates(*it, features)));
        let batch = self.run_batch(&programs, run).await?;
        Ok(batch.into_values().map(|(_, result)| result).collect())
    }

    /// What runs on AWS if every promise is tried: the patterns of rates, and the histories.
    pub fn batches_on_aws(&self) -> [Vec<Case>; 2] {
        let paths = super::Promise::all().iter().filter_map(|it| it.path);
        let features = self.useful_features(&paths.collect());
        let histories = self.numbers().map(|it| self.history(it, &features));
        let patterns = vec![self.rates(RateKind::Patterns, &[Feature::Backups].into())];
        [patterns, histories.collect()]
            .map(|batch| batch.iter().filter_map(Generated::case).collect())
    }

    /// The numbers of the histories.
    fn numbers(&self) -> Range<u64> {
        match self.is_on_aws {
            true => 0..HISTORIES_ON_AWS,
            false => 0..OrdinaryPlan::COUNT,
        }
    }

    fn rates(&self, kind: RateKind, features: &BTreeSet<Feature>) -> Generated {
        let share = match kind {
            RateKind::Patterns => 1,
            RateKind::Restores | RateKind::Exports => JOBS_SHARE_OF_WAITS,
        };
        Generated::Rates(RatePlan {
            seed: self.seed,
            kind,
            features: features.clone(),
            wait_s_max: self.wait_s_max.map(|it| it / share),
        })
    }

    /// The features that can help to break these paths.
    fn useful_features(&self, open_paths: &BTreeSet<RecoveryPath>) -> BTreeSet<Feature> {
        let open = BTreeSet::from_iter(open_paths.iter().copied().map(Feature::of_path));
        let mut features = BTreeSet::from_iter(generated::features(self.has_real_clock()));
        features.retain(|it| !has_row(*it) || open.contains(it));
        features.retain(|it| !self.is_on_aws || !NOT_ON_AWS.contains(it));
        // The shortest period of an increment is longer than a real clock allows.
        features.retain(|it| !self.has_real_clock() || *it != Feature::IncrementalExports);
        drop_unfounded(&mut features);
        features
    }

    fn probe(&self, feature: Feature) -> Option<Generated> {
        match self.has_real_clock() {
            _ if self.is_on_aws => None,
            true => Some(Generated::QuickProbe(feature)),
            // The cases of its promise have run before.
            false if has_row(feature) => None,
            false => Some(Generated::Probe(feature)),
        }
    }

    fn history(&self, number: u64, features: &BTreeSet<Feature>) -> Generated {
        Generated::History(OrdinaryPlan {
            seed: self.seed,
            number,
            features: features.clone(),
            wait_s_max: self.wait_s_max,
        })
    }

    async fn run_batch(
        &self,
        programs: &[Generated],
        run: &impl AsyncFn(&[&Case]) -> Result<Vec<CaseResult>, TargetLost>,
    ) -> Result<Batch, TargetLost> {
        let cases = Vec::from_iter(programs.iter().filter_map(Generated::case));
        if let Ok(mut drawn) = self.drawn.lock() {
            drawn.extend_from_slice(&cases);
        }
        let mut results = run(&Vec::from_iter(&cases)).await?;
        let mut batch = Batch::new();
        for case in cases {
            if let Some(position) = results.iter().position(|it| it.id == case.id) {
                batch.insert(case.id.clone(), (case, results.swap_remove(position)));
            }
        }
        Ok(batch)
    }
}

/// Whether a feature is the path of a promise.
fn has_row(feature: Feature) -> bool {
    let mut paths = super::Promise::all().iter().filter_map(|it| it.path);
    paths.any(|path| Feature::of_path(path) == feature)
}

/// Whether histories can use a feature. The path of a promise is tried whenever it is offered.
pub fn works(feature: Feature, probe: &CaseResult) -> bool {
    let (ending, why) = probe.ending();
    // A time to live can be set, even if the service takes its time to delete items.
    if why.kind == ReasonKind::TimerNotAwaited {
        return true;
    }
    if has_row(feature) {
        return ending != Verdict::Unsupported;
    }
    let mut findings = probe.failure.iter().flat_map(Findings::counted);
    let is_broken = findings.any(|it| it.is_wrong_rejection() || feature.is_broken_by(it));
    matches!(ending, Verdict::Pass | Verdict::Fail) && !is_broken
}

/// Removes the features that need one which is not there. The path of a promise needs no other path.
fn drop_unfounded(features: &mut BTreeSet<Feature>) {
    let has_continuous_backups = OF_CONTINUOUS_BACKUPS.iter().any(|it| features.contains(it));
    // This order has each feature after those that it needs.
    for feature in Feature::on_real_clock().filter(|it| !has_row(*it)) {
        let is_met = |need: &Feature| match need {
            Feature::PointInTime => has_continuous_backups,
            _ => features.contains(need),
        };
        if !feature.needs().iter().all(is_met) {
            features.remove(&feature);
        }
    }
}
