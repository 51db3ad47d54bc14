//! The table settings that CreateTable sets, a backup records and a restore reproduces.

use std::collections::BTreeMap;

use lookback_protocol::item_op::{IndexKey, ItemRules};
use lookback_protocol::key::{IndexKeySchema, KeyAttributes, KeySchema, KeyType};
use lookback_protocol::wire::index::Projection;
use lookback_protocol::wire::table::{AttributeDefinition, StreamSpecification};
use lookback_protocol::wire::throughput::{OnDemandThroughput, ProvisionedThroughput};

use crate::storage::IndexStore;

/// How reads and writes are paid for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum Billing {
    Provisioned,
    PayPerRequest,
}

impl Billing {
    /// The name on the wire.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Parses BillingMode. Other values were already rejected when the request was validated against the API model.
    pub fn from_name(name: &str) -> Self {
        if name == "PAY_PER_REQUEST" { Self::PayPerRequest } else { Self::Provisioned }
    }
}

/// Provisioned capacity; 0/0 for on-demand tables (TABLE-006).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Throughput {
    pub read: i64,
    pub write: i64,
}

impl Throughput {
    /// Whether the read units or the write units are fewer than those of `other`.
    pub fn has_fewer_units_than(self, other: Self) -> bool {
        self.read < other.read || self.write < other.write
    }

    pub fn to_wire(self) -> ProvisionedThroughput {
        ProvisionedThroughput { read_capacity_units: self.read, write_capacity_units: self.write }
    }
}

impl From<&ProvisionedThroughput> for Throughput {
    fn from(wire: &ProvisionedThroughput) -> Self {
        Self { read: wire.read_capacity_units, write: wire.write_capacity_units }
    }
}

/// Encryption with a KMS key. A table without this setting uses the AWS owned key (TABLE-025).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Encryption {
    pub key_arn: String,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Index {
    pub name: String,
    pub schema: IndexKeySchema,
    pub projection: Projection,
}

/// A global index, which has its own throughput and status.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct GlobalIndex {
    pub index: Index,
    pub throughput: Throughput,
    pub on_demand: Option<OnDemandThroughput>,
    /// When an index added by UpdateTable begins to be filled. Its table is UPDATING only until then (TABLE-011).
    pub backfill_us: i64,
    /// When an index added by UpdateTable finishes backfilling and becomes ACTIVE (TABLE-011). `i64::MIN` for an index
    /// created with its table, and `i64::MAX` for one that was deleted before it became ACTIVE.
    pub active_us: i64,
    /// When an index deleted by UpdateTable disappears. It is DELETING until then.
    pub removed_us: Option<i64>,
}

/// The settings of a table.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Definition {
    pub schema: KeySchema,
    pub local_indexes: Vec<Index>,
    pub global_indexes: Vec<GlobalIndex>,
    pub billing: Billing,
    pub throughput: Throughput,
    pub on_demand: Option<OnDemandThroughput>,
    pub stream: Option<StreamSpecification>,
    pub encryption: Option<Encryption>,
    /// STANDARD_INFREQUENT_ACCESS rather than STANDARD.
    pub infrequent_access: bool,
    pub deletion_protection: bool,
}

impl Definition {
    /// The names of the projected attributes, or `None` for all.
    pub fn projected_names<'a>(&'a self, index: &'a Index) -> Option<Vec<&'a str>> {
        if index.projection.projection_type.as_deref() == Some("ALL") {
            return None;
        }
        let keys = self.schema.attributes().chain(index.schema.as_attributes().iter());
        let others = index.projection.non_key_attributes.iter().flatten();
        Some(keys.map(|attribute| attribute.name.as_str()).chain(others.map(String::as_str)).collect())
    }

    /// An empty store for an index of this table.
    pub fn index_store(&self, index: &Index) -> IndexStore {
        let projected = self.projected_names(index);
        let projected = projected.map(|names| names.into_iter().map(str::to_owned).collect());
        IndexStore::new(index.name.clone(), index.schema.clone(), projected)
    }

    /// AttributeDefinitions: exactly the key attributes of the table and of its indexes (VALIDATION-026).
    pub fn attribute_definitions(&self) -> Vec<AttributeDefinition> {
        let mut kinds: BTreeMap<&str, KeyType> = BTreeMap::new();
        let global = self.global_indexes_not_being_deleted();
        let indexes = self.local_indexes.iter().chain(global.map(|it| &it.index));
        let indexes = indexes.map(|index| index.schema.as_attributes());
        for attribute in std::iter::once(self.schema.as_attributes()).chain(indexes).flat_map(KeyAttributes::iter) {
            kinds.insert(&attribute.name, attribute.kind);
        }
        kinds
            .into_iter()
            .map(|(name, kind)| AttributeDefinition {
                attribute_name: name.to_owned(),
                attribute_type: kind.name().to_owned(),
            })
            .collect()
    }

    /// The validation rules that follow from the table's and the indexes' keys.
    pub fn item_rules(&self) -> ItemRules {
        // Errors about global indexes take precedence (AWS record 13.16 in `corpus/records`).
        let global = self.global_indexes.iter().map(|global| &global.index);
        let indexes = global.chain(&self.local_indexes).flat_map(|index| {
            let keys = index.schema.to_simple_schemas().into_iter();
            keys.map(|schema| IndexKey { name: index.name.clone(), schema })
        });
        ItemRules { key: self.schema.clone(), indexes: indexes.collect() }
    }

    /// All indexes, local ones first.
    pub fn indexes(&self) -> impl Iterator<Item = &Index> {
        self.local_indexes.iter().chain(self.global_indexes.iter().map(|global| &global.index))
    }

    /// The index of this name, unless it is being removed.
    pub fn index(&self, name: &str) -> Option<&Index> {
        self.local_indexes
            .iter()
            .chain(self.global_indexes_not_being_deleted().map(|global| &global.index))
            .find(|index| index.name == name)
    }

    /// The global indexes that are not being removed (TABLE-011).
    pub fn global_indexes_not_being_deleted(&self) -> impl Iterator<Item = &GlobalIndex> {
        self.global_indexes.iter().filter(|global| global.removed_us.is_none())
    }

    /// Whether the index of this name was added by UpdateTable and is not filled yet (TABLE-011).
    pub fn is_backfilling(&self, name: &str, now_us: i64) -> bool {
        self.global_indexes_not_being_deleted().any(|global| global.index.name == name && now_us < global.active_us)
    }

    /// Whether the index of this name is a global one.
    pub fn is_global(&self, name: &str) -> bool {
        self.global_indexes.iter().any(|global| global.index.name == name)
    }
}
