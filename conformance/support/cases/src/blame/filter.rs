//! What an export has to leave out, although the live table shows it (EXPORT-FULL-023).

use std::collections::BTreeMap;

use lookback_protocol::expression::{Condition, ExpressionKind, Placeholders, Projection};
use lookback_protocol::wire::AnswerItem;
use serde::Deserialize;
use serde_json::{Value, json};

/// The FilterSpecification of a request, if it has one.
#[derive(Clone, Debug, Default)]
pub struct Filter(pub Option<Value>);

impl Filter {
    /// Whether the item is exported. One that cannot be parsed counts as exported whole.
    pub fn selects(&self, item: &Value) -> bool {
        self.apply(item).is_none_or(|(is_selected, _)| is_selected)
    }

    /// The attributes of the item that are exported.
    pub fn project(&self, item: &Value) -> Value {
        self.apply(item).map_or_else(|| item.clone(), |(_, it)| it)
    }

    fn apply(&self, item: &Value) -> Option<(bool, Value)> {
        let specification = self.0.as_ref()?;
        let text = |member| specification.get(member).and_then(Value::as_str);
        let names = specification
            .get("ExpressionAttributeNames")
            .map(BTreeMap::deserialize);
        let values = specification
            .get("ExpressionAttributeValues")
            .map(AnswerItem::deserialize);
        let (names, values) = (names.transpose().ok()?, values.transpose().ok()?);
        let values = values.map(|it| {
            BTreeMap::from_iter(it.iter().map(|(name, value)| (name.clone(), value.clone())))
        });
        let mut placeholders = Placeholders::new(names.as_ref(), values.as_ref()).ok()?;
        let (mut item, mut is_selected) = (AnswerItem::deserialize(item).ok()?, true);
        for condition in ["KeyConditionExpression", "FilterExpression"]
            .into_iter()
            .filter_map(text)
        {
            let condition = Condition::parse(ExpressionKind::Filter, condition, &mut placeholders);
            is_selected &= condition.ok()?.holds(Some(&item));
        }
        if let Some(projection) = text("ProjectionExpression") {
            item = Projection::parse(projection, &mut placeholders)
                .ok()?
                .project(&item)
                .into();
        }
        Some((is_selected, json!(item)))
    }
}
