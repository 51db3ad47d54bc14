//! Expectation files, such as `corpus/targets/<name>.json`: the known failures of one *target* (a service under test).
//!
//! For example, an emulator's DescribeBackup omits `TableId`. Its file lists the test case that notices this, so CI
//! passes until that case fails differently or another case fails. An *update* rewrites the file from the results of a
//! run, and [`Criteria`] decides whether a result is expected.
//!
//! An unexpected pass fails a run too: an expectation that is no longer true hides the next regression.
//!
//! A file has these fields:
//!
//! - `target`: the service's name in reports: at first that of `--target` or of the file, and yours to edit.
//! - `expectations`: each case that fails (even on weak evidence), is unsupported or is undecided, with a reason that
//!   you may replace by your own.
//! - `differences`: how each failing case fails.
//! - `wrong_items`: checksums of the keys of up to 100 wrong items of each read, so that a report can show a newly
//!   wrong item.
//! - `ran`: each case that has run: its verdict, a checksum of what the case sends and expects, and the revision of
//!   Lookback's runner.
//! - `not_run`: the other cases of the catalogue (the built-in cases).
//! - `promises`: whether each promise (a headline guarantee of DynamoDB) was kept in a run of `--profile promises`.
//! - `generated`: the causes (symptoms without names or values) of the failures of randomly generated programs.

pub mod changes;
mod criteria;
mod failing_causes;
mod generated;
pub mod known;
mod losses;
pub mod migration;
pub(crate) mod ran;
mod rejections;
pub mod standing;
mod wrong_items;

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::Path;

use changes::Change;
pub use criteria::Criteria;
pub use failing_causes::FailingCauses;
pub use known::KnownDifferences;
use lookback_case_format::case::Case;
pub use lookback_case_format::case::OWN;
use lookback_case_format::corpus::{CorpusError, Source};
use lookback_case_format::program::GENERATED;
use lookback_client::{Need, shortened};
use lookback_findings::finding::{Findings, Tier};
use lookback_findings::verdict::reason::ReasonKind;
use lookback_findings::verdict::{CaseResult, Verdict};
use lookback_findings::words;
use lookback_judge::stored::reason::kind_of;
pub use ran::RecordedVerdict;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
pub use standing::Standing;

/// The version of the format of these files.
const VERSION: u32 = 1;
const REASON_CHARS_MAX: usize = 300;

/// An expectation file: the cases that one target is known not to pass.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expectations {
    /// The target's name. In the corpus it is also the file name.
    pub target: String,
    /// The exact versions that were measured.
    #[serde(default)]
    pub versions: Vec<String>,
    /// The date on which the verdicts last changed, `YYYY-MM-DD`.
    #[serde(default)]
    pub measured_on: String,
    /// How the service was reached: `start-cmd` or `endpoint`. Files of earlier releases do not say.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub measured_with: String,
    /// Whether the service is no longer measured. Files of earlier releases may say so, and nothing depends on it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub retired: bool,
    /// Free-text notes.
    #[serde(default)]
    pub notes: Vec<String>,
    /// The prerequisites of cases, such as a movable clock, that the target does not meet.
    #[serde(default)]
    pub lacks: BTreeSet<Need>,
    /// Case id -> the verdict that is expected instead of a pass.
    #[serde(default)]
    pub expectations: BTreeMap<String, Expected>,
    /// Case id -> what is known to differ in a failing case. A failing case without an entry may fail in any way.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub differences: BTreeMap<String, KnownDifferences>,
    /// Case id -> short checksums of the keys of its wrong items.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub wrong_items: BTreeMap<String, String>,
    /// Case id -> its verdict at the last update that ran it. Any worse verdict is unexpected, even on weak evidence.
    /// Files of earlier releases do not say what ran.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub ran: BTreeMap<String, RecordedVerdict>,
    /// The cases that existed, but that no update has run. A case that is neither here nor in `ran` is *new*.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub not_run: BTreeSet<String>,
    /// Promise id -> its expected row in the report's table of promises.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub promises: BTreeMap<String, ExpectedRow>,
    /// The causes of the failures of generated programs.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub generated: BTreeSet<String>,
}

/// What a run has shown of a promise.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum PromiseAnswer {
    Kept,
    Broken,
    NotOffered,
    NotJudged,
}

impl PromiseAnswer {
    pub fn word(self) -> &'static str {
        match self {
            Self::Kept => "kept",
            Self::Broken => "broken",
            Self::NotOffered => "not offered",
            Self::NotJudged => "not judged",
        }
    }
}

/// The expected row of a promise.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExpectedRow {
    pub answer: PromiseAnswer,
    /// Only for human readers; never compared.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
}

/// An expected verdict that is not a pass.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expected {
    /// `fail`, `unsupported` or `indeterminate`. Files of earlier releases have `unspecified` for a case in which the
    /// target never reached the state under test.
    pub verdict: Verdict,
    /// What the target does instead.
    #[serde(default)]
    pub reason: String,
}

/// Whether an entry is about a case that no longer exists. `known` are the ids of the catalogue.
fn is_gone(id: &str, known: &BTreeSet<&str>) -> bool {
    !id.starts_with(OWN) && !id.starts_with(GENERATED) && !known.contains(id)
}

impl Expectations {
    /// An empty file for `path`. It is named after the `target`, or else after the file.
    pub fn empty(path: &Path, target: Option<&str>) -> Self {
        let stem = path.file_stem().unwrap_or_default().to_string_lossy();
        Self { target: target.unwrap_or(&stem).to_owned(), ..Self::default() }
    }

    /// The path of a target's file, relative to the corpus.
    pub fn path(name: &str) -> String {
        format!("targets/{name}.json")
    }

    /// Reads a target's file from the corpus; `None` if it does not exist.
    ///
    /// # Errors
    /// The file is unreadable or malformed.
    pub fn load(source: &Source, name: &str) -> Result<Option<Self>, CorpusError> {
        let path = Self::path(name);
        let Some(text) = source.file(&path)? else {
            return Ok(None);
        };
        Self::parse(&source.display(&path), &text).map(Some)
    }

    /// Reads the file at `path`; `None` if it does not exist.
    ///
    /// # Errors
    /// The file is unreadable or malformed.
    pub fn read(path: &Path) -> Result<Option<Self>, CorpusError> {
        let display_path = path.display().to_string();
        match lookback_command::read(path) {
            Ok(text) => Self::parse(&display_path, &text).map(Some),
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => Ok(None),
            Err(error) => Err(CorpusError::Malformed { path: display_path, reason: error.to_string() }),
        }
    }

    fn parse(display_path: &str, text: &str) -> Result<Self, CorpusError> {
        lookback_files::read(text, VERSION)
            .map_err(|error| CorpusError::Malformed { path: display_path.to_owned(), reason: error.to_string() })
    }

    /// The case ids in this file that are not among the `known` ones, because they were renamed or removed. Users' own
    /// cases are exempt: their files may just not be part of this run.
    pub fn unknown_among(&self, known: &BTreeSet<&str>) -> Vec<&str> {
        let ids = self.expectations.keys().map(String::as_str);
        ids.filter(|id| is_gone(id, known)).collect()
    }

    /// The names of the targets that have an expectation file in the corpus.
    ///
    /// # Errors
    /// The folder cannot be read.
    pub fn names(source: &Source) -> Result<Vec<String>, CorpusError> {
        let files = source.files("targets")?;
        let paths = files.iter().map(|(path, _)| path.trim_start_matches("targets/"));
        Ok(Vec::from_iter(paths.map(|it| it.trim_end_matches(".json").to_owned())))
    }

    /// Serialises the file in a canonical form, so that diffs are readable.
    pub fn text(&self) -> String {
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }

    /// Records the results of a run. Existing cases that were not run keep their entry. A hand-written reason is kept
    /// while its verdict is unchanged. `prefix` starts the names of this run's resources, and is masked in generated
    /// reasons. `ids` are those of the whole catalogue, of which `cases` may be a part.
    pub fn record(&mut self, runs: &[CaseResult], cases: &[Case], ids: &BTreeSet<&str>, prefix: &str, today: &str) {
        let previous_entries = self.expectations.clone();
        self.expectations.retain(|id, _| !is_gone(id, ids));
        self.note_catalogue(ids);
        for run in self.without_doubtful_passes(runs, cases).iter() {
            if run.id.starts_with(GENERATED) {
                self.record_causes(run);
                continue;
            }
            let is_known_failure = self.listed_verdict(&run.id) == Verdict::Fail;
            let keeps_entry = run.verdict == Verdict::Pending
                || run.is_faulty_case()
                || (is_known_failure && self.timed_out_at_known_failure(run));
            match run.verdict {
                _ if keeps_entry => {}
                Verdict::Unspecified if run.is_not_shown() => self.record_expected(run, prefix),
                Verdict::Pass | Verdict::Unspecified => drop(self.expectations.remove(&run.id)),
                _ => self.record_expected(run, prefix),
            }
            if let Some(case) = cases.iter().find(|case| case.id == run.id) {
                self.note_run(case, run, !keeps_entry);
            }
        }
        let listed = &self.expectations;
        self.differences.retain(|id, _| listed.get(id).is_some_and(|it| it.verdict == Verdict::Fail));
        self.wrong_items.retain(|id, _| self.differences.contains_key(id));
        if self.expectations != previous_entries || self.measured_on.is_empty() {
            self.measured_on = today.to_owned();
        }
    }

    /// Sets the expected verdict of a case, and the known differences of its failure. A pass removes the case from the
    /// file.
    pub fn expect(&mut self, id: &str, expected: Expected, failure: Option<&Findings>) {
        if let Some(failure) = failure {
            let known = self.differences.entry(id.to_owned()).or_default();
            known.update(failure);
        } else {
            self.differences.remove(id);
        }
        self.note_wrong_items(id, failure);
        self.revise_verdict(id, expected.verdict);
        match expected.verdict {
            Verdict::Pass => self.expectations.remove(id),
            _ => self.expectations.insert(id.to_owned(), expected),
        };
    }

    /// Whether the file expects this verdict of the case, and the failure has no other differences than the known ones.
    pub fn expects(&self, id: &str, verdict: Verdict, failure: Option<&Findings>) -> bool {
        // `Wording` is the least severe tier, so every difference counts.
        let compared = failure.and_then(|failure| self.compare(id, failure, Tier::Wording));
        self.listed_verdict(id) == verdict && compared.is_none_or(|(standing, _)| standing != Standing::Unexpected)
    }

    /// Compares a failure with the known one, as [`KnownDifferences::compare`] does; `None` if the file does not say
    /// how the case fails.
    pub fn compare(&self, id: &str, failure: &Findings, tier: Tier) -> Option<(Standing, Vec<Change>)> {
        if self.goes_by_causes(id) {
            return Some(self.compare_causes(failure, tier));
        }
        let known = self.differences.get(id)?;
        (self.listed_verdict(id) == Verdict::Fail).then(|| known.compare(failure, tier))
    }

    /// A case that is not listed is expected to pass.
    fn listed_verdict(&self, id: &str) -> Verdict {
        let listed = self.expectations.get(id);
        listed.map_or(Verdict::Pass, |it| it.verdict)
    }

    /// Whether the run's time limit ended the case early, at a step that is known to fail (any step, if none is
    /// recorded).
    fn timed_out_at_known_failure(&self, run: &CaseResult) -> bool {
        let reason = run.reason.clone().unwrap_or_default();
        let known = self.differences.get(&run.id);
        run.is_cut_short() && known.is_none_or(|it| it.explains_timeout(&reason))
    }

    fn record_expected(&mut self, run: &CaseResult, prefix: &str) {
        let expected = match self.expectations.get(&run.id) {
            Some(known) if self.keeps_reason(known, run) => known.clone(),
            _ => Expected { verdict: run.verdict, reason: stable_reason(run, prefix) },
        };
        self.expect(&run.id, expected, run.failure.as_ref());
    }

    /// Whether an update keeps the reason text of the `known` entry, instead of generating a new text from this run.
    fn keeps_reason(&self, known: &Expected, run: &CaseResult) -> bool {
        if known.verdict != run.verdict || known.reason.is_empty() {
            return false;
        }
        // A case that lacked a clock may now be unsupported for another reason.
        let kind = kind_of(&known.reason);
        let was_about_setup =
            kind.depends_on_timing() || matches!(kind, ReasonKind::Missing(_) | ReasonKind::RejectsValidToo);
        if was_about_setup || run.missed_transient_status() {
            return false;
        }
        let is_hand_written = !known.reason.starts_with("steps/");
        if is_hand_written || run.failure.is_none() {
            return true;
        }
        self.differences.contains_key(&run.id) && self.expects(&run.id, run.verdict, run.failure.as_ref())
    }
}

/// A one-line reason that is the same in every run.
fn stable_reason(run: &CaseResult, prefix: &str) -> String {
    let text = match run.failure.as_ref().map(Findings::first) {
        Some(Some(it)) => format!("{}: {}", words::step(it), words::difference(it)),
        Some(None) => String::new(),
        None => run.reason.clone().unwrap_or_default().text,
    };
    shortened(&without_run_prefix(&text, prefix), REASON_CHARS_MAX)
}

/// Removes the run-specific prefix of resource names: `lb-x1y2-17-music` becomes `music`.
fn without_run_prefix(text: &str, prefix: &str) -> String {
    let mut parts = text.split(prefix);
    let mut result = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let rest =
            part.strip_prefix('-').map_or(part, |rest| rest.trim_start_matches(|digit: char| digit.is_ascii_digit()));
        result.push_str(rest.strip_prefix('-').unwrap_or(rest));
    }
    result
}

#[cfg(test)]
mod tests;
