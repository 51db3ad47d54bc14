//! Expands a case file with a `programs` field into one case per topic of situations (corpus/situations.md). The steps
//! of each are a recovery program from a fixed seed.
//!
//! The situations of a topic need the same features, such as client tokens or a second region, and their case is
//! unsupported if the service lacks one. The copy of the state during a situation is read in every way, and the other
//! copies with one Scan. The paths `point-in-time` and `system-backup` wait about a minute at most, so they also run on
//! a real clock, except for the topics `expiry` and `edges`.

use lookback_traffic::recovery::Program;
use lookback_traffic::recovery::situation::{Path, Situation};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::datasets::QUICK;
use super::walk::{Problem, deserialize_at, reject_generated_fields};

pub(super) const FIELD: &str = "programs";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Programs {
    path: Path,
    seed: u64,
    /// The topics that the quick profile includes.
    #[serde(default)]
    quick: Vec<String>,
}

/// The wanted cases of a file, each with the suffix of its id. `file` has the other fields.
pub(super) fn expand(
    programs: Value,
    file: &Map<String, Value>,
    is_wanted: &dyn Fn(&str) -> bool,
) -> Result<Vec<(String, Value)>, Problem> {
    let Programs { path, seed, quick } = deserialize_at("/programs", programs)?;
    let topics = Vec::from_iter(Situation::TOPICS.iter().map(|(topic, _)| *topic));
    if let Some(unknown) = quick.iter().find(|it| !topics.contains(&it.as_str())) {
        let help = format!("the topics are {}", topics.join(", "));
        let message = format!("there is no topic {unknown}");
        return Err(Problem::new("/programs/quick", message, help));
    }
    let generated_fields = ["steps", "tables", "buckets", "needs", "datasets", "why"];
    reject_generated_fields(FIELD, &generated_fields, file)?;
    let case = |(topic, situations): &(&str, &[Situation])| {
        let script = Program::crossing(path, situations, seed).catalogue_script();
        let ends = script.origins().iter().enumerate();
        let ends = ends.filter_map(|(step, it)| Some(format!("{} up to step {step}", it.pair?.name())));
        let why = format!("Situations: {}", Vec::from_iter(ends).join(", "));
        let mut case: Map<String, Value> = serde_json::from_str(&script.case_file("", "", &why)).unwrap_or_default();
        case.remove("clauses");
        case.extend(file.clone());
        // A program varies its situations, whatever its data is.
        case.insert(super::dimension::DIMENSION.to_owned(), Value::Null);
        if let Some(Value::String(title)) = case.get_mut("title") {
            *title = format!("{title}: {topic}");
        }
        if !quick.iter().any(|it| it == topic) {
            case.insert(QUICK.to_owned(), json!(false));
        }
        (format!("-{topic}"), case.into())
    };
    let wanted = Situation::TOPICS.iter().filter(|(topic, _)| is_wanted(&format!("-{topic}")));
    Ok(wanted.map(case).collect())
}

/// Adds the `programs` field to the JSON Schema of a case, as the alternative to `steps`.
pub(super) fn add_to_schema(schema: &mut schemars::Schema) {
    let topics = Vec::from_iter(Situation::TOPICS.iter().map(|(topic, _)| topic));
    let field = json!({
        "description": "Generated steps. The file stands for one case for each topic of situations, with the topic at the end of its id.",
        "type": "object",
        "required": ["path", "seed"],
        "additionalProperties": false,
        "properties": {
            "path": { "enum": Path::ALL },
            "seed": { "type": "integer", "minimum": 0 },
            "quick": { "type": "array", "items": { "enum": topics }, "description": "The topics of the quick profile." },
        },
    });
    super::schema::add_alternative_to_steps(schema, FIELD, field);
}
