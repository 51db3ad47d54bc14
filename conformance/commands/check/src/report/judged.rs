//! A report with the findings themselves, of which every output format is a view.

use std::collections::BTreeMap;
use std::ops::Deref;

use lookback_cases::case::dimension::Dimension;
use lookback_cases::expectations::changes::{Change, CountsAtPlace};
use lookback_cases::expectations::{OWN, Standing};
use lookback_cases::finding::{Finding, Findings, Tier};
use lookback_cases::run::Verdict;
use lookback_cases::words;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{CaseReport, Report};

/// What a failing case has found.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Found {
    pub findings: Findings,
    /// How that differs from its known failure.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<Change>,
    /// What the case varies on its path.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dimension: Option<Dimension>,
}

/// One case, with the form that a file has of it.
#[derive(Clone, Debug)]
pub struct JudgedCase {
    pub view: CaseReport,
    pub failure: Option<Findings>,
    pub changes: Vec<Change>,
    pub dimension: Option<Dimension>,
}

/// A whole run, with the form that a file has of it.
#[derive(Clone, Debug)]
pub struct Judged {
    view: Report,
    pub cases: Vec<JudgedCase>,
    /// Only a run of `--profile promises` has them.
    pub promises: Vec<super::promises::Row>,
}

impl Deref for JudgedCase {
    type Target = CaseReport;

    fn deref(&self) -> &CaseReport {
        &self.view
    }
}

impl Deref for Judged {
    type Target = Report;

    fn deref(&self) -> &Report {
        &self.view
    }
}

impl Judged {
    /// A case that `found` lacks is read from its wording.
    pub fn new(view: Report, mut found: BTreeMap<String, Found>) -> Self {
        let cases = view.cases.iter().map(|case| match found.remove(&case.id) {
            Some(Found {
                findings,
                changes,
                dimension,
            }) => JudgedCase {
                dimension,
                failure: case.failure.is_some().then_some(findings),
                view: case.clone(),
                changes,
            },
            None => case.into(),
        });
        let cases = cases.collect();
        Self {
            view,
            cases,
            promises: Vec::new(),
        }
    }

    /// What the failing cases have found, by id.
    pub fn found(&self) -> BTreeMap<String, Found> {
        found_in(&self.cases)
    }

    /// Changes the stored form.
    #[must_use]
    pub fn edited(self, edit: impl FnOnce(&mut Report)) -> Self {
        let (found, mut view) = (self.found(), self.view);
        edit(&mut view);
        Self {
            promises: self.promises,
            ..Self::new(view, found)
        }
    }

    /// Adds the rows of the promises.
    #[must_use]
    pub fn with_promises(mut self, corpus: &lookback_cases::corpus::Corpus) -> Self {
        self.promises = super::promises::rows(corpus, &self);
        self
    }
}

pub(super) fn found_in(cases: &[JudgedCase]) -> BTreeMap<String, Found> {
    let found = cases.iter().filter_map(|case| {
        let (findings, changes) = (case.failure.clone()?, case.changes.clone());
        Some((
            case.id.clone(),
            Found {
                findings,
                changes,
                dimension: case.dimension,
            },
        ))
    });
    found.collect()
}

/// How to run the case with this id, in few words. `--case` knows only the catalogue, so a user's case gets its whole command.
pub(super) fn selector<'a>(cases: impl IntoIterator<Item = &'a JudgedCase>, id: &str) -> String {
    let own = cases
        .into_iter()
        .find(|it| it.id == id && id.starts_with(OWN));
    own.map_or_else(|| format!("--case {id}"), |it| it.repeat.clone())
}

impl JudgedCase {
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

    fn news(&self) -> impl Iterator<Item = (&Finding, Option<CountsAtPlace>)> {
        self.changes.iter().filter_map(|change| match change {
            Change::New { position, counts } => {
                Some((self.failure.as_ref()?.0.get(*position)?, *counts))
            }
            Change::Gone { .. } => None,
        })
    }

    /// The findings that the expectations do not know. Of a failure that has not changed, these are all.
    pub(super) fn new_findings(&self) -> Vec<&Finding> {
        match Vec::from_iter(self.news().map(|(it, _)| it)) {
            new if new.is_empty() => self.findings(),
            new => new,
        }
    }

    /// For a new finding of a known failure: how many differences its place had and has, as in `3 before, 5 now`.
    pub(super) fn counts_of(&self, finding: &Finding) -> Option<String> {
        let (_, counts) = self.news().find(|(it, _)| *it == finding)?;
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
        let new = self.news().map(|(it, counts)| {
            let counts = counts.map(|it| format!("; differences here: {}", counts_in_words(it)));
            let (step, difference) = (words::step(it), words::difference(it));
            format!("new: {step}: {difference}{}", counts.unwrap_or_default())
                .replace(['\n', '\r'], " ")
        });
        new.chain(self.gone().map(|it| format!("gone: {it}")))
            .collect()
    }

    /// Why there is neither pass nor fail, or what else happened to the case.
    pub(super) fn why(&self) -> Option<String> {
        let reason = self.reason.as_ref().filter(|_| self.changes.is_empty());
        reason.map(|it| words::plain_names(it))
    }
}

fn counts_in_words(
    CountsAtPlace {
        before,
        is_rounded,
        now,
    }: CountsAtPlace,
) -> String {
    let bound = if is_rounded { "at most " } else { "" };
    let others = if before == now {
        ", but other ones"
    } else {
        ""
    };
    format!("{bound}{before} before, {now} now{others}")
}
