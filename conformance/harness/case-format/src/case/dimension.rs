//! The fields `dimension` and `replaces`, which only the built-in *data cases* have. A data case (`data-*`) writes
//! items, and checks them after a *recovery path*: a backup, a restore, an export or an import.
//!
//! A *dimension* is the aspect that a case stresses, such as unusual keys or many items. If the case could not be
//! judged, a report says so, as in "not judged: edge-case keys". A case *replaces* the cases that a short run may skip
//! once this case has found every item right.

use std::collections::BTreeMap;

use lookback_client::Operation::UpdateContinuousBackups;
use lookback_findings::finding::RecoveryPath;
use lookback_findings::json::Json;
use lookback_traffic::dataset::{Dataset, Kind};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::Case;
use super::schema::add_field;
use crate::corpus::Corpus;
use crate::program::{Action, Program, flattened};

/// The JSON field with the ids of the replaced cases.
pub(super) const REPLACES: &str = "replaces";
/// The JSON field with the [`Dimension`] of a case.
pub(super) const DIMENSION: &str = "dimension";
/// This many items exceed any page, batch or buffer.
const MANY_ITEMS_MIN: u64 = 10_000;

/// A respect in which a path can be wrong. The simplest comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub enum Dimension {
    Writes,
    Keys,
    Restored,
    Imported,
    Hurried,
    Overlap,
    Races,
    Changes,
    Removals,
    Refusals,
    Duplicates,
    TimeToLive,
    TimeToLiveOff,
    Age,
    Values,
    LargeText,
    Volume,
}

impl Dimension {
    /// What follows "not judged:" in a report.
    pub fn words(self) -> &'static str {
        match self {
            Self::Writes => "ways to write",
            Self::Keys => "edge-case keys",
            Self::Restored => "restored tables",
            Self::Imported => "imported tables",
            Self::Hurried => "calls without a pause",
            Self::Overlap => "a second client",
            Self::Races => "races",
            Self::Changes => "UpdateTable",
            Self::Removals => "removals",
            Self::Refusals => "refused requests",
            Self::Duplicates => "duplicate keys",
            Self::TimeToLive => "time to live",
            Self::TimeToLiveOff => "turning time to live off",
            Self::Age => "35 days",
            Self::Values => "edge-case values",
            Self::LargeText => "large text",
            Self::Volume => "10,000 items",
        }
    }

    /// Whether the fixed scenarios (cases with literal steps) of this dimension come after the basic ones of their
    /// path.
    pub fn is_further(self) -> bool {
        !matches!(self, Self::Writes | Self::Age)
    }

    /// The dimension of a case on one recovery path: the declared one, or else one derived from its generated data.
    pub fn of(case: &Case, path: RecoveryPath) -> Option<Self> {
        let is_declared = case.dimension.is_some();
        if is_declared || !case.kind().is_data_case() || !case.has_generated_data() {
            return case.dimension();
        }
        if !case.datasets().iter().any(has_many_items) {
            return Some(Self::Values);
        }
        // Items that were written before point-in-time recovery was enabled do not test a long change log.
        let uses_log = !matches!(path, RecoveryPath::Backup | RecoveryPath::Import);
        (!uses_log || logs_its_writes(case)).then_some(Self::Volume)
    }
}

fn has_many_items(dataset: &Dataset) -> bool {
    let count = json!(dataset).at("count").as_u64();
    dataset.kind() == Kind::Many && count.is_none_or(|it| it >= MANY_ITEMS_MIN)
}

/// Whether point-in-time recovery is enabled before the first generated write.
fn logs_its_writes(program: &Program) -> bool {
    let steps = flattened(&program.steps).into_iter();
    let mut early = steps.take_while(|it| !matches!(it, Action::Round(_)));
    early.any(|it| it.operation() == Some(UpdateContinuousBackups))
}

impl Case {
    /// The dimension that the case declares. A fixed scenario about one option, such as a filter, declares none.
    pub fn dimension(&self) -> Option<Dimension> {
        self.dimension.flatten().filter(|_| self.kind().is_data_case())
    }

    /// The ids of the cases that may be skipped once this case, and every other case that replaces them, has found
    /// every item right.
    pub fn replaces(&self) -> impl Iterator<Item = &str> {
        let ids = self.replaces.iter().map(String::as_str);
        ids.filter(|_| self.kind().is_data_case())
    }

    /// Whether the case tests several recovery paths on one table. It then counts for each of those paths.
    pub fn has_shared_table(&self) -> bool {
        self.kind().is_data_case() && self.id.contains("/shared-table")
    }
}

impl Corpus {
    /// Case id -> the ids of the cases that together replace it.
    pub fn replacements(&self) -> BTreeMap<String, Vec<String>> {
        let mut all = BTreeMap::<_, Vec<_>>::new();
        for case in &self.cases {
            for id in case.replaces() {
                all.entry(id.to_owned()).or_default().push(case.id.clone());
            }
        }
        for case in &self.unloaded {
            for id in &case.replaces {
                all.entry(id.clone()).or_default().push(case.id.clone());
            }
        }
        all
    }
}

/// Adds the fields `dimension` and `replaces` to the JSON Schema of a case.
pub(super) fn add_to_schema(schema: &mut schemars::Schema) {
    let field = json!({
        "description": "Only in the catalogue: the cases that smoke leaves out once this one has found every item right.",
        "type": "array",
        "items": { "type": "string" },
    });
    add_field(schema, REPLACES, field);
    let names = schemars::schema_for!(Dimension).get("enum").cloned();
    let description = "Only in the catalogue: what the table of paths names as not judged if the case shows nothing.";
    let field = json!({ "description": description, "enum": names });
    add_field(schema, DIMENSION, field);
}
