//! The top of the HTML report: the target, its totals and conformance levels, and the changes since the baseline (an
//! earlier run).

use lookback_command::counted;
use lookback_stored_files::expectations::Standing;
use maud::{Html, html};

use super::PageGate;
use crate::report::causes::{Cause, failure_counts_by_tier};
use crate::report::changes::{self, CaseChange};
use crate::report::levels::{Level, LevelReport};
use crate::report::paths::PathsRow;
use crate::report::table::{percent, title};
use crate::report::terminal::failure_reports;
use crate::report::{CaseReport, Figures, Outcome, Report};

/// How many causes or changed cases are visible; the rest are collapsed.
const LISTED_MAX: usize = 8;

/// The page header: the target, the table of paths, and four summary figures.
pub fn header(
    report: &Report,
    paths: &PathsRow,
    outcome: &Outcome,
    before: Option<&Report>,
    changes: Option<&[CaseChange]>,
    gate: PageGate<'_>,
) -> Html {
    let (target, figures) = (&report.target, &report.figures);
    let is_unexpected = |it: &CaseReport| it.standing == Standing::Unexpected;
    let (label, style) = outcome.label(report);
    let common = before.map(|before| changes::common_figures(before, report));
    let baseline_comparison = |share: fn(&Figures) -> f64| {
        html! { @if let Some((before, now)) = &common {
            p { (counted(now.cases, "common case")) ": " (percent(share(before))) " → " (percent(share(now))) }
        } }
    };
    html! {
        header {
            h1 { (title(&target.name, &target.versions)) }
            p.quiet {
                (report.profile) " profile, " (counted(figures.cases, "case")) " in " (format!("{:.0}", report.took_s.max(1.0))) " s"
                @if let Some(url) = &target.url { ", " (url) }
                ", " (report.tool)
            }
            @if report.promises.is_empty() { (what_comes_back(report, paths)) } @else { (crate::report::promises::section(report)) }
            (failures(report, paths, gate))
            (untold_losses(outcome))
            dl.figures {
                div {
                    dt { "Result" }
                    dd class=(style) { (label) }
                    dd.about {
                        (outcome.text)
                        @if report.cases.iter().any(is_unexpected) { p { button type="button" data-unexpected { "Show the unexpected cases" } } }
                    }
                }
                div {
                    dt { "Divergence" }
                    dd { (percent(figures.divergence)) }
                    dd.about {
                        (figures.fail) " of " (counted(figures.specified, "specified case"))
                        (if figures.fail == 1 { " fails" } else { " fail" })
                        @if figures.fail > 0 { ": " (failure_counts_by_tier(report)) }
                        @if figures.fail_weak > 0 { "; " (figures.fail_weak) " more on weak evidence" }
                        (baseline_comparison(|it| it.divergence))
                    }
                }
                div {
                    dt { "Coverage of this run" }
                    dd { (percent(figures.coverage)) }
                    dd.about { (figures.attempted) " of the " (figures.specified) " selected cases attempted" (baseline_comparison(|it| it.coverage)) }
                }
                div hidden[matches!(gate, PageGate::Baseline(_))] {
                    dt { "Since the baseline" }
                    @match changes {
                        Some(changes) => { (change_counts(changes, report)) }
                        None => { dd.quiet { "–" } dd.about { code { "--baseline earlier.json" } " shows it" } }
                    }
                }
            }
        }
    }
}

/// The failure reports of the cases that need attention. A comparison with a baseline prints its own instead.
fn failures(report: &Report, paths: &PathsRow, gate: PageGate<'_>) -> Html {
    let mut failing = Vec::from_iter(&report.cases);
    failing.retain(|it| it.needs_attention() && !matches!(gate, PageGate::Baseline(_)));
    let failure_reports = failure_reports::of(&failing, &paths.blocked_ids(report));
    lookback_reporting::failure_report::section(&[failure_reports.failures, failure_reports.without_finding].concat())
}

/// The losses that no failure of the page shows.
fn untold_losses(outcome: &Outcome) -> Html {
    html! {
        @for group in outcome.losses().unshown() {
            h2.bad { (group.summary()) }
            pre tabindex="0" { code { (group.details(None)) } }
        }
    }
}

/// The verdict of a run against expectations. The failure reports of what got worse follow.
pub fn against_expectations(outcome: &Outcome) -> Html {
    let style = if outcome.status == 0 { "good" } else { "bad" };
    html! { section.against { h1 class=(style) { (outcome.text) } } }
}

fn what_comes_back(report: &Report, paths: &PathsRow) -> Html {
    let cells = paths.cells_to_show(report);
    html! {
        @if !cells.is_empty() {
            h2 { "What comes back" }
            table.paths {
                @for cell in cells {
                    tr { th scope="row" { (cell.name) } td class=(cell.style()) { (cell.in_words()) } }
                }
            }
        }
    }
}

fn change_counts(changes: &[CaseChange], now: &Report) -> Html {
    let [regressions, new_passes] = changes::worse_and_gained(changes, now).map(|it| it.len());
    html! {
        @if regressions + new_passes == 0 { dd { "±0" } dd.about { "no case got worse or passes now" } }
        @else {
            dd {
                span class=[(regressions > 0).then_some("bad")] { "−" (regressions) } " "
                span class=[(new_passes > 0).then_some("good")] { "+" (new_passes) }
            }
            dd.about { a href="#moved" { (regressions) " got worse, " (new_passes) (if new_passes == 1 { " passes now" } else { " pass now" }) } }
        }
    }
}

/// The progress towards each conformance level. `distance` describes it in words, such as `reached` or `2 fail`.
pub fn levels(levels: &[LevelReport]) -> Html {
    // A level stands or falls with those that it builds on, so its bar has their cases too.
    let bar_width = |count: fn(&LevelReport) -> usize, level: &LevelReport| {
        let builds_on = |it: &LevelReport| Level::named(&level.name).is_some_and(|own| own.builds_on(&it.name));
        let parts = levels.iter().filter(|it| it.name == level.name || builds_on(it));
        let (counted, all) = parts.fold((0, 0), |sums, it| (sums.0 + count(it), sums.1 + it.cases));
        format!("width:{:.1}%", counted as f64 * 100.0 / all.max(1) as f64)
    };
    html! {
        section aria-labelledby="levels" {
            h2 id="levels" { "What it is good for" }
            ul.levels {
                @for level in levels {
                    li class=[level.is_reached().then_some("reached")] {
                        b { (level.name) }
                        span.state {
                            @if level.passed + level.failed > 0 && level.passed < level.cases {
                                button type="button" data-level=(level.name) aria-label={ (level.name) ": show what is missing, " (level.distance()) } {
                                    (level.distance())
                                }
                            } @else { (level.distance()) }
                        }
                        div.bar aria-hidden="true" {
                            i.pass style=(bar_width(|it| it.passed, level)) {} i.fail style=(bar_width(|it| it.failed, level)) {}
                        }
                        p { (level.about) }
                    }
                }
            }
        }
    }
}

/// The root causes of the failures, each with a button that filters the list for its cases.
pub fn causes(causes: &[Cause]) -> Html {
    let (first, rest) = causes.split_at(causes.len().min(LISTED_MAX));
    let items = |causes: &[Cause], start: usize| {
        html! { ol start=(start) { @for (cause, number) in causes.iter().zip(start..) {
            li {
                span.note { (cause.tier.word()) } " " (cause.title) " "
                button type="button" data-cause=(number) { (cause.count_summary()) }
            }
        } } }
    };
    html! {
        @if !causes.is_empty() {
            section.causes aria-labelledby="causes" {
                h2 id="causes" { "Fix first" }
                (items(first, 1))
                @if !rest.is_empty() { details { summary { (counted(rest.len(), "more cause")) } (items(rest, first.len() + 1)) } }
            }
        }
    }
}

/// The regressions and the new passes.
pub fn baseline_changes(changes: &[CaseChange], now: &Report) -> Html {
    let [regressions, new_passes] = changes::worse_and_gained(changes, now);
    let items = |changes: &[&CaseChange]| {
        html! { ul { @for change in changes { li { a href={ "#" (change.id) } { (change.title) } } } } }
    };
    let list = |name: &str, changes: &[&CaseChange]| {
        let (first, rest) = changes.split_at(changes.len().min(LISTED_MAX));
        html! {
            @if !changes.is_empty() {
                div {
                    h3 { (name) ": " (changes.len()) }
                    (items(first))
                    @if !rest.is_empty() { details { summary { (rest.len()) " more" } (items(rest)) } }
                }
            }
        }
    };
    html! {
        @if regressions.len() + new_passes.len() > 0 {
            section aria-labelledby="moved" {
                h2 id="moved" { "Since the baseline" }
                div.moved { (list("Got worse", &regressions)) (list("Pass now", &new_passes)) }
            }
        }
    }
}
