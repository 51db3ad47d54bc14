//! The keys, indexes and capacity of a table.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::Item;
use super::operation::Overrides;
use crate::options::{Options, maxima};
use crate::step::merged;

/// Enough for every write of a program, and within the quota of an account for all its tables.
pub(super) const CAPACITY_UNITS: u64 = 100;
/// Indexes have more, so that no two numbers of a request are equal.
const INDEX_UNITS: u64 = 180;

/// An attribute of a key: its name, and `S`, `N` or `B`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Attribute(pub &'static str, pub &'static str);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Index {
    pub name: &'static str,
    pub keys: Vec<Attribute>,
    /// What it projects beside the keys; `None` for everything.
    pub included: Option<&'static [&'static str]>,
    pub is_local: bool,
    /// The read capacity of a global index, if its table is provisioned.
    pub units: u64,
    /// Otherwise the offset of its [`maxima`], if it has any.
    pub maxima: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Definition {
    pub keys: Vec<Attribute>,
    pub indexes: Vec<Index>,
    /// `None` for billing on demand.
    pub capacity_units: Option<u64>,
}

impl Attribute {
    pub fn is_in(&self, item: &Item) -> bool {
        let value = item.get(self.0).and_then(|it| it.get(self.1));
        value.is_some_and(|it| it != "")
    }

    /// Whether a table with an index on this attribute takes the item.
    pub fn admits(&self, item: &Item) -> bool {
        !item.contains_key(self.0) || self.is_in(item)
    }
}

impl Index {
    pub fn new(name: &'static str, keys: Vec<Attribute>, is_local: bool) -> Self {
        Self {
            name,
            keys,
            included: None,
            is_local,
            units: INDEX_UNITS,
            maxima: None,
        }
    }

    /// Its name, its keys and its projection.
    pub fn input(&self) -> Value {
        let projection = match self.included {
            None => json!({ "ProjectionType": "ALL" }),
            Some([]) => json!({ "ProjectionType": "KEYS_ONLY" }),
            Some(names) => json!({ "ProjectionType": "INCLUDE", "NonKeyAttributes": names }),
        };
        json!({ "IndexName": self.name, "KeySchema": key_schema(&self.keys), "Projection": projection })
    }
}

fn throughput(read_units: u64) -> Value {
    json!({ "ReadCapacityUnits": read_units, "WriteCapacityUnits": read_units + 40 })
}

fn key_schema(keys: &[Attribute]) -> Value {
    let keys = keys.iter().zip(["HASH", "RANGE"]);
    keys.map(|(it, role)| json!({ "AttributeName": it.0, "KeyType": role }))
        .collect()
}

pub(super) fn attribute_definitions(attributes: impl IntoIterator<Item = Attribute>) -> Value {
    let attributes = attributes.into_iter();
    attributes
        .map(|it| json!({ "AttributeName": it.0, "AttributeType": it.1 }))
        .collect()
}

fn project(item: &Item, is_kept: impl Fn(&str) -> bool) -> Item {
    let kept = item.iter().filter(|(name, _)| is_kept(name));
    kept.map(|(name, it)| (name.clone(), it.clone())).collect()
}

impl Definition {
    pub fn of(keys: &[Attribute]) -> Self {
        Self {
            keys: keys.to_vec(),
            indexes: Vec::new(),
            capacity_units: None,
        }
    }

    pub fn key(&self, item: &Item) -> Option<Item> {
        let is_complete = self.keys.iter().all(|it| it.is_in(item));
        is_complete.then(|| project(item, |name| self.keys.iter().any(|it| it.0 == name)))
    }

    /// Those of the table's key and of the keys of its indexes.
    pub fn attributes(&self) -> BTreeSet<Attribute> {
        let of_indexes = self.indexes.iter().flat_map(|it| &it.keys);
        self.keys.iter().chain(of_indexes).copied().collect()
    }

    /// What an index holds of an item.
    pub fn entry(&self, index: &Index, item: &Item) -> Option<Item> {
        let is_projected = |name: &str| {
            index.included.is_none_or(|it| it.contains(&name))
                || self.keys.iter().chain(&index.keys).any(|it| it.0 == name)
        };
        let is_indexed = index.keys.iter().all(|it| it.is_in(item));
        is_indexed.then(|| project(item, is_projected))
    }

    pub fn has_global_index(&self) -> bool {
        self.indexes.iter().any(|it| !it.is_local)
    }

    pub fn throughput(&self) -> Value {
        json!(self.capacity_units.map(throughput))
    }

    /// The field that gives a global index its capacity or its maxima, if it has either.
    pub fn index_capacity(&self, index: &Index) -> Value {
        match (self.capacity_units, index.maxima) {
            _ if index.is_local => json!({}),
            (Some(_), _) => json!({ "ProvisionedThroughput": throughput(index.units) }),
            (None, Some(offset)) => json!({ "OnDemandThroughput": maxima(offset) }),
            (None, None) => json!({}),
        }
    }

    pub fn index_input(&self, index: &Index) -> Value {
        merged(index.input(), self.index_capacity(index))
    }

    fn index_inputs(&self, is_local: bool) -> Vec<Value> {
        let indexes = self.indexes.iter().filter(|it| it.is_local == is_local);
        indexes.map(|it| self.index_input(it)).collect()
    }

    /// The request of CreateTable.
    pub fn input(&self, table: &str, options: Options) -> Value {
        let [global, local] =
            [false, true].map(|it| Some(self.index_inputs(it)).filter(|it| !it.is_empty()));
        let required = json!({
            "TableName": table,
            "KeySchema": key_schema(&self.keys),
            "AttributeDefinitions": attribute_definitions(self.attributes()),
            "BillingMode": self.capacity_units.map_or(Some("PAY_PER_REQUEST"), |_| options.usual("PROVISIONED")),
        });
        let optional = json!({
            "ProvisionedThroughput": self.throughput(),
            "GlobalSecondaryIndexes": global,
            "LocalSecondaryIndexes": local,
            "SSESpecification": options.table_encryption(),
        });
        let mut input = merged(required, optional);
        options.limit(
            &mut input,
            self,
            ["OnDemandThroughput", "GlobalSecondaryIndexes"],
        );
        input
    }

    /// Becomes the definition of a restored table, and returns the fields that ask for that.
    pub fn override_with(&mut self, overrides: &Overrides) -> Value {
        self.indexes.retain(|it| {
            let kept = if it.is_local {
                &overrides.local
            } else {
                &overrides.global
            };
            kept.as_ref().is_none_or(|names| names.contains(&it.name))
        });
        // Each global index needs a throughput of its own, which only its override can give (RESTORE-025).
        let provisions =
            overrides.provisions && (overrides.global.is_some() || !self.has_global_index());
        let mode = match (provisions, self.capacity_units) {
            (true, Some(_)) => overrides.options.usual("PROVISIONED"),
            (true, None) => Some("PROVISIONED"),
            (false, _) => overrides.is_on_demand.then_some("PAY_PER_REQUEST"),
        };
        // A service that ignores the numbers of an override would give the copy those of its source.
        let raised = |units| units + 1 + overrides.options.offset / 2;
        if provisions || overrides.is_on_demand {
            let units = self.capacity_units.unwrap_or(CAPACITY_UNITS);
            self.capacity_units = provisions.then(|| raised(units));
        }
        for index in self
            .indexes
            .iter_mut()
            .filter(|_| overrides.global.is_some())
        {
            (index.units, index.maxima) = (raised(index.units), None);
        }
        let mut fields = json!({
            "GlobalSecondaryIndexOverride": overrides.global.as_ref().map(|_| self.index_inputs(false)),
            "LocalSecondaryIndexOverride": overrides.local.as_ref().map(|_| self.index_inputs(true)),
            "BillingModeOverride": mode,
            "ProvisionedThroughputOverride": provisions.then(|| self.throughput()),
        });
        let names = ["OnDemandThroughputOverride", "GlobalSecondaryIndexOverride"];
        overrides.options.limit(&mut fields, self, names);
        fields
    }
}
