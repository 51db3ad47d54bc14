//! Runs a recovery program against a [`System`] for at least 40 virtual days. The program, which `lookback-traffic`
//! generates, is a random sequence of writes, backups, restores, exports, imports and waits.
//!
//! One client executes the program. Other clients write around the time of each backup, export and deletion, and try to
//! restore each SYSTEM backup just before and after its expiry. All clients use an unreliable network. The checker then
//! verifies the recorded history.

mod backups;
mod bounds;
mod client;
pub(crate) mod coverage;
mod driver;
mod expiry;
mod exports;
mod imports;
mod lifetimes;
mod scenario;
mod shrink;
mod tables;
mod tour;
mod writers;

use crate::Guarantee;
use crate::run::{Report, RunOptions, run_and_judge};
use crate::system::System;

pub use lookback_traffic::recovery::Place;
pub use scenario::Scenario;
pub use shrink::{ShrunkScenario, shrink};

/// The profile name under which runs of the reference model are reported.
pub const PROFILE: &str = "reference";

/// The `FailureCode` of an export or import that an injected fault ended. Any other failure is a finding.
pub const OBJECT_STORE_FAILURE: &str = "S3Unavailable";

/// The finding about a restore or export that is wrong by less than the checker tolerates for the clocks of real services.
pub const INEXACT_TIME: &str =
    "the items are not those of the requested time (PITR-RESTORE-011, EXPORT-INCR-003)";

/// The name and description of each rare situation of these runs, except the pairs of situation and path.
pub fn rare_situations() -> impl Iterator<Item = (&'static str, &'static str)> {
    let points = coverage::CoveragePoint::ALL.iter();
    points.map(|it| (it.name(), it.about()))
}

/// Runs a scenario and checks its history. The report's plan holds only the seed and the system's name.
///
/// # Errors
/// The simulation panicked: its message.
pub fn run(
    system: &dyn System,
    scenario: &Scenario,
    options: RunOptions,
) -> Result<Report, String> {
    let plan = scenario.plan(system.name());
    let mut report = run_and_judge(system, &plan, options, |context, store| {
        driver::run(context, store, scenario)
    })?;
    // These runs are small enough to be checked completely, so a check that the checker could not decide is
    // reported as a violation (`BrokenPromise`).
    report.broken.extend(
        report
            .verdict
            .unknowns
            .first()
            .map(|unknown| crate::BrokenPromise {
                promise: "the checker could not judge the whole history",
                subject: format!("{} ({})", unknown.subject, unknown.reason),
            }),
    );
    // The simulation's clock is exact, so the tolerance for the clocks of real services is not needed.
    let readings = report.verdict.readings.iter();
    let inexact = Vec::from_iter(readings.filter(|(_, reading)| reading.is_inexact));
    report
        .broken
        .extend(inexact.first().map(|(id, reading)| crate::BrokenPromise {
            promise: INEXACT_TIME,
            subject: format!("{} {id}", reading.kind.replace('-', " ")),
        }));
    // A full export within the tolerance still keeps its promise, which allows a minute (EXPORT-FULL-009).
    let failed = inexact
        .into_iter()
        .filter(|(_, reading)| reading.kind != "export-at")
        .filter_map(|(_, reading)| Guarantee::of_reading(reading));
    report.stats.deeds.failed_guarantees.extend(failed);
    Ok(report)
}
