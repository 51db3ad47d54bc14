//! Tries the incidents that have ended a comparison before it had samples to repeat, such as a stale lock after the
//! first kill.

use std::collections::BTreeSet;

use lookback_command::{CommandError, listen, print_diagnostic};
use lookback_findings::finding::Tier;
use lookback_judge::baseline::CheckedRun;
use lookback_reporting::incidents::Incidents;

use super::{Listing, Logs, Rules, Suspects};

/// The incidents of the change with their excuses, after a trial whose turns only start both builds.
///
/// `start` does that once more. `accepted` is what `--accept` names. A signal ends the trial.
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
