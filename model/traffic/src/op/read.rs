//! Reads of one item.

use lookback_protocol::wire::Request;
use lookback_protocol::wire::item::GetItemInput;

use crate::client::{Client, TableRef};

pub(super) fn get(client: &mut Client, table: TableRef<'_>, is_consistent: bool) -> Request {
    let key = client.random_key_number(table.shape);
    GetItemInput {
        table_name: table.name.to_owned(),
        key: table.key(key),
        consistent_read: is_consistent.then_some(true),
        ..GetItemInput::default()
    }
    .into()
}
