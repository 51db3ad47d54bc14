//! The machine itself: the expected state after some operations, and the program that performs them.
//!
//! `draw`, `fixed` and `probes` each feed operations to a [`Machine`], and take the finished [`Script`] from it.
//! Nothing is sent to a service here: to "send" a request means to append a step to the program. The modules under
//! `apply` turn each operation into steps, with the helpers at the end of this file.

use lookback_case_format::program::{Action, Call, Program};

use crate::apply::PlannedFault;
use crate::late_copies::remove_harmful_disconnects;
use crate::operation::{Name, Operation};
use crate::state::MachineState;
use crate::step::{call, full_name, status, variable};
use crate::{Feature, Origin, Path, Script, precondition};

/// What each step adds to the upper bound of the elapsed time. A single request may take longer, as long as the sum
/// holds. A step that waits, or that polls for a job, adds that time separately.
const REQUEST_S: i64 = 5;

/// One in about so many requests of [`Machine::name_or_arn`] gets the ARN.
const ARN_INTERVAL: usize = 5;

/// What a program is written for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// A fixed scenario of the catalogue. It reads back only what it is meant to test.
    Fixed,
    /// A short test of whether a service offers a feature. If the service rejects a setting, the result is
    /// "unsupported", not a failure. It too reads back only what it is meant to test.
    Probe,
    /// It is generated at random, and also reads back settings, descriptions and the order of indexes.
    Random,
    /// It is generated at random, and asserts only that items and backups can be recovered. Any other failure would
    /// just cut it short.
    Ordinary,
}

#[derive(Clone)]
pub struct Machine {
    purpose: Purpose,
    /// What a correct service holds after the steps so far.
    pub state: MachineState,
    pub program: Program,
    /// For each step of the program, the operation that it comes from and what it checks.
    pub origins: Vec<Origin>,
    /// The origin that each new step gets a copy of. It has two parts, which change independently:
    ///
    /// - `operation` counts the operations so far. [`Self::attempt_and_count`] advances it.
    /// - The other fields are the *label*, which says what the next steps check. [`Self::label_next_steps`] replaces
    ///   it.
    pub origin: Origin,
    /// A fault to inject into the next request that it fits. Only `Draw::run_disturbed` sets it, for the duration of
    /// one generator.
    pub planned_fault: Option<PlannedFault>,
    /// The seed for the random details of the reads that the machine adds after an operation.
    pub seed: u64,
    /// How many numbers [`Self::next_number`] has given out.
    pub number_count: usize,
    /// The number in the name of the latest scratch table: one that is restored or imported only to compare its items.
    pub scratch_number: usize,
    /// How many tokens have been sent, which is also the number of the latest.
    pub token_count: usize,
}

impl Machine {
    pub fn new(purpose: Purpose, state: MachineState) -> Self {
        let program = Program {
            // On a *detour*, the runner gets past a request that the service wrongly rejects by sending others, such as
            // a PutItem for each item of a batch. A random program allows that, because its writes and listings only
            // prepare the recoveries that it tests.
            takes_detours: matches!(purpose, Purpose::Random | Purpose::Ordinary),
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

    pub fn is_ordinary(&self) -> bool {
        self.purpose == Purpose::Ordinary
    }

    /// Whether the service may lack a feature that the program uses. If so, a rejection can mean "unsupported". If not,
    /// it is a failure.
    pub fn may_lack_features(&self) -> bool {
        match self.purpose {
            // These are written without knowing what the service offers.
            Purpose::Fixed | Purpose::Probe => true,
            // It is generated after the probes, without the features that they found missing. But on a real clock, a
            // probe may have run out of time before it could tell.
            Purpose::Random | Purpose::Ordinary => self.state.has_real_clock(),
        }
    }

    pub fn has(&self, feature: Feature) -> bool {
        self.state.has(feature)
    }

    /// Waits for anything that blocks the operation, such as a running job, and then performs it if its precondition
    /// holds. Returns whether it was performed.
    pub fn attempt(&mut self, operation: &Operation) -> bool {
        self.clear_way_for(operation);
        if !precondition::allows(&self.state, operation) {
            return false;
        }
        let concurrent_writers = None;
        self.apply(operation, concurrent_writers);
        true
    }

    /// Like [`Self::attempt`], but the operation also counts towards the length of the program.
    pub fn attempt_and_count(&mut self, operation: &Operation) -> bool {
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
            let is_performed = self.attempt_and_count(&operation);
            assert!(is_performed, "{operation:?} is not possible");
        }
        self.into_script()
    }

    pub fn into_script(mut self) -> Script {
        remove_harmful_disconnects(&mut self.program.steps);
        Script { program: self.program, origins: self.origins }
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

    /// Labels the following steps with their subject, such as "SYSTEM backup", and with the clause that they check: the
    /// id of a rule of DynamoDB, such as "TABLE-001". The clause is empty if they assert nothing.
    pub fn label_next_steps(&mut self, subject: &str, clause: &'static str) {
        self.origin =
            Origin { operation: self.origin.operation, subject: subject.to_owned(), clause, ..Origin::default() };
    }

    /// Like [`Self::label_next_steps`], for steps without which no item can be recovered by `path`, such as the request
    /// of a restore.
    pub fn label_recovery_steps(&mut self, path: Path, subject: &str, clause: &'static str) {
        self.label_next_steps(subject, clause);
        self.origin.path = Some(path);
        self.origin.is_needed_for_recovery = true;
    }

    /// Appends a step with the current origin, and advances the upper bound of the elapsed time. A call that has to be
    /// rejected carries the clause by which the machine has decided that.
    pub fn push(&mut self, mut step: Action) {
        if let Action::Call(call) = &mut step
            && call.expects_error()
            && !self.origin.clause.is_empty()
        {
            call.clause = Some(self.origin.clause.to_owned());
        }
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
        // Rebuild the call from its operation and input, to drop what it would expect of a success.
        let bare = call(request.plain.call, request.plain.input);
        self.label_next_steps(subject, clause);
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

    /// How a CreateBackup or a DeleteTable names its table: now and then by its ARN, if the service accepts that.
    pub fn name_or_arn(&mut self, name: Name) -> String {
        let may_use_arn = self.has(Feature::ArnsOfWholeTables);
        if may_use_arn && (self.is_probe() || self.next_number().is_multiple_of(ARN_INTERVAL)) {
            self.arn(name)
        } else {
            full_name(name)
        }
    }

    /// Makes the runner provide the bucket of exports and imports.
    pub fn use_bucket(&mut self) {
        self.program.buckets = vec!["files".to_owned()];
    }
}
