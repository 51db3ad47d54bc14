//! The *record* of a drill, [`Report`]: everything that it has found. The stages write facts into it, and `verdict`
//! derives the checks that depend on the user's limits.
//!
//! The *copy* is the restored table, and the *instant* is the point in time that it should show. The *band* is the time
//! window around the instant in which the restore may have read each item.

use std::collections::BTreeMap;

use lookback_export_files::compare::DifferenceKind;
use lookback_export_files::lookup::Difference;
use lookback_formats::manifest::ManifestTime;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A drill that is resumed later than this says nothing about today's restores. Most schedules have run again by then.
pub(crate) const STALE_AFTER_S: f64 = 24.0 * 3_600.0;

/// The most by which polling overstates the time of a restore. A longer gap is an outage or an interruption.
pub(crate) const POLLING_ERROR_S_MAX: f64 = 30.0;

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
            Self::Unproved => "NOT JUDGED",
            Self::Error => "ERROR",
            Self::Failed => "FAILED",
        }
    }
}

/// The result of one check of the restore.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Check {
    /// The check's name: `time`, `schema`, `data`, `index NAME`, `lookups`, `clean-up`, `validation`, `age` or `resume`
    /// for a drill that was resumed too late or cannot go on, or `drill` if it was aborted.
    pub name: String,
    /// Its result.
    pub status: Status,
    /// What was found.
    pub detail: String,
}

impl Check {
    /// A check with this result.
    pub fn new(name: &str, status: Status, detail: impl Into<String>) -> Self {
        Self { name: name.to_owned(), status, detail: detail.into() }
    }
}

/// Durations in seconds.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Times {
    /// From the restore request until the copy was seen ACTIVE.
    pub active_s: Option<f64>,
    /// From the restore request until the copy's indexes were seen ready too.
    pub indexes_ready_s: Option<f64>,
    /// From the restore request until the copy was last seen unready. `None` unless the drill or a job has restored the
    /// copy.
    pub(crate) unready_s: Option<f64>,
    /// From the drill's start to that of its latest invocation. `None` unless it was resumed.
    pub(crate) resumed_after_s: Option<f64>,
    /// The age of the newest restorable instant when the drill last read it. `None` without point-in-time recovery.
    pub latest_restorable_age_s: Option<f64>,
    /// The age of the restored instant when the drill began.
    pub restored_age_s: f64,
    /// The wall-clock time taken to read and compare the items.
    pub comparison_s: Option<f64>,
}

impl Times {
    /// Whether the drill was watching when the copy became ready. Otherwise the times are only upper bounds.
    pub(crate) fn is_measured(&self) -> bool {
        let bounds = self.unready_s.zip(self.indexes_ready_s);
        bounds.is_some_and(|(least_s, most_s)| most_s - least_s <= POLLING_ERROR_S_MAX)
    }
}

/// The comparison of the items. Each differing key is counted in one of `violations`, `within_band`, `undecided` and
/// `drifted`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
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
    /// Sample differences: violations if there are any, else undecided or drifted keys. Keys and values are omitted
    /// unless they were requested.
    pub examples: Vec<Difference>,
    /// How many of the undecided keys would be right if the copy were of a backup, which has a wider band.
    #[serde(default)]
    pub(crate) right_in_a_backup: u64,
    /// How many of the undecided keys are missing items that the copy's time to live may have deleted.
    #[serde(default)]
    pub(crate) expired: u64,
    /// Why this comparison cannot pass even with `--tolerate`, such as an export of another instant.
    pub(crate) doubt: Option<String>,
}

impl Data {
    /// The value of `compared_with` for the live table.
    pub(crate) const LIVE: &str = "the live table";

    /// Whether the copy was compared with the live table, which says nothing about the restored instant.
    pub(crate) fn is_live_comparison(&self) -> bool {
        self.compared_with == Self::LIVE
    }

    pub(crate) fn count(&self, kind: DifferenceKind) -> u64 {
        self.difference_counts.get(&kind).copied().unwrap_or(0)
    }

    /// The number of keys that were compared: those of the copy, and those that it lacks.
    pub(crate) fn keys(&self) -> u64 {
        let in_copy = self.items_in_shard.unwrap_or(self.items);
        in_copy.saturating_add(self.count(DifferenceKind::Missing))
    }

    /// The number of differing keys that are not known to be right or wrong.
    pub(crate) fn unproved(&self) -> u64 {
        self.undecided.saturating_add(self.drifted)
    }

    /// The number of differences of each kind, such as "2 missing, 1 changed".
    pub(crate) fn counts_text(&self) -> String {
        self.difference_counts
            .iter()
            .map(|(difference_kind, count)| format!("{count} {}", kind_label(*difference_kind)))
            .collect::<Vec<_>>()
            .join(", ")
    }

    /// The number of items known to be right: equal to their counterpart, or correct for another instant of the allowed
    /// window.
    pub(crate) fn confirmed_items(&self) -> u64 {
        let compared = self.items_in_shard.unwrap_or(self.items);
        compared
            .saturating_sub(self.count(DifferenceKind::Unexpected))
            .saturating_sub(self.count(DifferenceKind::Differs))
            .saturating_add(self.within_band)
    }

    /// Whether a shard was compared in which neither side has a key.
    pub(crate) fn is_of_empty_shard(&self) -> bool {
        self.items_in_shard == Some(0) && self.difference_counts.is_empty()
    }
}

pub(crate) fn kind_label(kind: DifferenceKind) -> &'static str {
    match kind {
        DifferenceKind::Missing => "missing",
        DifferenceKind::Unexpected => "extra",
        DifferenceKind::Differs => "changed",
        DifferenceKind::OldImage => "inconsistent in the export",
    }
}

/// How far from the instant the restore may have read an item, and how that is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Band {
    /// Up to a second on either side.
    PointInTime(Authority),
    /// Up to a minute on either side.
    Backup(Authority),
    /// The copy may be of either kind. A state within a second of the instant is right, and one within a minute is
    /// undecided.
    Unknown,
    /// From a minute before the creation of a recovery point to its completion.
    RecoveryPoint([ManifestTime; 2]),
}

/// The source of the information on whether the copy is of a point in time or of a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Authority {
    Drill,
    User,
    Service,
}

/// Where an export of the instant can come from. Only such an export proves a copy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Proof {
    /// The drill can make one.
    #[default]
    NewExport,
    /// The recovery window does not reach the instant, so somebody must have kept one.
    KeptExport,
    /// Point-in-time recovery is off, so somebody must have kept an export.
    NoRecovery,
    /// The recovery window could not be read.
    Unknown,
}

impl Proof {
    /// What the user can do.
    pub fn advice(self) -> &'static str {
        match self {
            Self::NewExport => "give --bucket",
            Self::Unknown => {
                "give --bucket or --export; the recovery window could not be read, and --bucket needs DescribeContinuousBackups"
            }
            Self::KeptExport => "give --export an export that was kept of that instant; keep one with each backup",
            Self::NoRecovery => {
                "give --export an export that was kept of that instant, or turn point-in-time recovery on for later backups"
            }
        }
    }
}

/// One setting of the table.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Setting {
    pub name: String,
    /// How the copy compares.
    #[serde(flatten)]
    pub state: SettingState,
}

/// How a setting of the copy compares with that of the source.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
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

/// The results of a drill. The file of `--resume` and the JSON report both hold them.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Report {
    /// The source table.
    pub table: String,
    pub region: String,
    /// Its account, if the service gives its ARN.
    pub account: Option<String>,
    /// The service's URL, unless it is AWS.
    pub endpoint: Option<String>,
    /// The ARN of the restored backup or recovery point. `None` for point-in-time recovery.
    pub backup: Option<String>,
    /// The restored instant.
    pub instant: ManifestTime,
    /// The name of the copy.
    pub copy: String,
    /// Its ARN, if it is in another region or account.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) copy_arn: Option<String>,
    /// The shard of the key space that was compared, as K/N. `None` if all keys were.
    pub shard: Option<String>,
    /// Whether something other than the drill restored the copy.
    #[serde(default)]
    pub is_copy_given: bool,
    /// Distinguishes a given copy from other tables of its name: its TableId, or else its ARN and creation time.
    pub(crate) copy_id: Option<String>,
    /// Whether the user has named the instant.
    #[serde(default)]
    pub(crate) is_instant_requested: bool,
    /// `None` in the reports of earlier releases.
    pub(crate) band: Option<Band>,
    /// Whether the backup is a SYSTEM backup, which DynamoDB made when its table was deleted.
    #[serde(default)]
    pub(crate) is_system_backup: bool,
    #[serde(default)]
    pub(crate) proof: Proof,
    /// Whether every comparison was made. An incomplete drill never passes.
    #[serde(default)]
    pub(crate) is_complete: bool,
    /// For joined shards: the summary of their verdicts.
    #[serde(skip)]
    pub(crate) joined: Option<String>,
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
    pub(crate) fn check(&self, name: &str) -> Option<&Check> {
        self.checks.iter().find(|check| check.name == name)
    }

    pub(crate) fn add_check(&mut self, name: &str, status: Status, detail: impl Into<String>) {
        self.checks.push(Check::new(name, status, detail));
    }
}
