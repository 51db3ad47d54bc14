//! Steps shared by the item operations: table lookup, expression parsing and commits.

use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_protocol::error::ServiceError;
use lookback_protocol::expression::legacy::{LegacyWrite, WriteParameters, attributes_to_get, check_not_mixed};
use lookback_protocol::expression::{Condition, ExpressionKind, Placeholders, Projection};
use lookback_protocol::item_op::{ItemRules, ReturnValues, key_is_no_document};
use lookback_protocol::key::Key;
use lookback_protocol::value::{AttributeValue, ITEM_SIZE_BYTES_MAX, Item, item_size_bytes};
use lookback_protocol::wire::capacity::{ConsumedCapacity, ItemCollectionMetrics};
use lookback_protocol::wire::legacy::ExpectedAttributeValue;
use lookback_protocol::wire::{WireItem, item_from_wire, values_from_wire};

use super::capacity::{CapacityDetail, Consumption, RequestKind};
use super::item_collection::{self, local_entries_size_bytes};
use crate::arn::Arn;
use crate::service::{Call, Service};
use crate::storage::StoreId;
use crate::table::Definition;
use crate::tenant::{item_table_name, item_table_not_found};

/// The table that an item operation accesses.
pub(super) struct TargetTable {
    pub rules: Arc<ItemRules>,
    pub definition: Arc<Definition>,
    pub store: StoreId,
}

impl TargetTable {
    /// Finds a table by name or ARN. A CREATING table is not found, but an UPDATING or DELETING one is.
    pub fn find(service: &mut Service, call: &Call<'_>, table: &str) -> Result<Self, ServiceError> {
        let name = item_table_name(table, call.caller)?;
        // Avoids `Service::tenant`, which would clone the caller on this hot path.
        let tenant = service.tenants.get_mut(call.caller);
        let table = tenant.ok_or_else(item_table_not_found)?.table_for_items(name, call.now_us)?;
        Ok(Self { rules: Arc::clone(&table.rules), definition: Arc::clone(&table.definition), store: table.store })
    }

    /// Finds the table of a transaction action. An ARN of another region is rejected with the action's position and
    /// name (AWS record 12.39 in `corpus/records`).
    pub fn find_for_transaction_action(
        service: &mut Service,
        call: &Call<'_>,
        table: &str,
        position: usize,
        action: &str,
    ) -> Result<Self, ServiceError> {
        let arn = Arn::parse(table).filter(|arn| arn.account == call.caller.account);
        if arn.is_some_and(|arn| arn.region != call.caller.region) {
            return Err(ServiceError::validation(format!(
                "1 validation error detected: Value '{table}' at 'transactItems.{}.member.{action}.tableName' failed to \
                 satisfy constraint: Invalid AWS region",
                position + 1
            )).citing("VALIDATION-030"));
        }
        Self::find(service, call, table)
    }

    /// Rejects a projection that leads into a key attribute (AWS record 23.6 in `corpus/records`).
    pub fn check_projection(&self, projection: Option<&Projection<'_>>) -> Result<(), ServiceError> {
        check_keys_are_read_whole(&self.definition, |name| projection.is_some_and(|it| it.looks_inside(name)))
    }

    /// Reads the current item with this key.
    pub fn get(&self, service: &Service, key: &Key) -> Option<Arc<Item>> {
        service.storage.store(self.store).get(key).cloned()
    }

    /// Like [`Self::get`], for a read with this ConsistentRead.
    pub fn read(
        &self,
        service: &Service,
        call: &Call<'_>,
        key: &Key,
        consistent_read: Option<bool>,
    ) -> Option<Arc<Item>> {
        let store = service.storage.store(self.store);
        match service.is_stale(consistent_read) {
            true => store.get_stale(key, call.now_us).cloned(),
            false => store.get(key).cloned(),
        }
    }

    /// The item size limit applies to an item plus its local index entries (AWS record 13.17). `message` is the
    /// error message.
    pub fn check_size_with_local_indexes(&self, item: &Item, message: &str) -> Result<(), ServiceError> {
        let definition = &self.definition;
        if definition.local_indexes.is_empty() {
            return Ok(());
        }
        if item_size_bytes(item) + local_entries_size_bytes(definition, item) > ITEM_SIZE_BYTES_MAX {
            return Err(ServiceError::validation(message).citing("ITEM-006"));
        }
        Ok(())
    }

    /// Writes an item, or deletes it if `item` is `None`.
    pub fn commit(&self, service: &mut Service, key: &Key, item: Option<Arc<Item>>) {
        let position = service.allocate_commit_position();
        if let Some(visible_us) = service.storage.commit(self.store, position, key, item) {
            service.schedule_status_change(visible_us);
        }
    }
}

/// Rejects a read that `looks_inside` one of the table's key attributes.
pub(super) fn check_keys_are_read_whole(
    definition: &Definition,
    looks_inside: impl Fn(&str) -> bool,
) -> Result<(), ServiceError> {
    let mut keys = definition.schema.attributes();
    match keys.find(|key| looks_inside(&key.name)) {
        Some(key) => Err(key_is_no_document(&key.name)),
        None => Ok(()),
    }
}

/// Which optional metrics the request for a single-item write asks for.
pub(super) struct RequestedMetrics {
    capacity: CapacityDetail,
    wants_item_collection_metrics: bool,
}

impl RequestedMetrics {
    /// Reads ReturnConsumedCapacity and ReturnItemCollectionMetrics.
    pub fn from_request(capacity: Option<&str>, metrics: Option<&str>) -> Self {
        Self {
            capacity: CapacityDetail::parse(capacity),
            wants_item_collection_metrics: item_collection::is_requested(metrics),
        }
    }

    /// Whether the previous item is needed to compute the metrics.
    pub fn needs_previous_item(&self) -> bool {
        self.capacity.is_requested()
    }

    /// ConsumedCapacity, if requested.
    pub fn consumed_capacity(
        &self,
        target: &TargetTable,
        table: &str,
        old: Option<&Item>,
        new: Option<&Item>,
    ) -> Option<ConsumedCapacity> {
        self.capacity.is_requested().then_some(())?;
        let mut consumption = Consumption::default();
        consumption.write(&target.definition, old, new, 1.0);
        consumption.to_wire(name_without_arn(table), self.capacity, RequestKind::Plain)
    }

    /// ItemCollectionMetrics, if requested. `item` must contain the key.
    pub fn item_collection_metrics(
        &self,
        service: &Service,
        target: &TargetTable,
        item: &Item,
    ) -> Result<Option<ItemCollectionMetrics>, ServiceError> {
        if self.wants_item_collection_metrics { item_collection::metrics(service, target, item) } else { Ok(None) }
    }
}

/// Extracts the table name from a TableName parameter, which is either the name or the table's ARN.
pub(super) fn name_without_arn(table: &str) -> &str {
    table.rsplit_once('/').map_or(table, |(_, name)| name)
}

/// The maximum number of bytes of all values of one request (record 13.10).
const VALUES_BYTES_MAX: usize = 2 * 1024 * 1024;

type Values = Option<BTreeMap<String, AttributeValue>>;

/// Validates the ExpressionAttributeValues of a write. Errors in ExpressionAttributeNames come first (record 13.4).
pub(super) fn validate_write_values(
    names: Option<&BTreeMap<String, String>>,
    values: Option<WireItem>,
    from_wire: fn(Option<WireItem>) -> Result<Values, ServiceError>,
) -> Result<Values, ServiceError> {
    Placeholders::new(names, None)?;
    let values = from_wire(values)?;
    let total_bytes =
        |values: &BTreeMap<String, AttributeValue>| values.values().map(AttributeValue::size_bytes).sum::<usize>();
    if values.as_ref().map_or(0, total_bytes) > VALUES_BYTES_MAX {
        return Err(ServiceError::validation("ExpressionAttributeValues exceeds max size"));
    }
    Ok(values)
}

/// Rejects ExpressionAttributeNames and ExpressionAttributeValues in a request that has no expression. This precedes
/// the validation of its other parameters (record 10.32).
pub(super) fn reject_unused_placeholders(
    names: Option<&BTreeMap<String, String>>,
    values: Option<&WireItem>,
) -> Result<(), ServiceError> {
    let values = values_from_wire(values.cloned())?;
    Placeholders::refuse_unused(names, values.as_ref())
}

/// Parses a ConditionExpression.
pub(super) fn condition<'a>(
    text: Option<&'a str>,
    placeholders: &mut Placeholders<'a>,
) -> Result<Option<Condition<'a>>, ServiceError> {
    text.map(|text| Condition::parse(ExpressionKind::Condition, text, placeholders)).transpose()
}

/// The validated options of PutItem and DeleteItem.
pub(super) struct PutOrDeleteOptions {
    /// The legacy Expected parameter.
    expected: LegacyWrite,
    values: Option<BTreeMap<String, AttributeValue>>,
}

/// The raw options of PutItem and DeleteItem.
pub(super) struct PutOrDeleteParameters<'a> {
    pub condition: Option<&'a str>,
    pub names: Option<&'a BTreeMap<String, String>>,
    pub values: Option<WireItem>,
    pub expected: Option<BTreeMap<String, ExpectedAttributeValue>>,
    pub conditional_operator: Option<String>,
    pub return_values: ReturnValues,
}

impl PutOrDeleteOptions {
    /// Validates the options and `item_or_key`, the item to put or the key to delete. Placeholders without a
    /// ConditionExpression are reported first (record 10.32).
    pub fn parse(item_or_key: WireItem, parameters: PutOrDeleteParameters<'_>) -> Result<(Item, Self), ServiceError> {
        let names = parameters.names;
        if parameters.condition.is_none() {
            reject_unused_placeholders(names, parameters.values.as_ref())?;
        }
        let legacy = WriteParameters {
            expected: parameters.expected,
            conditional_operator: parameters.conditional_operator,
            ..WriteParameters::default()
        };
        let expected = legacy.read(None, parameters.condition)?;
        parameters.return_values.check_put_or_delete()?;
        let values = validate_write_values(names, parameters.values, values_from_wire)?;
        Ok((item_from_wire(item_or_key)?, Self { expected, values }))
    }

    /// The condition from ConditionExpression or from the legacy Expected.
    pub fn condition<'a>(
        &'a self,
        text: Option<&'a str>,
        names: Option<&'a BTreeMap<String, String>>,
    ) -> Result<Option<Condition<'a>>, ServiceError> {
        if text.is_none() {
            return Ok(self.expected.condition());
        }
        let mut placeholders = Placeholders::new(names, self.values.as_ref())?;
        let condition = condition(text, &mut placeholders)?;
        placeholders.finish()?;
        Ok(condition)
    }
}

/// Parses ProjectionExpression or AttributesToGet in a request that has no other expression.
pub(super) fn parse_projection<'a>(
    text: Option<&'a str>,
    names: Option<&'a BTreeMap<String, String>>,
    attributes: Option<&'a [String]>,
) -> Result<Option<Projection<'a>>, ServiceError> {
    check_not_mixed(&[("AttributesToGet", attributes.is_some())], &[("ProjectionExpression", text.is_some())])?;
    let Some(text) = text else {
        if names.is_some_and(BTreeMap::is_empty) {
            Placeholders::new(names, None)?;
        }
        Placeholders::refuse_unused(names, None)?;
        return attributes_to_get(attributes);
    };
    let mut placeholders = Placeholders::new(names, None)?;
    let projection = Projection::parse(text, &mut placeholders)?;
    placeholders.finish()?;
    Ok(Some(projection))
}
