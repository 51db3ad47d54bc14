//! Reads back the settings that requests have given a table. Each has a step of its own, so that a wrong one hides no other.

use lookback_cases::json::Json;
use serde_json::{Value, json};

use crate::Machine;
use crate::operation::Name;
use crate::state::{STALE_S, Table};
use crate::step::{body, call, full_name, merged};

/// A pattern, or its opposite.
fn only_if(holds: bool, pattern: Value) -> Value {
    if holds {
        pattern
    } else {
        json!({ "$not": pattern })
    }
}

/// The clause of a field of CreateTable or UpdateTable, and the field of DescribeTable that shows it, with its pattern.
fn description<'f>(field: &'f str, value: &Value) -> Option<(&'static str, &'f str, Value)> {
    const INFREQUENT: &str = "STANDARD_INFREQUENT_ACCESS";
    Some(match field {
        "KeySchema" => ("TABLE-001", field, value.clone()),
        "AttributeDefinitions" => ("TABLE-001", field, json!({ "$contains": value })),
        "ProvisionedThroughput" | "OnDemandThroughput" => ("TABLE-005", field, value.clone()),
        "BillingMode" => {
            let on_demand = json!({ field: "PAY_PER_REQUEST" });
            (
                "TABLE-006",
                "BillingModeSummary",
                only_if(value != "PROVISIONED", on_demand),
            )
        }
        "StreamSpecification" => {
            let stream = merged(value.clone(), json!({ "StreamEnabled": true }));
            (
                "TABLE-024",
                field,
                only_if(value.at("StreamEnabled") == true, stream),
            )
        }
        "SSESpecification" => {
            let managed = json!({ "Status": "ENABLED", "SSEType": "KMS" });
            (
                "TABLE-025",
                "SSEDescription",
                only_if(value.at("Enabled") == true, managed),
            )
        }
        "TableClass" => (
            "TABLE-020",
            "TableClassSummary",
            only_if(value == INFREQUENT, json!({ field: INFREQUENT })),
        ),
        "DeletionProtectionEnabled" => ("TABLE-015", field, only_if(value == true, json!(true))),
        _ => return None,
    })
}

impl Table {
    /// Each read of a setting: its operation, its clause, and the pattern of its response.
    fn descriptions(&self) -> Vec<(&'static str, &'static str, Value)> {
        let fields = self.requested.fields("");
        let mut fields = Vec::from_iter(fields.filter_map(|(name, it)| description(name, it)));
        // The indexes that a copy inherits are compared with the reference model.
        let definition = &self.shape.definition;
        for index in definition.indexes.iter().filter(|_| self.is_created()) {
            let (mut input, mut capacity) = (index.input(), definition.index_capacity(index));
            if let Some(names) = input.pointer_mut("/Projection/NonKeyAttributes") {
                *names = json!({ "$unordered": names });
            }
            let (clause, field) = match index.is_local {
                true => ("TABLE-008", "LocalSecondaryIndexes"),
                false => ("TABLE-011", "GlobalSecondaryIndexes"),
            };
            fields.push((clause, field, json!({ "$contains": [input] })));
            if capacity != json!({}) {
                capacity.set("IndexName", index.name);
                fields.push(("TABLE-005", field, json!({ "$contains": [capacity] })));
            }
        }
        let of_table = |(clause, field, it): (_, &str, _)| {
            ("DescribeTable", clause, json!({ "Table": { field: it } }))
        };
        let mut reads = Vec::from_iter(fields.into_iter().map(of_table));
        if let Some(tags) = self.requested.get("Tags") {
            reads.push((
                "ListTagsOfResource",
                "TAG-001",
                json!({ "Tags": { "$unordered": tags } }),
            ));
        }
        if let Some(asked) = self.requested.get("TimeToLiveSpecification") {
            let setting = match asked.at("Enabled") == true {
                true => json!({ "AttributeName": asked.at("AttributeName") }),
                false => json!({ "TimeToLiveStatus": "DISABLED" }),
            };
            reads.push((
                "DescribeTimeToLive",
                "TTL-001",
                json!({ "TimeToLiveDescription": setting }),
            ));
        }
        if let Some(asked) = self.requested.get("PointInTimeRecoverySpecification") {
            let status = if self.recovery.is_some() {
                "ENABLED"
            } else {
                "DISABLED"
            };
            let setting = merged(
                json!({ "PointInTimeRecoveryStatus": status }),
                json!({ "RecoveryPeriodInDays": asked.get("RecoveryPeriodInDays") }),
            );
            let setting = json!({ "ContinuousBackupsDescription": { "PointInTimeRecoveryDescription": setting } });
            reads.push(("DescribeContinuousBackups", "PITR-CFG-015", setting));
        }
        reads
    }
}

impl Machine {
    /// Notes the fields of a request that sets up or changes a table. One that is null no longer applies.
    pub(super) fn note_settings(&mut self, name: Name, fields: Value) {
        let now_s = self.state.now.s_min;
        let table = self.state.existing_mut(name);
        table.requested = merged(table.requested.take(), fields);
        table.unread_since_s = Some(now_s);
    }

    /// Waits until no description is stale, if there is time.
    pub(crate) fn settle(&mut self) {
        let changed_s = self
            .state
            .tables
            .iter()
            .filter_map(|it| it.unread_since_s)
            .max();
        if self.state.can_wait(self.state.left_s(changed_s, STALE_S)) {
            self.wait_after(changed_s, STALE_S);
        }
    }

    /// Compares the settings of all tables with the state, or only of those that have changed since they were last read.
    pub(crate) fn check_settings(&mut self, of_all: bool) {
        for name in Vec::from_iter(self.state.names.keys().copied()) {
            let table = self.state.existing(name);
            let is_settled = self.state.left_s(table.unread_since_s, STALE_S) == 0;
            if !(self.is_random() && is_settled && (of_all || table.unread_since_s.is_some())) {
                continue;
            }
            for (operation, clause, pattern) in table.descriptions() {
                let input = match operation {
                    "ListTagsOfResource" => json!({ "ResourceArn": self.arn(name) }),
                    _ => json!({ "TableName": full_name(name) }),
                };
                self.about("setting of a table", clause);
                self.send(call(operation, input).expect(body(pattern)));
            }
            self.state.existing_mut(name).unread_since_s = None;
        }
    }
}
