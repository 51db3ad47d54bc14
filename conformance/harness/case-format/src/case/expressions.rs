//! Expands a case file with an `expressions` field into generated cases: one for each place in the API that accepts
//! that kind of expression. The steps come from the grammars in [`lookback_traffic::expressions`].

use lookback_traffic::expressions;
use serde_json::{Map, Value, json};

use super::walk::{Problem, reject_generated_fields};

pub(super) const FIELD: &str = "expressions";

/// The cases of a file, each with the suffix of its id. `file` has the other fields.
pub(super) fn expand(kind: &Value, file: &Map<String, Value>) -> Result<Vec<(String, Value)>, Problem> {
    reject_generated_fields(FIELD, &["steps", "tables", "datasets"], file)?;
    let places = kind.as_str().and_then(expressions::places).ok_or_else(|| {
        let help = format!("the kinds are {}", expressions::kinds().join(", "));
        let message = format!("there are no expressions of the kind {kind}");
        Problem::new("/expressions", message, help)
    })?;
    let case = |(place, generated): expressions::Place| {
        let mut case = file.clone();
        if let Value::Object(fields) = generated {
            case.extend(fields);
        }
        if let Some(Value::String(title)) = case.get_mut("title") {
            *title = format!("{title}: {}", place.replace('-', " "));
        }
        (format!("-{place}"), case.into())
    };
    Ok(places.into_iter().map(case).collect())
}

/// Adds the `expressions` field to the JSON Schema of a case, as a further alternative to `steps`.
pub(super) fn add_to_schema(schema: &mut schemars::Schema) {
    let field = json!({
        "description": "Generated steps that send each production of a grammar, and each pair of nested or neighbouring ones; or with `faults`, invalid expressions. The file stands for one case for each place that takes this kind of expression.",
        "enum": expressions::kinds(),
    });
    super::schema::add_alternative_to_steps(schema, FIELD, field);
}
