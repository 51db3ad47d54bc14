//! Expands a case file with a `story` field: its tables and steps are generated (docs/cases.md).

use std::collections::BTreeMap;

use lookback_formats::Format;
use lookback_protocol::export::ExportRecord;
use lookback_protocol::wire::AnswerItem;
use lookback_traffic::machine::{DETOURS, TOGETHER};
use lookback_traffic::story::{self, MEANWHILE};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::walk::{Problem, deserialize_at, reject_generated_fields};

pub(super) const FIELD: &str = "story";

/// The case of a file. `file` has the other fields.
pub(super) fn expand(name: &Value, file: &Map<String, Value>) -> Result<Value, Problem> {
    let generated_fields = [
        "steps", "tables", "buckets", "needs", "datasets", "programs",
    ];
    reject_generated_fields(FIELD, &generated_fields, file)?;
    let fields = name
        .as_str()
        .and_then(|it| story::case_members(it, ion_line));
    let mut case = fields.ok_or_else(|| {
        let help = format!(
            "the stories are {}",
            Vec::from_iter(story::names()).join(", ")
        );
        Problem::new("/story", format!("there is no story {name}"), help)
    })?;
    case.extend(file.clone());
    Ok(case.into())
}

/// The fields of a case that stories and random programs use.
pub(super) const FIELDS: [&str; 3] = [MEANWHILE, TOGETHER, DETOURS];

pub(super) fn check_fields(case: &Map<String, Value>) -> Result<(), Problem> {
    for (name, value) in FIELDS.iter().filter_map(|it| case.get_key_value(*it)) {
        match name.as_str() {
            DETOURS => drop(deserialize_at::<bool>(&format!("/{name}"), value)?),
            _ => drop(deserialize_at::<BTreeMap<usize, usize>>(
                &format!("/{name}"),
                value,
            )?),
        }
    }
    Ok(())
}

impl super::Case {
    /// Whether it is one of the catalogue's stories.
    #[doc(hidden)]
    pub fn is_story(&self) -> bool {
        self.id.starts_with("data-") && self.id.contains("/story")
    }

    /// Whether its writes and listings only prepare recoveries, so that it may get past a defect of them by other requests.
    pub(crate) fn takes_detours(&self) -> bool {
        self.is_story() || self.source.get(DETOURS) == Some(&Value::Bool(true))
    }
}

pub fn ion_line(item: &Value) -> String {
    let AnswerItem(item) = AnswerItem::deserialize(item).unwrap_or_default();
    let mut line = Vec::new();
    Format::Ion.write_record(&ExportRecord::Item(item), &mut line);
    String::from_utf8_lossy(line.trim_ascii_end()).into_owned()
}

/// Adds the `story` field to the JSON Schema of a case, as a further alternative to `steps`.
pub(super) fn add_to_schema(schema: &mut schemars::Schema) {
    let field = json!({
        "description": "Generated tables and steps, in which every key stands for how and when it was written, and what it holds.",
        "enum": Vec::from_iter(story::names()),
    });
    super::schema::add_alternative_to_steps(schema, FIELD, field);
    let counts = |how| {
        let description =
            format!("Position of a call, from 0 -> how many of the writes after it {how}.");
        json!({ "description": description, "type": "object", "additionalProperties": { "type": "integer", "minimum": 0 } })
    };
    let detours =
        "`true`: a write that the service does not offer is replaced by PutItem and DeleteItem.";
    let fields = [
        counts("another client sends while it waits for its response"),
        counts("are sent at the same time, each by another client"),
        json!({ "description": detours, "type": "boolean" }),
    ];
    if let Some(Value::Object(properties)) = schema.get_mut("properties") {
        properties.extend(FIELDS.map(str::to_owned).into_iter().zip(fields));
    }
}
