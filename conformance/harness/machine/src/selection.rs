//! Generates the filters, projections and key conditions of reads and exports, and computes their expected result for
//! an item.
//!
//! The expressions come from `lookback_traffic::program`, and are evaluated with the parser of `lookback_protocol`.

use std::collections::BTreeMap;

use lookback_case_format::bind::Bindings;
use lookback_findings::json::Json;
use lookback_protocol::expression::{Condition, ExpressionKind, Placeholders, Projection};
use lookback_protocol::value::{AttributeValue, Attributes};
use lookback_protocol::wire::AnswerItem;
use lookback_traffic::program::read_expressions;
use lookback_traffic::rng::SeededRng;
use serde_json::{Value, json};

use crate::attribute::Attribute;
use crate::canonical::canonical;
use crate::definition::Definition;
use crate::{Item, Known};

const NAMES: &str = "ExpressionAttributeNames";
const VALUES: &str = "ExpressionAttributeValues";

/// The fields of a request that select items or attributes.
pub const EXPRESSION_FIELDS: [&str; 3] = ["KeyConditionExpression", "FilterExpression", "ProjectionExpression"];

/// The stream of a filter's seed from which its expressions are generated.
const FILTER_STREAM: u64 = 0;
/// The number of the partition key that a filtered export selects. Many keys of a program share it.
const SELECTED_PARTITION: u64 = 1;

/// Which expressions a read has, beside its key condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Expressions {
    pub has_filter: bool,
    pub has_projection: bool,
}

/// The FilterSpecification of an export (EXPORT-FULL-023). It has at least one expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExportFilter {
    pub expressions: Expressions,
    /// Whether it selects one partition, which many keys of a program share.
    pub has_key_condition: bool,
    /// The seed that generates its expressions. Without one, it has a fixed, simple filter, and perhaps such a
    /// projection.
    pub seed: Option<u64>,
}

impl ExportFilter {
    /// Its expressions for a table with this definition.
    pub fn selection(self, definition: &Definition) -> ReadExpressions {
        let keys = &definition.keys;
        let selection = match self.seed {
            Some(seed) => ReadExpressions::any(&mut SeededRng::new(seed, FILTER_STREAM), self.expressions, keys),
            None => ReadExpressions::plain(self.expressions).also_projecting(keys),
        };
        if !self.has_key_condition {
            return selection;
        }
        let key = definition.partition_key();
        selection.in_partition(key.name, &key.kind.plain(SELECTED_PARTITION))
    }
}

/// The expressions of a Query, a Scan or a filtered export.
#[derive(Clone)]
pub struct ReadExpressions {
    /// The fields of the request.
    pub input: Value,
    /// What its key condition selects, if it has one.
    partition: Option<KeyPartition>,
}

#[derive(Clone)]
struct KeyPartition {
    key_name: &'static str,
    canonical_value: String,
}

impl ReadExpressions {
    fn of(input: Value) -> Self {
        Self { input, partition: None }
    }

    /// It has no expression, and so returns every item whole.
    pub fn everything() -> Self {
        Self::of(json!({}))
    }

    fn plain(expressions: Expressions) -> Self {
        let mut input = json!({ "FilterExpression": "attribute_exists(g)" });
        if expressions.has_projection {
            input.set("ProjectionExpression", "a, g");
        }
        Self::of(input)
    }

    /// Generates expressions. The filter names none of the `keys`, since a Query forbids that. The projection keeps
    /// them, so that items can be told apart.
    pub fn any(rng: &mut SeededRng, expressions: Expressions, keys: &[Attribute]) -> Self {
        loop {
            let input = read_expressions(rng, expressions.has_filter, expressions.has_projection);
            let drawn = Self::of(input).also_projecting(keys);
            let avoids_keys = drawn.with_parsed(|parsed| !parsed.filters_by_any_of(keys));
            // An expression that does not parse is generated again too.
            if avoids_keys.unwrap_or(false) {
                return drawn;
            }
        }
    }

    /// Adds attributes to its projection, if it has one.
    fn also_projecting(mut self, attributes: &[Attribute]) -> Self {
        for (number, attribute) in attributes.iter().enumerate() {
            if let Some(Value::String(paths)) = self.input.get_mut("ProjectionExpression") {
                let placeholder = format!("#p{number}");
                paths.push_str(&format!(", {placeholder}"));
                self.define(NAMES, &placeholder, json!(attribute.name));
            }
        }
        self
    }

    /// Adds a key condition that selects one partition.
    pub fn in_partition(mut self, key_name: &'static str, value: &Value) -> Self {
        self.input.set("KeyConditionExpression", "#k = :k");
        self.define(NAMES, "#k", json!(key_name));
        self.define(VALUES, ":k", value.clone());
        self.partition = Some(KeyPartition { key_name, canonical_value: canonical(value) });
        self
    }

    /// Extends the condition of [`Self::in_partition`] by one on the sort key. [`Self::view`] does not evaluate that
    /// part.
    pub fn compare_sort_key(&mut self, key_name: &str, comparator: &str, bound: Value) {
        let condition = format!("#k = :k AND #r {comparator} :r");
        self.input.set("KeyConditionExpression", condition);
        self.define(NAMES, "#r", json!(key_name));
        self.define(VALUES, ":r", bound);
    }

    /// Adds a placeholder to `field`, which is ExpressionAttributeNames or ExpressionAttributeValues.
    fn define(&mut self, field: &str, placeholder: &str, meaning: Value) {
        let mut meanings = self.input.unset(field).unwrap_or(json!({}));
        meanings.set(placeholder, meaning);
        self.input.set(field, meanings);
    }

    /// Those of the [`EXPRESSION_FIELDS`] that make no difference to what it returns of these items. If it returns none
    /// of them, a service that never finds anything would pass, so all count as idle.
    pub fn idle_expressions(&self, items: &[&Item]) -> Vec<&'static str> {
        let views_by = |selection: &Self| -> Vec<Item> { items.iter().filter_map(|it| selection.view(it)).collect() };
        let views = views_by(self);
        let mut idle = Vec::new();
        for field in EXPRESSION_FIELDS {
            if views.is_empty() || !self.input.has(field) || views_by(&self.without(field)) == views {
                idle.push(field);
            }
        }
        idle
    }

    fn without(&self, field: &str) -> Self {
        let mut rest = self.clone();
        rest.input.unset(field);
        if !rest.input.has("KeyConditionExpression") {
            rest.partition = None;
        }
        rest
    }

    /// What it returns of an item. `None` if it does not select the item.
    pub fn view(&self, item: &Item) -> Option<Item> {
        if let Some(partition) = &self.partition {
            let partition_key = item.get(partition.key_name)?;
            if canonical(partition_key) != partition.canonical_value {
                return None;
            }
        }
        self.with_parsed(|parsed| parsed.view(item)).known("a valid expression")
    }

    /// Parses the filter and the projection, and calls `read` with them. `None` if either is invalid. It takes a
    /// closure because the parsed expressions borrow from local variables, and so cannot be returned.
    fn with_parsed<T>(&self, read: impl FnOnce(Parsed<'_>) -> T) -> Option<T> {
        let mut names = BTreeMap::new();
        for (placeholder, name) in self.input.fields(NAMES) {
            names.insert(placeholder.clone(), name.as_str()?.to_owned());
        }
        let mut values = BTreeMap::new();
        for (placeholder, value) in self.input.fields(VALUES) {
            // Only the value of a key condition can depend on a response, and that condition is not parsed.
            if let Some(value) = resolved(value) {
                values.insert(placeholder.clone(), value);
            }
        }
        let names = (!names.is_empty()).then_some(&names);
        let values = (!values.is_empty()).then_some(&values);
        let placeholders = &mut Placeholders::new(names, values).ok()?;

        let filter = match self.input.text("FilterExpression") {
            Some(text) => Some(Condition::parse(ExpressionKind::Filter, text, placeholders).ok()?),
            None => None,
        };
        let projection = match self.input.text("ProjectionExpression") {
            Some(text) => Some(Projection::parse(text, placeholders).ok()?),
            None => None,
        };
        Some(read(Parsed { filter, projection }))
    }
}

struct Parsed<'a> {
    filter: Option<Condition<'a>>,
    projection: Option<Projection<'a>>,
}

impl Parsed<'_> {
    fn filters_by(&self, name: &str) -> bool {
        self.filter.as_ref().is_some_and(|it| it.mentions(name))
    }

    fn filters_by_any_of(&self, attributes: &[Attribute]) -> bool {
        attributes.iter().any(|it| self.filters_by(it.name))
    }

    fn projects(&self, name: &str) -> bool {
        let mut projected = self.projection.iter().flat_map(Projection::attributes);
        projected.any(|it| it == name)
    }

    /// Those attributes of an item that the expressions name, as a service gets them. One that depends on a response is
    /// left out.
    fn mentioned_attributes(&self, item: &Item) -> Attributes {
        item.iter()
            .filter(|(name, _)| self.filters_by(name) || self.projects(name))
            .filter_map(|(name, value)| Some((name.clone(), resolved(value)?)))
            .collect()
    }

    /// What the projection leaves of an item. `None` if the filter rejects it.
    fn view(&self, item: &Item) -> Option<Item> {
        let mentioned = self.mentioned_attributes(item);
        if let Some(filter) = &self.filter
            && !filter.holds(Some(&mentioned))
        {
            return None;
        }
        let Some(projection) = &self.projection else {
            return Some(item.clone());
        };
        let mut view = Item::new();
        for (name, part) in projection.project(&mentioned) {
            // If the whole value is projected, keep its original text, including templates, because other steps compare
            // by that text.
            let value = match item.get(&name) {
                Some(whole) if mentioned.get(&name) == Some(&part) => whole.clone(),
                _ => json!(part),
            };
            view.insert(name, value);
        }
        Some(view)
    }
}

/// A value as a service gets it, with templates such as `${repeat:…}` expanded. `None` if it depends on a response.
pub fn resolved(value: &Value) -> Option<AttributeValue> {
    // Without bindings, the expansion fails for any variable that a response would set.
    let expanded = Bindings::new().value(value).ok()?;
    // The protocol's parser reads whole items, so wrap the value in one.
    let item = json!({ "v": expanded });
    let item: AnswerItem = serde_json::from_value(item).ok()?;
    item.get("v").cloned()
}
