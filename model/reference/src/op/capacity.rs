//! Computes ConsumedCapacity as documented.
//!
//! Reads are counted in 4 KB blocks and writes in 1 KB blocks, with a minimum of one. Eventually consistent reads cost
//! half, and transactions double. Each changed index entry costs another write, or two if its key changes; a
//! transaction does not double these.

use std::collections::BTreeMap;

use lookback_protocol::value::{Item, item_size_bytes};
use lookback_protocol::wire::capacity::{Capacity, ConsumedCapacity};

use crate::table::{Definition, Index};

const READ_BLOCK_BYTES: usize = 4 * 1024;
const WRITE_BLOCK_BYTES: usize = 1024;

/// The value of ReturnConsumedCapacity.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum CapacityDetail {
    #[default]
    Nothing,
    Total,
    Indexes,
}

impl CapacityDetail {
    /// Parses ReturnConsumedCapacity. Other values were already rejected when the request was validated against the API
    /// model.
    pub fn parse(name: Option<&str>) -> Self {
        match name {
            Some("TOTAL") => Self::Total,
            Some("INDEXES") => Self::Indexes,
            _ => Self::Nothing,
        }
    }

    /// Whether the response includes ConsumedCapacity.
    pub fn is_requested(self) -> bool {
        self != Self::Nothing
    }
}

/// The consistency of a read, which determines its cost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReadMode {
    Eventual,
    Strong,
    Transactional,
}

impl ReadMode {
    /// Converts the ConsistentRead parameter.
    pub fn from_consistent_read(consistent: Option<bool>) -> Self {
        if consistent == Some(true) { Self::Strong } else { Self::Eventual }
    }

    fn units_per_block(self) -> f64 {
        match self {
            Self::Eventual => 0.5,
            Self::Strong => 1.0,
            Self::Transactional => 2.0,
        }
    }

    /// What reading this many bytes costs.
    pub fn units(self, bytes: usize) -> f64 {
        blocks(bytes, READ_BLOCK_BYTES) * self.units_per_block()
    }
}

/// Whether a request is a transaction. Only transactions report read and write units separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RequestKind {
    /// Any request that is not a transaction.
    Plain,
    TransactionRead,
    TransactionWrite,
}

/// The capacity consumed on one table.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Consumption {
    table_units: f64,
    units_by_local_index: BTreeMap<String, f64>,
    units_by_global_index: BTreeMap<String, f64>,
}

impl Consumption {
    /// Adds a read from the table.
    pub fn read(&mut self, units: f64) {
        self.table_units += units;
    }

    /// Adds a read from an index.
    pub fn read_index(&mut self, definition: &Definition, index: &Index, units: f64) {
        self.add_index(definition, &index.name, units);
    }

    /// Adds a write that replaces `old` with `new`. `cost_factor` is 2 in a transaction, and otherwise 1.
    pub fn write(&mut self, definition: &Definition, old: Option<&Item>, new: Option<&Item>, cost_factor: f64) {
        let bytes = |item: Option<&Item>| item.map_or(0, item_size_bytes);
        self.table_units += cost_factor * blocks(bytes(old).max(bytes(new)), WRITE_BLOCK_BYTES);
        for index in definition.indexes() {
            let units = index_write_units(definition, index, old, new);
            if units > 0.0 {
                // Transactions do not double the cost of index writes (AWS record 15.10 in `corpus/records`).
                self.add_index(definition, &index.name, units);
            }
        }
    }

    fn add_index(&mut self, definition: &Definition, name: &str, units: f64) {
        let indexes =
            if definition.is_global(name) { &mut self.units_by_global_index } else { &mut self.units_by_local_index };
        *indexes.entry(name.to_owned()).or_default() += units;
    }

    /// Converts to the response member, or `None` if it was not requested.
    pub fn to_wire(&self, table: &str, detail: CapacityDetail, kind: RequestKind) -> Option<ConsumedCapacity> {
        if !detail.is_requested() {
            return None;
        }
        let to_capacity = |units: f64| Capacity {
            capacity_units: Some(units),
            read_capacity_units: (kind == RequestKind::TransactionRead).then_some(units),
            write_capacity_units: (kind == RequestKind::TransactionWrite).then_some(units),
        };
        let index_capacities = |indexes: &BTreeMap<String, f64>| {
            (detail == CapacityDetail::Indexes && !indexes.is_empty()).then(|| {
                let indexes = indexes.iter();
                indexes.map(|(name, units)| (name.clone(), to_capacity(*units))).collect()
            })
        };
        let indexes = self.units_by_local_index.values().chain(self.units_by_global_index.values());
        let total = to_capacity(self.table_units + indexes.sum::<f64>());
        Some(ConsumedCapacity {
            table_name: Some(table.to_owned()),
            capacity_units: total.capacity_units,
            read_capacity_units: total.read_capacity_units,
            write_capacity_units: total.write_capacity_units,
            table: (detail == CapacityDetail::Indexes).then(|| to_capacity(self.table_units)),
            local_secondary_indexes: index_capacities(&self.units_by_local_index),
            global_secondary_indexes: index_capacities(&self.units_by_global_index),
            vector_indexes: None,
        })
    }
}

/// The consumed capacity by table name.
#[derive(Clone, Debug, Default)]
pub(super) struct ConsumptionByTable(BTreeMap<String, Consumption>);

impl ConsumptionByTable {
    /// The capacity consumed on one table.
    pub fn for_table(&mut self, table: &str) -> &mut Consumption {
        self.0.entry(table.to_owned()).or_default()
    }

    /// Converts to the response member, or `None` if it was not requested.
    pub fn to_wire(&self, detail: CapacityDetail, kind: RequestKind) -> Option<Vec<ConsumedCapacity>> {
        detail.is_requested().then(|| {
            let tables = self.0.iter();
            tables.filter_map(|(table, consumption)| consumption.to_wire(table, detail, kind)).collect()
        })
    }
}

/// The size of an item's entry in an index with the `projected` attributes. `None` means all attributes.
pub(super) fn entry_size_bytes(projected: Option<&[&str]>, item: &Item) -> usize {
    let is_projected = |name: &str| projected.is_none_or(|projected| projected.contains(&name));
    item.iter().filter(|(name, _)| is_projected(name)).map(|(name, value)| name.len() + value.size_bytes()).sum()
}

/// The number of blocks that `bytes` occupy, at least one.
fn blocks(bytes: usize, block_bytes: usize) -> f64 {
    let blocks = bytes.div_ceil(block_bytes).max(1);
    // The count always fits: an item has at most 400 blocks, and a page a few hundred.
    u32::try_from(blocks).map_or(f64::MAX, f64::from)
}

/// The cost of a write in one index: zero if the entry is unchanged, and two writes if its key changes.
fn index_write_units(definition: &Definition, index: &Index, old: Option<&Item>, new: Option<&Item>) -> f64 {
    let projected = definition.projected_names(index);
    let projected = projected.as_deref();
    let entry = |item: Option<&Item>| {
        let item = item?;
        let key = index.schema.as_attributes().index_key_of_item(item)?;
        let units = blocks(entry_size_bytes(projected, item), WRITE_BLOCK_BYTES);
        Some((key, item.clone(), units))
    };
    let is_same = |old: &Item, new: &Item| match projected {
        None => old == new,
        Some(projected) => projected.iter().all(|name| old.get(*name) == new.get(*name)),
    };
    match (entry(old), entry(new)) {
        (None, None) => 0.0,
        (Some((_, _, units)), None) | (None, Some((_, _, units))) => units,
        (Some((old_key, old, old_units)), Some((new_key, new, new_units))) => {
            if old_key != new_key {
                old_units + new_units
            } else if is_same(&old, &new) {
                0.0
            } else {
                old_units.max(new_units)
            }
        }
    }
}
