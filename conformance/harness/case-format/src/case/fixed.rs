//! Expands a case file that names a *fixed scenario* in its field `story`. A fixed scenario is a program that was
//! generated once, and is stored with literal steps and items in `corpus/stories/`.
//!
//! This module also defines the fields that such programs share with randomly generated ones.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use lookback_formats::Format;
use lookback_protocol::export::ExportRecord;
use lookback_protocol::wire::AnswerItem;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::schema::{add_alternative_to_steps, add_field};
use super::walk::{Problem, deserialize_at, reject_generated_fields};
use crate::corpus::Source;

pub(super) const FIELD: &str = "story";
/// `"are": [{"$itself": true}]` compares a table or an index with the Scan of that table.
pub const ITSELF: &str = "$itself";
/// A field of a case. `"meanwhile": {"4": 2}` means that another client sends steps 5 and 6 while step 4 waits for its
/// response.
pub const MEANWHILE: &str = "meanwhile";
/// A field of a case. `"together": {"4": 2}` means that steps 4, 5 and 6 are sent at the same time.
const TOGETHER: &str = "together";
/// A field of a case. If true, the writes only prepare the data for a backup, restore or export, so the runner may take
/// a *detour*: it replaces a write that the service does not offer with PutItem and DeleteItem.
pub const DETOURS: &str = "detours";

/// The text of each fixed scenario, by its name. A name means the same in every corpus, so these are the built-in ones.
static SCENARIOS: LazyLock<BTreeMap<String, String>> = LazyLock::new(|| {
    let files = Source::BuiltIn.files("stories").into_iter().flatten();
    let named = files.filter_map(|(path, text)| {
        let name = path.strip_prefix("stories/")?.strip_suffix(".json")?;
        Some((name.to_owned(), text))
    });
    named.collect()
});

/// The fields, such as `steps`, that the file of the named scenario contributes to its case.
fn fields_of(name: &Value) -> Result<Map<String, Value>, Problem> {
    let Some((name, text)) = name.as_str().and_then(|it| SCENARIOS.get_key_value(it)) else {
        return Err(Problem::new("/story", format!("there is no story {name}"), "name a file of corpus/stories"));
    };
    serde_json::from_str(text).map_err(|error| {
        let message = format!("corpus/stories/{name}.json: {error}");
        Problem::new("/story", message, "fix that file")
    })
}

/// The case of a file. `file` has the other fields.
pub(super) fn expand(name: &Value, file: &Map<String, Value>) -> Result<Value, Problem> {
    let generated_fields = ["steps", "tables", "buckets", "needs", "datasets"];
    reject_generated_fields(FIELD, &generated_fields, file)?;
    let mut case = fields_of(name)?;
    case.extend(file.clone());
    Ok(case.into())
}

/// The fields of a case that fixed scenarios and random programs use.
pub(super) const FIELDS: [&str; 3] = [MEANWHILE, TOGETHER, DETOURS];

pub(super) fn check_fields(case: &Map<String, Value>) -> Result<(), Problem> {
    for name in [MEANWHILE, TOGETHER] {
        if let Some(counts) = case.get(name) {
            deserialize_at::<BTreeMap<usize, usize>>(&format!("/{name}"), counts)?;
        }
    }
    if let Some(flag) = case.get(DETOURS) {
        deserialize_at::<bool>(&format!("/{DETOURS}"), flag)?;
    }
    Ok(())
}

/// An item in DynamoDB JSON, as a line of a file in the format Ion.
pub fn ion_line(item: &Value) -> String {
    let AnswerItem(item) = AnswerItem::deserialize(item).unwrap_or_default();
    let mut line = Vec::new();
    Format::Ion.write_record(&ExportRecord::Item(item), &mut line);
    String::from_utf8_lossy(line.trim_ascii_end()).into_owned()
}

/// Adds the `story` field to the JSON Schema of a case, as a further alternative to `steps`.
pub(super) fn add_to_schema(schema: &mut schemars::Schema) {
    let field = json!({
        "description": "Only in the catalogue: the name of the file in corpus/stories that has the tables and steps.",
        "type": "string",
    });
    add_alternative_to_steps(schema, FIELD, field);
    let counts = |how| {
        let description = format!("Position of a call, from 0 -> how many of the writes after it {how}.");
        json!({ "description": description, "type": "object", "additionalProperties": { "type": "integer", "minimum": 0 } })
    };
    let detours = json!({
        "description": "`true`: a write that the service does not offer is replaced by PutItem and DeleteItem, and such a call that changes no items is left out.",
        "type": "boolean",
    });
    let meanwhile = counts("another client sends while it waits for its response");
    let together = counts("are sent at the same time, each by another client");
    add_field(schema, MEANWHILE, meanwhile);
    add_field(schema, TOGETHER, together);
    add_field(schema, DETOURS, detours);
}
