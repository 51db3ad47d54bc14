//! BatchWriteItem and BatchGetItem, each on one table.

use lookback_protocol::wire::Request;
use lookback_protocol::wire::batch::{
    BatchGetItemInput, BatchWriteItemInput, DeleteRequest, KeysAndAttributes, PutRequest, WriteRequest,
};

use super::write::full_item;
use crate::client::{Client, TableRef};

/// The maximum number of items in a generated batch.
const ITEMS_MAX: u64 = 10;

/// Draws between 1 and `count_max` distinct key numbers.
pub(super) fn random_key_numbers(client: &mut Client, table: TableRef<'_>, count_max: u64) -> Vec<u32> {
    let wanted = client.rng.between(1, count_max);
    let popularity = client.profile.popularity;
    popularity.distinct_keys(&mut client.rng, table.shape.keys, wanted)
}

pub(super) fn write(client: &mut Client, table: TableRef<'_>) -> Request {
    let mut requests = Vec::new();
    for (batch_position, key) in random_key_numbers(client, table, ITEMS_MAX).into_iter().enumerate() {
        let request = if client.rng.chance_per_mille(750) {
            let item = full_item(client, table, key, Some(batch_position));
            WriteRequest { put_request: Some(PutRequest { item }), delete_request: None }
        } else {
            let key = table.key(key);
            WriteRequest { put_request: None, delete_request: Some(DeleteRequest { key }) }
        };
        requests.push(request);
    }
    BatchWriteItemInput { request_items: [(table.name.to_owned(), requests)].into(), ..BatchWriteItemInput::default() }
        .into()
}

pub(super) fn get(client: &mut Client, table: TableRef<'_>) -> Request {
    let chosen = random_key_numbers(client, table, ITEMS_MAX);
    let keys = KeysAndAttributes {
        keys: chosen.into_iter().map(|key| table.key(key)).collect(),
        consistent_read: client.rng.chance_per_mille(750).then_some(true),
        ..KeysAndAttributes::default()
    };
    BatchGetItemInput { request_items: [(table.name.to_owned(), keys)].into(), ..BatchGetItemInput::default() }.into()
}
