//! Compares the settings of the restored table (the copy) with those of the source table.
//!
//! These are point-in-time recovery, tags, the stream, Kinesis destinations, time to live, deletion protection, the
//! table class, encryption, capacity, on-demand limits, warm throughput, global indexes, contributor insights, replicas
//! and the resource policy. The copy is compared with the source as it is now, or with the backup if the table is
//! deleted.

mod commands;
mod unknown;
mod values;

use serde_json::Value;

use crate::json::JsonPointerExt;
use crate::plan::Plan;
use crate::plan::capacity::{LIMITS, ON_DEMAND};
use crate::record::{Setting, SettingState};

pub use unknown::not_proved;

/// A table setting that is compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SettingKind {
    TimeToLive,
    Tags,
    Stream,
    PointInTimeRecovery,
    DeletionProtection,
    ResourcePolicy,
    KinesisDestinations,
    ContributorInsights,
    TableClass,
    Encryption,
    /// The billing mode and the provisioned capacity.
    Capacity,
    OnDemandLimits,
    WarmThroughput,
    Indexes,
    Replicas,
}

/// The settings and their display names, in an order in which the commands that reapply them can run. The policy is
/// last, because it may deny the other commands.
const KINDS: [(SettingKind, &str); 15] = [
    (SettingKind::PointInTimeRecovery, "point-in-time recovery"),
    (SettingKind::Tags, "tags"),
    (SettingKind::Stream, "stream"),
    (SettingKind::KinesisDestinations, "Kinesis destinations"),
    (SettingKind::TimeToLive, "time to live"),
    (SettingKind::DeletionProtection, "deletion protection"),
    (SettingKind::TableClass, "table class"),
    (SettingKind::Encryption, "encryption"),
    (SettingKind::Capacity, "billing and capacity"),
    (SettingKind::OnDemandLimits, "on-demand limits"),
    (SettingKind::WarmThroughput, "warm throughput"),
    (SettingKind::Indexes, "global indexes"),
    (SettingKind::ContributorInsights, "contributor insights"),
    (SettingKind::Replicas, "replicas"),
    (SettingKind::ResourcePolicy, "resource policy"),
];

/// How many times a setting is read if its request keeps failing while DescribeTable succeeds.
const ATTEMPTS: u32 = 6;

/// Whether the reason why a setting was not compared is a server error or a request without a response.
fn may_be_an_outage(reason: &str) -> bool {
    let signs = ["HTTP 5", "cannot connect", "no answer", "request failed"];
    signs.iter().any(|sign| reason.contains(sign)) && !reason.contains("HTTP 4")
}

/// Compares each setting of the source table with that of the copy, whose table description is `copy`.
pub async fn compare(plan: &Plan, copy: &Value) -> Vec<Setting> {
    let mut settings = Vec::new();
    for (kind, name) in KINDS {
        let mut state = compare_setting(plan, kind, copy).await;
        for _ in 1..ATTEMPTS {
            // DescribeTable is retried through an outage, so it also waits for the service to come back.
            if !state.as_ref().is_err_and(|reason| may_be_an_outage(reason))
                || plan.copy_service.table(plan.copy_name()).await.is_err()
            {
                break;
            }
            state = compare_setting(plan, kind, copy).await;
        }
        let state = state.unwrap_or_else(|reason| SettingState::NotCompared { reason });
        settings.push(Setting { name: name.to_owned(), state });
    }
    settings
}

/// Compares one setting. The error is the reason why it could not be compared.
async fn compare_setting(plan: &Plan, kind: SettingKind, copy_table: &Value) -> Result<SettingState, String> {
    if plan.overrides(ON_DEMAND) && matches!(kind, SettingKind::Capacity | SettingKind::WarmThroughput) {
        return Err("the drill restored the copy as an on-demand table".to_owned());
    }
    if plan.overrides(LIMITS) && kind == SettingKind::OnDemandLimits {
        return Err("the drill restored the copy with a higher limit on reads".to_owned());
    }
    if kind == SettingKind::Encryption && plan.copy_key().is_some() {
        return Err("the drill chose the key of the copy".to_owned());
    }
    let service = plan.service.impatient();
    let source = match &plan.live_description {
        Some(live) => values::read(&service, kind, live).await.map_err(|error| error.0)?,
        None => values::from_backup_description(kind, &plan.source_description)
            .filter(|value| {
                // A backup without SourceTableFeatureDetails still records the table's own capacity, though not that of
                // its indexes.
                plan.knows_features()
                    || kind == SettingKind::OnDemandLimits
                    || (kind == SettingKind::Capacity && value.is_string())
            })
            .ok_or("the table no longer exists, and its backup does not record this")?,
    };
    let copy = values::read(&plan.copy_service.impatient(), kind, copy_table).await.map_err(|error| error.0)?;
    // Warm throughput cannot be lowered, so a higher value on the copy counts as the same.
    let has_enough_warm_throughput = kind == SettingKind::WarmThroughput
        && ["/ReadUnitsPerSecond", "/WriteUnitsPerSecond"].iter().all(|rate| copy.count(rate) >= source.count(rate));
    if source == copy || has_enough_warm_throughput {
        return Ok(SettingState::Same);
    }
    let difference = commands::SettingDifference {
        region: plan.copy_service.region(),
        source_table: plan.newest_description(),
        copy_table,
        source_value: &source,
        copy_value: &copy,
    };
    Ok(SettingState::Differs { commands: difference.commands(kind), source, copy })
}
