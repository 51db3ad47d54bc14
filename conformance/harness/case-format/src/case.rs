//! A case file tests one behaviour with calls and expectations. The format is specified in `docs/cases.md`.
//!
//! - `fields` and the types of the steps define the format, and `corpus/case.schema.json` is generated from them;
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
mod fields;
pub mod files;
mod fixed;
pub mod found;
pub mod generated;
pub mod lint;
pub mod load;
pub mod locate;
pub mod names;
pub mod operations;
pub mod rates;
pub mod schema;
mod size;
pub mod step;
pub mod table;
pub mod typed;
mod walk;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use lookback_findings::json::Json;
use serde_json::Value;

use crate::program::{GENERATED, Program, ProgramKind};
pub use expectation::{Crc, Expectation, OneOrMany, Quantity};
pub use files::{ExportStep, ObjectStep, ObjectsStep, PutStep};

pub(crate) use fixed::{DETOURS, MEANWHILE};
pub use fixed::{ITSELF, ion_line};
pub use step::{CallStep, ItemsStep, LetStep, PagesStep, Raw, TableStep, WaitStep};
pub use table::TableSpec;

/// A program with the description that its file gives. It dereferences to the program.
#[derive(Clone, Debug, Default)]
pub struct Case {
    /// Shared between clones, as the file is, because a run copies its whole corpus to add the generated programs.
    program: Arc<Program>,
    /// The JSON of its file. A generated program has none, because it would double its memory.
    file: Option<Arc<Value>>,
    /// One sentence that states the expected behaviour.
    pub title: String,
    /// Background for the reader.
    pub why: Option<String>,
    /// Ids of the recorded observations of DynamoDB that support the expected responses.
    pub records: Vec<String>,
    /// Metadata of a case that `explore`, the random search, has saved for a failure.
    pub found: Option<found::Found>,
    is_slow: bool,
    replaces: Vec<String>,
    /// `Some(None)` if the file says that the case varies nothing.
    dimension: Option<Option<dimension::Dimension>>,
}

impl Deref for Case {
    type Target = Program;

    fn deref(&self) -> &Program {
        &self.program
    }
}

impl DerefMut for Case {
    fn deref_mut(&mut self) -> &mut Program {
        Arc::make_mut(&mut self.program)
    }
}

impl Case {
    /// A stand-in, for reports, for a case of which a stored file has only the id.
    pub fn placeholder(id: &str) -> Self {
        let mut case = Self { title: "A case that is no longer in the catalogue".to_owned(), ..Self::default() };
        case.forget_source();
        case.id = id.to_owned();
        case.kind = crate::program::ProgramKind::of_id(id);
        case
    }

    pub fn is_placeholder(&self) -> bool {
        self.steps.is_empty()
    }

    /// The case of a program that Lookback has generated.
    pub fn of_program(program: Program, title: String) -> Self {
        Self { program: Arc::new(program), title, ..Self::default() }
    }

    /// The whole file, for checksums and for saving the case as it was written.
    pub fn source(&self) -> Cow<'_, Value> {
        if let Some(file) = &self.file {
            return Cow::Borrowed(file);
        }
        let mut file = self.program.file();
        file.set("title", self.title.as_str());
        file.set("clauses", self.program.clauses.clone());
        Cow::Owned(file)
    }

    /// This case with the tables, the steps and the file of another one.
    pub fn with_steps_of(mut self, other: Self) -> Self {
        self.file = Some(Arc::new(other.source().into_owned()));
        let Program { tables, steps, .. } = Arc::unwrap_or_clone(other.program);
        self.tables = tables;
        self.steps = steps;
        self
    }

    /// Makes the case match no stored checksum.
    pub fn forget_source(&mut self) {
        self.file = Some(Arc::new(Value::Null));
    }

    /// Drops the steps that write, read or compare items, which are nearly all of a generated program's memory. What is
    /// left cannot run, but still tells a report which recoveries a passing program has made.
    pub fn drop_items(&mut self) {
        self.steps.retain(|step| step.operation().is_some_and(|it| !it.is_about_items() && !it.writes_items()));
        self.steps.shrink_to_fit();
    }

    /// Whether the case has far more steps than any one failure needs, so that only shrinking shows which steps matter.
    pub fn is_long_history(&self) -> bool {
        self.id.starts_with(GENERATED) || generated::history::is_history_id(&self.id)
    }

    pub fn program(&self) -> &Program {
        &self.program
    }

    pub fn kind(&self) -> ProgramKind {
        self.program.kind
    }

    pub fn ids(cases: &[Self]) -> BTreeSet<&str> {
        cases.iter().map(|it| it.id.as_str()).collect()
    }

    /// The id of the clause that a failure is reported under; empty if the case cites none.
    pub fn clause(&self) -> &str {
        self.program.clause().unwrap_or_default()
    }

    /// The feature area that the case belongs to: the first part of its id, such as `restore`.
    pub fn capability(&self) -> &str {
        self.id.split('/').next().unwrap_or_default()
    }

    /// Whether the case is marked as too slow for runs with `--profile quick`.
    pub fn is_slow(&self) -> bool {
        self.is_slow
    }
}

/// How the ids of a user's own cases begin.
pub const OWN: &str = "file/";

impl WaitStep {
    /// Whether the step is `"wait_s": "lag"`, which waits until the latest restorable time has reached the present.
    pub fn is_for_lag(&self) -> bool {
        matches!(&self.wait_s, Quantity::Binding(name) if name == "lag")
    }

    /// The length of the wait. `"lag"` counts as `lag_s`, and a variable as 0.
    pub fn length_s(&self, lag_s: f64) -> f64 {
        let unknown_s = if self.is_for_lag() { lag_s } else { 0.0 };
        self.wait_s.number().unwrap_or(unknown_s)
    }
}
