//! The contracts that come with the checker.
//!
//! A [`Promise`] holds the guarantees for one kind of artefact: its `anchor`, its band (`band_us`), which items must be
//! read at one instant (`tied`), and whether it must be consistent with ordinary reads (`joint`).

mod sql;

use std::collections::BTreeMap;

use super::{Anchor, Contract, Grade, Joint, Promise, SECOND_US, Scope, TimeMargins};

impl Contract {
    /// The names of the contracts that come with the checker, except for [`Self::dynamodb_exclusive`], which
    /// [`Self::builtin`] also knows by name.
    pub const BUILTIN: [&str; 7] =
        ["dynamodb", "dynamodb-observed", "snapshot", "log-prefix", "statement", "postgresql", "yugabytedb"];

    /// The built-in contract with this name, if there is one.
    pub fn builtin(name: &str) -> Option<Self> {
        match name {
            "dynamodb" => Some(Self::dynamodb()),
            "dynamodb-observed" => Some(Self::dynamodb_observed()),
            crate::lifecycle::EXCLUSIVE_CONTRACT_NAME => Some(Self::dynamodb_exclusive()),
            "snapshot" => Some(Self::snapshot()),
            "log-prefix" => Some(Self::log_prefix()),
            "statement" => Some(Self::statement()),
            "postgresql" => Some(Self::postgresql()),
            "yugabytedb" => Some(Self::yugabytedb()),
            _ => None,
        }
    }

    /// DynamoDB as documented (CONSISTENCY-001, -002, -005, PITR-RESTORE-011, SYSTEM-BACKUP-007).
    pub fn dynamodb() -> Self {
        let one_minute_each_side = TimeMargins::both(60 * SECOND_US);
        // The creation time is documented as "the time of the request"; allow one second on either side.
        let creation_time_margin = Some(TimeMargins::both(SECOND_US));
        let at_creation_time = Promise {
            margin_us: creation_time_margin,
            band_us: one_minute_each_side,
            resolution_us: 1_000,
            clauses: clauses(&["CONSISTENCY-001", "CONSISTENCY-002"]),
            ..Promise::default()
        };
        // The service echoes a requested time: to the millisecond in recordings, to the second in the documentation.
        let requested_time_tolerance_us = Some(SECOND_US);
        let at_requested_time = Promise {
            echo_us_max: requested_time_tolerance_us,
            band_us: one_minute_each_side,
            // The narrower interval that the documentation states; a read outside it is only noted.
            sure_us: Some(TimeMargins::both(SECOND_US)),
            resolution_us: 1_000,
            clauses: clauses(&["CONSISTENCY-005"]),
            ..Promise::default()
        };
        let point_in_time = Promise {
            echo_us_max: requested_time_tolerance_us,
            band_us: TimeMargins::both(SECOND_US),
            sure_us: Some(TimeMargins::default()),
            resolution_us: 1_000,
            // The evidence for `tied`: the documentation does not promise one instant for the whole table.
            untied_is: Grade::Unspecified,
            tied: Scope::Table,
            clauses: clauses(&["PITR-RESTORE-011"]),
            ..Promise::default()
        };
        let during_table_deletion =
            Promise { anchor: Anchor::Call, clauses: clauses(&["SYSTEM-BACKUP-007"]), ..Promise::default() };
        Self {
            name: "dynamodb".to_owned(),
            about: "DynamoDB as its documentation promises it".to_owned(),
            skew_us: 0,
            uncertainty_us_max: 30 * SECOND_US,
            artefacts: BTreeMap::from([
                ("on-demand-backup".to_owned(), at_creation_time.clone()),
                ("export".to_owned(), at_creation_time),
                ("export-at".to_owned(), at_requested_time),
                ("point-in-time-restore".to_owned(), point_in_time),
                ("system-backup".to_owned(), during_table_deletion),
            ]),
        }
    }

    /// DynamoDB as observed, which is stricter than its documentation: a backup holds every write that was acknowledged
    /// a second before its creation time.
    pub fn dynamodb_observed() -> Self {
        let mut contract = Self::dynamodb();
        contract.name = "dynamodb-observed".to_owned();
        contract.about = "DynamoDB as it was seen to behave, tighter than its documentation".to_owned();
        for kind in ["on-demand-backup", "export"] {
            if let Some(guarantee) = contract.artefacts.get_mut(kind) {
                guarantee.band_us = TimeMargins::both(SECOND_US);
            }
        }
        contract
    }

    /// A store whose backups, restores and exports are consistent snapshots at their reported times.
    pub fn snapshot() -> Self {
        let exact = Promise { tied: Scope::Table, joint: Joint::Documented, ..Promise::default() };
        Self::uniform(
            "snapshot",
            "every backup, restore and export is a snapshot of its time, consistent with what readers saw",
            &exact,
        )
    }

    /// A store whose backups, restores and exports hold a prefix of its log. They are not checked against reads, since
    /// a commit's timestamp may precede its visibility.
    pub fn log_prefix() -> Self {
        let prefix = Promise { tied: Scope::Database, joint: Joint::No, ..Promise::default() };
        Self::uniform("log-prefix", "every artefact holds a prefix of the log, which readers may see later", &prefix)
    }

    /// A store in which one SQL statement reads each backup, restore or export, at one instant inside the call.
    pub fn statement() -> Self {
        let statement =
            Promise { anchor: Anchor::Call, tied: Scope::Statement, joint: Joint::Documented, ..Promise::default() };
        Self::uniform("statement", "every artefact is read by one statement, at one instant of its call", &statement)
    }

    /// A contract with the same guarantees for every kind of backup, restore or export.
    fn uniform(name: &str, about: &str, guarantee: &Promise) -> Self {
        let kinds = ["on-demand-backup", "export", "export-at", "point-in-time-restore", "snapshot"];
        let mut artefacts: BTreeMap<String, Promise> =
            kinds.iter().map(|kind| ((*kind).to_owned(), guarantee.clone())).collect();
        artefacts.insert("in-place-restore".to_owned(), Promise { in_place: true, ..guarantee.clone() });
        artefacts.insert("system-backup".to_owned(), Promise { anchor: Anchor::Call, ..guarantee.clone() });
        Self {
            name: name.to_owned(),
            about: about.to_owned(),
            skew_us: 0,
            uncertainty_us_max: 30 * SECOND_US,
            artefacts,
        }
    }
}

impl Default for Promise {
    /// The exact state at a given time, checked item by item.
    fn default() -> Self {
        Self {
            anchor: Anchor::Time,
            margin_us: None,
            echo_us_max: None,
            band_us: TimeMargins::default(),
            sure_us: None,
            resolution_us: 1,
            tied: Scope::Item,
            untied_is: Grade::Documented,
            joint: Joint::Inference,
            in_place: false,
            clauses: Vec::new(),
        }
    }
}

/// The ids of the clauses that a guarantee rests on.
fn clauses(ids: &[&str]) -> Vec<String> {
    ids.iter().map(|id| (*id).to_owned()).collect()
}
