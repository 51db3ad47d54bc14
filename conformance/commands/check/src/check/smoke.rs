//! The cases of `--profile smoke`.
//!
//! They are the stories, and the cheapest further cases that catch each kind of damage on every path and in every format, a
//! path that returns the items of the wrong time, and a retention that does not last 35 days. None waits for a real timer, and
//! none makes an incremental export of the largest items.

use std::collections::BTreeMap;

use lookback_cases::case::Case;
use lookback_cases::corpus::{Corpus, CorpusError, Source};
use serde::{Deserialize, Serialize};

/// No gate waits longer than this on a real clock, in seconds.
const REAL_WAIT_S_MAX: f64 = 900.0;

/// The stories, and the cheapest cases that catch the data mutants which they leave. The mutation tests compute them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SmokeProfile {
    /// The id of each case, with the names of the mutants that it is there to catch.
    pub cases: BTreeMap<String, Vec<String>>,
}

impl SmokeProfile {
    /// Its file in the corpus.
    pub const PATH: &str = "profiles/smoke.json";

    /// Reads the profile of a corpus. A folder without one, such as that of an earlier release, gets the built-in profile.
    ///
    /// # Errors
    /// The file is unreadable or malformed.
    pub fn read(source: &Source) -> Result<Self, CorpusError> {
        let text = match source.file(Self::PATH)? {
            Some(text) => text,
            None => Source::BuiltIn.file(Self::PATH)?.unwrap_or_default(),
        };
        serde_json::from_str(&text).map_err(|error| CorpusError::Malformed {
            path: source.display(Self::PATH),
            reason: error.to_string(),
        })
    }

    /// Whether a case belongs to the profile.
    pub fn includes(&self, case: &Case) -> bool {
        self.cases.contains_key(&case.id)
    }

    /// Leaves out the cases of generated data whose mutants the stories catch, for a fraction of the cost. Unlike a shared
    /// table, a story of one path needs no more of a service than they do, except perhaps a clock: so those stay that need none.
    #[must_use]
    pub fn for_gate(mut self, corpus: &Corpus) -> Self {
        let case = |id: &String| corpus.cases.iter().find(|it| it.id == *id);
        for (replaced, ids) in corpus.replacements() {
            if case(&replaced).is_some_and(|it| it.waits_s() > REAL_WAIT_S_MAX)
                && ids
                    .iter()
                    .all(|id| case(id).is_some_and(|it| it.kind().is_fixed()))
            {
                self.cases.remove(&replaced);
            }
        }
        self
    }

    /// Whether a case belongs to `--profile gate`. Generated data takes most of an emulator's time, so it has only what
    /// smoke needs for a mutant.
    pub fn gate_includes(&self, case: &Case) -> bool {
        let is_needed = self.cases.get(&case.id).is_some_and(|it| !it.is_empty());
        is_needed || !(case.has_generated_data() || case.is_slow())
    }
}
