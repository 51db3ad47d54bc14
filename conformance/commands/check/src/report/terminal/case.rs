//! The details of one case: its differences, evidence and repeat command.

use super::lines::{Lines, wrapped};
use crate::expectations::Standing;
use crate::expectations::changes::GONE;
use crate::pattern::difference::shortened;
use crate::report::{CaseReport, causes, links};
use crate::run::Verdict;
use crate::tier::Tier;
use crate::tier::finding::{self, Finding, NOT_RETURNED};

/// How many differences of a case the terminal shows; the HTML and JSON reports list all.
const DIFFERENCES_MAX: usize = 12;
/// How many of them may be at the same place of one step, such as the elements of one array.
const ALIKE_MAX: usize = 3;
const DIFFERENCE_CHARS_MAX: usize = 600;
/// The length limit of each text of an example, in characters.
const EXAMPLE_CHARS_MAX: usize = 200;

/// The verdict, id and title on one line.
pub fn headline(case: &CaseReport) -> String {
    let label = match (case.standing, case.verdict) {
        (Standing::Weak, _) => "WEAK FAIL",
        (Standing::Unexpected, Verdict::Pass) => "UNEXPECTED PASS",
        (Standing::Unexpected, Verdict::Fail) => "FAIL",
        (Standing::Unexpected, Verdict::Unsupported) => "UNEXPECTEDLY UNSUPPORTED",
        (Standing::Unexpected, Verdict::Unspecified) => "NO LONGER PASSES",
        (Standing::Expected, Verdict::Fail) if case.is_new() => "new case fails",
        (Standing::Expected, Verdict::Fail) => "expected fail",
        (_, verdict) => verdict.word(),
    };
    format!("{label}  {}: {}", case.id, case.title)
}

/// The violated clause, what was expected and why, what came back, and how to repeat it.
pub fn details(case: &CaseReport) -> String {
    render(case, usize::MAX, None)
}

/// Like [`details`], with lines wrapped at `columns`, and requests, responses and sources truncated to `chars_max`.
pub fn render(case: &CaseReport, chars_max: usize, columns: Option<usize>) -> String {
    let mut lines = Lines::new(2, 9, columns);
    // What has changed in a known failure comes before its old defects.
    let is_changed = case.changes().is_some();
    if is_changed {
        changes(&mut lines, case);
    }
    lines.line("clause", &format!("{}: {}", case.clause, case.statement));
    lines.line("evidence", case.strength.words());
    for source in &case.evidence {
        match links::is_link(source) {
            true => lines.command("", source),
            false => lines.line("", &shortened(source, chars_max)),
        }
    }
    if let Some(reason) = &case.expected {
        lines.line("known as", reason);
    }
    if let Some(reason) = case.reason.as_ref().filter(|_| !is_changed) {
        lines.line("because", reason);
    }
    if let Some(failure) = &case.failure {
        lines.line("tier", Tier::of_failure(failure).word());
        let findings = finding::all(failure).into_iter();
        let (main_step_findings, other_findings): (Vec<_>, Vec<_>) =
            findings.partition(|it| it.step == failure.step);
        differences(&mut lines, &main_step_findings, |_| None);
        for (name, text) in [("request", &failure.request), ("answer", &failure.answer)] {
            let text = text.as_deref().unwrap_or_default();
            lines.line(name, &shortened(text, chars_max));
        }
        differences(&mut lines, &other_findings, |_| None);
    }
    for observed in &case.observed {
        let answer = shortened(&observed.answer, chars_max);
        lines.line("observed", &format!("{}: {answer}", observed.step));
    }
    lines.command("repeat", &case.repeat);
    if (case.standing, case.verdict) == (Standing::Unexpected, Verdict::Pass) {
        let advice = "the case is listed as not passing; if it is fixed, update the expectations:";
        lines.line("to do", advice);
        lines.command("", &format!("{} --update-expectations", case.repeat));
    }
    lines.text()
}

/// The headline of a case, its most important new difference, and how to repeat it.
pub fn example(case: &CaseReport, columns: Option<usize>) -> String {
    let mut lines = Lines::new(2, 9, columns);
    let mut line = |name, text: &str| {
        lines.line(
            name,
            &shortened(&text.replace('\n', " "), EXAMPLE_CHARS_MAX),
        );
    };
    let findings = case.new_findings();
    if let Some(mut finding) = causes::most_important(&findings) {
        // Where no items came back, the response that prevented them says more.
        let main_step = case.failure.as_ref().map(|it| it.step.as_str());
        let is_blocking =
            |it: &&Finding<'_>| Some(it.step) == main_step && it.tier() > Some(Tier::Data);
        if finding.location == NOT_RETURNED {
            finding = findings.iter().find(is_blocking).unwrap_or(finding);
        }
        // The clause of a known failure is that of its old defect.
        match case.changes() {
            Some(_) => line("new at", finding.step),
            None => line("clause", &format!("{}: {}", case.clause, case.statement)),
        }
        line("expected", &expected_in_words(finding));
        line("got", &got_in_words(finding));
        line("count", case.counts_of(finding).unwrap_or_default());
    } else {
        line("because", case.reason.as_deref().unwrap_or_default());
    }
    lines.command("repeat", &case.repeat);
    wrapped(&headline(case), 6, columns) + &lines.text()
}

/// Only what has changed in a known failure, and how to repeat it.
pub fn render_changes(case: &CaseReport, columns: Option<usize>) -> String {
    let mut lines = Lines::new(2, 9, columns);
    changes(&mut lines, case);
    lines.command("repeat", &case.repeat);
    lines.text()
}

fn changes(lines: &mut Lines, case: &CaseReport) {
    if !case.is_repair() {
        lines.line("changed", "this known failure has new differences:");
        differences(lines, &case.new_findings(), |it| case.counts_of(it));
    }
    let changes = case.changes().unwrap_or_default().lines();
    for gone in changes
        .filter_map(|it| it.strip_prefix(GONE))
        .take(ALIKE_MAX)
    {
        lines.line("gone", gone);
    }
}

fn expected_in_words(finding: &Finding<'_>) -> String {
    match finding.location {
        "" => finding.expected.to_owned(),
        location => format!("{location}: {}", finding.expected),
    }
}

/// What a finding got. A difference in generated data is stored as one example with counts, `nothing (2 changed, 30 expected in
/// all)`, a form that other releases parse; here that becomes a sentence.
pub(in crate::report) fn got_in_words(finding: &Finding<'_>) -> String {
    let reworded = || {
        let (example, counts) = finding
            .got
            .strip_suffix(" expected in all)")?
            .rsplit_once(" (")?;
        let (count_and_kind, total) = counts.split_once(", ")?;
        let (count, kind) = count_and_kind.split_once(' ')?;
        let example = match (example, kind) {
            ("nothing", "changed") => "no such attribute",
            ("nothing", _) => "no such item",
            _ => example,
        };
        Some(format!(
            "{example} (an example; {kind} items: {count}, expected items: {total})"
        ))
    };
    reworded().unwrap_or_else(|| finding.got_without_checksums().to_owned())
}

fn differences<'c>(
    lines: &mut Lines,
    findings: &[Finding<'_>],
    counts_of: impl Fn(&Finding<'_>) -> Option<&'c str>,
) {
    let is_alike = |a: &Finding<'_>, b: &Finding<'_>| {
        a.step == b.step && a.wildcard_pointer() == b.wildcard_pointer()
    };
    let examples = findings
        .chunk_by(is_alike)
        .flat_map(|alike| alike.iter().take(ALIKE_MAX));
    let shown = Vec::from_iter(examples.take(DIFFERENCES_MAX));
    let mut step = None;
    for finding in &shown {
        if step.replace(finding.step) != Some(finding.step) {
            lines.line("step", finding.step);
        }
        let expected = expected_in_words(finding);
        lines.line("expected", &shortened(&expected, DIFFERENCE_CHARS_MAX));
        lines.line(
            "got",
            &shortened(&got_in_words(finding), DIFFERENCE_CHARS_MAX),
        );
        lines.line("count", counts_of(finding).unwrap_or_default());
    }
    if let Some(more @ 1..) = findings.len().checked_sub(shown.len()) {
        lines.line("", &format!("and {more} more; --html and --json list all"));
    }
}
