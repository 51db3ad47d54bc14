//! The output of the machine: a program, and for each step an [`Origin`] that says what it checks. `explore` runs the
//! program, and uses the origins to describe failures.

use lookback_case_format::program::{Action, Program, build};
use lookback_findings::json::Json;
use serde_json::{Value, json};

use crate::Path;

#[derive(Clone, Debug, Default)]
pub struct Script {
    pub program: Program,
    /// One for each step.
    pub origins: Vec<Origin>,
}

/// The operation that a step comes from, and what the step checks.
#[derive(Clone, Debug, Default)]
pub struct Origin {
    /// The position of the machine's operation, such as "take a backup", among those of the program. One operation may
    /// have many steps.
    pub operation: usize,
    /// What is checked, such as "SYSTEM backup".
    pub subject: String,
    /// The id of the clause (rule of DynamoDB) that justifies the expectation. Empty if the step demands nothing.
    pub clause: &'static str,
    /// How the items are being recovered, such as from a backup or by an export.
    pub path: Option<Path>,
    /// Whether the items cannot be recovered if the step fails.
    pub is_needed_for_recovery: bool,
    /// Whether the step compares recovered items with the expected ones.
    pub compares_items: bool,
    /// Whether an empty result may be correct.
    pub may_be_empty: bool,
    /// If this step rereads items, the position of the step that first compared them.
    pub first_read: Option<usize>,
    /// The paths of the request's fields that make no difference to what is expected, such as a bound that excludes
    /// nothing.
    pub idle_fields: Vec<String>,
    /// Whether the request may leave everything as it was, such as the deletion of an item that does not exist.
    pub changes_nothing: bool,
}

impl Script {
    /// The JSON of its case file, without the title, the clauses and the reason.
    pub fn file(&self) -> Value {
        let mut file = self.program.file();
        file.set("buckets", json!(self.program.buckets));
        file
    }

    /// The JSON of its whole case file. Unless `clause` is empty, it is listed first, so that a failure is reported
    /// under it.
    pub fn case_file(&self, title: &str, clause: &str, why: &str) -> Value {
        let mut file = self.file();
        file.set("title", title);
        let mut clauses = self.clauses();
        if !clause.is_empty() {
            clauses.retain(|other| other != clause);
            clauses.insert(0, clause.to_owned());
        }
        file.set("clauses", clauses);
        file.set("why", why);
        file
    }

    /// Its program, with the id and the clauses that the runner reports it under.
    pub fn named(self, id: String) -> Program {
        let problems = self.program.problems();
        assert!(problems.is_empty(), "a program is invalid: {problems:?}");
        let clauses = self.clauses();
        let mut program = self.program;
        program.id = id;
        program.clauses = clauses;
        program
    }

    /// Its steps up to and including the one at `last`.
    #[must_use]
    pub fn ending_at(&self, last: usize) -> Self {
        let mut script = self.clone();
        script.program.steps.truncate(last + 1);
        script.origins.truncate(last + 1);
        script
    }

    /// The same script without its faults. A restart becomes an empty wait, so that all steps keep their positions.
    #[must_use]
    pub fn without_faults(&self) -> Self {
        let mut script = self.clone();
        for step in &mut script.program.steps {
            match step {
                Action::Call(call) => call.fault = None,
                Action::Restart(_) => *step = build::wait(0.0),
                _ => {}
            }
        }
        script
    }

    /// The clauses of the steps, each once. They are listed from the last step to the first, because a failing program
    /// is cut off at the step that fails.
    fn clauses(&self) -> Vec<String> {
        let mut clauses = Vec::new();
        for origin in self.origins.iter().rev() {
            let clause = origin.clause.to_owned();
            if !clause.is_empty() && !clauses.contains(&clause) {
                clauses.push(clause);
            }
        }
        clauses
    }
}
