//! Which cases an expectation file has seen, and so can hold to their verdicts.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Expectations, OWN};
use crate::case::Case;
use crate::verdict::{CaseRun, Verdict};

/// The members of a case file that do not decide which responses it accepts.
const REMARKS: [&str; 6] = ["$schema", "title", "why", "note", "clauses", "records"];

/// The verdict of a case at an update, and the version of the case that got it. A file holds it as `pass 1a2b3c4d`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct RecordedVerdict {
    verdict: Verdict,
    case_checksum: u32,
}

impl From<RecordedVerdict> for String {
    fn from(it: RecordedVerdict) -> Self {
        format!("{} {:08x}", it.verdict.word(), it.case_checksum)
    }
}

impl TryFrom<String> for RecordedVerdict {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let parsed = text.split_once(' ').and_then(|(word, checksum)| {
            Some(Self {
                verdict: Verdict::ALL.into_iter().find(|it| it.word() == word)?,
                case_checksum: u32::from_str_radix(checksum, 16).ok()?,
            })
        });
        parsed.ok_or_else(|| {
            format!("{text:?} is not a verdict and a checksum, such as \"pass 1a2b3c4d\"")
        })
    }
}

/// A checksum of what a case sends and expects.
fn case_checksum(case: &Case) -> u32 {
    let mut source = case.source.clone();
    remove_remarks(&mut source);
    source.sort_all_objects();
    crc32fast::hash(source.to_string().as_bytes())
}

/// Removes the remarks of a case or of a step, and those of its steps.
fn remove_remarks(value: &mut Value) {
    let Value::Object(members) = value else {
        return;
    };
    members.retain(|name, _| !REMARKS.contains(&name.as_str()));
    for list in ["steps", "do"] {
        if let Some(Value::Array(steps)) = members.get_mut(list) {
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
    pub(super) fn has_recorded(&self, case: &Case) -> bool {
        let recorded = self.ran.get(&case.id);
        recorded.is_some_and(|it| it.case_checksum == case_checksum(case))
    }

    /// Whether the catalogue has gained or changed this case since the file was written. The user's own cases are never new, and
    /// a file that does not say what ran cannot tell.
    pub(super) fn is_new(&self, case: &Case) -> bool {
        !self.ran.is_empty()
            && !case.id.starts_with(OWN)
            && !self.not_run.contains(&case.id)
            && !self.has_recorded(case)
    }

    /// Whether the file shows that a case which it does not list was not measured.
    #[doc(hidden)]
    pub fn lacks_verdict_of(&self, id: &str) -> bool {
        !self.ran.is_empty() && !self.ran.contains_key(id) && !self.expectations.contains_key(id)
    }

    /// Begins an update with this catalogue. The first update notes all its cases, so that a run of a few cases does not make
    /// the others look new.
    pub(super) fn note_catalogue(&mut self, cases: &[Case]) {
        let ids = std::collections::BTreeSet::from_iter(cases.iter().map(|case| &case.id));
        if self.ran.is_empty() {
            let built_in = ids.iter().filter(|id| !id.starts_with(OWN));
            self.not_run = built_in.map(|id| (*id).clone()).collect();
        }
        self.not_run.retain(|id| ids.contains(id));
        self.ran
            .retain(|id, _| id.starts_with(OWN) || ids.contains(id));
    }

    /// Records that a case ran. `is_conclusive`: its entry now states the result of this run.
    pub(super) fn note_run(&mut self, case: &Case, run: &CaseRun, is_conclusive: bool) {
        if is_conclusive {
            let recorded = RecordedVerdict {
                verdict: run.verdict,
                case_checksum: case_checksum(case),
            };
            self.ran.insert(case.id.clone(), recorded);
            self.not_run.remove(&case.id);
        } else if !self.has_recorded(case) {
            self.ran.remove(&case.id);
            self.not_run.insert(case.id.clone());
        }
    }

    /// Follows a change of one entry that was made without a run.
    pub(super) fn revise_verdict(&mut self, id: &str, verdict: Verdict) {
        if let Some(recorded) = self.ran.get_mut(id) {
            recorded.verdict = verdict;
        }
    }
}
