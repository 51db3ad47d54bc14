//! A precomputed summary of each built-in case, so that a report or a listing can name cases without the cost of
//! expanding and parsing them.
//!
//! The index is a cache. An entry is valid only for the exact file text that it was made from, so a new or edited file
//! is loaded and validated in full. Entries also depend on the code that expands files, so Lookback always uses the
//! index that is built into it, which a test checks.

use std::collections::BTreeMap;

use lookback_findings::finding::RecoveryPath;
use serde::{Deserialize, Serialize};

use super::Source;
use crate::case::dimension::Dimension;

/// A case without its steps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CaseSummary {
    pub id: String,
    pub title: String,
    /// The first of its clauses.
    pub clause: String,
    /// The conformance level that a service cannot reach without passing this case.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub level: Option<String>,
    /// The recovery paths (backup, export and so on) whose row in the report this case decides, each with the aspect
    /// that the case stresses there. A path of `None` is the row "several paths".
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub paths: Vec<(Option<RecoveryPath>, Option<Dimension>)>,
    /// See [`crate::case::Case::replaces`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaces: Vec<String>,
}

/// The summaries of the cases of each file, by a checksum of its name and text.
#[derive(Debug, Default, Deserialize)]
pub struct CaseIndex(BTreeMap<String, Vec<CaseSummary>>);

impl CaseIndex {
    /// Its file in the corpus.
    pub const PATH: &str = "index/cases.json";

    /// Empty if the file is damaged, which only costs time.
    pub fn built_in() -> Self {
        let text = Source::BuiltIn.file(Self::PATH).unwrap_or_default();
        serde_json::from_str(&text.unwrap_or_default()).unwrap_or_default()
    }

    /// Takes out the entry of the file with this path in the corpus, if it was made from this text.
    pub fn take(&mut self, path: &str, text: &str) -> Option<Vec<CaseSummary>> {
        self.0.remove(&Self::key(path, text))
    }

    pub fn key(path: &str, text: &str) -> String {
        let [path, text] = [path, text].map(|it| crc32fast::hash(it.as_bytes()));
        format!("{path:08x}{text:08x}")
    }
}
