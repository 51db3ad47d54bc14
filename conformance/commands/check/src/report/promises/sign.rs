//! Classifies what one case's result shows about its promise. The parent module combines these *signs* into an answer.

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_client::Need;
use lookback_client::Operation::{CreateTable, UpdateContinuousBackups, UpdateTable};
use lookback_findings::finding::{Finding, StepKind, Tier, Verdict, Wanted};
use lookback_findings::verdict::reason::{Prerequisite, Reason, ReasonKind};
use lookback_findings::words;

use super::breach::{self, Breach};
use super::{case_of, run_of};
use crate::check::{Promise, Sampled};
use crate::report::causes::most_important;
use crate::report::{CaseReport, Report};

/// No `--max-wait` is suggested for a case that waits longer, in seconds.
const REAL_WAIT_S_MAX: f64 = 3600.0;

/// What one case shows about its promise. If the cases differ, the variant that is declared first decides.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PromiseSign {
    Broken(Breach),
    NotOffered(String),
    Stopped(String),
    LeftOut(String),
    /// The case needs a longer `--max-wait`.
    Hurried(String),
    /// The case needs a movable clock or `--resume`.
    TakesDays(String),
    /// The service has rejected the set-up of its table.
    LacksSetting,
    /// The case has failed, but no strong evidence says that the service is wrong.
    WeakFailure,
    Kept,
}

impl PromiseSign {
    pub fn rank(&self) -> u8 {
        match self {
            Self::Broken(_) => 0,
            Self::NotOffered(_) => 1,
            Self::Stopped(_) => 2,
            Self::LeftOut(_) => 3,
            Self::Hurried(_) => 4,
            Self::TakesDays(_) => 5,
            Self::LacksSetting | Self::WeakFailure | Self::Kept => 6,
        }
    }

    pub fn has_not_run(&self) -> bool {
        matches!(self, Self::NotOffered(_) | Self::LeftOut(_) | Self::Hurried(_) | Self::TakesDays(_))
    }
}

pub fn shown(corpus: &Corpus, report: &Report, promise: &Promise, sampled: &Sampled) -> PromiseSign {
    let Some((run, case)) = run_of(report, sampled).zip(case_of(corpus, sampled)) else {
        return PromiseSign::LeftOut(format!("nothing has tested {}", sampled.about));
    };
    let findings = run.findings();
    let breaches = breach::of(promise, case, &findings);
    let base_cases = promise.base().into_iter().flat_map(|it| &it.sample);
    let base_runs = base_cases.filter_map(|it| run_of(report, it));
    let mut known = Vec::from_iter(base_runs.flat_map(CaseReport::findings));
    known.retain(|it| !breach::is_of_restore_limit(it));
    let is_new = |breach: &&&Finding| !known.iter().any(|it| breach::are_alike(breach, it));
    if let Some(breach) = breaches.iter().find(is_new) {
        let how = breach::reason(promise, sampled.otherwise.as_deref(), case, breach);
        return match run.is_weak() {
            true => PromiseSign::WeakFailure,
            false => PromiseSign::Broken(how),
        };
    }
    if !breaches.is_empty() {
        return PromiseSign::Stopped("its test meets the defect of the first row".to_owned());
    }
    match run.ending() {
        (Verdict::Pass, _) => PromiseSign::Kept,
        // The case has made every check that applies to the choice of this service.
        (Verdict::Unspecified, _) => PromiseSign::Kept,
        (Verdict::Unsupported, _) if sampled.asks.is_some() => PromiseSign::LeftOut(String::new()),
        (Verdict::Fail, _) if findings.iter().all(|it| breach::is_harmless(it)) => PromiseSign::Kept,
        // A defect of a call that only prepares the table hides nothing if all items were compared, and were right.
        (Verdict::Fail, _) if run.check_log.calls.is_complete && !findings.iter().any(is_about_items) => {
            PromiseSign::Kept
        }
        // Generated programs take the place of a long history, with the settings that the service has.
        (Verdict::Fail, _) if (sampled.is_optional || case.is_long_history()) && lacks_setting(&findings) => {
            PromiseSign::LacksSetting
        }
        (Verdict::Fail, _) => PromiseSign::Stopped(other_defect(run, &findings)),
        (Verdict::Pending, _) => PromiseSign::LeftOut("a later run with --resume finishes it".to_owned()),
        (verdict, reason) => without_verdict(case, verdict, &reason, report.target.name == "aws"),
    }
}

/// Whether a finding is about items that are wrong, or were not compared.
fn is_about_items(finding: &&Finding) -> bool {
    finding.tier().is_none_or(|it| it == Tier::Data)
}

/// Whether a case has only failed to give a table the settings that it is about.
fn lacks_setting(findings: &[&Finding]) -> bool {
    let operations = [CreateTable, UpdateTable, UpdateContinuousBackups];
    let is_rejected = |it: &&Finding| match it.step.kind {
        StepKind::Preparation => matches!(it.wanted, Wanted::Success(_)),
        _ => it.is_wrong_rejection() && operations.contains(&it.operation()),
    };
    findings.iter().any(is_rejected) && !findings.iter().any(|it| it.shows_wrong_items())
}

pub fn other_defect(run: &CaseReport, findings: &[&Finding]) -> String {
    match most_important(findings) {
        Some(it) if it.blamed.is_live_table() && it.shows_wrong_items() => {
            "the live table already has wrong items".to_owned()
        }
        Some(it) => words::cause(it),
        None => run.why().unwrap_or_default(),
    }
}

fn without_verdict(case: &Case, verdict: Verdict, reason: &Reason, is_aws: bool) -> PromiseSign {
    let left_out = |why: &str| PromiseSign::LeftOut(why.to_owned());
    match reason.kind {
        _ if verdict == Verdict::Indeterminate => PromiseSign::Stopped(words::plain_names(reason)),
        ReasonKind::Declared => PromiseSign::NotOffered("declared by --lacks".to_owned()),
        ReasonKind::Refused(operation) => PromiseSign::NotOffered(format!("no {operation}")),
        kind if kind.lacks_buckets() => left_out("needs S3 (--s3-endpoint)"),
        ReasonKind::Missing(Prerequisite::MovableClock)
            if case.waits_s() <= REAL_WAIT_S_MAX && !case.needs.contains(&Need::MovableClock) =>
        {
            let wait_s = case.waits_s().ceil();
            PromiseSign::Hurried(format!("needs --max-wait {wait_s}, or a movable clock"))
        }
        ReasonKind::Missing(Prerequisite::MovableClock) => PromiseSign::TakesDays(match is_aws {
            true => "35 days need --resume".to_owned(),
            false => "35 days need a movable clock".to_owned(),
        }),
        ReasonKind::Missing(_) => left_out(reason),
        _ => PromiseSign::Stopped(words::plain_names(reason)),
    }
}
