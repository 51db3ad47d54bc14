//! The state machine of recovery. It turns a list of operations, such as "take a backup", into a program whose steps
//! know what the service has to return. `lookback-generator` makes those lists.
//!
//! | modules | what they have |
//! | --- | --- |
//! | `operation`, `write`, `definition`, `attribute`, `object`, `options`, `selection` | the operations, with literal items, and their requests |
//! | `state`, `history`, `contents`, `canonical`, `time` | the expected state: each table with the versions of its items, backups, exports, uploaded objects, tokens, and the time left for waits |
//! | `machine` | that state, together with the program so far |
//! | `precondition` | whether the state allows an operation |
//! | `apply`, `step` | the steps of an allowed operation, and its effect on the state |
//! | `refusal` | the request of an allowed operation, with one precondition broken |
//! | `invariant`, `describe` | whatever should be recoverable is recovered and compared, and the service is asked to describe it |
//! | `probes`, `sample` | a short fixed list for each [`Feature`], which tests whether a service offers it |
//! | `random` | helpers for seeded choices |
//! | `goal` | what a run should try at least once, at which some random lists aim |
//! | `script`, `late_copies` | the result: the runner's own program, and what each of its steps checks |
//!
//! The runner judges and blames the program of a [`Script`] like that of any case. No operation depends on a response,
//! and applying one cannot fail. On a real clock, the state includes the time that is left for waits.
//!
//! This crate is no part of the API, and what it writes is free to change. A seed holds within one release, and the
//! catalogue stores its fixed scenarios as data.
//!
//! The crate is as pure as `model/`, and panics if its own state is inconsistent, because a guess could accuse a
//! correct service.
//!
//! `proptest-state-machine` does not fit: it applies and shrinks one transition at a time against a synchronous system,
//! whereas a whole case has to exist before it is sent to two builds, and shrinking works on the calls of any case.
//!
//! An *instant* is a time that a program saves, in order to restore or export it later.
#![allow(clippy::indexing_slicing, reason = "it makes its own indexes, so a wrong one is a bug")]

pub mod apply;
pub mod attribute;
pub mod canonical;
pub mod contents;
pub mod definition;
mod describe;
pub mod feature;
pub mod goal;
pub mod history;
mod invariant;
pub mod late_copies;
pub mod machine;
pub mod object;
pub mod operation;
pub mod options;
mod precondition;
mod probes;
pub mod random;
pub mod refusal;
pub mod sample;
mod script;
pub mod selection;
pub mod state;
pub mod step;
pub mod time;
pub mod write;

pub use lookback_findings::finding::RecoveryPath as Path;
// An `Api` is one request, such as PutItem. An `Operation` of the machine may take many steps.
pub use lookback_client::Operation as Api;

pub use feature::Feature;
pub use goal::{Goal, GoalGroup, PageChange};
pub use machine::Machine;
pub use probes::QUICK_PROBE_S;
pub use script::{Origin, Script};

/// An item or a key in DynamoDB JSON. Its strings may refer to the variables of the case.
pub type Item = serde_json::Map<String, serde_json::Value>;

/// Unwraps what a precondition or an invariant has shown to exist.
pub trait Known<T> {
    /// Returns the value. If there is none, panics with a message that names `what`.
    fn known(self, what: &str) -> T;
}

impl<T> Known<T> for Option<T> {
    #[track_caller]
    fn known(self, what: &str) -> T {
        match self {
            Some(value) => value,
            None => unreachable!("the state machine has lost {what}"),
        }
    }
}
