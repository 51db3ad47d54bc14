//! Which cases an expectation file has seen, and so can hold to their verdicts.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Expectations, OWN};
use crate::case::Case;
use crate::released;
use crate::verdict::{CaseResult, Verdict};

/// The fields of a case file that do not decide which responses it accepts.
const REMARKS: [&str; 8] = [
    "$schema",
    "title",
    "why",
    "note",
    "clauses",
    "records",
    "replaces",
    "dimension",
];

/// The way of running cases. It grows when an unchanged case can find more in an unchanged service. Release 0.2.0 had the first.
const REVISION: u32 = 4;
/// From this revision on, blame rests on evidence about each item.
const REVISION_OF_BLAME: u32 = 3;
/// From this revision on, cases get as far as they do today.
const REVISION_OF_DETOURS: u32 = 2;
/// Takes the place of a revision during a run, if the case has had another text.
const EARLIER_TEXT: u32 = 0;

/// How far the entry of a case can be compared with its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Age {
    Current,
    /// An earlier release ran the same case, and may not have come as far in it.
    EarlierRelease,
    /// The case had another text. It demands no more than it did, but its differences may have other names.
    EarlierText,
    /// Release 0.2.0 has changed the case since, and may have made it demand more.
    LaxerText,
    /// The file does not know the case.
    NoEntry,
}

/// The verdict of a case at an update, and the version of the case that got it. A file holds it as `pass 1a2b3c4d r4`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct RecordedVerdict {
    verdict: Verdict,
    case_checksum: u32,
    revision: u32,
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
    pub(super) fn has_recorded(&self, case: &Case) -> bool {
        let recorded = self.ran.get(&case.id);
        recorded.is_some_and(|it| it.case_checksum == case_checksum(case))
    }

    /// Marks the entries of the cases whose text has changed, for one run. A user may have changed a case of their own in any
    /// way, so its verdict binds nobody.
    pub(super) fn note_changed_cases(&mut self, cases: &[Case]) {
        for case in cases {
            if self.has_recorded(case) {
                continue;
            }
            if case.id.starts_with(OWN) {
                self.ran.remove(&case.id);
            } else if let Some(recorded) = self.ran.get_mut(&case.id) {
                recorded.revision = EARLIER_TEXT;
            }
        }
    }

    /// Up to release 0.3.0, blame depended on which cases had run before. It binds nobody, for one run.
    pub(super) fn forget_earlier_blame(&mut self) {
        for (id, known) in &mut self.differences {
            if self
                .ran
                .get(id)
                .is_none_or(|it| it.revision < REVISION_OF_BLAME)
            {
                known.forget_blame();
            }
        }
    }

    /// Whether the entry of a case blames by evidence about each item.
    pub fn has_evidence_of_blame(&self, id: &str) -> bool {
        self.ran
            .get(id)
            .is_some_and(|it| it.revision >= REVISION_OF_BLAME)
    }

    /// Whether an update of release 0.1d or earlier wrote this file. Those had no relations, and did not say what ran.
    pub(super) fn is_of_first_releases(&self) -> bool {
        self.ran.is_empty() && self.not_run.is_empty() && !self.measured_on.is_empty()
    }

    /// The user's own cases are always current, and so is a file that the user has written.
    pub(super) fn age_of(&self, id: &str) -> Age {
        match self.ran.get(id).map(|it| it.revision) {
            _ if id.starts_with(OWN) => Age::Current,
            _ if self.is_of_first_releases() => match released::has_changed_since_0_1d(id) {
                Some(false) => Age::EarlierRelease,
                Some(true) => Age::LaxerText,
                None if self.expectations.contains_key(id) => Age::Current,
                None => Age::NoEntry,
            },
            _ if self.ran.is_empty() => Age::Current,
            None if self.not_run.contains(id) => Age::Current,
            None => Age::NoEntry,
            Some(EARLIER_TEXT) => Age::EarlierText,
            Some(revision) if revision < REVISION_OF_DETOURS => Age::EarlierRelease,
            Some(_) => Age::Current,
        }
    }

    /// Whether an earlier release has recorded one of these cases.
    pub fn is_of_earlier_release<'i>(&self, mut ids: impl Iterator<Item = &'i str>) -> bool {
        self.is_of_first_releases()
            || ids.any(|id| {
                self.ran
                    .get(id)
                    .is_some_and(|it| it.revision < REVISION_OF_DETOURS)
            })
    }

    /// Whether the file shows that a case which it does not list was not measured.
    pub fn lacks_verdict_of(&self, id: &str) -> bool {
        let is_unknown = match self.ran.is_empty() {
            true => self.age_of(id) == Age::NoEntry,
            false => !self.ran.contains_key(id),
        };
        is_unknown && !self.expectations.contains_key(id)
    }

    /// Begins an update with this catalogue. The first update notes all its cases, so that a run of a few cases does not make
    /// the others look new.
    pub(super) fn note_catalogue(&mut self, ids: &std::collections::BTreeSet<&str>) {
        if self.ran.is_empty() {
            let built_in = ids.iter().filter(|id| !id.starts_with(OWN));
            self.not_run = built_in.map(|id| (*id).to_owned()).collect();
        }
        self.not_run.retain(|id| ids.contains(id.as_str()));
        self.ran
            .retain(|id, _| id.starts_with(OWN) || ids.contains(id.as_str()));
    }

    /// Records that a case ran. `is_conclusive`: its entry now states the result of this run.
    pub(super) fn note_run(&mut self, case: &Case, run: &CaseResult, is_conclusive: bool) {
        if is_conclusive {
            let recorded = RecordedVerdict {
                verdict: run.verdict,
                case_checksum: case_checksum(case),
                revision: REVISION,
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
