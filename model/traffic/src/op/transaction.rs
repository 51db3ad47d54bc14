//! Transactions.

use lookback_protocol::wire::Request;
use lookback_protocol::wire::transaction::{
    ConditionCheck, Delete, Get, Put, TransactGetItem, TransactGetItemsInput, TransactWriteItem,
    TransactWriteItemsInput, Update,
};

use super::batch::random_key_numbers;
use super::conditional::condition;
use super::write::{assignment, full_item};
use crate::client::{Client, TableRef};

/// The maximum number of items in a generated transaction.
const ITEMS_MAX: u64 = 5;

pub(super) fn write(client: &mut Client, table: TableRef<'_>) -> Request {
    let mut items = Vec::new();
    for (batch_position, key) in random_key_numbers(client, table, ITEMS_MAX).into_iter().enumerate() {
        items.push(action(client, table, key, batch_position));
    }
    TransactWriteItemsInput {
        transact_items: items,
        client_request_token: Some(client.unique_write_value(None)),
        ..TransactWriteItemsInput::default()
    }
    .into()
}

/// A random Put, Update, Delete or ConditionCheck. Conditions are rare, because one failure cancels the whole
/// transaction.
fn action(client: &mut Client, table: TableRef<'_>, key: u32, batch_position: usize) -> TransactWriteItem {
    let table_name = table.name.to_owned();
    let mut action = TransactWriteItem::default();
    match client.rng.below(20) {
        0..9 => {
            action.put =
                Some(Put { item: full_item(client, table, key, Some(batch_position)), table_name, ..Put::default() });
        }
        9..15 => {
            let assignment = assignment(client, table, key, Some(batch_position));
            action.update = Some(Update {
                key: table.key(key),
                update_expression: assignment.expression,
                table_name,
                expression_attribute_names: Some(assignment.names),
                expression_attribute_values: Some(assignment.values),
                ..Update::default()
            });
        }
        15..18 => {
            action.delete = Some(Delete { key: table.key(key), table_name, ..Delete::default() });
        }
        _ => {
            let condition = condition(client, table, key);
            action.condition_check = Some(ConditionCheck {
                key: table.key(key),
                table_name,
                condition_expression: condition.expression,
                expression_attribute_names: Some(condition.names),
                expression_attribute_values: Some(condition.values).filter(|values| !values.is_empty()),
                ..ConditionCheck::default()
            });
        }
    }
    action
}

pub(super) fn get(client: &mut Client, table: TableRef<'_>) -> Request {
    let gets = random_key_numbers(client, table, ITEMS_MAX).into_iter().map(|key| {
        let get = Get { key: table.key(key), table_name: table.name.to_owned(), ..Get::default() };
        TransactGetItem { get }
    });
    TransactGetItemsInput { transact_items: gets.collect(), ..TransactGetItemsInput::default() }.into()
}
