//! Builds the AWS CLI commands that reapply a setting which a restore dropped. The shell variables TABLE and TABLE_ARN name
//! the restored table.

use lookback_command::quote;
use serde_json::{Value, json};

use super::SettingKind;
use super::values::{TABLE_ARN_PLACEHOLDER, capacity};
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

/// A JSON value as a quoted shell argument.
fn json_argument(value: &Value) -> String {
    quote(&value.to_string())
}

fn members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

impl SettingDifference<'_> {
    fn command_by_name(&self, command: &str, arguments: &str) -> String {
        format!(
            "aws dynamodb {command} --region {} --table-name \"$TABLE\" {arguments}",
            quote(self.region)
        )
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
        vec![
            self.command_by_name("update-table", arguments),
            self.command_by_name("wait table-exists", ""),
        ]
    }

    /// For a setting that is a list: the source's elements that the copy does not have.
    fn missing_from_copy(&self) -> impl Iterator<Item = &Value> {
        self.source_value
            .list("")
            .iter()
            .filter(|it| !self.copy_value.list("").contains(it))
    }

    /// The commands that restore a setting. Empty if the copy only has more than the source: nothing is ever removed.
    pub fn commands(&self, kind: SettingKind) -> Vec<String> {
        let source_value = self.source_value;
        match kind {
            _ if source_value.is_null() => Vec::new(),
            SettingKind::TimeToLive => {
                let specification =
                    json_argument(&json!({ "Enabled": true, "AttributeName": source_value }));
                vec![self.command_by_name(
                    "update-time-to-live",
                    &format!("--time-to-live-specification {specification}"),
                )]
            }
            SettingKind::Tags => {
                let tags = members(source_value)
                    .map(|(key, value)| json!({ "Key": key, "Value": value }))
                    .collect();
                vec![
                    self.command_by_arn(
                        "tag-resource",
                        &format!("--tags {}", json_argument(&tags)),
                    ),
                ]
            }
            SettingKind::PointInTimeRecovery => {
                let specification = json_argument(&with_member(
                    source_value.clone(),
                    "PointInTimeRecoveryEnabled",
                    true,
                ));
                vec![self.command_by_name(
                    "update-continuous-backups",
                    &format!("--point-in-time-recovery-specification {specification}"),
                )]
            }
            SettingKind::ResourcePolicy => {
                let parts: Vec<String> = source_value
                    .to_string()
                    .split(TABLE_ARN_PLACEHOLDER)
                    .map(quote)
                    .collect();
                vec![self.command_by_arn(
                    "put-resource-policy",
                    &format!(
                        "--policy {}",
                        parts.join(&format!("\"{TABLE_ARN_PLACEHOLDER}\""))
                    ),
                )]
            }
            SettingKind::KinesisDestinations => members(source_value)
                .map(|(arn, precision)| self.enable_kinesis_destination(arn, precision))
                .collect(),
            SettingKind::ContributorInsights => self.enable_contributor_insights(),
            SettingKind::Stream => self.update_table(&format!(
                "--stream-specification {}",
                json_argument(&json!({ "StreamEnabled": true, "StreamViewType": source_value }))
            )),
            SettingKind::DeletionProtection => self.update_table("--deletion-protection-enabled"),
            SettingKind::TableClass => {
                self.update_table(&format!("--table-class {}", quote(source_value.text(""))))
            }
            SettingKind::Encryption => self.update_table(&format!(
                "--sse-specification {}",
                json_argument(
                    &json!({ "Enabled": true, "SSEType": "KMS", "KMSMasterKeyId": source_value })
                )
            )),
            // The value is the string "PAY_PER_REQUEST" for an on-demand table, and an object for a provisioned one.
            SettingKind::Capacity if source_value.is_string() => {
                self.update_table("--billing-mode PAY_PER_REQUEST")
            }
            SettingKind::Capacity => self.set_provisioned_capacity(),
            SettingKind::OnDemandLimits => self.update_table(&format!(
                "--on-demand-throughput {}",
                json_argument(source_value)
            )),
            SettingKind::WarmThroughput => {
                let rates = members(source_value).map(|(name, rate)| {
                    (
                        name,
                        rate.count("")
                            .max(self.copy_value.count(&format!("/{name}"))),
                    )
                });
                self.update_table(&format!(
                    "--warm-throughput {}",
                    json_argument(&rates.collect())
                ))
            }
            SettingKind::Indexes => self
                .missing_from_copy()
                .filter_map(|name| find_global_index(self.source_table, name.text("")))
                .flat_map(|index| self.create_index(index))
                .collect(),
            SettingKind::Replicas => {
                let creations = self
                    .missing_from_copy()
                    .map(|region| json_argument(&json!([{ "Create": { "RegionName": region } }])));
                creations
                    .flat_map(|creation| {
                        self.update_table(&format!("--replica-updates {creation}"))
                    })
                    .collect()
            }
        }
    }

    fn enable_kinesis_destination(&self, arn: &str, precision: &Value) -> String {
        let configuration =
            json_argument(&json!({ "ApproximateCreationDateTimePrecision": precision }));
        self.command_by_name(
            "enable-kinesis-streaming-destination",
            &format!(
                "--stream-arn {} --enable-kinesis-streaming-configuration {configuration}",
                quote(arn)
            ),
        )
    }

    fn enable_contributor_insights(&self) -> Vec<String> {
        let table = self
            .source_value
            .get("table")
            .map(|mode| (String::new(), mode));
        let indexes = members(self.source_value.at("/indexes"))
            .map(|(name, mode)| (format!("--index-name {} ", quote(name)), mode));
        let enable = |(index, mode): (String, &Value)| {
            // Older versions of the CLI do not know `--contributor-insights-mode`, so it is omitted for the default mode.
            let mode = if mode == "THROTTLED_KEYS" {
                "--contributor-insights-mode THROTTLED_KEYS"
            } else {
                ""
            };
            self.command_by_name(
                "update-contributor-insights",
                &format!("{index}--contributor-insights-action ENABLE {mode}"),
            )
        };
        table.into_iter().chain(indexes).map(enable).collect()
    }

    /// The commands that set provisioned capacity. Unchanged values are omitted, because UpdateTable rejects them.
    fn set_provisioned_capacity(&self) -> Vec<String> {
        let mut options = Vec::from_iter(
            self.copy_value
                .is_string()
                .then(|| "--billing-mode PROVISIONED".to_owned()),
        );
        if self.source_value.at("/table") != self.copy_value.at("/table") {
            options.push(format!(
                "--provisioned-throughput {}",
                json_argument(self.source_value.at("/table"))
            ));
        }
        let changed = members(self.source_value.at("/indexes")).filter(|(name, source_value)| {
            find_global_index(self.copy_table, name)
                .is_some_and(|it| capacity(it) != **source_value)
        });
        let updates: Vec<Value> = changed.map(|(name, source_value)| json!({ "Update": { "IndexName": name, "ProvisionedThroughput": source_value } })).collect();
        if !updates.is_empty() {
            options.push(format!(
                "--global-secondary-index-updates {}",
                json_argument(&updates.into())
            ));
        }
        if options.is_empty() {
            Vec::new()
        } else {
            self.update_table(&options.join(" "))
        }
    }

    fn create_index(&self, index: &Value) -> Vec<String> {
        let members = ["IndexName", "KeySchema", "Projection"]
            .map(|name| (name, Value::from(index.get(name).cloned())));
        let creation: Value = members
            .into_iter()
            .chain([("ProvisionedThroughput", capacity(index))])
            .filter(|(_, value)| !value.is_null())
            .collect();
        let is_key = |definition: &&Value| {
            index
                .list("/KeySchema")
                .iter()
                .any(|key| key.at("/AttributeName") == definition.at("/AttributeName"))
        };
        let definitions = self
            .source_table
            .list("/AttributeDefinitions")
            .iter()
            .filter(is_key)
            .cloned()
            .collect();
        let mut commands = self.update_table(&format!(
            "--attribute-definitions {} --global-secondary-index-updates {}",
            json_argument(&definitions),
            json_argument(&json!([{ "Create": creation }]))
        ));
        // The table is ACTIVE long before the index, and no waiter knows indexes (TABLE-011).
        let statuses = self.command_by_name(
            "describe-table",
            "--query 'Table.GlobalSecondaryIndexes[].IndexStatus' --output text",
        );
        commands.push(format!(
            "while {statuses} | grep -q CREATING; do sleep 20; done"
        ));
        commands
    }
}

fn find_global_index<'t>(table: &'t Value, name: &str) -> Option<&'t Value> {
    table
        .list("/GlobalSecondaryIndexes")
        .iter()
        .find(|index| index.text("/IndexName") == name)
}
