//! The known differences between a target and the model, classified by evidence: `corpus/exploration/NAME.json`.
//!
//! A [`ItemCause`] is a class of differences that a run has found. Each entry in the file's list `causes` is a
//! [`Classification`], which matches causes by patterns. The first entry that matches counts, and it has these fields:
//!
//! - `about`: a sentence on what differs.
//! - `class`, `cite`: `record-says-model` or `document-says-model` if a recorded response or the documentation shows
//!   the model to be right, with the ids of that evidence; else `undecided`.
//! - `kinds`: the [kinds of difference](Kind) that match, or all if it is empty.
//! - `operation`, `at`, `request`, `model`, `found`: regular expressions for the operation, the place, the request, the
//!   model's response and the service's. An entry needs at least one, and an `undecided` entry needs one besides
//!   `operation`.

use std::collections::BTreeMap;

use lookback_case_format::corpus::{CorpusError, Source};
use lookback_stored_files::expectations::FailingCauses;
use regex::Regex;
use serde::{Deserialize, Serialize};

use super::difference::{DifferenceKind, ItemCause};

/// The newest supported version of the format of these files.
const FILE_VERSION: u32 = 1;

/// A sentinel for the index of a classification: the response differs from the model's, but no clause or record shows
/// it to be wrong. JSON reports store this value, so it must not change.
pub const WITHOUT_EVIDENCE: usize = 1_000_000;

/// The kind of evidence that shows who is right where a target and the model differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EvidenceClass {
    /// A recorded response of AWS shows that the model is right.
    RecordSaysModel,
    /// The documentation says that the model is right.
    DocumentSaysModel,
    /// Neither the documentation nor a recorded response decides it.
    Undecided,
}

impl EvidenceClass {
    /// The class as text for reports.
    pub fn words(self) -> &'static str {
        match self {
            Self::RecordSaysModel => "a record says the model is right",
            Self::DocumentSaysModel => "a document says the model is right",
            Self::Undecided => "not judged: no record or document says who is right",
        }
    }
}

/// The known classes of differences between one target and the model, each with its evidence.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KnownCauses {
    /// The name of the target and of its file.
    pub target: String,
    /// The exact versions of the measured software.
    #[serde(default)]
    pub versions: Vec<String>,
    /// The run in which the occurrences ([`Classification::seen`]) were counted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub measured: Option<Measurement>,
    /// Causes in the order in which they are tried: the first that matches counts.
    #[serde(default)]
    pub causes: Vec<Classification>,
}

/// The date, seed and totals of the run in which the occurrences of known differences were counted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Measurement {
    /// The date of the run, `YYYY-MM-DD`.
    pub on: String,
    /// The seed of the random request sequences.
    pub seed: u64,
    /// How many calls were compared.
    pub steps: u64,
    /// How many of them the model accepted.
    pub accepted: u64,
    /// How many got different responses.
    pub differences: u64,
}

/// A known difference: patterns that match its causes, and the evidence on who is right.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Classification {
    /// What differs, in a sentence.
    pub about: String,
    /// The kind of evidence.
    pub class: EvidenceClass,
    /// The ids of the clauses, records or documents that support it. Empty if undecided.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cite: Vec<String>,
    /// Regular expression for the operation; absent: any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operation: Option<String>,
    /// The kinds of difference to match. Empty matches all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kinds: Vec<DifferenceKind>,
    /// Regular expression for the path in the body.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<String>,
    /// Regular expression for what the model returns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub model: Option<String>,
    /// Regular expression for what the target returns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub found: Option<String>,
    /// Regular expression for the request's body.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
    /// How often the difference occurred in the run described by [`KnownCauses::measured`].
    #[serde(default)]
    pub seen: u64,
}

impl KnownCauses {
    /// The path of a target's file, relative to the corpus.
    pub fn path(name: &str) -> String {
        format!("exploration/{name}.json")
    }

    /// Reads the file of a target, if it exists.
    ///
    /// # Errors
    /// The file is unreadable or malformed.
    pub fn load(source: &Source, name: &str) -> Result<Option<Self>, CorpusError> {
        let path = Self::path(name);
        let Some(text) = source.file(&path)? else {
            return Ok(None);
        };
        let parsed: Result<Self, _> = lookback_files::read(&text, FILE_VERSION);
        parsed
            .map(Some)
            .map_err(|error| CorpusError::Malformed { path: source.display(&path), reason: error.to_string() })
    }

    /// Reads the files of all targets.
    ///
    /// # Errors
    /// A file is unreadable or malformed.
    pub fn all(source: &Source) -> Result<Vec<Self>, CorpusError> {
        let mut all = Vec::new();
        for (path, _) in source.files("exploration")? {
            let name = path.trim_start_matches("exploration/").trim_end_matches(".json");
            // These two files hold shared data, not the known differences of a target. Only earlier corpora have the
            // first.
            if !["evidence", "messages"].contains(&name) {
                all.extend(Self::load(source, name)?);
            }
        }
        Ok(all)
    }

    /// The text of the file.
    pub fn text(&self) -> String {
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }

    /// Records a run. `counts` maps an index into [`Self::causes`] to its number of occurrences.
    pub fn update(&mut self, measured: Measurement, counts: &BTreeMap<usize, u64>) {
        self.measured = Some(measured);
        for (index, classification) in self.causes.iter_mut().enumerate() {
            classification.seen = counts.get(&index).copied().unwrap_or(0);
        }
    }
}

/// The compiled patterns of one target's known causes.
#[derive(Debug, Default)]
pub struct Matchers {
    patterns: Vec<Matcher>,
    /// Decides which of the other differences fail a run.
    gate: FailingCauses,
}

/// The compiled patterns of one [`Classification`]. An absent pattern matches anything.
#[derive(Debug)]
struct Matcher {
    kinds: Vec<DifferenceKind>,
    operation: Option<Regex>,
    at: Option<Regex>,
    model: Option<Regex>,
    found: Option<Regex>,
    request: Option<Regex>,
}

impl Matcher {
    fn matches(&self, cause: &ItemCause, request: &str) -> bool {
        let allows = |pattern: &Option<Regex>, text: &str| match pattern {
            Some(regex) => regex.is_match(text),
            None => true,
        };
        (self.kinds.is_empty() || self.kinds.contains(&cause.kind))
            && allows(&self.operation, cause.operation.name())
            && allows(&self.at, &cause.at)
            && allows(&self.model, &cause.expected)
            && allows(&self.found, &cause.found)
            && allows(&self.request, request)
    }
}

impl Matchers {
    pub fn gate(&self) -> &FailingCauses {
        &self.gate
    }

    /// Compiles the patterns.
    ///
    /// # Errors
    /// A regular expression is invalid. The message names its classification.
    pub fn new(known: &KnownCauses) -> Result<Self, String> {
        let mut matchers = Vec::new();
        for classification in &known.causes {
            let compile = |text: &Option<String>| {
                let compiled = text.as_deref().map(Regex::new).transpose();
                compiled.map_err(|error| format!("{:?}: {error}", classification.about))
            };
            // The operation must match as a whole, so that `GetItem` does not match `BatchGetItem`.
            let whole_operation = classification.operation.as_ref().map(|name| format!("^(?:{name})$"));
            matchers.push(Matcher {
                kinds: classification.kinds.clone(),
                operation: compile(&whole_operation)?,
                at: compile(&classification.at)?,
                model: compile(&classification.model)?,
                found: compile(&classification.found)?,
                request: compile(&classification.request)?,
            });
        }
        Ok(Self { patterns: matchers, gate: FailingCauses::default() })
    }

    /// Also treats as known the differences that `gate` does not count as failures. [`Self::find`] gives them the index
    /// after the last pattern.
    #[must_use]
    pub fn with_gate(self, gate: FailingCauses) -> Self {
        Self { gate, ..self }
    }

    /// Classifies a difference, given the body of its request. The result is the first of these that applies:
    ///
    /// - the index of the first classification that matches;
    /// - the index after the last classification, if the difference is expected or not severe enough (see
    ///   [`Self::with_gate`]);
    /// - 1,000,000, if the difference lacks the evidence to fail the run;
    /// - `None`, which means that the difference fails the run.
    ///
    /// Stored reports have these numbers, which is why the result is no enum.
    pub fn find(&self, cause: &ItemCause, request: &str) -> Option<usize> {
        let Self { patterns, gate } = self;
        if let Some(index) = patterns.iter().position(|it| it.matches(cause, request)) {
            return Some(index);
        }
        if !gate.fails(cause.tier(), &cause.to_string()) {
            return Some(patterns.len());
        }
        let is_excused = !gate.counts(cause.weight(request));
        is_excused.then_some(WITHOUT_EVIDENCE)
    }
}
