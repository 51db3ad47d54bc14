//! Finds out which features the programs of the [state machine](lookback_machine) may use on a real clock, where
//! waiting is expensive. `search::recovery` calls this before it schedules programs. The clock is *real* if Lookback
//! cannot advance it.
//!
//! Each feature has a *probe*, a short program that uses it. All probes run concurrently with a timeout of a few
//! seconds, because a service rejects an unsupported feature immediately. A failure under so short a timeout proves no
//! defect, so the schedule reruns the failed probes along with its first programs.
//!
//! Some features are *paths*, ways to recover items such as backups or exports. The feature `NoLag` means that a table
//! can be restored to the present, whereas DynamoDB's latest restorable time lags by minutes. `RecentRestores` means
//! that a restore to a time after the latest restorable one is accepted. Either saves programs from waiting for that
//! time to catch up.

use std::collections::BTreeMap;

use lookback_generator::wait_s_min;
use lookback_machine::{Feature, QUICK_PROBE_S};
use lookback_runner::run::Verdict;

use super::recovery::Search;
use crate::generate::Planned;
use crate::generate::schedule::Schedule;
use crate::run::recovery::{Abort, Execution};
use crate::settings::Support;

const KMS_IS_BILLED: &str = "AWS bills the use of KMS keys";
/// The features that a run on AWS neither probes nor uses, each with the reason.
const BILLED: [(Feature, &str); 5] = [
    (Feature::CapacityChanges, "AWS bills provisioned capacity by the hour"),
    (Feature::DeletionProtection, KMS_IS_BILLED),
    (Feature::RestoreOptions, KMS_IS_BILLED),
    (Feature::ExportOptions, KMS_IS_BILLED),
    (Feature::ImportOptions, KMS_IS_BILLED),
];

/// What is known about the features of a service.
#[derive(Default)]
struct Features {
    support: BTreeMap<Feature, Support>,
    /// For the report: why each feature is left out. A feature has no entry if it is left out only because it needs a
    /// missing one.
    reasons: BTreeMap<Feature, String>,
}

impl Features {
    /// Whether the service has the feature, even if it is defective.
    fn is_offered(&self, feature: Feature) -> bool {
        matches!(self.support.get(&feature), Some(Support::Works | Support::Broken))
    }

    /// Records what a probe has shown. The features that this one needs, such as exports for incremental exports, must
    /// be noted first.
    fn note_probe(&mut self, feature: Feature, probe: &Execution) {
        let has_prerequisites = feature.needs().iter().all(|it| self.is_offered(*it));
        if !has_prerequisites {
            self.support.insert(feature, Support::Missing);
            return;
        }
        self.support.insert(feature, quick_support(probe, feature));
        if let Some(why) = probe.why_unsupported() {
            self.reasons.insert(feature, why);
        }
    }

    /// Whether the latest restorable time is taken to lag, which it is unless the probe of `NoLag` has shown otherwise.
    fn lags(&self) -> bool {
        self.support.get(&Feature::NoLag) != Some(&Support::Works)
    }

    /// What to tell the user, if a feature needs longer waits than `wait_s_max` allows.
    fn advice_on_time(&self, feature: Feature, wait_s_max: u64) -> Option<String> {
        // Without a lag, programs need not wait until a time becomes restorable.
        let helpful_feature = if self.lags() { None } else { Some(Feature::NoLag) };
        let wait_s = wait_s_min(feature, helpful_feature);
        if wait_s <= wait_s_max {
            return None;
        }
        Some(format!("needs a clock that Lookback can advance, or --max-wait {wait_s}"))
    }

    /// A service may lack `RecentRestores` and `NoLag` and still be correct: programs then wait until their time is
    /// restorable, and test the same. So this drops the reasons that the two probes gave, and reports the lag only if
    /// programs cannot wait for it to pass.
    fn report_lag_only_if_too_long(&mut self, wait_s_max: u64) {
        self.reasons.remove(&Feature::RecentRestores);
        // There is no reason if the probe has not ended as unsupported, or if a feature that it needs is missing.
        let has_probe_shown_lag = self.reasons.remove(&Feature::NoLag).is_some() && self.lags();
        if has_probe_shown_lag && let Some(advice) = self.advice_on_time(Feature::NoLag, wait_s_max) {
            self.reasons.insert(Feature::NoLag, format!("the latest restorable time lags; {advice}"));
        }
    }

    /// Leaves out the offered features for which a program would have to wait longer than `wait_s_max`. Only a path is
    /// reported.
    fn leave_out_slow_features(&mut self, wait_s_max: u64) {
        // An incremental export has to wait for its period to pass. `OpenPeriods` are incremental exports without an
        // ExportToTime.
        for feature in [Feature::IncrementalExports, Feature::OpenPeriods] {
            if self.is_offered(feature)
                && let Some(advice) = self.advice_on_time(feature, wait_s_max)
            {
                self.support.insert(feature, Support::Missing);
                if feature.is_path() {
                    self.reasons.insert(feature, advice);
                }
            }
        }
    }
}

impl<'a> Search<'a> {
    /// Runs the probes, and schedules programs with the features that are offered.
    pub(super) async fn schedule_on_real_clock(&mut self) -> Result<Schedule<'a>, Abort> {
        let explorer = self.explorer;
        let settings = &explorer.settings;
        let mut features = self.run_quick_probes().await?;
        // Once several polls have timed out, the runner assumes that this service never finishes its work, and gives
        // later polls no extra time. The probes had too short a timeout to show that, so reset the count.
        settings.shared.forget_stuck_polls();
        features.report_lag_only_if_too_long(settings.wait_s_max);
        features.leave_out_slow_features(settings.wait_s_max);

        // `endings` knows which probes have ended as unsupported, and why. A path is *open* if none of them shows that
        // the service lacks it, so that the run still has to judge it.
        let mut open_paths = self.endings.open_paths();
        // `endings` does not know about `--max-wait`, which may rule out incremental exports whatever their probe has
        // shown.
        let lacks_time_for_increments =
            features.advice_on_time(Feature::IncrementalExports, settings.wait_s_max).is_some();
        if lacks_time_for_increments {
            open_paths.remove(&Feature::IncrementalExports);
        }
        let schedule = Schedule::on_real_clock(settings, features.support, open_paths);
        // If the service offers no recovery at all, report only the missing paths and not every feature that depends on
        // them.
        let has_recovery = schedule.queue.has_recovery();
        for (feature, why) in features.reasons {
            if has_recovery || feature.is_path() {
                self.summary.left_out.insert(feature.name().to_owned(), why);
            }
        }
        Ok(schedule)
    }

    /// Runs all probes at once, and returns what they show. The probes that pass, and those of unsupported features,
    /// are also added to the run's summary. The others are not, because their timeout was too short to prove a defect.
    async fn run_quick_probes(&mut self) -> Result<Features, Abort> {
        let explorer = self.explorer;
        let settings = &explorer.settings;
        let mut features = Features::default();
        if settings.is_billed {
            for (feature, why) in BILLED {
                features.support.insert(feature, Support::Missing);
                features.reasons.insert(feature, why.to_owned());
            }
        }
        let batch = Feature::on_real_clock()
            .filter(|feature| !features.support.contains_key(feature))
            .map(|feature| Planned::probe(feature, move || feature.quick_probe()))
            .collect();
        let wait_s_max = QUICK_PROBE_S.min(settings.wait_s_max);
        let no_deadline = None;
        let probes = explorer.run_batch(batch, wait_s_max, no_deadline, self.builds, |_| {}).await?;

        let mut unsupported = Vec::new();
        for (position, probe) in probes.into_iter().enumerate() {
            explorer.record_progress(self.summary, &probe);
            // Every shard runs all probes. So that a passed probe is counted once, only the shard that has its position
            // records it.
            let is_of_this_shard = settings.shard.contains(position as u64);
            if probe.run.verdict == Verdict::Pass && is_of_this_shard {
                explorer.record(self.summary, &probe);
            }
            let Some(feature) = probe.probed else {
                continue;
            };
            features.note_probe(feature, &probe);
            if probe.why_unsupported().is_some() {
                self.endings.note(feature, &probe);
                unsupported.push(probe);
            }
        }
        // These probes tell the report what is not offered, but do not add to its numbers of programs and steps.
        for mut probe in unsupported {
            probe.is_uncounted = true;
            explorer.record(self.summary, &probe);
        }
        Ok(features)
    }
}

/// Whether a quick probe shows its feature to be working, broken or missing, allowing for the probe having timed out.
fn quick_support(probe: &Execution, feature: Feature) -> Support {
    // A probe that has passed or failed is read like any other. The rest is about one that has ended early, with
    // neither result.
    let Some((verdict, _reason)) = probe.inconclusive_verdict() else {
        return probe.support(feature);
    };
    let has_tried_feature = match feature {
        // These features are only observed in the probe's last steps, so an unfinished probe has not shown them.
        Feature::SystemIndexes | Feature::NoLag => false,
        // A service may legally reject this restore, so the feature counts only if the probe got past that request.
        Feature::RecentRestores => {
            // `origins` describes each step. The first one that belongs to a recovery path is the request for the
            // restore.
            let restore = probe.program.origins().position(|it| it.path.is_some());
            restore.is_some_and(|step| probe.has_passed(step))
        }
        _ => true,
    };
    if !has_tried_feature {
        return Support::Missing;
    }
    // A probe that was neither refused nor failed has run out of time: the service accepted its requests, and was still
    // working on them.
    let has_only_timed_out = verdict != Verdict::Unsupported && probe.run.failure.is_none();
    if has_only_timed_out {
        return Support::Works;
    }
    probe.support(feature)
}
