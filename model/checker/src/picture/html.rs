//! The HTML page of a violation: summary, timeline, facts, and the command that reproduces it.

use maud::{DOCTYPE, Html, html};

use super::Meta;
use super::svg;
use super::wording::{escape_hidden, evidence_label, more_items_note, truncate_to_width};
use crate::verdict::{Fact, Violation};

/// The summary after its first sentence is truncated to this width; the page's list of facts repeats the values.
const DETAILS_COLUMNS: usize = 400;

/// A self-contained page with an inline style sheet.
pub fn document(title: &str, style: &str, body: &Html) -> Html {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (title) }
                style { (Html::from_already_escaped(style.to_owned())) }
            }
            body { (body) }
        }
    }
}

pub(super) fn page(violation: &Violation, meta: &Meta) -> Html {
    let witness = &violation.witness;
    let run_metadata = [("Target", &meta.target), ("Contract", &meta.contract), ("History", &meta.history)];
    let title = escape_hidden(&meta.title);
    let body = html! {
        main {
            p.title { (title) }
            h1 { (escape_hidden(witness.headline())) }
            @if !witness.details().is_empty() {
                p { (truncate_to_width(&escape_hidden(witness.details()), DETAILS_COLUMNS, "…")) }
            }
            ul.badges {
                li.grade { (evidence_label(violation.grade)) }
                li title=(violation.rule.about()) { "rule " (violation.rule.title()) }
                @if violation.also > 0 { li { (more_items_note(violation.also)) } }
                @for clause in &violation.clauses { li { (escape_hidden(clause)) } }
            }
            figure { (svg::inline(violation)) }
            h2 { "What happened" }
            ol { @for fact in &witness.facts { (describe_fact(fact)) } }
            @if !witness.context.is_empty() {
                h2 { "Around it" }
                p { "Faults and moves of the clock. They are no part of the contradiction." }
                ol type="a" { @for fact in &witness.context { (describe_fact(fact)) } }
            }
            p.rule { "The rule that is broken: " (violation.rule.about()) "." }
            @if run_metadata.iter().any(|(_, value)| value.is_some()) {
                h2 { "Where" }
                dl {
                    @for (name, value) in run_metadata {
                        @if let Some(value) = value { dt { (name) } dd { (escape_hidden(value)) } }
                    }
                }
            }
            @if let Some(command) = &meta.command {
                h2 { "See it again" }
                pre { code { (escape_hidden(command)) } }
            }
        }
    };
    document(&title, include_str!("page.css"), &body)
}

fn describe_fact(fact: &Fact) -> Html {
    html! { li { (escape_hidden(&fact.words)) } }
}
