//! Tells the findings of a run as failure reports: the violations of its history, and those that its workload has
//! noticed itself.

use std::collections::BTreeSet;

use lookback_checker::history::Entry;
use lookback_checker::{Contract, Options, Witness, judge};
use lookback_command::columns;
use lookback_reporting::failure_report::{self, Event, FailureReport, plain};
use lookback_sim::recovery::FaultKind;
use lookback_sim::time::EPOCH_US;
use lookback_sim::{Finding, Report, recovery};
use lookback_verdict::failure_report::{ReportWriter, failure};

use super::systems::AnyPlan;

/// What the workload calls its kinds of RestoreTableToPointInTime.
const RESTORES: [&str; 3] = ["RestoreToSecond", "RestoreToMillisecond", "RestoreToLatest"];

const FAULTS_SHOWN_MAX: usize = 4;

/// The failure reports of a run in the order of `Finding::all`. `command` repeats the run.
pub fn of(plan: &AnyPlan, result: &Result<Report, String>, command: &str) -> Vec<FailureReport> {
    let mut failure_reports = match result {
        Ok(report) => of_report(report, &plan.contract()),
        Err(panic) => {
            let mut failure_report = failure("the simulation panicked");
            failure_report.fact("expected", "a run that ends");
            failure_report.fact("got", panic);
            vec![failure_report]
        }
    };
    for failure_report in &mut failure_reports {
        failure_report.command("repeat", command);
    }
    failure_reports
}

/// The failure report of `finding` if the workload has noticed it, and otherwise the first failure report. A shrunk run
/// may have findings that its original did not have.
pub fn take(failure_reports: Vec<FailureReport>, finding: &Finding) -> Option<FailureReport> {
    let position = match finding {
        Finding::Broken(promise) => failure_reports.iter().position(|it| it.title == failure(promise).title),
        _ => None,
    };
    failure_reports.into_iter().nth(position.unwrap_or(0))
}

/// The first failure reports in full, and a line for each of the next.
pub fn text(failure_reports: &[FailureReport]) -> String {
    failure_report::listing(failure_reports, "--html draws all", |it| it.text(columns()))
}

/// The failure report of a seed of which only the results were stored. They have a description, but no calls.
pub fn of_description(description: &str) -> FailureReport {
    let witness = Witness { summary: plain::text(description), ..Witness::default() };
    let mut failure_report = failure(witness.headline());
    failure_report.fact("got", witness.details());
    failure_report
}

/// The failure reports without a command.
pub fn of_report(report: &Report, contract: &Contract) -> Vec<FailureReport> {
    if report.is_good() {
        return Vec::new();
    }
    let writer = ReportWriter::new(&report.history, &report.verdict, contract).starting_at(EPOCH_US);
    let mut failure_reports = writer.failure_reports();
    for failure_report in &mut failure_reports {
        add_faults(failure_report, report, None);
    }
    for broken in &report.broken {
        let mut exact = Vec::new();
        if broken.promise == recovery::INEXACT_TIME {
            exact = without_tolerance(report, contract);
        }
        if exact.is_empty() {
            let mut failure_report = failure(broken.promise);
            failure_report.events = writer.calls_about(&broken.subject);
            failure_report.events.retain(|it| it.at_s <= seconds(broken.at_us) as u64);
            if let (true, Some((at_us, operation, input))) = (failure_report.events.is_empty(), &broken.origin) {
                failure_report.events.push(Event::new(seconds(*at_us), operation, &plain::request_text(input)));
            }
            add_faults(&mut failure_report, report, Some(broken.at_us));
            failure_report.fact("expected", &plain::text(&broken.expected));
            failure_report.fact("got", &plain::text(&broken.got));
            exact.push(failure_report);
        }
        failure_reports.append(&mut exact);
    }
    for operation in &report.unfinished {
        let mut failure_report = failure("an operation does not finish");
        failure_report.fact("expected", "its end, once the faults are over");
        failure_report.fact("got", &format!("it is still running: {}", with_operation_names(operation)));
        failure_reports.push(failure_report);
    }
    let mut titles = BTreeSet::new();
    failure_reports.retain(|failure_report| titles.insert(failure_report.title.clone()));
    failure_reports
}

fn seconds(at_us: i64) -> f64 {
    (at_us - EPOCH_US) as f64 / 1e6
}

/// Shows the faults of a recovery run among the calls of a failure report. If the run has few, as after shrinking, each
/// of them matters. Otherwise those of the service and its S3 are shown that have struck during the failure report: all
/// if they are few, and the first ones after the request of work that a client has found wrong at `noticed_us`.
fn add_faults(failure_report: &mut FailureReport, report: &Report, noticed_us: Option<i64>) {
    let mut faults = Vec::from_iter(report.history.entries.iter().filter_map(|entry| match entry {
        Entry::Fault(fault) if !report.struck.is_empty() => {
            let note = fault.note.as_deref().unwrap_or_default();
            Some((fault, Event::new(seconds(fault.at_us), &format!("({})", fault.kind), note)))
        }
        _ => None,
    }));
    if report.struck.len() > FAULTS_SHOWN_MAX {
        let (Some(first), Some(last)) = (failure_report.events.first(), failure_report.events.last()) else {
            return;
        };
        let period_s = match noticed_us {
            // The changes of a table are only its background, while all attempts at a call belong to the failure
            // report.
            Some(noticed_us) => {
                let attempts = failure_report.events.iter().rev().take_while(|it| it.operation == last.operation);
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
        let after_calls = failure_report.events.partition_point(|it| it.at_s <= event.at_s);
        let is_last =
            failure_report.events.last().is_some_and(|it| it.at_s == event.at_s && !it.operation.starts_with('('))
                && after_calls > 1;
        failure_report.events.insert(after_calls - usize::from(is_last), event);
    }
}

fn with_operation_names(text: &str) -> String {
    let replace = |text: String, name: &&str| text.replace(*name, "RestoreTableToPointInTime");
    RESTORES.iter().fold(text.to_owned(), replace)
}

/// The failure reports of the items that are wrong only by the exact clock of a simulation. The contract tolerates
/// them, so the verdict has no witness of them.
fn without_tolerance(report: &Report, contract: &Contract) -> Vec<FailureReport> {
    let mut exact = contract.clone();
    for promise in exact.artefacts.values_mut() {
        promise.band_us = promise.sure_us.unwrap_or(promise.band_us);
    }
    let verdict = judge(&report.history, &exact, &Options::default());
    ReportWriter::new(&report.history, &verdict, &exact).starting_at(EPOCH_US).failure_reports()
}
