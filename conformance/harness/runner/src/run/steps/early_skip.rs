//! Ends a case as unsupported before it writes its generated items, if the service is known to lack the backup,
//! restore, export or import that the case needs. This saves the time of the writes.
//!
//! It applies only if the policy is to make every check, as when two builds are compared. Any other run makes the
//! writes, because its expectation file may list findings of those writes.

use lookback_case_format::program::Action;
use lookback_case_format::recovery_paths::compares_data;
use lookback_client::Operation::{
    self, CreateBackup, ExportTableToPointInTime, ImportTable, RestoreTableFromBackup, RestoreTableToPointInTime,
    UpdateContinuousBackups,
};
use lookback_client::Request;
use lookback_judge::journal::Stop;

use crate::run::observe::session::Session;

const RECOVERY_OPERATIONS: [Operation; 6] = [
    CreateBackup,
    RestoreTableFromBackup,
    UpdateContinuousBackups,
    RestoreTableToPointInTime,
    ExportTableToPointInTime,
    ImportTable,
];

/// Ends the case as it would end before its first comparison of items, if that is known.
pub(super) fn skip_if_unsupported(session: &mut Session<'_>) -> Result<(), Stop> {
    let program = session.env.program;
    let shared = session.env.shared();
    if !session.env.policy().makes_every_check || !program.has_generated_data() {
        return Ok(());
    }
    let early = program.steps.iter().take_while(|it| !compares_data(it));
    for (index, step) in early.enumerate() {
        let Action::Call(call) = step else { continue };
        if !RECOVERY_OPERATIONS.contains(&call.call) {
            continue;
        }
        let mut input = call.input.clone();
        session.resources.omitted_indexes.remove_from(&mut input);
        let request = Request::of(call.call, &input);
        session.env.check_offered(&request)?;
        // The other build may offer it, so the refusal is the result of that very step.
        if let Some(answer) = shared.lacks.known_refusal(&request) {
            session.at.enter(format!("steps/{index}"), index);
            session.at.begin(step);
            session.calls.last_exchange = Some((request.clone(), Some(answer.clone())));
            return session.check_supported(&request, &answer);
        }
    }
    Ok(())
}
