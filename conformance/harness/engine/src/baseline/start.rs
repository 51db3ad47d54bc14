//! Handles a comparison of two builds that ends before any test has run.
//!
//! For example, the changed build does not start again after its first kill, because of a stale lock file. There is no
//! test to repeat, so the [trial](super) only starts both builds again, to learn whether that *incident* was chance.

use std::collections::BTreeSet;

use lookback_command::{CommandError, listen, print_diagnostic};
use lookback_findings::finding::Tier;
use lookback_judge::baseline::CheckedRun;
use lookback_reporting::incidents::Incidents;

use super::{Listing, Logs, Rules, Suspects};

/// Runs that trial, and returns the incidents of the changed build, each with its excuse if it has one.
///
/// `start` starts both builds once more. `accepted` is what `--accept` names. A signal ends the trial.
///
/// # Errors
/// Signals cannot be received.
pub async fn try_starts(
    logs: Logs<'_>,
    accepted: BTreeSet<String>,
    start: impl AsyncFn(),
) -> Result<Incidents, CommandError> {
    let mut signals = listen()?;
    let mut suspects = Suspects::<CheckedRun>::new(Rules {
        tier: Tier::Data,
        accepted,
        name_of: &|_| None,
        does_harm: &|_, _| true,
        listing: Listing::All,
    });
    while let Some(turn) = suspects.next_incident_turn(logs) {
        print_diagnostic("progress: starting both builds again");
        let before = logs.positions();
        tokio::select! {
            () = start() => suspects.note_incident_turn(&turn, logs, Some(before)),
            () = signals.next() => break,
        }
    }
    Ok(suspects.incidents(logs))
}
