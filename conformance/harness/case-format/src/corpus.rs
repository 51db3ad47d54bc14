//! The *corpus*: the built-in test cases and their evidence. It is read from a folder or embedded in the binary (see
//! [`source`]).
//!
//! A [`clause`] is one rule of DynamoDB's behaviour, such as BACKUP-CREATE-008. A [`record`] is an observation of the
//! real service. A case cites the clauses that it tests, and the records that support its expected responses.

mod built_in;
pub mod clause;
pub mod coverage;
mod dates;
pub mod index;
pub mod links;
pub mod record;
pub mod source;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use lookback_command::counted;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::case::error::CaseError;
use crate::case::{Case, load};
pub use clause::{Clause, Strength};
use index::{CaseIndex, CaseSummary};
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
    /// The cases that [`Self::load_selected`] has left out.
    pub unloaded: Vec<CaseSummary>,
}

/// Why the corpus cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum CorpusError {
    /// A file or a folder cannot be read.
    #[error("cannot read {path}: {reason}; give the folder with `cases/` and `clauses/` by --corpus")]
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
    #[serde(default)]
    sources: Vec<dates::Observer>,
}

/// `clauses/index.json`: the groups of clauses that are marked as fully covered by cases.
#[derive(Deserialize)]
struct ClauseIndex {
    complete: BTreeSet<String>,
}

impl Corpus {
    /// Loads the whole corpus.
    ///
    /// # Errors
    /// A file is unreadable or invalid. All invalid case files are reported together.
    pub fn load(source: &Source) -> Result<Self, CorpusError> {
        Self::load_selected(source, &|_| true)
    }

    /// Like [`Self::load`], but generates only the cases whose id is selected, and those of files that the [`index`]
    /// lacks.
    pub fn load_selected(source: &Source, is_selected: &dyn Fn(&str) -> bool) -> Result<Self, CorpusError> {
        let mut corpus = Self::default();
        for (path, text) in source.files("clauses")? {
            match path.as_str() {
                "clauses/index.json" => corpus.complete = parse_json::<ClauseIndex>(&path, &text)?.complete,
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
        let mut observers = Vec::new();
        for (path, text) in source.files("records")? {
            let file: RecordFile = parse_json(&path, &text)?;
            observers.extend(file.sources);
            for conflict in file.conflicts {
                corpus.conflicts.insert(conflict.id.clone(), conflict);
            }
            for record in file.records {
                corpus.records.insert(record.id.clone(), record);
            }
        }
        corpus.add_dates(&observers);
        corpus.load_cases(source, is_selected)?;
        Ok(corpus)
    }

    fn add_dates(&mut self, observers: &[dates::Observer]) {
        for record in self.records.values_mut().filter(|it| it.date.is_none()) {
            let source = record.source.as_deref().unwrap_or_default();
            record.date = dates::of_observers(source, observers).map(str::to_owned);
        }
        for clause in self.clauses.values_mut() {
            let date = dates::of_sources(&clause.sources, observers, &self.records);
            clause.last_seen = date.map(str::to_owned);
        }
    }

    /// When DynamoDB was last seen to follow a clause, by its own sources and by the records that a case cites.
    pub fn last_seen(&self, clause: &str, records: &[String]) -> Option<&str> {
        let of_clause = self.clauses.get(clause).and_then(|it| it.last_seen.as_deref());
        of_clause.max(dates::of_records(records.iter().map(String::as_str), &self.records))
    }

    fn load_cases(&mut self, source: &Source, is_selected: &dyn Fn(&str) -> bool) -> Result<(), CorpusError> {
        let mut index = CaseIndex::built_in();
        let mut errors = Vec::new();
        for (path, text) in source.files("cases")? {
            let id = path.trim_start_matches("cases/").trim_end_matches(".json");
            let file = || source.display(&path);
            let cases = match index.take(&path, &text) {
                None => load::parse_all(id, &file(), &text),
                Some(summaries) => {
                    let (selected, others): (Vec<_>, Vec<_>) =
                        summaries.into_iter().partition(|it| is_selected(&it.id));
                    self.unloaded.extend(others);
                    if selected.is_empty() {
                        continue;
                    }
                    // The index has this exact text, and the test of the index has fully validated it.
                    load::read(id, &file(), &text, load::Validation::Types, is_selected)
                }
            };
            match cases {
                Ok(cases) => self.cases.extend(cases),
                Err(error) => errors.push(*error),
            }
        }
        if !errors.is_empty() {
            return Err(CorpusError::Cases(errors));
        }
        self.cases.sort_by(|one, other| one.id.cmp(&other.id));
        Ok(())
    }

    /// A corpus with the same evidence, and only some of the cases.
    pub fn part(&self, is_kept: impl Fn(&Case) -> bool) -> Self {
        let kept = self.cases.iter().filter(|it| is_kept(it));
        Self {
            cases: kept.cloned().collect(),
            clauses: self.clauses.clone(),
            records: self.records.clone(),
            conflicts: self.conflicts.clone(),
            complete: self.complete.clone(),
            unloaded: Vec::new(),
        }
    }

    /// Adds a case that comes from a recording or a `--resume` file. It replaces any case with the same id.
    pub fn adopt(&mut self, case: Case) {
        self.unloaded.retain(|it| it.id != case.id);
        self.cases.retain(|it| it.id != case.id);
        let position = self.cases.partition_point(|it| it.id < case.id);
        self.cases.insert(position, case);
    }

    /// The ids of all cases, loaded or not.
    pub fn ids(&self) -> BTreeSet<&str> {
        let mut ids = Case::ids(&self.cases);
        ids.extend(self.unloaded.iter().map(|it| it.id.as_str()));
        ids
    }

    /// The strength of the evidence for a case: the highest if it cites a record that AWS has verified, else that of
    /// its first clause.
    pub fn strength(&self, case: &Case) -> Strength {
        if self.is_verified_by_aws(case) {
            return Strength::VerifiedByAws;
        }
        self.clauses.get(case.clause()).map_or(Strength::Ambiguous, |clause| clause.strength)
    }

    /// Whether a case cites an observation of DynamoDB that AWS itself has verified.
    pub fn is_verified_by_aws(&self, case: &Case) -> bool {
        let mut records = case.records.iter().filter_map(|id| self.records.get(id));
        records.any(Record::is_verified_by_aws)
    }
}

fn parse_json<T: DeserializeOwned>(path: &str, text: &str) -> Result<T, CorpusError> {
    serde_json::from_str(text)
        .map_err(|error| CorpusError::Malformed { path: format!("corpus/{path}"), reason: error.to_string() })
}

/// The built-in corpus, loaded once for all tests of a program.
pub fn shared() -> Result<&'static Corpus, &'static CorpusError> {
    static CORPUS: LazyLock<Result<Corpus, CorpusError>> = LazyLock::new(|| Corpus::load(&Source::BuiltIn));
    CORPUS.as_ref()
}
