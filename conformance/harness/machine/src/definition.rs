//! A table's definition (keys, indexes and capacity), and the request fields for it in CreateTable, ImportTable and
//! restores.
//!
//! *Maxima* are the limits in `OnDemandThroughput`. *Overrides* are the fields of a restore that make the new table
//! differ from its source.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::attribute::Attribute;
use crate::operation::Overrides;
use crate::options::{RequestOptions, maxima};
use crate::step::{merged, without_nulls};
use crate::{Item, Known};

/// The names that programs give to their indexes.
pub const GLOBAL_INDEX: &str = "index";
pub const SECOND_GLOBAL_INDEX: &str = "index2";
pub const GLOBAL_INDEXES: [&str; 2] = [GLOBAL_INDEX, SECOND_GLOBAL_INDEX];
pub const LOCAL_INDEX: &str = "local";

/// The read capacity of a table: enough for every program, and within the quota of an account for all its tables.
pub const CAPACITY_UNITS: u64 = 100;
/// The read capacity of an index. All capacities in a request differ, so that a service that mixes them up is caught.
const INDEX_UNITS: u64 = 180;
/// By how much a write capacity exceeds its read capacity.
const EXTRA_WRITE_UNITS: u64 = 40;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Definition {
    /// The partition key, and the sort key if there is one.
    pub keys: Vec<Attribute>,
    pub indexes: Vec<IndexDefinition>,
    /// The read capacity, or `None` for billing on demand.
    pub capacity_units: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexDefinition {
    pub name: &'static str,
    pub keys: Vec<Attribute>,
    pub projection: Projection,
    pub is_local: bool,
    /// The read capacity of a global index, if its table is provisioned.
    pub units: u64,
    /// How far below the quota the [`maxima`] of a global index are. `None` if it has none. Ignored if its table is
    /// provisioned.
    pub maxima_offset: Option<u64>,
}

/// What an index holds of an item beside the keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Projection {
    All,
    KeysOnly,
    Include(&'static [&'static str]),
}

/// The billing that a restore asks for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Billing {
    Provisioned,
    OnDemand,
    /// The request says nothing, so the new table is billed like its source.
    Inherited,
}

impl IndexDefinition {
    pub fn global(name: &'static str, keys: Vec<Attribute>) -> Self {
        Self { name, keys, projection: Projection::All, is_local: false, units: INDEX_UNITS, maxima_offset: None }
    }

    pub fn local(keys: Vec<Attribute>) -> Self {
        Self { is_local: true, ..Self::global(LOCAL_INDEX, keys) }
    }

    /// The fields with its name, its keys and its projection. [`Definition::index_input`] adds its capacity.
    pub fn input(&self) -> Value {
        let projection = match self.projection {
            Projection::All => json!({ "ProjectionType": "ALL" }),
            Projection::KeysOnly => json!({ "ProjectionType": "KEYS_ONLY" }),
            Projection::Include(names) => {
                json!({ "ProjectionType": "INCLUDE", "NonKeyAttributes": names })
            }
        };
        json!({
            "IndexName": self.name,
            "KeySchema": key_schema(&self.keys),
            "Projection": projection,
        })
    }

    fn includes(&self, name: &str) -> bool {
        match self.projection {
            Projection::All => true,
            Projection::KeysOnly => false,
            Projection::Include(names) => names.contains(&name),
        }
    }
}

impl Definition {
    /// A table with these keys and no index, billed on demand.
    pub fn of(keys: &[Attribute]) -> Self {
        Self { keys: keys.to_vec(), indexes: Vec::new(), capacity_units: None }
    }

    pub fn partition_key(&self) -> Attribute {
        *self.keys.first().known("a partition key")
    }

    pub fn is_provisioned(&self) -> bool {
        self.capacity_units.is_some()
    }

    /// The attributes in the keys of the table and of its indexes.
    pub fn attributes(&self) -> BTreeSet<Attribute> {
        let of_indexes = self.indexes.iter().flat_map(|index| &index.keys);
        self.keys.iter().chain(of_indexes).copied().collect()
    }

    /// Whether the item has no invalid value for a key of the table or of an index.
    pub fn admits(&self, item: &Item) -> bool {
        self.attributes().iter().all(|it| it.admits(item))
    }

    /// The key of an item, if it has a valid one.
    pub fn key(&self, item: &Item) -> Option<Item> {
        if !self.keys.iter().all(|key| key.has_valid_value_in(item)) {
            return None;
        }
        Some(part_of(item, |name| is_among(&self.keys, name)))
    }

    /// What an index holds of an item. `None` if the item lacks one of the index's keys.
    pub fn index_entry(&self, index: &IndexDefinition, item: &Item) -> Option<Item> {
        if !index.keys.iter().all(|key| key.has_valid_value_in(item)) {
            return None;
        }
        Some(part_of(item, |name| index.includes(name) || is_among(&self.keys, name) || is_among(&index.keys, name)))
    }

    /// Its ProvisionedThroughput, if it is provisioned.
    pub fn throughput(&self) -> Option<Value> {
        self.capacity_units.map(throughput)
    }

    /// The field that gives a global index its capacity or its maxima, if it has either.
    pub fn index_capacity(&self, index: &IndexDefinition) -> Option<Value> {
        if index.is_local {
            return None;
        }
        if self.is_provisioned() {
            return Some(json!({ "ProvisionedThroughput": throughput(index.units) }));
        }
        let offset = index.maxima_offset?;
        Some(json!({ "OnDemandThroughput": maxima(offset) }))
    }

    /// All fields that create an index of this table.
    pub fn index_input(&self, index: &IndexDefinition) -> Value {
        match self.index_capacity(index) {
            Some(capacity) => merged(index.input(), capacity),
            None => index.input(),
        }
    }

    /// The [`Self::index_input`] of each global index, with the maxima that the options ask for.
    fn global_index_inputs(&self, options: RequestOptions) -> Vec<Value> {
        let global = self.indexes.iter().filter(|index| !index.is_local);
        let mut inputs = Vec::new();
        for (position, index) in global.enumerate() {
            let mut index = index.clone();
            if options.has_maxima {
                index.maxima_offset = Some(options.maxima_offset_of_index(position));
            }
            inputs.push(self.index_input(&index));
        }
        inputs
    }

    fn local_index_inputs(&self) -> Vec<Value> {
        let local = self.indexes.iter().filter(|index| index.is_local);
        local.map(IndexDefinition::input).collect()
    }

    /// The OnDemandThroughput of the table, if the options ask for one and its billing mode allows that.
    fn maxima_of_table(&self, options: RequestOptions) -> Option<Value> {
        if !options.has_maxima || self.is_provisioned() {
            return None;
        }
        Some(maxima(options.offset))
    }

    /// The request of CreateTable.
    pub fn input(&self, table: &str, options: RequestOptions) -> Value {
        let billing_mode =
            if self.is_provisioned() { options.unless_omitted("PROVISIONED") } else { Some("PAY_PER_REQUEST") };
        let global = self.global_index_inputs(options);
        let local = self.local_index_inputs();
        without_nulls(json!({
            "TableName": table,
            "KeySchema": key_schema(&self.keys),
            "AttributeDefinitions": attribute_definitions(self.attributes()),
            "BillingMode": billing_mode,
            "ProvisionedThroughput": self.throughput(),
            "OnDemandThroughput": self.maxima_of_table(options),
            "GlobalSecondaryIndexes": (!global.is_empty()).then_some(global),
            "LocalSecondaryIndexes": (!local.is_empty()).then_some(local),
            "SSESpecification": options.table_encryption(),
        }))
    }

    /// Applies the overrides of a restore to this definition, and returns the request fields for them. Fields to omit
    /// are null.
    pub fn override_with(&mut self, overrides: &Overrides) -> Value {
        let options = overrides.options;
        self.indexes.retain(|index| overrides.keeps(index));

        // The order matters: the billing depends on the indexes that remain, its field on the mode of the source, and
        // the fields at the end on the finished definition.
        let billing = self.requested_billing(overrides);
        let billing_mode = self.billing_mode_override(billing, options);

        // Raise the capacities above the source's, by 1 to 5 units, so that a service that ignores the override is
        // caught.
        let extra_units = 1 + options.offset / 2;
        self.change_billing(billing, extra_units);
        let lists_global_indexes = overrides.global.is_some();
        if lists_global_indexes {
            for index in &mut self.indexes {
                index.units += extra_units;
                // The request does not repeat the source's maxima. It has only those that `global_index_inputs` takes
                // from the options.
                index.maxima_offset = None;
            }
        }

        let lists_local_indexes = overrides.local.is_some();
        let gives_throughput = billing == Billing::Provisioned;
        json!({
            "GlobalSecondaryIndexOverride": lists_global_indexes.then(|| self.global_index_inputs(options)),
            "LocalSecondaryIndexOverride": lists_local_indexes.then(|| self.local_index_inputs()),
            "BillingModeOverride": billing_mode,
            "ProvisionedThroughputOverride": gives_throughput.then(|| self.throughput()),
            "OnDemandThroughputOverride": self.maxima_of_table(options),
        })
    }

    /// The billing that a restore with these overrides can validly ask for.
    fn requested_billing(&self, overrides: &Overrides) -> Billing {
        // In a provisioned table, each global index needs a throughput, which only an override of that index can give
        // (RESTORE-025).
        let has_global_index = self.indexes.iter().any(|index| !index.is_local);
        let inherits_global_index = has_global_index && overrides.global.is_none();
        if overrides.provisions && !inherits_global_index {
            Billing::Provisioned
        } else if overrides.is_on_demand {
            Billing::OnDemand
        } else {
            Billing::Inherited
        }
    }

    /// The BillingModeOverride for a restore of this source. `PROVISIONED` may be omitted only if the source is
    /// provisioned already.
    fn billing_mode_override(&self, billing: Billing, options: RequestOptions) -> Option<&'static str> {
        match billing {
            Billing::Provisioned if self.is_provisioned() => options.unless_omitted("PROVISIONED"),
            Billing::Provisioned => Some("PROVISIONED"),
            Billing::OnDemand => Some("PAY_PER_REQUEST"),
            Billing::Inherited => None,
        }
    }

    /// Switches to the billing of a restore. A provisioned table gets `extra_units` more than it had, or than
    /// [`CAPACITY_UNITS`].
    fn change_billing(&mut self, billing: Billing, extra_units: u64) {
        match billing {
            Billing::Provisioned => {
                let source_units = self.capacity_units.unwrap_or(CAPACITY_UNITS);
                self.capacity_units = Some(source_units + extra_units);
            }
            Billing::OnDemand => self.capacity_units = None,
            Billing::Inherited => {}
        }
    }
}

pub fn attribute_definitions(attributes: impl IntoIterator<Item = Attribute>) -> Value {
    attributes.into_iter().map(|it| json!({ "AttributeName": it.name, "AttributeType": it.kind.name() })).collect()
}

fn key_schema(keys: &[Attribute]) -> Value {
    keys.iter()
        .zip(["HASH", "RANGE"])
        .map(|(key, role)| json!({ "AttributeName": key.name, "KeyType": role }))
        .collect()
}

fn throughput(read_units: u64) -> Value {
    json!({ "ReadCapacityUnits": read_units, "WriteCapacityUnits": read_units + EXTRA_WRITE_UNITS })
}

fn is_among(attributes: &[Attribute], name: &str) -> bool {
    attributes.iter().any(|attribute| attribute.name == name)
}

/// The attributes of an item whose names pass a test.
fn part_of(item: &Item, is_kept: impl Fn(&str) -> bool) -> Item {
    item.iter().filter(|(name, _)| is_kept(name)).map(|(name, value)| (name.clone(), value.clone())).collect()
}
