//! Changes of a table's settings, none of which may cost it an item or a backup.

use serde_json::{Value, json};

use super::{WITHIN_S, call, full_name};
use crate::machine::Machine;
use crate::machine::definition::{CAPACITY_UNITS, Index};
use crate::machine::operation::{Name, Setting};
use crate::machine::state::{BAND_S, CHANGE_S_MAX, HOUR_S, JOB_S_MAX, RETENTION_DAYS, Recovery};
use crate::recovery::{NOT_READY_ERRORS, merged, with_retries};
use crate::story::EXPIRES;

fn update_table(name: Name, input: Value) -> Value {
    call(
        "UpdateTable",
        merged(input, json!({ "TableName": full_name(name) })),
    )
}

impl Machine {
    pub(super) fn configure(&mut self, name: Name, setting: &Setting) -> Option<()> {
        self.await_jobs();
        self.state.transaction = None;
        let now_s = self.state.now.s_min;
        let table = self.state.table_mut(name)?;
        let (subject, clause, input) = match *setting {
            Setting::Recovery(days) => return self.set_recovery(name, true, days),
            Setting::NoRecovery => return self.set_recovery(name, false, None),
            Setting::ToggleTimeToLive => return self.toggle_time_to_live(name),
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
                (table.shape.is_complete && !definition.has_global_index()).then_some(())?;
                let mode = definition.capacity_units.is_none().then_some("PROVISIONED");
                *definition.capacity_units.get_or_insert(CAPACITY_UNITS) += 1;
                table.reshaped_s = Some(now_s);
                let input = json!({ "BillingMode": mode, "ProvisionedThroughput": definition.throughput() });
                ("change of capacity", "TABLE-009", input)
            }
        };
        self.about(subject, clause);
        // The catalogue checks the settings themselves. Here they are only something that happens to a table.
        let excuse = json!({ "expect": { "status": 200 }, "else_unspecified": "the setting cannot be changed" });
        self.request(merged(
            update_table(name, input),
            json!(self.is_probe.then_some(excuse)),
        ));
        self.await_table(&full_name(name), "ACTIVE", JOB_S_MAX);
        if matches!(setting, Setting::ToggleProtection) {
            // DynamoDB throttles a second change that follows at once.
            self.wait(BAND_S);
        }
        Some(())
    }

    fn set_recovery(&mut self, name: Name, is_on: bool, days: Option<i64>) -> Option<()> {
        let specification = merged(
            json!({ "PointInTimeRecoveryEnabled": is_on }),
            json!({ "RecoveryPeriodInDays": days }),
        );
        let input = json!({ "TableName": full_name(name), "PointInTimeRecoverySpecification": specification });
        let step = call("UpdateContinuousBackups", input);
        if days > Some(RETENTION_DAYS) {
            self.reject(&step, "recovery settings", "PITR-CFG-015");
            return Some(());
        }
        let since_s = self.state.now.s_min;
        let table = self.state.table_mut(name)?;
        if is_on {
            let new = Recovery {
                since_s,
                period_days: RETENTION_DAYS,
                instants: Vec::new(),
            };
            let recovery = table.recovery.get_or_insert(new);
            recovery.period_days = days.unwrap_or(recovery.period_days);
        } else {
            table.recovery.take()?;
        }
        self.about("recovery settings", "PITR-CFG-015");
        self.request(with_retries(step, &NOT_READY_ERRORS, CHANGE_S_MAX as u64));
        self.state.pass(0, CHANGE_S_MAX);
        Some(())
    }

    /// A change takes up to an hour, during which another is rejected and deletions may go on.
    fn toggle_time_to_live(&mut self, name: Name) -> Option<()> {
        let table = self.state.table(name)?;
        let is_on = !table.has_time_to_live;
        self.wait_after(table.time_to_live_changed_s, 2 * HOUR_S);
        let now_s = self.state.now.s_min;
        let table = self.state.table_mut(name)?;
        (table.has_time_to_live, table.time_to_live_changed_s) = (true, Some(now_s));
        self.state.pass(0, 0);
        let specification = json!({ "AttributeName": EXPIRES, "Enabled": is_on });
        self.about("time to live", "TTL-005");
        self.request(call(
            "UpdateTimeToLive",
            json!({ "TableName": full_name(name), "TimeToLiveSpecification": specification }),
        ));
        if !is_on {
            self.wait(2 * HOUR_S);
            self.state.table_mut(name)?.has_time_to_live = false;
        }
        Some(())
    }

    fn toggle_index(&mut self, name: Name, index: &Index) -> Option<()> {
        let now_s = self.state.now.s_min;
        let table = self
            .state
            .table_mut(name)
            .filter(|it| it.shape.is_complete)?;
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
        self.push(json!({
            "call": "DescribeTable",
            "in": { "TableName": full_name(name) },
            "until": { "body": { "Table": { "TableStatus": "ACTIVE", "GlobalSecondaryIndexes": indexes } } },
            "within_s": WITHIN_S,
        }));
        self.state.pass(0, JOB_S_MAX);
        Some(())
    }
}
