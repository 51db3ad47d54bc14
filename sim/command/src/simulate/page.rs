//! The HTML report of a run: its promises, its picture, and the violations.
//!
//! A run of the reference model is drawn over its [`weeks`], and one of the specimen as a [`timeline`] of nodes and
//! calls.

mod timeline;
mod weeks;

use lookback_checker::{format_duration, picture};
use lookback_command::counted;
use lookback_reporting::failure_report::{self, FailureReport};
use lookback_sim::{Report, recovery};
use lookback_verdict::failure_report::{capitalised, title_of};
use maud::{Html, html};

use super::promises::Table;

/// Renders a self-contained page. The report must have the events of the log (`Level::Events`).
pub fn render(report: &Report, table: &Table, failure_reports: &[FailureReport], reproduce_command: &str) -> String {
    let (plan, stats) = (&report.plan, &report.stats);
    let title = format!("Seed {} of {}", plan.seed, plan.profile.name);
    let violations = &report.verdict.violations;
    let headline = match failure_reports.first() {
        Some(worst) => capitalised(title_of(worst)),
        None => "Nothing was found".to_owned(),
    };
    let statistics = format!(
        "{} of virtual time, {}, {}, {}",
        format_duration(stats.virtual_us),
        counted(stats.calls, "call"),
        counted(report.fault_count(), "fault"),
        counted(stats.messages, "message")
    );
    let body = html! {
        p.title {
            (title)
            @if let Some(bug) = plan.bug { " with the planted bug " (bug.name()) }
        }
        h1 { (headline) }
        (failure_report::section(failure_reports))
        @if plan.profile.name.starts_with(recovery::PROFILE) {
            figure tabindex="0" { (weeks::render(report, table, &format!("Seed {} of the reference model", plan.seed))) }
            p { "The picture ends with the last call on these tables. The whole run takes " (format_duration(stats.virtual_us)) "." }
        } @else {
            table {
                @for row in &table.rows {
                    tr { td { (row.promise) } td { (row.verdict) } }
                }
            }
            p { (statistics) }
            figure tabindex="0" { (timeline::render(report)) }
            p { "A dashed line marks the time of a backup, restore or export. Hover over a bar for its details." }
        }
        @if !violations.is_empty() { h2 { "The calls that contradict each other" } }
        @for violation in violations {
            figure tabindex="0" { (Html::from_already_escaped(picture::svg(violation))) }
        }
        h2 { "Reproduce it" }
        pre { code { (reproduce_command) } }
    };
    picture::document(&title, include_str!("page/page.css"), &body).into_string()
}
