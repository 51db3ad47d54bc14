//! The keys and indexes of generated tables.

use std::collections::BTreeSet;

use lookback_protocol::number::Number;
use lookback_protocol::value::{AttributeValue, Item};
use serde_json::{Map, Value, json};

use super::Kind;
use crate::rng::SeededRng;

/// Index key with few distinct values.
pub(super) const GROUP_INDEX_KEY: &str = "group";
/// Index key with many distinct values.
pub(super) const RANK_INDEX_KEY: &str = "rank";
/// The attribute that carries most edge-case values.
pub(super) const VALUE: &str = "value";

/// The value of a key attribute, in DynamoDB's sort order.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Scalar {
    /// Text, ordered by its UTF-8 bytes.
    S(String),
    /// A number.
    N(Number),
    /// Unsigned bytes.
    B(Vec<u8>),
}

impl Scalar {
    /// The attribute `name` of an item, if it has a key type.
    pub fn of(item: &Item, name: &str) -> Option<Self> {
        match item.get(name)?.clone() {
            AttributeValue::S(text) => Some(Self::S(text.to_string())),
            AttributeValue::N(number) => Some(Self::N(number)),
            AttributeValue::B(bytes) => Some(Self::B(bytes.to_vec())),
            _ => None,
        }
    }

    /// Converts the key value to an attribute value.
    pub fn value(&self) -> AttributeValue {
        match self {
            Self::S(text) => AttributeValue::S(text.as_str().into()),
            Self::N(number) => AttributeValue::N(*number),
            Self::B(bytes) => AttributeValue::B(bytes.as_slice().into()),
        }
    }
}

/// A partition key, and a sort key where the table has one.
pub type Key = (Scalar, Option<Scalar>);

/// A secondary index.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Index {
    pub name: &'static str,
    /// The name of its partition key.
    pub hash: &'static str,
    /// The name of its sort key.
    pub range: Option<&'static str>,
    /// Whether it is a local index.
    pub is_local: bool,
    /// The projected attributes beside the keys; `None` projects all.
    projected: Option<&'static [&'static str]>,
}

/// The keys and indexes of a table.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Schema {
    /// The name of the partition key.
    pub hash: &'static str,
    /// The name of the sort key.
    pub range: Option<&'static str>,
    /// The secondary indexes.
    pub indexes: Vec<Index>,
    hash_type: &'static str,
    /// The type of the sort key and of the index keys.
    sort_and_index_key_type: &'static str,
}

impl Schema {
    pub(super) fn for_kind(kind: Kind) -> Self {
        let (hash, hash_type, range, sort_and_index_key_type) = match kind {
            Kind::Numbers => ("pk", "N", Some("sk"), "N"),
            Kind::Text => ("pk", "S", Some("sk"), "S"),
            // These names need quoting, and the sort key's name sorts before the partition key's.
            Kind::Bytes => ("user-id", "B", Some("Order"), "B"),
            Kind::Mixed | Kind::Documents | Kind::Large => ("pk", "S", None, "S"),
            Kind::Many => ("pk", "S", Some("sk"), "N"),
            Kind::History => ("id", "N", None, "S"),
        };
        let index = |name, index_hash, range, projected| Index {
            name,
            hash: index_hash,
            range,
            is_local: index_hash == hash,
            projected,
        };
        let by_group = index("by-group", GROUP_INDEX_KEY, Some(RANK_INDEX_KEY), None);
        let by_rank = index("by-rank", RANK_INDEX_KEY, None, Some(&[][..]));
        let local = index("local", hash, Some(RANK_INDEX_KEY), Some(&["n", VALUE, "tags"][..]));
        let local_full = index("local-full", hash, Some(GROUP_INDEX_KEY), None);
        let including = index("including", RANK_INDEX_KEY, Some(hash), Some(&["n", VALUE, "m"][..]));
        let inverted = index("inverted", "sk", Some(hash), Some(&[VALUE, "l"][..]));
        let indexes = match kind {
            Kind::Numbers => vec![by_group, inverted, local],
            Kind::Text => vec![by_group, by_rank, local],
            Kind::Bytes => vec![by_rank, local, local_full],
            Kind::Documents | Kind::Large => vec![by_group],
            Kind::History => vec![by_group, including],
            Kind::Many => vec![by_rank],
            Kind::Mixed => Vec::new(),
        };
        Self { hash, range, indexes, hash_type, sort_and_index_key_type }
    }

    /// Random key names and types, and up to five indexes with random keys and projections.
    pub(super) fn random(seed: u64) -> Self {
        let rng = &mut SeededRng::new(seed, u64::MAX);
        let hash = rng.pick("pk", &["PK", "name", "user.id"]);
        let range = rng.pick(None, &[Some("sk"), Some("Order"), Some("créé le")]);
        let mut index_keys = vec![
            ("by-group", GROUP_INDEX_KEY, Some(RANK_INDEX_KEY)),
            ("by-rank", RANK_INDEX_KEY, None),
            ("by-group.key", GROUP_INDEX_KEY, Some(range.unwrap_or(hash))),
            ("same-partition", hash, Some(GROUP_INDEX_KEY)),
        ];
        if let Some(range) = range {
            index_keys.extend([
                ("inverted", range, Some(hash)),
                ("by-sort-key", range, None),
                ("local", hash, Some(RANK_INDEX_KEY)),
                ("local-group", hash, Some(GROUP_INDEX_KEY)),
            ]);
        }
        index_keys.retain(|_| rng.chance_per_mille(500));
        // Keep the last five.
        let indexes = index_keys.into_iter().rev().take(5).rev().map(|(name, hash, range)| Index {
            name,
            hash,
            range,
            is_local: name.starts_with("local"),
            projected: rng.pick(None, &[Some(&[][..]), Some(&[VALUE, "m"][..]), Some(&["n", "l", "tags"][..])]),
        });
        Self {
            hash,
            range,
            indexes: indexes.collect(),
            hash_type: rng.pick("S", &["N", "B"]),
            sort_and_index_key_type: rng.pick("S", &["N", "B"]),
        }
    }

    /// The parameters of CreateTable, without the table's name, and with only the indexes that `includes_index`
    /// accepts.
    pub fn definition(&self, includes_index: impl Fn(&Index) -> bool) -> Map<String, Value> {
        let mut definition = Map::new();
        let mut names: BTreeSet<&str> = self.range.into_iter().chain([self.hash]).collect();
        for (member, is_local) in [("GlobalSecondaryIndexes", false), ("LocalSecondaryIndexes", true)] {
            let mut list = Vec::new();
            for index in self.indexes.iter().filter(|it| includes_index(it) && it.is_local == is_local) {
                names.extend(index.range.into_iter().chain([index.hash]));
                let projection = match index.projected {
                    None => json!({ "ProjectionType": "ALL" }),
                    Some([]) => json!({ "ProjectionType": "KEYS_ONLY" }),
                    Some(names) => {
                        json!({ "ProjectionType": "INCLUDE", "NonKeyAttributes": names })
                    }
                };
                let keys = key_schema(index.hash, index.range);
                list.push(json!({ "IndexName": index.name, "KeySchema": keys, "Projection": projection }));
            }
            if !list.is_empty() {
                definition.insert(member.to_owned(), list.into());
            }
        }
        let attribute_definition = |name| json!({ "AttributeName": name, "AttributeType": self.type_of(name) });
        definition.insert("AttributeDefinitions".to_owned(), names.into_iter().map(attribute_definition).collect());
        definition.insert("KeySchema".to_owned(), key_schema(self.hash, self.range));
        definition.insert("BillingMode".to_owned(), json!("PAY_PER_REQUEST"));
        definition
    }

    /// The primary key of an item, if it has one.
    pub fn key(&self, item: &Item) -> Option<Key> {
        let range = match self.range {
            Some(name) => Some(Scalar::of(item, name)?),
            None => None,
        };
        Some((Scalar::of(item, self.hash)?, range))
    }

    /// The attributes of a primary key.
    pub fn key_item(&self, key: &Key) -> Item {
        self.with_key(key, Item::new())
    }

    /// The projection of an item into an index. `None` if the item lacks a key of that index.
    pub fn project(&self, index: &Index, item: &Item) -> Option<Item> {
        let has = |name| item.get(name).is_some_and(|value| value.descriptor() == self.type_of(name));
        if !has(index.hash) || !index.range.is_none_or(has) {
            return None;
        }
        let keys = [Some(self.hash), self.range, Some(index.hash), index.range];
        let is_projected =
            |name: &str| keys.contains(&Some(name)) || index.projected.is_none_or(|names| names.contains(&name));
        let projected = item.iter().filter(|(name, _)| is_projected(name));
        Some(projected.map(|(name, value)| (name.clone(), value.clone())).collect())
    }

    /// Adds the key attributes to an item.
    pub(super) fn with_key(&self, (hash, range): &Key, mut item: Item) -> Item {
        item.insert(self.hash.to_owned(), hash.value());
        if let Some((name, range)) = self.range.zip(range.as_ref()) {
            item.insert(name.to_owned(), range.value());
        }
        item
    }

    /// Whether an attribute is a key of the table or of an index.
    pub(super) fn is_key(&self, name: &str) -> bool {
        let index_keys = self.indexes.iter().map(|index| (index.hash, index.range));
        let mut key_names = index_keys.chain([(self.hash, self.range)]);
        key_names.any(|(hash, range)| hash == name || range == Some(name))
    }

    /// An ordinary value for the key attribute `name`. Each `number` gives a different value, and none equals an
    /// edge-case value.
    pub(super) fn ordinary_value(&self, name: &str, number: usize) -> Scalar {
        match self.type_of(name) {
            "N" => Scalar::N(Number::from(70_000_000 + number as u64)),
            "B" => Scalar::B(format!("k{number:07}").into_bytes()),
            _ => Scalar::S(format!("k{number:07}")),
        }
    }

    /// An ordinary primary key. Where the table has a sort key, neighbouring numbers share a partition.
    pub(super) fn ordinary_key(&self, number: usize) -> Key {
        match self.range {
            Some(range) => (self.ordinary_value(self.hash, number / 4), Some(self.ordinary_value(range, number))),
            None => (self.ordinary_value(self.hash, number), None),
        }
    }

    /// The type (`S`, `N` or `B`) of a table or index key attribute.
    pub fn type_of(&self, name: &str) -> &'static str {
        if name == self.hash { self.hash_type } else { self.sort_and_index_key_type }
    }
}

fn key_schema(hash: &str, range: Option<&str>) -> Value {
    let roles = [(hash, "HASH")].into_iter().chain(range.map(|name| (name, "RANGE")));
    roles.map(|(name, role)| json!({ "AttributeName": name, "KeyType": role })).collect()
}
