//! Finds out which features the service offers, before the search runs *frozen* programs: those of the generator for `--expectations`,
//! whose output for a seed never changes. Missing features are left out of those programs. `search::recovery` calls
//! `schedule_frozen`, and gets the [`Schedule`] of the programs to run.
//!
//! Each feature has a *probe*, a short program that uses it. A *situation* is a state of a table in which a recovery is tried, and the
//! generator covers each [`Pair`] of a situation and a way to recover items.

use std::collections::BTreeSet;

use lookback_cases::finding::{RecoveryPath, Tier};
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
            // List every pair with a count of 0, so that the report can name those that no program reaches.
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

    /// Runs the probes, records their results in the summary, and returns the features that programs have to do without.
    async fn find_missing_features(&mut self) -> Result<BTreeSet<Feature>, Abort> {
        let explorer = self.explorer;
        let mut named_features = Feature::ALL.to_vec();
        if !explorer.settings.programs.has_situations {
            named_features.retain(|(feature, _name)| !feature.is_for_situations());
        }
        let features = named_features.iter().map(|(feature, _name)| *feature);
        let probes = self.run_frozen_probes(features).await?;

        let mut missing = BTreeSet::new();
        for ((feature, name), probe) in named_features.into_iter().zip(&probes) {
            // Leftovers are resources that the clean-up could not delete.
            self.summary
                .leftovers
                .extend_from_slice(&probe.run.leftovers);
            let why_unsupported = if self.has_lacked_time(probe) {
                None
            } else {
                probe.why_unsupported()
            };
            // If the feature is a way to recover items, keep how its probe ended, so that the report can say why it was not judged.
            if why_unsupported.is_some()
                && let Some(path_feature) = path_feature_named(name)
            {
                self.endings.note(path_feature, probe);
            }
            if needs_any(feature, &missing) {
                // This feature depends on one that is missing. Programs do without both, but the report names only the other.
                missing.insert(feature);
            } else if let Some(why) = why_unsupported {
                missing.insert(feature);
                self.report_left_out(name, why);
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
        let no_deadline = None;
        let batches = probes.chunks(explorer.batch_size()).map(|batch| {
            explorer.run_batch(
                batch.to_vec(),
                PROBE_WAIT_S_MAX,
                no_deadline,
                self.builds,
                |_| {},
            )
        });
        let results = futures::future::try_join_all(batches).await?;
        Ok(results.into_iter().flatten().collect())
    }

    /// Whether a probe may have ended as "unsupported" only because of `PROBE_WAIT_S_MAX`. That is so if it waits in real time, and
    /// `--max-wait` allows ordinary programs to wait that long. The feature must not be treated as missing then.
    fn has_lacked_time(&self, probe: &Execution) -> bool {
        let waits_s = probe.case.waits_s() as u64;
        let waits_in_real_time = waits_s > 0 && !self.explorer.has_movable_clock;
        waits_in_real_time && waits_s <= self.explorer.settings.wait_s_max
    }

    /// Records in the summary that the service lacks a feature. That is a finding too if the expectations say that it was offered.
    fn report_left_out(&mut self, feature_name: &str, why: &str) {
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

/// Whether a feature depends on one of `others`. It does if its probe changes when they are removed from it.
fn needs_any(feature: Feature, others: &BTreeSet<Feature>) -> bool {
    feature.probe().without(|it| others.contains(&it)) != feature.probe()
}

/// Translates the name of a feature of the frozen generator to the `Feature` type of the other generator, the state machine, which the
/// summary uses. `None` unless the feature is a *path*: a way to recover items, such as backups.
fn path_feature_named(name: &str) -> Option<lookback_machine::Feature> {
    let features = RecoveryPath::ALL.map(lookback_machine::Feature::of_path);
    features.into_iter().find(|it| it.name() == name)
}
