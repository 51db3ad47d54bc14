//! Probes which features the service offers, before the search runs frozen programs. Missing features are left out of those programs.
//!
//! - A *probe* is a short program that tests whether the service offers one feature.
//! - A *frozen* program comes from the generator for `--expectations`, whose output for a seed never changes.
//! - A *path* is a way to recover items, such as a backup, a point-in-time restore or an export.

use std::collections::BTreeSet;

use lookback_cases::finding::RecoveryPath;
use lookback_cases::tier::Tier;
use lookback_traffic::recovery::Feature;
use lookback_traffic::recovery::situation::Pair;

use super::recovery::Search;
use crate::draw::Planned;
use crate::draw::schedule::Schedule;
use crate::judge::recovery::Finding;
use crate::run::recovery::{Abort, Execution};

/// The longest that a probe may wait in real time. It is short, because a service reports a missing feature at once.
const PROBE_WAIT_S_MAX: u64 = 2;
/// A service that lacks all of these features offers no recovery, so no recovery programs run.
const BASIC_FEATURES: [Feature; 3] = [
    Feature::Backups,
    Feature::PointInTimeRecovery,
    Feature::Imports,
];

impl<'a> Search<'a> {
    /// Runs the probes, and schedules programs with the features that are offered. `None` if the service offers no recovery.
    pub(super) async fn schedule_frozen(&mut self) -> Result<Option<Schedule<'a>>, Abort> {
        let explorer = self.explorer;
        let missing = self.find_missing_features().await?;
        if BASIC_FEATURES.iter().all(|it| missing.contains(it)) {
            return Ok(None);
        }
        if explorer.settings.programs.has_situations {
            self.summary.situations = Pair::all()
                .map(|pair| (pair.name().to_owned(), 0))
                .collect();
        }
        Ok(Some(Schedule::frozen(
            &explorer.settings,
            explorer.has_movable_clock,
            missing,
        )))
    }

    async fn find_missing_features(&mut self) -> Result<BTreeSet<Feature>, Abort> {
        let explorer = self.explorer;
        let has_situations = explorer.settings.programs.has_situations;
        let mut features = Feature::ALL.to_vec();
        features.retain(|(feature, _)| has_situations || !feature.is_for_situations());
        let probes = self
            .run_frozen_probes(features.iter().map(|(feature, _)| *feature))
            .await?;

        let mut missing = BTreeSet::new();
        for ((feature, name), probe) in features.into_iter().zip(&probes) {
            self.summary
                .leftovers
                .extend_from_slice(&probe.run.leftovers);
            let why_unsupported = probe
                .why_unsupported()
                .filter(|_| !self.has_lacked_time(probe));
            if why_unsupported.is_some()
                && let Some(path_feature) = path_feature_named(name)
            {
                self.endings.note(path_feature, probe);
            }
            // If removing the missing features changes the probe, it depends on one of them. Only that one is reported as left out.
            let needs_missing_feature =
                feature.probe().without(|it| missing.contains(&it)) != feature.probe();
            if needs_missing_feature {
                missing.insert(feature);
            } else if let Some(why) = why_unsupported {
                missing.insert(feature);
                self.leave_out(name, why);
            }
        }
        if !explorer.settings.gate.omits_probes {
            self.summary.has_probes = true;
            explorer.record_uncounted(self.summary, probes);
        }
        Ok(missing)
    }

    /// Runs the probe of each feature, and returns the results in the same order.
    async fn run_frozen_probes(
        &self,
        features: impl Iterator<Item = Feature>,
    ) -> Result<Vec<Execution>, Abort> {
        let explorer = self.explorer;
        let probes: Vec<Planned> = features.map(|feature| feature.probe().into()).collect();
        let batches = probes.chunks(explorer.batch_size()).map(|batch| {
            explorer.run_batch(batch.to_vec(), PROBE_WAIT_S_MAX, None, self.builds, |_| {})
        });
        let results = futures::future::try_join_all(batches).await?;
        Ok(results.into_iter().flatten().collect())
    }

    /// Whether a probe may have ended as "unsupported" only because of `PROBE_WAIT_S_MAX`. That is so if it waits in real time, and
    /// `--max-wait` allows ordinary programs to wait that long. The feature must not be treated as missing then.
    fn has_lacked_time(&self, probe: &Execution) -> bool {
        let waits_s = probe.case.waits_s() as u64;
        !self.explorer.has_movable_clock
            && 0 < waits_s
            && waits_s <= self.explorer.settings.wait_s_max
    }

    fn leave_out(&mut self, feature_name: &str, why: &str) {
        let gate = &self.explorer.settings.gate;
        self.summary
            .left_out
            .insert(feature_name.to_owned(), why.to_owned());
        // If the feature was offered when the expectations were recorded, its absence has the highest severity.
        if let Some(cause) = gate.withdrawn_feature_cause(feature_name) {
            self.summary
                .add(Finding::new(Tier::Data, cause, why.to_owned()), gate);
        }
    }
}

/// The state machine's feature of this name, if it stands for a recovery path.
fn path_feature_named(name: &str) -> Option<lookback_machine::Feature> {
    let features = RecoveryPath::ALL.map(lookback_machine::Feature::of_path);
    features.into_iter().find(|it| it.name() == name)
}
