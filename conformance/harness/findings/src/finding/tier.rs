//! The *tier* of a finding is its severity: it concerns data (the worst), behaviour, or only wording.

use std::str::FromStr;

use lookback_client::{Access, Operation};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Finding, Got, Kind, Place, ReadBy, StepKind, Wanted};

/// The fields of the responses to reads that hold or count the items.
pub const ITEM_FIELDS: [&str; 4] = ["Item", "Items", "Responses", "Count"];
/// The fields that hold the items in the JSON document that an `export` step builds from the exported files.
pub const EXPORT_FIELDS: [&str; 3] = ["Items", "items", "records"];

/// What an expectation compares, the most important first.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    JsonSchema,
    strum::IntoStaticStr,
)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
#[strum(serialize_all = "kebab-case")]
pub enum Tier {
    /// Items and their survival.
    Data,
    /// Accepted or rejected, error type, statuses, settings.
    Behaviour,
    /// Message text and unknown fields.
    #[default]
    Wording,
}

impl Tier {
    pub const ALL: [Self; 3] = [Self::Data, Self::Behaviour, Self::Wording];

    /// The tier's name in reports and on the command line.
    pub fn word(self) -> &'static str {
        self.into()
    }
}

impl FromStr for Tier {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.replace("behavior", "behaviour");
        let tier = Self::ALL.into_iter().find(|tier| tier.word() == text);
        tier.ok_or_else(|| "give one of data, behaviour, wording".to_owned())
    }
}

impl Finding {
    /// `None` for a check that could not be made.
    pub fn tier(&self) -> Option<Tier> {
        let pointer = self.pointer().unwrap_or_default();
        let is_message = self.place == Place::Message || pointer.to_lowercase().ends_with("message");
        // The fields of UnprocessedItems and UnprocessedKeys are table names.
        let is_unknown_field = self.wanted == Wanted::NoSuchMember && !pointer.contains("/Unprocessed");
        match self.kind {
            Kind::NotReturned => Some(Tier::Data),
            Kind::NotCompared | Kind::EarlyEnd(_) => None,
            _ if self.harm().is_some_and(super::Harm::is_about_items) => Some(Tier::Data),
            _ if self.is_about_items() => Some(Tier::Data),
            _ if is_message || is_unknown_field => Some(Tier::Wording),
            _ => Some(Tier::Behaviour),
        }
    }

    /// Whether an export lacks a manifest, without which no consumer finds its items.
    pub fn lacks_manifest(&self) -> bool {
        let is_of_export =
            self.step.kind == StepKind::Export || self.assertion.as_ref().is_some_and(|it| it.is_of_files);
        let is_of_manifest = matches!(self.pointer(), Some("/files" | "/summary"));
        is_of_export && is_of_manifest && [Got::Nothing, Got::of(Some(&Value::Null))].contains(&self.got)
    }

    fn is_about_items(&self) -> bool {
        let pointer = match (&self.place, &self.step.kind) {
            // A Query or a parallel Scan is sent only after a plain Scan has returned the items, so its rejection loses
            // no data.
            (Place::Read(read), _) => {
                let is_second_look = matches!(read.by, ReadBy::Query | ReadBy::ParallelScan);
                return !(is_second_look && matches!(self.wanted, Wanted::Success(_)));
            }
            (_, StepKind::Items { .. }) => return true,
            (Place::Member(pointer), _) => pointer,
            _ => return false,
        };
        let top_level_field = pointer.split('/').nth(1).unwrap_or_default();
        match &self.step.kind {
            StepKind::Export => {
                let is_time = pointer.ends_with("/at_s") || pointer.ends_with("/at_us");
                pointer.is_empty() || (EXPORT_FIELDS.contains(&top_level_field) && !is_time)
            }
            StepKind::Pages(operation) => reads_items(*operation) || is_statement(*operation),
            StepKind::Call(operation) if is_statement(*operation) => {
                top_level_field == "Items" || pointer.split('/').nth(3) == Some("Item")
            }
            StepKind::Call(operation) if reads_items(*operation) => match &self.wanted {
                Wanted::Pattern(it) | Wanted::Operator(_, it) if pointer.is_empty() => {
                    json_mentions_any(&it.json, &ITEM_FIELDS)
                }
                _ => ITEM_FIELDS.contains(&top_level_field),
            },
            _ => false,
        }
    }
}

fn is_statement(operation: Operation) -> bool {
    operation.access() == Access::Statement
}

pub fn reads_items(operation: Operation) -> bool {
    operation.access() == Access::ItemRead
}

/// Whether a JSON text has one of these fields as a name or at the start of a pointer.
pub fn json_mentions_any(json: &str, fields: &[&str]) -> bool {
    json.split('"').any(|text| {
        let top_level_field = text.trim_start_matches('/').split('/').next();
        top_level_field.is_some_and(|name| fields.contains(&name))
    })
}
