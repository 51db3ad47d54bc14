//! Changes of a table's settings, none of which may cost it an item or a backup.

use lookback_cases::json::Json;
use lookback_cases::program::Call;
use serde_json::{Value, json};

use super::{NOT_READY_ERRORS, WITHIN_S};
use crate::Machine;
use crate::definition::{Definition, Index, attribute_definitions};
use crate::operation::{Name, Setting};
use crate::state::{BAND_S, CHANGE_S_MAX, JOB_S_MAX, RETENTION_DAYS, Recovery};
use crate::step::{body, call, full_name, merged, status};

fn update_table(name: Name, input: Value) -> Call {
    call(
        "UpdateTable",
        merged(input, json!({ "TableName": full_name(name) })),
    )
}

impl Machine {
    pub(super) fn configure(&mut self, name: Name, setting: &Setting) {
        self.state.retire_tokens(name, false);
        let table = self.state.existing_mut(name);
        let (subject, clause, input) = match *setting {
            Setting::Recovery(days) => return self.set_recovery(name, true, days),
            Setting::NoRecovery => return self.set_recovery(name, false, None),
            Setting::ToggleTimeToLive(attribute) => {
                return self.toggle_time_to_live(name, attribute);
            }
            Setting::ToggleIndex(ref index, is_short) => {
                return self.toggle_index(name, index, is_short);
            }
            Setting::ToggleStream(view) => {
                let stream = match table.requested.at("/StreamSpecification/StreamEnabled") == true
                {
                    true => json!({ "StreamEnabled": false }),
                    false => json!({ "StreamEnabled": true, "StreamViewType": view }),
                };
                (
                    "stream",
                    "TABLE-024",
                    json!({ "StreamSpecification": stream }),
                )
            }
            Setting::ToggleProtection => {
                let input = json!({ "DeletionProtectionEnabled": !table.is_protected() });
                ("deletion protection", "TABLE-014", input)
            }
            Setting::Capacity(ref new) => (
                "change of capacity",
                "TABLE-009",
                self.change_capacity(name, new),
            ),
            Setting::Field(ref input) => {
                table.rationed_count += 1;
                ("change of a setting", "TABLE-009", input.clone())
            }
        };
        let input = merged(json!({}), input);
        self.note_settings(name, input.clone());
        self.about(subject, clause);
        self.request(match update_table(name, input) {
            step if self.is_probe => step
                .expect(status(200))
                .or_unsupported("the setting cannot be changed"),
            step => step,
        });
        self.await_table(&full_name(name), "ACTIVE", JOB_S_MAX);
        if matches!(setting, Setting::Capacity(_) | Setting::Field(_)) {
            // An index and the encryption have a status of their own (TABLE-009).
            let indexes = json!({ "$not": { "$contains": [{ "IndexStatus": "UPDATING" }] } });
            let encryption = json!({ "$not": { "Status": "UPDATING" } });
            let is_done = json!({ "Table": { "GlobalSecondaryIndexes": indexes, "SSEDescription": encryption } });
            let describe = call("DescribeTable", json!({ "TableName": full_name(name) }));
            self.send(describe.until(body(is_done), WITHIN_S));
        }
        if matches!(setting, Setting::ToggleProtection) {
            // DynamoDB throttles a second change that follows at once.
            self.wait(BAND_S);
        }
    }

    /// Returns the fields that ask for what differs in the new definition.
    fn change_capacity(&mut self, name: Name, new: &Definition) -> Value {
        let now_s = self.state.now.s_min;
        let table = self.state.existing_mut(name);
        let old = std::mem::replace(&mut table.shape.definition, new.clone());
        table.reshaped_s = Some(now_s);
        let switches = old.capacity_units.is_some() != new.capacity_units.is_some();
        let mode = new
            .capacity_units
            .map_or("PAY_PER_REQUEST", |_| "PROVISIONED");
        if switches {
            table.rationed_count += 1;
            self.note_settings(
                name,
                json!({ "ProvisionedThroughput": null, "OnDemandThroughput": null }),
            );
        }
        let updates = old
            .indexes
            .iter()
            .zip(&new.indexes)
            .filter_map(|(before, index)| {
                let capacity = new.index_capacity(index);
                let has_changed = capacity != old.index_capacity(before) && capacity != json!({});
                has_changed.then(
                    || json!({ "Update": merged(capacity, json!({ "IndexName": index.name })) }),
                )
            });
        json!({
            "BillingMode": switches.then_some(mode),
            "ProvisionedThroughput": (old.capacity_units != new.capacity_units).then(|| new.throughput()),
            "GlobalSecondaryIndexUpdates": Some(Vec::from_iter(updates)).filter(|it| !it.is_empty()),
        })
    }

    fn set_recovery(&mut self, name: Name, is_on: bool, days: Option<i64>) {
        let specification = merged(
            json!({ "PointInTimeRecoveryEnabled": is_on }),
            json!({ "RecoveryPeriodInDays": days }),
        );
        let input = json!({ "TableName": full_name(name), "PointInTimeRecoverySpecification": specification });
        self.note_settings(name, input.clone());
        let step = call("UpdateContinuousBackups", input);
        let since_s = self.state.now.s_min;
        let table = self.state.existing_mut(name);
        if is_on {
            let new = Recovery {
                since_s,
                period_days: RETENTION_DAYS,
                instants: Vec::new(),
            };
            let recovery = table.recovery.get_or_insert(new);
            recovery.period_days = days.unwrap_or(recovery.period_days);
        } else {
            table.recovery = None;
        }
        self.about("recovery settings", "PITR-CFG-015");
        self.request(step.retried(&NOT_READY_ERRORS, CHANGE_S_MAX));
        self.state.pass(0, CHANGE_S_MAX);
    }

    fn toggle_index(&mut self, name: Name, index: &Index, is_short: bool) {
        let now_s = self.state.now.s_min;
        let table = self.state.existing_mut(name);
        table.reshaped_s = Some(now_s);
        let definition = &mut table.shape.definition;
        let is_deleted = definition
            .indexes
            .extract_if(.., |it| it.name == index.name)
            .count()
            > 0;
        let (input, indexes) = if is_deleted {
            let named = json!({ "IndexName": index.name });
            (
                json!({ "GlobalSecondaryIndexUpdates": [{ "Delete": named }] }),
                json!({ "$not": { "$contains": [named] } }),
            )
        } else {
            definition.indexes.push(index.clone());
            table.shape.indexed.extend(&index.keys);
            let defined = if is_short {
                index.keys.clone()
            } else {
                Vec::from_iter(definition.attributes())
            };
            let input = json!({ "AttributeDefinitions": attribute_definitions(defined),
                "GlobalSecondaryIndexUpdates": [{ "Create": definition.index_input(index) }],
            });
            (
                input,
                json!({ "$contains": [{ "IndexName": index.name, "IndexStatus": "ACTIVE" }] }),
            )
        };
        let defined = attribute_definitions(definition.attributes());
        self.note_settings(name, json!({ "AttributeDefinitions": defined }));
        self.about("change of an index", "TABLE-011");
        self.request(update_table(name, input));
        let is_done = body(
            json!({ "Table": { "TableStatus": "ACTIVE", "GlobalSecondaryIndexes": indexes } }),
        );
        self.send(
            call("DescribeTable", json!({ "TableName": full_name(name) })).until(is_done, WITHIN_S),
        );
        self.state.pass(0, JOB_S_MAX);
    }
}
