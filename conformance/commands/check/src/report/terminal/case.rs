//! The details of one case: its differences, evidence and repeat command.

use crate::expectations::Standing;
use crate::finding::{Finding, Kind, RecoveryPath};
use crate::pattern::difference::shortened;
use crate::report::{JudgedCase, links};
use crate::run::Verdict;
use crate::words;
use lookback_gate::lines::Lines;

/// How many differences of a case the terminal shows; the HTML and JSON reports list all.
const DIFFERENCES_MAX: usize = 12;
/// How many of them may be at the same place of one step, such as the elements of one array.
const ALIKE_MAX: usize = 3;
const DIFFERENCE_CHARS_MAX: usize = 600;

/// The verdict, id and title on one line.
pub fn headline(case: &crate::report::CaseReport) -> String {
    format!("{}  {}: {}", label(case), case.id, case.title)
}

pub(super) fn label(case: &crate::report::CaseReport) -> &'static str {
    match (case.standing, case.verdict) {
        (Standing::Weak, _) => "WEAK FAIL",
        (Standing::Unexpected, Verdict::Pass) => "UNEXPECTED PASS",
        (Standing::Unexpected, Verdict::Fail) => "FAIL",
        (Standing::Unexpected, Verdict::Unsupported) => "UNEXPECTEDLY UNSUPPORTED",
        (Standing::Unexpected, Verdict::Unspecified) => "NO LONGER PASSES",
        (Standing::Expected, Verdict::Fail) if case.is_new() => "new case fails",
        (Standing::Expected, Verdict::Fail) => "expected fail",
        (_, verdict) => verdict.word(),
    }
}

/// The violated clause, what was expected and why, what came back, and how to repeat it.
pub fn details_of(case: &JudgedCase) -> String {
    render(case, usize::MAX, None)
}

/// Like [`details_of`], with lines wrapped at `columns`, and requests, responses and sources truncated to `chars_max`.
pub fn render(case: &JudgedCase, chars_max: usize, columns: Option<usize>) -> String {
    let mut lines = Lines::new(2, 9, columns);
    // What has changed in a known failure comes before its old defects.
    let is_changed = !case.changes.is_empty();
    if is_changed {
        changes(&mut lines, case);
    }
    lines.line("clause", &clause(case));
    if !case.statement.is_empty() {
        lines.line("evidence", case.strength.words());
    }
    for source in &case.evidence {
        match links::is_link(source) {
            true => lines.command("", source),
            false => lines.line("", &shortened(source, chars_max)),
        }
    }
    if let Some(reason) = &case.expected {
        lines.line("known as", reason);
    }
    if let Some(reason) = case.why() {
        lines.line("because", &reason);
    }
    if let Some(failure) = &case.failure {
        lines.line("tier", failure.tier().word());
        differences(&mut lines, case, &failure.counted(), |_| None, chars_max);
    }
    for observed in &case.observed {
        let answer = shortened(&observed.answer, chars_max);
        lines.line(
            "observed",
            &format!("{}: {answer}", words::plain_names(&observed.step)),
        );
    }
    source_hint(&mut lines, case);
    lines.command("repeat", &case.repeat);
    if (case.standing, case.verdict) == (Standing::Unexpected, Verdict::Pass) {
        let advice = "the case is listed as not passing; if it is fixed, update the expectations:";
        lines.line("to do", advice);
        lines.command("", &format!("{} --update-expectations", case.repeat));
    }
    lines.text()
}

/// A user's own case may cite no clause, or an id of their own.
fn clause(case: &JudgedCase) -> String {
    match case.statement.is_empty() {
        true => case.clause.clone(),
        false => format!("{}: {}", case.clause, case.statement),
    }
}

/// Says how to get the objects of an import whose generated items are wrong.
fn source_hint(lines: &mut Lines, case: &JudgedCase) {
    let is_imported = |it: &Finding| {
        it.recovery_path() == Some(RecoveryPath::Import)
            && matches!(it.kind, Kind::Generated { .. })
    };
    if case.findings().into_iter().any(is_imported) {
        let text = format!(
            "--explain {} --verbose prints a script that has the imported objects",
            case.id
        );
        lines.line("source", &text);
    }
}

fn changes(lines: &mut Lines, case: &JudgedCase) {
    if !case.is_repair() {
        lines.line("changed", "this known failure has new differences:");
        differences(
            lines,
            case,
            &case.new_findings(),
            |it| case.counts_of(it),
            0,
        );
    }
    for gone in case.gone().take(ALIKE_MAX) {
        lines.line("gone", &gone);
    }
}

/// Each step's findings, followed by its request, its response and the output of the service if `exchange_chars_max` leaves room.
fn differences(
    lines: &mut Lines,
    case: &JudgedCase,
    findings: &[&Finding],
    counts_of: impl Fn(&Finding) -> Option<String>,
    exchange_chars_max: usize,
) {
    let examples = findings
        .chunk_by(|a, b| (&a.step, a.blamed) == (&b.step, b.blamed) && a.has_place_of(b))
        .flat_map(|alike| alike.iter().take(ALIKE_MAX));
    let shown = Vec::from_iter(examples.take(DIFFERENCES_MAX));
    let mut outputs = Vec::new();
    for of_step in shown.chunk_by(|a, b| (&a.step, a.blamed) == (&b.step, b.blamed)) {
        let Some(first) = of_step.first() else {
            continue;
        };
        lines.line("step", &words::step(first));
        lines.line("seen", &words::insight(first).unwrap_or_default());
        for write in words::writes(first) {
            lines.line("written", &words::plain_names(write));
        }
        let mut texts = Vec::from_iter(
            (of_step.iter()).map(|it| (words::wanted_at_place(it), words::got(it), counts_of(it))),
        );
        // Several writes of one step may be rejected alike.
        texts.dedup();
        let mut counts_to_come = Vec::from_iter(texts.iter().skip(1).map(|it| it.2.clone()));
        counts_to_come.push(None);
        for ((wanted, got, counts), next_counts) in texts.into_iter().zip(counts_to_come) {
            lines.line("expected", &shortened(&wanted, DIFFERENCE_CHARS_MAX));
            lines.line("got", &shortened(&got, DIFFERENCE_CHARS_MAX));
            lines.line(
                "count",
                &counts
                    .filter(|it| Some(it) != next_counts.as_ref())
                    .unwrap_or_default(),
            );
        }
        for (name, text) in [("request", &first.request), ("answer", &first.response)] {
            if let Some(text) = text.as_ref().filter(|_| exchange_chars_max > 0) {
                lines.line(name, &shortened(text, exchange_chars_max));
            }
        }
        let output = case.printed_at(first);
        // Several steps may fail with one traceback.
        if exchange_chars_max > 0 && !outputs.contains(&output) {
            for (index, line) in output.iter().enumerate() {
                lines.command(if index == 0 { "printed" } else { "" }, line);
            }
            outputs.push(output);
        }
    }
    if let Some(more @ 1..) = findings.len().checked_sub(shown.len()) {
        lines.line("", &format!("and {more} more; --html and --json list all"));
    }
}
