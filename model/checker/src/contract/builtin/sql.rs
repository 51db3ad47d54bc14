//! The guarantees of PostgreSQL and YugabyteDB for their backups, restores and dumps.
//!
//! In PostgreSQL a commit gets its time before readers see it, so a restore may hold a commit that was still waiting
//! for its disk or for another server. Only the contract `snapshot` reports that. YugabyteDB's `snapshot-restore` is
//! restored in place, and undoes the writes that clients make during and just after `take`.

use std::collections::BTreeMap;

use super::clauses;
use crate::contract::{Anchor, Contract, Grade, Joint, Promise, SECOND_US, Scope, TimeMargins};

impl Contract {
    /// PostgreSQL as it is documented, on one server.
    ///
    /// Recovery replays the write-ahead log, which all databases share, up to a position. A commit is timestamped
    /// before it becomes visible, so a recovery may hold commits that no reader had seen by its target time. It is
    /// checked against the writes only.
    pub fn postgresql() -> Self {
        let log_replay = Promise { tied: Scope::Cluster, joint: Joint::No, ..Promise::default() };
        let at_target_time = Promise { clauses: clauses(&["recovery_target_time"]), ..log_replay.clone() };
        // The end of a backup, a named restore point and a log position are all written to the log during a call.
        let during_call = |clause| Promise { anchor: Anchor::Call, clauses: clauses(&[clause]), ..log_replay.clone() };
        let dump = Promise {
            anchor: Anchor::Call,
            tied: Scope::Database,
            joint: Joint::Documented,
            clauses: clauses(&["pg_dump"]),
            ..Promise::default()
        };
        Self {
            name: "postgresql".to_owned(),
            about: "PostgreSQL: a dump is one snapshot of a database, recovery a prefix of the log of all".to_owned(),
            skew_us: 0,
            uncertainty_us_max: SECOND_US,
            artefacts: BTreeMap::from([
                ("export".to_owned(), dump),
                ("point-in-time-restore".to_owned(), at_target_time.clone()),
                ("in-place-restore".to_owned(), Promise { in_place: true, ..at_target_time }),
                ("on-demand-backup".to_owned(), during_call("recovery_target = immediate")),
                ("restore-point".to_owned(), during_call("recovery_target_name")),
                ("crash-recovery".to_owned(), Promise { in_place: true, ..during_call("synchronous_commit") }),
            ]),
        }
    }

    /// YugabyteDB as documented: snapshots, recovery from them and dumps are consistent with reads. Node clocks may
    /// differ by half a second, so a snapshot may be that much later than its call.
    pub fn yugabytedb() -> Self {
        let skew_us = SECOND_US / 2;
        let at_target_time = Promise {
            // The documentation does not say whether a commit at exactly that time is included; clock skew covers both.
            tied: Scope::Database,
            // The evidence for `tied`.
            untied_is: Grade::Documented,
            joint: Joint::Documented,
            ..Promise::default()
        };
        let with_clause = |clause| Promise { clauses: clauses(&[clause]), ..at_target_time.clone() };
        let snapshot = Promise {
            margin_us: Some(TimeMargins { before: 0, after: skew_us }),
            ..with_clause("create_database_snapshot")
        };
        let dump = Promise { anchor: Anchor::Call, ..with_clause("ysql_dump") };
        let rewind = Promise { in_place: true, ..with_clause("restore_snapshot_schedule") };
        let snapshot_restore = Promise { in_place: true, ..with_clause("restore_snapshot") };
        Self {
            name: "yugabytedb".to_owned(),
            about: "YugabyteDB: each artefact is one snapshot of a database at its time".to_owned(),
            skew_us,
            uncertainty_us_max: SECOND_US,
            artefacts: BTreeMap::from([
                ("snapshot".to_owned(), snapshot),
                ("snapshot-restore".to_owned(), snapshot_restore),
                ("point-in-time-restore".to_owned(), with_clause("yb_read_time")),
                ("clone".to_owned(), with_clause("CREATE DATABASE ... AS OF")),
                ("in-place-restore".to_owned(), rewind),
                ("export".to_owned(), dump),
            ]),
        }
    }
}
