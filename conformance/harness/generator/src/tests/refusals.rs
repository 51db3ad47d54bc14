//! Tests requests that a service has to refuse because of an [`Obstacle`], such as a table name that is taken. The
//! machine sends such a request only if the obstacle exists in its state, and then demands the right error.

use lookback_findings::json::Json;
use lookback_machine::operation::Operation::{self, CreateBackup, SaveInstant, Wait};
use lookback_machine::operation::RestoreSource;
use lookback_machine::refusal::{Obstacle, PlannedRefusal};
use lookback_machine::sample::TABLE;
use lookback_machine::state::MachineState;
use lookback_machine::time::DAY_S;
use lookback_machine::{Api, Feature};

use super::machine_after;

/// The error that a restore with an obstacle has to get after some operations. `None` if the state lacks that obstacle.
fn error_of_restore(earlier: &[Operation], source: RestoreSource, obstacle: Obstacle) -> Option<String> {
    let mut machine = machine_after(MachineState::new([Feature::PointInTime]), earlier.to_vec());
    let operation = match source {
        RestoreSource::Backup(_) => Api::RestoreTableFromBackup,
        _ => Api::RestoreTableToPointInTime,
    };
    let planned = PlannedRefusal { table: TABLE, operation, obstacle };
    if !machine.refuse(&Operation::restore(source), planned) {
        return None;
    }
    let mut steps = machine.program.steps.iter();
    let request = steps.find(|step| step.operation() == Some(operation));
    let step_in_file = request.unwrap().file();
    Some(step_in_file.text("/expect/error").unwrap().to_owned())
}

#[test]
fn the_state_decides_whether_a_request_is_rejected() {
    let error = |obstacle| error_of_restore(&[CreateBackup(TABLE)], RestoreSource::Backup(0), obstacle);
    assert_eq!(error(Obstacle::TakenName).unwrap(), "TableAlreadyExistsException");
    assert_eq!(error(Obstacle::DeletedBackup), None);
}

#[test]
fn an_instant_before_the_window_is_rejected() {
    let error_after = |days| {
        let earlier = [Operation::enable_recovery(TABLE), Wait(5), SaveInstant, Wait(days * DAY_S), SaveInstant];
        // The valid restore uses the second instant. The refusal replaces it by the first, once that has left the
        // window of 35 days.
        let source = RestoreSource::Instant { table: TABLE, instant: 1 };
        error_of_restore(&earlier, source, Obstacle::BeforeWindow)
    };
    assert_eq!(error_after(34), None);
    assert_eq!(error_after(36).unwrap(), "InvalidRestoreTimeException");
}
