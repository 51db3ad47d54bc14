//! The state machine of recovery. A story is a fixed list of its operations, and a random program is a drawn one.
//!
//! | module | what it has |
//! | --- | --- |
//! | `operation`, `definition`, `write`, `object`, `options`, `selection` | the operations, with literal items, and their requests |
//! | `state`, `history` | the expected state: each table with the versions of its items, backups, exports, uploaded objects, tokens, and the time left for waits |
//! | `precondition` | whether the state allows an operation |
//! | `refusal` | the request of an allowed operation, with one precondition broken |
//! | `apply` | the steps of an allowed operation, and its effect on the state |
//! | `invariant` | whatever should be recoverable is recovered and compared |
//! | `describe` | the calls that ask what the service says about them |
//! | `fixed`, `probes` | the fixed lists: those for the catalogue, and one for each [`Feature`] |
//! | `draw` | the random ones |
//! | `goal` | what a run should try at least once, at which some of those aim |
//! | `script`, `step` | the result: the runner's own program, and what each of its steps checks |
//!
//! The runner judges and blames the program of a [`Script`] like that of any case. No operation depends on a response, and applying
//! one cannot fail. On a real clock, the state includes the time that is left for waits.
//!
//! No expectation depends on what this crate writes: the catalogue stores its stories as data. So that is free to change.
//! Expectations do depend on the exact steps of the two generators in `lookback_traffic::frozen`.
//!
//! The crate is as pure as `model/`, and panics if its own state is inconsistent, because a guess could accuse a
//! correct service.
//!
//! `proptest-state-machine` does not fit: it applies and shrinks one transition at a time against a synchronous system, whereas
//! a whole case has to exist before it is sent to two builds, and shrinking works on the calls of any case.

#![doc(hidden)]

mod apply;
mod definition;
mod describe;
mod draw;
mod feature;
mod fixed;
mod goal;
mod history;
mod invariant;
mod late_copies;
mod object;
mod operation;
mod options;
mod precondition;
mod probes;
mod refusal;
mod script;
mod selection;
mod state;
mod step;
#[cfg(test)]
mod tests;
mod write;

pub use draw::Plan;
pub use feature::Feature;
#[doc(hidden)]
pub use goal::{Goal, Group};
use lookback_cases::finding::RecoveryPath as Path;

#[doc(hidden)]
pub use fixed::story_scripts;
use operation::Operation;
pub use probes::QUICK_PROBE_S;
pub use script::Origin;
#[doc(hidden)]
pub use script::Script;
use state::State;

/// The usual attribute of the time to live.
const EXPIRES: &str = "expires_s";

/// An item or a key in DynamoDB JSON. Its strings may refer to the variables of the case.
type Item = serde_json::Map<String, serde_json::Value>;

/// The expected state after some operations, and the program that performs them.
#[derive(Clone)]
struct Machine {
    state: State,
    /// Whether a rejected setting ends the case as unsupported.
    is_probe: bool,
    program: lookback_cases::program::Program,
    origins: Vec<Origin>,
    /// What the next steps check.
    origin: Origin,
    /// What other clients send beside the request of the current operation.
    beside: Option<operation::Writers>,
    /// The fault that the next request of this operation gets, if it fits.
    disturbance: Option<(lookback_cases::case::fault::Fault, goal::Api)>,
    /// Varies the reads that operations add by themselves.
    seed: u64,
    /// Makes the names of variables and of scratch tables unique.
    name_count: usize,
    /// The number of the table that the current operation makes, if it gives none a name.
    scratch_number: usize,
    token_count: usize,
    /// The token that the next request takes instead of a new one.
    reused_token: Option<String>,
}

impl Machine {
    fn new(state: State) -> Self {
        Self {
            state,
            is_probe: false,
            program: Default::default(),
            origins: Vec::new(),
            origin: Origin::default(),
            beside: None,
            disturbance: None,
            seed: 0,
            name_count: 0,
            scratch_number: 0,
            token_count: 0,
            reused_token: None,
        }
    }

    /// Performs an operation if the state allows it, once the jobs in its way have ended and its time has come.
    fn attempt(&mut self, operation: &Operation) -> bool {
        self.prepare(operation);
        let is_allowed = precondition::allows(&self.state, operation);
        if is_allowed {
            self.apply(operation);
        }
        is_allowed
    }

    /// The same, and counts it as an operation of the program.
    fn advance(&mut self, operation: &Operation) -> bool {
        let is_allowed = self.attempt(operation);
        self.origin.operation += usize::from(is_allowed);
        is_allowed
    }

    /// The program of a fixed list, all of whose preconditions have to hold.
    fn run(mut self, operations: impl IntoIterator<Item = Operation>) -> Script {
        for operation in operations {
            let is_allowed = self.advance(&operation);
            assert!(is_allowed, "{operation:?} is not possible");
        }
        self.script()
    }

    fn script(mut self) -> Script {
        late_copies::remove_harmful_disconnects(&mut self.program.steps);
        let (program, origins) = (self.program, self.origins);
        Script { program, origins }
    }

    /// A copy to try something on, or to return to.
    fn without_steps(&mut self) -> Self {
        let steps = (
            std::mem::take(&mut self.program.steps),
            std::mem::take(&mut self.origins),
        );
        let copy = self.clone();
        (self.program.steps, self.origins) = steps;
        copy
    }

    /// Probes and stories read nothing that is not their subject.
    fn is_random(&self) -> bool {
        self.program.takes_detours && !self.is_probe
    }

    fn use_bucket(&mut self) {
        self.program.buckets = vec!["files".to_owned()];
    }

    fn has(&self, feature: Feature) -> bool {
        self.state.has(feature)
    }
}

/// Takes what a precondition or an invariant has shown to exist.
trait Known<T> {
    fn known(self, what: &str) -> T;
}

impl<T> Known<T> for Option<T> {
    #[track_caller]
    fn known(self, what: &str) -> T {
        match self {
            Some(it) => it,
            None => unreachable!("the state machine has lost {what}"),
        }
    }
}
