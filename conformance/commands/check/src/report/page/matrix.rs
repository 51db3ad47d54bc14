//! The table of case counts by capability (feature area) and verdict. Each number is a button that filters the cases.

use maud::{Markup, html};

use crate::report::{Figures, Report};

/// Each verdict's filter value and abbreviated column heading.
const COLUMNS: [(&str, &str); 7] = [
    ("pass", "pass"),
    ("fail", "fail"),
    ("weak fail", "weak"),
    ("unsupported", "unsup."),
    ("indeterminate", "indet."),
    ("unspecified", "unspec."),
    ("pending", "pend."),
];

fn counts(figures: &Figures) -> [usize; 7] {
    [
        figures.pass,
        figures.fail,
        figures.fail_weak,
        figures.unsupported,
        figures.indeterminate,
        figures.unspecified,
        figures.pending,
    ]
}

/// The matrix, without the verdicts that no case has.
pub fn render(report: &Report) -> Markup {
    let totals = counts(&report.figures);
    let visible_cells = |figures: &Figures| {
        let cells = COLUMNS.iter().zip(counts(figures)).zip(totals);
        let cells = cells.filter(|(_, total)| *total > 0);
        cells.map(|(cell, _)| cell).collect::<Vec<_>>()
    };
    let row = |name: &str, filter: &str, figures: &Figures| {
        html! {
            tr {
                th scope="row" { (name) }
                @for ((verdict, _), count) in visible_cells(figures) {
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
                    @for ((verdict, short), _) in visible_cells(&report.figures) {
                        th scope="col" { abbr title=(verdict) { (short) } }
                    }
                } }
                tbody {
                    (row("all", "", &report.figures))
                    @for capability in &report.capabilities { (row(&capability.name, &capability.name, &capability.figures)) }
                }
            }
        }
    }
}
