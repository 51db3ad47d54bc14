//! The cases of `--profile smoke`.
//!
//! The profile has the cases of the promises, the fixed scenarios, and the cheapest further cases that catch each kind
//! of damage on every recovery path and in every format, items of the wrong time, and a retention shorter than 35 days.
//! None waits for a real timer, and none makes an incremental export of the largest items.

use std::collections::BTreeMap;

use lookback_case_format::case::Case;
use lookback_case_format::corpus::{CorpusError, Source};
use serde::{Deserialize, Serialize};

use super::Promise;

/// The cases of smoke that `--profile gate` leaves out. They are among the costliest on an emulator, and catch no
/// mutant that the rest of the gate misses, which the mutation tests check. Smoke runs either them or the cases that
/// they overlap with.
const NOT_IN_GATE: [&str; 12] = [
    "data-chain/a-minute-after-a-backup-numbers",
    "data-chain/after-an-import-documents",
    "data-export/ion-many",
    "data-export/json-many",
    "data-import/from-1010-objects-many",
    "data-pitr/older-than-recovery-history",
    "data-pitr/shared-table-bytes",
    "data-pitr/shared-table-documents",
    "data-pitr/shared-table-large",
    "data-pitr/shared-table-many",
    "data-pitr/shared-table-text",
    "data-system-backup/restores-history",
];

/// The fixed scenarios, and the cheapest cases that catch the remaining *mutants* (copies of the reference model with a
/// planted defect) that damage data. The mutation tests compute the list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SmokeProfile {
    /// The id of each case, with the names of the mutants that it is there to catch.
    pub cases: BTreeMap<String, Vec<String>>,
}

impl SmokeProfile {
    /// Its file in the corpus.
    pub const PATH: &str = "profiles/smoke.json";

    /// Reads the profile of a corpus. A folder without one, such as that of an earlier release, gets the built-in
    /// profile.
    ///
    /// # Errors
    /// The file is unreadable or malformed.
    pub fn read(source: &Source) -> Result<Self, CorpusError> {
        let text = match source.file(Self::PATH)? {
            Some(text) => text,
            None => Source::BuiltIn.file(Self::PATH)?.unwrap_or_default(),
        };
        serde_json::from_str(&text)
            .map_err(|error| CorpusError::Malformed { path: source.display(Self::PATH), reason: error.to_string() })
    }

    pub fn includes(&self, id: &str) -> bool {
        self.cases.contains_key(id) || Promise::is_sampled(id)
    }

    /// Whether a case belongs to `--profile gate`. Generated data takes most of an emulator's time, so the gate has
    /// only some of smoke's cases with such data.
    pub fn gate_includes(&self, case: &Case) -> bool {
        let is_cheap = !(case.has_generated_data() || case.is_slow());
        is_cheap || (self.includes(&case.id) && !NOT_IN_GATE.contains(&case.id.as_str()))
    }
}
