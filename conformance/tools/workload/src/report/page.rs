//! The report as a self-contained HTML page.

use std::collections::BTreeMap;

use lookback_checker::verdict::Violation;
use lookback_checker::{Outcome, picture};
use lookback_command::counted;
use lookback_gate::baseline::Comparison;
use lookback_page::document;
use lookback_verdict::failure_report::{ReportWriter, title_of};
use maud::{Html, html};

use super::{Report, timeline};
use crate::artefact::Notes;

/// How many violations are shown in detail, with a picture.
const VIOLATIONS_MAX: usize = 10;
/// How many inconclusive checks, and how many backups, restores and exports with wrong items, are listed.
const LISTED_MAX: usize = 20;

pub(super) fn render(report: &Report, history_file: Option<&str>, comparison: Option<&Comparison>) -> String {
    let verdict = &report.verdict;
    let (stats, violations) = (&report.stats, &verdict.violations);
    let wrong_items = report.wrong_items();
    // The number of backups, restores and exports that were read back.
    let recovered_datasets: u64 = stats.artefacts.values().sum();
    let faults: u64 = stats.faults.values().sum();
    let (conclusion, teller) = (report.conclusion(), report.teller());
    let failure_count: u32 = report.recorded.notes.contradictions.values().sum();
    let (violation_count, lost_count) = (violations.len() as u64, report.recorded.lost.len() as u64);
    let timeline_label = format!(
        "{}, {} and {}",
        counted(stats.calls, "call"),
        counted(faults, "fault"),
        match recovered_datasets {
            1 => "1 backup, restore or export".to_owned(),
            count => format!("{count} backups, restores and exports"),
        }
    );
    let body = html! {
           main {
               @if let Some(comparison) = comparison { (comparison.section()) }
               header {
                   @if comparison.is_some() {
                       h2 { "The first run of the change, with the defects that the baseline has too" }
                   } @else {
                       h1 { (headline(report)) }
                   }
                   p { (conclusion.sentence()) (report.not_counted()) }
                   @if verdict.decided.artefacts > 0 { p { "Compared: " (verdict.decided) "." } }
                   p.quiet { (report.about) ", by the contract " (report.contract.name) }
                   dl.figures {
                       (figure("Violations", violation_count, "in the history", violation_count > 0))
                       @if failure_count > 0 { (figure("Failed", failure_count.into(), "backups, restores, exports or reads", true)) }
                       @if lost_count > 0 { (figure("Lost", lost_count, "tables that were never deleted", true)) }
                       (figure("Calls", stats.calls, &format!("{:.0} each second", stats.calls as f64 / report.took_s.max(0.001)), false))
                       (figure("Backups, restores, exports", recovered_datasets, &format!("with {}", counted(stats.artefact_items, "item")), false))
                       (figure("Faults", faults, "injected", false))
                   }
               }
               @if comparison.is_none() { (lookback_reporting::failure_report::section(&report.failure_reports())) }
    @if let Some(outage) = &report.outage { p { "The run ended early: " (outage.kind) "." } pre { (outage.output.join("\n")) } }
               @if !wrong_items.is_empty() {
                   h2 { "Wrong items" }
                   ul {
                       @for wrong in wrong_items.iter().take(LISTED_MAX) { li { (wrong) } }
                       @if wrong_items.len() > LISTED_MAX { li { "and " (wrong_items.len() - LISTED_MAX) " more: --json has all" } }
                   }
               }
               (note_list("Failed", &report.recorded.notes.contradictions))
               section aria-labelledby="timeline" {
                   h2 id="timeline" { "The run" }
                   div.wide tabindex="0" role="region" aria-label="Timeline" {
                       (timeline::from_history(&report.recorded.history).render(&timeline_label))
                   }
               }
               @for violation in violations.iter().take(VIOLATIONS_MAX) { (violation_section(violation, &teller)) }
               @if violations.len() > VIOLATIONS_MAX { p { "And " (counted(violations.len() - VIOLATIONS_MAX, "more violation")) ": --json has all." } }
               @if !report.expected().is_empty() {
                   h2 { "Expected" }
                   ul { @for (cause, example) in report.expected() { li { code { (cause) } br; (example) } } }
               }
               (inconclusive_list(report))
               (note_list("Skipped", &report.recorded.notes.skipped))
               (operations(report))
               h2 { "Repeat the run" }
               pre tabindex="0" { code { (report.command) } }
               @if let Some(file) = history_file {
                   p { "Clients run concurrently, so another run may interleave differently. To check this run's history again:" }
                   pre tabindex="0" { code { "lookback history check " (lookback_command::quote(file)) } }
               }
           }
       };
    let subject = comparison.map_or_else(|| report.about.clone(), Comparison::conclusion);
    let title = format!("Lookback soak: {subject}");
    document(&title, include_str!("page.css"), &body)
}

fn headline(report: &Report) -> String {
    let without_violation = match report.conclusion().outcome() {
        Outcome::Violation => "A feature is no longer offered",
        Outcome::Pass if !report.expected().is_empty() => "Only expected violations were found",
        Outcome::Pass => "No violation was found",
        Outcome::Unknown => "Not everything could be judged",
    };
    report.worst().unwrap_or_else(|| without_violation.to_owned())
}

fn note_list(heading: &str, notes: &BTreeMap<String, u32>) -> Html {
    html! {
        @if !notes.is_empty() {
            h2 { (heading) }
            ul { @for line in Notes::lines(notes) { li { (line) } } }
        }
    }
}

/// One headline number with its name and caption. `is_bad` highlights the number as a failure.
fn figure(name: &str, count: u64, caption: &str, is_bad: bool) -> Html {
    html! { div { dt { (name) } dd class=[is_bad.then_some("bad")] { (count) } dd.about { (caption) } } }
}

/// One violation with its witness: the recorded facts that contradict each other. Its clauses are the ids of the
/// violated clauses.
fn violation_section(violation: &Violation, teller: &ReportWriter<'_>) -> Html {
    html! {
        section {
            h2 { "In detail: " (title_of(&teller.failure_report(violation))) }
            @if !violation.witness.details().is_empty() { p { (violation.witness.details()) } }
            figure.wide tabindex="0" role="region" aria-label="The facts that contradict each other" { (Html::from_already_escaped(picture::svg(violation))) }
            ol { @for fact in &violation.witness.facts { li { (fact.words) } } }
            p.quiet {
                "The broken rule is " (violation.rule.title()) ": " (violation.rule.about()) "."
                @if !violation.clauses.is_empty() { " " (violation.clauses.join(", ")) "." }
            }
        }
    }
}

/// Lists missing capabilities, incomplete checks and the checker's inconclusive results.
fn inconclusive_list(report: &Report) -> Html {
    let notes = &report.recorded.notes;
    let unsupported = notes.lacks.iter();
    let mut entries: Vec<String> =
        unsupported.map(|operation| format!("The service does not offer {operation}")).collect();
    entries.extend(Notes::lines(&notes.oddities));
    entries.extend(report.hints());
    let unknowns = &report.verdict.unknowns;
    entries.extend(unknowns.iter().take(LISTED_MAX).map(|unknown| {
        let (rule, subject) = (unknown.rule.title(), &unknown.subject);
        format!("{rule} of {subject}: {}", unknown.reason)
    }));
    let unlisted_count = unknowns.len().saturating_sub(LISTED_MAX);
    html! {
        @if !entries.is_empty() {
            h2 { "Not judged" }
            ul {
                @for entry in &entries { li { (entry) } }
                @if unlisted_count > 0 { li { "and " (unlisted_count) " more" } }
            }
        }
    }
}

/// The table of call counts and latencies by operation.
fn operations(report: &Report) -> Html {
    let ms = |us: u64| format!("{:.1}", us as f64 / 1e3);
    html! {
        h2 { "Operations" }
        div.wide tabindex="0" role="region" aria-label="Calls and latencies by operation" {
            table.operations {
                thead { tr {
                    th scope="col" { "operation" }
                    @for name in ["calls", "errors", "uncertain", "p50 ms", "p90 ms", "p99 ms", "max ms"] { th scope="col" { (name) } }
                } }
                tbody {
                    @for (name, stats) in &report.stats.operations {
                        tr {
                            th scope="row" { (name) }
                            td { (stats.calls) } td { (stats.refused.values().sum::<u64>()) } td { (stats.uncertain + stats.unanswered) }
                            @let latency_us = stats.latency_us;
                            @for us in [latency_us.p50, latency_us.p90, latency_us.p99, latency_us.max] { td { (ms(us)) } }
                        }
                    }
                }
            }
        }
    }
}
