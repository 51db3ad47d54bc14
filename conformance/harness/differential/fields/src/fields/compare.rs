//! Walks through a response of the service (`shown`) and the reference model's response (`model`) in parallel, down to
//! the fields that only one of them has, or whose values differ.
//!
//! The rules come from `corpus/api/fields.txt`. It has a *section* for each structure of a response, and in it a *row*
//! for each field. A field is *open* if its right value is not known, and is then skipped.

use std::collections::BTreeSet;

use lookback_case_format::knowledge::changes::selector;
use lookback_client::Operation;
use lookback_findings::finding::Finding;
use serde_json::{Map, Value, json};

use super::VariableSource;
use super::classes::{FieldClass, KnowledgeRow, Section};
use super::description::Described;
use super::position::{Part, Position};
use super::report::{How, Wrong};
use super::values::Memory;

/// The one list whose order counts: the columns of a CSV file.
const ORDERED_LIST: &str = "HeaderList";

/// The call whose response is compared.
#[derive(Clone, Copy)]
pub(super) struct DescribedCall<'c> {
    pub operation: Operation,
    /// What titles call it: the operation, or the name of a file.
    pub name: &'c str,
    pub input: &'c Value,
    pub step: usize,
    /// The service's time after the response.
    pub now_s: f64,
    /// The names of the fields that the model cannot know here.
    pub open: &'c [&'c str],
    /// The number of lines in the data files of an export, once they are read.
    pub line_count: Option<&'c Value>,
}

impl<'c> DescribedCall<'c> {
    pub fn new(operation: Operation, input: &'c Value, step: usize, now_s: f64) -> Self {
        Self { operation, name: operation.name(), input, step, now_s, open: &[], line_count: None }
    }

    /// Whether the comparison is with the files of an export, and not only with a response.
    pub fn is_of_files(&self) -> bool {
        self.name != self.operation.name() || self.line_count.is_some()
    }
}

/// The state of comparing one structure of a response, by the rules of its section.
pub(super) struct DescriptionWalk<'w> {
    pub memory: &'w mut Memory,
    pub call: DescribedCall<'w>,
    pub section: &'static Section,
    pub described: Described<'w>,
    pub position: Position,
    /// The variables used by the patterns that identify the list elements in `position`.
    pub variables: Vec<(String, VariableSource)>,
    pub found: &'w mut Vec<Finding>,
}

impl DescriptionWalk<'_> {
    /// Runs `work` with the position moved down into `part`.
    pub fn within<T>(&mut self, part: Part, work: impl FnOnce(&mut Self) -> T) -> T {
        self.position.parts.push(part);
        let result = work(self);
        self.position.parts.pop();
        result
    }

    /// The row of the current field, or of the nearest structure around it.
    pub fn row(&self) -> Option<&'static KnowledgeRow> {
        self.section.row(&self.position.path())
    }

    /// Compares the model's and the service's values at the current position.
    pub fn compare(&mut self, model: Option<&Value>, shown: Option<&Value>) {
        let [model, shown] = [model, shown].map(|value| value.filter(|it| !it.is_null()));
        if self.is_open() {
            return;
        }
        let is_ordered = self.position.name() == ORDERED_LIST;
        match (model, shown) {
            (None, None) => {}
            (Some(model), None) => self.compare_missing(model),
            (None, Some(shown)) => self.compare_extra(shown),
            (Some(Value::Object(model)), Some(Value::Object(shown))) => {
                self.compare_structures(model, shown);
            }
            (Some(Value::Array(model)), Some(Value::Array(shown))) if !is_ordered => {
                self.compare_lists(model, shown);
            }
            (Some(model), Some(shown)) => {
                if let Some(row) = self.row()
                    && let Some(wrong) = self.compare_values(row, model, shown)
                {
                    self.report(row, How::Wrong, wrong, Some(shown));
                }
            }
        }
    }

    fn compare_structures(&mut self, model: &Map<String, Value>, shown: &Map<String, Value>) {
        for name in BTreeSet::from_iter(model.keys().chain(shown.keys())) {
            let part = Part::Field(name.clone());
            self.within(part, |it| it.compare(model.get(name), shown.get(name)));
        }
    }

    /// Compares the elements that both lists have, and then which elements they have.
    fn compare_lists(&mut self, model: &[Value], shown: &[Value]) {
        let [wanted, got] = [model, shown].map(|it| Vec::from_iter(it.iter().map(selector)));
        for (element, selector) in model.iter().zip(&wanted) {
            if let Some(index) = got.iter().position(|it| it == selector) {
                let part = Part::Element(index, selector.clone());
                self.within(part, |it| it.compare(Some(element), shown.get(index)));
            }
        }
        let is_complete = wanted.len() == got.len() && wanted.iter().all(|it| got.contains(it));
        if let Some(row) = self.row().filter(|_| !is_complete) {
            let wrong = Wrong::new(json!(wanted).to_string(), json!({ "$unordered": wanted }));
            self.report(row, How::WrongElements, wrong, Some(&got.into()));
        }
    }

    /// Whether the current field is not compared at all.
    fn is_open(&self) -> bool {
        let is_unknown_to_model = self.call.open.contains(&self.position.name().as_str());
        let is_open = |row: &KnowledgeRow| row.class == FieldClass::Undocumented || self.is_too_early_for(row);
        is_unknown_to_model || self.row().is_some_and(is_open)
    }
}
