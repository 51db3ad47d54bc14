//! One literal step: an action of a program, and what shrinking knows about it.
//!
//! Any text in an action may have variables.

mod checks;
mod marks;
mod request;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use lookback_cases::bind::text::{Piece, pieces};
pub use lookback_cases::case::operations::Access;
use lookback_cases::case::{ExportStep, ItemsStep};
use lookback_cases::program::build::{self, PAGES_OF_ITEMS};
pub use lookback_cases::program::{Action, Call, Group, Overlap};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::json::{Json, Strings, as_text, map_strings};
pub use marks::Marks;
pub use request::{item_of, key_names};

/// How the name of every table begins.
pub const OWN: &str = "${case}-";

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
        let texts = templates.texts.into_iter();
        let texts = texts.chain(self.bound().map(|it| it.1)).map(String::as_str);
        texts.chain(self.operation()).for_each(&mut *visit);
        templates.values.iter().for_each(|it| it.each_string(visit));
    }
}

pub fn call(operation: &str, input: Value) -> Step {
    Action::Call(Call::new(operation, input)).into()
}

pub fn pages(operation: &str, input: Value) -> Step {
    build::pages(operation, input, PAGES_OF_ITEMS, None).into()
}

pub fn wait(seconds: f64) -> Step {
    build::wait(seconds).into()
}

/// The comparison of a table or an index. Unless it has items, the oracle has to fill them in.
pub fn items(table: &str, index: Option<&str>, are: Vec<Value>) -> Step {
    let mut step = ItemsStep::default();
    (step.items, step.index, step.are) = (table.into(), index.map(Into::into), Some(are));
    Action::Items(step).into()
}

pub fn export(arn: &str, are: Option<Value>) -> Step {
    let mut step = ExportStep::default();
    (step.export, step.are) = (arn.to_owned(), are);
    Action::Export(step).into()
}

/// The Scan of an `items` step.
pub fn scan(step: &ItemsStep) -> Step {
    let mut input = json!({ "TableName": step.items });
    match &step.index {
        Some(index) => input.set("IndexName", index.as_str()),
        None => input.set("ConsistentRead", true),
    }
    pages("Scan", input)
}

impl Step {
    pub fn with(mut self, change: impl FnOnce(&mut Self)) -> Self {
        change(&mut self);
        self
    }

    /// Does nothing unless it is a call.
    pub fn change_call(&mut self, change: impl FnOnce(&mut Call)) {
        if let Action::Call(call) = &mut self.action {
            change(call);
        }
    }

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

    pub fn binding(mut self, name: &str, pointer: &str) -> Self {
        self.change_bindings(|it| *it = [(name.to_owned(), pointer.to_owned())].into());
        self
    }

    /// Replaces every text that may have variables, as [`map_strings`] does.
    pub fn map_strings(&mut self, map: &dyn Fn(&str) -> Value) {
        let mut all = self.action.templates_mut();
        all.texts.iter_mut().for_each(|it| **it = as_text(&map(it)));
        (all.values.iter_mut()).for_each(|it| **it = map_strings(it, map));
    }

    /// All its JSON.
    pub fn parts_mut(&mut self) -> impl Iterator<Item = &mut Value> {
        self.action.templates_mut().values.into_iter()
    }

    pub fn calls(&self, operation: &str) -> bool {
        self.operation() == Some(operation)
    }

    pub fn calls_any(&self, operations: &[&str]) -> bool {
        operations.iter().any(|it| self.calls(it))
    }

    pub fn is_wait(&self) -> bool {
        matches!(self.action, Action::Wait(_))
    }

    pub fn is_let(&self) -> bool {
        matches!(self.action, Action::Let(_))
    }

    pub fn is_put(&self) -> bool {
        matches!(self.action, Action::Put(_))
    }

    pub fn is_items(&self) -> bool {
        matches!(self.action, Action::Items(_))
    }

    pub fn is_export(&self) -> bool {
        matches!(self.action, Action::Export(_))
    }

    pub fn is_restart(&self) -> bool {
        matches!(self.action, Action::Restart(_))
    }

    pub fn is_under_load(&self) -> bool {
        matches!(&self.action, Action::Restart(it) if it.input.load.is_some())
    }

    pub fn reads_items(&self) -> bool {
        self.access() == Some(Access::ItemRead) || self.is_items()
    }

    pub fn is_read(&self) -> bool {
        use Action::{Export, Items, Object, Objects, Table};
        matches!(
            self.action,
            Items(_) | Table(_) | Export(_) | Object(_) | Objects(_)
        ) || self.access().is_some_and(Access::is_read)
    }

    /// Whether it is a restart, or a call that is no read.
    pub fn is_change(&self) -> bool {
        self.is_restart() || (self.call().is_some() && !self.is_read())
    }

    /// Whether it waits for work that an earlier call has started. A correct service may need that where the model does not.
    pub fn awaits_work(&self) -> bool {
        let polls_job = self.polls() && self.access() == Some(Access::Description);
        polls_job || matches!(self.action, Action::Table(_) | Action::Export(_))
    }

    /// The table and the index of an `items` step.
    pub fn scanned(&self) -> Option<(&str, Option<&str>)> {
        match &self.action {
            Action::Items(it) => Some((&it.items, it.index.as_deref())),
            _ => None,
        }
    }

    pub fn index(&self) -> Option<&str> {
        self.scanned()?.1
    }

    pub fn length_s(&self) -> f64 {
        match &self.action {
            Action::Wait(it) => it.length_s(crate::margins::LAG_S),
            _ => 0.0,
        }
    }
}

/// The variables in a value, apart from those that need no binding.
pub fn variables(value: &impl Strings) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    value.each_string(&mut |text| {
        if text.contains('$') {
            names.extend(pieces(text).into_iter().filter_map(|piece| match piece {
                Piece::Name(name) if name != "case" && !name.contains(':') => Some(name.to_owned()),
                _ => None,
            }));
        }
    });
    names
}

/// Splits a text after the name of the table with which it begins.
pub fn split_name(text: &str) -> (&str, &str) {
    let end = text.find(|it: char| !it.is_ascii_alphanumeric() && !"_.-".contains(it));
    text.split_at(end.unwrap_or(text.len()))
}

/// The names in a value that may be those of tables.
pub fn tables(value: &impl Strings) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    value.each_string(&mut |text| {
        if text.contains('$') {
            names.extend(
                text.split(OWN)
                    .skip(1)
                    .map(|it| format!("{OWN}{}", split_name(it).0)),
            );
        }
    });
    names
}
