//! Compares the settings of the restored table (the copy) with those of the source table.

mod commands;
mod values;

use serde_json::Value;

use crate::json::Pointers;
use crate::plan::Plan;
use crate::report::{Setting, SettingState};

/// A table setting that is compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    TimeToLive,
    Tags,
    Stream,
    /// Point-in-time recovery.
    Recovery,
    DeletionProtection,
    /// The resource-based policy.
    Policy,
    /// Kinesis streaming destinations.
    Destinations,
    /// Contributor Insights.
    Insights,
    /// The table class.
    Class,
    Encryption,
    /// The billing mode and the provisioned capacity.
    Capacity,
    OnDemandLimits,
    WarmThroughput,
    Indexes,
    Replicas,
}

/// The settings and their display names, in an order in which the commands that reapply them can run. The policy is last,
/// because it may deny the other commands.
const KINDS: [(Kind, &str); 15] = [
    (Kind::Recovery, "point-in-time recovery"),
    (Kind::Tags, "tags"),
    (Kind::Stream, "stream"),
    (Kind::Destinations, "Kinesis destinations"),
    (Kind::TimeToLive, "time to live"),
    (Kind::DeletionProtection, "deletion protection"),
    (Kind::Class, "table class"),
    (Kind::Encryption, "encryption"),
    (Kind::Capacity, "billing and capacity"),
    (Kind::OnDemandLimits, "on-demand limits"),
    (Kind::WarmThroughput, "warm throughput"),
    (Kind::Indexes, "global indexes"),
    (Kind::Insights, "contributor insights"),
    (Kind::Replicas, "replicas"),
    (Kind::Policy, "resource policy"),
];

/// Compares each setting of the source table with that of the copy, whose table description is `copy`.
pub async fn compare(plan: &Plan, copy: &Value) -> Vec<Setting> {
    let mut settings = Vec::new();
    for (kind, name) in KINDS {
        let state = compare_setting(plan, kind, copy)
            .await
            .unwrap_or_else(|reason| SettingState::NotCompared { reason });
        settings.push(Setting {
            name: name.to_owned(),
            state,
        });
    }
    settings
}

/// Compares one setting. The error is the reason why it could not be compared.
async fn compare_setting(
    plan: &Plan,
    kind: Kind,
    copy_table: &Value,
) -> Result<SettingState, String> {
    if plan.overrides_billing() && matches!(kind, Kind::Capacity | Kind::WarmThroughput) {
        return Err("the drill restored the copy as an on-demand table".to_owned());
    }
    let source = match &plan.live {
        Some(live) => values::read(&plan.service, kind, live)
            .await
            .map_err(|error| error.0)?,
        None => values::from_backup_description(kind, &plan.source_description)
            .ok_or("the table no longer exists, and a backup does not record this")?,
    };
    let copy = values::read(&plan.service, kind, copy_table)
        .await
        .map_err(|error| error.0)?;
    // Warm throughput cannot be lowered, so a higher value on the copy counts as the same.
    let has_enough_warm_throughput = kind == Kind::WarmThroughput
        && ["/ReadUnitsPerSecond", "/WriteUnitsPerSecond"]
            .iter()
            .all(|rate| copy.count(rate) >= source.count(rate));
    if source == copy || has_enough_warm_throughput {
        return Ok(SettingState::Same);
    }
    let difference = commands::SettingDifference {
        region: &plan.service.target.describe().identities.region,
        source_table: plan.live.as_ref().unwrap_or(&plan.source_description),
        copy_table,
        source_value: &source,
        copy_value: &copy,
    };
    Ok(SettingState::Differs {
        commands: difference.commands(kind),
        source,
        copy,
    })
}
