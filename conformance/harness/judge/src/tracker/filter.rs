//! Applies the FilterSpecification of an export request to items of the source table (EXPORT-FULL-023). Otherwise the
//! items and attributes that the export rightly omits would look lost.

use std::collections::BTreeMap;

use lookback_findings::json::Json;
use lookback_protocol::expression::{Condition, ExpressionKind, Placeholders, Projection};
use lookback_protocol::wire::AnswerItem;
use serde::Deserialize;
use serde_json::{Value, json};

/// The FilterSpecification of a request, if it has one.
#[derive(Clone, Debug, Default)]
pub struct Filter(pub Option<Value>);

impl Filter {
    /// What is exported of an item at the start and at the end of a period. The filter sees the latest image
    /// (EXPORT-INCR-027). An item that cannot be parsed counts as exported whole.
    pub fn images(&self, items: [Option<&Value>; 2]) -> [Option<Value>; 2] {
        let images = items.map(|it| it.map(|it| self.apply(it).unwrap_or_else(|| (true, it.clone()))));
        let is_selected = images.iter().flatten().next_back().is_some_and(|it| it.0);
        images.map(|it| it.filter(|_| is_selected).map(|it| it.1))
    }

    /// Whether the item is selected, and the attributes of it that are exported.
    fn apply(&self, item: &Value) -> Option<(bool, Value)> {
        let specification = self.0.as_ref()?;
        let text = |field| specification.text(field);
        let field = |name| specification.get(name).unwrap_or(&Value::Null);
        let names = Option::deserialize(field("ExpressionAttributeNames")).ok()?;
        let values = Option::<AnswerItem>::deserialize(field("ExpressionAttributeValues")).ok()?;
        let values = values.map(|it| BTreeMap::from_iter((*it).clone()));
        let mut placeholders = Placeholders::new(names.as_ref(), values.as_ref()).ok()?;
        let (mut item, mut is_selected) = (AnswerItem::deserialize(item).ok()?, true);
        for condition in ["KeyConditionExpression", "FilterExpression"].into_iter().filter_map(text) {
            let condition = Condition::parse(ExpressionKind::Filter, condition, &mut placeholders);
            is_selected &= condition.ok()?.holds(Some(&item));
        }
        if let Some(projection) = text("ProjectionExpression") {
            item = Projection::parse(projection, &mut placeholders).ok()?.project(&item).into();
        }
        Some((is_selected, json!(item)))
    }
}
