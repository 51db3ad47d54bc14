//! A [`Program`] is the executable part of a test case: its tables and its list of typed steps ([`Action`]s).
//!
//! A [`Case`](crate::case::Case) holds the program that its file was loaded into. The random generator builds programs
//! too. The runner executes a program, the shrinker edits it, and it can be written out as a test.
//!
//! Request bodies, items and patterns stay untyped JSON, because a case may send an invalid request on purpose.

mod action;
pub mod build;
mod circumstances;
mod file;
mod kind;
mod templates;

use std::collections::BTreeMap;

use lookback_client::Need;
use lookback_client::Operation::{self, CreateTable, UpdateTimeToLive};
use lookback_findings::json::Json;
use lookback_findings::margins::{EXPIRY_WAIT_S_MIN, LAG_WAIT_S, NO_LAG_WAIT_S};
use lookback_traffic::dataset::{self, Dataset};
use serde_json::{Value, json};

use crate::case::fault::Fault;
use crate::case::{TableSpec, generated, rates};
pub use action::{Action, Call, Each, Group, Overlap, Restart, Round};
pub use circumstances::{Circumstances, DAY_S};
pub use kind::{GENERATED, ProgramKind};
pub(crate) use templates::Templates;

const TOKEN_LIFE_S: f64 = 600.0;

/// The steps of a case, and what they need. A field that a case file also has means the same as there
/// (`docs/cases.md`).
#[derive(Clone, Debug, Default)]
pub struct Program {
    pub id: String,
    pub kind: ProgramKind,
    pub clauses: Vec<String>,
    pub needs: Vec<Need>,
    pub tables: BTreeMap<String, TableSpec>,
    pub buckets: Vec<String>,
    /// Reports, expectation files and recordings name a step by its index here, which is the same as in the file.
    pub steps: Vec<Action>,
    pub unspecified: Option<String>,
    /// Whether its writes and listings only prepare a backup, restore or export. The runner may then work around a
    /// defect in them by sending other requests (a *detour*).
    pub takes_detours: bool,
    /// Whether every field of the responses about backups, restores, exports and imports is
    /// [compared](lookback_differential_fields::fields) with the reference model's, if the run asks for that. `explore`
    /// sets this in the programs that it generates. It is not saved: a saved case checks the wrong field in an explicit
    /// step.
    pub compares_fields: bool,
    /// Whether the shrinker has derived it from a generated program. Not saved in a case file.
    pub is_shrunk: bool,
    pub circumstances: Circumstances,
}

/// The steps in order, with the body of each loop in its place.
pub fn flattened(steps: &[Action]) -> Vec<&Action> {
    let inner = steps.iter().flat_map(|step| match step {
        Action::Each(each) => flattened(&each.steps),
        step => vec![step],
    });
    inner.collect()
}

fn waits_s(steps: &[Action], lag_s: f64) -> f64 {
    let lengths = steps.iter().map(|step| match step {
        Action::Wait(wait) => wait.length_s(lag_s),
        Action::Each(each) => each.rounds() as f64 * waits_s(&each.steps, lag_s),
        Action::Call(call) => rates::waits_s(call),
        _ => 0.0,
    });
    lengths.sum()
}

/// The datasets (descriptions of generated data) that the steps contain, directly or as the value of a variable.
fn datasets(steps: &[Action]) -> Vec<Dataset> {
    let parsed = |it: &Value| it.get("kind").and_then(|_| generated::dataset(it).ok());
    let of_steps = steps.iter().flat_map(|step| match step {
        Action::Round(round) => Vec::from_iter(parsed(&round.input.data)),
        Action::Let(step) => step.values.values().filter_map(parsed).collect(),
        Action::Each(step) => {
            let own = step.each.values().flatten().filter_map(parsed);
            own.chain(datasets(&step.steps)).collect()
        }
        step => Vec::from_iter(step.data_reference().and_then(|it| parsed(it.at("$data")))),
    });
    of_steps.collect()
}

impl Program {
    /// The id of the clause that a failure is reported under.
    pub fn clause(&self) -> Option<&str> {
        self.clauses.first().map(String::as_str)
    }

    /// Whether the program was generated randomly, or is a case that was saved from such a program.
    pub fn is_random(&self) -> bool {
        self.takes_detours && !self.kind.is_fixed()
    }

    /// Its calls, with those in loops.
    pub fn calls(&self) -> impl Iterator<Item = &Call> {
        flattened(&self.steps).into_iter().filter_map(Action::call)
    }

    pub fn has_call(&self, operation: Operation) -> bool {
        self.calls().any(|it| it.call == operation)
    }

    pub fn faults(&self) -> impl Iterator<Item = Fault> {
        flattened(&self.steps).into_iter().filter_map(Action::fault)
    }

    /// Whether it stops the service and starts it again.
    pub fn has_restarts(&self) -> bool {
        self.faults().any(|it| it.shutdown().is_some())
    }

    /// Each group of concurrent calls: the index of its first step, how the calls overlap, and the steps.
    pub fn groups(&self) -> impl Iterator<Item = (usize, Overlap, &[Action])> {
        let mut end = 0;
        let runs = self.steps.chunk_by(|one, next| one.group() == next.group());
        runs.filter_map(move |steps| {
            let first = end;
            end += steps.len();
            // A call that an edit has left alone in its group overlaps with nothing.
            let second = steps.get(1)?;
            Some((first, second.group()?.overlap, steps))
        })
    }

    pub fn waits_s(&self) -> f64 {
        waits_s(&self.steps, LAG_WAIT_S)
    }

    /// Like [`Self::waits_s`], on a service whose latest restorable time does not lag.
    pub fn waits_s_without_lag(&self) -> f64 {
        waits_s(&self.steps, NO_LAG_WAIT_S)
    }

    /// Whether it sets a time to live, and lets enough time pass for items to be deleted.
    pub fn waits_for_expiry(&self) -> bool {
        self.has_call(UpdateTimeToLive)
            && (self.waits_s() >= EXPIRY_WAIT_S_MIN || self.calls().any(|it| it.every_s.is_some()))
    }

    /// Whether it sends a transaction again after the ten minutes for which a service knows its token.
    pub fn repeats_expired_token(&self) -> bool {
        let mut first_sent_s = BTreeMap::new();
        let mut now_s = 0.0;
        for step in flattened(&self.steps) {
            now_s += waits_s(std::slice::from_ref(step), LAG_WAIT_S);
            let token = step.call().and_then(|it| it.input.text("ClientRequestToken"));
            if token.is_some_and(|it| now_s - *first_sent_s.entry(it).or_insert(now_s) >= TOKEN_LIFE_S) {
                return true;
            }
        }
        false
    }

    pub fn datasets(&self) -> Vec<Dataset> {
        datasets(&self.steps)
    }

    pub fn has_generated_data(&self) -> bool {
        let mut steps = flattened(&self.steps).into_iter();
        steps.any(|it| matches!(it, Action::Round(_)) || it.data_reference().is_some())
    }

    pub fn has_bulk_data(&self) -> bool {
        let is_bulk = |it: &Dataset| matches!(it.kind(), dataset::Kind::Many | dataset::Kind::Large);
        self.datasets().iter().any(is_bulk)
    }

    /// The definitions of the tables that it prepares, creates or imports, in the form of a CreateTable request.
    pub fn table_definitions(&self) -> Vec<Value> {
        let prepared = self.tables.iter().map(|(name, it)| it.create_body(name));
        let created = self.calls().filter_map(|call| match call.call {
            CreateTable => Some(&call.input),
            _ => call.input.get("TableCreationParameters"),
        });
        prepared.chain(created.cloned()).collect()
    }

    /// Whether `test` is true of any value that the program sends or expects.
    pub fn any_value(&self, test: impl Fn(&Value) -> bool) -> bool {
        let of_step = |step: &Action| {
            let Templates { texts, values } = step.templates();
            values.into_iter().any(&test) || test(&json!(texts))
        };
        let mut tables = self.tables.values();
        tables.any(|it| test(&json!([it.with, it.items]))) || self.steps.iter().any(of_step)
    }

    /// Whether it uses the variable `${name}`.
    pub fn mentions(&self, name: &str) -> bool {
        self.any_value(|it| crate::bind::mentions(it, name))
    }
}

#[cfg(test)]
mod tests;
