//! The top-level fields of a case file, and the one place at which they become a [`Case`] and its program.

use std::collections::BTreeMap;

use lookback_client::Need;
use lookback_findings::json::Json;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::dimension::{DIMENSION, Dimension};
use super::found::{FOUND, Found};
use super::walk::{Problem, deserialize_at, steps_at};
use super::{Case, DETOURS, TableSpec, fixed};
use crate::program::{Action, Program, ProgramKind};

/// A test of one behaviour: a title, the clauses that it checks, and the steps.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(title = "A Lookback case")]
pub(super) struct CaseFields {
    /// The schema, for editors.
    #[serde(rename = "$schema")]
    _schema: Option<String>,
    /// One sentence that states the expected behaviour.
    title: String,
    /// Ids of the clauses that this case checks. A failure is reported under the first. Your own cases need none.
    ///
    /// In the catalogue, a failure is weak if that clause has weak evidence, unless the case cites a record of class
    /// `W`, which AWS has verified. So cite a clause from a single source first if the case relies on it. A relation
    /// whose clause has weak evidence is checked only if that clause is the first, and cases with generated data check
    /// no relations.
    #[serde(default)]
    clauses: Vec<String>,
    /// Ids of the recorded observations of DynamoDB that support the expected responses.
    #[serde(default)]
    records: Vec<String>,
    /// The optional capabilities that the service under test must have.
    #[serde(default)]
    needs: Vec<Need>,
    /// Tables that are created before the first step.
    #[serde(default)]
    tables: BTreeMap<String, TableSpec>,
    /// Empty buckets that are created before the first step.
    #[serde(default)]
    buckets: Vec<String>,
    /// What is done and expected, in order. A mismatch ends the case only if later steps depend on it.
    #[schemars(length(min = 1))]
    steps: Vec<Action>,
    /// The reason why the right response is unknown. The responses are recorded, and no target fails.
    unspecified: Option<String>,
    /// Background for the reader.
    why: Option<String>,
    /// `false`: the case is too slow for the quick profile.
    #[schemars(skip)]
    quick: Option<bool>,
    /// The cases that show nothing more once this one has found every item right.
    #[serde(default)]
    #[schemars(skip)]
    replaces: Vec<String>,
    /// What the case varies on its path, if it says so. With `null` it says that it varies nothing.
    #[serde(default, deserialize_with = "super::step::present")]
    #[schemars(skip)]
    dimension: Option<Option<Dimension>>,
    /// What `explore` has noted when it saved the case.
    #[schemars(skip)]
    found: Option<Found>,
}

/// Builds the case from a file whose `story`, `expressions`, `datasets` and `$history` are already expanded. Only the
/// types are checked here; [`super::check`] does the rest.
pub(super) fn case_of(id: String, source: Value) -> Result<Case, Problem> {
    let fields = read_fields(&source)?;
    let kind = ProgramKind::of_id(&id);
    let mut program = Program {
        id,
        kind,
        clauses: fields.clauses,
        needs: fields.needs,
        tables: fields.tables,
        buckets: fields.buckets,
        steps: fields.steps,
        unspecified: fields.unspecified,
        takes_detours: kind.is_fixed() || source.at(DETOURS) == true,
        ..Program::default()
    };
    program.overlap_as_in(&source);
    if let Some(found) = &fields.found {
        program.circumstances = found.circumstances(&program.id)?;
    }
    Ok(Case {
        program: program.into(),
        file: Some(source.into()),
        title: fields.title,
        why: fields.why,
        records: fields.records,
        found: fields.found,
        is_slow: fields.quick == Some(false),
        replaces: fields.replaces,
        dimension: fields.dimension,
    })
}

fn read_fields(value: &Value) -> Result<CaseFields, Problem> {
    let Value::Object(fields) = value else {
        let help = "start from the example in docs/cases.md";
        return Err(Problem::new("", "a case is an object", help));
    };
    if let Some(dimension) = fields.get(DIMENSION) {
        deserialize_at::<Option<Dimension>>(&format!("/{DIMENSION}"), dimension)?;
    }
    if let Some(found) = fields.get(FOUND) {
        deserialize_at::<Found>(&format!("/{FOUND}"), found)?;
    }
    fixed::check_fields(fields)?;
    let Some(steps) = fields.get("steps") else {
        let help = "say what is done and expected";
        return Err(Problem::new("", "this case has no `steps`", help));
    };
    let Value::Array(steps) = steps else {
        let help = "write the steps in order";
        return Err(Problem::new("/steps", "`steps` is a list", help));
    };
    // Steps are read one by one, so that an error can point into them. `fixed::FIELDS` are left out, because `case_of`
    // reads them straight into the program.
    let mut without_steps = json!({ "steps": [] });
    for (name, value) in fields {
        if name != "steps" && !fixed::FIELDS.contains(&name.as_str()) {
            without_steps.set(name, value.clone());
        }
    }
    let mut case: CaseFields = deserialize_at("", without_steps)?;
    case.steps = steps_at("/steps", steps)?;
    Ok(case)
}
