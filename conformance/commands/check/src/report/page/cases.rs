//! The list of cases, each with its differences, evidence and repeat command.

use std::collections::{BTreeMap, BTreeSet};

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_case_format::pattern::difference::shortened;
use lookback_command::counted;
use lookback_findings::finding::{Finding, Tier, Verdict};
use lookback_findings::words;
use lookback_stored_files::expectations::Standing;
use maud::{Html, html};

use super::answer;
use crate::explain;
use crate::report::causes::Cause;
use crate::report::levels::{LEVELS, Level};
use crate::report::{CaseReport, Report, links};

/// The length limit of the difference in a collapsed case, in characters.
const SHORT_REASON_CHARS_MAX: usize = 160;

/// The filters and the cases, unexpected ones first.
pub fn render(report: &Report, corpus: &Corpus, causes: &[Cause]) -> Html {
    let numbered_causes = causes.iter().zip(1..);
    let cause_numbers: BTreeMap<&String, usize> =
        numbered_causes.clone().flat_map(|(cause, number)| cause.cases.iter().map(move |id| (id, number))).collect();
    let definitions: BTreeMap<&str, &Case> = corpus.cases.iter().map(|case| (case.id.as_str(), case)).collect();
    let mut cases: Vec<&CaseReport> = report.cases.iter().collect();
    cases.sort_by_key(|case| {
        let cause = cause_numbers.get(&case.id).unwrap_or(&usize::MAX);
        (rank(case), cause, &case.id)
    });
    let strengths: BTreeSet<_> = cases.iter().map(|case| case.strength).collect();
    let verdicts = report.figures.cells(&report.figures);
    let capabilities = report.capabilities.iter().map(|it| it.name.as_str());
    html! {
        section.list aria-labelledby="cases" {
            h2 id="cases" tabindex="-1" { "Cases" }
            form role="search" {
                label.words { "Search" input type="search" name="words" autocomplete="off" placeholder="title, id, difference"; }
                label { "Verdict" select name="verdict" {
                    option value="" { "any" }
                    @for (verdict, _) in verdicts { option { (verdict) } }
                    option value="missing" { "missing for its level" }
                } }
                (filter_select("Tier", "tier", &Tier::ALL.map(Tier::word)))
                label { "Cause" select name="cause" {
                    option value="" { "any" }
                    @for (cause, number) in numbered_causes { option value=(number) { (number) ". " (cause.title) } }
                } }
                (filter_select("Group", "capability", &capabilities.collect::<Vec<_>>()))
                (filter_select("Level", "level", &LEVELS.map(|level| level.name)))
                (filter_select("Evidence", "evidence", &strengths.iter().map(|it| it.words()).collect::<Vec<_>>()))
                label.tick { input type="checkbox" name="unexpected"; "Unexpected" }
                button type="reset" { "Clear" }
                output { (counted(cases.len(), "case")) }
            }
            div.cases {
                @for case in cases {
                    (case_entry(case, definitions.get(case.id.as_str()).copied(), cause_numbers.get(&case.id), report))
                }
            }
            button.more type="button" hidden { "Show more" }
        }
    }
}

/// What the user has to look at comes first, and passes last.
fn rank(case: &CaseReport) -> u8 {
    match (case.standing, case.verdict) {
        (Standing::Unexpected, _) => 0,
        (Standing::Unsettled, _) => 1,
        (_, Verdict::Fail) => 2,
        (_, Verdict::Pass) => 4,
        _ => 3,
    }
}

fn filter_select(label: &str, name: &str, values: &[&str]) -> Html {
    html! {
        label { (label) select name=(name) {
            option value="" { "any" }
            @for value in values { option { (value) } }
        } }
    }
}

/// The name of the verdict category under which the case is counted.
fn verdict_label(case: &CaseReport) -> &'static str {
    match case.verdict {
        Verdict::Fail if case.is_weak() => "weak fail",
        verdict => verdict.label(),
    }
}

fn case_entry(case: &CaseReport, definition: Option<&Case>, cause: Option<&usize>, report: &Report) -> Html {
    let level = definition.and_then(Level::of);
    let level_verdict = level.zip(definition).and_then(|(level, definition)| level.verdict(definition, Some(case)));
    let tier = case.tier().map(Tier::word);
    let note = match case.standing {
        Standing::Unexpected => Some("unexpected"),
        Standing::Expected if case.expected.is_some() => Some("known"),
        _ => None,
    };
    html! {
        details id=(case.id) data-verdict=(verdict_label(case)) data-capability=(case.capability())
            data-level=[level.map(|level| level.name)] data-evidence=(case.strength.words())
            data-tier=[tier] data-cause=[cause] data-missing[level_verdict.is_some_and(|it| it != Verdict::Pass)]
            data-unexpected[case.standing == Standing::Unexpected] {
            summary {
                span class={ "verdict " (case.verdict.word()) } { (verdict_label(case)) }
                span.case {
                    b { (case.title) }
                    " " code { (case.id) }
                    @for note in tier.into_iter().chain(note) { " " span.note { (note) } }
                    @if let Some(why) = short_reason(case) { span.why { (why) } }
                }
            }
            (copyable("Repeat it", &format!("Copy the command that repeats {}", case.id), &case.repeat))
            @if case.failure.is_some() { p.quiet { "Add " code { "--pytest tests/" } " for a short pytest file, and leave out any baseline." } }
            @if let Some(reason) = &case.expected { p { b { "Known as " } (reason) } }
            @if let Some(reason) = case.why() { p { b { "Because " } (reason) } }
            @for change in case.change_lines() { p { b { "Changed " } (change) } }
            (differences(&case.findings()))
            h3 { "Evidence" }
            p { (case.statement) " " span.quiet { (case.clause) ", " (case.strength.with_date(case.last_seen.as_deref())) } }
            @if !case.evidence.is_empty() { ul.quiet { @for source in &case.evidence {
                @if links::is_link(source) { li.link { a href=(source) rel="noreferrer" { (source) } } } @else { li { (source) } }
            } } }
            @for observed in &case.observed {
                h3 { "Recorded: " (words::plain_names(&observed.step)) } (answer::marked(&observed.answer, &[]))
            }
            @if !case.leftovers.is_empty() {
                h3 { "Could not be deleted" }
                ul { @for resource in &case.leftovers { li { (resource) } } }
            }
            @if let (Some(definition), true) = (definition, case.verdict != Verdict::Pass) {
                details.script {
                    summary { "As a script for the AWS CLI" }
                    (copyable("Script", &format!("Copy the script of {}", case.id),
                        &explain::script(definition, report.target.url.as_deref())))
                }
            }
        }
    }
}

/// The first difference, or the reason for the verdict, for a collapsed case.
fn short_reason(case: &CaseReport) -> Option<String> {
    let first = case.findings().first().map(|it| words::difference(it));
    let change = case.change_lines().into_iter().next();
    let why = change.or(first).or_else(|| case.why());
    why.map(|why| shortened(&why, SHORT_REASON_CHARS_MAX))
}

fn differences(findings: &[&Finding]) -> Html {
    html! {
        @for step in findings.chunk_by(|a, b| (&a.step, a.blamed) == (&b.step, b.blamed)) {
            @if let Some(first) = step.first() {
                h3 { "Difference in " (words::step(first)) }
                @if let Some(why) = words::insight(first) { p { b { "Seen " } (why) } }
                @for write in words::writes(first) { p.quiet { "Written " code { (words::plain_names(write)) } } }
            }
            @for finding in step {
                dl.difference {
                    @let place = words::place(finding);
                    @if !place.is_empty() { dt { "at" } dd { code { (place) } } }
                    dt { "expected" } dd { code.good { (words::wanted(finding)) } }
                    dt { "got" } dd { code.bad { (words::got(finding)) } }
                }
            }
            @if let Some(first) = step.first() {
                @if let Some(request) = &first.request { h3 { "Request" } pre tabindex="0" { code { (request) } } }
                @if let Some(text) = &first.response {
                    h3 { "Answer" } (answer::marked(text, &Vec::from_iter(step.iter().filter_map(|it| it.pointer()))))
                }
                @if !first.printed.is_empty() {
                    h3 { "What the service printed" } pre tabindex="0" { code { (first.printed.join("\n")) } }
                }
            }
        }
    }
}

fn copyable(name: &str, label: &str, text: &str) -> Html {
    html! {
        div.copyable {
            pre tabindex="0" aria-label=(name) { code { (text) } }
            button.copy type="button" aria-label=(label) { "Copy" }
        }
    }
}
