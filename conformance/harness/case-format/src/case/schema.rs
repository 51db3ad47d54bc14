//! The JSON Schema of a case file.

use lookback_findings::json::Json;
use serde_json::{Value, json};

use super::fields::CaseFields;
use super::load;

/// The schema as text, as it is checked in at `corpus/case.schema.json`.
pub fn text() -> String {
    let mut schema = schemars::schema_for!(CaseFields);
    super::datasets::add_to_schema(&mut schema);
    super::dimension::add_to_schema(&mut schema);
    super::fault::add_to_schema(&mut schema);
    super::found::add_to_schema(&mut schema);
    if let Some(Value::Array(required)) = schema.get_mut("required") {
        required.retain(|it| it != "steps");
    }
    schema.insert("oneOf".to_owned(), json!([{ "required": ["steps"] }]));
    super::fixed::add_to_schema(&mut schema);
    super::expressions::add_to_schema(&mut schema);
    // Adds the `version` field of the file format.
    lookback_files::describe(schema.ensure_object(), load::VERSION);
    serde_json::to_string_pretty(&schema).unwrap_or_default() + "\n"
}

pub(super) fn add_field(schema: &mut schemars::Schema, name: &str, field: Value) {
    if let Some(properties) = schema.get_mut("properties") {
        properties.set(name, field);
    }
}

/// Adds a field that a file may have instead of `steps`.
pub(super) fn add_alternative_to_steps(schema: &mut schemars::Schema, name: &str, field: Value) {
    add_field(schema, name, field);
    if let Some(Value::Array(alternatives)) = schema.get_mut("oneOf") {
        alternatives.push(json!({ "required": [name] }));
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_checked_in_schema_is_current() {
        let file = include_str!("../../../../../corpus/case.schema.json");
        assert!(
            file == super::text(),
            "run `cargo run -- schema > corpus/case.schema.json`: the case format has changed"
        );
    }
}
