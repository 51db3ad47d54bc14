//! The table of case counts by capability (feature area) and verdict. Each number is a button that filters the cases.

use maud::{Html, html};

use crate::report::{Figures, Report};

fn abbreviated(verdict: &str) -> &str {
    match verdict {
        "weak fail" => "weak",
        "pending" => "pend.",
        _ => verdict,
    }
}

/// The matrix, without the verdicts that no case has.
pub fn render(report: &Report) -> Html {
    let totals = &report.figures;
    let row = |name: &str, filter: &str, figures: &Figures| {
        html! {
            tr {
                th scope="row" { (name) }
                @for (verdict, count) in figures.cells(totals) {
                    td class=(verdict) {
                        @if count > 0 {
                            button type="button" aria-pressed="false" data-capability=(filter) data-verdict=(verdict)
                                aria-label=(format!("{name}: {count} {verdict}")) { (count) }
                        }
                    }
                }
            }
        }
    };
    html! {
        details.matrix open {
            summary { h2 { "Groups" } }
            table {
                thead { tr {
                    th scope="col" { span.sr-only { "group" } }
                    @for (verdict, _) in totals.cells(totals) {
                        th scope="col" { abbr title=(verdict) { (abbreviated(verdict)) } }
                    }
                } }
                tbody {
                    (row("all", "", totals))
                    @for capability in &report.capabilities { (row(&capability.name, &capability.name, &capability.figures)) }
                }
            }
        }
    }
}
