//! Calls on tables, their settings and tags.

use serde_json::{Value, json};

use super::ProgramStep;
use super::generator::Generator;
use super::tables::{TablePlan, set};

impl Generator<'_> {
    /// A random control-plane call.
    pub fn control_plane_call(&mut self, table: &TablePlan) -> ProgramStep {
        // `${t}` and `${u}` stand for the names of the program's tables. `${t}-none` is a table that does not exist.
        let name = if self.should_malform() { self.pick("${t}-none", &["", "ab", "a b", "${t}!"]) } else { table.name };
        let table_name_body = json!({ "TableName": name });
        let arn = if table.name == super::FIRST_TABLE { "${t.arn}" } else { "${u.arn}" };
        let arn = if self.should_malform() {
            self.pick("arn:aws:dynamodb:us-east-1:111122223333:table/none-at-all", &["", "x"])
        } else {
            arn
        };
        match self.between(0, 15) {
            0..=2 => ProgramStep::new("DescribeTable", table_name_body),
            3..=4 => self.update_table(table, table_name_body),
            5 => ProgramStep::new("CreateTable", self.invalid_create_table(table)),
            6 => ProgramStep::new("DescribeTimeToLive", table_name_body),
            7 => {
                let mut body = table_name_body;
                let attribute = if self.should_malform() { "" } else { "expires" };
                set(
                    &mut body,
                    "TimeToLiveSpecification",
                    json!({ "Enabled": self.chance_per_mille(800), "AttributeName": attribute }),
                );
                ProgramStep::new("UpdateTimeToLive", body)
            }
            8 => {
                let key = if self.should_malform() { self.pick("", &["aws:x"]) } else { self.pick("team", &["cost"]) };
                ProgramStep::new(
                    "TagResource",
                    json!({ "ResourceArn": arn, "Tags": [{ "Key": key, "Value": self.pick("a", &["b", ""]) }] }),
                )
            }
            9 => ProgramStep::new(
                "UntagResource",
                json!({ "ResourceArn": arn, "TagKeys": [self.pick("team", &["none"])] }),
            ),
            10..=11 => ProgramStep::new("ListTagsOfResource", json!({ "ResourceArn": arn })),
            12 => ProgramStep::new("ListTables", json!({ "Limit": self.pick(1, &[100, 0, 101, -1]) })),
            13 => ProgramStep::new("ListTables", json!({ "ExclusiveStartTableName": self.pick("${t}", &["", "a b"]) })),
            14 => ProgramStep::new("DescribeLimits", json!({})),
            _ => ProgramStep::new("DeleteTable", json!({ "TableName": self.pick("${t}-none", &["a", "no such"]) })),
        }
    }

    fn update_table(&mut self, table: &TablePlan, mut body: Value) -> ProgramStep {
        let has_index = |name: &str| table.indexes.iter().any(|index| index.name == name);
        match self.between(0, 7) {
            0 if has_index("by-group") || self.should_malform() => {
                set(&mut body, "GlobalSecondaryIndexUpdates", json!([{ "Delete": { "IndexName": "by-group" } }]))
            }
            1..=2 => {
                set(&mut body, "AttributeDefinitions", json!([{ "AttributeName": "name", "AttributeType": "S" }]));
                let create = json!({
                    "IndexName": "by-name",
                    "KeySchema": [{ "AttributeName": "name", "KeyType": "HASH" }],
                    "Projection": { "ProjectionType": "ALL" },
                });
                set(&mut body, "GlobalSecondaryIndexUpdates", json!([{ "Create": create }]));
            }
            3 => set(&mut body, "BillingMode", "PAY_PER_REQUEST"),
            4 => {
                // Setting throughput on an on-demand table also requires a change of the billing mode.
                if table.create.get("ProvisionedThroughput").is_none() && !self.should_malform() {
                    set(&mut body, "BillingMode", "PROVISIONED");
                }
                let units = if self.should_malform() { self.pick(0, &[-1]) } else { self.pick(6, &[7, 5]) };
                set(&mut body, "ProvisionedThroughput", json!({ "ReadCapacityUnits": units, "WriteCapacityUnits": 6 }));
            }
            5 => set(&mut body, "DeletionProtectionEnabled", false),
            6 => set(&mut body, "TableClass", self.pick("STANDARD", &["STANDARD_INFREQUENT_ACCESS", "GOLD"])),
            _ => {}
        }
        ProgramStep::new("UpdateTable", body)
    }

    /// A CreateTable request for an existing name, or for another name with one parameter replaced. The replacement is
    /// invalid, except that a few billing modes and throughputs are valid for a provisioned table.
    fn invalid_create_table(&mut self, table: &TablePlan) -> Value {
        let mut body = table.create.clone();
        if self.chance_per_mille(150) {
            return body;
        }
        set(&mut body, "TableName", "${t}-x");
        match self.between(0, 11) {
            0 => set(&mut body, "AttributeDefinitions", json!([])),
            1 => set(&mut body, "KeySchema", json!([])),
            2 => set(&mut body, "KeySchema", json!([{ "AttributeName": "pk", "KeyType": "RANGE" }])),
            3 => set(
                &mut body,
                "KeySchema",
                json!([{ "AttributeName": "pk", "KeyType": "HASH" }, { "AttributeName": "pk", "KeyType": "RANGE" }]),
            ),
            4 => set(&mut body, "AttributeDefinitions", json!([{ "AttributeName": "pk", "AttributeType": "BOOL" }])),
            5 => set(&mut body, "AttributeDefinitions", json!([{ "AttributeName": "other", "AttributeType": "S" }])),
            6 => set(&mut body, "BillingMode", self.pick("FREE", &["PROVISIONED"])),
            7 => set(
                &mut body,
                "ProvisionedThroughput",
                json!({ "ReadCapacityUnits": self.pick(0, &[1, -1]), "WriteCapacityUnits": 1 }),
            ),
            8 => set(&mut body, "GlobalSecondaryIndexes", json!([])),
            9 => set(&mut body, "LocalSecondaryIndexes", json!([])),
            10 => set(&mut body, "TableName", self.pick("ab", &["", "a b"])),
            _ => set(&mut body, "TableClass", "GOLD"),
        }
        body
    }
}
