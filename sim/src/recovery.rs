//! Runs a recovery program against a [`System`] for at least 40 virtual days. The program, which `lookback-traffic`
//! generates, is a random sequence of writes, backups, restores, exports, imports and waits.
//!
//! One client executes the program. Other clients write around the time of each backup, export and deletion, and try to
//! restore each SYSTEM backup just before and after its expiry. [`Faults`] strike the network, the clocks, the service
//! and its S3, and an audit then looks at what the service has kept. The checker verifies the recorded history.

mod audit;
mod backups;
mod bounds;
mod client;
pub(crate) mod coverage;
mod driver;
mod expiry;
mod export_files;
mod exports;
pub(crate) mod faults;
mod imports;
mod lifetimes;
mod network;
mod scenario;
mod shrink;
mod tables;
mod tour;
mod writers;

use crate::Guarantee;
use crate::run::{Report, RunOptions, run_and_judge};
use crate::system::System;

pub use faults::{CLOCK_ERROR_MS_MAX, FaultKind, Faults, PlannedFault};
pub use lookback_traffic::recovery::Place;
pub use scenario::Scenario;
pub use shrink::{ShrunkScenario, shrink};

/// The profile name under which runs of the reference model are reported.
pub const PROFILE: &str = "reference";

/// The finding about a restore or export that is wrong by less than the checker tolerates for the clocks of real
/// services.
pub const INEXACT_TIME: &str = "the items are not those of the requested time (PITR-RESTORE-011, EXPORT-INCR-003)";

/// The name and description of each rare situation of these runs, except the pairs of situation and path.
pub fn rare_situations() -> impl Iterator<Item = (&'static str, &'static str)> {
    let points = coverage::CoveragePoint::ALL.iter();
    points.map(|it| (it.name(), it.about()))
}

/// Runs a scenario and checks its history. The report's plan holds only the seed and the system's name.
///
/// # Errors
/// The simulation panicked: its message.
pub fn run(system: &dyn System, scenario: &Scenario, options: RunOptions) -> Result<Report, String> {
    let plan = scenario.plan(system.name());
    let mut report = run_and_judge(system, &plan, scenario.faults.clone(), options, |context, store| {
        driver::run(context, store, scenario)
    })?;
    // These runs are small enough to be checked completely, so a check that the checker could not decide is
    // reported as a violation (`BrokenPromise`).
    report.broken.extend(report.verdict.unknowns.first().map(|unknown| crate::BrokenPromise {
        promise: "the checker could not judge the whole history",
        subject: unknown.subject.clone(),
        expected: "a verdict on every check".to_owned(),
        got: format!("none on {}: {}", unknown.subject, unknown.reason),
        ..Default::default()
    }));
    // The history states the error of the service's clock, so the tolerance for the clocks of real services is not
    // needed.
    let readings = report.verdict.readings.iter();
    let inexact = Vec::from_iter(readings.filter(|(_, reading)| reading.is_inexact));
    report.broken.extend(inexact.first().map(|(id, reading)| crate::BrokenPromise {
        promise: INEXACT_TIME,
        subject: format!("{} {id}", reading.kind.replace('-', " ")),
        expected: "the items of the requested millisecond".to_owned(),
        got: "those of another time, within a minute of it".to_owned(),
        ..Default::default()
    }));
    // A full export within the tolerance still keeps its promise, which allows a minute (EXPORT-FULL-009).
    let failed = inexact
        .into_iter()
        .filter(|(_, reading)| reading.kind != "export-at")
        .filter_map(|(_, reading)| Guarantee::of_reading(reading));
    report.stats.deeds.failed_guarantees.extend(failed);
    Ok(report)
}
