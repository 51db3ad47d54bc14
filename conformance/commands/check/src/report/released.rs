//! The functions of the released API, which take a [`Report`] and so read its findings back from their released wording.
//!
//! The fields of [`CaseReport`] are fixed, so its `reason` holds the changes of a known failure, one on each line.

use std::collections::{BTreeMap, VecDeque};

use lookback_cases::corpus::Corpus;
use lookback_cases::expectations::changes::{Change, CountsAtPlace};
use lookback_cases::finding::{Finding, Findings, Kind};
use lookback_cases::pattern::difference::shortened;
use lookback_cases::released::wording;

use super::causes::Cause;
use super::changes::CaseChange;
use super::terminal::Layout;
use super::{CaseReport, Judged, JudgedCase, Outcome, Report};

const FAILURE_CHANGED: &str = "the known failure has changed\n";
const GONE: &str = "gone: ";
const WRONG_ITEMS: &str = ": wrong items";
const COUNTS_START: &str = "; differences here: ";
/// How much of the expected and of the actual value a line holds, in characters.
const VALUE_CHARS_MAX: usize = 300;

fn new_line(finding: &Finding) -> String {
    let mut difference = wording::difference(finding);
    if let Kind::Listed { .. } = finding.kind {
        difference
            .got
            .truncate(difference.got.rfind(" [id ").unwrap_or(usize::MAX));
    }
    difference.expected = shortened(&difference.expected, VALUE_CHARS_MAX);
    difference.got = shortened(&difference.got, VALUE_CHARS_MAX);
    format!("new: {}: {difference}", wording::step(finding)).replace(['\n', '\r'], " ")
}

/// The `reason` of a known failure that has changed.
pub(super) fn reason_of(findings: &Findings, changes: &[Change]) -> Option<String> {
    let lines = changes.iter().filter_map(|change| match change {
        Change::New { position, counts } => {
            let counts = counts.map(|it| {
                let bound = if it.is_rounded { "at most " } else { "" };
                format!("{COUNTS_START}{bound}{} before, {} now", it.before, it.now)
            });
            Some(new_line(findings.0.get(*position)?) + &counts.unwrap_or_default())
        }
        Change::Gone { step, pointer } => Some(
            format!("{GONE}{step}{WRONG_ITEMS} {pointer}")
                .trim_end()
                .to_owned(),
        ),
    });
    (!changes.is_empty()).then(|| FAILURE_CHANGED.to_owned() + &Vec::from_iter(lines).join("\n"))
}

fn change_of(line: &str, findings: &Findings) -> Change {
    if let Some(gone) = line.strip_prefix(GONE) {
        let (step, pointer) = gone.rsplit_once(WRONG_ITEMS).unwrap_or((gone, ""));
        let (step, pointer) = (step.to_owned(), pointer.trim().to_owned());
        return Change::Gone { step, pointer };
    }
    let mut all = findings.0.iter().enumerate();
    // A line that no finding fits still says that something is new.
    let (position, rest) = all
        .find_map(|(position, it)| Some((position, line.strip_prefix(&new_line(it))?)))
        .unwrap_or((usize::MAX, ""));
    let mut numbers = rest.split(' ').filter_map(|it| it.parse().ok());
    let counts = numbers
        .next()
        .zip(numbers.next())
        .map(|(before, now)| CountsAtPlace {
            before,
            is_rounded: rest.contains("at most"),
            now,
        });
    Change::New { position, counts }
}

impl From<&CaseReport> for JudgedCase {
    fn from(view: &CaseReport) -> Self {
        let failure = view.failure.as_ref().map(Findings::from);
        let text = view
            .reason
            .as_ref()
            .and_then(|it| it.strip_prefix(FAILURE_CHANGED));
        let lines = text.into_iter().flat_map(str::lines);
        Self {
            changes: lines
                .filter_map(|it| Some(change_of(it, failure.as_ref()?)))
                .collect(),
            view: view.clone(),

            dimension: None,
            failure,
        }
    }
}

impl From<&Report> for Judged {
    fn from(view: &Report) -> Self {
        Self::new(view.clone(), BTreeMap::new())
    }
}

pub mod terminal {
    use super::super::terminal as view;
    use super::*;

    /// Renders the report without wrapping. `verbose` also shows expected failures in full.
    pub fn text(report: &Report, verbose: bool) -> String {
        with_layout(
            report,
            Layout {
                verbose,
                ..Layout::default()
            },
        )
    }

    /// Renders the report with a layout.
    pub fn with_layout(report: &Report, layout: Layout) -> String {
        with_outcome(report, layout, &Outcome::of(report))
    }

    /// Renders the report with a given outcome.
    pub fn with_outcome(report: &Report, layout: Layout, outcome: &Outcome) -> String {
        let is_gate = report.cases.iter().any(|case| case.expected.is_some());
        view::render(&report.into(), layout, outcome, [is_gate, false], None)
    }

    /// The violated clause, what was expected and why, what came back, and how to repeat it.
    pub fn details(case: &CaseReport) -> String {
        view::details_of(&case.into())
    }

    /// Renders the headline and details of a single case, wrapped at `columns`. Long requests and responses are truncated.
    pub fn one(case: &CaseReport, columns: Option<usize>) -> String {
        view::of_case(&case.into(), columns)
    }
}

pub mod json {
    use super::*;

    /// The whole report.
    pub fn text(report: &Report) -> String {
        with_outcome(report, &Outcome::of(report))
    }

    /// Renders the report with a given outcome.
    pub fn with_outcome(report: &Report, outcome: &Outcome) -> String {
        crate::report::json::render(&report.into(), outcome, None, None, None)
    }
}

pub mod junit {
    use super::*;

    /// The whole report.
    ///
    /// # Errors
    /// Serialisation fails.
    pub fn text(report: &Report) -> Result<String, quick_junit::SerializeError> {
        with_outcome(report, &Outcome::of(report))
    }

    /// Renders the report with a given outcome.
    ///
    /// # Errors
    /// Serialisation fails.
    pub fn with_outcome(
        report: &Report,
        outcome: &Outcome,
    ) -> Result<String, quick_junit::SerializeError> {
        crate::report::junit::render(&report.into(), outcome)
    }
}

pub mod page {
    use super::*;

    /// Renders the page. `before` is an earlier report of the same target.
    pub fn text(report: &Report, corpus: &Corpus, before: Option<&Report>) -> String {
        with_outcome(report, corpus, before, &Outcome::of(report))
    }

    /// Renders the report with a given outcome.
    pub fn with_outcome(
        report: &Report,
        corpus: &Corpus,
        before: Option<&Report>,
        outcome: &Outcome,
    ) -> String {
        let before = before.map(Judged::from);
        crate::report::page::render(
            &report.into(),
            corpus,
            before.as_ref(),
            outcome,
            crate::report::page::Gate::None,
        )
    }
}

pub mod actions {
    use super::*;

    /// An `::error` annotation for each unexpected or inconclusive verdict, up to GitHub's limit for one step.
    pub fn annotations(report: &Report) -> String {
        crate::report::actions::render_annotations(&report.into())
    }

    /// The job summary: conformance levels, totals, changes since the baseline, and each unexpected verdict with its rerun command.
    pub fn summary(report: &Report, changes: Option<&[CaseChange]>) -> String {
        summary_with_outcome(report, changes, &Outcome::of(report))
    }

    /// Renders the report with a given outcome.
    pub fn summary_with_outcome(
        report: &Report,
        changes: Option<&[CaseChange]>,
        outcome: &Outcome,
    ) -> String {
        crate::report::actions::render_summary(&report.into(), changes, outcome)
    }
}

pub mod changes {
    use super::super::changes as view;
    use super::*;

    /// The cases whose results changed between two runs, sorted by id.
    pub fn moves(before: &Report, now: &Report) -> Vec<CaseChange> {
        view::between(&before.into(), &now.into())
    }

    /// The outcome of a comparison. It fails on a regression, or on wrong data in a case that was not judged before.
    pub fn outcome(before: &Report, now: &Report) -> Outcome {
        view::outcome_between(&before.into(), &now.into())
    }

    /// The changes as text: regressions, new passes, other changes, and totals.
    pub fn text(before: &Report, now: &Report) -> String {
        view::render(&before.into(), &now.into())
    }
}

pub mod causes {
    use super::super::causes as view;
    use super::*;

    /// Groups the failing cases by their most severe difference. The groups are in the order in which to fix them.
    pub fn group_failures<'a>(cases: impl IntoIterator<Item = &'a CaseReport>) -> Vec<Cause> {
        view::of(&Vec::from_iter(cases.into_iter().map(JudgedCase::from)))
    }

    /// Groups cases for review with `lookback triage`: failures by cause, then the other cases by verdict and reason. Each group
    /// comes with its title.
    pub fn triage_groups<'a>(cases: &[&'a CaseReport]) -> VecDeque<(String, Vec<&'a CaseReport>)> {
        let judged = Vec::from_iter(cases.iter().copied().map(JudgedCase::from));
        let original = |case: &JudgedCase| cases.iter().copied().find(|it| it.id == case.id);
        let groups = view::for_triage(&Vec::from_iter(&judged)).into_iter();
        groups
            .map(|(title, fields)| (title, fields.into_iter().filter_map(original).collect()))
            .collect()
    }
}
