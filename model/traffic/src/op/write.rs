//! Writes of one item without a condition.

use std::collections::BTreeMap;

use lookback_protocol::wire::item::{DeleteItemInput, PutItemInput, UpdateItemInput};
use lookback_protocol::wire::legacy::AttributeValueUpdate;
use lookback_protocol::wire::{Request, WireItem, WireValue};

use super::{legacy, name_placeholders};
use crate::client::{Client, TableRef};
use crate::item::{self, COUNTER, GROUP, ORDER, VALUE};

/// Generates an item to put. `batch_position` is its position in a batch or transaction.
pub(super) fn full_item(client: &mut Client, table: TableRef<'_>, key: u32, batch_position: Option<usize>) -> WireItem {
    let unique_value = client.unique_write_value(batch_position);
    let (frequencies, sizes) = (client.profile.values, client.profile.sizes);
    let value = item::value(&mut client.rng, frequencies, &unique_value);
    client.record_written_value(table.index, key, &value);
    let mut item = item::item(&mut client.rng, sizes, table, key, value);
    if let Some(rng) = &mut client.edge_case_rng {
        item::add_edge_case_attributes(rng, &mut item);
    }
    item
}

/// Sometimes picks a ReturnValues setting: `NONE` or one of `kinds`. The consistency checker treats a returned item as
/// a read.
pub(super) fn return_values(client: &mut Client, kinds: &[&str]) -> Option<String> {
    if client.rng.chance_per_mille(600) {
        return None;
    }
    let kind = client.rng.pick("NONE", kinds);
    Some(kind.to_owned())
}

pub(super) fn put(client: &mut Client, table: TableRef<'_>) -> Request {
    let key = client.random_key_number(table.shape);
    PutItemInput {
        table_name: table.name.to_owned(),
        item: full_item(client, table, key, None),
        return_values: return_values(client, &["ALL_OLD"]),
        ..PutItemInput::default()
    }
    .into()
}

pub(super) fn delete(client: &mut Client, table: TableRef<'_>) -> Request {
    let key = client.random_key_number(table.shape);
    DeleteItemInput {
        table_name: table.name.to_owned(),
        key: table.key(key),
        return_values: return_values(client, &["ALL_OLD"]),
        ..DeleteItemInput::default()
    }
    .into()
}

/// An UpdateItem that increments the counter.
pub(super) fn increment_counter(client: &mut Client, table: TableRef<'_>) -> Request {
    let key = client.random_key_number(table.shape);
    let increment = WireValue::N(client.rng.between(1, 3).to_string());
    let mut input = UpdateItemInput {
        table_name: table.name.to_owned(),
        key: table.key(key),
        return_values: return_values(client, &["UPDATED_NEW", "UPDATED_OLD", "ALL_NEW"]),
        ..UpdateItemInput::default()
    };
    if client.uses_legacy_parameters() {
        input.attribute_updates = Some(BTreeMap::from([legacy::update(COUNTER, "ADD", Some(increment))]));
    } else {
        input.update_expression = Some(format!("ADD #{COUNTER} :by"));
        input.expression_attribute_names = name_placeholders(&[COUNTER]);
        input.expression_attribute_values = Some(WireItem::from([(":by".to_owned(), increment)]));
    }
    input.into()
}

/// An update in both notations: an expression with its placeholders, and the legacy AttributeUpdates.
pub(super) struct Assignment {
    pub expression: String,
    pub names: BTreeMap<String, String>,
    pub values: WireItem,
    pub updates: BTreeMap<String, AttributeValueUpdate>,
}

/// Generates an update that sets the [`VALUE`] attribute, and sometimes changes the index keys.
pub(super) fn assignment(
    client: &mut Client,
    table: TableRef<'_>,
    key: u32,
    batch_position: Option<usize>,
) -> Assignment {
    let unique_value = client.unique_write_value(batch_position);
    let value = item::value(&mut client.rng, client.profile.values, &unique_value);
    client.record_written_value(table.index, key, &value);
    let mut attribute_names = vec![VALUE];
    let value = WireValue::S(value);
    let mut updates = BTreeMap::from([legacy::update(VALUE, "PUT", Some(value.clone()))]);
    let mut values = WireItem::from([(":v".to_owned(), value)]);
    let mut expression = format!("SET #{VALUE} = :v");
    if client.rng.chance_per_mille(200) {
        attribute_names.push(GROUP);
        let group = item::group(&mut client.rng, table);
        updates.extend([legacy::update(GROUP, "PUT", Some(group.clone()))]);
        values.insert(":g".to_owned(), group);
        expression.push_str(&format!(", #{GROUP} = :g"));
    }
    match client.rng.below(10) {
        0 => {
            attribute_names.push(ORDER);
            let order = item::order(&mut client.rng, table);
            updates.extend([legacy::update(ORDER, "PUT", Some(order.clone()))]);
            values.insert(":l".to_owned(), order);
            expression.push_str(&format!(", #{ORDER} = :l"));
        }
        1 => {
            attribute_names.push(ORDER);
            updates.extend([legacy::update(ORDER, "DELETE", None)]);
            expression.push_str(&format!(" REMOVE #{ORDER}"));
        }
        _ => {}
    }
    Assignment { expression, names: name_placeholders(&attribute_names).unwrap_or_default(), values, updates }
}

/// An UpdateItem that sets a new value.
pub(super) fn set(client: &mut Client, table: TableRef<'_>) -> Request {
    let key = client.random_key_number(table.shape);
    let assignment = assignment(client, table, key, None);
    let mut input = UpdateItemInput {
        table_name: table.name.to_owned(),
        key: table.key(key),
        return_values: return_values(client, &["ALL_OLD", "ALL_NEW", "UPDATED_OLD"]),
        ..UpdateItemInput::default()
    };
    if client.uses_legacy_parameters() {
        input.attribute_updates = Some(assignment.updates);
    } else {
        input.update_expression = Some(assignment.expression);
        input.expression_attribute_names = Some(assignment.names);
        input.expression_attribute_values = Some(assignment.values);
    }
    input.into()
}
