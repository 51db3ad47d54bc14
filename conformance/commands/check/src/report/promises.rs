//! Which promises a service keeps: the answer of `--profile promises`.
//!
//! A *promise* is one of DynamoDB's guarantees. It has a *sample* of cases, and one *row* in the report. Each case has
//! a *sign*. The sign that comes first in this table, which follows `PromiseSign::rank`, gives the row its [`Answer`]:
//!
//! | sign | the case | the promise is |
//! | --- | --- | --- |
//! | `Broken` | has a [breach](breach) | broken |
//! | `NotOffered` | uses an operation that the service lacks | not offered |
//! | `Stopped` | was stopped by another defect or a time-out | not judged (status 3) |
//! | `LeftOut`, `Hurried`, `TakesDays` | needs what the test setup lacks | not judged (status 3 if no case is `Kept`) |
//! | `Kept` | has passed | kept |
//!
//! A *long history* is a case with far more steps than any one failure needs. Some cases do not count, and a kept row
//! names them: an optional one that could not run, `NotOffered` if a long history has passed, `LacksSetting` (its
//! set-up was rejected), and `WeakFailure` (the rule that it breaks is inferred, ambiguous or from a single source).
//!
//! Of several cases with the same sign, the simplest gives the reason. The [`generated`] programs may then break a row,
//! and [shrinking](Shrunk) finds the reason for a failure of a long history. Finally, a [loss](losses) of data in any
//! case overrules "kept" for its recovery path. With [expectations](expected), only unlisted answers fail the run.

mod breach;
mod expected;
mod formats;
mod generated;
mod limits;
mod losses;
mod rates;
mod shrunk;
mod sign;
mod sparing;

use std::collections::BTreeSet;

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_command::counted;
use lookback_findings::finding::{Finding, RecoveryPath, Verdict, Wanted};
use lookback_findings::margins::DAY_S;
use lookback_findings::words;
use lookback_gate::evidence::{Coverage, Evidence};
use lookback_gate::outcome::nothing_unexpected;
use lookback_reporting::failure_report::FailureReport;
pub use lookback_stored_files::expectations::PromiseAnswer as Answer;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{CaseReport, Outcome, Report};
use crate::check::{Promise, Sampled, Selection};
pub use expected::{compare_with_expectations, expected_rows};
pub(crate) use formats::junit_tests;
pub use formats::{MARKS, extent, markdown, section, text};
pub use limits::{add_throttles, demand_limits};
pub(super) use losses::tells;
pub use shrunk::Shrunk;
use sign::{PromiseSign, other_defect, shown as sign_of};
pub(crate) use sparing::TableOfPromises;

pub const PROFILE: &str = "promises";

/// One promise, and whether the service keeps it.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "Promise")]
pub struct PromiseRow {
    /// Its id in `corpus/promises.json`.
    pub id: &'static str,
    /// The promise.
    pub text: &'static str,
    /// The clauses that make it up.
    pub clauses: &'static [String],
    /// What the run has shown.
    pub answer: Answer,
    /// How it is broken, why it is not judged or not offered, or in which way it is kept.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// How far a promise is kept that is not judged as a whole.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shown: Option<String>,
    /// The id of the case that has broken it, or that another defect or a time-out has stopped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub case: Option<String>,
    /// What was not tested of a promise that is kept.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<String>,
    /// What the service has done where the promise leaves it a choice, and other defects that its programs have met.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub seen: Vec<String>,
    /// Whether it is not kept, and the expectations say so.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_expected: bool,
    /// What the expectations say of it, if the run has them and they have its row.
    #[serde(skip)]
    expected_answer: Option<Answer>,
    /// Whether it is not judged only because the test setup leaves out a part, and the rest is kept.
    #[serde(skip)]
    is_partly_kept: bool,
    /// The finding of `case` that has broken it.
    #[serde(skip)]
    pub breach: Option<Box<Finding>>,
    /// Whether only shrinking can tell what that failure needs.
    #[serde(skip)]
    pub is_vague: bool,
    /// Whether its reason begins with the long wait of its case, which the failure may not need.
    #[serde(skip)]
    names_wait: bool,
    /// That failure after shrinking.
    #[serde(skip)]
    failure_report: Option<FailureReport>,
}

/// What a table needs of a row in a JSON report.
#[derive(Deserialize)]
pub(super) struct StoredRow {
    id: String,
    answer: Answer,
    reason: Option<String>,
    shown: Option<String>,
}

impl StoredRow {
    /// `None` if this release does not know the promise.
    pub(super) fn into_row(self) -> Option<PromiseRow> {
        let promise = Promise::all().iter().find(|it| it.id == self.id)?;
        Some(PromiseRow { shown: self.shown, ..PromiseRow::new(promise, self.answer, self.reason) })
    }
}

impl PromiseRow {
    fn new(promise: &'static Promise, answer: Answer, reason: Option<String>) -> Self {
        Self {
            id: &promise.id,
            text: &promise.text,
            clauses: &promise.clauses,
            answer,
            reason,
            shown: None,
            case: None,
            left_out: Vec::new(),
            seen: Vec::new(),
            is_expected: false,
            expected_answer: None,
            is_partly_kept: false,
            breach: None,
            is_vague: false,
            names_wait: false,
            failure_report: None,
        }
    }

    /// Whether a generated program could still break it.
    pub fn is_open(&self) -> bool {
        matches!(self.answer, Answer::Kept | Answer::NotJudged)
    }

    /// Replaces the row's answer, because other results have shown more.
    pub(super) fn overrule(&mut self, answer: Answer, reason: String, case: Option<&str>) {
        self.answer = answer;
        self.reason = Some(reason);
        self.case = case.map(str::to_owned);
        self.shown = None;
        self.left_out.clear();
        self.is_partly_kept = false;
    }

    /// Withdraws "kept" from a row whose cases have passed, without giving status 3.
    fn overrule_as_untried(&mut self) {
        let why = "its cases pass, but no generated program has tried to break it";
        self.overrule(Answer::NotJudged, why.to_owned(), None);
        self.is_partly_kept = true;
    }

    /// Whether the row leads to exit status 3, "not judged".
    fn is_inconclusive(&self) -> bool {
        let was_judged = self.expected_answer == Some(Answer::Kept);
        self.answer == Answer::NotJudged && !self.is_expected && (was_judged || !self.is_partly_kept)
    }

    /// Whether the row leads to exit status 1.
    fn fails(&self) -> bool {
        match self.answer {
            Answer::Broken => !self.is_expected,
            Answer::NotOffered => self.expected_answer == Some(Answer::Kept),
            Answer::Kept | Answer::NotJudged => false,
        }
    }
}

/// The row of each promise, from all cases and generated programs of a report.
pub fn whole_rows(corpus: &Corpus, report: &Report, shrunk: &[Shrunk], is_strict: bool) -> Vec<PromiseRow> {
    let mut rows = rows(corpus, report);
    generated::add(&mut rows, corpus, report, shrunk);
    losses::add(&mut rows, report);
    if is_strict {
        demand_limits(&mut rows, report);
    }
    for row in &mut rows {
        shrunk::add(row, shrunk);
    }
    rows
}

/// The paths of the promises that a generated program could still break, of those that a selection is about.
pub fn open_paths(rows: &[PromiseRow], selection: &Selection) -> BTreeSet<RecoveryPath> {
    let is_selected = |it: &Sampled| it.is_optional || selection.passes_filters(&it.case);
    let mut paths = BTreeSet::new();
    for (row, promise) in rows.iter().zip(Promise::all()) {
        if row.is_open() && promise.sample.iter().all(is_selected) {
            paths.extend(promise.path);
        }
    }
    paths
}

/// The row of each promise, as far as the cases of its sample decide it.
pub fn rows(corpus: &Corpus, report: &Report) -> Vec<PromiseRow> {
    Promise::all().iter().map(|it| row(corpus, report, it)).collect()
}

fn row(corpus: &Corpus, report: &Report, promise: &'static Promise) -> PromiseRow {
    let (mut candidates, mut left_out) = (Vec::new(), Vec::new());
    let is_long = |it: &Sampled| case_of(corpus, it).is_some_and(Case::is_long_history);
    let mut sample = Vec::from_iter(&promise.sample);
    // Short cases first, because their failures are the easiest to read.
    sample.sort_by_key(|it| is_long(it));
    let signs = Vec::from_iter(sample.into_iter().map(|it| (it, sign_of(corpus, report, promise, it))));
    let has_kept_history = signs.iter().any(|(sampled, sign)| *sign == PromiseSign::Kept && is_long(sampled));
    for (sampled, sign) in signs {
        match sign {
            sign if sampled.is_optional && sign.has_not_run() => left_out.push(sampled.about.clone()),
            PromiseSign::LacksSetting | PromiseSign::WeakFailure => left_out.push(sampled.about.clone()),
            // The path works, so this case lacks something else.
            PromiseSign::NotOffered(why) if has_kept_history => left_out.push(format!("{} ({why})", sampled.about)),
            // A condition such as "after 34 days" explains the failure only if the simpler cases have passed.
            PromiseSign::Broken(mut how)
                if let Some(when) = &sampled.when
                    && candidates.iter().all(|(_, it)| *it == PromiseSign::Kept) =>
            {
                how.words = format!("{when}, {}", how.words);
                candidates.push((sampled, PromiseSign::Broken(how)));
            }
            sign => candidates.push((sampled, sign)),
        }
    }
    // A short case may only count its wrong items (`is_count`), while a long history can say what they have in common.
    let specific_words = candidates.iter().find_map(|(sampled, sign)| match sign {
        PromiseSign::Broken(how) if !how.is_count && !is_of_manifests(&how.finding) && sampled.when.is_none() => {
            Some(how.words.clone())
        }
        _ => None,
    });
    let has_kept_part = candidates.iter().any(|(_, sign)| *sign == PromiseSign::Kept);
    let deciding = candidates.into_iter().min_by_key(|(_, sign)| sign.rank());
    let (mut breach, mut shown, mut names_wait, mut is_vague) = (None, None, false, false);
    let (answer, reason, case) = match deciding {
        Some((it, PromiseSign::Broken(how))) => {
            breach = Some(how.finding);
            names_wait = it.when.is_some() && case_of(corpus, it).is_some_and(|it| it.waits_s() >= DAY_S);
            // A long wait may be incidental, and neither a long history nor a bare count says which steps matter.
            is_vague = names_wait || is_long(it) || (how.is_count && it.when.is_none());
            let words = specific_words.filter(|_| how.is_count).unwrap_or(how.words);
            (Answer::Broken, Some(words), Some(&*it.case))
        }
        Some((it, PromiseSign::Stopped(why))) => (Answer::NotJudged, Some(why), Some(&*it.case)),
        Some((it, PromiseSign::Hurried(why))) if has_kept_history => {
            shown = Some("kept in part".to_owned());
            (Answer::NotJudged, Some(format!("{} {why}", it.about)), None)
        }
        Some((_, PromiseSign::TakesDays(why))) => {
            shown = has_kept_history.then(|| "kept for the first minutes".to_owned());
            (Answer::NotJudged, Some(why), None)
        }
        Some((_, PromiseSign::LeftOut(why) | PromiseSign::Hurried(why))) => (Answer::NotJudged, Some(why), None),
        Some((_, PromiseSign::NotOffered(why))) => (Answer::NotOffered, Some(why), None),
        Some((_, PromiseSign::Kept | PromiseSign::LacksSetting | PromiseSign::WeakFailure)) => {
            (Answer::Kept, choices(report, promise, true).pop().map(str::to_owned), None)
        }
        None => (Answer::NotJudged, None, None),
    };
    if answer != Answer::Kept && shown.is_none() {
        left_out.clear();
    }
    let mut seen = Vec::from_iter(choices(report, promise, false).into_iter().map(str::to_owned));
    seen.extend(further_defect(report, promise, answer, breach.as_deref()));
    PromiseRow {
        shown,
        case: case.map(str::to_owned),
        left_out,
        seen,
        is_partly_kept: answer == Answer::NotJudged && case.is_none() && has_kept_part,
        breach,
        is_vague,
        names_wait,
        ..PromiseRow::new(promise, answer, reason)
    }
}

fn is_of_manifests(finding: &Finding) -> bool {
    finding.wanted == Wanted::Manifests
}

/// A defect that the row's answer does not mention: manifests that do not lead to the export's data, or a defect that
/// did not break the promise.
fn further_defect(report: &Report, promise: &Promise, answer: Answer, breach: Option<&Finding>) -> Option<String> {
    let mut findings = promise.sample.iter().filter_map(|it| run_of(report, it)).flat_map(CaseReport::findings);
    let further = match breach {
        Some(breach) => findings.find(|it| is_of_manifests(it) && !is_of_manifests(breach)),
        None => findings.find(|it| answer == Answer::Kept && it.tier().is_some() && !breach::is_harmless(it)),
    };
    further.map(words::cause)
}

/// The behaviours that the service has shown where a promise allows two. `are_reasons` selects those that are printed
/// as the row's reason, or else the others.
fn choices(report: &Report, promise: &'static Promise, are_reasons: bool) -> Vec<&'static str> {
    let choices = promise.sample.iter().filter_map(|sampled| {
        let question = sampled.asks.as_ref()?;
        match run_of(report, sampled)?.verdict {
            _ if question.is_reason != are_reasons => None,
            Verdict::Pass => Some(question.pass.as_str()),
            Verdict::Unspecified => Some(question.unspecified.as_str()),
            _ => None,
        }
    });
    choices.collect()
}

fn case_of<'c>(corpus: &'c Corpus, sampled: &Sampled) -> Option<&'c Case> {
    corpus.cases.iter().find(|it| it.id == sampled.case)
}

fn run_of<'r>(report: &'r Report, sampled: &Sampled) -> Option<&'r CaseReport> {
    report.cases.iter().find(|it| it.id == sampled.case)
}

/// The outcome of a run that is about the promises, and about what else it has `evidence` of.
pub fn outcome(report: &Report, mut evidence: Evidence) -> Outcome {
    let rows = &report.promises;
    for row in rows {
        let why = row.reason.clone().unwrap_or_default();
        let coverage = match row.answer {
            Answer::Kept | Answer::Broken => Coverage::Judged,
            Answer::NotOffered => Coverage::NotOffered,
            Answer::NotJudged if row.is_inconclusive() => Coverage::missing(why, ""),
            Answer::NotJudged => Coverage::LeftOut(why),
        };
        evidence.add(row.id, coverage);
    }
    let count = |answer| rows.iter().filter(|it| it.answer == answer).count();
    let share = |count: usize, state: &str| {
        let verb = if count == 1 { "is" } else { "are" };
        format!("{count} of {} {verb} {state}", counted(rows.len(), "promise"))
    };
    let expected_count = rows.iter().filter(|it| it.answer == Answer::Broken && it.is_expected).count();
    let failing = |answer| rows.iter().filter(|it| it.answer == answer && it.fails()).count();
    if let broken @ 1.. = failing(Answer::Broken) {
        evidence.add_found([match expected_count {
            0 => share(broken, "broken"),
            _ => share(broken, "broken in a way that is not expected"),
        }]);
    }
    if let withdrawn @ 1.. = failing(Answer::NotOffered) {
        evidence.add_found([share(withdrawn, "no longer offered")]);
    }
    evidence.add_found(expected::repairs(report));
    let success = match (count(Answer::Kept), expected_count) {
        (kept, _) if kept == rows.len() => format!("all {kept} promises are kept"),
        (kept, 0) => format!("{}, and none is found broken", share(kept, "kept")),
        _ => nothing_unexpected(expected_count, "broken promise", "broken promises"),
    };
    Outcome::of_promises(report, evidence, &success)
}
