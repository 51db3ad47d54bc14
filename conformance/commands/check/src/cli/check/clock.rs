//! What `check` leaves out on a service whose clock it cannot move, because a case would have to wait too long.

use std::collections::BTreeMap;

use lookback_case_format::case::Case;
use lookback_client::Need;
use lookback_command::counted;
use lookback_runner::run::CaseResult;
use lookback_stored_files::expectations::Expectations;

use crate::cli::args::CheckArgs;

/// The value of `measured_with` in expectations that were written with `--start-cmd`.
pub const START_CMD: &str = "start-cmd";

/// The promises that only a longer wait shows, each with the seconds that its cases wait at least.
const PROMISES: [(f64, &str); 3] = [
    (0.0, "the content of backups and restores to the minute"),
    (900.0, "incremental exports and other changes within hours"),
    (86_400.0, "retention and expiry over days"),
];

/// Whether the expectations apply to a case on a real clock. A file written with `--start-cmd` does not if the case
/// needs a movable clock. A file of an earlier release does not if the case fits the time limit only without the lag of
/// the latest restorable time.
pub fn is_comparable(args: &CheckArgs, case: &Case, expectations: Option<&Expectations>) -> bool {
    let is_too_long = case.waits_s() > args.wait_s_max();
    match expectations.map(|it| it.measured_with.as_str()) {
        Some(START_CMD) if args.start_cmd.is_none() => !is_too_long && !case.needs.contains(&Need::MovableClock),
        Some("") if !args.update_expectations => {
            !is_too_long || case.program().waits_s_without_lag() > args.wait_s_max()
        }
        _ => true,
    }
}

/// One line on the `selected` cases that were not judged for lack of a clock, and on how to get them; empty if there
/// are none.
pub fn unseen(args: &CheckArgs, selected: &[&Case], runs: &[CaseResult]) -> String {
    let runs: BTreeMap<&str, &CaseResult> = runs.iter().map(|run| (run.id.as_str(), run)).collect();
    let is_unseen = |case: &&&Case| match runs.get(case.id.as_str()) {
        Some(run) => run.lacked_a_clock(),
        None => case.waits_s() > args.wait_s_max() || case.needs.contains(&Need::MovableClock),
    };
    let unseen: Vec<&&Case> = selected.iter().filter(is_unseen).collect();
    if unseen.is_empty() || args.aws.aws {
        return String::new();
    }
    let kind = |case: &Case| PROMISES.iter().rposition(|(least_s, _)| case.waits_s() >= *least_s);
    let promises = PROMISES.iter().enumerate();
    let promises = promises.filter(|(index, _)| unseen.iter().any(|case| kind(case) == Some(*index)));
    let remedy = match args.start_cmd {
        Some(_) => "the clock protocol (docs/server.md)",
        None => "--start-cmd (docs/ci.md)",
    };
    format!(
        "not seen without a movable clock: {}, about {}; to get them, use {remedy}\n",
        counted(unseen.len(), "case"),
        Vec::from_iter(promises.map(|(_, (_, text))| *text)).join(", ")
    )
}
