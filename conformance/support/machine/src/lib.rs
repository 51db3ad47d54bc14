//! The state machine of recovery. A story is a fixed list of its operations, and a random program is a drawn one.
//!
//! | module | what it has |
//! | --- | --- |
//! | `operation`, `definition`, `write`, `object` | the operations, with literal items, and their requests |
//! | `state`, `history` | the expected state: each table with the versions of its items, backups, exports and uploaded objects |
//! | `apply` | for each operation its precondition, its steps in a case, and its effect on the state |
//! | `invariant` | whatever should be recoverable is recovered and compared |
//! | `stories`, `probes` | the fixed lists: those of the catalogue, and one for each [`Feature`] |
//! | `draw` | the random ones |
//!
//! The result is an ordinary case, which the runner judges and blames like any other. No operation depends on a response.
//!
//! `proptest-state-machine` does not fit: it applies and shrinks one transition at a time against a synchronous system, whereas
//! a whole case has to exist before it is sent to two builds, and shrinking works on the calls of any case.

mod apply;
mod definition;
mod draw;
mod feature;
mod history;
mod invariant;
mod object;
mod operation;
mod probes;
mod state;
pub(crate) mod stories;
#[cfg(test)]
mod tests;
mod write;

use std::collections::BTreeSet;

pub use draw::{Plan, plans};
pub use feature::Feature;
use operation::Operation;

use crate::recovery::{Origin, Script};
use crate::story::IonLine;

/// The field of a case that says, for the position of a call, how many of the writes after it are sent at the same time.
pub const TOGETHER: &str = "together";
/// The field of a case whose writes only prepare recoveries, so that plain writes may replace one that the service lacks.
pub const DETOURS: &str = "detours";
/// `{"$flush": true}` among the lines of an object starts another gzip member or Zstandard frame.
pub const FLUSH: &str = "$flush";

/// An item or a key in DynamoDB JSON. Its strings may refer to the variables of the case.
type Item = serde_json::Map<String, serde_json::Value>;

/// The expected state after some operations, and the case that performs them.
struct Machine {
    state: state::State,
    /// What the invariant may use.
    features: BTreeSet<Feature>,
    /// Whether a rejected setting ends the case as unsupported.
    is_probe: bool,
    script: Script,
    /// What the next steps check.
    origin: Origin,
    /// What other clients send beside the request of the current operation.
    beside: Option<operation::Writers>,
    /// Makes the names of variables and of scratch tables unique.
    name_count: usize,
    ion_line: IonLine,
}

impl Machine {
    fn new(features: BTreeSet<Feature>, ion_line: IonLine) -> Self {
        Self {
            state: state::State::default(),
            features,
            is_probe: false,
            script: Script::default(),
            origin: Origin::default(),
            beside: None,
            name_count: 0,
            ion_line,
        }
    }

    /// The case of a fixed list, all of whose preconditions have to hold.
    fn run(mut self, operations: impl IntoIterator<Item = Operation>) -> Script {
        for operation in operations {
            let applied = self.apply(&operation);
            debug_assert!(applied.is_some(), "{operation:?} is not possible");
        }
        self.script
    }

    fn has(&self, feature: Feature) -> bool {
        self.features.contains(&feature)
    }
}
