//! Collects the crashes of the services that the benchmark has started. A crash keeps the run from passing, whatever
//! was measured before it. A *gate* is a run with `--max-slowdown`, which compares a *candidate* build with a baseline.

use lookback_reporting::incidents::{Incident, IncidentKind, IncidentLog, Incidents};
use serde::Deserialize;

use crate::field::Participant;
use crate::report::VERSION;

/// Stops the services, and returns the crashes of a comparison without a gate.
pub fn of_all(participants: &mut [Participant]) -> Incidents {
    let log = IncidentLog::default();
    for participant in participants {
        let Some(process) = &mut participant.service.process else {
            continue;
        };
        if process.has_ended() {
            let title = format!("the service crashed: {}", participant.service.name);
            log.add(Incident {
                printed: process.output_tail().lines().map(str::to_owned).collect(),
                ..Incident::new(IncidentKind::Crash, title)
            });
        } else if let Some(abort) = process.stop() {
            let title = format!("{}: {}", abort.title, participant.service.name);
            log.add(Incident { title, ..abort });
        }
    }
    log.incidents()
}

/// The crash of a gate's candidate. A crash of the baseline, which is the first participant, excuses it. Otherwise it
/// is reported as unproven, because each build ran in only one process.
pub fn of_candidate(participants: &mut [Participant]) -> Incidents {
    let (baseline, candidate) = participants.split_at_mut(participants.len().min(1));
    of_all(candidate).beside(&of_all(baseline))
}

/// The crashes in the text that `--json` has written.
pub fn read(text: &str) -> Result<Incidents, serde_json::Error> {
    #[derive(Deserialize)]
    struct Member {
        #[serde(default)]
        incidents: Incidents,
    }
    let Member { incidents } = lookback_files::read(text, VERSION)?;
    Ok(incidents)
}
