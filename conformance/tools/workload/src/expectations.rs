//! The file of `--expectations`: the violations that a service is known to have. Each is listed by its *cause*, a short
//! text such as `on-demand-backup: wrong items`.

use std::collections::BTreeSet;
use std::path::Path;

use lookback_command::CommandError;
use lookback_gate::release::{self, THIS_RELEASE};
use serde::{Deserialize, Serialize};

use crate::report::causes::WRONG_ITEMS;

const VERSION: u32 = 2;
/// Some files of version 1 have these kinds in place of `wrong items`.
const FORMER_KINDS: [&str; 3] = ["missing items", "extra items", "changed items"];

/// The contents of the file. Each cause is exact text, never a pattern.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expectations {
    #[serde(default)]
    version: u32,
    /// The release of Lookback that has written the file. Version 1 does not say.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    release: Option<String>,
    /// The seed of the run that the file was written from. Another seed may show further causes.
    pub seed: u64,
    /// The causes of that run.
    causes: BTreeSet<String>,
    /// The causes that only some runs show. The user lists them, and an update keeps them.
    #[serde(default)]
    intermittent: BTreeSet<String>,
}

/// The causes, with each of the [`FORMER_KINDS`] replaced by its current name.
fn renamed(causes: &BTreeSet<String>) -> BTreeSet<String> {
    let renamed = |cause: &String| match cause.rsplit_once(": ") {
        Some((path, kind)) if FORMER_KINDS.contains(&kind) => format!("{path}: {WRONG_ITEMS}"),
        _ => cause.clone(),
    };
    causes.iter().map(renamed).collect()
}

impl Expectations {
    /// Reads the file.
    ///
    /// # Errors
    /// The file is missing or has another format.
    pub fn read(path: &Path) -> Result<Self, CommandError> {
        let invalid = |why: &dyn std::fmt::Display| lookback_gate::files::invalid(path, "soak", why);
        let text = lookback_command::read(path).map_err(|error| invalid(&error))?;
        lookback_files::read(&text, VERSION).map_err(|error| invalid(&error))
    }

    /// Whether another release has written the file, in which the seed generated other calls and faults.
    pub fn is_outdated(&self) -> bool {
        release::is_other(self.release.as_deref())
    }

    /// Every cause that does not fail a run.
    pub fn all(&self) -> BTreeSet<String> {
        renamed(&(&self.causes | &self.intermittent))
    }

    /// The causes that every run should show, and that are not among those `seen`.
    pub fn unseen(&self, seen: &BTreeSet<String>) -> BTreeSet<String> {
        &renamed(&self.causes) - seen
    }

    /// The expectations after a run of `seed`.
    #[must_use]
    pub fn updated(&self, seed: u64, seen: &BTreeSet<String>) -> Self {
        Self {
            version: VERSION,
            release: Some(THIS_RELEASE.to_owned()),
            seed,
            causes: seen - &renamed(&self.intermittent),
            intermittent: renamed(&self.intermittent),
        }
    }

    /// The text of the file.
    pub fn text(&self) -> String {
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }
}
