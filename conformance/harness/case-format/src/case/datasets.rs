//! Expands a case file with a `datasets` field into one case per *dataset*: items and writes generated from a seed.
//!
//! For example, `"datasets": [{"kind": "text"}, {"kind": "numbers"}]` gives the cases `<id>-text` and `<id>-numbers`.

use std::collections::BTreeSet;

use lookback_findings::json::Json;
use lookback_traffic::dataset::{Activity, Dataset};
use serde_json::{Value, json};

use super::dimension::REPLACES;
use super::generated::{self, Indexes};
use super::schema::add_field;
use super::walk::{Problem, deserialize_at};

pub(super) const FIELD: &str = "datasets";
/// The JSON field that, if false, leaves a slow dataset out of runs with `--profile quick`. It is copied into the
/// source of the expanded case.
pub(super) const QUICK: &str = "quick";
/// The JSON field that is replaced by the key schema and the indexes of the dataset.
const DEFINITION: &str = "$definition";

/// The cases of a file, each with the suffix of its id. `file` has the other fields.
pub(super) fn expand(listed: &Value, file: &Value) -> Result<Vec<(String, Value)>, Problem> {
    let Some(listed) = listed.as_array().filter(|list| !list.is_empty()) else {
        return Err(Problem::new(
            "/datasets",
            "`datasets` is a list of at least one dataset",
            r#"write [{"kind": "text", "seed": 1}]"#,
        ));
    };
    if !file.to_string().contains(DEFINITION) {
        let help = r#"write "tables": {"t": {"with": {"$definition": "all"}}}"#;
        let message = "no table has the keys of the dataset";
        return Err(Problem::new("/datasets", message, help));
    }
    let mut kinds = BTreeSet::new();
    let mut cases = Vec::new();
    for (position, spec) in listed.iter().enumerate() {
        let at = format!("/datasets/{position}");
        let mut spec = spec.clone();
        let [quick, replaced] = [QUICK, REPLACES].map(|it| spec.unset(it));
        let is_quick: bool = deserialize_at(&format!("{at}/{QUICK}"), quick.unwrap_or(json!(true)))?;
        let dataset = generated::dataset(&spec).map_err(|why| Problem::new(&at, why, generated::HELP))?;
        let kind = spec.text("kind").unwrap_or_default();
        if !kinds.insert(kind.to_owned()) {
            return Err(Problem::new(
                at,
                format!("the kind {kind} is listed twice"),
                "each dataset becomes a case that is named after its kind, so put the second one into another file",
            ));
        }
        let mut case = file.clone();
        substitute("", &mut case, &dataset)?;
        if let Some(Value::String(title)) = case.get_mut("title") {
            *title = format!("{title}: {}", dataset.kind().description());
        }
        if !is_quick {
            case.set(QUICK, false);
        }
        if let Some(ids) = replaced {
            case.set(REPLACES, ids);
        }
        cases.push((format!("-{kind}"), case));
    }
    Ok(cases)
}

/// Replaces the `${data...}` placeholders and `$definition` fields in `value`, which is at the JSON pointer `at`.
///
/// `${data}` is the dataset, `${data.loaded}` is its state after the first batch of writes, and `${data.other}` is the
/// same kind of data from another seed.
fn substitute(at: &str, value: &mut Value, dataset: &Dataset) -> Result<(), Problem> {
    match value {
        Value::String(name) => match name.as_str() {
            "${data}" => *value = json!(dataset),
            "${data.loaded}" => *value = json!(dataset.after(Activity::Write, BTreeSet::new())),
            "${data.other}" => *value = json!(dataset.with_next_seed()),
            _ => {}
        },
        Value::Array(values) => {
            for (position, value) in values.iter_mut().enumerate() {
                substitute(&format!("{at}/{position}"), value, dataset)?;
            }
        }
        Value::Object(fields) => {
            for (name, value) in fields.iter_mut() {
                substitute(&format!("{at}/{name}"), value, dataset)?;
            }
            if let Some(indexes) = fields.remove(DEFINITION) {
                let indexes: Indexes = deserialize_at(&format!("{at}/{DEFINITION}"), indexes)?;
                for (name, value) in dataset.schema().definition(|index| indexes.includes(index)) {
                    fields.entry(name).or_insert(value);
                }
            }
        }
        _ => {}
    }
    Ok(())
}

/// Adds the `datasets` field to the JSON Schema of a case.
pub(super) fn add_to_schema(schema: &mut schemars::Schema) {
    let field = json!({
        "description": "Generated data. The file stands for one case for each dataset, with the kind at the end of its id.",
        "type": "array",
        "minItems": 1,
        "items": {
            "type": "object",
            "required": ["kind"],
            "additionalProperties": false,
            "properties": {
                "kind": { "enum": ["numbers", "text", "bytes", "documents", "large", "many", "history", "mixed"] },
                "seed": { "type": "integer", "minimum": 0 },
                "layout": { "type": "integer", "minimum": 0, "description": "For the kind mixed: the seed of its keys and indexes." },
                "count": { "type": "integer", "minimum": 0, "description": "Drawn values, items or versions, according to the kind." },
                "quick": { "type": "boolean", "description": "false: the quick profile leaves it out, except at an endpoint with a movable clock." },
                "replaces": { "$ref": "#/properties/replaces" },
                "flat": { "type": "boolean", "description": "The first round leaves only what CSV can hold." },
            },
        },
    });
    add_field(schema, FIELD, field);
    let quick = json!({ "type": "boolean", "description": "false: the case is too slow for the quick profile." });
    add_field(schema, QUICK, quick);
}

#[cfg(test)]
mod tests {
    use crate::case::load::parse_all;

    fn file(datasets: &str, step: &str) -> String {
        format!(
            r#"{{"title": "t", "clauses": ["ITEM-001"], "tables": {{"t": {{"with": {{"$definition": "global"}}}}}},
                "datasets": {datasets},
                "steps": [{step}]}}"#
        )
    }

    const WRITE: &str = r#"{"call": "$write", "in": {"table": "${t}", "data": "${data}"}}"#;

    #[test]
    fn each_dataset_is_a_case_with_its_own_table() {
        let cases = parse_all("g/n", "n.json", &file(r#"[{"kind": "text"}, {"kind": "bytes"}]"#, WRITE)).unwrap();
        assert_eq!([&cases[0].id, &cases[1].id], ["g/n-text", "g/n-bytes"]);
        let table = cases[1].tables["t"].create_body("t");
        assert_eq!(table["KeySchema"][0]["AttributeName"], "user-id");
        assert!(table.get("LocalSecondaryIndexes").is_none());
    }

    #[test]
    fn the_errors_of_other_generators_name_their_line() {
        for (fields, message) in [
            (r#""story": "journal""#, "no story \"journal\""),
            (r#""story": 1"#, "no story 1"),
            (r#""story": "backup-short", "steps": []"#, "no `steps`"),
            (r#""expressions": "sql""#, "of the kind \"sql\""),
            (r#""expressions": "updates", "steps": []"#, "no `steps`"),
        ] {
            let text = format!("{{\"title\": \"t\", \"clauses\": [\"ITEM-001\"],\n{fields}}}");
            let error = parse_all("g/n", "n.json", &text).unwrap_err().to_string();
            assert!(error.starts_with("n.json:2:") && error.contains(message), "{error}");
        }
    }

    #[test]
    fn dataset_errors_name_their_line() {
        let text = r#"[{"kind": "text"}]"#;
        for (datasets, step, line, message) in [
            (text, r#"{"call": "$write", "bind": {"a": "/Data"}}"#, 3, "offers only"),
            ("[]", WRITE, 2, "at least one"),
            (r#"[{"kind": "txt"}]"#, WRITE, 2, "unknown variant `txt`"),
            (r#"[{"kind": "many", "count": 1000001}]"#, WRITE, 2, "limit of 1,000,000 items"),
            (r#"[{"kind": "text"}, {"kind": "text"}]"#, WRITE, 2, "twice"),
            (text, r#"{"call": "$write", "in": {"data": "${data}"}}"#, 3, "missing field `table`"),
            (text, r#"{"call": "$write", "in": {"table": "t", "data": "${data}"}, "observe": true}"#, 3, "takes only"),
            (text, r#"{"items": "${t}", "lack": [{"$data": "${data}"}]}"#, 3, "as a whole"),
            (text, r#"{"items": "${t}", "are": [{"$data": "${data}"}, {}]}"#, 3, "alone"),
            (text, r#"{"items": "${t}", "are": [{"$data": "text"}]}"#, 3, "not a dataset"),
            (text, r#"{"export": "a", "changes": [{"$data": "${data}"}]}"#, 3, "missing field `since`"),
            (text, r#"{"put": "a", "bucket": "b", "lines": [{"$data": "${data}", "format": "CSV"}]}"#, 3, "flat"),
        ] {
            let error = parse_all("g/n", "n.json", &file(datasets, step)).unwrap_err().to_string();
            assert!(error.starts_with(&format!("n.json:{line}:")) && error.contains(message), "{error}");
        }
    }
}
