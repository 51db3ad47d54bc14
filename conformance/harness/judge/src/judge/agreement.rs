//! Derives from the Scan of a table what its other reads have to return: the entries of an index, and the keys to look
//! up.

use std::collections::BTreeMap;

pub use lookback_case_format::pattern::index::{entries, key_names};
use lookback_findings::equality::canonical_item;
use serde_json::Value;

/// The key attributes of an item, if it has them all.
pub fn key_of(names: &[String], item: &Value) -> Option<Value> {
    let attributes = names.iter().map(|it| Some((it, item.get(it)?.clone())));
    attributes.collect::<Option<_>>().filter(|_| !names.is_empty())
}

/// The keys of these items, each once.
pub fn keys<'v>(names: &[String], items: impl Iterator<Item = &'v Value>) -> Vec<Value> {
    let keys = items.filter_map(|it| key_of(names, it));
    let keys = keys.map(|it| (canonical_item(&it), it));
    BTreeMap::from_iter(keys).into_values().collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_index_has_the_projections_of_the_items_that_fit_it() {
        let key = |name| json!([{ "AttributeName": name, "KeyType": "HASH" }]);
        let projection = json!({ "ProjectionType": "INCLUDE", "NonKeyAttributes": ["x"] });
        let definition = json!({
            "KeySchema": key("pk"),
            "AttributeDefinitions": [{ "AttributeName": "g", "AttributeType": "S" }],
            "GlobalSecondaryIndexes": [{ "IndexName": "i", "KeySchema": key("g"), "Projection": projection }],
        });
        let a = json!({ "S": "a" });
        let items =
            [a.clone(), json!({ "S": "" }), json!({ "N": "1" })].map(|g| json!({ "pk": a, "g": g, "x": a, "y": a }));
        let expected = vec![json!({ "pk": a, "g": a, "x": a })];
        assert_eq!(entries(&definition, "i", &items), Some(expected));
        assert_eq!(entries(&definition, "other", &items), None);
    }
}
