//! What an index holds, given the definition and the items of its table.

use lookback_findings::json::Json;
use serde_json::Value;

/// The key attributes of a table or an index, given its definition.
pub fn key_names(owner: &Value) -> Vec<String> {
    let elements = owner.list("KeySchema").iter();
    let names = elements.filter_map(|it| it.text("AttributeName"));
    names.map(str::to_owned).collect()
}

/// The entries of an index, given the definition and the items of its table. `None` if the table has no such index.
pub fn entries(definition: &Value, name: &str, items: &[Value]) -> Option<Vec<Value>> {
    let lists = ["GlobalSecondaryIndexes", "LocalSecondaryIndexes"].into_iter();
    let mut indexes = lists.flat_map(|it| definition.list(it).iter());
    let index = indexes.find(|it| it.is("IndexName", name))?;
    let projection = index.get("Projection")?;
    // An index leaves out an item whose key attribute is missing, empty or of another type.
    let fits = |item: &Value, name: &str| {
        let mut attributes = definition.list("AttributeDefinitions").iter();
        let attribute = attributes.find(|it| it.is("AttributeName", name));
        let value = attribute.and_then(|it| item.get(name)?.get(it.text("AttributeType")?));
        value.is_some_and(|it| it != "")
    };
    let (table_keys, index_keys) = (key_names(definition), key_names(index));
    let included = projection.list("NonKeyAttributes");
    let is_projected = |name: &str| {
        projection.is("ProjectionType", "ALL")
            || table_keys.iter().chain(&index_keys).any(|it| it == name)
            || included.iter().any(|it| it == name)
    };
    let indexed = items.iter().filter(|item| index_keys.iter().all(|it| fits(item, it)));
    let projected = indexed.filter_map(Value::as_object).map(|item| {
        let attributes = item.iter().filter(|(name, _)| is_projected(name));
        Value::from_iter(attributes.map(|(name, value)| (name, value.clone())))
    });
    Some(projected.collect())
}
