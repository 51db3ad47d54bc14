//! The fields `ran` and `not_run` of an expectation file: which version of each case has run, and with which verdict.
//!
//! A case that is not listed as failing may have passed, or may have been added to Lookback after the file was written.
//! These fields tell the two apart, so that a new case is not reported as a regression of the service.

use lookback_case_format::case::Case;
use lookback_case_format::program::GENERATED;
use lookback_findings::verdict::{CaseResult, Verdict};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Expectations, OWN, is_gone};

/// The fields of a case file that do not decide which responses it accepts.
const REMARKS: [&str; 9] = ["$schema", "title", "why", "note", "clause", "clauses", "records", "replaces", "dimension"];

/// The revision of the runner. Increase it when an unchanged case can find more in an unchanged service, and say in
/// [`super::migration`] how far entries of the earlier revision can still be trusted.
const REVISION: u32 = 5;

/// Whether the file's entry for a case is recent enough to be compared with the case's result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Age {
    Current,
    /// The case or the runner has changed since the entry was written, so its differences may have other names, or be
    /// too few.
    Outdated,
    /// The file does not say whether the case passed or did not exist yet.
    Unknown,
    /// The case did not exist yet.
    NoEntry,
}

/// The verdict of a case at an update, and the version of the case that got it. A file holds it as `pass 1a2b3c4d r4`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct RecordedVerdict {
    verdict: Verdict,
    case_checksum: u32,
    pub(crate) revision: u32,
}

impl From<RecordedVerdict> for String {
    fn from(it: RecordedVerdict) -> Self {
        let text = format!("{} {:08x}", it.verdict.word(), it.case_checksum);
        match it.revision {
            1 => text,
            revision => format!("{text} r{revision}"),
        }
    }
}

impl TryFrom<String> for RecordedVerdict {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let parsed = text.split_once(' ').and_then(|(word, rest)| {
            let (checksum, revision) = rest.split_once(" r").unwrap_or((rest, "1"));
            Some(Self {
                verdict: Verdict::ALL.into_iter().find(|it| it.word() == word)?,
                case_checksum: u32::from_str_radix(checksum, 16).ok()?,
                revision: revision.parse().ok()?,
            })
        });
        parsed.ok_or_else(|| format!("{text:?} is not a verdict and a checksum, such as \"pass 1a2b3c4d\""))
    }
}

/// A checksum of what a case sends and expects.
fn case_checksum(case: &Case) -> u32 {
    let mut source = case.source().into_owned();
    remove_remarks(&mut source);
    source.sort_all_objects();
    crc32fast::hash(source.to_string().as_bytes())
}

/// Removes the remarks of a case or of a step, and those of its steps.
fn remove_remarks(value: &mut Value) {
    let Value::Object(fields) = value else {
        return;
    };
    fields.retain(|name, _| !REMARKS.contains(&name.as_str()));
    for list in ["steps", "do"] {
        if let Some(Value::Array(steps)) = fields.get_mut(list) {
            steps.iter_mut().for_each(remove_remarks);
        }
    }
}

impl Expectations {
    /// The verdict that an update has recorded for a case.
    pub(super) fn recorded_verdict(&self, id: &str) -> Option<Verdict> {
        self.ran.get(id).map(|it| it.verdict)
    }

    /// Whether an update has recorded the verdict of exactly this version of a case.
    pub(crate) fn has_recorded(&self, case: &Case) -> bool {
        let recorded = self.ran.get(&case.id);
        recorded.is_some_and(|it| it.case_checksum == case_checksum(case))
    }

    /// Whether the file was written by an update, but has no verdict for this case. Always false for a hand-written
    /// file.
    pub fn lacks_verdict_of(&self, id: &str) -> bool {
        let is_measured = !self.ran.is_empty() || self.hides_what_ran();
        is_measured && !self.ran.contains_key(id) && !self.expectations.contains_key(id)
    }

    /// Begins an update, given the `ids` of all cases. The first update lists all built-in cases as not run, so that a
    /// run of a few cases does not make the others look new.
    pub(super) fn note_catalogue(&mut self, ids: &std::collections::BTreeSet<&str>) {
        if self.ran.is_empty() {
            let built_in = ids.iter().filter(|id| !id.starts_with(OWN) && !id.starts_with(GENERATED));
            self.not_run = built_in.map(|id| (*id).to_owned()).collect();
        }
        self.not_run.retain(|id| ids.contains(id.as_str()));
        self.ran.retain(|id, _| !is_gone(id, ids));
    }

    /// Records that a case ran. `is_conclusive`: its entry now states the result of this run.
    pub(super) fn note_run(&mut self, case: &Case, run: &CaseResult, is_conclusive: bool) {
        if is_conclusive {
            let recorded =
                RecordedVerdict { verdict: run.verdict, case_checksum: case_checksum(case), revision: REVISION };
            self.ran.insert(case.id.clone(), recorded);
            self.not_run.remove(&case.id);
        } else if !self.ran.contains_key(&case.id) {
            self.not_run.insert(case.id.clone());
        }
    }

    /// Keeps the recorded verdict in step with an expectation that was changed without a run.
    pub(super) fn revise_verdict(&mut self, id: &str, verdict: Verdict) {
        if let Some(recorded) = self.ran.get_mut(id) {
            recorded.verdict = verdict;
        }
    }
}
