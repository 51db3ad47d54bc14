//! Compares the rows of the promises with a file of expectations.
//!
//! | the promise is | and the file | exit status |
//! | --- | --- | --- |
//! | broken | lists all that breaks it: the failures of cases by their entries, and those of generated programs by their causes | 0, and otherwise 1 |
//! | not offered | says that it was kept | 1 |
//! | not judged | says so too | 0 |
//! | judged only in part | says that it was kept | 3 |
//! | kept | says that it is broken | 1 if a case is repaired, and otherwise 0, because another seed may miss a defect |

use std::collections::BTreeMap;

use lookback_case_format::corpus::Corpus;
use lookback_findings::finding::Finding;
use lookback_stored_files::expectations::{Expectations, ExpectedRow, Standing};

use super::{Answer, PromiseRow, breach, case_of, run_of};
use crate::check::Promise;
use crate::report::{CaseReport, Report};

/// The answers to record in the expectations: one for each promise of which any case has run.
pub fn expected_rows(report: &Report) -> BTreeMap<String, ExpectedRow> {
    let mut rows = BTreeMap::new();
    for (row, promise) in report.promises.iter().zip(Promise::all()) {
        if promise.sample.iter().any(|it| run_of(report, it).is_some()) {
            let reason = row.reason.clone().filter(|_| row.answer != Answer::Kept);
            let expected = ExpectedRow { answer: row.answer, reason: reason.unwrap_or_default() };
            rows.insert(row.id.to_owned(), expected);
        }
    }
    rows
}

/// Adds to each row the answer that the `file` expects.
pub fn compare_with_expectations(report: &mut Report, corpus: &Corpus, file: &Expectations) {
    let mut rows = std::mem::take(&mut report.promises);
    for (row, promise) in rows.iter_mut().zip(Promise::all()) {
        row.expected_answer = file.promises.get(row.id).map(|it| it.answer);
        let is_listed = row.expected_answer == Some(row.answer);
        let deciding = report.cases.iter().find(|it| Some(&it.id) == row.case.as_ref());
        row.is_expected = match (row.answer, deciding) {
            (Answer::Kept | Answer::NotOffered, _) => false,
            (_, None) => is_listed,
            (Answer::NotJudged, Some(run)) => is_listed || (run.expected.is_some() && is_as_listed(run)),
            (Answer::Broken, Some(run)) => lists_breach(row, run) && !has_new_breach(corpus, report, promise),
        };
    }
    report.promises = rows;
}

fn is_as_listed(run: &CaseReport) -> bool {
    (run.standing == Standing::Expected && !run.is_new()) || run.is_repair()
}

/// The findings of a case that the file does not list.
fn unlisted(run: &CaseReport) -> Vec<&Finding> {
    match is_as_listed(run) || run.standing == Standing::Weak {
        true => Vec::new(),
        false => run.new_findings(),
    }
}

fn lists_breach(row: &PromiseRow, deciding: &CaseReport) -> bool {
    match &row.breach {
        Some(breach) => !unlisted(deciding).contains(&&**breach),
        None => is_as_listed(deciding),
    }
}

/// Whether a case of the promise breaks it in a way that the file does not list. A known defect must not hide a second
/// one.
fn has_new_breach(corpus: &Corpus, report: &Report, promise: &Promise) -> bool {
    promise.sample.iter().any(|sampled| {
        let ran = run_of(report, sampled).zip(case_of(corpus, sampled));
        ran.is_some_and(|(run, case)| !breach::of(promise, case, &unlisted(run)).is_empty())
    })
}

impl PromiseRow {
    /// Whether the expectations call the promise broken, but it is kept.
    pub(super) fn is_mended(&self) -> bool {
        self.answer == Answer::Kept && self.expected_answer == Some(Answer::Broken)
    }
}

/// A message for each promise that is kept because a listed case is repaired. The outdated entry in the expectations
/// would hide the next regression.
pub fn repairs(report: &Report) -> Vec<String> {
    let mut sentences = Vec::new();
    for (row, promise) in report.promises.iter().zip(Promise::all()) {
        let mut runs = promise.sample.iter().filter_map(|it| run_of(report, it));
        if row.is_mended() && runs.any(CaseReport::is_repair) {
            sentences.push(format!("got better: {}; add --update-expectations", row.text));
        }
    }
    sentences
}
