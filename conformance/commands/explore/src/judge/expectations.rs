//! Reads, applies and updates the file of `--expectations`. It lists the *causes* (classes of differences from the
//! model) that a service is known to have, so that only other causes fail a run. `cli` reads the file before the
//! search, and gets from it the [`FailingCauses`], the filter that decides which differences fail.
//!
//! The file does not change how a run works. It supplies the inputs from which the programs are generated, which are
//! the seed and the avoided features, and it says which results are no news. Those inputs hold within one
//! [release](lookback_gate::release).

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use lookback_command::CommandError;
use lookback_findings::finding::Tier;
use lookback_gate::causes::not_offered;
use lookback_gate::release;
use lookback_stored_files::expectations::FailingCauses;
use serde::{Deserialize, Serialize};

use super::exploration::Exploration;
use super::recovery::RecoverySummary;
use crate::settings::Support;

/// The format version that is written, and the newest that can be read.
const VERSION: u32 = 2;

/// The file of expected causes. Each cause is exact text, never a pattern.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExpectedCauses {
    #[serde(default)]
    version: u32,
    /// The release of Lookback that has written the file. Version 1 does not say.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    release: Option<String>,
    /// The seed of the run that this file was written from. Another seed may show further causes.
    pub seed: Option<u64>,
    /// The expected differences in random backup and restore sequences (recovery programs), with their severities.
    recovery: BTreeMap<String, Tier>,
    /// The expected differences in random sequences of item operations (item programs), with their severities.
    items: BTreeMap<String, Tier>,
    /// The backup and restore features that the service did not offer. `None` if no run has checked them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    left_out: Option<BTreeSet<String>>,
    /// The causes that only some runs show. The user lists them, and an update keeps them.
    #[serde(default)]
    intermittent: BTreeSet<String>,
    /// The features that the recovery programs have avoided.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    avoided: BTreeMap<String, Support>,
    /// For each recovery program, by its checksum, the steps that have passed.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    passed_steps: BTreeMap<String, String>,
    // Version 1 says with these four which programs its release drew. They have no effect, and an update drops them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    situations: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    every_state: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    whole_programs: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    probes: Option<bool>,
}

impl ExpectedCauses {
    /// Reads the file.
    ///
    /// # Errors
    /// The file is missing or has another format.
    pub fn read(path: &Path) -> Result<Self, CommandError> {
        let invalid = |why: String| lookback_gate::files::invalid(path, "explore", &why);
        let text = lookback_command::read(path).map_err(|error| invalid(error.to_string()))?;
        let expectations: Self = lookback_files::read(&text, VERSION).map_err(|error| invalid(error.to_string()))?;
        // Without a seed, every run would compare different programs with the expectations.
        if expectations.seed.is_none() {
            return Err(invalid("`seed` has no value".to_owned()));
        }
        Ok(expectations)
    }

    /// Whether they come from a file that another release has written.
    pub(crate) fn is_outdated(&self) -> bool {
        // A file always has a seed. Without `--expectations`, there is none.
        self.seed.is_some() && release::is_other(self.release.as_deref())
    }

    /// The features that a run of `seed` has to avoid, in order to generate the programs that the file was written
    /// from.
    pub fn avoided_features(&self, seed: u64) -> BTreeMap<String, Support> {
        if self.is_outdated() || self.seed != Some(seed) {
            return BTreeMap::new();
        }
        self.avoided.clone()
    }

    /// All expected causes. A feature that is not offered counts as one.
    fn causes(&self) -> BTreeSet<String> {
        let mut causes = self.intermittent.clone();
        causes.extend(self.recovery.keys().cloned());
        causes.extend(self.items.keys().cloned());
        for feature in self.left_out.iter().flatten() {
            causes.insert(not_offered(feature));
        }
        causes
    }

    /// A filter that fails the run on any unexpected difference of severity `tier` or higher.
    pub fn gate(&self, tier: Tier) -> FailingCauses {
        FailingCauses {
            tier,
            expected: self.causes(),
            intermittent: self.intermittent.clone(),
            passed_steps: if self.is_outdated() { BTreeMap::new() } else { self.passed_steps.clone() },
            missing_features: self.missing_features(),
            ..FailingCauses::default()
        }
    }

    /// The features that the service did not offer. `left_out` lacks those that were not even tried, for want of
    /// another.
    fn missing_features(&self) -> Option<BTreeSet<String>> {
        let mut missing = self.left_out.clone()?;
        let untried = self.avoided.iter().filter(|it| *it.1 == Support::Missing);
        missing.extend(untried.map(|(name, _)| name.clone()));
        Some(missing)
    }

    /// These expectations, updated with the differences that `run` found. If it ran only item programs or only recovery
    /// programs, the expectations of the other kind are kept.
    #[must_use]
    pub fn updated(&self, run: &Exploration) -> Self {
        let mut updated = Self {
            version: VERSION,
            seed: Some(run.items.seed),
            release: run.release.clone(),
            situations: None,
            every_state: None,
            whole_programs: None,
            probes: None,
            ..self.clone()
        };
        if self.is_outdated() || self.seed != updated.seed {
            // These describe programs that will not be generated again.
            updated.avoided.clear();
            updated.passed_steps.clear();
        }
        updated.update_recovery(&run.recovery);
        if run.items.programs > 0 {
            updated.items.clear();
            for report in &run.items.causes {
                updated.items.insert(report.cause.to_string(), report.cause.tier());
            }
        }
        for causes in [&mut updated.recovery, &mut updated.items] {
            causes.retain(|cause, _| !self.intermittent.contains(cause));
        }
        updated
    }

    /// Updates what is known of the recovery programs. A run without programs, such as one that has only replayed saved
    /// cases, adds to the causes instead of replacing them.
    fn update_recovery(&mut self, summary: &RecoverySummary) {
        if summary.programs > 0 {
            self.recovery.clear();
            self.passed_steps.clear();
            // Without a cause to spread, the steps would only lengthen the file.
            if !summary.findings.is_empty() {
                self.passed_steps.clone_from(&summary.passed_steps);
            }
        }
        // On a service without recovery, the probes count as no programs.
        if summary.programs > 0 || !summary.left_out.is_empty() {
            self.left_out = Some(summary.left_out.keys().cloned().collect());
            self.avoided.clone_from(&summary.avoided);
        }
        for finding in &summary.findings {
            for cause in finding.causes() {
                self.recovery.insert(cause.clone(), finding.tier);
            }
        }
        // A feature that is no longer offered appears among the run's findings. `left_out` now records it, so remove
        // the duplicate.
        for name in summary.left_out.keys() {
            self.recovery.remove(&not_offered(name));
        }
    }

    /// The expected causes that did not occur in `run`.
    pub fn unseen(&self, run: &Exploration) -> BTreeSet<String> {
        let before = self.causes();
        let after = self.updated(run).causes();
        &before - &after
    }

    /// The number of expected causes.
    pub fn cause_count(&self) -> usize {
        self.causes().len()
    }

    /// The text of the file.
    pub fn text(&self) -> String {
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }
}
