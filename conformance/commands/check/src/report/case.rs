//! One case of a report: its result, and how that compares with the expectations. Every output format is a view of it.

use std::ops::{Deref, DerefMut};

use lookback_case_format::case::dimension::Dimension;
use lookback_case_format::corpus::Strength;
use lookback_case_format::program::ProgramKind;
use lookback_findings::finding::{Finding, Findings, Tier};
use lookback_findings::words;
use lookback_reporting::failure_report::FailureReport;
use lookback_runner::run::{CaseResult, Verdict};
use lookback_stored_files::expectations::changes::{Change, CountsAtPlace};
use lookback_stored_files::expectations::{OWN, Standing};
use serde::{Deserialize, Serialize};

use super::NEW_CASE;
use super::stored::StoredCase;

/// The result of a case, with its evidence and its standing. It dereferences to the result.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(from = "StoredCase", into = "StoredCase")]
pub struct CaseReport {
    pub result: CaseResult,
    pub title: String,
    /// The id of the clause that the case is reported under.
    pub clause: String,
    /// What that clause states.
    pub statement: String,
    pub strength: Strength,
    /// When DynamoDB was last seen to follow the clause.
    pub last_seen: Option<String>,
    /// The sources of the clause, then the cited observations of DynamoDB.
    pub evidence: Vec<String>,
    /// How the verdict compares with the expected one.
    pub standing: Standing,
    /// The reason given in the expectation file.
    pub expected: Option<String>,
    /// Whether the expectation file is too old to tell if this verdict is a change of the service.
    pub needs_update: bool,
    /// How its failure differs from the known one.
    pub changes: Vec<Change>,
    /// What the case varies on its path.
    pub dimension: Option<Dimension>,
    /// The command that repeats this case.
    pub repeat: String,
    /// The failure of a long history after shrinking, which a report prints in place of all the history's calls.
    pub shrunk: Option<FailureReport>,
}

impl Deref for CaseReport {
    type Target = CaseResult;

    fn deref(&self) -> &CaseResult {
        &self.result
    }
}

impl DerefMut for CaseReport {
    fn deref_mut(&mut self) -> &mut CaseResult {
        &mut self.result
    }
}

/// How to run the case with this id, in few words. `--case` knows only the catalogue, so a user's case gets its whole
/// command.
pub(super) fn selector<'a>(cases: impl IntoIterator<Item = &'a CaseReport>, id: &str) -> String {
    let own = cases.into_iter().find(|it| it.id == id && id.starts_with(OWN));
    own.map_or_else(|| format!("--case {id}"), |it| it.repeat.clone())
}

impl CaseReport {
    /// Derived from the id, because a report does not hold the case's steps.
    pub(crate) fn kind(&self) -> ProgramKind {
        ProgramKind::of_id(&self.id)
    }

    /// The feature area of the case, such as `restore`: the first part of its id.
    pub fn capability(&self) -> &str {
        self.id.split('/').next().unwrap_or_default()
    }

    pub(crate) fn is_judged(&self) -> bool {
        matches!(self.verdict, Verdict::Pass | Verdict::Fail)
    }

    /// Whether a failure rests on weak evidence. A user's own case needs none.
    pub(super) fn is_weak(&self) -> bool {
        self.strength.is_weak() && !self.id.starts_with(OWN)
    }

    /// Whether the verdict differs from the expectations, but the case is newer than they are.
    pub(super) fn is_new(&self) -> bool {
        self.expected.as_deref() == Some(NEW_CASE)
    }

    /// The most severe kind of difference; `None` unless the case failed.
    pub fn tier(&self) -> Option<Tier> {
        self.failure.as_ref().map(Findings::tier)
    }

    /// Whether the case is better than its expectation: it passes, or only known differences are gone.
    pub(super) fn is_repair(&self) -> bool {
        let is_gone = |it: &Change| matches!(it, Change::Gone { .. });
        let are_only_gone = !self.changes.is_empty() && self.changes.iter().all(is_gone);
        self.standing == Standing::Unexpected && (self.verdict == Verdict::Pass || are_only_gone)
    }

    /// Whether the user has to look at the case: it is not as expected, and no repair.
    pub(super) fn needs_attention(&self) -> bool {
        self.standing != Standing::Expected && !self.is_repair()
    }

    pub(super) fn findings(&self) -> Vec<&Finding> {
        self.failure.iter().flat_map(Findings::counted).collect()
    }

    /// The last lines that the service has printed during the step of a finding.
    pub(super) fn printed_at(&self, finding: &Finding) -> &[String] {
        let mut all = self.failure.iter().flat_map(|it| &it.0);
        let first = all.find(|it| it.step == finding.step && !it.printed.is_empty());
        first.map_or(&[], |it| &it.printed)
    }

    fn added_findings(&self) -> impl Iterator<Item = (&Finding, Option<CountsAtPlace>)> {
        self.changes.iter().filter_map(|change| match change {
            Change::New { position, counts } => Some((self.failure.as_ref()?.0.get(*position)?, *counts)),
            Change::Gone { .. } => None,
        })
    }

    /// The findings that the expectations do not list, or all findings if none is marked as new.
    pub(super) fn new_findings(&self) -> Vec<&Finding> {
        match Vec::from_iter(self.added_findings().map(|(it, _)| it)) {
            new if new.is_empty() => self.findings(),
            new => new,
        }
    }

    /// For a new finding of a known failure: how many differences its place had and has, as in `3 before, 5 now`.
    pub(super) fn counts_of(&self, finding: &Finding) -> Option<String> {
        let (_, counts) = self.added_findings().find(|(it, _)| *it == finding)?;
        counts.map(counts_in_words)
    }

    /// The known differences in the data that no longer occur.
    pub(super) fn gone(&self) -> impl Iterator<Item = String> {
        self.changes.iter().filter_map(|change| match change {
            Change::Gone { step, .. } => Some(format!("{}: wrong items", words::plain_names(step))),
            Change::New { .. } => None,
        })
    }

    /// One line for each change of a known failure.
    pub(super) fn change_lines(&self) -> Vec<String> {
        let new = self.added_findings().map(|(it, counts)| {
            let counts = counts.map(|it| format!("; differences here: {}", counts_in_words(it)));
            let (step, difference) = (words::step(it), words::difference(it));
            format!("new: {step}: {difference}{}", counts.unwrap_or_default()).replace(['\n', '\r'], " ")
        });
        new.chain(self.gone().map(|it| format!("gone: {it}"))).collect()
    }

    /// Why there is neither pass nor fail, or what else happened to the case.
    pub(super) fn why(&self) -> Option<String> {
        let reason = self.reason.as_ref().filter(|_| self.changes.is_empty());
        reason.map(|it| words::plain_names(it))
    }
}

fn counts_in_words(counts: CountsAtPlace) -> String {
    let (before, now) = (counts.before, counts.now);
    let bound = if counts.is_rounded { "at most " } else { "" };
    let others = if before == now { ", but other ones" } else { "" };
    format!("{bound}{before} before, {now} now{others}")
}
