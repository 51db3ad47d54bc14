//! Determines whether a run has judged each *path* (a way to recover items, such as a backup or an export), and if not,
//! why.
//!
//! The reason comes from the *probes*, the short programs that test whether the service offers a feature. The recovery
//! search notes how each ended in [`ProbeEndings`], and finally calls [`RecoverySummary::set_path_coverage`].
//!
//! For example, if the service does not implement point-in-time recovery, exports need not be judged either, because
//! they depend on it. Such a reason is an *excuse*, and the run can still pass. If the probe of exports merely timed
//! out, that path is *missing*, and the run is inconclusive.

use std::collections::{BTreeMap, BTreeSet};

use lookback_findings::finding::RecoveryPath;
use lookback_findings::verdict::coverage::{of_crash, of_ending};
use lookback_findings::verdict::reason::Reason;
use lookback_gate::causes::not_offered;
use lookback_gate::evidence::{Coverage, EXPECTATIONS};
use lookback_machine::Feature;
use lookback_runner::run::Verdict;
use lookback_stored_files::expectations::FailingCauses;

use super::RecoverySummary;
use crate::run::recovery::{Execution, explanation};

/// The verdict and its reason for each probe that did not pass.
#[derive(Default)]
pub(crate) struct ProbeEndings {
    by_feature: BTreeMap<Feature, ProbeEnding>,
}

/// How a probe ended that did not pass.
struct ProbeEnding {
    verdict: Verdict,
    why: Reason,
    /// The coverage of its path, if a crash has ended it.
    after_crash: Option<Coverage>,
}

impl ProbeEnding {
    /// `None` if the probe has passed.
    fn of(probe: &Execution) -> Option<Self> {
        let (verdict, why) = match probe.inconclusive_verdict() {
            Some(ending) => ending,
            None if probe.run.failure.is_some() => (Verdict::Fail, explanation(&probe.run).into()),
            None => return None,
        };
        Some(Self { verdict, why, after_crash: of_crash(&probe.run) })
    }

    fn coverage(&self, path: RecoveryPath) -> Coverage {
        let after_crash = self.after_crash.clone();
        after_crash.unwrap_or_else(|| of_ending(path, self.verdict, &self.why))
    }
}

impl ProbeEndings {
    /// Takes note of a probe, in place of an earlier one of the same feature.
    pub fn note(&mut self, feature: Feature, probe: &Execution) {
        match ProbeEnding::of(probe) {
            Some(ending) => self.by_feature.insert(feature, ending),
            None => self.by_feature.remove(&feature),
        };
    }

    /// Why the path need not be judged, according to its own probe or to that of a feature which it needs, directly or
    /// not.
    fn excuse(&self, path: RecoveryPath) -> Option<Coverage> {
        let mut to_visit = vec![Feature::of_path(path)];
        while let Some(feature) = to_visit.pop() {
            to_visit.extend(feature.needs());
            let Some(ending) = self.by_feature.get(&feature) else {
                continue;
            };
            if ending.verdict != Verdict::Unsupported {
                continue;
            }
            // "Unsupported" is an excuse if, for example, `--lacks` declares it or no S3 endpoint was given. For a
            // reason that it does not recognise, `of_ending` reports the path as missing.
            let coverage = ending.coverage(path);
            if !coverage.is_missing() {
                return Some(coverage);
            }
        }
        None
    }

    /// The features of the paths that must still be judged, because no probe has shown that they can be skipped.
    pub fn open_paths(&self) -> BTreeSet<Feature> {
        RecoveryPath::ALL.into_iter().filter(|it| self.excuse(*it).is_none()).map(Feature::of_path).collect()
    }

    /// Why no program has judged a path. `narrowed_by` is the command-line option, if any, that may have excluded it.
    fn why_unjudged(&self, path: RecoveryPath, narrowed_by: Option<&str>) -> Coverage {
        if let Some(excuse) = self.excuse(path) {
            return excuse;
        }
        if let Some(ending) = self.by_feature.get(&Feature::of_path(path)) {
            return ending.coverage(path);
        }
        match narrowed_by {
            Some(option) => Coverage::left_out(option),
            None => path.subject().missing("no program has compared its items", "run again"),
        }
    }
}

impl RecoverySummary {
    /// Sets the final coverage of each path. `narrowed_by` is the command-line option, if any, that may have excluded
    /// paths.
    pub(crate) fn set_path_coverage(&mut self, endings: &ProbeEndings, narrowed_by: Option<&str>) {
        for path in RecoveryPath::ALL {
            let coverage = if self.paths.contains_key(path.display_name()) {
                Coverage::Judged
            } else {
                endings.why_unjudged(path, narrowed_by)
            };
            self.coverage.insert(path, coverage);
        }
    }

    /// Marks every path as left out by `option`. Callers set this as the default, and `set_path_coverage` overwrites it
    /// later.
    pub(crate) fn leave_out_paths(&mut self, option: &str) {
        self.coverage = RecoveryPath::ALL.map(|it| (it, Coverage::left_out(option))).into();
    }

    /// Changes a missing path to one that is left out, if the file of `--expectations` lists it as not offered. It then
    /// no longer keeps the run from passing.
    pub(crate) fn accept_known_gaps(&mut self, gate: &FailingCauses) {
        for (path, coverage) in &mut self.coverage {
            let cause = not_offered(Feature::of_path(*path).name());
            if coverage.is_missing() && gate.expects(&cause) {
                *coverage = Coverage::left_out(EXPECTATIONS);
            }
        }
    }
}
