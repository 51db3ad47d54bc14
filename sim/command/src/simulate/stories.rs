//! Tells the findings of a run as stories: the violations of its history, and those that its workload has noticed
//! itself.

use std::collections::BTreeSet;

use lookback_checker::history::Entry;
use lookback_checker::{Contract, Options, Witness, judge};
use lookback_command::columns;
use lookback_reporting::story::{self, Event, Story, plain};
use lookback_sim::recovery::FaultKind;
use lookback_sim::time::EPOCH_US;
use lookback_sim::{Finding, Report, recovery};
use lookback_verdict::story::{Teller, failure};

use super::systems::AnyPlan;

/// What the workload calls its kinds of RestoreTableToPointInTime.
const RESTORES: [&str; 3] = ["RestoreToSecond", "RestoreToMillisecond", "RestoreToLatest"];

const FAULTS_SHOWN_MAX: usize = 4;

/// The stories of a run in the order of `Finding::all`. `command` repeats the run.
pub fn of(plan: &AnyPlan, result: &Result<Report, String>, command: &str) -> Vec<Story> {
    let mut stories = match result {
        Ok(report) => of_report(report, &plan.contract()),
        Err(panic) => {
            let mut story = failure("the simulation panicked");
            story.fact("expected", "a run that ends");
            story.fact("got", panic);
            vec![story]
        }
    };
    for story in &mut stories {
        story.command("repeat", command);
    }
    stories
}

/// The story of `finding` if the workload has noticed it, and otherwise the first story. A shrunk run may have
/// findings that its original did not have.
pub fn take(stories: Vec<Story>, finding: &Finding) -> Option<Story> {
    let position = match finding {
        Finding::Broken(promise) => stories.iter().position(|it| it.title == failure(promise).title),
        _ => None,
    };
    stories.into_iter().nth(position.unwrap_or(0))
}

/// The first stories in full, and a line for each of the next.
pub fn text(stories: &[Story]) -> String {
    story::listing(stories, "--html draws all", |it| it.text(columns()))
}

/// The story of a seed of which only the results were stored. They have a description, but no calls.
pub fn of_description(description: &str) -> Story {
    let witness = Witness { summary: plain::text(description), ..Witness::default() };
    let mut story = failure(witness.headline());
    story.fact("got", witness.details());
    story
}

/// The stories without a command.
pub fn of_report(report: &Report, contract: &Contract) -> Vec<Story> {
    if report.is_good() {
        return Vec::new();
    }
    let teller = Teller::new(&report.history, &report.verdict, contract).starting_at(EPOCH_US);
    let mut stories = teller.stories();
    for story in &mut stories {
        add_faults(story, report, None);
    }
    for broken in &report.broken {
        let mut exact = Vec::new();
        if broken.promise == recovery::INEXACT_TIME {
            exact = without_tolerance(report, contract);
        }
        if exact.is_empty() {
            let mut story = failure(broken.promise);
            story.events = teller.calls_about(&broken.subject);
            story.events.retain(|it| it.at_s <= seconds(broken.at_us) as u64);
            if let (true, Some((at_us, operation, input))) = (story.events.is_empty(), &broken.origin) {
                story.events.push(Event::new(seconds(*at_us), operation, &plain::request_text(input)));
            }
            add_faults(&mut story, report, Some(broken.at_us));
            story.fact("expected", &plain::text(&broken.expected));
            story.fact("got", &plain::text(&broken.got));
            exact.push(story);
        }
        stories.append(&mut exact);
    }
    for operation in &report.unfinished {
        let mut story = failure("an operation does not finish");
        story.fact("expected", "its end, once the faults are over");
        story.fact("got", &format!("it is still running: {}", with_operation_names(operation)));
        stories.push(story);
    }
    let mut titles = BTreeSet::new();
    stories.retain(|story| titles.insert(story.title.clone()));
    stories
}

fn seconds(at_us: i64) -> f64 {
    (at_us - EPOCH_US) as f64 / 1e6
}

/// Shows the faults of a recovery run among the calls of a story. If the run has few, as after shrinking, each of them
/// matters. Otherwise those of the service and its S3 are shown that have struck during the story: all if they are few,
/// and the first ones after the request of work that a client has found wrong at `noticed_us`.
fn add_faults(story: &mut Story, report: &Report, noticed_us: Option<i64>) {
    let mut faults = Vec::from_iter(report.history.entries.iter().filter_map(|entry| match entry {
        Entry::Fault(fault) if !report.struck.is_empty() => {
            let note = fault.note.as_deref().unwrap_or_default();
            Some((fault, Event::new(seconds(fault.at_us), &format!("({})", fault.kind), note)))
        }
        _ => None,
    }));
    if report.struck.len() > FAULTS_SHOWN_MAX {
        let (Some(first), Some(last)) = (story.events.first(), story.events.last()) else {
            return;
        };
        let period_s = match noticed_us {
            // The changes of a table are only its background, while all attempts at a call belong to the story.
            Some(noticed_us) => {
                let attempts = story.events.iter().rev().take_while(|it| it.operation == last.operation);
                attempts.last().unwrap_or(last).at_s..=seconds(noticed_us) as u64
            }
            None => first.at_s..=last.at_s,
        };
        let is_of_call = |kind: &str| FaultKind::ALL.iter().any(|it| it.name() == kind && it.is_of_client());
        faults.retain(|(fault, event)| period_s.contains(&event.at_s) && !is_of_call(&fault.kind));
        faults.retain(|(fault, _)| noticed_us.is_none_or(|it| fault.at_us <= it));
        if noticed_us.is_none() && faults.len() > FAULTS_SHOWN_MAX {
            return;
        }
        faults.truncate(FAULTS_SHOWN_MAX);
    }
    for (_, event) in faults {
        // Times are whole seconds. Within one, a fault most likely follows the first call, and precedes the one that
        // shows its damage.
        let after_calls = story.events.partition_point(|it| it.at_s <= event.at_s);
        let is_last = story.events.last().is_some_and(|it| it.at_s == event.at_s && !it.operation.starts_with('('))
            && after_calls > 1;
        story.events.insert(after_calls - usize::from(is_last), event);
    }
}

fn with_operation_names(text: &str) -> String {
    let replace = |text: String, name: &&str| text.replace(*name, "RestoreTableToPointInTime");
    RESTORES.iter().fold(text.to_owned(), replace)
}

/// The stories of the items that are wrong only by the exact clock of a simulation. The contract tolerates them, so the
/// verdict has no witness of them.
fn without_tolerance(report: &Report, contract: &Contract) -> Vec<Story> {
    let mut exact = contract.clone();
    for promise in exact.artefacts.values_mut() {
        promise.band_us = promise.sure_us.unwrap_or(promise.band_us);
    }
    let verdict = judge(&report.history, &exact, &Options::default());
    Teller::new(&report.history, &verdict, &exact).starting_at(EPOCH_US).stories()
}
