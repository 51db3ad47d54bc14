//! Reads a table setting as a normalised JSON value, so that two tables can be compared. Null means that the setting is
//! off.

use std::collections::BTreeSet;

use lookback_client::Target;
use lookback_command::CommandError;
use serde_json::{Map, Value, json};

use super::SettingKind;
use crate::description::global_indexes;
use crate::json::{JsonPointerExt, with_member};
use crate::restore::heartbeat;
use crate::service::Service;

/// Stands for the table's own ARN in a policy.
pub const TABLE_ARN_PLACEHOLDER: &str = "$TABLE_ARN";

fn is_on(status: &str) -> bool {
    matches!(status, "ENABLED" | "ENABLING" | "ACTIVE" | "UPDATING")
}

fn object_or_null<'n>(members: impl IntoIterator<Item = (&'n str, Value)>) -> Value {
    let members = members.into_iter().filter(|(_, value)| !value.is_null());
    let members: Map<_, _> = members.map(|(name, value)| (name.to_owned(), value)).collect();
    (!members.is_empty()).then_some(members).into()
}

fn set_or_null<'n>(names: impl Iterator<Item = &'n str>) -> Value {
    let names: BTreeSet<&str> = names.collect();
    (!names.is_empty()).then(|| json!(names)).into()
}

/// Copies the throughput fields `names` from `parent`, omitting absent and zero ones. Null if none remains.
fn rates(parent: &Value, names: [&str; 2]) -> Value {
    let rate = |name: &str| parent.get(name)?.as_u64().filter(|rate| *rate > 0);
    object_or_null(names.map(|name| (name, rate(name).into())))
}

/// The provisioned capacity of a table or an index.
pub fn capacity(table_or_index: &Value) -> Value {
    rates(table_or_index.at("/ProvisionedThroughput"), ["ReadCapacityUnits", "WriteCapacityUnits"])
}

fn time_to_live(response: &Value) -> Value {
    let description = response.at("/TimeToLiveDescription");
    is_on(description.text("/TimeToLiveStatus")).then(|| description.text("/AttributeName")).into()
}

fn stream(specification: &Value) -> Value {
    (specification.at("/StreamEnabled") == true).then(|| specification.text("/StreamViewType")).into()
}

/// Reads a setting from the table description in a backup. `None` if backups do not record that setting.
/// [`read`] also uses this for the settings that a live table's description holds in the same form.
pub fn from_backup_description(kind: SettingKind, table: &Value) -> Option<Value> {
    let indexes = global_indexes(table).filter(|index| index.text("/IndexStatus") != "DELETING");
    Some(match kind {
        SettingKind::TimeToLive => time_to_live(table),
        SettingKind::Stream => stream(table.at("/StreamDescription")),
        SettingKind::Encryption => {
            is_on(table.text("/SSEDescription/Status")).then(|| table.text("/SSEDescription/KMSMasterKeyArn")).into()
        }
        SettingKind::Capacity if capacity(table).is_null() => json!("PAY_PER_REQUEST"),
        SettingKind::Capacity => object_or_null([
            ("table", capacity(table)),
            ("indexes", object_or_null(indexes.map(|index| (index.text("/IndexName"), capacity(index))))),
        ]),
        SettingKind::OnDemandLimits => {
            rates(table.at("/OnDemandThroughput"), ["MaxReadRequestUnits", "MaxWriteRequestUnits"])
        }
        SettingKind::Indexes => set_or_null(indexes.map(|index| index.text("/IndexName"))),
        _ => return None,
    })
}

/// Reads a setting of a live table, whose description is `table`.
pub async fn read(service: &Service, kind: SettingKind, table: &Value) -> Result<Value, CommandError> {
    let by_name = json!({ "TableName": table.at("/TableName") });
    Ok(match kind {
        SettingKind::TimeToLive => time_to_live(&service.call("DescribeTimeToLive", by_name).await?),
        SettingKind::Stream => stream(table.at("/StreamSpecification")),
        SettingKind::Tags => {
            let tags = service
                .tags(table)
                .await?
                .ok_or_else(|| CommandError("the service does not implement ListTagsOfResource".to_owned()))?;
            let tags = tags.iter().map(|tag| (tag.text("/Key"), tag.text("/Value").into()));
            // Users cannot set tags with the `aws:` prefix.
            object_or_null(tags.filter(|(key, _)| *key != heartbeat::TAG && !key.starts_with("aws:")))
        }
        SettingKind::PointInTimeRecovery => {
            let response = service.call("DescribeContinuousBackups", by_name).await?;
            let recovery = response.at("/ContinuousBackupsDescription/PointInTimeRecoveryDescription");
            // 35 days is the default recovery period.
            let days = recovery.at("/RecoveryPeriodInDays").as_u64().unwrap_or(35);
            is_on(recovery.text("/PointInTimeRecoveryStatus")).then(|| json!({ "RecoveryPeriodInDays": days })).into()
        }
        SettingKind::DeletionProtection => (table.at("/DeletionProtectionEnabled") == true).then_some("on").into(),
        SettingKind::ResourcePolicy => policy(service, table.text("/TableArn")).await?,
        SettingKind::KinesisDestinations => {
            let response = service.call("DescribeKinesisStreamingDestination", by_name).await?;
            let active = response
                .list("/KinesisDataStreamDestinations")
                .iter()
                .filter(|it| is_on(it.text("/DestinationStatus")));
            object_or_null(active.map(|it| {
                let precision = it.text_or("/ApproximateCreationDateTimePrecision", "MILLISECOND");
                (it.text("/StreamArn"), precision.into())
            }))
        }
        SettingKind::ContributorInsights => {
            let mut indexes = Vec::new();
            for name in global_indexes(table).map(|index| index.text("/IndexName")) {
                let request = with_member(by_name.clone(), "IndexName", name);
                indexes.push((name, insights(service, request).await?));
            }
            object_or_null([("table", insights(service, by_name).await?), ("indexes", object_or_null(indexes))])
        }
        SettingKind::TableClass => table.text_or("/TableClassSummary/TableClass", "STANDARD").into(),
        SettingKind::WarmThroughput => {
            rates(table.at("/WarmThroughput"), ["ReadUnitsPerSecond", "WriteUnitsPerSecond"])
        }
        SettingKind::Replicas => {
            let regions = table.list("/Replicas").iter().map(|replica| replica.text("/RegionName"));
            set_or_null(regions.filter(|region| *region != service.target.describe().identities.region))
        }
        SettingKind::Encryption | SettingKind::Capacity | SettingKind::OnDemandLimits | SettingKind::Indexes => {
            from_backup_description(kind, table).into()
        }
    })
}

/// The Contributor Insights mode of a table or index, or null if it is off.
async fn insights(service: &Service, request: Value) -> Result<Value, CommandError> {
    let response = service.call("DescribeContributorInsights", request).await?;
    let mode = response.text_or("/ContributorInsightsMode", "ACCESSED_AND_THROTTLED_KEYS");
    Ok(is_on(response.text("/ContributorInsightsStatus")).then_some(mode).into())
}

/// A table's resource policy, with the table's own ARN replaced by [`TABLE_ARN_PLACEHOLDER`]. Null if it has none.
async fn policy(service: &Service, arn: &str) -> Result<Value, CommandError> {
    let Some(found) = service.policy(arn).await? else {
        return Ok(Value::Null);
    };
    let parse =
        |text: &str| serde_json::from_str::<Value>(text).map_err(|_| CommandError("the policy is not JSON".to_owned()));
    // The character after the ARN keeps `orders` from matching `orders-archive`.
    let replace_own_arn =
        |text: String, end| text.replace(&format!("{arn}{end}"), &format!("{TABLE_ARN_PLACEHOLDER}{end}"));
    parse(&['"', '/', '*'].into_iter().fold(parse(found.text("/Policy"))?.to_string(), replace_own_arn))
}
