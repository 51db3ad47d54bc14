//! Query and Scan.

use serde_json::{Value, json};

use super::generator::Generator;
use super::placeholders::Placeholders;
use super::tables::{IndexPlan, TablePlan, set};
use super::{ProgramStep, Reading};

impl Generator<'_> {
    pub fn query(&mut self, table: &TablePlan) -> ProgramStep {
        let mut body = json!({ "TableName": table.name });
        let index = self.pick_index(table, &mut body);
        let (hash, range) = match &index {
            Some(index) => (index.hash, index.range),
            None => (("pk", table.hash), table.range.map(|kind| ("sk", kind))),
        };
        let mut placeholders = Placeholders::default();
        if self.should_use_legacy() {
            set(&mut body, "KeyConditions", self.key_conditions(hash, range));
            if self.chance_per_mille(400) {
                set(&mut body, "QueryFilter", self.legacy_filter());
                if self.chance_per_mille(400) {
                    self.add_conditional_operator(&mut body);
                }
            }
            if self.should_malform() {
                set(&mut body, "KeyConditionExpression", "pk = :v0");
            }
        } else {
            let text = self.key_condition(&mut placeholders, hash, range);
            set(&mut body, "KeyConditionExpression", text);
            if self.chance_per_mille(300) {
                set(&mut body, "FilterExpression", self.condition(&mut placeholders, 1));
            }
        }
        if self.chance_per_mille(400) {
            set(&mut body, "ScanIndexForward", self.chance_per_mille(400));
        }
        self.add_read_options(&mut body, table, index.as_ref(), placeholders);
        // Index entries with equal keys have no specified order, so single pages of an index cannot be compared.
        let reading = match &index {
            Some(_) if body.get("ExclusiveStartKey").is_some() => Reading::Outcome,
            Some(_) if body.get("Limit").is_some() => Reading::Pages,
            _ => Reading::Whole,
        };
        ProgramStep::new("Query", body).with_reading(reading)
    }

    pub fn scan(&mut self, table: &TablePlan) -> ProgramStep {
        let mut body = json!({ "TableName": table.name });
        let index = self.pick_index(table, &mut body);
        let mut placeholders = Placeholders::default();
        if self.should_use_legacy() {
            set(&mut body, "ScanFilter", self.legacy_filter());
            if self.chance_per_mille(400) {
                self.add_conditional_operator(&mut body);
            }
            if self.should_malform() {
                set(&mut body, "FilterExpression", "attribute_exists(n)");
            }
        } else if self.chance_per_mille(400) {
            set(&mut body, "FilterExpression", self.condition(&mut placeholders, 2));
        }
        self.add_read_options(&mut body, table, index.as_ref(), placeholders);
        if self.chance_per_mille(150) {
            let total_segments =
                if self.should_malform() { self.pick(0, &[-1, 1_000_001]) } else { self.pick(1, &[2, 3, 4]) };
            let segment = if self.should_malform() { self.pick(total_segments, &[-1, 9]) } else { 0 };
            set(&mut body, "TotalSegments", total_segments);
            if !self.should_malform() {
                set(&mut body, "Segment", segment);
            }
        }
        // A Scan has no specified order, so single pages cannot be compared.
        let reading = if body.get("ExclusiveStartKey").is_some() { Reading::Outcome } else { Reading::Pages };
        ProgramStep::new("Scan", body).with_reading(reading)
    }

    /// Sometimes adds an IndexName to `body`, and returns that index. `None` if there is no name or an invalid one.
    fn pick_index(&mut self, table: &TablePlan, body: &mut Value) -> Option<IndexPlan> {
        if self.should_malform() {
            set(body, "IndexName", self.pick("by-nothing", &["", "a b", "x"]));
            return None;
        }
        let count = table.indexes.len() as u64;
        if count == 0 || !self.chance_per_mille(450) {
            return None;
        }
        let position = self.between(0, count - 1) as usize;
        let index = table.indexes.get(position).cloned()?;
        set(body, "IndexName", index.name);
        Some(index)
    }

    /// Adds the parameters that Query and Scan share.
    fn add_read_options(
        &mut self,
        body: &mut Value,
        table: &TablePlan,
        index: Option<&IndexPlan>,
        mut placeholders: Placeholders,
    ) {
        let is_global_index = index.is_some_and(|index| index.is_global);
        if self.chance_per_mille(300) && (!is_global_index || self.chance_per_mille(80)) {
            set(body, "ConsistentRead", self.chance_per_mille(600));
        }
        if self.chance_per_mille(300) {
            let limit =
                if self.should_malform() { self.pick(0, &[-1, 2_147_483_647]) } else { self.pick(1, &[2, 3, 5, 100]) };
            set(body, "Limit", limit);
        }
        if self.chance_per_mille(120) {
            let mut start = self.key(table);
            if let Some(index) = index {
                for (name, kind) in std::iter::once(index.hash).chain(index.range) {
                    let value = self.key_value(kind, 4);
                    start.entry(name).or_insert(value);
                }
            }
            set(body, "ExclusiveStartKey", start);
        }
        let uses_expressions = body.get("KeyConditions").is_none() && body.get("ScanFilter").is_none();
        if self.chance_per_mille(200) && (uses_expressions || self.should_malform()) {
            let text = if is_global_index && !self.chance_per_mille(100) {
                self.pick("pk", &["g", "h"]).to_owned()
            } else {
                self.projection(&mut placeholders)
            };
            set(body, "ProjectionExpression", text);
        } else if !uses_expressions && self.chance_per_mille(250) {
            set(body, "AttributesToGet", self.attributes_to_get());
        }
        if self.chance_per_mille(150) {
            let is_projected = body.get("ProjectionExpression").is_some() || body.get("AttributesToGet").is_some();
            let valid_select = match (is_projected, index) {
                (true, _) => "SPECIFIC_ATTRIBUTES",
                (false, Some(_)) => self.pick("ALL_PROJECTED_ATTRIBUTES", &["COUNT"]),
                (false, None) => self.pick("COUNT", &["ALL_ATTRIBUTES"]),
            };
            let select = if self.should_malform() || self.chance_per_mille(40) {
                self.pick("ALL_ATTRIBUTES", &["ALL_PROJECTED_ATTRIBUTES", "SPECIFIC_ATTRIBUTES", "COUNT"])
            } else {
                valid_select
            };
            let select = if self.should_malform() { "NOTHING" } else { select };
            set(body, "Select", select);
        }
        placeholders.finish(self, body);
        self.add_return_capacity(body);
    }
}
