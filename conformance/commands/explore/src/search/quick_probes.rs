//! Finds out which features the programs of the [state machine](lookback_machine) may use on a real clock.
//!
//! All probes run at once, and get only seconds, because a service says at once what it does not offer. So short a time proves
//! no defect: the schedule repeats the probes that fail, beside its first programs.

use std::collections::BTreeMap;

use lookback_cases::run::Verdict;
use lookback_machine::{Feature, QUICK_PROBE_S};

use super::recovery::Search;
use crate::draw::Planned;
use crate::draw::queue::{Queue, Support};
use crate::draw::schedule::Schedule;
use crate::run::recovery::{Abort, Execution};

const KMS_IS_BILLED: &str = "AWS bills the use of KMS keys";
/// What a run on AWS leaves out, even from its probes, and why.
const BILLED: [(Feature, &str); 5] = [
    (
        Feature::CapacityChanges,
        "AWS bills provisioned capacity by the hour",
    ),
    (Feature::DeletionProtection, KMS_IS_BILLED),
    (Feature::RestoreOptions, KMS_IS_BILLED),
    (Feature::ExportOptions, KMS_IS_BILLED),
    (Feature::ImportOptions, KMS_IS_BILLED),
];

/// What is known about the features of a service.
#[derive(Default)]
struct Features {
    support: BTreeMap<Feature, Support>,
    /// For the report: why a feature is left out. One that only lacks another feature has no reason of its own.
    reasons: BTreeMap<Feature, String>,
}

impl Features {
    fn is_offered(&self, feature: Feature) -> bool {
        matches!(
            self.support.get(&feature),
            Some(Support::Works | Support::Broken)
        )
    }

    fn note_probe(&mut self, feature: Feature, probe: &Execution) {
        if !feature.needs().iter().all(|it| self.is_offered(*it)) {
            self.support.insert(feature, Support::Missing);
            return;
        }
        self.support.insert(feature, quick_support(probe, feature));
        if let Some(why) = probe.why_unsupported() {
            self.reasons.insert(feature, why.to_owned());
        }
    }

    fn has_no_lag(&self) -> bool {
        self.support.get(&Feature::NoLag) == Some(&Support::Works)
    }

    /// What to tell the user, if a feature needs longer waits than `wait_s_max` allows.
    fn advice_on_time(&self, feature: Feature, wait_s_max: u64) -> Option<String> {
        let wait_s = feature.wait_s_min(self.has_no_lag().then_some(Feature::NoLag));
        (wait_s > wait_s_max)
            .then(|| format!("needs a clock that Lookback can advance, or --max-wait {wait_s}"))
    }

    /// Leaves out the features for which a program cannot wait long enough.
    fn limit_to(&mut self, wait_s_max: u64) {
        // Without this feature, the programs wait for a time to become restorable, so nothing is left out.
        self.reasons.remove(&Feature::RecentRestores);
        // A lag matters only if the programs cannot wait for it.
        let has_reason_for_lag = self.reasons.remove(&Feature::NoLag).is_some();
        if has_reason_for_lag
            && !self.has_no_lag()
            && let Some(advice) = self.advice_on_time(Feature::NoLag, wait_s_max)
        {
            self.reasons.insert(
                Feature::NoLag,
                format!("the latest restorable time lags; {advice}"),
            );
        }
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
    pub(super) async fn schedule_on_real_clock(&mut self) -> Result<Schedule<'a>, Abort> {
        let explorer = self.explorer;
        let settings = &explorer.settings;
        let mut features = self.run_quick_probes().await?;
        settings.shared.forget_stuck_polls();
        features.limit_to(settings.wait_s_max);

        let mut open_paths = self.endings.open_paths();
        if features
            .advice_on_time(Feature::IncrementalExports, settings.wait_s_max)
            .is_some()
        {
            open_paths.remove(&Feature::IncrementalExports);
        }
        let schedule = Schedule::on_real_clock(
            settings,
            features.support,
            open_paths,
            explorer.batch_size() > 1,
        );
        // A service without recovery lacks much else, which does not matter.
        let has_recovery = schedule.queue().is_some_and(Queue::has_recovery);
        for (feature, why) in features.reasons {
            if has_recovery || feature.is_path() {
                self.summary.left_out.insert(feature.name().to_owned(), why);
            }
        }
        Ok(schedule)
    }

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
            .map(|feature| Planned::probe(feature, move || feature.quick_script()))
            .collect();
        let wait_s_max = QUICK_PROBE_S.min(settings.wait_s_max);
        let probes = explorer
            .run_batch(batch, wait_s_max, None, self.builds, |_| {})
            .await?;

        let mut unsupported = Vec::new();
        for (number, probe) in (0..).zip(probes) {
            explorer.record_progress(self.summary, &probe);
            if probe.run.verdict == Verdict::Pass && settings.shard.contains(number) {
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
        explorer.record_uncounted(self.summary, unsupported);
        Ok(features)
    }
}

/// What a probe shows of its feature, although it may have run out of time.
fn quick_support(probe: &Execution, feature: Feature) -> Support {
    let Some((verdict, _)) = probe.inconclusive_verdict() else {
        return probe.support(feature);
    };
    let has_tried_feature = match feature {
        // Only the end of these probes shows their feature.
        Feature::SystemIndexes | Feature::NoLag => false,
        // A service may reject this restore, so it has to have been sent.
        Feature::RecentRestores => {
            let restore = probe.program.origins().position(|it| it.path.is_some());
            restore.is_some_and(|step| probe.has_passed(step))
        }
        _ => true,
    };
    if !has_tried_feature {
        return Support::Missing;
    }
    // A service that is still at work when the time ends has accepted the feature.
    if verdict != Verdict::Unsupported && probe.run.failure.is_none() {
        return Support::Works;
    }
    probe.support(feature)
}
