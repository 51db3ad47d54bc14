//! The names and requests that the steps of the machine have in common.

use lookback_cases::case::{ExportStep, ItemsStep};
pub(super) use lookback_cases::program::build::{body, error, pages, status};
use lookback_cases::program::{Action, Call, build};
use serde_json::{Value, json};

use crate::history::Expected;

/// The bucket of exports and imports.
pub(super) const BUCKET: &str = "${files}";

pub(super) fn full_name(name: &str) -> String {
    format!("${{case}}-{name}")
}

pub(super) fn variable(kind: &str, number: usize) -> String {
    format!("${{{kind}{number}}}")
}

/// Merges two JSON objects, and drops the fields that are null.
pub(super) fn merged(mut object: Value, more: Value) -> Value {
    if let (Value::Object(fields), Value::Object(more)) = (&mut object, more) {
        fields.extend(more);
        fields.retain(|_, value| !value.is_null());
    }
    object
}

/// A call that has to succeed. The fields of `input` that are null are not sent.
pub(super) fn call(operation: &str, input: Value) -> Call {
    Call::new(operation, merged(json!({}), input))
}

/// Defines one [`variable`].
pub(super) fn define(kind: &str, number: usize, value: Value) -> Action {
    build::define(format!("{kind}{number}"), value)
}

pub(super) fn scan(table: &str, index: Option<&str>, expected: Expected) -> Action {
    let [are, contain, lack] = expected.into_lists();
    Action::Items(ItemsStep {
        items: table.to_owned(),
        index: index.map(str::to_owned),
        are,
        contain,
        lack,
        ..ItemsStep::default()
    })
}

/// Reads the files of an export, and checks only that they are sound.
pub(super) fn files_of(export: usize) -> ExportStep {
    ExportStep {
        export: variable("export", export),
        ..ExportStep::default()
    }
}
