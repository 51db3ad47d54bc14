//! The schemas of the tables under load.

use lookback_files::bounded;
use lookback_protocol::wire::Request;
use lookback_protocol::wire::index::{GlobalSecondaryIndex, LocalSecondaryIndex, Projection};
use lookback_protocol::wire::table::{AttributeDefinition, CreateTableInput, KeySchemaElement};
use serde::{Deserialize, Serialize};

use crate::item::{COUNTER, GROUP, ORDER};

/// The name of the local index, where a table has one.
pub const LOCAL_INDEX: &str = "by-order";
/// The name of the global index, where a table has one.
pub const GLOBAL_INDEX: &str = "by-group";

/// The hash key's attribute.
pub(crate) const HASH: &str = "pk";
/// The range key's attribute.
pub(crate) const RANGE: &str = "sk";

/// The type of a key attribute.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
pub enum KeyType {
    /// Strings.
    S,
    /// Numbers.
    N,
    /// Bytes.
    B,
}

impl KeyType {
    fn name(self) -> &'static str {
        self.into()
    }
}

/// The projection of an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Projected {
    /// All attributes.
    All,
    KeysOnly,
    /// The keys and the counter attribute of the generated items.
    Include,
}

impl Projected {
    fn to_wire_projection(self) -> Projection {
        let (name, attributes) = match self {
            Self::All => ("ALL", None),
            Self::KeysOnly => ("KEYS_ONLY", None),
            Self::Include => ("INCLUDE", Some(vec![COUNTER.to_owned()])),
        };
        Projection { projection_type: Some(name.to_owned()), non_key_attributes: attributes }
    }
}

/// The schema and size of one table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TableShape {
    /// The number of distinct primary keys that the workload uses.
    #[serde(deserialize_with = "bounded::keys")]
    pub keys: u32,
    /// The type of the hash key `pk`.
    pub hash: KeyType,
    /// The type of the range key `sk`, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub range: Option<KeyType>,
    /// How many items share a hash key, where there is a range key. At least 1.
    #[serde(default = "one")]
    pub per_hash: u32,
    /// The projection of the local index, if there is one. Ignored without a range key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub local_index: Option<Projected>,
    /// The projection of the global index, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub global_index: Option<Projected>,
}

fn one() -> u32 {
    1
}

impl TableShape {
    /// A table with `keys` distinct keys, no range key and no index.
    pub fn hash_only(keys: u32) -> Self {
        Self { keys, hash: KeyType::S, range: None, per_hash: 1, local_index: None, global_index: None }
    }

    /// The projection of the local index, if the table has one.
    pub fn local_index(&self) -> Option<Projected> {
        self.local_index.filter(|_| self.range.is_some())
    }

    pub(crate) fn name_suffix(&self) -> &'static str {
        match (self.range, self.local_index(), self.global_index) {
            (None, _, None) => "plain",
            (Some(_), None, None) => "ranged",
            _ => "indexed",
        }
    }

    /// The CreateTable request of a table of this shape.
    pub fn create(&self, name: &str) -> Request {
        let mut definitions = vec![attribute_definition(HASH, self.hash)];
        let mut key_schema = vec![key_schema_element(HASH, "HASH")];
        if let Some(range) = self.range {
            definitions.push(attribute_definition(RANGE, range));
            key_schema.push(key_schema_element(RANGE, "RANGE"));
        }
        let local = self.local_index().map(|projected| {
            definitions.push(attribute_definition(ORDER, KeyType::N));
            vec![LocalSecondaryIndex {
                index_name: LOCAL_INDEX.to_owned(),
                key_schema: vec![key_schema_element(HASH, "HASH"), key_schema_element(ORDER, "RANGE")],
                projection: projected.to_wire_projection(),
            }]
        });
        let global = self.global_index.map(|projected| {
            definitions.push(attribute_definition(GROUP, KeyType::S));
            vec![GlobalSecondaryIndex {
                index_name: GLOBAL_INDEX.to_owned(),
                key_schema: vec![key_schema_element(GROUP, "HASH")],
                projection: projected.to_wire_projection(),
                ..GlobalSecondaryIndex::default()
            }]
        });
        CreateTableInput {
            attribute_definitions: Some(definitions),
            table_name: name.to_owned(),
            key_schema: Some(key_schema),
            local_secondary_indexes: local,
            global_secondary_indexes: global,
            billing_mode: Some("PAY_PER_REQUEST".to_owned()),
            ..CreateTableInput::default()
        }
        .into()
    }
}

fn attribute_definition(name: &str, kind: KeyType) -> AttributeDefinition {
    AttributeDefinition { attribute_name: name.to_owned(), attribute_type: kind.name().to_owned() }
}

fn key_schema_element(name: &str, kind: &str) -> KeySchemaElement {
    KeySchemaElement { attribute_name: name.to_owned(), key_type: kind.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_local_index_needs_a_range_key() {
        let mut shape = TableShape { local_index: Some(Projected::All), ..TableShape::hash_only(1) };
        assert_eq!(shape.local_index(), None);
        shape.range = Some(KeyType::N);
        assert_eq!(shape.local_index(), Some(Projected::All));
    }
}
