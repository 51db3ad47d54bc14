//! Output for GitHub Actions: collapsible log groups, annotations, and a job summary in Markdown.

use lookback_case_format::pattern::difference::shortened;
use lookback_command::{counted, sanitised};
use lookback_gate::actions::{ANNOTATIONS_MAX, SUMMARY_BYTES_MAX, annotation, escape_workflow_command};
use lookback_runner::run::Verdict;
use lookback_stored_files::expectations::Standing;

use super::changes::{CaseChange, worse_and_gained};
use super::{CaseReport, Outcome, Report, causes};

/// The length limit of one case's details, in characters.
const CASE_CHARS_MAX: usize = 2_000;
const LISTED_CHANGES_MAX: usize = 50;
const LISTED_CAUSES_MAX: usize = 10;

fn unexpected_cases(report: &Report) -> impl Iterator<Item = &CaseReport> {
    let mut cases = causes::cases_in_fix_order(report);
    cases.sort_by_key(|case| case.is_repair());
    cases.into_iter().filter(|case| matches!(case.standing, Standing::Unexpected | Standing::Unsettled))
}

/// Wraps `lines` in a collapsible log group with this title.
pub fn group(title: &str, lines: &str) -> String {
    let lines = sanitised(lines);
    format!("::group::{}\n{lines}::endgroup::\n", escape_workflow_command(title))
}

/// An `::error` annotation for each unexpected or inconclusive verdict, up to GitHub's limit for one step.
pub fn render_annotations(report: &Report) -> String {
    let mut text = String::new();
    for case in unexpected_cases(report).take(ANNOTATIONS_MAX) {
        let title = format!("{} {}", verdict_label(case), case.id);
        let message = explanation(case).trim_end().to_owned();
        text.push_str(&annotation(&title, &message));
    }
    text
}

fn explanation(case: &CaseReport) -> String {
    match case.verdict {
        Verdict::Pass => format!(
            "the expectations say that it does not pass; --update-expectations takes it out of them\n{}",
            case.repeat
        ),
        _ => super::terminal::failure_reports::of_case(case, 1).text(None),
    }
}

fn verdict_label(case: &CaseReport) -> &'static str {
    match case.verdict {
        Verdict::Pass => "passes now",
        verdict => verdict.label(),
    }
}

/// The job summary: conformance levels, totals, changes since the baseline, and each unexpected verdict with its rerun
/// command.
pub fn render_summary(report: &Report, changes: Option<&[CaseChange]>, outcome: &Outcome) -> String {
    let (name, figures) = (&report.target.name, &report.figures);
    let (repairs, unexpected): (Vec<_>, Vec<_>) = unexpected_cases(report).partition(|case| case.is_repair());
    let mut text = format!(
        "### Lookback: {}\n\n**Result: {}.** {} of {} {}; divergence {:.1} %, coverage {:.1} %.\n\n",
        escape_html(name),
        escape_html(&outcome.text),
        figures.pass,
        counted(figures.specified, "specified case"),
        if figures.pass == 1 { "passes" } else { "pass" },
        figures.divergence * 100.0,
        figures.coverage * 100.0
    );
    text += &table_of_levels(report);
    // What got worse comes before the known defects.
    text += &fix_first(&match unexpected.is_empty() {
        true => causes::of(&report.cases),
        false => causes::group_by(unexpected.iter().copied(), CaseReport::new_findings),
    });
    if let Some(changes) = changes {
        text.push_str(&baseline_changes(changes, report));
    }
    if !repairs.is_empty() {
        text += &format!("**Repaired:** {}\n\n", super::terminal::repairs(&repairs));
    }
    for (index, case) in unexpected.iter().enumerate() {
        let details = details(case);
        if text.len() + details.len() > SUMMARY_BYTES_MAX {
            let omitted = unexpected.len() - index;
            text += &format!("And {omitted} more, in the report of `--json`.\n\n");
            break;
        }
        text.push_str(&details);
    }
    sanitised(&text)
}

fn table_of_levels(report: &Report) -> String {
    let levels = report.levels.iter().filter(|it| it.is_measured());
    let rows = String::from_iter(levels.map(|it| format!("| {} | {} |\n", it.name, it.distance())));
    if rows.is_empty() {
        return rows;
    }
    format!("| level | |\n| --- | --- |\n{rows}\n")
}

fn fix_first(causes: &[causes::Cause]) -> String {
    if causes.is_empty() {
        return String::new();
    }
    let mut text = "**Fix first**\n\n".to_owned();
    for cause in causes.iter().take(LISTED_CAUSES_MAX) {
        let title = shortened(&cause.title, CASE_CHARS_MAX).replace(['`', '\n'], " ");
        let tier = cause.tier.word();
        text += &format!("1. {tier}: `{title}` ({})\n", cause.count_summary());
    }
    text + "\n"
}

fn baseline_changes(changes: &[CaseChange], now: &Report) -> String {
    let [regressions, new_passes] = worse_and_gained(changes, now);
    if regressions.is_empty() && new_passes.is_empty() {
        return "No case got worse or passes now, compared with the baseline.\n\n".to_owned();
    }
    list("Worse since the baseline", &regressions) + &list("Pass now", &new_passes)
}

fn list(heading: &str, changes: &[&CaseChange]) -> String {
    if changes.is_empty() {
        return String::new();
    }
    let mut text = format!("**{heading}: {}**\n\n", changes.len());
    for change in changes.iter().take(LISTED_CHANGES_MAX) {
        text += &format!("- `{}` {}\n", change.id, escape_html(&change.title));
    }
    if let more @ 1.. = changes.len().saturating_sub(LISTED_CHANGES_MAX) {
        text += &format!("- and {more} more\n");
    }
    text + "\n"
}

fn details(case: &CaseReport) -> String {
    let title = escape_html(&case.title);
    let failure_report = explanation(case).replace("```", "'''");
    let summary = format!("<b>{}</b> {}: {title}", verdict_label(case), case.id);
    format!("<details><summary>{summary}</summary>\n\n```text\n{failure_report}```\n\n</details>\n\n")
}

fn escape_html(text: &str) -> String {
    maud::html! { (text) }.into_string()
}

#[cfg(test)]
mod tests {
    use lookback_stored_files::expectations::standing::Rules;

    use super::*;
    use crate::report::changes::between;
    use crate::report::tests::report;

    #[test]
    fn an_annotation_is_one_escaped_line() {
        let text = render_annotations(&report(&Rules::default()));
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines.len(), 2, "{text}");
        assert!(lines[0].starts_with("::error title=fail backup/creating::FAIL  backup/creating: "));
        assert!(lines[0].ends_with("--case backup/creating"));
    }

    #[test]
    fn the_summary_shows_results_changes_and_repeat_commands() {
        let now = report(&Rules::default());
        let mut before = now.clone();
        before.cases[0].verdict = Verdict::Pass;
        let changes = between(&before, &now);
        insta::assert_snapshot!(render_summary(&now, Some(&changes), &Outcome::of(&now)));
    }

    #[test]
    fn a_summary_stays_within_the_limit_of_github() {
        let mut report = report(&Rules::default());
        let case = report.cases[0].clone();
        report.cases = vec![case; 10_000];
        let text = render_summary(&report, None, &Outcome::of(&report));
        assert!(text.len() < 1 << 20, "{}", text.len());
        assert!(text.contains("more, in the report"));
    }

    #[test]
    fn a_log_group_wraps_its_lines_and_escapes_its_title() {
        assert_eq!(group("fail a: 5 %", "  x\n"), "::group::fail a: 5 %25\n  x\n::endgroup::\n");
    }
}
