//! Prints all details of one case for the reports of `check`: the clause that it tests, the evidence for that, each
//! difference with its request and response, and the command that repeats the case.
//!
//! A case's [`Standing`] says whether its verdict is the one that the user's file of expectations lists.

use lookback_case_format::pattern::difference::shortened;
use lookback_findings::finding::{Finding, Kind, RecoveryPath};
use lookback_findings::words;
use lookback_reporting::lines::Lines;
use lookback_runner::run::Verdict;
use lookback_stored_files::expectations::Standing;

use crate::report::{CaseReport, links};

/// How many differences of a case the terminal shows; the HTML and JSON reports list all.
const DIFFERENCES_MAX: usize = 12;
/// How many of them may be at the same place of one step, such as the elements of one array.
const ALIKE_MAX: usize = 3;
/// The length limit of an expected or an actual value.
const DIFFERENCE_CHARS_MAX: usize = 600;
const INDENT: usize = 2;
const LABEL_WIDTH: usize = 9;

/// The verdict, id and title on one line.
pub fn headline(case: &CaseReport) -> String {
    format!("{}  {}: {}", label(case), case.id, case.title)
}

/// The verdict in words. Capitals mark what the user has to look at.
pub(super) fn label(case: &CaseReport) -> &'static str {
    match (case.standing, case.verdict) {
        (Standing::Weak, _) => "WEAK FAIL",
        (Standing::Unexpected, Verdict::Pass) => "GOT BETTER",
        (Standing::Unexpected, Verdict::Fail) => "FAIL",
        (Standing::Unexpected, Verdict::Unsupported) => "NO LONGER JUDGED",
        (Standing::Unexpected, Verdict::Unspecified) => "NO LONGER PASSES",
        (Standing::Expected, Verdict::Fail) if case.is_new() => "new case fails",
        (Standing::Expected, Verdict::Fail) => "expected fail",
        (_, verdict) => verdict.label(),
    }
}

/// The violated clause, what was expected and why, what came back, and how to repeat it.
pub fn details_of(case: &CaseReport) -> String {
    render(case, usize::MAX, None)
}

/// Like [`details_of`], with lines wrapped at `columns`, and requests, responses and sources truncated to `chars_max`.
pub fn render(case: &CaseReport, chars_max: usize, columns: Option<usize>) -> String {
    let mut lines = Lines::new(INDENT, LABEL_WIDTH, columns);
    // If a known failure has changed, that is the news, so it comes first.
    if !case.changes.is_empty() {
        add_changes(&mut lines, case);
    }
    add_clause(&mut lines, case, chars_max);
    if let Some(reason) = &case.expected {
        lines.line("known as", reason);
    }
    if let Some(reason) = case.why() {
        lines.line("because", &reason);
    }
    if let Some(failure) = &case.failure {
        lines.line("tier", failure.tier().word());
        add_differences(&mut lines, case, &failure.counted(), Extra::Exchanges { chars_max });
    }
    for observed in &case.observed {
        let answer = shortened(&observed.answer, chars_max);
        lines.line("observed", &format!("{}: {answer}", words::plain_names(&observed.step)));
    }
    add_import_hint(&mut lines, case);
    lines.command("repeat", &case.repeat);
    if (case.standing, case.verdict) == (Standing::Unexpected, Verdict::Pass) {
        let advice = "the case is listed as not passing; if it is fixed, update the expectations:";
        lines.line("to do", advice);
        lines.command("", &format!("{} --update-expectations", case.repeat));
    }
    lines.text()
}

/// Adds the clause, which is the rule of DynamoDB that the case tests, and the sources that support it.
fn add_clause(lines: &mut Lines, case: &CaseReport, chars_max: usize) {
    // A user's own case may cite no clause, or an id that Lookback does not know.
    if case.statement.is_empty() {
        lines.line("clause", &case.clause);
    } else {
        lines.line("clause", &format!("{}: {}", case.clause, case.statement));
        lines.line("evidence", &case.strength.with_date(case.last_seen.as_deref()));
    }
    for source in &case.evidence {
        if links::is_link(source) {
            // Like a command, a link is useless once it is wrapped or cut.
            lines.command("", source);
        } else {
            lines.line("", &shortened(source, chars_max));
        }
    }
}

/// Says how to get the objects of an import whose generated items are wrong.
fn add_import_hint(lines: &mut Lines, case: &CaseReport) {
    let is_imported =
        |it: &Finding| it.recovery_path() == Some(RecoveryPath::Import) && matches!(it.kind, Kind::Generated { .. });
    if case.findings().into_iter().any(is_imported) {
        let text = format!("--explain {} --verbose prints a script that has the imported objects", case.id);
        lines.line("source", &text);
    }
}

/// Adds how a case fails differently from what the expectations have recorded.
fn add_changes(lines: &mut Lines, case: &CaseReport) {
    if !case.is_repair() {
        lines.line("changed", "this known failure has new differences:");
        add_differences(lines, case, &case.new_findings(), Extra::Counts);
    }
    for gone in case.gone().take(ALIKE_MAX) {
        lines.line("gone", &gone);
    }
}

/// What is shown of a difference besides its expected and actual values.
#[derive(Clone, Copy)]
enum Extra {
    /// How many such differences there are, compared with the expectations.
    Counts,
    /// The request, the response, and what the service has printed.
    Exchanges { chars_max: usize },
}

/// Adds the first few findings, step by step.
fn add_differences(lines: &mut Lines, case: &CaseReport, findings: &[&Finding], extra: Extra) {
    let shown = findings_to_show(findings);
    let mut shown_outputs = Vec::new();
    for of_step in shown.chunk_by(|one, next| share_step_and_blame(one, next)) {
        let Some(first) = of_step.first() else {
            continue;
        };
        lines.line("step", &words::step(first));
        lines.line("seen", &words::insight(first).unwrap_or_default());
        for write in words::writes(first) {
            lines.line("written", &words::plain_names(write));
        }
        add_values(lines, case, of_step, extra);

        let Extra::Exchanges { chars_max } = extra else {
            continue;
        };
        if let Some(request) = &first.request {
            lines.line("request", &shortened(request, chars_max));
        }
        if let Some(response) = &first.response {
            lines.line("answer", &shortened(response, chars_max));
        }
        // Several steps may fail with one traceback, which is shown once.
        let output = case.printed_at(first);
        if !shown_outputs.contains(&output) {
            for (index, line) in output.iter().enumerate() {
                lines.command(if index == 0 { "printed" } else { "" }, line);
            }
            shown_outputs.push(output);
        }
    }
    let more = findings.len() - shown.len();
    if more > 0 {
        lines.line("", &format!("and {more} more; --html and --json list all"));
    }
}

fn share_step_and_blame(one: &Finding, other: &Finding) -> bool {
    one.step == other.step && one.blamed == other.blamed
}

/// The findings within the limits [`ALIKE_MAX`] and [`DIFFERENCES_MAX`].
fn findings_to_show<'f>(findings: &[&'f Finding]) -> Vec<&'f Finding> {
    let mut shown = Vec::new();
    for alike in findings.chunk_by(|one, next| share_step_and_blame(one, next) && one.has_place_of(next)) {
        shown.extend(alike.iter().copied().take(ALIKE_MAX));
    }
    shown.truncate(DIFFERENCES_MAX);
    shown
}

/// The texts of one difference.
#[derive(PartialEq)]
struct Values {
    expected: String,
    got: String,
    counts: Option<String>,
}

/// Adds the expected and the actual value of each finding of one step.
fn add_values(lines: &mut Lines, case: &CaseReport, findings: &[&Finding], extra: Extra) {
    let mut differences = Vec::new();
    for finding in findings {
        differences.push(Values {
            expected: words::wanted_at_place(finding),
            got: words::got(finding),
            counts: match extra {
                Extra::Counts => case.counts_of(finding),
                Extra::Exchanges { .. } => None,
            },
        });
    }
    // Several writes of one step may be rejected alike.
    differences.dedup();
    for same_counts in differences.chunk_by(|one, next| one.counts == next.counts) {
        for values in same_counts {
            lines.line("expected", &shortened(&values.expected, DIFFERENCE_CHARS_MAX));
            lines.line("got", &shortened(&values.got, DIFFERENCE_CHARS_MAX));
        }
        if let Some(counts) = same_counts.first().and_then(|it| it.counts.as_ref()) {
            lines.line("count", counts);
        }
    }
}
