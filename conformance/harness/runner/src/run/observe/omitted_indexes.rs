//! Removes secondary indexes from a case if the target is declared not to offer that kind of index (`--lacks`).
//!
//! This applies only to cases that check recovered items, and use indexes merely as a further way to read them. A case
//! that tests an index stays unchanged, and ends as unsupported at its first request that defines one.

use lookback_case_format::case::generated::history::is_history_id;
use lookback_case_format::program::{Action, Program, flattened};
use lookback_client::Operation::DeleteBackup;
use lookback_findings::json::Json;
use lookback_judge::judge::agreement::key_names;
use lookback_traffic::dataset::{Expected, Index, Scalar, Schema, Write};
use serde_json::{Value, json};

use crate::run::UnsupportedCapabilities;

/// How one kind of index is named in `--lacks` and in requests.
#[derive(PartialEq)]
struct IndexKind {
    feature: &'static str,
    /// The field of a table definition.
    field: &'static str,
    /// The field of a restore request.
    override_field: &'static str,
}

const GLOBAL: IndexKind = IndexKind {
    feature: "global-indexes",
    field: "GlobalSecondaryIndexes",
    override_field: "GlobalSecondaryIndexOverride",
};
const LOCAL: IndexKind = IndexKind {
    feature: "local-indexes",
    field: "LocalSecondaryIndexes",
    override_field: "LocalSecondaryIndexOverride",
};

/// The indexes that one case runs without.
#[derive(Default)]
pub struct OmittedIndexes {
    kinds: Vec<IndexKind>,
    names: Vec<Value>,
}

impl OmittedIndexes {
    /// The indexes to leave out of a case, given the capabilities that the target does not offer.
    pub fn of(program: &Program, unsupported: &UnsupportedCapabilities) -> Self {
        Self::without(program, |kind| {
            unsupported.is_declared(kind.feature) || unsupported.is_declared(&format!("CreateTable.{}", kind.field))
        })
    }

    /// The ways to run a case with fewer of the indexes in `definition`, the mildest first.
    pub fn to_try(program: &Program, definition: &Value) -> Vec<Self> {
        let choices: [&[IndexKind]; 3] = [&[LOCAL], &[GLOBAL], &[GLOBAL, LOCAL]];
        let choices = choices.into_iter().filter_map(|kinds| {
            let is_defined = |kind: &IndexKind| definition.get(kind.field).is_some();
            let omitted = Self::without(program, |it| kinds.contains(it) && is_defined(it));
            (omitted.kinds.len() == kinds.len()).then_some(omitted)
        });
        choices.collect()
    }

    fn without(program: &Program, is_lacking: impl Fn(&IndexKind) -> bool) -> Self {
        let mut omitted = Self::default();
        for kind in [GLOBAL, LOCAL] {
            if is_lacking(&kind) && can_run_without(program, &kind) {
                for definition in program.table_definitions() {
                    let names = definition.list(kind.field).iter().filter_map(|index| index.get("IndexName"));
                    omitted.names.extend(names.cloned());
                }
                omitted.kinds.push(kind);
            }
        }
        omitted
    }

    /// The kinds of these indexes, as `--lacks` names them.
    pub fn features(&self) -> Vec<&'static str> {
        self.kinds.iter().map(|it| it.feature).collect()
    }

    pub fn includes(&self, index: &Index) -> bool {
        self.kinds.contains(if index.is_local { &LOCAL } else { &GLOBAL })
    }

    pub fn includes_name(&self, name: &str) -> bool {
        self.names.iter().any(|it| it == name)
    }

    /// Whether a write is invalid only because it gives the key of an omitted index a type that no key can have.
    pub fn would_be_sole_cause_of_rejection(&self, schema: &Schema, write: &Write) -> bool {
        let is_violated = |index: &&Index| {
            let mut items = write.effects.iter().filter_map(|(_, item)| item.as_ref());
            items.any(|item| {
                let mut keys = index.range.into_iter().chain([index.hash]);
                keys.any(|name| item.contains_key(name) && Scalar::of(item, name).is_none())
            })
        };
        let mut violated = schema.indexes.iter().filter(is_violated).peekable();
        write.expected == Expected::Invalid && violated.peek().is_some() && violated.all(|index| self.includes(index))
    }

    /// Removes the indexes from the body of a request.
    pub fn remove_from(&self, body: &mut Value) {
        if let Some(definition) = body.get_mut("TableCreationParameters") {
            self.remove_from(definition);
        }
        for kind in &self.kinds {
            let Some(fields) = body.as_object_mut() else {
                return;
            };
            fields.remove(kind.override_field);
            if fields.remove(kind.field).is_some() {
                remove_unused_attributes(body);
            }
        }
    }
}

/// Whether a case can run without this kind of index: it is a `data-*` case or uses generated items, compares whole
/// tables or exports, and has no call that depends on such an index.
fn can_run_without(program: &Program, kind: &IndexKind) -> bool {
    let steps = flattened(&program.steps);
    let compares_table =
        |step: &&Action| matches!(step, Action::Items(it) if it.index.is_none()) || matches!(step, Action::Export(_));
    let depends_on_index = |step: &&Action| {
        // No index is the reason why a backup cannot be deleted.
        let Some((_, input)) = step.request().filter(|(it, _)| *it != DeleteBackup) else {
            return false;
        };
        let checked = json!([step.expectation(), Vec::from_iter(step.bound())]).to_string();
        input.get("IndexName").is_some()
            || input.list(kind.override_field).iter().next().is_some()
            // The index may be the reason why a request is invalid.
            || [kind.field, "AttributeDefinitions", "ValidationException"].iter().any(|it| checked.contains(it))
    };
    (program.kind.is_data_case() || is_history_id(&program.id) || program.has_generated_data())
        && steps.iter().any(compares_table)
        && !steps.iter().any(depends_on_index)
}

/// Removes the attribute definitions that no key uses, because DynamoDB rejects them.
fn remove_unused_attributes(definition: &mut Value) {
    let indexes = [GLOBAL, LOCAL].map(|it| definition.list(it.field)).concat();
    let used = Vec::from_iter(indexes.iter().chain([&*definition]).flat_map(key_names));
    if let Some(Value::Array(attributes)) = definition.get_mut("AttributeDefinitions") {
        attributes.retain(|it| used.iter().any(|name| it.is("AttributeName", name)));
    }
}
