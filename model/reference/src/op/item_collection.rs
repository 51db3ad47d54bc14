//! ReturnItemCollectionMetrics: the size of the item collection that a write affected (TABLE-008).

use std::collections::{BTreeMap, BTreeSet};

use lookback_protocol::error::ServiceError;
use lookback_protocol::key::KeyRange;
use lookback_protocol::value::{Item, item_size_bytes};
use lookback_protocol::wire::AnswerItem;
use lookback_protocol::wire::capacity::ItemCollectionMetrics;

use super::capacity::entry_size_bytes;
use super::item_call::TargetTable;
use crate::service::Service;
use crate::table::Definition;

/// Whether ReturnItemCollectionMetrics is SIZE.
pub(super) fn is_requested(parameter: Option<&str>) -> bool {
    parameter == Some("SIZE")
}

/// Measures an item's collection after a write. Only tables with local indexes report this. `item` must contain the
/// key.
pub(super) fn metrics(
    service: &Service,
    target: &TargetTable,
    item: &Item,
) -> Result<Option<ItemCollectionMetrics>, ServiceError> {
    let definition = &target.definition;
    let partition_key_name = &definition.schema.hash.name;
    let Some(value) = item.get(partition_key_name) else {
        return Ok(None);
    };
    if definition.local_indexes.is_empty() {
        return Ok(None);
    }
    let collection = KeyRange::prefix(definition.schema.hash_prefix(value)?);
    let mut bytes = 0_usize;
    for (_, item) in service.storage.store(target.store).range(&collection) {
        bytes += item_size_bytes(item) + local_entries_size_bytes(definition, item);
    }
    // The reported estimate is a range, one gigabyte wide, that contains the size.
    let whole_gb = u32::try_from(bytes >> 30).map_or(f64::MAX, f64::from);
    let key: Item = [(partition_key_name.clone(), value.clone())].into_iter().collect();
    Ok(Some(ItemCollectionMetrics {
        item_collection_key: Some(AnswerItem::from(key)),
        size_estimate_range_gb: Some(vec![whole_gb, whole_gb + 1.0]),
    }))
}

/// The total size of an item's local index entries.
pub(super) fn local_entries_size_bytes(definition: &Definition, item: &Item) -> usize {
    let indexes = definition.local_indexes.iter();
    let indexes_with_entry = indexes.filter(|index| index.schema.as_attributes().index_key_of_item(item).is_some());
    indexes_with_entry.map(|index| entry_size_bytes(definition.projected_names(index).as_deref(), item)).sum()
}

/// The distinct item collections that a batch or transaction wrote to.
#[derive(Default)]
pub(super) struct ItemCollections {
    is_requested: bool,
    /// The table name and encoded partition key of each collection recorded so far.
    recorded_collections: BTreeSet<(String, Vec<u8>)>,
    /// The metrics by table name.
    metrics: BTreeMap<String, Vec<ItemCollectionMetrics>>,
}

impl ItemCollections {
    /// Reads ReturnItemCollectionMetrics.
    pub fn from_request(parameter: Option<&str>) -> Self {
        Self { is_requested: is_requested(parameter), ..Self::default() }
    }

    /// Records a write to `item`, which must contain the key.
    pub fn record_write(
        &mut self,
        service: &Service,
        table: &str,
        target: &TargetTable,
        item: &Item,
    ) -> Result<(), ServiceError> {
        let schema = &target.definition.schema;
        let Some(hash) = item.get(&schema.hash.name).filter(|_| self.is_requested) else {
            return Ok(());
        };
        if !self.recorded_collections.insert((table.to_owned(), schema.hash_prefix(hash)?)) {
            return Ok(());
        }
        if let Some(metrics) = metrics(service, target, item)? {
            self.metrics.entry(table.to_owned()).or_default().push(metrics);
        }
        Ok(())
    }

    /// Converts to the response member, or `None` if it was not requested.
    pub fn into_wire(self) -> Option<BTreeMap<String, Vec<ItemCollectionMetrics>>> {
        self.is_requested.then_some(self.metrics)
    }
}
