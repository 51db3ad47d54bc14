//! The report as a self-contained HTML page.
//!
//! All content is in the markup. The script adds filters and copy buttons, and detaches hidden cases from the document.
//!
//! - [`head`]: target, totals, conformance levels and changes; [`matrix`]: capabilities by verdict;
//! - [`cases`]: every case with its evidence; [`answer`]: a response with its differences marked.

mod answer;
mod cases;
mod head;
mod matrix;

use lookback_case_format::corpus::Corpus;
use lookback_gate::baseline::Comparison;
use lookback_page::document;
use lookback_stored_files::expectations::Standing;
use maud::{Html, html};

use super::changes::between;
use super::paths::PathsRow;
use super::{Outcome, Report, causes};

/// What has decided the outcome of a run, besides its cases.
#[derive(Clone, Copy)]
pub enum PageGate<'a> {
    None,
    Expectations,
    Baseline(&'a Comparison),
}

/// Renders the page. `before` is an earlier report of the same target.
pub fn render(
    report: &Report,
    corpus: &Corpus,
    before: Option<&Report>,
    outcome: &Outcome,
    gate: PageGate<'_>,
) -> String {
    // A gate's page is about the change, and the known failures would be nearly all of its weight.
    let of_change = matches!(gate, PageGate::Baseline(_)).then(|| {
        let mut report = report.clone();
        report.cases.retain(|it| it.standing != Standing::Expected);
        report
    });
    let causes = causes::of(&of_change.as_ref().unwrap_or(report).cases);
    let changes = before.map(|before| between(before, report));
    let body = html! {
        a.skip href="#cases" { "Skip to the cases" }
        main {
            @match gate {
                PageGate::None => {}
                PageGate::Expectations => { (head::against_expectations(outcome)) }
                PageGate::Baseline(comparison) => { (comparison.section()) }
            }
            (head::header(report, &PathsRow::of_judged(corpus, report), outcome, before, changes.as_deref(), gate))
            (head::levels(&report.levels))
            @if let Some(changes) = &changes { (head::baseline_changes(changes, report)) }
            (head::causes(&causes))
            @if let Some(report) = &of_change {
                div hidden[report.cases.is_empty()] { (cases::render(report, corpus, &causes)) }
            } @else {
                div.split {
                    (matrix::render(report))
                    (cases::render(report, corpus, &causes))
                }
            }
        }
        p.sr-only role="status" {}
        script { (Html::from_already_escaped_const(include_str!("page/page.js"))) }
    };
    let name = super::table::title(&report.target.name, &report.target.versions);
    document(&format!("{name}: Lookback"), "", &body)
}

#[cfg(test)]
mod tests;
