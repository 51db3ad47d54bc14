//! The engine's entry point: runs a program on the service and in the concurrency slot that the engine has assigned to
//! it, which together are its *seat*.

use lookback_case_format::program::Program;
use lookback_client::Target;
use lookback_findings::sync::lock;
use lookback_launch::started::Instance;
use lookback_stored_files::recording::JournalWriter;

use super::omission;
use super::slots::Slot;
use crate::run::observe::env::Env;
use crate::run::{CaseResult, Options};

/// The target has become unreachable. The text names the case and the step.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the service cannot be reached any more, at {0}")]
pub struct TargetLost(pub String);

/// Where a program runs.
#[derive(Clone, Copy)]
pub struct Seat<'a> {
    pub target: &'a dyn Target,
    /// The process behind the target, if Lookback has started it. The run then ends when that goes down.
    pub instance: Option<&'a Instance>,
    pub slot: &'a Slot,
}

/// The requests and responses of a program's run, held back from the recording until its result is final.
pub struct Unrecorded<'a> {
    program: &'a Program,
    options: &'a Options,
    journal: JournalWriter,
}

/// Runs a program. `number` makes the names of its resources unique within the run.
pub async fn judge_in<'a>(
    seat: Seat<'_>,
    program: &'a Program,
    number: usize,
    options: &'a Options,
) -> (Result<CaseResult, TargetLost>, Unrecorded<'a>) {
    let journal = JournalWriter::new(options.shared.recorder.is_some());
    let env = Env {
        target: seat.target,
        service: seat.target,
        program,
        options,
        slot: seat.slot,
        journal: &journal,
        instance: seat.instance,
    };
    let _turn = options.shared.take_turn(&program.id, seat.slot).await;
    let result = omission::run(env, number).await;
    lock(&options.shared.current_steps).remove(&program.id);
    (result, Unrecorded { program, options, journal })
}

impl Unrecorded<'_> {
    /// Appends the requests and responses to the recording, if the run has one. They prove nothing if the service
    /// `was_broken`.
    pub async fn append(self, result: &CaseResult, was_broken: bool) {
        if let Some(recorder) = &self.options.shared.recorder {
            recorder.append(self.program, result, was_broken, self.journal).await;
        }
    }
}
