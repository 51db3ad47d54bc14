//! Builds the AWS CLI commands that reapply a setting which a restore dropped. The shell variables TABLE and TABLE_ARN
//! name the restored table.

use lookback_command::quote;
use serde_json::{Value, json};

use super::SettingKind;
use super::values::{TABLE_ARN_PLACEHOLDER, capacity};
use crate::description::find_global_index;
use crate::json::{JsonPointerExt, with_member};

/// A setting that differs between the source table and its restored copy.
pub struct SettingDifference<'c> {
    pub region: &'c str,
    pub source_table: &'c Value,
    pub copy_table: &'c Value,
    /// The setting's value on the source table.
    pub source_value: &'c Value,
    /// The setting's value on the copy.
    pub copy_value: &'c Value,
}

fn members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

impl SettingDifference<'_> {
    fn command_by_name(&self, command: &str, arguments: &str) -> String {
        format!("aws dynamodb {command} --region {} --table-name \"$TABLE\" {arguments}", quote(self.region))
            .trim_end()
            .to_owned()
    }

    fn command_by_arn(&self, command: &str, arguments: &str) -> String {
        format!(
            "aws dynamodb {command} --region {} --resource-arn \"{TABLE_ARN_PLACEHOLDER}\" {arguments}",
            quote(self.region)
        )
    }

    /// An `update-table` command followed by a wait, because a table accepts only one update at a time.
    fn update_table(&self, arguments: &str) -> Vec<String> {
        vec![self.command_by_name("update-table", arguments), self.command_by_name("wait table-exists", "")]
    }

    /// For a setting that is a list: the source's elements that the copy does not have.
    fn missing_from_copy(&self) -> impl Iterator<Item = &Value> {
        self.source_value.list("").iter().filter(|it| !self.copy_value.list("").contains(it))
    }

    /// The commands that restore a setting. Empty if the copy only has more than the source: nothing is ever removed.
    pub fn commands(&self, kind: SettingKind) -> Vec<String> {
        let source_value = self.source_value;
        match kind {
            _ if source_value.is_null() => Vec::new(),
            SettingKind::TimeToLive => {
                let value = json!({ "Enabled": true, "AttributeName": source_value });
                let option = json_option("time-to-live-specification", &value);
                vec![self.command_by_name("update-time-to-live", &option)]
            }
            SettingKind::Tags => {
                let tags = members(source_value).map(|(key, value)| json!({ "Key": key, "Value": value })).collect();
                vec![self.command_by_arn("tag-resource", &json_option("tags", &tags))]
            }
            SettingKind::PointInTimeRecovery => {
                let value = with_member(source_value.clone(), "PointInTimeRecoveryEnabled", true);
                let option = json_option("point-in-time-recovery-specification", &value);
                vec![self.command_by_name("update-continuous-backups", &option)]
            }
            SettingKind::ResourcePolicy => {
                let parts: Vec<String> = source_value.to_string().split(TABLE_ARN_PLACEHOLDER).map(quote).collect();
                let policy = parts.join(&format!("\"{TABLE_ARN_PLACEHOLDER}\""));
                vec![self.command_by_arn("put-resource-policy", &format!("--policy {policy}"))]
            }
            SettingKind::KinesisDestinations => {
                members(source_value).map(|(arn, precision)| self.enable_kinesis_destination(arn, precision)).collect()
            }
            SettingKind::ContributorInsights => self.enable_contributor_insights(),
            SettingKind::Stream => self.update_table(&json_option(
                "stream-specification",
                &json!({ "StreamEnabled": true, "StreamViewType": source_value }),
            )),
            SettingKind::DeletionProtection => self.update_table("--deletion-protection-enabled"),
            SettingKind::TableClass => self.update_table(&format!("--table-class {}", quote(source_value.text("")))),
            SettingKind::Encryption => self.update_table(&json_option(
                "sse-specification",
                &json!({ "Enabled": true, "SSEType": "KMS", "KMSMasterKeyId": source_value }),
            )),
            // The value is the string "PAY_PER_REQUEST" for an on-demand table, and an object for a provisioned one.
            SettingKind::Capacity if source_value.is_string() => self.update_table("--billing-mode PAY_PER_REQUEST"),
            SettingKind::Capacity => self.set_provisioned_capacity(),
            SettingKind::OnDemandLimits => self.update_table(&json_option("on-demand-throughput", source_value)),
            SettingKind::WarmThroughput => {
                let rates = members(source_value).map(|(name, rate)| {
                    let of_copy = self.copy_value.count(&format!("/{name}"));
                    (name, rate.count("").max(of_copy))
                });
                self.update_table(&json_option("warm-throughput", &rates.collect()))
            }
            SettingKind::Indexes => self
                .missing_from_copy()
                .filter_map(|name| find_global_index(self.source_table, name.text("")))
                .flat_map(|index| self.create_index(index))
                .collect(),
            SettingKind::Replicas => self
                .missing_from_copy()
                .map(|region| json!([{ "Create": { "RegionName": region } }]))
                .flat_map(|updates| self.update_table(&json_option("replica-updates", &updates)))
                .collect(),
        }
    }

    fn enable_kinesis_destination(&self, arn: &str, precision: &Value) -> String {
        let configuration = json!({ "ApproximateCreationDateTimePrecision": precision });
        let option = json_option("enable-kinesis-streaming-configuration", &configuration);
        let arguments = format!("--stream-arn {} {option}", quote(arn));
        self.command_by_name("enable-kinesis-streaming-destination", &arguments)
    }

    fn enable_contributor_insights(&self) -> Vec<String> {
        let table = self.source_value.get("table").map(|mode| (String::new(), mode));
        let indexes = members(self.source_value.at("/indexes"))
            .map(|(name, mode)| (format!("--index-name {} ", quote(name)), mode));
        let enable = |(index, mode): (String, &Value)| {
            // Older versions of the CLI do not know `--contributor-insights-mode`, so it is omitted for the default
            // mode.
            let mode = if mode == "THROTTLED_KEYS" { "--contributor-insights-mode THROTTLED_KEYS" } else { "" };
            self.command_by_name(
                "update-contributor-insights",
                &format!("{index}--contributor-insights-action ENABLE {mode}"),
            )
        };
        table.into_iter().chain(indexes).map(enable).collect()
    }

    /// The commands that set provisioned capacity. Unchanged values are omitted, because UpdateTable rejects them.
    fn set_provisioned_capacity(&self) -> Vec<String> {
        let mut options = Vec::from_iter(self.copy_value.is_string().then(|| "--billing-mode PROVISIONED".to_owned()));
        if self.source_value.at("/table") != self.copy_value.at("/table") {
            options.push(json_option("provisioned-throughput", self.source_value.at("/table")));
        }
        let changed = members(self.source_value.at("/indexes")).filter(|(name, source_value)| {
            find_global_index(self.copy_table, name).is_some_and(|it| capacity(it) != **source_value)
        });
        let updates: Vec<Value> = changed.map(|(name, source_value)| json!({ "Update": { "IndexName": name, "ProvisionedThroughput": source_value } })).collect();
        if !updates.is_empty() {
            options.push(json_option("global-secondary-index-updates", &updates.into()));
        }
        if options.is_empty() { Vec::new() } else { self.update_table(&options.join(" ")) }
    }

    fn create_index(&self, index: &Value) -> Vec<String> {
        let members =
            ["IndexName", "KeySchema", "Projection"].map(|name| (name, Value::from(index.get(name).cloned())));
        let creation: Value = members
            .into_iter()
            .chain([("ProvisionedThroughput", capacity(index))])
            .filter(|(_, value)| !value.is_null())
            .collect();
        let is_key = |definition: &&Value| {
            index.list("/KeySchema").iter().any(|key| key.at("/AttributeName") == definition.at("/AttributeName"))
        };
        let definitions = self.source_table.list("/AttributeDefinitions").iter().filter(is_key).cloned().collect();
        let definitions = json_option("attribute-definitions", &definitions);
        let updates = json!([{ "Create": creation }]);
        let updates = json_option("global-secondary-index-updates", &updates);
        let mut commands = self.update_table(&format!("{definitions} {updates}"));
        // The table is ACTIVE long before the index, and no waiter knows indexes (TABLE-011).
        let statuses = self
            .command_by_name("describe-table", "--query 'Table.GlobalSecondaryIndexes[].IndexStatus' --output text");
        commands.push(format!("while {statuses} | grep -q CREATING; do sleep 20; done"));
        commands
    }
}

/// An option of the AWS CLI whose value is JSON.
fn json_option(name: &str, value: &Value) -> String {
    format!("--{name} {}", quote(&value.to_string()))
}
