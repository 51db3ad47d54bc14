//! Renders the comparison of a changed build with its baseline as HTML, for `--html` and for the job summary of GitHub
//! Actions.

use lookback_command::sanitised;
use maud::{Html, html};

use super::{BaselineStanding, Comparison, Entry};
use crate::actions::SUMMARY_BYTES_MAX;

const NOTES_PASS: &str = "These changes do no harm, or their evidence is weak. They fail only with --strict.";

impl Entry {
    fn markup(&self) -> Html {
        let mut calls = lookback_reporting::failure_report::FailureReport::default();
        calls.events.clone_from(&self.events);
        html! {
            @if !self.events.is_empty() { pre tabindex="0" { code { (calls.body(None)) } } }
            @if let Some(sides) = &self.sides {
                p { "Expected: " code { (sides.expected) } }
                table.sides {
                    thead { tr { th scope="col" { "baseline" } th scope="col" { "change" } } }
                    tbody { tr { td { code { (sides.baseline) } } td { code { (sides.change) } } } }
                }
            }
            dl.facts {
                @for (label, text) in &self.facts {
                    dt { (label) }
                    dd { @if text.contains('\n') { pre { code { (text) } } } @else { (text) } }
                }
            }
            @if let Some(command) = &self.repeat { pre tabindex="0" { code { (command) } } }
        }
    }

    fn card(&self) -> Html {
        html! { article { h3 { (self.standing.label()) ": " (self.heading()) } (self.markup()) } }
    }
}

impl Comparison {
    fn changed_paths(&self) -> Html {
        html! {
            @if !self.changed_rows.is_empty() {
                table.rows {
                    thead {
                        tr {
                            th scope="col" { "what comes back" }
                            @for name in self.column_headings() { th scope="col" { (name) } }
                        }
                    }
                    tbody {
                        @for row in &self.changed_rows {
                            tr { th scope="row" { (row.path) } td { (row.baseline) } td { (row.change) } }
                        }
                    }
                }
            }
        }
    }

    /// The verdict and the entries, as the first part of a page.
    pub fn section(&self) -> Html {
        let class = if self.exit_status() == 0 { "good" } else { "bad" };
        html! {
            section.against {
                h1 class=(class) { (self.conclusion()) }
                (self.promises_markup())
                @for entry in self.in_full() { (entry.card()) }
                (self.changed_paths())
                @for (standing, entries) in self.passing() {
                    h2 { (standing.label()) ": " (entries.len()) }
                    @if standing == BaselineStanding::Note { p.quiet { (NOTES_PASS) } }
                    @for entry in entries { details { summary { (entry.outline()) } (entry.markup()) } }
                }
                dl.facts.quiet {
                    dt { "baseline" } dd { code { (self.baseline) } }
                    dt { "change" } dd { code { (self.change) } }
                    dt { "compared" } dd { (self.extent) }
                    @if let Some(deciders) = &self.decided_by { dt { "decided by" } dd { (deciders) } }
                }
            }
        }
    }

    /// A self-contained page with nothing else.
    pub fn page(&self, command: &str) -> String {
        let title = format!("Lookback {command}: {}", self.conclusion());
        lookback_page::document(&title, "", &html! { main { (self.section()) } })
    }

    /// The job summary, in Markdown. Text from the service is put into HTML blocks without line breaks, so that it is
    /// never interpreted as Markdown.
    pub(super) fn summary(&self, command: &str) -> String {
        let mut text = format!("### Lookback {command}\n\n**{}**\n\n", self.conclusion());
        let passing = self.passing().map(|(standing, entries)| {
            html! {
                details {
                    summary { (standing.label()) ": " (entries.len()) }
                    ul { @for entry in entries { li { (entry.outline()) } } }
                }
            }
        });
        let cards = self.in_full().into_iter().map(Entry::card);
        let [baseline, change] = self.column_headings();
        let extent = html! { p { "Compared " (change) " with " (baseline) ": " (self.extent) } };
        let blocks = [self.promises_markup()]
            .into_iter()
            .chain(cards)
            .chain([self.changed_paths()])
            .chain(passing)
            .chain([extent]);
        for block in blocks.map(Html::into_string).filter(|it| !it.is_empty()) {
            let block = sanitised(&block).replace('\n', "&#10;");
            if text.len() + block.len() > SUMMARY_BYTES_MAX {
                return text + "The page of `--html` has the rest.\n\n";
            }
            text += &format!("<div>{block}</div>\n\n");
        }
        text
    }
}
