//! Contracts: the guarantees of a service for each kind of artefact, as data.
//!
//! For each kind, a [`Contract`] defines the anchor, the band, and which items must be read at the same instant.
//! Several contracts are built in; a custom one is a JSON file (`lookback schema contract`).
//!
//! The built-in kinds of artefact are `on-demand-backup`, `system-backup`, `point-in-time-restore`, `export`,
//! `export-at` for an export of a given time, and `incremental-export`. A store may have kinds of its own, but a name
//! that is nearly a built-in one is rejected as misspelt.

mod builtin;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// One second in microseconds.
pub const SECOND_US: i64 = lookback_protocol::time::SECOND_US;

/// The version of the contract file format.
pub const VERSION: u32 = 1;

/// The guarantees that a service gives for its backups, restores and exports.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Contract {
    /// The name of the contract.
    pub name: String,
    /// A description: which service gives these guarantees, and where they are documented.
    #[serde(default)]
    pub about: String,
    /// The maximum skew between the service's clocks, in microseconds. It widens every permitted interval on both
    /// sides.
    #[serde(default)]
    pub skew_us: i64,
    /// The maximum clock uncertainty, in microseconds. Beyond it the verdict is unknown.
    #[serde(default = "uncertainty_us_max")]
    pub uncertainty_us_max: i64,
    /// The guarantees for each kind of backup, restore or export, by the kind's name.
    pub artefacts: BTreeMap<String, Promise>,
}

/// The default limit on clock uncertainty.
fn uncertainty_us_max() -> i64 {
    30 * SECOND_US
}

/// The guarantees for one kind of backup, restore or export: when its items may have been read, and how consistently.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Promise {
    /// What the backup, restore or export represents: a point in time, a log position or the interval of its call.
    #[serde(default)]
    pub anchor: Anchor,
    /// How far a time that the service reports may lie outside the call, in microseconds. None: anywhere, because the
    /// caller chose the time.
    #[serde(default)]
    pub margin_us: Option<TimeMargins>,
    /// How far the reported time may differ from the requested one, in microseconds. None: not checked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub echo_us_max: Option<i64>,
    /// The interval around the represented point in time in which each item must have been read.
    #[serde(default)]
    pub band_us: TimeMargins,
    /// The narrower interval that the documentation states. An item that was read outside it but inside `band_us` is
    /// reported as a remark, not as a violation. None: the same as `band_us`.
    #[serde(default)]
    pub sure_us: Option<TimeMargins>,
    /// The resolution of the times that the service reports, in microseconds: the true time may be up to that much
    /// later.
    #[serde(default = "one")]
    pub resolution_us: i64,
    /// Which items must be read at the same instant.
    #[serde(default)]
    pub tied: Scope,
    /// Whether the requirement in `tied` is documented, inferred or unspecified.
    #[serde(default)]
    pub untied_is: Grade,
    /// Whether the content must also be consistent with ordinary reads, and whether that is documented or inferred.
    #[serde(default)]
    pub joint: Joint,
    /// Whether the content replaces the table's. Writes after the restore point are then discarded, and calls in flight
    /// during the restore may or may not take effect.
    #[serde(default)]
    pub in_place: bool,
    /// The ids of the clauses that these guarantees are based on.
    #[serde(default)]
    pub clauses: Vec<String>,
}

/// The default resolution of reported times: one microsecond.
fn one() -> i64 {
    1
}

/// The kind of reference point that a backup, restore or export represents.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum Anchor {
    /// A time of the service's clock.
    #[default]
    Time,
    /// A position in the service's log: the backup, restore or export holds exactly the writes up to it.
    Position,
    /// The interval of the call that requested the backup, restore or export.
    Call,
}

/// Durations before and after an instant, in microseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
// The published schema refers to the type by this name.
#[serde(rename = "Around")]
pub struct TimeMargins {
    /// The duration before the instant.
    pub before: i64,
    /// The duration after the instant.
    pub after: i64,
}

impl TimeMargins {
    /// The same duration on both sides.
    pub const fn both(us: i64) -> Self {
        Self { before: us, after: us }
    }
}

/// The items that must be read at the same instant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum Scope {
    /// Each item may be read at a different instant.
    #[default]
    Item,
    /// All items of one table that one statement read.
    Statement,
    /// All items of a table.
    Table,
    /// All items of the backups, restores or exports that were taken together, from several tables.
    Tables,
    /// Like `Tables`, and the log's order between all tables must be preserved.
    Database,
    /// Like `Database`, across all databases of a server, which share one log.
    Cluster,
}

/// How strong the evidence for a broken rule is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum Grade {
    /// A documented bound is broken.
    #[default]
    Documented,
    /// The broken rule is inferred, not stated in the documentation.
    Inference,
    /// The behaviour is unspecified: it is reported, but never fails a check.
    Unspecified,
}

/// Whether a backup, restore or export is checked together with ordinary reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum Joint {
    /// Checked against the writes only, because a commit's timestamp may precede its visibility. Backups, restores and
    /// exports of one log (of a database or server) must agree on the order of the writes; others are checked
    /// separately.
    No,
    /// Also checked against reads; a contradiction with them breaks an inferred rule.
    #[default]
    Inference,
    /// Also checked against reads; a contradiction with them breaks a documented rule.
    Documented,
}

impl Promise {
    /// The first and the last instant at which an item may have been read, in microseconds on the service's clock.
    /// `anchor_us` may have been truncated to its resolution.
    pub fn interval_us(&self, anchor_us: i64) -> (i64, i64) {
        let latest_nominal_us = anchor_us.saturating_add(self.resolution_us - 1);
        (anchor_us.saturating_sub(self.band_us.before), latest_nominal_us.saturating_add(self.band_us.after))
    }
}

impl Contract {
    /// The guarantees for one kind of backup, restore or export, such as `on-demand-backup`.
    pub fn promise(&self, kind: &str) -> Option<&Promise> {
        self.artefacts.get(kind)
    }

    /// The kinds of restores that replace their source table.
    pub fn in_place_kinds(&self) -> BTreeSet<String> {
        let in_place = self.artefacts.iter().filter(|(_, guarantee)| guarantee.in_place);
        in_place.map(|(kind, _)| kind.clone()).collect()
    }

    /// Whether a client outside the history may delete backups. An account of DynamoDB is usually shared, while a
    /// contract of your own describes a store whose clients you record.
    pub(crate) fn allows_other_clients(&self) -> bool {
        [Self::dynamodb(), Self::dynamodb_observed()].contains(self)
    }

    /// Whether the service has a single clock, and reports the time of the call as that of a backup.
    pub(crate) fn stamps_calls_by_one_clock(&self) -> bool {
        let backup = self.promise("on-demand-backup");
        self.skew_us == 0 && backup.is_some_and(|it| it.margin_us.is_some())
    }

    /// The kinds of artefacts that no built-in contract has.
    pub fn own_kinds(&self) -> impl Iterator<Item = &String> {
        let known = known_kinds();
        self.artefacts.keys().filter(move |it| !known.contains(*it))
    }

    /// Parses a custom contract.
    ///
    /// # Errors
    /// The JSON is malformed (with line and column) or does not match the schema, its format version is unsupported, a
    /// kind of artefact is misspelt, a duration is negative, or `resolution_us` is less than 1.
    pub fn from_json(text: &str) -> Result<Self, ContractError> {
        let contract: Self = lookback_files::read(text, VERSION)?;
        // A store may have kinds of its own, so only a name that is nearly a known one is rejected.
        for kind in contract.own_kinds() {
            let spelling = kind.to_lowercase().replace(['_', ' '], "-");
            let is_meant = |known: &String| {
                strsim::osa_distance(known, &spelling) <= 1 + known.len() / 12
                    && !contract.artefacts.contains_key(known)
            };
            if let Some(meant) = known_kinds().into_iter().find(is_meant) {
                let message = format!("artefacts: unknown kind {kind:?}; did you mean {meant:?}?");
                return Err(ContractError::Form(serde::de::Error::custom(message)));
            }
        }
        for (kind, guarantee) in &contract.artefacts {
            let durations = [Some(guarantee.band_us), guarantee.sure_us, guarantee.margin_us];
            let has_negative_duration =
                durations.iter().flatten().any(|margins| margins.before < 0 || margins.after < 0);
            if has_negative_duration || guarantee.resolution_us < 1 {
                return Err(ContractError::Length { kind: kind.clone() });
            }
        }
        if contract.skew_us < 0 || contract.uncertainty_us_max < 0 {
            return Err(ContractError::Clock);
        }
        Ok(contract)
    }
}

/// The kinds of artefacts of the built-in contracts.
fn known_kinds() -> BTreeSet<String> {
    let contracts = Contract::BUILTIN.into_iter().filter_map(Contract::builtin);
    let contracts = contracts.chain([Contract::dynamodb_exclusive()]);
    contracts.flat_map(|it| it.artefacts.into_keys()).collect()
}

/// Why a contract is invalid.
#[derive(Debug, thiserror::Error)]
pub enum ContractError {
    /// The text is not JSON, does not match the schema, or has an unsupported format version.
    #[error("not a contract: {0}")]
    Form(#[from] serde_json::Error),
    /// A duration is out of range.
    #[error("artefacts.{kind}: lengths of time are 0 or more microseconds, resolution_us is 1 or more")]
    Length {
        /// The kind of backup, restore or export with the invalid duration.
        kind: String,
    },
    /// The clock skew or uncertainty is negative.
    #[error("skew_us and uncertainty_us_max are 0 or more microseconds")]
    Clock,
}
