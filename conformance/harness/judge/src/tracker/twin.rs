//! Builds the recipe for a *twin*: a new, ordinary table on which the runner replays the writes of another table.
//!
//! Suppose that a case restores a table, updates an item in the copy, and finds that item wrong. No source table ever
//! had the updated item. If a twin has it wrong too, UpdateItem is at fault, and not the restore. Twins also serve for
//! imports, and for reads other than a Scan. A twin can be made at any time, so the runner waits for wrong items.

use lookback_client::Request;
use lookback_findings::finding::RecoveryPath;
use lookback_findings::json::{Json, elements};
use serde_json::{Value, json};

use super::readings::Lack;
use super::source_scan::SourceScan;
use super::{CopySource, KnownItems, State, TableTracker};
use crate::judge::generated::item_json;

/// The size of one BatchWriteItem (ITEM-016), and of a *sample*: a twin with only the first items of an import.
pub const BATCH_ITEMS_MAX: usize = 25;

/// What follows the name of a table in JSON. A statement has the name in escaped quotes.
const QUOTES: [&str; 2] = ["\"", "\\\""];

/// The lists of indexes in a table's definition, and the fields of a restore that replace them.
const INDEX_LISTS: [(&str, &str); 2] = [
    ("GlobalSecondaryIndexes", "GlobalSecondaryIndexOverride"),
    ("LocalSecondaryIndexes", "LocalSecondaryIndexOverride"),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Twin {
    pub state: State,
    /// Whether it gets only the first items of an import.
    pub is_sample: bool,
    /// [`Table::revision`](super::Table) when it was asked for.
    revision: usize,
}

/// How to fill a twin.
#[derive(Debug, Default)]
pub struct TwinRecipe {
    /// The initial items, which are put before the history is replayed.
    pub items: Vec<Value>,
    pub history: Vec<TwinEvent>,
}

#[derive(Debug)]
pub enum TwinEvent {
    /// A write that already has the twin's table name.
    Write(Request),
    Expiry(Expiry),
}

/// The items that have vanished from a table with a time to live. A twin cannot wait for days, so it deletes its own.
#[derive(Debug)]
pub struct Expiry {
    attribute: String,
    /// Each key, with its item as it was last seen, unless it was written after that.
    vanished: Vec<(Value, Option<Value>)>,
}

impl Expiry {
    /// The keys to delete from a twin: the vanished ones whose expiry time in the twin is the same as in the original.
    pub fn keys_in<'e>(&'e self, twin: &SourceScan) -> Vec<&'e Value> {
        let vanished = self.vanished.iter().filter(|(key, last_seen)| {
            let item = twin.item(key).flatten();
            let time = item.and_then(|it| it.get(&self.attribute));
            let has_same_time = |item: &Value| item.get(&self.attribute) == time;
            time.is_some() && last_seen.as_ref().is_none_or(has_same_time)
        });
        vanished.map(|(key, _)| key).collect()
    }
}

impl KnownItems {
    pub fn to_vec(&self) -> Vec<Value> {
        match self {
            Self::Listed(items) => items.clone(),
            Self::Generated(dataset) => {
                let contents = dataset.contents();
                contents.items().map(|(_, it)| item_json(it)).collect()
            }
        }
    }
}

impl CopySource {
    /// The state whose writes a twin of the copy gets. A backup has a later one only if it was also listed as a SYSTEM
    /// backup.
    fn original(&self) -> Option<State> {
        match self.path {
            RecoveryPath::Backup => self.states.first().copied(),
            _ => self.states.last().copied(),
        }
    }
}

impl TableTracker {
    pub fn twin_of(&self, state: State) -> Twin {
        Twin { state, is_sample: false, revision: self.table(state).map_or(0, |it| it.revision) }
    }

    /// The scan of the twin of a state, or of its sample; `None` if the twin could not be created or read.
    pub fn twin(&self, state: State, is_sample: bool) -> Result<Option<&SourceScan>, Lack> {
        if self.may_have_expired(state) {
            self.source_scan(state)?;
        }
        let twin = Twin { is_sample, ..self.twin_of(state) };
        let shown = self.twins.get(&twin).ok_or(Lack::Twin(twin))?;
        Ok(shown.as_deref())
    }

    /// How to fill the table `name` so that it becomes this twin. `None` if the original's initial items are unknown.
    pub fn recipe(&self, twin: Twin, name: &str) -> Option<TwinRecipe> {
        let (state, table) = (twin.state, self.table(twin.state)?);

        let mut recipe = match &table.source {
            None => TwinRecipe::default(),
            Some(source) if self.is_ambiguous(source) => return None,
            Some(source) => match source.original() {
                Some(state) => self.recipe(self.twin_of(state), name)?,
                None => TwinRecipe::of(table.writes.imported.as_ref()?.to_vec()),
            },
        };
        if twin.is_sample {
            recipe.items.truncate(BATCH_ITEMS_MAX);
        }

        let mut written_count = 0;
        for state in Vec::from_iter(state.and_earlier()).into_iter().rev() {
            let writes = table.writes.list.iter().take(self.write_count(state));
            for write in writes.skip(written_count) {
                let mut others = self.tables.iter().filter(|it| it.name != table.name);
                let is_shared = others.any(|it| names_table(&write.request, &it.name));
                // Skip a rejected write to several tables, because another table may be the reason for the rejection.
                if write.is_accepted || !is_shared {
                    let addressed = addressed_to(&write.request, &table.name, name, is_shared);
                    recipe.history.extend(addressed.map(TwinEvent::Write));
                }
            }
            written_count = written_count.max(self.write_count(state));
            recipe.history.extend(self.expiry_in(state).map(TwinEvent::Expiry));
        }
        Some(recipe)
    }

    /// Whether items may have expired by a state, so that its twin needs a reading of it.
    pub fn may_have_expired(&self, state: State) -> bool {
        let from = self.table(state).and_then(|it| it.expiring_from);
        from.is_some_and(|it| it <= state.number)
    }

    /// The written items that the last scan of a state lacks, if items could expire by then.
    fn expiry_in(&self, state: State) -> Option<Expiry> {
        let reading = |it: State| self.readings(it).last()?.source_scan.as_deref();
        let scan = reading(state).filter(|_| self.may_have_expired(state))?;
        let before = state.and_earlier().skip(1).find_map(|it| Some((it, reading(it)?)));
        let absent = self.keys(state, &Vec::new).into_values().filter(|it| scan.item(it) == Some(None));
        let vanished = Vec::from_iter(absent.filter_map(|key| {
            match before.filter(|it| self.last_write(it.0, &key) == self.last_write(state, &key)) {
                Some((_, before)) => before.item(&key)?.map(|it| (key, Some(it.clone()))),
                None => Some((key, None)),
            }
        }));
        let attribute = self.table(state)?.expiry_attribute.clone()?;
        (!vanished.is_empty()).then_some(Expiry { attribute, vanished })
    }
}

impl TwinRecipe {
    pub fn of(items: Vec<Value>) -> Self {
        Self { items, history: Vec::new() }
    }
}

/// Whether a request has this table name in it: alone, in an ARN or in a statement.
pub fn names_table(request: &Request, name: &str) -> bool {
    str::from_utf8(&request.body).is_ok_and(|body| text_names(body, name))
}

fn text_names(json: &str, name: &str) -> bool {
    let ends = QUOTES.map(|quote| format!("{name}{quote}"));
    ends.iter().any(|it| json.contains(it))
}

/// JSON with another table name.
pub fn renamed(json: &Value, name: &str, new_name: &str) -> Value {
    let mut text = json.to_string();
    for quote in QUOTES {
        text = text.replace(&format!("{name}{quote}"), &format!("{new_name}{quote}"));
    }
    text.parse().unwrap_or_default()
}

/// The part of a write that goes to the table `name`, as a write to `twin`.
fn addressed_to(write: &Request, name: &str, twin: &str, is_shared: bool) -> Option<Request> {
    let mut body = write.body.json();
    let is_own = |it: &Value| text_names(&it.to_string(), name);
    for (field, value) in body.as_object_mut()? {
        match (field.as_str(), value) {
            ("RequestItems", Value::Object(tables)) => tables.retain(|it, _| is_own(&json!(it))),
            (_, Value::Array(actions)) if is_shared => actions.retain(is_own),
            // Tokens are shared by the whole account, so the original token would make this a repeated request.
            ("ClientRequestToken", Value::String(token)) => {
                let [own, table] = [token.as_bytes(), twin.as_bytes()].map(crc32fast::hash);
                *token = format!("{own:08x}-{table:08x}");
            }
            _ => {}
        }
    }
    Some(Request::of(write.operation, &renamed(&body, name, twin)))
}

/// The keys and indexes of a definition, with on-demand billing and the overrides of a `restore` request.
pub fn definition_of(table: &Value, restore: Option<&Value>) -> Option<Value> {
    let key_schema = table.get("KeySchema")?;
    let mut keys = elements(key_schema).to_vec();
    let mut fields = vec![("KeySchema", key_schema.clone()), ("BillingMode", json!("PAY_PER_REQUEST"))];
    for (field, override_field) in INDEX_LISTS {
        let indexes = restore.and_then(|it| it.get(override_field)).or(table.get(field));
        let indexes = Vec::from_iter(indexes.into_iter().flat_map(elements).map(|index| {
            keys.extend_from_slice(index.get("KeySchema").map_or(&[], elements));
            let kept = ["IndexName", "KeySchema", "Projection"].into_iter();
            Value::from_iter(kept.filter_map(|it| Some((it, index.get(it)?.clone()))))
        }));
        if !indexes.is_empty() {
            fields.push((field, indexes.into()));
        }
    }
    // DynamoDB rejects an attribute that no key uses, or that is defined twice.
    let mut attributes: Vec<Value> = Vec::new();
    for attribute in elements(table.get("AttributeDefinitions")?) {
        let has_name = |it: &Value| it.get("AttributeName") == attribute.get("AttributeName");
        if keys.iter().any(has_name) && !attributes.iter().any(has_name) {
            attributes.push(attribute.clone());
        }
    }
    fields.push(("AttributeDefinitions", attributes.into()));
    Some(fields.into_iter().collect())
}

/// A definition after the request UpdateTable.
pub(super) fn with_index_updates(mut definition: Value, update: &Value) -> Option<Value> {
    let list = |of: &Value, field| of.list(field).to_vec();
    let mut indexes = list(&definition, "GlobalSecondaryIndexes");
    for change in list(update, "GlobalSecondaryIndexUpdates") {
        indexes.retain(|it| it.get("IndexName") != change.pointer("/Delete/IndexName"));
        indexes.extend(change.get("Create").cloned());
    }
    let attributes = [&definition, update].map(|it| list(it, "AttributeDefinitions"));
    definition.set("AttributeDefinitions", attributes.concat());
    definition.set("GlobalSecondaryIndexes", indexes);
    definition_of(&definition, None)
}
