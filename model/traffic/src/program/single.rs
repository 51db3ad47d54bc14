//! Calls on one item: PutItem, GetItem, UpdateItem, DeleteItem.

use serde_json::{Value, json};

use super::ProgramStep;
use super::generator::Generator;
use super::placeholders::Placeholders;
use super::tables::{TablePlan, set};

impl Generator<'_> {
    pub fn put(&mut self, table: &TablePlan) -> ProgramStep {
        let mut body = json!({ "TableName": table.name, "Item": self.item(table) });
        self.add_condition(&mut body, Placeholders::default());
        self.add_return_options(&mut body, &["ALL_OLD", "NONE"]);
        ProgramStep::new("PutItem", body)
    }

    pub fn delete(&mut self, table: &TablePlan) -> ProgramStep {
        let mut body = json!({ "TableName": table.name, "Key": self.key(table) });
        self.add_condition(&mut body, Placeholders::default());
        self.add_return_options(&mut body, &["ALL_OLD", "NONE"]);
        ProgramStep::new("DeleteItem", body)
    }

    pub fn update_item(&mut self, table: &TablePlan) -> ProgramStep {
        let mut body = json!({ "TableName": table.name, "Key": self.key(table) });
        let mut placeholders = Placeholders::default();
        if self.should_use_legacy() {
            set(&mut body, "AttributeUpdates", self.attribute_updates());
            if self.chance_per_mille(300) {
                self.add_expected(&mut body);
            }
            if self.should_malform() {
                set(&mut body, "UpdateExpression", "REMOVE n");
            }
        } else {
            if !self.chance_per_mille(30) {
                set(&mut body, "UpdateExpression", self.update(&mut placeholders, table));
            }
            self.add_condition(&mut body, placeholders);
        }
        self.add_return_options(&mut body, &["ALL_OLD", "NONE", "ALL_NEW", "UPDATED_OLD", "UPDATED_NEW"]);
        ProgramStep::new("UpdateItem", body)
    }

    pub fn get(&mut self, table: &TablePlan) -> ProgramStep {
        let mut body = json!({ "TableName": table.name, "Key": self.key(table) });
        self.add_get_options(&mut body);
        self.add_return_capacity(&mut body);
        ProgramStep::new("GetItem", body)
    }

    /// Randomly adds ConsistentRead and a projection.
    pub fn add_get_options(&mut self, body: &mut Value) {
        if self.chance_per_mille(500) {
            set(body, "ConsistentRead", self.chance_per_mille(700));
        }
        if self.should_use_legacy() {
            set(body, "AttributesToGet", self.attributes_to_get());
            if !self.should_malform() {
                return;
            }
        }
        if self.chance_per_mille(350) {
            let mut placeholders = Placeholders::default();
            set(body, "ProjectionExpression", self.projection(&mut placeholders));
            placeholders.finish(self, body);
        } else if self.should_malform() {
            set(body, "ExpressionAttributeNames", json!({ "#n": "n" }));
        }
    }

    /// Adds a condition and its placeholders to a write.
    fn add_condition(&mut self, body: &mut Value, mut placeholders: Placeholders) {
        let has_expression = body.get("UpdateExpression").is_some();
        if !has_expression && self.should_use_legacy() {
            self.add_expected(body);
            if !self.should_malform() {
                return;
            }
        }
        if self.chance_per_mille(350) {
            set(body, "ConditionExpression", self.condition(&mut placeholders, 2));
        }
        placeholders.finish(self, body);
        if self.chance_per_mille(200) {
            let on_failure = self.pick("ALL_OLD", &["NONE"]);
            let on_failure = if self.should_malform() { "ALL_NEW" } else { on_failure };
            set(body, "ReturnValuesOnConditionCheckFailure", on_failure);
        }
    }

    fn add_expected(&mut self, body: &mut Value) {
        set(body, "Expected", self.expected());
        if self.chance_per_mille(300) {
            self.add_conditional_operator(body);
        }
    }

    /// Adds the legacy ConditionalOperator.
    pub fn add_conditional_operator(&mut self, body: &mut Value) {
        let operator = if self.should_malform() { "XOR" } else { self.pick("AND", &["OR"]) };
        set(body, "ConditionalOperator", operator);
    }

    /// Randomly adds ReturnValues, ReturnConsumedCapacity and ReturnItemCollectionMetrics.
    fn add_return_options(&mut self, body: &mut Value, valid_return_values: &[&'static str]) {
        if self.chance_per_mille(500) {
            let name = self.pick("ALL_OLD", valid_return_values);
            let name = if self.should_malform() {
                self.pick("ALL_NEW", &["UPDATED_OLD", "all_old", "SOME", ""])
            } else {
                name
            };
            set(body, "ReturnValues", name);
        }
        self.add_return_capacity(body);
        self.add_return_metrics(body);
    }

    /// Randomly adds ReturnConsumedCapacity.
    pub fn add_return_capacity(&mut self, body: &mut Value) {
        if self.chance_per_mille(150) {
            let name = self.pick("TOTAL", &["INDEXES", "NONE"]);
            let name = if self.should_malform() { "ALL" } else { name };
            set(body, "ReturnConsumedCapacity", name);
        }
    }

    /// Randomly adds ReturnItemCollectionMetrics.
    pub fn add_return_metrics(&mut self, body: &mut Value) {
        if self.chance_per_mille(80) {
            let name = self.pick("SIZE", &["NONE"]);
            let name = if self.should_malform() { "COUNT" } else { name };
            set(body, "ReturnItemCollectionMetrics", name);
        }
    }
}
