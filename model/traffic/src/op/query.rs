//! Reads of many items: Query, Scan.

use lookback_protocol::wire::query::{QueryInput, ScanInput};
use lookback_protocol::wire::{Request, WireItem, WireValue};

use super::name_placeholders;
use crate::client::{Client, TableRef};
use crate::item::{self, GROUP};
use crate::table::{GLOBAL_INDEX, HASH, LOCAL_INDEX};

/// Sometimes sets a small page size. The checker treats each page as a separate read.
fn limit(client: &mut Client) -> Option<i32> {
    client.rng.chance_per_mille(400).then(|| client.rng.between(1, 8) as i32)
}

/// Sometimes picks an index of the table.
fn index(client: &mut Client, table: TableRef<'_>) -> Option<&'static str> {
    let local = table.shape.local_index().map(|_| LOCAL_INDEX);
    let global = table.shape.global_index.map(|_| GLOBAL_INDEX);
    client.rng.pick(None, &[None, local, global])
}

/// Usually requests strong consistency, but never for a global index, which does not support it.
fn consistent_read(client: &mut Client, index: Option<&str>) -> Option<bool> {
    let strong = client.rng.chance_per_mille(750) && index != Some(GLOBAL_INDEX);
    strong.then_some(true)
}

pub(super) fn query(client: &mut Client, table: TableRef<'_>) -> Request {
    let index = index(client, table);
    let (attribute, value) = if index == Some(GLOBAL_INDEX) {
        // The global index's partition key, and a random value of it.
        (GROUP, item::group(&mut client.rng, table))
    } else {
        let key = client.random_key_number(table.shape);
        let hash = table.key(key).remove(HASH);
        (HASH, hash.unwrap_or(WireValue::Empty))
    };
    QueryInput {
        table_name: table.name.to_owned(),
        index_name: index.map(str::to_owned),
        limit: limit(client),
        consistent_read: consistent_read(client, index),
        scan_index_forward: client.rng.chance_per_mille(300).then_some(false),
        key_condition_expression: Some(format!("#{attribute} = :key")),
        expression_attribute_names: name_placeholders(&[attribute]),
        expression_attribute_values: Some(WireItem::from([(":key".to_owned(), value)])),
        ..QueryInput::default()
    }
    .into()
}

pub(super) fn scan(client: &mut Client, table: TableRef<'_>) -> Request {
    let index = index(client, table);
    ScanInput {
        table_name: table.name.to_owned(),
        index_name: index.map(str::to_owned),
        limit: limit(client),
        consistent_read: consistent_read(client, index),
        ..ScanInput::default()
    }
    .into()
}
