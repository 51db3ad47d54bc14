//! Finds out which features the programs of the [state machine](lookback_machine) may use on a real clock.

use std::collections::BTreeMap;

use lookback_cases::run::Verdict;
use lookback_machine::{Feature, QUICK_PROBE_S};

use crate::baseline::Builds;
use crate::draw::Planned;
use crate::draw::schedule::{Schedule, Support};
use crate::judge::recovery::{Endings, Summary};
use crate::run::Explorer;
use crate::run::recovery::{Abort, Execution};

const KEYS: &str = "AWS bills the use of KMS keys";
/// What a run on AWS leaves out, even from its probes, and why.
const BILLED: [(Feature, &str); 5] = [
    (
        Feature::CapacityChanges,
        "AWS bills provisioned capacity by the hour",
    ),
    (Feature::DeletionProtection, KEYS),
    (Feature::RestoreOptions, KEYS),
    (Feature::ExportOptions, KEYS),
    (Feature::ImportOptions, KEYS),
];

impl Explorer {
    /// All probes run at once, and get only seconds, because a service says at once what it does not offer. So short a time
    /// proves no defect: the schedule repeats the probes that fail, beside its first programs.
    pub(super) async fn schedule_on_real_clock(
        &self,
        summary: &mut Summary,
        endings: &mut Endings,
        builds: Option<&Builds<'_>>,
    ) -> Result<Schedule<'_>, Abort> {
        let wait_s_max = self.settings.wait_s_max;
        let billed = BILLED.into_iter().filter(|_| self.settings.is_billed);
        let mut reasons = BTreeMap::from_iter(billed.map(|(it, why)| (it, why.to_owned())));
        let mut support = BTreeMap::from_iter(reasons.keys().map(|it| (*it, Support::Missing)));
        let probes = Feature::on_real_clock()
            .filter(|it| !support.contains_key(it))
            .map(|it| Planned::of_machine(move || it.quick_script(), Some(it), 0));
        let probes = self.run_batch(
            probes.collect(),
            QUICK_PROBE_S.min(wait_s_max),
            None,
            builds,
            |_| {},
        );
        let mut unsupported = Vec::new();
        for (probe, number) in probes.await?.into_iter().zip(0..) {
            self.note_end(summary, &probe);
            if probe.run.verdict == Verdict::Pass && self.settings.shard.contains(number) {
                self.record(summary, &probe);
            }
            let Some(feature) = probe.probed else {
                continue;
            };
            let has_basis = feature
                .needs()
                .iter()
                .all(|it| support.get(it).is_some_and(|it| *it != Support::Missing));
            support.insert(
                feature,
                if has_basis {
                    quick_support(&probe, feature)
                } else {
                    Support::Missing
                },
            );
            if let (true, Some((Verdict::Unsupported, why))) =
                (has_basis, probe.inconclusive_verdict())
            {
                reasons.insert(feature, why.to_owned());
            }
            if let Some((Verdict::Unsupported, _)) = probe.inconclusive_verdict() {
                endings.note(feature, &probe);
                unsupported.push(probe);
            }
        }
        self.record_aside(summary, unsupported);
        // Without this feature, the programs wait for the time to become restorable.
        reasons.remove(&Feature::RecentRestores);
        self.settings.shared.forget_stuck_polls();
        let no_lag = Some(Feature::NoLag).filter(|it| support.get(it) == Some(&Support::Works));
        let needs_more = |it: Feature| Some(it.wait_s_min(no_lag)).filter(|it| *it > wait_s_max);
        let advice =
            |wait_s| format!("needs a clock that Lookback can advance, or --max-wait {wait_s}");
        if let (Some(_), None, Some(wait_s)) = (
            reasons.remove(&Feature::NoLag),
            no_lag,
            needs_more(Feature::NoLag),
        ) {
            reasons.insert(
                Feature::NoLag,
                format!("the latest restorable time lags; {}", advice(wait_s)),
            );
        }
        for feature in [Feature::IncrementalExports, Feature::OpenPeriods] {
            if let (Some(wait_s), Some(support)) = (needs_more(feature), support.get_mut(&feature))
                && std::mem::replace(support, Support::Missing) != Support::Missing
                && feature.is_path()
            {
                reasons.insert(feature, advice(wait_s));
            }
        }
        let open_paths = endings.open_paths();
        let open_paths =
            open_paths.filter(|it| *it != Feature::IncrementalExports || needs_more(*it).is_none());
        let schedule = Schedule::on_real_clock(
            &self.settings,
            support,
            open_paths.collect(),
            self.batch_size() > 1,
        );
        // A service without recovery lacks much else, which does not matter.
        reasons.retain(|it, _| schedule.has_recovery() || it.is_path());
        summary.left_out.extend(
            reasons
                .into_iter()
                .map(|(it, why)| (it.name().to_owned(), why)),
        );
        Ok(schedule)
    }
}

/// A service that is still at work when the time of a probe ends has accepted the feature.
fn quick_support(probe: &Execution, feature: Feature) -> Support {
    let is_shown = match feature {
        // Only the end of these probes shows their feature.
        Feature::SystemIndexes | Feature::NoLag => false,
        // A service may reject this request, so it has to have been sent.
        Feature::RecentRestores => {
            let restore = probe.program.origins().position(|it| it.path.is_some());
            restore.is_some_and(|it| probe.run.trail.has_passed(&format!("steps/{it}")))
        }
        _ => true,
    };
    match probe.inconclusive_verdict() {
        Some(_) if !is_shown => Support::Missing,
        Some((verdict, _)) if verdict != Verdict::Unsupported && probe.run.failure.is_none() => {
            Support::Works
        }
        _ => probe.support(feature),
    }
}
