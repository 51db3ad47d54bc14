//! The machine itself: the expected state after some operations, and the program that performs them.
//!
//! `draw`, `fixed` and `probes` each feed operations to a `Machine`, and take the finished script from it.
//!
//! - The *origin* of a step says which operation generated it, and what it checks.
//! - A *probe* is a short program that tests whether a service supports a feature.
//! - A recovery *path* is a way to get items back, such as a backup, a point-in-time restore or an export.

use lookback_cases::program::{Action, Call, Program};

use crate::apply::PlannedFault;
use crate::late_copies::remove_harmful_disconnects;
use crate::operation::{Name, Operation};
use crate::state::State;
use crate::step::{call_by_name, status, variable};
use crate::{Feature, Origin, Path, Script, precondition};

/// The time that a request without a job may take, on average.
const REQUEST_S: i64 = 5;

/// What a program is written for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A scenario of the catalogue. It reads nothing that is not its subject.
    Fixed,
    /// It shows whether a service offers a feature, so a rejected setting ends it as unsupported. It too reads only its subject.
    Probe,
    /// It is drawn at random, and also reads back settings, descriptions and the order of indexes.
    Random,
}

#[derive(Clone)]
pub(crate) struct Machine {
    purpose: Purpose,
    pub state: State,
    pub program: Program,
    /// One for each step of the program.
    pub origins: Vec<Origin>,
    /// What the next steps check. Each new step gets a copy.
    pub origin: Origin,
    /// A fault to inject into the next request that it applies to.
    pub planned_fault: Option<PlannedFault>,
    /// Varies the reads that operations add by themselves.
    pub seed: u64,
    /// How many numbers [`Self::next_number`] has given out.
    pub number_count: usize,
    /// The number in the name of the latest table that is made only to be compared.
    pub scratch_number: usize,
    /// How many tokens have been sent, which is also the number of the latest.
    pub token_count: usize,
}

impl Machine {
    pub fn new(purpose: Purpose, state: State) -> Self {
        let program = Program {
            takes_detours: purpose == Purpose::Random,
            ..Program::default()
        };
        Self {
            purpose,
            state,
            program,
            origins: Vec::new(),
            origin: Origin::default(),
            planned_fault: None,
            seed: 0,
            number_count: 0,
            scratch_number: 0,
            token_count: 0,
        }
    }

    pub fn is_probe(&self) -> bool {
        self.purpose == Purpose::Probe
    }

    pub fn is_random(&self) -> bool {
        self.purpose == Purpose::Random
    }

    pub fn has(&self, feature: Feature) -> bool {
        self.state.has(feature)
    }

    /// Waits for anything that blocks the operation, such as a running job, and then performs it if its precondition holds. Returns whether
    /// it was performed.
    pub fn attempt(&mut self, operation: &Operation) -> bool {
        self.clear_way_for(operation);
        if !precondition::allows(&self.state, operation) {
            return false;
        }
        self.apply(operation, None);
        true
    }

    /// Like [`Self::attempt`], but the operation also counts towards the length of the program.
    pub fn advance(&mut self, operation: &Operation) -> bool {
        let is_performed = self.attempt(operation);
        if is_performed {
            self.origin.operation += 1;
        }
        is_performed
    }

    /// How many operations have counted towards the length of the program.
    pub fn operation_count(&self) -> usize {
        self.origin.operation
    }

    /// The program of a fixed list. Panics if the state does not allow one of its operations.
    pub fn run(mut self, operations: impl IntoIterator<Item = Operation>) -> Script {
        for operation in operations {
            let is_performed = self.advance(&operation);
            assert!(is_performed, "{operation:?} is not possible");
        }
        self.into_script()
    }

    pub fn into_script(mut self) -> Script {
        remove_harmful_disconnects(&mut self.program.steps);
        Script {
            program: self.program,
            origins: self.origins,
        }
    }

    /// A copy for a trial run or a rollback. It omits the steps generated so far, which would be costly to copy.
    pub fn copy_without_steps(&mut self) -> Self {
        let steps = std::mem::take(&mut self.program.steps);
        let origins = std::mem::take(&mut self.origins);
        let copy = self.clone();
        self.program.steps = steps;
        self.origins = origins;
        copy
    }

    /// Sets the subject and the clause (the id of a DynamoDB rule) of the following steps. The clause is empty if they assert nothing.
    pub fn about(&mut self, subject: &str, clause: &'static str) {
        self.origin = Origin {
            operation: self.origin.operation,
            subject: subject.to_owned(),
            clause,
            ..Origin::default()
        };
    }

    /// Like [`Self::about`], for steps that must succeed for any item to be recovered on `path`.
    pub fn about_path(&mut self, path: Path, subject: &str, clause: &'static str) {
        self.about(subject, clause);
        self.origin.path = Some(path);
        self.origin.is_needed_for_recovery = true;
    }

    pub fn push(&mut self, step: Action) {
        self.program.steps.push(step);
        self.origins.push(self.origin.clone());
        self.state.now.s_max += REQUEST_S;
    }

    /// Adds a call, with the planned fault if that fits it.
    pub fn send(&mut self, mut request: Call) {
        request.fault = self.take_fault_for(&request);
        self.push(Action::Call(request));
    }

    /// Adds a call that has to be rejected. Any error will do, because the catalogue checks which one it is.
    pub fn send_rejected(&mut self, request: Call, subject: &str, clause: &'static str) {
        let bare = call_by_name(&request.plain.call, request.plain.input);
        self.about(subject, clause);
        self.send(bare.expect(status(400)));
    }

    /// A number that makes the name of a variable or of a table unique.
    pub fn next_number(&mut self) -> usize {
        self.number_count += 1;
        self.number_count
    }

    /// The variable with the ARN of a table that exists.
    pub fn arn(&self, name: Name) -> String {
        variable("arn", self.state.position(name))
    }

    /// Makes the runner provide the bucket of exports and imports.
    pub fn use_bucket(&mut self) {
        self.program.buckets = vec!["files".to_owned()];
    }
}
