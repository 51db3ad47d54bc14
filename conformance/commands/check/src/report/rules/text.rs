//! Prints the report of `--path`: the broken rules of each stage of implementation, and the worst failure.

use std::collections::BTreeMap;

use lookback_command::{counted, sanitised};
use lookback_findings::finding::RecoveryPath;
use lookback_gate::outcome::FAILED;
use lookback_reporting::failure_report::plain;
use lookback_reporting::lines::Lines;

use super::{RuleAnswer, RuleRow};
use crate::check::path_rules::Stage;
use crate::report::table::title;
use crate::report::terminal::Layout;
use crate::report::{Outcome, Report};

const CLAUSE_WIDTH: usize = 22;
const LABEL_WIDTH: usize = 11;
/// The length limit of the reason why rules are not judged.
const REASON_CHARS_MAX: usize = 160;

fn share_that_holds(rows: &[&RuleRow]) -> String {
    let holding = rows.iter().filter(|it| it.answer == RuleAnswer::Holds);
    let verb = if rows.len() == 1 { "holds" } else { "hold" };
    let share = format!("{} of {} {verb}", holding.count(), counted(rows.len(), "rule"));
    match rows.iter().filter(|it| it.answer == RuleAnswer::NotJudged).count() {
        0 => share,
        count => format!("{share}; {count} not judged"),
    }
}

/// The ids of the rules with this answer, by their reason.
fn by_reason<'r>(rows: &[&'r RuleRow], answer: RuleAnswer) -> BTreeMap<&'r str, Vec<&'r str>> {
    let mut ids = BTreeMap::<_, Vec<_>>::new();
    for row in rows.iter().filter(|it| it.answer == answer) {
        let reason = row.reason.as_deref().unwrap_or_default();
        ids.entry(reason).or_default().push(&*row.clause);
    }
    ids
}

fn line_of_broken_rule(row: &RuleRow) -> String {
    let mut line = row.reason.clone().unwrap_or_default();
    if let more @ 1.. = row.failure_reports.len().saturating_sub(1) {
        line += &format!(" (and {})", counted(more, "more failure"));
    }
    if row.is_weak {
        line += " (weak evidence)";
    }
    line
}

fn stage_text(stage: Stage, rows: &[&RuleRow], layout: Layout) -> String {
    let mut lines = Lines::new(2, CLAUSE_WIDTH, layout.columns);
    for row in rows.iter().filter(|it| it.answer == RuleAnswer::Broken) {
        lines.line(&row.clause, &line_of_broken_rule(row));
    }
    for (blocking, ids) in by_reason(rows, RuleAnswer::Waits) {
        let label = match ids.as_slice() {
            [only] => (*only).to_owned(),
            _ => counted(ids.len(), "rule"),
        };
        let verb = if ids.len() == 1 { "waits" } else { "wait" };
        let mut line = format!("{verb} for {blocking}");
        if layout.verbose && ids.len() > 1 {
            line += &format!(": {}", ids.join(", "));
        }
        lines.line(&label, &line);
    }
    let share = match stage {
        Stage::Prerequisites => String::new(),
        _ => share_that_holds(rows),
    };
    let heading = format!("{:CLAUSE_WIDTH$}   {share}", stage.title());
    format!("{}\n{}", heading.trim_end(), lines.text())
}

/// The whole report. `next` is the command to go on with if no rule is broken.
pub fn text(report: &Report, path: RecoveryPath, outcome: &Outcome, next: &str, layout: Layout) -> String {
    let mut rows = Vec::from_iter(&report.rules);
    let service = title(&report.target.name, &report.target.versions);
    let mut text = sanitised(&format!("{service}: {}\n\n", path.display_name()));
    for of_stage in rows.chunk_by(|one, next| one.stage == next.stage) {
        let stage = of_stage.first().map(|it| it.stage);
        text.extend(stage.map(|it| stage_text(it, of_stage, layout)));
    }

    let has_strong_failure = rows.iter().any(|it| !it.is_weak && it.case.is_some());
    let mut failure_reports = Vec::from_iter(rows.iter().flat_map(|it| &it.failure_reports));
    failure_reports.sort_by_key(|(rank, _)| *rank);
    let shown_count = if layout.verbose { failure_reports.len() } else { 1 };
    for (_, failure_report) in failure_reports.iter().take(shown_count) {
        text += &format!("\n{}", failure_report.text(layout.columns));
    }

    rows.retain(|it| it.stage != Stage::Prerequisites);
    let mut foot = Lines::new(0, LABEL_WIDTH, layout.columns);
    let mut label = "not judged";
    for (why, ids) in by_reason(&rows, RuleAnswer::NotJudged) {
        let line = format!("{}: {}", ids.join(", "), plain::cut(why, REASON_CHARS_MAX));
        foot.line(std::mem::take(&mut label), &line);
    }
    if let hidden @ 1.. = failure_reports.len().saturating_sub(shown_count) {
        let failure_reports = counted(hidden, "more failure");
        foot.line("details", &format!("--verbose prints {failure_reports} in this way"));
    }
    let cases = counted(report.cases.len(), "case");
    let mut result = format!("{} ({cases}, {:.1} s)", share_that_holds(&rows), report.took_s);
    // A failure that no line explains, such as a crash, must not go unsaid.
    let is_explained = outcome.status == FAILED && has_strong_failure;
    if outcome.status != 0 && !is_explained {
        result += &format!("; {}", outcome.text);
    }
    foot.line("result", &result);
    if outcome.status == 0 {
        foot.command("next", next);
    }
    format!("{text}\n{}", foot.text())
}
