//! The corpus: clauses, records, test cases and expected results. It is read from a
//! folder or embedded in the binary.
//!
//! - [`source`]: where the files come from; [`clause`] and [`record`]: what they hold.

mod built_in;
pub mod clause;
pub mod coverage;
pub mod record;
pub mod source;

use std::collections::{BTreeMap, BTreeSet};

use lookback_command::counted;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::case::error::CaseError;
use crate::case::{Case, load};
pub use clause::{Clause, Strength};
pub use record::{Conflict, Record};
pub use source::Source;

/// The cases, and the clauses and records that they rest on.
#[derive(Clone, Debug, Default)]
pub struct Corpus {
    /// Sorted by id.
    pub cases: Vec<Case>,
    /// Clauses, by id.
    pub clauses: BTreeMap<String, Clause>,
    /// Observations of the real service, by id.
    pub records: BTreeMap<String, Record>,
    /// Contradictions between records, by id.
    pub conflicts: BTreeMap<String, Conflict>,
    /// The clause groups that are marked as fully covered: each observable clause has a case or a stated exemption.
    pub complete: BTreeSet<String>,
}

/// Why the corpus cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum CorpusError {
    /// A file or a folder cannot be read.
    #[error(
        "cannot read {path}: {reason}; give the folder with `cases/` and `clauses/` by --corpus"
    )]
    Unreadable {
        path: String,
        /// The operating system's error.
        reason: String,
    },
    /// A data file is malformed.
    #[error("{path}: {reason}; fix the file")]
    Malformed {
        path: String,
        /// The parse error, with line and column.
        reason: String,
    },
    /// Invalid case files.
    #[error("{} cannot be used", counted(.0.len(), "case file"))]
    Cases(Vec<CaseError>),
}

#[derive(Deserialize)]
struct ClauseFile {
    group: String,
    clauses: Vec<Clause>,
}

#[derive(Deserialize)]
struct RecordFile {
    #[serde(default)]
    records: Vec<Record>,
    #[serde(default)]
    conflicts: Vec<Conflict>,
}

/// `clauses/index.json`: the groups of clauses that are marked as fully covered by cases.
#[derive(Deserialize)]
struct Index {
    complete: BTreeSet<String>,
}

impl Corpus {
    /// Loads the whole corpus.
    ///
    /// # Errors
    /// A file is unreadable or invalid. All invalid case files are reported together.
    pub fn load(source: &Source) -> Result<Self, CorpusError> {
        let mut corpus = Self::default();
        for (path, text) in source.files("clauses")? {
            match path.as_str() {
                "clauses/index.json" => {
                    corpus.complete = parse_json::<Index>(&path, &text)?.complete
                }
                "clauses/ambiguities.json" | "clauses/common-mistakes.json" => {}
                _ => {
                    let file: ClauseFile = parse_json(&path, &text)?;
                    for mut clause in file.clauses {
                        clause.group.clone_from(&file.group);
                        corpus.clauses.insert(clause.id.clone(), clause);
                    }
                }
            }
        }
        for (path, text) in source.files("records")? {
            let file: RecordFile = parse_json(&path, &text)?;
            let conflicts = file.conflicts.into_iter();
            corpus
                .conflicts
                .extend(conflicts.map(|conflict| (conflict.id.clone(), conflict)));
            corpus.records.extend(
                file.records
                    .into_iter()
                    .map(|record| (record.id.clone(), record)),
            );
        }
        corpus.cases = load_cases(source)?;
        Ok(corpus)
    }

    /// The strength of the evidence for a case: the highest if it cites a record that AWS has verified, else that of its
    /// first clause.
    pub fn strength(&self, case: &Case) -> Strength {
        if self.is_verified_by_aws(case) {
            return Strength::VerifiedByAws;
        }
        self.clauses
            .get(case.clause())
            .map_or(Strength::Ambiguous, |clause| clause.strength)
    }

    /// Whether a case cites an observation of DynamoDB that AWS itself has verified.
    pub fn is_verified_by_aws(&self, case: &Case) -> bool {
        let mut records = case.records.iter().filter_map(|id| self.records.get(id));
        records.any(Record::is_verified_by_aws)
    }
}

fn load_cases(source: &Source) -> Result<Vec<Case>, CorpusError> {
    let validation = match source {
        Source::Folder(_) => load::Validation::Full,
        // Every start would repeat what `tests/corpus.rs` has checked.
        Source::BuiltIn => load::Validation::Types,
    };
    let mut cases = Vec::new();
    let mut errors = Vec::new();
    for (path, text) in source.files("cases")? {
        let id = path
            .trim_start_matches("cases/")
            .trim_end_matches(".json")
            .to_owned();
        match load::read(&id, &source.display(&path), &text, validation) {
            Ok(parsed) => cases.extend(parsed),
            Err(error) => errors.push(*error),
        }
    }
    cases.sort_by(|a: &Case, b| a.id.cmp(&b.id));
    if errors.is_empty() {
        Ok(cases)
    } else {
        Err(CorpusError::Cases(errors))
    }
}

fn parse_json<T: DeserializeOwned>(path: &str, text: &str) -> Result<T, CorpusError> {
    serde_json::from_str(text).map_err(|error| CorpusError::Malformed {
        path: format!("corpus/{path}"),
        reason: error.to_string(),
    })
}
