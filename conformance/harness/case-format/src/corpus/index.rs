//! What a report or a listing needs to know of the cases that it does not run, so that they need not be generated.
//!
//! The index is a cache. An entry counts only for the exact text that it was made from, so a new or edited file is
//! loaded and validated without it. Entries also depend on the generators, so a program always uses its built-in index,
//! which a test checks.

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
    /// The level that cannot be reached without it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub level: Option<String>,
    /// The rows of the table of paths that it decides, each with what it varies there. No path stands for "several
    /// paths".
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
