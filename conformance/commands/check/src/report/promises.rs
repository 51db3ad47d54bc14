//! Which promises a service keeps: the answer of `--profile promises`.
//!
//! Each case of a promise's sample gives that promise an [`Answer`], and the first of these that applies is its row:
//!
//! | a case | the promise is |
//! | --- | --- |
//! | has a [breach](breach) on strong evidence | broken |
//! | that is not optional uses an operation that the service lacks | not offered |
//! | was stopped by another defect or a time-out | not judged, which gives status 3 |
//! | that is not optional needs what the test setup lacks, such as a movable clock | not judged |
//!
//! Otherwise the promise is kept, and its row names the optional cases that were left out.

mod breach;
mod formats;

use lookback_command::counted;
use lookback_gate::evidence::{Coverage, Evidence};
use schemars::JsonSchema;
use serde::Serialize;

use super::causes::most_important;
use super::{Judged, JudgedCase, Outcome};
use crate::check::{Promise, Sampled};
use crate::corpus::Corpus;
use crate::finding::{Finding, Findings, Place, Tier, Verdict};
use crate::verdict::reason::{Absence, Prerequisite, ReasonKind};
use crate::words;
pub use formats::{MARKS, junit_tests, markdown, section, text};

/// The name of the profile.
pub const PROFILE: &str = "promises";

/// What a run has shown of a promise.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "PromiseAnswer")]
pub enum Answer {
    Kept,
    Broken,
    NotOffered,
    NotJudged,
}

impl Answer {
    pub fn word(self) -> &'static str {
        match self {
            Self::Kept => "kept",
            Self::Broken => "broken",
            Self::NotOffered => "not offered",
            Self::NotJudged => "not judged",
        }
    }
}

/// One promise, and whether the service keeps it.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "Promise")]
pub struct Row {
    /// Its id in `corpus/promises.json`.
    pub id: &'static str,
    /// The promise.
    pub text: &'static str,
    /// The clauses that make it up.
    pub clauses: &'static [String],
    /// What the run has shown.
    pub answer: Answer,
    /// How it is broken, or why it is not judged.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The id of the case that has broken it, or that another defect or a time-out has stopped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub case: Option<&'static str>,
    /// What was not tested of a promise that is kept.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<&'static str>,
}

/// What one case shows of its promise. Of several, the first variant here decides.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Shown {
    Broken(String),
    NotOffered,
    Stopped(String),
    LeftOut(String),
    Kept,
}

impl Shown {
    fn rank(&self) -> u8 {
        match self {
            Self::Broken(_) => 0,
            Self::NotOffered => 1,
            Self::Stopped(_) => 2,
            Self::LeftOut(_) => 3,
            Self::Kept => 4,
        }
    }
}

/// The row of each promise.
pub fn rows(corpus: &Corpus, report: &Judged) -> Vec<Row> {
    let rows = Promise::all().iter().map(|it| row(corpus, report, it));
    rows.collect()
}

fn row(corpus: &Corpus, report: &Judged, promise: &'static Promise) -> Row {
    let (left_out, counted): (Vec<_>, Vec<_>) = (promise.sample.iter())
        .map(|it| (it, shown(corpus, report, promise, it)))
        .partition(|(case, shown)| {
            case.is_optional && matches!(shown, Shown::NotOffered | Shown::LeftOut(_))
        });
    let deciding = counted.into_iter().min_by_key(|(_, shown)| shown.rank());
    let (answer, reason, case) = match deciding {
        Some((it, Shown::Broken(how))) => (Answer::Broken, Some(how), Some(&*it.case)),
        Some((it, Shown::Stopped(why))) => (Answer::NotJudged, Some(why), Some(&*it.case)),
        Some((_, Shown::LeftOut(why))) => (Answer::NotJudged, Some(why), None),
        Some((_, Shown::NotOffered)) => (Answer::NotOffered, None, None),
        Some((_, Shown::Kept)) => (Answer::Kept, None, None),
        None => (Answer::NotJudged, None, None),
    };
    let left_out = left_out.into_iter().map(|(it, _)| &*it.about);
    Row {
        id: &promise.id,
        text: &promise.text,
        clauses: &promise.clauses,
        answer,
        reason,
        case,
        left_out: left_out.filter(|_| answer == Answer::Kept).collect(),
    }
}

/// Takes "kept" from the rate limits, after throttles that other clients of the service may have caused.
pub fn doubt_rates(rows: &mut [Row]) {
    for (row, promise) in rows.iter_mut().zip(Promise::all()) {
        if promise.path.is_none() && row.answer == Answer::Kept {
            row.answer = Answer::NotJudged;
            row.reason =
                Some("calls were throttled, but other clients may share the limits".to_owned());
            row.left_out.clear();
        }
    }
}

fn shown(corpus: &Corpus, report: &Judged, promise: &Promise, sampled: &Sampled) -> Shown {
    let run = report.cases.iter().find(|it| it.id == sampled.case);
    let case = corpus.cases.iter().find(|it| it.id == sampled.case);
    let Some((run, case)) = run.zip(case) else {
        return Shown::LeftOut(format!("nothing has tested {}", sampled.about));
    };
    let findings = run.findings();
    if let Some(how) = breach::of(promise, case, &findings) {
        return match run.is_weak() {
            true => Shown::Stopped(format!("{how}, which may be allowed")),
            false => Shown::Broken(how),
        };
    }
    let ending = run.failure.as_ref().and_then(Findings::ending);
    match ending.unwrap_or((run.verdict, run.reason.as_deref().unwrap_or_default())) {
        (Verdict::Pass, _) => Shown::Kept,
        (Verdict::Fail, _) if findings.iter().all(|it| is_harmless(it)) => Shown::Kept,
        (Verdict::Fail, _) => Shown::Stopped(other_defect(run, &findings)),
        (Verdict::Pending, _) => Shown::LeftOut("a later run with --resume finishes it".to_owned()),
        (verdict, reason) => without_verdict(verdict, reason, report.target.name == "aws"),
    }
}

/// Whether a request was rightly rejected, only with another error or message. A case goes on past that.
fn is_harmless(finding: &Finding) -> bool {
    let has_other_error = finding.is_wrong_status_or_error()
        && finding.got.reply().is_some_and(|it| it.status == 400)
        && !finding.is_wrong_rejection();
    has_other_error || finding.place == Place::Message || finding.tier() == Some(Tier::Wording)
}

fn other_defect(run: &JudgedCase, findings: &[&Finding]) -> String {
    match most_important(findings) {
        Some(it) if it.blamed.is_live_table() && it.shows_wrong_items() => {
            "the live table already has wrong items".to_owned()
        }
        Some(it) => words::cause(it),
        None => run.why().unwrap_or_default(),
    }
}

fn without_verdict(verdict: Verdict, reason: &str, is_aws: bool) -> Shown {
    let left_out = |why: &str| Shown::LeftOut(why.to_owned());
    match (Absence::parse(reason), ReasonKind::parse(reason)) {
        _ if verdict == Verdict::Indeterminate => Shown::Stopped(words::plain_names(reason)),
        (Some(Absence::Declared | Absence::Refused(_)), _) => Shown::NotOffered,
        (Some(Absence::Buckets), _) | (_, ReasonKind::Missing(Prerequisite::S3)) => {
            left_out("needs S3 (--s3-endpoint)")
        }
        (_, ReasonKind::Missing(Prerequisite::MovableClock)) => left_out(match is_aws {
            true => "takes 35 days (--resume)",
            false => "needs a clock that can be moved",
        }),
        (_, ReasonKind::Missing(_)) => left_out(reason),
        _ => Shown::Stopped(words::plain_names(reason)),
    }
}

/// The outcome of a run that is about the promises, and about what else it has `evidence` of.
pub fn outcome(report: &Judged, mut evidence: Evidence) -> Outcome {
    let rows = &report.promises;
    for row in rows {
        let why = row.reason.clone().unwrap_or_default();
        let coverage = match (row.answer, row.case) {
            (Answer::Kept | Answer::Broken, _) => Coverage::Judged,
            (Answer::NotOffered, _) => Coverage::NotOffered,
            (Answer::NotJudged, Some(_)) => Coverage::missing(why, ""),
            (Answer::NotJudged, None) => Coverage::LeftOut(why),
        };
        evidence.add(row.id, coverage);
    }
    let count = |answer| rows.iter().filter(|it| it.answer == answer).count();
    let share = |answer: Answer| {
        let verb = if count(answer) == 1 { "is" } else { "are" };
        let all = counted(rows.len(), "promise");
        format!("{} of {all} {verb} {}", count(answer), answer.word())
    };
    evidence.add_found((count(Answer::Broken) > 0).then(|| share(Answer::Broken)));
    let success = match count(Answer::Kept) == rows.len() {
        true => format!("all {} promises are kept", rows.len()),
        false => format!("{}, and none is found broken", share(Answer::Kept)),
    };
    Outcome::of_promises(evidence, &success, report.figures.pending > 0)
}
