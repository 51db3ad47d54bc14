//! Shrinking passes that remove injected faults or make them milder, so that a test has only the faults that its
//! failure needs. They are listed in `edit::PASSES`. A *fault* is an injected failure, such as a lost response or a
//! restart.

use lookback_case_format::case::fault::Fault;
use lookback_sequence::sequence::{BUSY_LINES, Sequence, feeds_interrupted_job};
use lookback_sequence::step::{Action, Step};

use super::{Edit, delete_step, edit_step};

/// Removes the fault from each call, and deletes each restart.
pub fn without_faults(sequence: &Sequence) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (position, step) in sequence.select(|step| step.fault().is_some()) {
        if step.is_restart() {
            edits.push(delete_step(position));
        } else {
            edits.push(edit_step(position, Step::remove_fault));
        }
    }
    edits
}

/// Replaces each fault by a milder one, and restarts a service at rest instead of under load.
pub fn milder_faults(sequence: &Sequence) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (position, step) in sequence.iter().enumerate() {
        if let Some(fault) = step.fault().and_then(milder_than) {
            edits.push(edit_step(position, move |step| set_fault(step, fault)));
        }
        if step.is_under_load() {
            edits.push(edit_step(position, remove_load));
        }
    }
    edits
}

/// The fault to try in place of `fault`, because a test with it is more convincing or simpler.
fn milder_than(fault: Fault) -> Option<Fault> {
    match fault {
        // Not every service promises to survive a kill, but most promise to survive a clean stop.
        Fault::Kill => Some(Fault::CleanStop),
        // A test loses a response by just ignoring it, whereas these two need a special client.
        Fault::Duplicate | Fault::Disconnect => Some(Fault::LostResponse),
        _ => None,
    }
}

fn set_fault(step: &mut Step, fault: Fault) {
    match &mut step.action {
        Action::Restart(restart) => restart.fault = fault,
        _ => step.change_call(|call| call.fault = Some(fault)),
    }
}

fn remove_load(step: &mut Step) {
    if let Action::Restart(restart) = &mut step.action {
        restart.input.load = None;
    }
}

/// Offers two cuts of the source of an interrupted import: to one line, in case the failure does not need the import to
/// be still running at the restart, and to [`BUSY_LINES`], in case it does.
pub fn shorter_jobs(sequence: &Sequence) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (position, _) in sequence.select(|step| feeds_interrupted_job(sequence, step)) {
        for line_count in [1, BUSY_LINES] {
            edits.push(edit_step(position, move |upload| {
                let lines = upload.sent().iter().take(line_count).cloned().collect();
                upload.set_lines(lines);
            }));
        }
    }
    edits
}
