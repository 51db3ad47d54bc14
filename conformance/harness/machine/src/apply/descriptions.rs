//! Appends the steps that read a table's settings back and assert that they are as requested. Each setting has its own
//! step, so that one wrong setting does not hide another.
//!
//! Operations record what they request with `note_settings`. Descriptions are eventually consistent, so they are read
//! only `DESCRIPTION_STALE_S` or more after the last change.

use lookback_findings::json::Json;
use serde_json::{Value, json};

use crate::definition::{Definition, GLOBAL_INDEXES, IndexDefinition};
use crate::operation::Name;
use crate::state::tables::TableFacts;
use crate::step::{body, call, full_name, merged, without_nulls};
use crate::time::DESCRIPTION_STALE_S;
use crate::{Api, Machine};

/// The subject of the steps that read settings back.
pub const SETTINGS_SUBJECT: &str = "setting of a table";

const INFREQUENT_ACCESS: &str = "STANDARD_INFREQUENT_ACCESS";

impl Machine {
    /// Notes the fields of a request that creates or changes a table. A field that is null no longer applies.
    pub fn note_settings(&mut self, name: Name, fields: Value) {
        let now_s = self.state.now.s_min;
        let table = self.state.existing_mut(name);
        table.requested = merged(table.requested.take(), fields);
        table.unverified_change_s = Some(now_s);
    }

    /// Waits until all table descriptions must be up to date, if the wait budget allows.
    pub fn await_fresh_descriptions(&mut self) {
        let tables = self.state.tables.iter();
        let changed_s = tables.filter_map(|table| table.unverified_change_s).max();
        if self.state.can_wait_after(changed_s, DESCRIPTION_STALE_S) {
            self.wait_after(changed_s, DESCRIPTION_STALE_S);
        }
    }

    pub fn check_all_settings(&mut self) {
        for name in self.state.table_names() {
            self.check_settings(name);
        }
    }

    /// Checks the tables whose settings have changed since they were last read.
    pub fn check_changed_settings(&mut self) {
        for name in self.state.table_names() {
            if self.state.existing(name).unverified_change_s.is_some() {
                self.check_settings(name);
            }
        }
    }

    /// Reads back each setting of a table, unless its description may still be stale. Only random programs do this.
    fn check_settings(&mut self, name: Name) {
        let table = self.state.existing(name);
        let changed_s = table.unverified_change_s;
        let may_be_stale = self.state.remaining_s(changed_s, DESCRIPTION_STALE_S) > 0;
        if !self.is_random() || may_be_stale {
            return;
        }
        for read in reads_of_settings(table) {
            let input = match read.operation {
                Api::ListTagsOfResource => json!({ "ResourceArn": self.arn(name) }),
                _ => json!({ "TableName": full_name(name) }),
            };
            self.label_next_steps(SETTINGS_SUBJECT, read.clause);
            self.send(call(read.operation, input).expect(body(read.pattern)));
        }
        self.state.existing_mut(name).unverified_change_s = None;
    }
}

/// The read of one setting.
struct SettingRead {
    operation: Api,
    clause: &'static str,
    /// What the response has to match. An object matches by the fields that it lists, and keys such as `$contains` are
    /// operators.
    pattern: Value,
}

impl SettingRead {
    /// The read of one field of DescribeTable.
    fn of_table(clause: &'static str, field: &str, pattern: Value) -> Self {
        Self { operation: Api::DescribeTable, clause, pattern: json!({ "Table": { field: pattern } }) }
    }
}

fn reads_of_settings(table: &TableFacts) -> Vec<SettingRead> {
    let mut reads = Vec::new();
    for (field, value) in table.requested.fields("") {
        reads.extend(read_of_field(field, value));
    }
    // A restored or imported table is skipped here, because `explore` compares its indexes with the reference model.
    if table.comes_from_create_table() {
        for index in &table.definition().indexes {
            reads.extend(reads_of_index(table.definition(), index));
        }
    }
    reads.extend(reads_of_absent_indexes(table));
    reads.extend(read_of_tags(table));
    reads.extend(read_of_time_to_live(table));
    reads.extend(read_of_recovery(table));
    reads
}

/// The read that verifies a field of CreateTable or UpdateTable. `None` if that field is not verified through
/// DescribeTable.
fn read_of_field(field: &str, value: &Value) -> Option<SettingRead> {
    let read = match field {
        "KeySchema" => SettingRead::of_table("TABLE-001", field, value.clone()),
        "AttributeDefinitions" => SettingRead::of_table("TABLE-001", field, json!({ "$contains": value })),
        "ProvisionedThroughput" | "OnDemandThroughput" => SettingRead::of_table("TABLE-005", field, value.clone()),
        "BillingMode" => {
            let on_demand = json!({ "BillingMode": "PAY_PER_REQUEST" });
            let pattern = matches_only_if(value != "PROVISIONED", on_demand);
            SettingRead::of_table("TABLE-006", "BillingModeSummary", pattern)
        }
        "StreamSpecification" => {
            let enabled = merged(value.clone(), json!({ "StreamEnabled": true }));
            let pattern = matches_only_if(value.at("StreamEnabled") == true, enabled);
            SettingRead::of_table("TABLE-024", field, pattern)
        }
        "SSESpecification" => {
            let managed_key = json!({ "Status": "ENABLED", "SSEType": "KMS" });
            let pattern = matches_only_if(value.at("Enabled") == true, managed_key);
            SettingRead::of_table("TABLE-025", "SSEDescription", pattern)
        }
        "TableClass" => {
            let infrequent = json!({ "TableClass": INFREQUENT_ACCESS });
            let pattern = matches_only_if(value == INFREQUENT_ACCESS, infrequent);
            SettingRead::of_table("TABLE-020", "TableClassSummary", pattern)
        }
        "DeletionProtectionEnabled" => {
            SettingRead::of_table("TABLE-015", field, matches_only_if(value == true, json!(true)))
        }
        _ => return None,
    };
    Some(read)
}

/// Returns `pattern` if the setting is on, and its negation otherwise. A service may report a default in several ways
/// or omit it, so there is no exact pattern for "off".
fn matches_only_if(is_on: bool, pattern: Value) -> Value {
    if is_on { pattern } else { json!({ "$not": pattern }) }
}

/// One read for the keys and the projection of an index, and one for its capacity if it has any.
fn reads_of_index(definition: &Definition, index: &IndexDefinition) -> Vec<SettingRead> {
    let (clause, field) =
        if index.is_local { ("TABLE-008", "LocalSecondaryIndexes") } else { ("TABLE-011", "GlobalSecondaryIndexes") };
    let has_index = |pattern: Value| json!({ "$contains": [pattern] });
    let mut described = index.input();
    if let Some(names) = described.pointer_mut("/Projection/NonKeyAttributes") {
        *names = json!({ "$unordered": names });
    }
    let mut reads = vec![SettingRead::of_table(clause, field, has_index(described))];
    if let Some(mut capacity) = definition.index_capacity(index) {
        capacity.set("IndexName", index.name);
        reads.push(SettingRead::of_table("TABLE-005", field, has_index(capacity)));
    }
    reads
}

/// One read for each global index that the table lacks, if it may have had one and deleted it.
fn reads_of_absent_indexes(table: &TableFacts) -> Vec<SettingRead> {
    if table.reshaped_s.is_none() || !table.shape.is_complete {
        return Vec::new();
    }
    let mut reads = Vec::new();
    for name in GLOBAL_INDEXES {
        if table.definition().indexes.iter().all(|it| it.name != name) {
            let lacks_index = json!({ "$not": { "$contains": [{ "IndexName": name }] } });
            reads.push(SettingRead::of_table("TABLE-011", "GlobalSecondaryIndexes", lacks_index));
        }
    }
    reads
}

fn read_of_tags(table: &TableFacts) -> Option<SettingRead> {
    let tags = table.requested.get("Tags")?;
    // A service may leave out an empty list. The pattern `{}` matches any tag.
    let pattern =
        if tags.list("").is_empty() { json!({ "$not": { "$contains": [{}] } }) } else { json!({ "$unordered": tags }) };
    Some(SettingRead { operation: Api::ListTagsOfResource, clause: "TAG-001", pattern: json!({ "Tags": pattern }) })
}

fn read_of_time_to_live(table: &TableFacts) -> Option<SettingRead> {
    let requested = table.requested.get("TimeToLiveSpecification")?;
    let description = if requested.at("Enabled") == true {
        json!({ "AttributeName": requested.at("AttributeName") })
    } else {
        json!({ "TimeToLiveStatus": "DISABLED" })
    };
    Some(SettingRead {
        operation: Api::DescribeTimeToLive,
        clause: "TTL-001",
        pattern: json!({ "TimeToLiveDescription": description }),
    })
}

fn read_of_recovery(table: &TableFacts) -> Option<SettingRead> {
    let requested = table.requested.get("PointInTimeRecoverySpecification")?;
    let description = without_nulls(json!({
        "PointInTimeRecoveryStatus": if table.window.is_some() { "ENABLED" } else { "DISABLED" },
        "RecoveryPeriodInDays": requested.get("RecoveryPeriodInDays"),
    }));
    Some(SettingRead {
        operation: Api::DescribeContinuousBackups,
        clause: "PITR-CFG-015",
        pattern: json!({
            "ContinuousBackupsDescription": { "PointInTimeRecoveryDescription": description },
        }),
    })
}
