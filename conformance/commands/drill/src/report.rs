//! The result of a restore drill, for the terminal and as JSON, JUnit XML and HTML.

mod html;
mod junit;
mod text;

use std::collections::BTreeMap;

use lookback_client::Target;
use lookback_formats::manifest::ManifestTime;
use lookback_verifier::compare::DifferenceKind;
use lookback_verifier::lookup::Difference;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::json::{JsonPointerExt, seconds, with_member};
use crate::plan::Plan;

pub(crate) use text::{duration, row};

/// The result of a check or of the whole drill, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Status {
    /// The restore was shown to be right.
    Passed,
    /// Inconclusive: the restore was shown neither to be right nor to be wrong.
    Unproved,
    /// The drill could not finish.
    Error,
    /// The restore is wrong or too slow.
    Failed,
}

impl Status {
    /// The exit status of the command.
    pub fn exit_status(self) -> u8 {
        match self {
            Self::Passed => 0,
            Self::Failed => 1,
            Self::Error => lookback_command::EXIT_ERROR,
            Self::Unproved => 3,
        }
    }

    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Passed => "passed",
            Self::Unproved => "UNPROVED",
            Self::Error => "ERROR",
            Self::Failed => "FAILED",
        }
    }
}

/// The result of one check of the restore.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Check {
    /// The check's name: `time`, `schema`, `data`, `index NAME`, `lookups`, `clean-up`, or `drill` if the drill was aborted.
    pub name: String,
    /// Its result.
    pub status: Status,
    /// What was found.
    pub detail: String,
}

impl Check {
    /// A check with this result.
    pub fn new(name: &str, status: Status, detail: impl Into<String>) -> Self {
        Self {
            name: name.to_owned(),
            status,
            detail: detail.into(),
        }
    }
}

/// Durations in seconds.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Times {
    /// From the restore request until the copy was seen ACTIVE.
    pub active_s: Option<f64>,
    /// From the restore request until the copy's indexes were ready too.
    pub indexes_ready_s: Option<f64>,
    /// The age of the newest restorable instant when the drill began. `None` without point-in-time recovery.
    pub latest_restorable_age_s: Option<f64>,
    /// The age of the restored instant when the drill began.
    pub restored_age_s: f64,
    /// The wall-clock time taken to read and compare the items.
    pub comparison_s: Option<f64>,
}

/// The comparison of the items. Each differing key is counted in one of `violations`, `within_band`, `undecided` and `drifted`.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Data {
    /// What the copy was compared with: an export or the live table.
    pub compared_with: String,
    /// The number of items in the copy.
    pub items: u64,
    /// How many of those lie in the shard, and were compared. `None` without a shard.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub items_in_shard: Option<u64>,
    /// The number of differences of each kind.
    pub difference_counts: BTreeMap<DifferenceKind, u64>,
    /// The time window in which the restore may have read each item. `None` unless differences were classified.
    pub band: Option<[ManifestTime; 2]>,
    /// Keys whose restored state is wrong.
    pub violations: u64,
    /// Keys whose restored state is one that the table had within the restore's allowed time window.
    pub within_band: u64,
    /// Keys for which the exports do not show whether the restored state is right.
    pub undecided: u64,
    /// Keys that differ from the live table, which may have been written since the restored instant.
    pub drifted: u64,
    /// Sample differences: violations if there are any, else undecided or drifted keys. Keys and values are omitted unless
    /// they were requested.
    pub examples: Vec<Difference>,
    /// Whether the copy was compared with the live table, which says nothing about the restored instant.
    #[serde(skip)]
    pub(crate) is_live_comparison: bool,
}

impl Data {
    /// The number of items known to be right: equal to their counterpart, or correct for another instant of the allowed window.
    pub(crate) fn confirmed_items(&self) -> u64 {
        let count = |kind| self.difference_counts.get(&kind).copied().unwrap_or(0);
        let differing = count(DifferenceKind::Unexpected) + count(DifferenceKind::Differs);
        let compared = self.items_in_shard.unwrap_or(self.items);
        compared.saturating_sub(differing) + self.within_band
    }

    /// Whether a shard was compared in which neither side has a key.
    pub(crate) fn is_of_empty_shard(&self) -> bool {
        self.items_in_shard == Some(0) && self.difference_counts.is_empty()
    }
}

/// One setting of the table.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Setting {
    /// Its name.
    pub name: String,
    /// How the copy compares.
    #[serde(flatten)]
    pub state: SettingState,
}

/// How a setting of the copy compares with that of the source.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(tag = "state", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum SettingState {
    /// The copy has the source's setting.
    Same,
    /// The restore did not preserve the setting.
    Differs {
        /// The source's value; null if the setting is off.
        source: Value,
        /// The copy's value.
        copy: Value,
        /// Shell commands that reapply the setting, on the table that the variables TABLE and TABLE_ARN name.
        commands: Vec<String>,
    },
    /// The setting could not be read or compared.
    NotCompared {
        /// Why not.
        reason: String,
    },
}

/// The result of a drill.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Report {
    /// The source table.
    pub table: String,
    /// Its region.
    pub region: String,
    /// Its account, if the service gives its ARN.
    pub account: Option<String>,
    /// The service's URL, unless it is AWS.
    pub endpoint: Option<String>,
    /// The ARN of the restored backup. `None` for point-in-time recovery.
    pub backup: Option<String>,
    /// The restored instant.
    pub instant: ManifestTime,
    /// The name of the copy.
    pub copy: String,
    /// The shard of the key space that was compared, as K/N. `None` if all keys were.
    pub shard: Option<String>,
    /// Whether something other than the drill restored the copy.
    pub is_copy_given: bool,
    /// What was checked.
    pub checks: Vec<Check>,
    /// What was measured.
    pub times: Times,
    /// The comparison of the items, if it was made.
    pub data: Option<Data>,
    /// The settings. They do not affect the verdict, since DynamoDB documents that a restore drops them.
    pub settings: Vec<Setting>,
    /// The limitations of this drill: what it cannot prove, one sentence each.
    pub not_proved: Vec<String>,
    /// What the drill created and did not delete.
    pub left: Vec<String>,
}

impl Report {
    pub(crate) fn new(plan: &Plan) -> Self {
        let target = plan.service.target.describe();
        let unchecked_resources = "Anything about auto scaling, alarms, IAM policies, stream consumers and AWS Backup plans. They are kept outside \
                       the table, and a restore does not bring them back.";
        Self {
            table: plan.table.clone(),
            region: target.identities.region.clone(),
            account: plan
                .source_description
                .text("/TableArn")
                .split(':')
                .nth(4)
                .map(str::to_owned),
            endpoint: target.url.clone(),
            backup: plan.backup_arn().map(str::to_owned),
            instant: ManifestTime(plan.instant_us),
            copy: plan.copy_name().to_owned(),
            shard: (plan.options.shard != Default::default())
                .then(|| plan.options.shard.to_string()),
            is_copy_given: plan.options.copy.is_some(),
            checks: Vec::new(),
            times: Times {
                latest_restorable_age_s: plan.latest_restorable_age_s(),
                restored_age_s: (plan.planned_at_s - seconds(plan.instant_us)).max(0.0),
                ..Times::default()
            },
            data: None,
            settings: Vec::new(),
            not_proved: vec![unchecked_resources.to_owned()],
            left: Vec::new(),
        }
    }

    /// The worst status of any check.
    pub fn verdict(&self) -> Status {
        self.checks
            .iter()
            .map(|check| check.status)
            .max()
            .unwrap_or(Status::Unproved)
    }

    /// The report as JSON, with `version` and `verdict`.
    pub fn json(&self) -> String {
        let report = with_member(serde_json::to_value(self).unwrap_or_default(), "version", 1);
        format!(
            "{:#}\n",
            with_member(
                report,
                "verdict",
                serde_json::to_value(self.verdict()).unwrap_or_default()
            )
        )
    }
}
