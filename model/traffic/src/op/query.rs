//! Reads of many items: Query, Scan.

use lookback_protocol::wire::query::{QueryInput, ScanInput};
use lookback_protocol::wire::{Request, WireItem, WireValue};

use super::names;
use crate::client::{Client, TableRef};
use crate::item::{self, GROUP};
use crate::table::{GLOBAL_INDEX, HASH, LOCAL_INDEX};

/// Sometimes sets a small page size. The checker treats each page as a separate read.
fn limit(client: &mut Client) -> Option<i32> {
    client
        .draws
        .chance(400)
        .then(|| client.draws.between(1, 8) as i32)
}

/// Sometimes picks an index of the table.
fn index(client: &mut Client, table: TableRef<'_>) -> Option<&'static str> {
    let local = table.shape.local_index().map(|_| LOCAL_INDEX);
    let global = table.shape.global_index.map(|_| GLOBAL_INDEX);
    client.draws.pick(None, &[None, local, global])
}

/// A global index is never read with strong consistency.
fn strong(client: &mut Client, index: Option<&str>) -> Option<bool> {
    let strong = client.draws.chance(750) && index != Some(GLOBAL_INDEX);
    strong.then_some(true)
}

pub(super) fn query(client: &mut Client, table: TableRef<'_>) -> Request {
    let index = index(client, table);
    let (attribute, value) = if index == Some(GLOBAL_INDEX) {
        (GROUP, item::group(&mut client.draws, table))
    } else {
        let key = client.key(table.shape);
        let hash = table.key(key).remove(HASH);
        (HASH, hash.unwrap_or(WireValue::Empty))
    };
    QueryInput {
        table_name: table.name.to_owned(),
        index_name: index.map(str::to_owned),
        limit: limit(client),
        consistent_read: strong(client, index),
        scan_index_forward: client.draws.chance(300).then_some(false),
        key_condition_expression: Some(format!("#{attribute} = :key")),
        expression_attribute_names: names(&[attribute]),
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
        consistent_read: strong(client, index),
        ..ScanInput::default()
    }
    .into()
}
