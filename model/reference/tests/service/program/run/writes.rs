//! Steps that change items: writes, transactions and time to live.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{ProgramRunner, key_name};
use crate::fixture::{Items, wire_item};

impl ProgramRunner {
    /// Sends a write and applies it to the oracle. The write may be rejected only if the table is not ACTIVE.
    /// `expected_writes` maps the current items and the response to the keys written, where `None` deletes.
    pub(super) fn write(
        &mut self,
        name: &str,
        operation: &str,
        input: Value,
        expected_writes: impl Fn(&Items, &Value) -> Vec<(String, Option<Value>)>,
    ) {
        match self.aws.call(operation, input) {
            Ok(answer) => {
                let history = &mut self.histories[self.history_index_by_name[name]];
                let writes = expected_writes(history.items(), &answer);
                history.write(self.aws.now_us, writes);
                self.tally.writes += 1;
            }
            Err(error) => {
                assert_eq!(error.code, "ResourceNotFoundException");
                assert_ne!(self.aws.table_status(name), "ACTIVE");
            }
        }
    }

    /// Sends a BatchWriteItem of (key, value) writes, where `None` deletes. The oracle skips the unprocessed items.
    pub(super) fn batch_write(&mut self, name: &str, writes: &[(u8, Option<u8>)]) {
        let requests: Vec<Value> = writes
            .iter()
            .map(|(key, value)| match value {
                Some(value) => {
                    json!({"PutRequest": {"Item": wire_item(&item(&key_name(*key), *value))}})
                }
                None => json!({"DeleteRequest": {"Key": {"pk": {"S": key_name(*key)}}}}),
            })
            .collect();
        let input = json!({"RequestItems": {name: requests}});
        self.write(name, "BatchWriteItem", input, |_, answer| {
            let unprocessed = answer["UnprocessedItems"][name].as_array();
            let was_processed =
                |request: &&Value| !unprocessed.is_some_and(|unprocessed| unprocessed.contains(request));
            let requests_and_writes = requests.iter().zip(writes);
            requests_and_writes
                .filter(|(request, _)| was_processed(request))
                .map(|(_, (key, value))| (key_name(*key), value.map(|v| item(&key_name(*key), v))))
                .collect()
        });
    }

    /// Sends a transaction of (table, key, value) writes, where `None` deletes. `fails` adds a condition that is false.
    pub(super) fn transact(&mut self, writes: &[(usize, u8, Option<u8>)], fails: bool) {
        let writes: BTreeMap<(String, String), Option<u8>> =
            writes.iter().map(|(table, key, value)| ((self.table_name(*table), key_name(*key)), *value)).collect();
        let mut transact_items: Vec<Value> = writes
            .iter()
            .map(|((table, key), value)| match value {
                Some(value) => {
                    json!({"Put": {"TableName": table, "Item": wire_item(&item(key, *value))}})
                }
                None => json!({"Delete": {"TableName": table, "Key": {"pk": {"S": key}}}}),
            })
            .collect();
        let tables: BTreeSet<&String> = writes.keys().map(|(table, _)| table).collect();
        if fails {
            transact_items.push(json!({"ConditionCheck": {
                "TableName": tables.first().unwrap(),
                "Key": {"pk": {"S": "never"}},
                "ConditionExpression": "attribute_exists(pk)",
            }}));
        }
        let input = json!({"TransactItems": transact_items});
        match self.aws.call("TransactWriteItems", input) {
            Ok(_) => {
                assert!(!fails, "a transaction with a false condition succeeded");
                for table in tables {
                    let history = &mut self.histories[self.history_index_by_name[table]];
                    let writes = writes.iter().filter(|((name, _), _)| name == table);
                    let writes = writes.map(|((_, key), value)| (key.clone(), value.map(|v| item(key, v)))).collect();
                    history.write(self.aws.now_us, writes);
                }
                self.tally.transactions += 1;
            }
            Err(error) if error.code == "TransactionCanceledException" => {
                assert!(fails, "{error:?}");
                self.tally.cancelled_transactions += 1;
            }
            Err(error) => {
                assert_eq!(error.code, "ResourceNotFoundException");
                let statuses: Vec<String> = tables.into_iter().map(|table| self.aws.table_status(table)).collect();
                assert!(statuses.iter().any(|status| status != "ACTIVE"), "{statuses:?}");
            }
        }
    }

    /// Enables or disables TTL, and updates the oracle if the request is accepted.
    pub(super) fn set_time_to_live(&mut self, name: &str, enabled: bool) {
        let specification = json!({"Enabled": enabled, "AttributeName": "ttl"});
        let input = json!({"TableName": name, "TimeToLiveSpecification": specification});
        if self.aws.call("UpdateTimeToLive", input).is_ok() {
            let since_us = enabled.then_some(self.aws.now_us);
            self.histories[self.history_index_by_name[name]].ttl_enabled_us = since_us;
        }
    }
}

fn item(key: &str, value: u8) -> Value {
    json!({"pk": key, "v": value})
}
