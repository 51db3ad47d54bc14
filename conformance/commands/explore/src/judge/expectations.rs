//! Reads, applies and updates the file of `--expectations`. It lists the *causes* (classes of differences from the model) that a service
//! is known to have, so that only other causes fail a run. `cli` reads the file before the search, and gets from it the [`Gate`], the
//! filter that decides which differences fail.
//!
//! Lookback has gained checks over time. A flag in the file records each check that existed when the file was written, and a run leaves
//! out the others, so that upgrading Lookback produces no unexpected causes. For example, a file without `whole_programs` comes from a
//! release that stopped judging a program at its first wrong data. Runs with that file still stop there, until `--update-expectations`
//! rewrites it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use lookback_cases::finding::Tier;
use lookback_command::CommandError;
use lookback_gate::causes::not_offered;
use serde::{Deserialize, Serialize};

use super::exploration::Exploration;
use super::recovery::Summary;
pub use crate::settings::Gate;

/// The format version that is written, and the newest that can be read.
const VERSION: u32 = 1;

/// The file of expected causes. Each cause is exact text, never a pattern.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expectations {
    #[serde(default)]
    version: u32,
    /// The seed of the run that this file was written from. Another seed may show further causes.
    pub seed: Option<u64>,
    /// The expected differences in random backup and restore sequences (recovery programs), with their severities.
    recovery: BTreeMap<String, Tier>,
    /// The expected differences in random sequences of item operations (item programs), with their severities.
    items: BTreeMap<String, Tier>,
    /// The backup and restore features that the service did not offer. `None` if no run has checked them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    left_out: Option<BTreeSet<String>>,
    /// Whether the recovery programs of that run had *situations*: prepared scenarios, in each of which every way to recover items is
    /// tried.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    situations: bool,
    /// Whether they also recovered the states before and after each situation.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    every_state: bool,
    /// Whether they were also judged after their first wrong data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    whole_programs: bool,
    /// Whether the causes include what was found by *probes*, the short programs that test whether a feature is offered.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    probes: bool,
}

impl Expectations {
    /// Reads the file.
    ///
    /// # Errors
    /// The file is missing or has another format.
    pub fn read(path: &Path) -> Result<Self, CommandError> {
        let invalid = |why: String| lookback_gate::files::invalid(path, "explore", &why);
        let text = lookback_command::read(path).map_err(|error| invalid(error.to_string()))?;
        let expectations: Self =
            lookback_files::read(&text, VERSION).map_err(|error| invalid(error.to_string()))?;
        // Without a seed, every run would compare different programs with the expectations.
        if expectations.seed.is_none() {
            return Err(invalid("`seed` has no value".to_owned()));
        }
        Ok(expectations)
    }

    /// Whether the file was written from recovery programs without situations, with which its seed may show further causes.
    pub fn predates_situations(&self) -> bool {
        self.is_from_file() && !self.situations
    }

    /// Like [`Self::predates_situations`], for the states before and after each situation.
    pub fn predates_every_state(&self) -> bool {
        self.is_from_file() && !self.every_state
    }

    /// Like [`Self::predates_situations`], for the steps after a program's first wrong data.
    pub fn predates_whole_programs(&self) -> bool {
        self.is_from_file() && !self.whole_programs
    }

    /// All expected causes. A feature that is not offered counts as one.
    fn causes(&self) -> BTreeSet<String> {
        let mut causes = BTreeSet::new();
        causes.extend(self.recovery.keys().cloned());
        causes.extend(self.items.keys().cloned());
        for feature in self.left_out.iter().flatten() {
            causes.insert(not_offered(feature));
        }
        causes
    }

    /// Whether the expectations were read from a file, which always has a seed. Without `--expectations`, they are the default.
    fn is_from_file(&self) -> bool {
        self.seed.is_some()
    }

    /// A filter that fails the run on any unexpected difference of severity `tier` or higher.
    pub fn gate(&self, tier: Tier) -> Gate {
        Gate {
            needs_evidence: false,
            tier,
            expected: self.causes(),
            has_recorded_features: self.left_out.is_some(),
            judges_whole_programs: self.whole_programs,
            // The releases that wrote such files ended a program once the table that clients write to had returned wrong items.
            ends_at_live_read: self.predates_whole_programs(),
            omits_probes: self.omits_probes(),
        }
    }

    /// Whether a run ignores the failures of probes. An old file does not list them, so they would look new. They still count if the file
    /// expects no recovery cause at all, since it then says that recovery works.
    fn omits_probes(&self) -> bool {
        let predates_probes = !self.probes;
        let expects_recovery_causes = !self.recovery.is_empty();
        predates_probes && expects_recovery_causes
    }

    /// These expectations, updated with the differences that `run` found. If it ran only item programs or only recovery
    /// programs, the expectations of the other kind are kept.
    #[must_use]
    pub fn updated(&self, run: &Exploration) -> Self {
        let mut updated = Self {
            version: VERSION,
            seed: Some(run.items.seed),
            ..self.clone()
        };
        updated.update_recovery(&run.recovery);
        if run.items.programs > 0 {
            updated.items.clear();
            for report in &run.items.causes {
                updated
                    .items
                    .insert(report.cause.to_string(), report.cause.tier());
            }
        }
        updated
    }

    /// Updates the recovery causes, the features that are not offered, and the flags.
    ///
    /// | the run had | causes | features and flags |
    /// | --- | --- | --- |
    /// | random programs | replaced | replaced |
    /// | none, but probes found features missing, as on a service without recovery | added | replaced, except `whole_programs` |
    /// | neither, as when it only replayed saved cases | added | kept |
    fn update_recovery(&mut self, summary: &Summary) {
        if summary.programs > 0 {
            self.recovery.clear();
            self.whole_programs = summary.whole_programs;
            // The programs have run without situations only for the sake of an old file.
            let has_situations = !summary.situations.is_empty();
            self.update_features_and_flags(summary, has_situations);
        } else if !summary.left_out.is_empty() {
            // No program has run, so there are no results without situations to stay compatible with.
            let has_situations = true;
            self.update_features_and_flags(summary, has_situations);
        }
        for finding in &summary.findings {
            self.recovery.insert(finding.cause.clone(), finding.tier);
        }
        // A feature that is no longer offered appears among the run's findings. `left_out` now records it, so remove the duplicate.
        for name in summary.left_out.keys() {
            self.recovery.remove(&not_offered(name));
        }
    }

    fn update_features_and_flags(&mut self, summary: &Summary, has_situations: bool) {
        self.left_out = Some(summary.left_out.keys().cloned().collect());
        self.situations = has_situations;
        // The summary has no flag for this. `--update-expectations` turns on both together (`cli/setup.rs`).
        self.every_state = has_situations;
        self.probes = summary.has_probes;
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
