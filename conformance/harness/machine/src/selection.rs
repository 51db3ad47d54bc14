//! Filters and projections, from the generator of item programs, and what they leave of an item.

use std::collections::BTreeMap;

use lookback_cases::bind::Bindings;
use lookback_cases::json::Json;
use lookback_protocol::expression::{Condition, ExpressionKind, Placeholders, Projection};
use lookback_protocol::value::{AttributeValue, Attributes};
use lookback_protocol::wire::AnswerItem;
use lookback_traffic::program::read_expressions;
use lookback_traffic::rng::SeededRng;
use serde_json::{Value, json};

use crate::definition::Attribute;
use crate::history::canonical;
use crate::{Item, Known};

/// The expressions of a Query, a Scan or a filtered export.
pub(super) struct Selection {
    /// The fields of the request.
    pub input: Value,
    /// The partition key and its value, if it has a key condition.
    partition: Option<(&'static str, String)>,
}

/// A value as a service gets it. `None` if it depends on a response.
pub(super) fn resolved(value: &Value) -> Option<AttributeValue> {
    let item = json!({ "v": Bindings::new().value(value).ok()? });
    let item: AnswerItem = serde_json::from_value(item).ok()?;
    item.get("v").cloned()
}

impl Selection {
    pub fn of(input: Value) -> Self {
        Self {
            input,
            partition: None,
        }
    }

    /// A filter names none of the `keys`, since a Query forbids that. A projection keeps them, so that items can be told apart.
    pub fn any(
        rng: &mut SeededRng,
        [has_filter, has_projection]: [bool; 2],
        keys: &[Attribute],
    ) -> Self {
        loop {
            let drawn = Self::of(read_expressions(rng, has_filter, has_projection)).keeping(keys);
            let spares_keys = |filter: Option<Condition<'_>>, _: Option<Projection<'_>>| {
                filter.is_none_or(|filter| !keys.iter().any(|it| filter.mentions(it.0)))
            };
            if drawn.parsed(spares_keys) == Some(true) {
                return drawn;
            }
        }
    }

    /// Adds attributes to its projection, if it has one.
    pub fn keeping(mut self, attributes: &[Attribute]) -> Self {
        for (number, Attribute(name, _)) in attributes.iter().enumerate() {
            if let Some(Value::String(paths)) = self.input.get_mut("ProjectionExpression") {
                paths.push_str(&format!(", #p{number}"));
                self.define(format!("#p{number}"), json!(name));
            }
        }
        self
    }

    /// Gives a placeholder its name or its value.
    pub fn define(&mut self, placeholder: String, meaning: Value) {
        let field = match placeholder.starts_with('#') {
            true => "ExpressionAttributeNames",
            false => "ExpressionAttributeValues",
        };
        let mut all = self.input.unset(field).unwrap_or(json!({}));
        all.set(&placeholder, meaning);
        self.input.set(field, all);
    }

    pub fn in_partition(mut self, name: &'static str, value: &Value) -> Self {
        self.input.set("KeyConditionExpression", "#k = :k");
        self.define("#k".to_owned(), json!(name));
        self.define(":k".to_owned(), value.clone());
        self.partition = Some((name, canonical(value)));
        self
    }

    /// `None` if an expression is invalid.
    fn parsed<T>(
        &self,
        read: impl FnOnce(Option<Condition<'_>>, Option<Projection<'_>>) -> T,
    ) -> Option<T> {
        let names = self.input.fields("ExpressionAttributeNames");
        let names =
            names.map(|(placeholder, it)| Some((placeholder.clone(), it.as_str()?.to_owned())));
        // Only a key condition can have a value that depends on a response.
        let values = self.input.fields("ExpressionAttributeValues");
        let values =
            values.filter_map(|(placeholder, it)| Some((placeholder.clone(), resolved(it)?)));
        let (names, values) = (
            Option::<BTreeMap<_, _>>::from_iter(names)?,
            BTreeMap::from_iter(values),
        );
        let mut placeholders = Placeholders::new(
            Some(&names).filter(|it| !it.is_empty()),
            Some(&values).filter(|it| !it.is_empty()),
        )
        .ok()?;
        let filter = self.input.text("FilterExpression");
        let filter =
            filter.map(|it| Condition::parse(ExpressionKind::Filter, it, &mut placeholders));
        let paths = self.input.text("ProjectionExpression");
        let projection = paths.map(|it| Projection::parse(it, &mut placeholders));
        Some(read(filter.transpose().ok()?, projection.transpose().ok()?))
    }

    /// What it returns of an item.
    pub fn view(&self, item: &Item) -> Option<Item> {
        if let Some((name, value)) = &self.partition {
            (canonical(item.get(*name)?) == *value).then_some(())?;
        }
        let view = self.parsed(|filter, projection| {
            let is_read = |name: &str| {
                filter.iter().any(|it| it.mentions(name))
                    || projection
                        .iter()
                        .flat_map(Projection::attributes)
                        .any(|it| it == name)
            };
            let read = item.iter().filter(|it| is_read(it.0));
            let read = Attributes::from_iter(
                read.filter_map(|(name, it)| Some((name.clone(), resolved(it)?))),
            );
            filter
                .is_none_or(|it| it.holds(Some(&read)))
                .then_some(())?;
            let Some(projection) = projection else {
                return Some(item.clone());
            };
            // A whole value keeps its spelling, by which other steps know it.
            let parts = projection.project(&read).into_iter().map(|(name, part)| {
                let whole = item.get(&name).filter(|_| read.get(&name) == Some(&part));
                (name, whole.cloned().unwrap_or(json!(part)))
            });
            Some(parts.collect())
        });
        view.known("a valid expression")
    }
}
