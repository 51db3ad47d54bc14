//! The crashes of the services that a comparison has started. They keep it from passing, whatever it has measured
//! before.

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

/// The crash of a gate's candidate, which one of the baseline excuses. Otherwise it stays unproven, because each build
/// has only one process. The baseline is the first participant.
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
