//! Chooses and builds the [`FailureReport`]s, the short descriptions of failures, that the reports of `check` print.
//!
//! Failing cases are grouped by their [cause](causes), the symptom that they share. Each cause gets the failure report
//! of its simplest case, and the worst cause comes first. If only a few cases have run, each gets a failure report.
//!
//! The terminal report and the HTML page call [`of`] for a list of cases, and the report for GitHub Actions calls
//! [`of_case`] for one. A *finding* is one difference from what a case expects. It is *new* if the target's file of
//! expectations does not list it.

use std::collections::BTreeSet;

use lookback_case_format::knowledge;
use lookback_command::counted;
use lookback_findings::failure_report;
use lookback_findings::finding::{Blamed, Finding, Kind, Tier};
use lookback_reporting::failure_report::{FailureReport, Severity, plain};
use lookback_reporting::lines::wrapped;

use super::case::label;
use crate::report::{CaseReport, causes};

/// The maximum number of findings from other steps that a failure report mentions.
const OTHER_TITLES_MAX: usize = 2;

/// The sort key of a failure report. Fields are compared in this order, and the lowest rank is printed first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct ReportRank {
    /// An earlier failure report has the same cause.
    is_repetition: bool,
    /// The result is as the expectations say, or better.
    needs_no_attention: bool,
    /// All cases of the cause have only weak evidence that DynamoDB behaves as they expect.
    has_weak_evidence: bool,
    severity: Severity,
}

/// How many failure reports a group of similar cases gets.
#[derive(Clone, Copy)]
enum Detail {
    ReportPerCase,
    /// The first case stands for all, and its failure report mentions how many others there are.
    ReportPerGroup,
}

impl Detail {
    /// The cases of `group` that get a failure report, each with the number of cases that it stands for.
    fn representatives<'a>(self, group: &[&'a CaseReport]) -> Vec<(&'a CaseReport, usize)> {
        match self {
            Self::ReportPerCase => group.iter().map(|&case| (case, 1)).collect(),
            Self::ReportPerGroup => Vec::from_iter(group.first().map(|&case| (case, group.len()))),
        }
    }
}

pub(in crate::report) struct FailureReports {
    /// The cases with a wrong result, the most important first.
    pub failures: Vec<FailureReport>,
    /// The other cases, such as those that could not be judged.
    pub without_finding: Vec<FailureReport>,
}

/// The failure reports of these cases. `blocked_ids` are the cases whose failure prevented a recovery path, such as
/// backups, from being judged. Their causes are ranked like wrong items.
pub(in crate::report) fn of(cases: &[&CaseReport], blocked_ids: &[String]) -> FailureReports {
    let detail = if cases.len() <= super::FEW_CASES { Detail::ReportPerCase } else { Detail::ReportPerGroup };
    // Each cause takes its cases out of this list, which leaves those that belong to no cause.
    let mut remaining = cases.to_vec();
    let mut ranked = Vec::new();
    for cause in causes::group_by(cases.iter().copied(), CaseReport::new_findings) {
        let mut of_cause: Vec<&CaseReport> = remaining.extract_if(.., |case| cause.cases.contains(&case.id)).collect();
        // The simplest case comes first.
        of_cause.sort_by_cached_key(|case| causes::size(case));
        let blocks_path = cause.cases.iter().any(|id| blocked_ids.contains(id));
        for (index, (case, case_count)) in detail.representatives(&of_cause).into_iter().enumerate() {
            let mut failure_report = of_case(case, case_count);
            failure_report.is_repetition = index > 0;
            let rank = ReportRank {
                is_repetition: failure_report.is_repetition,
                needs_no_attention: !case.needs_attention(),
                has_weak_evidence: cause.is_weak,
                severity: if blocks_path { Severity::WrongItems } else { failure_report.severity },
            };
            ranked.push((rank, failure_report));
        }
    }
    // The sort is stable, so failure reports of equal rank keep the order of `group_by`, which is the order in which to
    // fix the causes.
    ranked.sort_by_key(|(rank, _)| *rank);
    FailureReports {
        failures: ranked.into_iter().map(|(_, failure_report)| failure_report).collect(),
        without_finding: of_cases_without_finding(remaining, detail),
    }
}

/// The failure reports of the cases that belong to no cause. The cases with the same verdict are a group.
fn of_cases_without_finding(mut cases: Vec<&CaseReport>, detail: Detail) -> Vec<FailureReport> {
    cases.sort_by_key(|case| case.verdict);
    let mut failure_reports = Vec::new();
    for same_verdict in cases.chunk_by(|one, next| one.verdict == next.verdict) {
        for (case, case_count) in detail.representatives(same_verdict) {
            failure_reports.push(of_case(case, case_count));
        }
    }
    failure_reports
}

/// The failure report of a case that stands for `case_count` cases with the same cause, itself included.
pub(in crate::report) fn of_case(case: &CaseReport, case_count: usize) -> FailureReport {
    if let Some(mut failure_report) = case.shrunk.clone() {
        failure_report.command("repeat", &case.repeat);
        return failure_report;
    }
    let mut failure_report = match leading_finding(case) {
        Some(finding) => of_failure(case, &finding),
        None => FailureReport::new(Severity::Field, &case.title),
    };
    failure_report.fact("because", &plain::names(&case.why().unwrap_or_default()));
    // `changes` lists how a known failure differs from its expectation. If it does, the expectation no longer describes
    // the case.
    if case.changes.is_empty() {
        failure_report.fact("known as", case.expected.as_deref().unwrap_or_default());
    }
    // Where the right response is not known, the actual one is all that a case shows.
    if case.failure.is_none()
        && let Some(last) = case.observed.last()
    {
        failure_report.fact("observed", &plain::text(&last.answer));
    }
    failure_report.command("repeat", &case.repeat);
    failure_report.title = format!("{}  {}: {}", label(case), case.id, failure_report.title);
    if case_count > 1 {
        failure_report.title += &format!(" (and {})", counted(case_count - 1, "more case"));
    }
    failure_report
}

/// The failure report of a failing case, without the lines that its details have too. Empty for any other case.
pub(super) fn as_preface(case: &CaseReport, columns: Option<usize>) -> String {
    let Some(finding) = leading_finding(case) else {
        return String::new();
    };
    let failure_report = of_failure(case, &finding);
    wrapped(&format!("  {}", failure_report.title), 6, columns) + &failure_report.body(columns) + "\n"
}

/// The finding that the failure report of a case describes, which is normally its most important new one. Two rules
/// replace that by a finding which explains it. The second rule applies to the result of the first.
fn leading_finding(case: &CaseReport) -> Option<Finding> {
    let findings = case.new_findings();
    let mut leading = causes::most_important(&findings)?;
    // `failure` begins with the findings of the most severe step.
    let worst_step = &case.failure.as_ref()?.first()?.step;
    // "The restore returned no items" is the most severe finding, but the rejection or wrong status behind it explains
    // more.
    if leading.kind == Kind::NotReturned
        && let Some(reason) =
            findings.iter().copied().find(|it| it.step == *worst_step && is_milder_than_wrong_data(it))
    {
        leading = reason;
    }
    // If the items are wrong only because a write was wrongly rejected or accepted, describe that write: it went wrong
    // first.
    if leading.blamed == Blamed::MisansweredWrite
        && let Some(write) = findings.iter().copied().find(|it| it.is_wrong_rejection() || it.is_wrong_acceptance())
    {
        leading = write;
    }
    let mut finding = leading.clone();
    // Attach the last lines that the service printed during the step, which another finding of that step may hold.
    finding.printed = case.printed_at(&finding).to_vec();
    Some(finding)
}

fn is_milder_than_wrong_data(finding: &Finding) -> bool {
    finding.tier().is_some_and(|tier| tier != Tier::Data)
}

/// The failure report of a failing case. It describes `finding`, but has the severity of the case's most important new
/// finding.
fn of_failure(case: &CaseReport, finding: &Finding) -> FailureReport {
    let mut failure_report = failure_report::of(finding);
    let findings = case.new_findings();
    if let Some(worst) = causes::most_important(&findings) {
        failure_report.severity = failure_report::severity(worst);
    }
    if !case.changes.is_empty() && case.expected.is_some() {
        let mut change = "it was known to fail otherwise".to_owned();
        if let Some(counts) = case.counts_of(finding) {
            change += &format!("; differences here: {counts}");
        }
        failure_report.fact("changed", &change);
    }
    let other_titles = titles_of_other_steps(&findings, finding, &failure_report.title);
    failure_report.fact("also", &other_titles.join("; "));
    add_violated_rule(&mut failure_report, case, finding);
    failure_report
}

/// Cites the *clause*, the rule of DynamoDB, that `finding` violates. Unless the case itself states that rule, its
/// title is added too.
fn add_violated_rule(failure_report: &mut FailureReport, case: &CaseReport, finding: &Finding) {
    let rule = knowledge::rule_of_finding(finding, &[&case.clause]);
    // For the case's own clause, give the strength of the case's evidence. It may cite recorded responses of DynamoDB,
    // which are stronger evidence than the sources of the clause.
    if rule == Some(&case.clause) && !case.statement.is_empty() {
        let strength = case.strength.with_date(case.last_seen.as_deref());
        failure_report.fact("rule", &format!("{} ({}, {strength})", case.statement, case.clause));
        return;
    }
    if let Some(clause) = rule.and_then(knowledge::clause) {
        failure_report.fact("rule", &clause.citation());
    }
    failure_report.fact("case", &case.title);
}

/// The titles of the findings in other steps than `leading`, which the failure report describes under `title`.
fn titles_of_other_steps(findings: &[&Finding], leading: &Finding, title: &str) -> Vec<String> {
    let mut titles = BTreeSet::new();
    for finding in findings {
        // A finding without a tier is a check that could not be made.
        let is_judged = finding.tier().is_some() && finding.kind != Kind::NotReturned;
        if is_judged && finding.step != leading.step {
            titles.insert(failure_report::title(finding));
        }
    }
    titles.remove(title);
    titles.into_iter().take(OTHER_TITLES_MAX).collect()
}
