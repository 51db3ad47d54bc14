//! The field `found` of a case file. When `explore` (the random search) finds a failure, it saves the program as a
//! case, and notes here which failure the case reproduces and under which circumstances.

use std::sync::Arc;

use lookback_findings::finding::Tier;
use lookback_findings::json::Json;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::schema::add_field;
use super::walk::Problem;
use super::{Case, load};
use crate::program::Circumstances;

pub const FOUND: &str = "found";

/// What `explore` notes in a case that it saves.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Found {
    /// The causes that have shrunk to these calls. A replay reports the first.
    pub causes: Vec<String>,
    /// What reports call the first cause, if expectations have another text for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub heading: Option<String>,
    pub tier: Tier,
    /// `false`: a later run with this folder may replace the case by a shorter one.
    pub shrunk: bool,
    /// The CRC-32 of the pytest file beside the case. If that file has changed, it is never replaced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pytest_crc: Option<u32>,
    /// The CRC-32 of the rest of this case. If that has changed, the case is never replaced or removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub case_crc: Option<u32>,
    /// Identifies the failure that the case was saved for. Until it is shrunk, it may have others too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// How often a replay runs the case, if its failure depends on chance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub runs: Option<u16>,
    /// When the case begins on a movable clock, in seconds after midnight (UTC).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_of_day_s: Option<u32>,
    /// Other cases that run first on the same service, if the failure needs them. Their own results do not count.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub beside: Vec<Value>,
}

impl Found {
    /// The metadata of a case that has not been shrunk yet.
    pub fn new(cause: String, tier: Tier) -> Self {
        Self {
            causes: vec![cause],
            heading: None,
            tier,
            shrunk: false,
            pytest_crc: None,
            case_crc: None,
            failure: None,
            runs: None,
            time_of_day_s: None,
            beside: Vec::new(),
        }
    }

    /// Stores the time of day of the saved program, and the earlier and concurrent programs that its failure needs.
    pub fn keep(&mut self, circumstances: &Circumstances) {
        self.time_of_day_s = circumstances.time_of_day_s;
        self.beside.clear();
        for other in &circumstances.other_programs {
            let mut found = Self::new(String::new(), self.tier);
            found.causes.clear();
            found.time_of_day_s = other.circumstances.time_of_day_s;
            let mut file = other.file();
            file.set("title", "Other work that the failure needs");
            file.set(FOUND, json!(found));
            self.beside.push(file);
        }
    }

    /// The circumstances of the case with this id.
    pub(super) fn circumstances(&self, id: &str) -> Result<Circumstances, Problem> {
        let mut other_programs = Vec::new();
        for (position, file) in self.beside.iter().enumerate() {
            let other = load::of_file(&format!("{id} beside {position}"), file.clone());
            let other = other.map_err(|mut problem| {
                problem.pointer = format!("/{FOUND}/beside/{position}{}", problem.pointer);
                problem
            })?;
            other_programs.push(Arc::new(other.program().clone()));
        }
        Ok(Circumstances { time_of_day_s: self.time_of_day_s, other_programs, runs: self.runs })
    }
}

impl Case {
    pub fn found(&self) -> Option<Found> {
        self.found.clone()
    }
}

pub(super) fn add_to_schema(schema: &mut schemars::Schema) {
    let settings = schemars::generate::SchemaSettings::default().with(|it| it.inline_subschemas = true);
    let field = settings.into_generator().subschema_for::<Found>();
    add_field(schema, FOUND, field.to_value());
}
