//! The field `found`, in which `explore` notes what a saved case stands for.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Case;
use super::schema::add_field;
use crate::finding::Tier;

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
}

impl Found {
    /// Of a case that is not shrunk yet.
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
        }
    }
}

impl Case {
    pub fn found(&self) -> Option<Found> {
        self.found.clone()
    }
}

pub(super) fn add_to_schema(schema: &mut schemars::Schema) {
    let settings =
        schemars::generate::SchemaSettings::default().with(|it| it.inline_subschemas = true);
    let field = settings.into_generator().subschema_for::<Found>();
    add_field(schema, FOUND, field.to_value());
}
