//! Decides which generated programs try to break the promises.
//!
//! First, *probes* (short programs) find the features that work. Then *histories* (random programs of writes and
//! recoveries) use those features on the *open* recovery paths, whose promises are still unbroken. A history may stop
//! where it finds [damage] on one path, so it is generated again without that path. On a real clock, histories do not
//! wait for a late SYSTEM backup: they begin without such backups, and run again with them if the backup appears.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::pin::pin;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::future::{join, maybe_done, select};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use lookback_case_format::case::Case;
use lookback_findings::finding::{Findings, RecoveryPath};
use lookback_findings::sync::lock;
use lookback_findings::verdict::reason::ReasonKind;
use lookback_generator::{OrdinaryPlan, RateKind};
use lookback_machine::Feature;
use lookback_runner::run::{CaseResult, TargetLost, Verdict};
use tokio::time::timeout;

use super::damage;
use super::generated::{self, Generated};
use super::rates::RatePlan;

/// The paths that a service has only with point-in-time recovery.
const OF_CONTINUOUS_BACKUPS: [Feature; 3] = [Feature::PointInTime, Feature::SystemBackups, Feature::Exports];

/// Features that DynamoDB or a run on it lacks, or that AWS bills by the hour or through KMS. DynamoDB has all other
/// features, so no probe runs on AWS.
const NOT_ON_AWS: [Feature; 9] = [
    Feature::NoLag,
    // Nobody knows whether DynamoDB has this one.
    Feature::SystemIndexes,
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

/// On a real clock, the series of restores and exports run last, and their wait limit is divided by this number.
const JOBS_SHARE_OF_WAITS: i64 = 4;

/// How long the histories on a real clock wait for the probes of SYSTEM backups. After that they begin without those
/// backups, and run once more with them if the probes pass.
const LATE_PROBES_WAIT: Duration = Duration::from_secs(10);

pub struct Search {
    seed: u64,
    /// The limit on the waits of a history. `None` on a movable clock.
    wait_s_max: Option<i64>,
    is_on_aws: bool,
    /// How many histories exist at a time. `None` if all are generated before the first one runs, and are kept whole.
    histories_at_once: Option<usize>,
    /// The programs that have begun, by their ids.
    generated: Mutex<BTreeMap<String, Case>>,
    /// How many programs have been planned since [`Self::take_planned_count`].
    planned_count: AtomicUsize,
}

/// The programs that have run together, by their ids.
type Batch = BTreeMap<String, (Case, CaseResult)>;

impl Search {
    pub fn new(seed: u64, wait_s_max: Option<i64>) -> Self {
        Self {
            seed,
            wait_s_max,
            is_on_aws: false,
            histories_at_once: None,
            generated: Mutex::default(),
            planned_count: AtomicUsize::new(0),
        }
    }

    /// Saves memory: generates each history only when one of `jobs` places is free, and
    /// [drops the items](Case::drop_items) of those that pass. That has no effect on a real clock, where all histories
    /// have to wait at the same time.
    pub fn generating_lazily(self, jobs: usize) -> Self {
        Self { histories_at_once: (!self.has_real_clock()).then_some(jobs), ..self }
    }

    /// How many further programs will run, for a progress display.
    pub fn take_planned_count(&self) -> usize {
        self.planned_count.swap(0, Ordering::Relaxed)
    }

    pub fn on_aws(seed: u64, wait_s_max: i64) -> Self {
        Self { is_on_aws: true, ..Self::new(seed, Some(wait_s_max)) }
    }

    pub fn has_real_clock(&self) -> bool {
        self.wait_s_max.is_some()
    }

    /// The cases of the programs that have begun.
    pub fn into_cases(self) -> Vec<Case> {
        let generated = self.generated.into_inner().unwrap_or_default();
        generated.into_values().collect()
    }

    /// Runs probes, and then histories on the `open_paths`. `run` runs a batch of cases concurrently.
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
        let (late, early): (Vec<Feature>, _) = features.iter().partition(|it| self.may_be_late(**it));
        let mut early_probes = pin!(maybe_done(self.run_probes(&early, &run)));
        let mut late_probes = pin!(maybe_done(self.run_probes(&late, &run)));
        let both = join(early_probes.as_mut(), late_probes.as_mut());
        if timeout(LATE_PROBES_WAIT, both).await.is_err() {
            // Keep polling the late probes until the early probes have finished.
            select(early_probes.as_mut(), late_probes.as_mut()).await;
            early_probes.as_mut().await;
        }
        let mut probed = early_probes.take_output().transpose()?.unwrap_or_default();
        if let Some(more) = late_probes.as_mut().take_output() {
            probed.extend(more?);
            self.drop_broken(&mut features, &probed);
            let histories = self.run_histories(open_paths, features, &run).await?;
            return Ok(results_of(probed).chain(histories).collect());
        }

        self.drop_broken(&mut features, &probed);
        let without_late = BTreeSet::from_iter(features.iter().copied().filter(|it| !late.contains(it)));
        let with_late = async {
            late_probes.as_mut().await;
            let output = late_probes.as_mut().take_output();
            let probed = output.transpose()?.unwrap_or_default();
            self.drop_broken(&mut features, &probed);
            // Each history would wait as long again for a backup that the probe has already missed.
            let probe = probed.get(&Generated::QuickProbe(Feature::SystemBackups).id());
            let is_of_use = features.contains(&Feature::SystemBackups)
                && probe.is_some_and(|(case, result)| damage::of(case, result).is_empty());
            let histories = match is_of_use {
                true => self.run_histories(open_paths, features, &run).await?,
                false => Vec::new(),
            };
            Ok(results_of(probed).chain(histories))
        };
        let (histories, more) = tokio::try_join!(self.run_histories(open_paths, without_late, &run), with_late)?;
        Ok(results_of(probed).chain(histories).chain(more).collect())
    }

    /// Whether its probe may wait a minute of real time, for a SYSTEM backup that does not come.
    fn may_be_late(&self, feature: Feature) -> bool {
        self.has_real_clock() && matches!(feature, Feature::SystemBackups | Feature::SystemIndexes)
    }

    async fn run_probes(
        &self,
        features: &[Feature],
        run: &impl AsyncFn(&[&Case]) -> Result<Vec<CaseResult>, TargetLost>,
    ) -> Result<Batch, TargetLost> {
        let probes = Vec::from_iter(features.iter().filter_map(|it| self.probe(*it)));
        self.run_batch(&probes, run).await
    }

    /// Removes the features whose probes are in this batch, and show that histories cannot use them.
    fn drop_broken(&self, features: &mut BTreeSet<Feature>, probed: &Batch) {
        features.retain(|feature| {
            let result = self.probe(*feature).and_then(|it| probed.get(&it.id()));
            result.is_none_or(|(_, result)| works(*feature, result))
        });
    }

    async fn run_histories(
        &self,
        open_paths: &BTreeSet<RecoveryPath>,
        mut features: BTreeSet<Feature>,
        run: &impl AsyncFn(&[&Case]) -> Result<Vec<CaseResult>, TargetLost>,
    ) -> Result<Vec<CaseResult>, TargetLost> {
        let mut results = Vec::new();
        let mut numbers = Vec::from_iter(self.numbers());
        loop {
            drop_unmet_features(&mut features);
            let is_left = |path: &RecoveryPath| features.contains(&Feature::of_path(*path));
            if numbers.is_empty() || !open_paths.iter().any(is_left) {
                return Ok(results);
            }
            let histories = Vec::from_iter(numbers.iter().map(|it| self.history(*it, &features)));
            let batch = match self.histories_at_once {
                Some(count) => self.run_lazily(&histories, count, run).await?,
                None => self.run_batch(&histories, run).await?,
            };
            let damaged = |number: &u64| {
                let ended = batch.get(&self.history(*number, &features).id());
                ended.map_or_else(Vec::new, |(case, result)| damage::of(case, result))
            };
            let lost_features =
                BTreeSet::from_iter((numbers.iter().flat_map(damaged)).map(|(path, _)| Feature::of_path(path)));
            // On a real clock there is no time to run the histories again.
            let can_avoid_damage = !self.has_real_clock() && !features.is_disjoint(&lost_features);
            numbers.retain(|number| can_avoid_damage && !damaged(number).is_empty());
            features.retain(|it| !lost_features.contains(it));
            results.extend(results_of(batch));
        }
    }

    /// Runs the rate programs of these kinds concurrently.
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
        Ok(results_of(batch).collect())
    }

    /// What runs on AWS if every promise is tried: the patterns of rates, and the histories.
    pub fn batches_on_aws(&self) -> [Vec<Case>; 2] {
        let paths = super::Promise::all().iter().filter_map(|it| it.path);
        let features = self.useful_features(&paths.collect());
        let histories = self.numbers().map(|it| self.history(it, &features));
        let patterns = vec![self.rates(RateKind::Patterns, &[Feature::Backups].into())];
        [patterns, histories.collect()].map(|batch| batch.iter().filter_map(Generated::case).collect())
    }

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
        features.retain(|it| !is_promised(*it) || open.contains(it));
        features.retain(|it| !self.is_on_aws || !NOT_ON_AWS.contains(it));
        // The shortest period of an incremental export is too long to wait for on a real clock.
        features.retain(|it| !self.has_real_clock() || *it != Feature::IncrementalExports);
        drop_unmet_features(&mut features);
        features
    }

    fn probe(&self, feature: Feature) -> Option<Generated> {
        match self.has_real_clock() {
            _ if self.is_on_aws => None,
            true => Some(Generated::QuickProbe(feature)),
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
        self.planned_count.fetch_add(cases.len(), Ordering::Relaxed);
        self.run_cases(cases, run).await
    }

    /// Like [`Self::run_batch`], with at most `count` whole programs in memory, apart from those that do not pass.
    async fn run_lazily(
        &self,
        programs: &[Generated],
        count: usize,
        run: &impl AsyncFn(&[&Case]) -> Result<Vec<CaseResult>, TargetLost>,
    ) -> Result<Batch, TargetLost> {
        self.planned_count.fetch_add(programs.len(), Ordering::Relaxed);
        let run_one = async |program: &Generated| {
            let mut batch = self.run_cases(Vec::from_iter(program.case()), run).await?;
            for (id, (case, _)) in batch.iter_mut().filter(|(_, (_, result))| result.verdict == Verdict::Pass) {
                let mut generated = lock(&self.generated);
                // The case is changed in place only if no clone shares its program.
                generated.remove(id);
                case.drop_items();
                generated.insert(id.clone(), case.clone());
            }
            Ok(batch)
        };
        stream::iter(programs).map(|it| Box::pin(run_one(it))).buffer_unordered(count).try_concat().await
    }

    async fn run_cases(
        &self,
        cases: Vec<Case>,
        run: &impl AsyncFn(&[&Case]) -> Result<Vec<CaseResult>, TargetLost>,
    ) -> Result<Batch, TargetLost> {
        if cases.is_empty() {
            return Ok(Batch::new());
        }
        lock(&self.generated).extend(cases.iter().map(|case| (case.id.clone(), case.clone())));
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

fn results_of(batch: Batch) -> impl Iterator<Item = CaseResult> {
    batch.into_values().map(|(_, result)| result)
}

/// Whether a feature is the recovery path of a promise.
fn is_promised(feature: Feature) -> bool {
    let mut paths = super::Promise::all().iter().filter_map(|it| it.path);
    paths.any(|path| Feature::of_path(path) == feature)
}

/// Whether histories can use a feature. A promise's recovery path is used whenever it is offered, even if faulty.
pub fn works(feature: Feature, probe: &CaseResult) -> bool {
    let (ending, why) = probe.ending();
    // A time to live can be set, even if the service takes its time to delete items.
    if why.kind == ReasonKind::TimerNotAwaited {
        return true;
    }
    if is_promised(feature) {
        return ending != Verdict::Unsupported;
    }
    let mut findings = probe.failure.iter().flat_map(Findings::counted);
    let is_broken = findings.any(|it| it.is_wrong_rejection() || feature.is_broken_by(it));
    matches!(ending, Verdict::Pass | Verdict::Fail) && !is_broken
}

/// Removes each feature that depends on a missing feature. The recovery path of a promise is never removed.
fn drop_unmet_features(features: &mut BTreeSet<Feature>) {
    let has_continuous_backups = OF_CONTINUOUS_BACKUPS.iter().any(|it| features.contains(it));
    // This order has each feature after those that it needs.
    for feature in Feature::on_real_clock().filter(|it| !is_promised(*it)) {
        let is_met = |need: &Feature| match need {
            Feature::PointInTime => has_continuous_backups,
            _ => features.contains(need),
        };
        if !feature.needs().iter().all(is_met) {
            features.remove(&feature);
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::{Instant, sleep};

    use super::*;

    /// For each batch of histories, the second at which it began, and whether it uses SYSTEM backups.
    async fn batches(probes_s: u64, system_probe_s: u64, verdict: Verdict) -> Vec<(u64, bool)> {
        let started = Instant::now();
        let batches = Mutex::new(Vec::new());
        let system_probe = Generated::QuickProbe(Feature::SystemBackups).id();
        let run = async |cases: &[&Case]| {
            let mut ending = Verdict::Pass;
            if let Some(Generated::History(plan)) = Generated::of_id(&cases[0].id) {
                let uses_them = plan.features.contains(&Feature::SystemBackups);
                batches.lock().unwrap().push((started.elapsed().as_secs(), uses_them));
            } else if cases.iter().any(|it| it.id == system_probe) {
                sleep(Duration::from_secs(system_probe_s)).await;
                ending = verdict;
            } else {
                sleep(Duration::from_secs(probes_s)).await;
            }
            Ok(Vec::from_iter(cases.iter().map(|it| CaseResult::new(&it.id, ending, None))))
        };
        let paths = [RecoveryPath::Backup, RecoveryPath::SystemBackup].into();
        Search::new(0, Some(125)).run(&paths, run).await.unwrap();
        batches.into_inner().unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn histories_do_not_wait_for_a_late_system_backup() {
        assert_eq!(batches(3, 5, Verdict::Pass).await, [(5, true)]);
        assert_eq!(batches(3, 40, Verdict::Pass).await, [(10, false), (40, true)]);
        assert_eq!(batches(3, 60, Verdict::Unsupported).await, [(10, false)]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_service_that_is_slow_in_all_probes_gets_each_history_once() {
        assert_eq!(batches(30, 20, Verdict::Pass).await, [(30, true)]);
    }
}
