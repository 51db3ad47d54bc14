//! Changes of a table's settings, none of which may cost it an item or a backup.

use lookback_cases::program::Call;
use serde_json::{Value, json};

use super::{NOT_READY_ERRORS, WITHIN_S};
use crate::Machine;
use crate::definition::{CAPACITY_UNITS, Index};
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
        let now_s = self.state.now.s_min;
        let table = self.state.existing_mut(name);
        let (subject, clause, input) = match *setting {
            Setting::Recovery(days) => return self.set_recovery(name, true, days),
            Setting::NoRecovery => return self.set_recovery(name, false, None),
            Setting::ToggleTimeToLive(attribute) => {
                return self.toggle_time_to_live(name, attribute);
            }
            Setting::ToggleIndex(ref index) => return self.toggle_index(name, index),
            Setting::ToggleStream(view) => {
                table.has_stream ^= true;
                let view = json!({ "StreamViewType": table.has_stream.then_some(view) });
                let stream = merged(json!({ "StreamEnabled": table.has_stream }), view);
                (
                    "stream",
                    "TABLE-024",
                    json!({ "StreamSpecification": stream }),
                )
            }
            Setting::ToggleProtection => {
                table.is_protected ^= true;
                (
                    "deletion protection",
                    "TABLE-014",
                    json!({ "DeletionProtectionEnabled": table.is_protected }),
                )
            }
            Setting::RaiseCapacity => {
                let definition = &mut table.shape.definition;
                let mode = definition.capacity_units.is_none().then_some("PROVISIONED");
                *definition.capacity_units.get_or_insert(CAPACITY_UNITS) += 1;
                table.reshaped_s = Some(now_s);
                let input = json!({ "BillingMode": mode, "ProvisionedThroughput": definition.throughput() });
                ("change of capacity", "TABLE-009", input)
            }
        };
        self.about(subject, clause);
        // The catalogue checks the settings themselves. Here they are only something that happens to a table.
        self.request(match update_table(name, input) {
            step if self.is_probe => step
                .expect(status(200))
                .or_unsupported("the setting cannot be changed"),
            step => step,
        });
        self.await_table(&full_name(name), "ACTIVE", JOB_S_MAX);
        if matches!(setting, Setting::ToggleProtection) {
            // DynamoDB throttles a second change that follows at once.
            self.wait(BAND_S);
        }
    }

    fn set_recovery(&mut self, name: Name, is_on: bool, days: Option<i64>) {
        let specification = merged(
            json!({ "PointInTimeRecoveryEnabled": is_on }),
            json!({ "RecoveryPeriodInDays": days }),
        );
        let input = json!({ "TableName": full_name(name), "PointInTimeRecoverySpecification": specification });
        let step = call("UpdateContinuousBackups", input);
        if days > Some(RETENTION_DAYS) {
            return self.reject(step, "recovery settings", "VALIDATION-012");
        }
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

    fn toggle_index(&mut self, name: Name, index: &Index) {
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
            let input = json!({
                "AttributeDefinitions": definition.attribute_definitions(),
                "GlobalSecondaryIndexUpdates": [{ "Create": definition.index_input(index) }],
            });
            (
                input,
                json!({ "$contains": [{ "IndexName": index.name, "IndexStatus": "ACTIVE" }] }),
            )
        };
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
