//! Conditional writes of one item.

use std::collections::BTreeMap;

use lookback_protocol::wire::item::{DeleteItemInput, PutItemInput, UpdateItemInput};
use lookback_protocol::wire::legacy::ExpectedAttributeValue;
use lookback_protocol::wire::{Request, WireItem, WireValue};

use super::legacy;
use super::write::{assignment, full_item, return_values};
use crate::client::{Client, TableRef};
use crate::item::{COUNTER, VALUE};
use crate::table::HASH;

/// A condition in both notations: an expression with its placeholders, and the legacy Expected.
pub(super) struct Condition {
    pub expression: String,
    pub names: BTreeMap<String, String>,
    pub values: WireItem,
    expected: BTreeMap<String, ExpectedAttributeValue>,
}

impl Condition {
    /// `value` is the placeholder and value of the operand in `expression`, if it has one.
    fn new(
        expression: &str,
        attribute: &str,
        value: Option<(&str, WireValue)>,
        expected: ExpectedAttributeValue,
    ) -> Self {
        Self {
            expression: expression.to_owned(),
            names: [(format!("#{attribute}"), attribute.to_owned())].into(),
            values: value.map(|(name, value)| (name.to_owned(), value)).into_iter().collect(),
            expected: [(attribute.to_owned(), expected)].into(),
        }
    }
}

/// Draws a condition, usually a compare-and-swap against this client's last write. Call it before generating
/// the write's new value, which replaces the client's record of its last write.
pub(super) fn condition(client: &mut Client, table: TableRef<'_>, key: u32) -> Condition {
    let last_written = client.last_written(table.index, key).cloned();
    match (last_written, client.rng.below(10)) {
        (Some(last_written), 0..6) => {
            let old_value = WireValue::S(last_written);
            Condition::new(
                &format!("#{VALUE} = :old"),
                VALUE,
                Some((":old", old_value.clone())),
                legacy::expect_value(old_value),
            )
        }
        (_, 6) => {
            let limit = WireValue::N(client.rng.below(1_000).to_string());
            Condition::new(
                &format!("#{COUNTER} < :most"),
                COUNTER,
                Some((":most", limit.clone())),
                legacy::expect_comparison("LT", vec![limit]),
            )
        }
        (_, 7) => Condition::new(
            &format!("attribute_exists(#{HASH})"),
            HASH,
            None,
            legacy::expect_comparison("NOT_NULL", Vec::new()),
        ),
        _ => Condition::new(&format!("attribute_not_exists(#{HASH})"), HASH, None, legacy::expect_absent()),
    }
}

fn non_empty(values: WireItem) -> Option<WireItem> {
    Some(values).filter(|values| !values.is_empty())
}

/// Sometimes requests the old item on failure. The consistency checker treats a returned item as a read.
fn return_values_on_failure(client: &mut Client) -> Option<String> {
    client.rng.chance_per_mille(400).then(|| "ALL_OLD".to_owned())
}

pub(super) fn put(client: &mut Client, table: TableRef<'_>) -> Request {
    let key = client.random_key_number(table.shape);
    let condition = condition(client, table, key);
    let mut input = PutItemInput {
        table_name: table.name.to_owned(),
        item: full_item(client, table, key, None),
        return_values: return_values(client, &["ALL_OLD"]),
        ..PutItemInput::default()
    };
    let return_values_on_failure = return_values_on_failure(client);
    if client.uses_legacy_parameters() {
        input.expected = Some(condition.expected);
    } else {
        input.condition_expression = Some(condition.expression);
        input.expression_attribute_names = Some(condition.names);
        input.expression_attribute_values = non_empty(condition.values);
        input.return_values_on_condition_check_failure = return_values_on_failure;
    }
    input.into()
}

pub(super) fn update(client: &mut Client, table: TableRef<'_>) -> Request {
    let key = client.random_key_number(table.shape);
    let mut condition = condition(client, table, key);
    let assignment = assignment(client, table, key, None);
    let mut input = UpdateItemInput {
        table_name: table.name.to_owned(),
        key: table.key(key),
        return_values: return_values(client, &["ALL_OLD", "ALL_NEW", "UPDATED_NEW"]),
        ..UpdateItemInput::default()
    };
    let return_values_on_failure = return_values_on_failure(client);
    if client.uses_legacy_parameters() {
        input.attribute_updates = Some(assignment.updates);
        input.expected = Some(condition.expected);
    } else {
        condition.names.extend(assignment.names);
        condition.values.extend(assignment.values);
        input.update_expression = Some(assignment.expression);
        input.condition_expression = Some(condition.expression);
        input.expression_attribute_names = Some(condition.names);
        input.expression_attribute_values = non_empty(condition.values);
        input.return_values_on_condition_check_failure = return_values_on_failure;
    }
    input.into()
}

pub(super) fn delete(client: &mut Client, table: TableRef<'_>) -> Request {
    let key = client.random_key_number(table.shape);
    let condition = condition(client, table, key);
    let mut input = DeleteItemInput {
        table_name: table.name.to_owned(),
        key: table.key(key),
        return_values: return_values(client, &["ALL_OLD"]),
        ..DeleteItemInput::default()
    };
    let return_values_on_failure = return_values_on_failure(client);
    if client.uses_legacy_parameters() {
        input.expected = Some(condition.expected);
    } else {
        input.condition_expression = Some(condition.expression);
        input.expression_attribute_names = Some(condition.names);
        input.expression_attribute_values = non_empty(condition.values);
        input.return_values_on_condition_check_failure = return_values_on_failure;
    }
    input.into()
}
