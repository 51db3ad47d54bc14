//! [`Step`], the element of a [`Sequence`](crate::sequence::Sequence): one [`Action`] of a program, and the [`Marks`]
//! that shrinking keeps about it. A step dereferences to its action, which has further methods. For example, `polls`
//! says that a call is repeated until it gets the expected response, and `wants_error` that only an error is a correct
//! response.
//!
//! Any string in an action may contain `${name}` variables. A step *binds* a variable by storing a part of its response
//! in it, and a `let` step computes variables. For example, a CreateBackup binds `arn` to the JSON pointer
//! `/BackupDetails/BackupArn`, and a later restore sends `"BackupArn": "${arn}"`.
//!
//! This file makes steps, and tells their kinds apart. The submodules read and change what a step sends (`request`) and
//! what it expects (`checks`, `lists`).

mod checks;
mod lists;
mod marks;
mod request;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use lookback_case_format::bind::text::{Piece, pieces};
use lookback_case_format::case::{ExportStep, ItemsStep};
use lookback_case_format::program::build::{self, PAGES_OF_ITEMS};
pub use lookback_case_format::program::{Action, Call, Group, Overlap};
pub use lookback_client::Access;
use lookback_client::Operation::{self, ExecuteStatement, Scan};
use lookback_findings::margins::LAG_WAIT_S;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::json::{Json, Strings, as_text, map_strings};
pub use lists::ItemLists;
pub use marks::{FieldCheck, Guard, Marks};
pub use request::{RequestEntry, item_of, key_names};

/// Where the response to DescribeImport has its status.
pub const IMPORT_STATUS: &str = "/ImportTableDescription/ImportStatus";
/// How the name of every table of a case begins. The runner replaces `${case}` by a prefix that is unique to the run.
pub const TABLE_PREFIX: &str = "${case}-";

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Step {
    pub action: Action,
    pub marks: Marks,
}

impl Deref for Step {
    type Target = Action;

    fn deref(&self) -> &Action {
        &self.action
    }
}

impl From<Action> for Step {
    fn from(action: Action) -> Self {
        let marks = Marks::default();
        Self { action, marks }
    }
}

impl Strings for Step {
    fn each_string<'s>(&'s self, visit: &mut dyn FnMut(&'s str)) {
        let templates = self.templates();
        for text in templates.texts {
            visit(text);
        }
        for (_, pointer) in self.bound() {
            visit(pointer);
        }
        if let Some(operation) = self.operation() {
            visit(operation.name());
        }
        for value in templates.values {
            value.each_string(visit);
        }
    }
}

pub fn call(operation: Operation, input: Value) -> Step {
    Action::Call(Call::new(operation, input)).into()
}

/// The step that reads all pages of a Query or a Scan.
pub fn pages(operation: Operation, input: Value) -> Step {
    build::pages(operation, input, PAGES_OF_ITEMS, None).into()
}

pub fn wait(seconds: f64) -> Step {
    build::wait(seconds).into()
}

/// The step that scans a table or an index, and expects exactly the items `are`.
pub fn items(table: &str, index: Option<&str>, are: Vec<Value>) -> Step {
    let step =
        ItemsStep { items: table.to_owned(), index: index.map(str::to_owned), are: Some(are), ..ItemsStep::default() };
    Action::Items(step).into()
}

/// The step that scans a table, with an empty list of expected items for the [oracle](crate::oracle) to fill in.
pub fn items_from_oracle(table: &str) -> Step {
    items(table, None, Vec::new())
}

/// The step that waits for an export, reads its files, and expects the items `are` in them.
pub fn export(arn: &str, are: Option<Value>) -> Step {
    let step = ExportStep { export: arn.to_owned(), are, ..ExportStep::default() };
    Action::Export(step).into()
}

/// The Scan that an `items` step sends, as a step that expects no particular items.
pub fn scan(step: &ItemsStep) -> Step {
    let mut input = json!({ "TableName": step.items });
    match &step.index {
        Some(index) => input.set("IndexName", index.as_str()),
        None => input.set("ConsistentRead", true),
    }
    pages(Scan, input)
}

impl Step {
    /// The step after a change.
    pub fn with(mut self, change: impl FnOnce(&mut Self)) -> Self {
        change(&mut self);
        self
    }

    /// Gives this step the [time](Marks::at_s) that `other` had in the original case. An edit calls this when it
    /// replaces `other`.
    pub fn at_time_of(mut self, other: &Self) -> Self {
        self.marks.at_s = other.marks.at_s;
        self
    }

    /// Takes a call out of its *group*, the calls that are sent concurrently. It is then sent by itself, like any other
    /// step.
    pub fn leave_group(&mut self) {
        self.change_call(|call| call.group = None);
    }

    /// Removes the injected fault, such as a lost response, from a call. A restart step is left unchanged, because it
    /// is itself the fault.
    pub fn remove_fault(&mut self) {
        self.change_call(|call| call.fault = None);
    }

    /// Applies `change` if the step is a call, and does nothing to any other kind of step.
    pub fn change_call(&mut self, change: impl FnOnce(&mut Call)) {
        if let Action::Call(call) = &mut self.action {
            change(call);
        }
    }

    /// Changes the map from variables to pointers into the response, if its kind of step has one.
    pub fn change_bindings(&mut self, change: impl FnOnce(&mut BTreeMap<String, String>)) {
        match &mut self.action {
            Action::Call(it) => change(&mut it.bind),
            Action::Pages(it) => change(&mut it.bind),
            Action::Objects(it) => change(&mut it.bind),
            Action::Object(it) => change(&mut it.bind),
            Action::Export(it) => change(&mut it.bind),
            _ => {}
        }
    }

    /// Makes the step store the part of its response at `pointer` in the variable `name`. This replaces all its other
    /// bindings.
    pub fn binding(mut self, name: &str, pointer: &str) -> Self {
        self.change_bindings(|it| *it = [(name.to_owned(), pointer.to_owned())].into());
        self
    }

    /// Replaces every text that may have variables, as [`map_strings`] does.
    pub fn map_strings(&mut self, map: &dyn Fn(&str) -> Value) {
        let all = self.action.templates_mut();
        for text in all.texts {
            *text = as_text(&map(text));
        }
        for value in all.values {
            *value = map_strings(value, map);
        }
    }

    /// Every JSON value in the step, such as its request and the patterns that it expects.
    pub fn json_values_mut(&mut self) -> impl Iterator<Item = &mut Value> {
        self.action.templates_mut().values.into_iter()
    }

    pub fn calls(&self, operation: Operation) -> bool {
        self.operation() == Some(operation)
    }

    pub fn calls_any(&self, operations: &[Operation]) -> bool {
        operations.iter().any(|operation| self.calls(*operation))
    }

    /// Whether it sends PartiQL.
    pub fn is_statement(&self) -> bool {
        self.access() == Some(Access::Statement)
    }

    pub fn is_single_statement(&self) -> bool {
        self.operation() == Some(ExecuteStatement)
    }

    /// Whether it keeps a part of its response in a variable.
    pub fn binds(&self) -> bool {
        self.bound().next().is_some()
    }

    /// Whether it is a restore or an export of an explicit point in time, as opposed to the latest one.
    pub fn names_time(&self) -> bool {
        let input = self.input();
        input.has("RestoreDateTime")
            || input.has("ExportTime")
            || input.has("/IncrementalExportSpecification/ExportToTime")
    }

    /// Whether it stores a time in a variable: the present one, or a timestamp from its response.
    pub fn stores_time(&self) -> bool {
        let reads_clock = self.computed().any(|(_, value)| variables(value).contains("now"));
        // DynamoDB's timestamps have names such as `BackupCreationDateTime` and `ExportTime`.
        let binds_timestamp = self.bound().any(|(_, pointer)| pointer.ends_with("Time"));
        reads_clock || binds_timestamp
    }

    pub fn is_wait(&self) -> bool {
        matches!(self.action, Action::Wait(_))
    }

    /// Whether it only computes variables.
    pub fn is_let(&self) -> bool {
        matches!(self.action, Action::Let(_))
    }

    /// Whether it uploads an object to S3. This is not a PutItem.
    pub fn is_upload(&self) -> bool {
        matches!(self.action, Action::Put(_))
    }

    /// Whether it scans a table or an index, and compares the items with a list.
    pub fn is_items(&self) -> bool {
        matches!(self.action, Action::Items(_))
    }

    /// Whether it waits for an export and reads its files. The call that starts the export is another step.
    pub fn is_export(&self) -> bool {
        matches!(self.action, Action::Export(_))
    }

    pub fn is_restart(&self) -> bool {
        matches!(self.action, Action::Restart(_))
    }

    /// Whether it restarts the service while writes are being sent.
    pub fn is_under_load(&self) -> bool {
        matches!(&self.action, Action::Restart(it) if it.input.load.is_some())
    }

    /// Whether it is one of several concurrent writes to the same item. Any of them may be applied last, and so *win*
    /// the race. A later GetItem stores the value that has won in a variable, whose name is the mark
    /// [`winner`](Marks::winner).
    pub fn is_racing_write(&self) -> bool {
        self.marks.winner.is_some()
    }

    pub fn reads_items(&self) -> bool {
        self.access() == Some(Access::ItemRead) || self.is_items()
    }

    pub fn is_read(&self) -> bool {
        use Action::{Export, Items, Object, Objects, Table};
        matches!(self.action, Items(_) | Table(_) | Export(_) | Object(_) | Objects(_))
            || self.access().is_some_and(Access::is_read)
    }

    /// Whether it may change the state of the service: it is a restart, or any call other than a read.
    pub fn is_change(&self) -> bool {
        self.is_restart() || (self.call().is_some() && !self.is_read())
    }

    /// Whether it waits for work that an earlier call has started, such as a table becoming ACTIVE or an export ending.
    /// A correct service may need this wait even where the reference model finishes the work at once.
    pub fn awaits_work(&self) -> bool {
        let polls_job = self.polls() && self.access() == Some(Access::Description);
        polls_job || matches!(self.action, Action::Table(_) | Action::Export(_))
    }

    /// The table of an `items` step.
    pub fn scanned_table(&self) -> Option<&str> {
        match &self.action {
            Action::Items(step) => Some(&step.items),
            _ => None,
        }
    }

    /// The index of an `items` step.
    pub fn index(&self) -> Option<&str> {
        match &self.action {
            Action::Items(step) => step.index.as_deref(),
            _ => None,
        }
    }

    /// Whether it scans or queries an index.
    pub fn reads_index(&self) -> bool {
        self.index().is_some() || self.input().has("IndexName")
    }

    /// The seconds that it waits. `"wait_s": "lag"`, which lets the latest restorable time catch up, counts as
    /// [`LAG_WAIT_S`]. The result is 0 for a wait whose length is computed at run time, and for any other kind of step.
    pub fn wait_length_s(&self) -> f64 {
        match &self.action {
            Action::Wait(it) => it.length_s(LAG_WAIT_S),
            _ => 0.0,
        }
    }
}

/// The names of the variables that a value uses, apart from `${case}` and functions such as `${repeat:x:3}`.
pub fn variables(value: &impl Strings) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    value.each_string(&mut |text| {
        if !text.contains('$') {
            return;
        }
        for piece in pieces(text) {
            if let Piece::Name(name) = piece
                && name != "case"
                && !name.contains(':')
            {
                names.insert(name.to_owned());
            }
        }
    });
    names
}

/// Splits a text after the table name with which it begins: `music/index/a` gives `music` and `/index/a`.
pub fn split_name(text: &str) -> (&str, &str) {
    let end = text.find(|it: char| !it.is_ascii_alphanumeric() && !"_.-".contains(it));
    text.split_at(end.unwrap_or(text.len()))
}

/// The names in a value that begin with [`TABLE_PREFIX`], also within ARNs and statements. Most are tables, but a
/// backup may have such a name too.
pub fn tables(value: &impl Strings) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    value.each_string(&mut |text| {
        if !text.contains('$') {
            return;
        }
        for after_prefix in text.split(TABLE_PREFIX).skip(1) {
            let (name, _) = split_name(after_prefix);
            names.insert(format!("{TABLE_PREFIX}{name}"));
        }
    });
    names
}
