//! A case file tests one behaviour with calls and expectations. The format is specified in `docs/cases.md`.
//!
//! - the types here define the format, and `corpus/case.schema.json` is generated from them;
//! - [`load`]: parses and validates a [`Case`]; every error names the file, the line and the remedy;
//! - [`check`]: validation beyond the types (patterns, pointers, unbound names);
//! - [`lint`]: checks that need the whole corpus (unknown clause ids, table names that clean-up would miss).

pub mod check;
mod datasets;
pub mod dimension;
pub mod error;
pub mod expectation;
mod expressions;
pub mod fault;
pub mod files;
mod fixed;
pub mod found;
pub(crate) mod generated;
pub mod lint;
pub mod load;
pub mod locate;
pub mod names;
pub mod operations;
pub mod paths;
mod programs;
pub mod schema;
mod size;
pub mod step;
pub mod table;
pub(crate) mod typed;
mod walk;

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::Deserialize;

pub(crate) use crate::margins::LAG_WAIT_S;
pub use expectation::{Crc, Expectation, OneOrMany, Quantity};
pub use files::{ExportStep, ObjectStep, ObjectsStep, PutStep};

pub(crate) use fixed::DETOURS;
pub use fixed::{ITSELF, ion_line};
pub use step::{CallStep, EachStep, ItemsStep, LetStep, PagesStep, Raw, Step, TableStep, WaitStep};
pub use table::TableSpec;

/// A test of one behaviour: a title, the clauses that it checks, and the steps.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(title = "A Lookback case")]
pub struct Case {
    /// The file's path without its extension, `<group>/<name>`.
    #[serde(skip)]
    #[schemars(skip)]
    pub id: String,
    /// The whole file as JSON.
    #[serde(skip)]
    #[schemars(skip)]
    pub source: serde_json::Value,
    /// The schema, for editors.
    #[serde(rename = "$schema")]
    pub schema: Option<String>,
    /// One sentence that states the expected behaviour.
    pub title: String,
    /// Ids of the clauses that this case checks. A failure is reported under the first. Your own cases need none.
    ///
    /// In the catalogue, a failure is weak if that clause has weak evidence, unless the case cites a record of class `W`, which
    /// AWS has verified. So cite a clause from a single source first if the case relies on it. A relation whose clause has weak
    /// evidence is checked only if that clause is the first, and cases with generated data check no relations.
    #[serde(default)]
    pub clauses: Vec<String>,
    /// Ids of the recorded observations of DynamoDB that support the expected responses.
    #[serde(default)]
    pub records: Vec<String>,
    /// The optional capabilities that the service under test must have.
    #[serde(default)]
    pub needs: Vec<Need>,
    /// Tables that are created before the first step.
    #[serde(default)]
    pub tables: BTreeMap<String, TableSpec>,
    /// Empty buckets that are created before the first step.
    #[serde(default)]
    pub buckets: Vec<String>,
    /// What is done and expected, in order. A mismatch ends the case only if later steps depend on it.
    #[schemars(length(min = 1))]
    pub steps: Vec<Step>,
    /// The reason why the right response is unknown. The responses are recorded, and no target fails.
    pub unspecified: Option<String>,
    /// Background for the reader.
    pub why: Option<String>,
    /// `false`: the case is too slow for the quick profile.
    #[schemars(skip)]
    pub quick: Option<bool>,
    /// The cases that show nothing more once this one has found every item right.
    #[serde(default)]
    #[schemars(skip)]
    pub replaces: Vec<String>,
    /// What the case varies on its path, if it says so. With `null` it says that it varies nothing.
    #[serde(default, deserialize_with = "dimension::stated")]
    #[schemars(skip)]
    pub dimension: Option<Option<dimension::Dimension>>,
    /// What `explore` has noted when it saved the case.
    #[schemars(skip)]
    pub found: Option<found::Found>,
}

impl Case {
    pub fn ids(cases: &[Self]) -> BTreeSet<&str> {
        cases.iter().map(|it| it.id.as_str()).collect()
    }

    /// The id of the clause that a failure is reported under; empty if the case cites none.
    pub fn clause(&self) -> &str {
        self.clauses.first().map_or("", String::as_str)
    }

    /// The feature area that the case belongs to: the first part of its id, such as `restore`.
    pub fn capability(&self) -> &str {
        self.id.split('/').next().unwrap_or_default()
    }

    /// The sum of the case's `wait_s` steps, in seconds.
    pub fn waits_s(&self) -> f64 {
        waits_s(&self.steps)
    }

    /// Its steps as they are written in its file.
    pub fn written_steps(&self) -> &[serde_json::Value] {
        crate::json::Json::list(&self.source, "steps")
    }
}

/// How the ids of a user's own cases begin.
pub const OWN: &str = "file/";

impl WaitStep {
    pub(crate) fn is_for_lag(&self) -> bool {
        matches!(&self.wait_s, Quantity::Binding(name) if name == "lag")
    }

    /// A length that is only known at run time counts as 0.
    pub fn length_s(&self, lag_s: f64) -> f64 {
        let unknown_s = if self.is_for_lag() { lag_s } else { 0.0 };
        self.wait_s.number().unwrap_or(unknown_s)
    }
}

fn waits_s(steps: &[Step]) -> f64 {
    let lengths = steps.iter().map(|step| match step {
        Step::Wait(wait) => wait.length_s(LAG_WAIT_S),
        Step::Each(each) => each.rounds() as f64 * waits_s(&each.steps),
        _ => 0.0,
    });
    lengths.sum()
}

use lookback_client::Need;
