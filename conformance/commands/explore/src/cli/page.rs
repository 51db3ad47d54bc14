//! The HTML page that `--html` writes for a run without a baseline: its verdict, every failure in full, and what has
//! run.

use lookback_command::counted;
use maud::html;

use super::saved::ToldFailures;
use crate::judge::exploration::Exploration;

/// Renders a self-contained page. `recovery_table` is the table of backups, restores and exports, as the terminal shows
/// it. `told` has the failures, already put into words.
pub(super) fn render(run: &Exploration, recovery_table: &str, told: &ToldFailures) -> String {
    let (class, headline) = match (run.exit_status(), told.failure_reports.len()) {
        (0, _) => ("good", "No new failure was found".to_owned()),
        // The run has not passed, but has no failure to show, for example because the service became unreachable.
        (_, 0) => ("bad", "Not everything was compared".to_owned()),
        (_, count) => ("bad", counted(count, "failure")),
    };
    let target = &run.items.target;
    let body = html! {
        main {
            section.against {
                h1 class=(class) { (headline) }
                p.quiet { "Random calls on " (target) ", with the seed " (run.items.seed) }
                @for failure_report in &told.failure_reports {
                    article {
                        h3 { (failure_report.title) }
                        @if failure_report.is_repetition { p.quiet { (failure_report.note) } }
                        pre tabindex="0" { code { (failure_report.body(None)) } }
                    }
                }
            }
            h2 { "The run" }
            pre tabindex="0" { code { (recovery_table) (run.brief_opening()) (told.notes) (run.closing()) } }
        }
    };
    lookback_page::document(&format!("Lookback explore: {target}"), "", &body)
}
