//! Compares the definitions of tables and indexes, whatever the order in which a service lists their parts.

use std::collections::BTreeSet;

use serde_json::Value;

/// The key and, for an index, the name and the projection. A part that the description omits is `None`.
#[derive(Debug, PartialEq, Eq)]
pub struct Definition<'a> {
    index_name: Option<&'a str>,
    /// The KeyType and the name of each key attribute, in a canonical order.
    key: Option<Vec<(&'a str, &'a str)>>,
    projection_type: Option<&'a str>,
    non_key_attributes: Option<BTreeSet<&'a str>>,
}

impl<'a> Definition<'a> {
    /// Reads a table or an index, as CreateTable takes it or DescribeTable returns it.
    pub fn of(description: &'a Value) -> Self {
        let elements = description.get("KeySchema").and_then(Value::as_array);
        let projection = description.get("Projection");
        Self {
            index_name: text(description, "IndexName"),
            key: elements.map(|elements| canonical_key(elements)),
            projection_type: projection.and_then(|it| text(it, "ProjectionType")),
            non_key_attributes: projection.map(|it| {
                let names = it.get("NonKeyAttributes").and_then(Value::as_array);
                let names = names.into_iter().flatten();
                names.filter_map(Value::as_str).collect()
            }),
        }
    }

    /// Whether each part that this description has equals that of `source`. Unlike `==`, it accepts omitted parts.
    pub fn is_consistent_with(&self, source: &Self) -> bool {
        fn agrees<T: PartialEq>(part: &Option<T>, source: &Option<T>) -> bool {
            part.is_none() || part == source
        }
        agrees(&self.index_name, &source.index_name)
            && agrees(&self.key, &source.key)
            && agrees(&self.projection_type, &source.projection_type)
            && agrees(&self.non_key_attributes, &source.non_key_attributes)
    }
}

fn text<'a>(object: &'a Value, member: &str) -> Option<&'a str> {
    object.get(member)?.as_str()
}

/// The partition key attributes by name, then the sort key attributes as listed: their order is that of the index's
/// entries.
fn canonical_key(elements: &[Value]) -> Vec<(&str, &str)> {
    let attributes = elements.iter().map(|element| {
        let member = |name| text(element, name).unwrap_or_default();
        (member("KeyType"), member("AttributeName"))
    });
    let (mut key, sort_key): (Vec<_>, Vec<_>) = attributes.partition(|(role, _)| *role == "HASH");
    key.sort_unstable();
    key.extend(sort_key);
    key
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// An index whose key attributes are given as `ROLE name`.
    fn index(key: &[&str], included: &[&str]) -> Value {
        let elements = key.iter().map(|element| {
            let (role, name) = element.split_once(' ').unwrap();
            json!({ "KeyType": role, "AttributeName": name })
        });
        json!({
            "IndexName": "by-owner",
            "KeySchema": Value::from_iter(elements),
            "Projection": { "ProjectionType": "INCLUDE", "NonKeyAttributes": included },
        })
    }

    #[test]
    fn only_the_order_of_sort_key_attributes_matters() {
        let key = ["HASH a", "HASH b", "RANGE c", "RANGE d"];
        let source = index(&key, &["x", "y"]);
        for (key, included, is_same) in [
            (key, ["y", "x"], true),
            (["RANGE c", "HASH b", "RANGE d", "HASH a"], ["x", "y"], true),
            (["HASH a", "HASH b", "RANGE d", "RANGE c"], ["x", "y"], false),
            (["HASH a", "RANGE b", "RANGE c", "RANGE d"], ["x", "y"], false),
            (key, ["x", "z"], false),
        ] {
            let copy = index(&key, &included);
            let (copy, source) = (Definition::of(&copy), Definition::of(&source));
            assert_eq!(copy == source, is_same, "{copy:?}");
            assert_eq!(copy.is_consistent_with(&source), is_same, "{copy:?}");
        }
    }

    #[test]
    fn an_incomplete_description_is_consistent_but_not_equal() {
        let (source, copy) = (index(&["HASH a"], &["x"]), json!({ "IndexName": "by-owner" }));
        let (copy, source) = (Definition::of(&copy), Definition::of(&source));
        assert!(copy.is_consistent_with(&source) && copy != source);
    }
}
