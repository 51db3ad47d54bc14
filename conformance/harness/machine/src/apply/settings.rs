//! Appends the steps that change a table's settings: point-in-time recovery, TTL, indexes, streams, capacity and
//! deletion protection. No such change may lose an item or a backup. Called from `Machine::apply`.
//!
//! `writers` are other clients that write while the request is in flight.

use lookback_case_format::program::{Action, Call};
use lookback_findings::json::Json;
use serde_json::{Value, json};

use super::NOT_READY_ERRORS;
use crate::definition::{Definition, IndexDefinition, attribute_definitions};
use crate::operation::{Name, Setting, Writers};
use crate::state::tables::Shape;
use crate::state::window::Window;
use crate::step::{body, call, call_on_table, full_name, merged, status, without_nulls};
use crate::time::{BAND_S, CHANGE_S_MAX, JOB_S_MAX, POLL_S_MAX};
use crate::{Api, Feature, Known, Machine, Path};

/// The key of the tag that [`Setting::ToggleTag`] adds and removes.
const TOGGLED_TAG: &str = "owner";

impl Machine {
    pub fn configure(&mut self, name: Name, setting: &Setting, writers: Option<&Writers>) {
        // A transaction that was valid may be invalid under the new setting, for example if an index is added.
        self.state.forbid_repeating_transactions_on(name);
        match setting {
            Setting::Recovery { period_days } => self.enable_recovery(name, *period_days, writers),
            Setting::NoRecovery => self.disable_recovery(name, writers),
            Setting::ToggleTimeToLive(attribute) => {
                self.toggle_time_to_live(name, attribute, writers);
            }
            Setting::ToggleIndex { index, defines_only_own_keys } => {
                self.toggle_index(name, index, *defines_only_own_keys, writers)
            }
            Setting::ToggleStream(view_type) => self.toggle_stream(name, view_type, writers),
            Setting::ToggleProtection => self.toggle_protection(name, writers),
            Setting::ToggleTag => self.toggle_tag(name, writers),
            Setting::Capacity(new) => self.change_capacity(name, new, writers),
            Setting::Field(field) => self.change_field(name, field, writers),
        }
    }

    /// Turns point-in-time recovery on. If it is on already, the window keeps its start, and only its period may
    /// change.
    fn enable_recovery(&mut self, name: Name, period_days: Option<i64>, writers: Option<&Writers>) {
        let is_already_as_requested =
            self.state.window(name).is_some_and(|window| period_days.is_none_or(|days| days == window.period_days));
        let position_of_request = self.origins.len();
        let new = Window::since(self.state.now);
        let window = self.state.existing_mut(name).window.get_or_insert(new);
        if let Some(period_days) = period_days {
            window.period_days = period_days;
        }
        let specification = json!({ "PointInTimeRecoveryEnabled": true, "RecoveryPeriodInDays": period_days });
        self.update_recovery(name, &without_nulls(specification), writers);
        // `update_recovery` sets a new label and may append writes too, so the request's step is marked afterwards, by
        // its position. The mark keeps a restart after such a request from counting as a restart after a change.
        let origin = self.origins.get_mut(position_of_request);
        origin.known("a request").changes_nothing = is_already_as_requested;
    }

    fn disable_recovery(&mut self, name: Name, writers: Option<&Writers>) {
        self.state.existing_mut(name).window = None;
        let specification = json!({ "PointInTimeRecoveryEnabled": false });
        self.update_recovery(name, &specification, writers);
    }

    fn update_recovery(&mut self, name: Name, specification: &Value, writers: Option<&Writers>) {
        let input = json!({
            "TableName": full_name(name),
            "PointInTimeRecoverySpecification": specification,
        });
        self.note_settings(name, input.clone());
        let request = call(Api::UpdateContinuousBackups, input);
        self.label_next_steps("recovery settings", "PITR-CFG-015");
        let only_enables = *specification == json!({ "PointInTimeRecoveryEnabled": true });
        if self.is_ordinary() && only_enables && self.has(Feature::PointInTime) {
            // The probes have shown that the service offers this, so a table for which it is refused cannot be
            // restored.
            self.label_recovery_steps(Path::PointInTime, "recovery settings", "PITR-CFG-015");
        }
        self.send_with_writers(request.retried(&NOT_READY_ERRORS, CHANGE_S_MAX), writers);
        self.state.may_take(CHANGE_S_MAX);
    }

    fn toggle_stream(&mut self, name: Name, view_type: &str, writers: Option<&Writers>) {
        let requested = &self.state.existing(name).requested;
        let stream = if requested.at("/StreamSpecification/StreamEnabled") == true {
            json!({ "StreamEnabled": false })
        } else {
            json!({ "StreamEnabled": true, "StreamViewType": view_type })
        };
        self.label_next_steps("stream", "TABLE-024");
        self.update_table(name, json!({ "StreamSpecification": stream }), writers);
    }

    fn toggle_protection(&mut self, name: Name, writers: Option<&Writers>) {
        let is_protected = self.state.existing(name).is_protected();
        self.label_next_steps("deletion protection", "TABLE-014");
        let fields = json!({ "DeletionProtectionEnabled": !is_protected });
        self.update_table(name, fields, writers);
        // DynamoDB throttles a second change that follows at once.
        self.wait(BAND_S);
    }

    fn toggle_tag(&mut self, name: Name, writers: Option<&Writers>) {
        let mut tags = self.state.existing(name).requested.list("Tags").to_vec();
        let tag = json!({ "Key": TOGGLED_TAG, "Value": "second team" });
        let arn = self.arn(name);
        let request = if tags.contains(&tag) {
            tags.retain(|other| *other != tag);
            let input = json!({ "ResourceArn": arn, "TagKeys": [TOGGLED_TAG] });
            call(Api::UntagResource, input)
        } else {
            tags.push(tag.clone());
            let input = json!({ "ResourceArn": arn, "Tags": [tag] });
            call(Api::TagResource, input)
        };
        self.note_settings(name, json!({ "Tags": tags }));
        self.label_next_steps("change of tags", "TAG-001");
        self.send_with_writers(request, writers);
    }

    /// Changes the class, the encryption or the maxima. Each counts as one of the changes that DynamoDB allows only a
    /// few times.
    fn change_field(&mut self, name: Name, field: &Value, writers: Option<&Writers>) {
        self.state.existing_mut(name).limited_change_count += 1;
        self.label_next_steps("change of a setting", "TABLE-009");
        let position_of_request = self.program.steps.len();
        self.update_table(name, field.clone(), writers);
        if self.is_ordinary()
            && let Some(Action::Call(request)) = self.program.steps.get_mut(position_of_request)
        {
            // No probe has asked for this change, and the items have to be right whether or not the service makes it.
            request.observe = true;
        }
        self.await_indexes_and_encryption(name);
    }

    /// Gives the table and its indexes the billing mode and the capacity of `new`. Only a switch of the mode counts as
    /// a limited change.
    fn change_capacity(&mut self, name: Name, new: &Definition, writers: Option<&Writers>) {
        let now_s = self.state.now.s_min;
        let table = self.state.existing_mut(name);
        let old = std::mem::replace(&mut table.shape.definition, new.clone());
        table.reshaped_s = Some(now_s);
        if old.is_provisioned() != new.is_provisioned() {
            table.limited_change_count += 1;
            // The throughput of the old billing mode no longer applies, so it must not be read back.
            let of_old_mode = json!({ "ProvisionedThroughput": null, "OnDemandThroughput": null });
            self.note_settings(name, of_old_mode);
        }
        self.label_next_steps("change of capacity", "TABLE-009");
        self.update_table(name, capacity_update(&old, new), writers);
        self.await_indexes_and_encryption(name);
    }

    /// Sends an UpdateTable that changes settings, and waits until the table is ACTIVE again.
    fn update_table(&mut self, name: Name, fields: Value, writers: Option<&Writers>) {
        // In a probe, a rejection means that the service lacks the setting. But if the table is protected, the service
        // has shown that it knows the setting, and has to turn it off again. This is the state before the request, so
        // it is read before `note_settings`.
        let was_protected = self.state.existing(name).is_protected();
        let may_lack_setting = self.is_probe() && !was_protected;
        self.note_settings(name, fields.clone());
        let mut request = update_request(name, fields);
        if may_lack_setting {
            request = request.expect(status(200)).or_unsupported("the setting cannot be changed");
        }
        self.send_with_writers(request, writers);
        self.await_table(&full_name(name), "ACTIVE", JOB_S_MAX);
    }

    /// Indexes and the encryption have a status of their own, and may still be updating when their table is ACTIVE
    /// (TABLE-009).
    fn await_indexes_and_encryption(&mut self, name: Name) {
        let is_done = json!({
            "GlobalSecondaryIndexes": { "$not": { "$contains": [{ "IndexStatus": "UPDATING" }] } },
            "SSEDescription": { "$not": { "Status": "UPDATING" } },
        });
        self.poll_table(name, &is_done);
    }

    /// Creates a global index. If the table has one of its name, deletes that.
    fn toggle_index(
        &mut self,
        name: Name,
        index: &IndexDefinition,
        defines_only_own_keys: bool,
        writers: Option<&Writers>,
    ) {
        let now_s = self.state.now.s_min;
        let table = self.state.existing_mut(name);
        table.reshaped_s = Some(now_s);
        let has_index = table.definition().indexes.iter().any(|it| it.name == index.name);
        let change = if has_index {
            remove_index(&mut table.shape, index)
        } else {
            add_index(&mut table.shape, index, defines_only_own_keys)
        };
        let all_attributes = attribute_definitions(table.definition().attributes());
        self.note_settings(name, json!({ "AttributeDefinitions": all_attributes }));

        self.label_next_steps("change of an index", "TABLE-011");
        self.send_with_writers(update_request(name, change.fields), writers);
        let is_done = json!({ "TableStatus": "ACTIVE", "GlobalSecondaryIndexes": change.indexes_when_done });
        self.poll_table(name, &is_done);
        self.state.may_take(JOB_S_MAX);
    }

    /// Describes a table until it matches a pattern.
    fn poll_table(&mut self, name: Name, pattern: &Value) {
        let describe = call_on_table(Api::DescribeTable, &full_name(name));
        self.send(describe.until(body(json!({ "Table": pattern })), POLL_S_MAX));
    }
}

/// The creation or deletion of a global index.
struct IndexChange {
    /// The fields of the UpdateTable.
    fields: Value,
    /// The pattern that the table's GlobalSecondaryIndexes match once the change has ended.
    indexes_when_done: Value,
}

/// Removes a global index from the expected shape of a table, and returns the change that asks the service to do the
/// same.
fn remove_index(shape: &mut Shape, index: &IndexDefinition) -> IndexChange {
    shape.definition.indexes.retain(|it| it.name != index.name);
    IndexChange {
        fields: json!({ "GlobalSecondaryIndexUpdates": [{ "Delete": { "IndexName": index.name } }] }),
        indexes_when_done: json!({ "$not": { "$contains": [{ "IndexName": index.name }] } }),
    }
}

/// Adds a global index to the expected shape of a table, and returns the change that asks the service to do the same.
fn add_index(shape: &mut Shape, index: &IndexDefinition, defines_only_own_keys: bool) -> IndexChange {
    shape.definition.indexes.push(index.clone());
    shape.indexed.extend(&index.keys);
    let defined = if defines_only_own_keys {
        attribute_definitions(index.keys.clone())
    } else {
        attribute_definitions(shape.definition.attributes())
    };
    IndexChange {
        fields: json!({
            "AttributeDefinitions": defined,
            "GlobalSecondaryIndexUpdates": [{ "Create": shape.definition.index_input(index) }],
        }),
        indexes_when_done: json!({ "$contains": [{ "IndexName": index.name, "IndexStatus": "ACTIVE" }] }),
    }
}

fn update_request(name: Name, fields: Value) -> Call {
    let input = merged(fields, json!({ "TableName": full_name(name) }));
    call(Api::UpdateTable, input)
}

/// The fields of an UpdateTable that ask for what differs between two definitions with the same indexes.
fn capacity_update(old: &Definition, new: &Definition) -> Value {
    let mut index_updates = Vec::new();
    for (old_index, new_index) in old.indexes.iter().zip(&new.indexes) {
        // An index that has neither a capacity nor maxima any more needs no update.
        if let Some(mut capacity) = new.index_capacity(new_index)
            && old.index_capacity(old_index).as_ref() != Some(&capacity)
        {
            capacity.set("IndexName", new_index.name);
            index_updates.push(json!({ "Update": capacity }));
        }
    }
    let billing_mode = if new.is_provisioned() { "PROVISIONED" } else { "PAY_PER_REQUEST" };
    let changes_mode = old.is_provisioned() != new.is_provisioned();
    let changes_units = old.capacity_units != new.capacity_units;
    let changes_indexes = !index_updates.is_empty();
    without_nulls(json!({
        "BillingMode": changes_mode.then_some(billing_mode),
        "ProvisionedThroughput": changes_units.then(|| new.throughput()),
        "GlobalSecondaryIndexUpdates": changes_indexes.then_some(index_updates),
    }))
}
