//! Builders for the names, requests and assertions of a program's steps. The modules under `apply` use them to turn
//! operations into steps.
//!
//! Much is unknown until a program runs, such as the prefix of its names or the ARN of a backup. So its strings hold
//! templates, such as `${case}` or `${backup0}`, which the runner expands when it executes the step.

use lookback_case_format::case::{Expectation, ExportStep, ItemsStep, OneOrMany};
pub use lookback_case_format::program::build::{body, status};
use lookback_case_format::program::{Action, Call, build};
use serde_json::{Value, json};

use crate::Api;
use crate::contents::ExpectedRead;
use crate::operation::Number;

/// The bucket of exports and imports.
pub const BUCKET: &str = "${files}";
/// The service's time when a step runs.
pub const NOW: &str = "${now}";

/// A name with the prefix that the runner gives to everything that a case creates.
pub fn full_name(name: &str) -> String {
    format!("${{case}}-{name}")
}

/// The name of a bucket that does not exist.
pub fn missing_bucket() -> String {
    full_name("no-such-bucket")
}

/// The name under which a step sets a variable, such as `backup0`.
pub fn variable_name(kind: &str, number: usize) -> String {
    format!("{kind}{number}")
}

/// The text by which later steps refer to a variable, such as `${backup0}`.
pub fn variable(kind: &str, number: usize) -> String {
    format!("${{{kind}{number}}}")
}

/// The step that computes a [`variable`].
pub fn define(kind: &str, number: usize, value: Value) -> Action {
    build::define(variable_name(kind, number), value)
}

/// The expression for so many seconds after a time. Only [`define`] can evaluate it.
pub fn seconds_after(time: &str, seconds: i64) -> Value {
    json!({ "$add": [time, seconds] })
}

/// A JSON object without those of its fields that are null.
pub fn without_nulls(mut object: Value) -> Value {
    if let Value::Object(fields) = &mut object {
        fields.retain(|_, value| !value.is_null());
    }
    object
}

/// The fields of two JSON objects, without those that are null. Where both have a field, the second one counts.
pub fn merged(mut object: Value, more: Value) -> Value {
    if let (Value::Object(fields), Value::Object(more)) = (&mut object, more) {
        fields.extend(more);
    }
    without_nulls(object)
}

/// A call that has to succeed. The fields of `input` that are null are not sent.
pub fn call(operation: Api, input: Value) -> Call {
    Call::new(operation, without_nulls(input))
}

/// A call whose only field is the full name of a table.
pub fn call_on_table(operation: Api, table: &str) -> Call {
    call(operation, json!({ "TableName": table }))
}

/// A strongly consistent GetItem.
pub fn get_item(table: &str, key: &crate::Item) -> Call {
    let input = json!({ "TableName": table, "Key": key, "ConsistentRead": true });
    call(Api::GetItem, input)
}

/// Expects the error of this name.
pub fn error(name: &str) -> Expectation {
    build::error(OneOrMany::One(name.to_owned()))
}

/// Expects the error of a table that does not exist.
pub fn no_such_table() -> Expectation {
    error("ResourceNotFoundException")
}

/// Follows a Query or a Scan to its last page. If there is a `pattern`, the items of all pages together have to match
/// it.
pub fn pages_of_items(operation: Api, input: Value, pattern: Option<Value>) -> Action {
    build::pages(operation, input, build::PAGES_OF_ITEMS, pattern)
}

/// Scans a table or one of its indexes, and compares the items.
pub fn scan(table: &str, index: Option<&str>, expected: ExpectedRead) -> Action {
    let mut step = ItemsStep { items: table.to_owned(), index: index.map(str::to_owned), ..ItemsStep::default() };
    match expected {
        ExpectedRead::Exactly(items) => step.are = Some(items),
        ExpectedRead::Partly { contain, lack } => {
            step.contain = Some(contain);
            step.lack = Some(lack);
        }
    }
    Action::Items(step)
}

/// Reads the files of the export with this number, and checks that they are well formed. It does not compare their
/// items.
pub fn read_export_files(export: Number) -> ExportStep {
    ExportStep { export: variable("export", export), ..ExportStep::default() }
}
