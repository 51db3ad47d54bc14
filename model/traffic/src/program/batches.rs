//! Batches and transactions.

use serde_json::{Map, Value, json};

use super::ProgramStep;
use super::generator::Generator;
use super::placeholders::Placeholders;
use super::tables::{TablePlan, set};

impl Generator<'_> {
    pub fn batch_get(&mut self, tables: &[TablePlan]) -> ProgramStep {
        let mut items = Map::new();
        for table in self.pick_tables(tables) {
            let keys = self.distinct_keys(table, 1, 5);
            let mut request = json!({ "Keys": keys });
            self.add_get_options(&mut request);
            items.insert(table.name.to_owned(), request);
        }
        if self.should_malform() {
            items.insert(
                // A table that does not exist.
                "${t}-none".to_owned(),
                json!({ "Keys": [{ "pk": { "S": "a" } }] }),
            );
        }
        let mut body = json!({ "RequestItems": items });
        self.add_return_capacity(&mut body);
        ProgramStep::new("BatchGetItem", body)
    }

    pub fn batch_write(&mut self, tables: &[TablePlan]) -> ProgramStep {
        let mut items = Map::new();
        for table in self.pick_tables(tables) {
            let keys =
                if self.should_malform() { self.distinct_keys(table, 0, 30) } else { self.distinct_keys(table, 1, 5) };
            let mut requests = Vec::new();
            for key in keys {
                requests.push(if self.chance_per_mille(350) {
                    json!({ "DeleteRequest": { "Key": key } })
                } else {
                    let mut item = self.item(table);
                    if let Value::Object(key) = key {
                        item.extend(key);
                    }
                    json!({ "PutRequest": { "Item": item } })
                });
            }
            if self.should_malform() {
                requests.push(match self.between(0, 2) {
                    0 => json!({}),
                    1 => json!({ "PutRequest": {}, "DeleteRequest": {} }),
                    _ => json!({ "PutRequest": { "Item": self.item(table) } }),
                });
            }
            items.insert(table.name.to_owned(), requests.into());
        }
        let mut body = json!({ "RequestItems": items });
        self.add_return_capacity(&mut body);
        self.add_return_metrics(&mut body);
        ProgramStep::new("BatchWriteItem", body)
    }

    pub fn transact_get(&mut self, tables: &[TablePlan]) -> ProgramStep {
        let mut items = Vec::new();
        for table in self.pick_tables(tables) {
            for key in self.distinct_keys(table, 1, 3) {
                let mut get = json!({ "TableName": table.name, "Key": key });
                if self.chance_per_mille(300) {
                    let mut placeholders = Placeholders::default();
                    set(&mut get, "ProjectionExpression", self.projection(&mut placeholders));
                    placeholders.finish(self, &mut get);
                }
                items.push(json!({ "Get": get }));
            }
        }
        if self.should_malform() {
            items.push(json!({}));
        }
        let mut body = json!({ "TransactItems": items });
        self.add_return_capacity(&mut body);
        ProgramStep::new("TransactGetItems", body)
    }

    pub fn transact_write(&mut self, tables: &[TablePlan]) -> ProgramStep {
        let mut items = Vec::new();
        for table in self.pick_tables(tables) {
            for key in self.distinct_keys(table, 1, 3) {
                let action = self.action(table, key);
                items.push(action);
            }
        }
        if self.should_malform() {
            match items.first().cloned() {
                Some(first) if self.chance_per_mille(500) => items.push(first),
                _ => items.push(json!({})),
            }
        }
        let mut body = json!({ "TransactItems": items });
        if self.chance_per_mille(200) {
            let token = self.pick("${t}-1", &["${t}-2", "${t}-3"]).to_owned();
            let token = if self.should_malform() {
                // One character more than the limit.
                "x".repeat(37)
            } else {
                token
            };
            set(&mut body, "ClientRequestToken", token);
        }
        self.add_return_capacity(&mut body);
        self.add_return_metrics(&mut body);
        ProgramStep::new("TransactWriteItems", body)
    }

    /// Put, Update, Delete or ConditionCheck of one key.
    fn action(&mut self, table: &TablePlan, key: Value) -> Value {
        let mut placeholders = Placeholders::default();
        let mut request = json!({ "TableName": table.name });
        let kind = self.pick("Put", &["Update", "Delete", "ConditionCheck"]);
        if kind == "Put" {
            let mut item = self.item(table);
            if let Value::Object(key) = key {
                item.extend(key);
            }
            set(&mut request, "Item", item);
        } else {
            set(&mut request, "Key", key);
        }
        if kind == "Update" {
            set(&mut request, "UpdateExpression", self.update(&mut placeholders, table));
        }
        if kind == "ConditionCheck" || self.chance_per_mille(250) {
            let text = if self.chance_per_mille(600) {
                self.pick("attribute_exists(pk)", &["attribute_not_exists(n)", "attribute_not_exists(pk)"]).to_owned()
            } else {
                self.condition(&mut placeholders, 1)
            };
            set(&mut request, "ConditionExpression", text);
            if self.chance_per_mille(300) {
                set(&mut request, "ReturnValuesOnConditionCheckFailure", self.pick("ALL_OLD", &["NONE"]));
            }
        }
        placeholders.finish(self, &mut request);
        json!({ kind: request })
    }

    /// Picks one random table, or all of them.
    fn pick_tables<'t>(&mut self, tables: &'t [TablePlan]) -> Vec<&'t TablePlan> {
        let count = tables.len() as u64;
        if self.chance_per_mille(400) {
            return tables.iter().collect();
        }
        let position = self.between(0, count.saturating_sub(1)) as usize;
        tables.get(position).into_iter().collect()
    }

    /// Random keys without duplicates, unless the request is deliberately malformed.
    fn distinct_keys(&mut self, table: &TablePlan, count_min: u64, count_max: u64) -> Vec<Value> {
        let mut keys: Vec<Value> = Vec::new();
        for _ in 0..self.between(count_min, count_max) {
            let key = Value::Object(self.key(table));
            // 100 and 1e2 are one number.
            let normalised = key.to_string().replace("1e2", "100");
            if !keys.iter().any(|known| known.to_string().replace("1e2", "100") == normalised) || self.should_malform()
            {
                keys.push(key);
            }
        }
        keys
    }
}
