//! Runs a program (a random sequence of operations and waits) on the model and on the oracle, and compares every
//! restore.

mod backups;
mod restores;
mod window;
mod writes;

use std::collections::BTreeMap;

use lookback_reference::{Mode, Settings};
use serde_json::{Value, json};

use super::oracle::{TableHistory, TtlLag};
use super::tally::Tally;
use crate::fixture::{DAY_US, HOUR_US, Items, SECOND_US, TestService, global_index, merged, table_input, wire_item};
use backups::Backup;
use lookback_traffic::recovery::races::{Action, Step, When};

/// How many table names steps can refer to. Once there are this many, a newly restored table is checked and deleted.
const TABLES_MAX: usize = 6;

/// A restore in progress.
struct PendingRestore {
    target: String,
    /// The index of the source table in `ProgramRunner::histories`.
    source: usize,
    content: ExpectedContent,
}

/// The expected content of a restored table.
#[derive(Clone, Copy)]
enum ExpectedContent {
    /// The state at `at_us`. `snapshot_count` is the number of oracle snapshots at the time of the request.
    At { at_us: i64, snapshot_count: usize },
    /// The last state of a deleted table.
    AtDeletion,
    /// The content of the on-demand backup with this index.
    Backup(usize),
}

/// Executes steps on the model and on the oracle, and asserts that they agree.
pub struct ProgramRunner {
    pub aws: TestService,
    /// How often each feature was exercised.
    pub tally: Tally,
    /// How long after its expiry an item is deleted.
    ttl_lag: TtlLag,
    /// The table names that steps refer to by index.
    tables: Vec<String>,
    /// The oracle's state of every table that was ever created. A reused name gets a new entry.
    histories: Vec<TableHistory>,
    /// The index in `histories` of the latest table with each name.
    history_index_by_name: BTreeMap<String, usize>,
    /// The names of the deleted tables, with their indexes in `histories`.
    deleted_tables: Vec<(String, usize)>,
    backups: Vec<Backup>,
    /// The maximum distance between a backup's request and the time at which it reads an item.
    tolerance_us: i64,
    /// Whether a SYSTEM backup lasts for its table's recovery period, instead of 35 days.
    system_backup_follows_period: bool,
    /// How long after DeleteTable a SYSTEM backup is dated (record 21.17).
    system_backup_date_us: i64,
    pending_restores: Vec<PendingRestore>,
    /// The number of restore target names generated so far.
    target_count: usize,
    /// When `check_background_changes` last ran.
    last_checked_us: i64,
}

impl ProgramRunner {
    /// Starts with two tables that have point-in-time recovery enabled, and one unused name.
    pub fn new(settings: Settings, start_us: i64) -> Self {
        // The modes are idealised behaviour, that recorded from AWS, and the worst permitted.
        let ttl_lag = match settings.choices.mode {
            Mode::Exact => TtlLag::Fixed(600 * SECOND_US),
            Mode::Typical => TtlLag::Fixed(6 * HOUR_US),
            Mode::Adversarial => TtlLag::AtMost(2 * DAY_US),
        };
        let mut run = Self {
            system_backup_follows_period: !settings.choices.keeps_system_backups_35_days,
            system_backup_date_us: match settings.choices.mode {
                Mode::Typical => 2_500_000,
                Mode::Exact | Mode::Adversarial => 0,
            },
            aws: TestService::new(settings, start_us),
            tally: Tally::default(),
            ttl_lag,
            tables: ["red", "green", "blue"].map(str::to_owned).to_vec(),
            histories: Vec::new(),
            history_index_by_name: BTreeMap::new(),
            deleted_tables: Vec::new(),
            backups: Vec::new(),
            // The TTL lag is variable only in adversarial mode, which is also the only mode with inexact backups.
            tolerance_us: match ttl_lag {
                TtlLag::Fixed(_) => 0,
                TtlLag::AtMost(_) => 60 * SECOND_US,
            },
            pending_restores: Vec::new(),
            target_count: 0,
            last_checked_us: start_us,
        };
        run.create_table("red");
        run.create_table("green");
        run.aws.wait_for_pending_changes();
        run.set_recovery("red", true, None);
        run.set_recovery("green", true, Some(1));
        run
    }

    /// Runs all steps, then restores each remaining table to several times in its recovery window.
    pub fn run(mut self, program: &[Step]) -> Self {
        for step in program {
            self.aws.advance_us(step.gap_us);
            self.check_background_changes();
            self.run_action(&step.action);
        }
        self.finish();
        self
    }

    /// Restores every backup, and every table to several times, then compares each live table with the oracle.
    fn finish(&mut self) {
        self.wait_for_restores();
        for backup in 0..self.backups.len() {
            self.restore_backup(backup, false);
        }
        self.wait_for_restores();
        let table_count = self.tables.len();
        for table in 0..table_count {
            // Fractions of the recovery window, in units of 1/65,535.
            for window_fraction in [0, 13_000, 26_000, 39_000, 52_000, u16::MAX] {
                self.restore(table, &When::Inside(window_fraction));
            }
            for commit in 0..6 {
                self.restore(table, &When::NearCommit { commit, after_ms: 1 });
            }
            self.wait_for_restores();
        }
        self.check_system_backups();
        for (name, number) in self.history_index_by_name.clone() {
            if self.aws.table_status(&name) == "ACTIVE" {
                let items = self.aws.items(&name);
                assert_eq!(&items, self.histories[number].items(), "{name}");
            }
        }
    }

    fn wait_for_restores(&mut self) {
        self.check_background_changes();
        while !self.pending_restores.is_empty() {
            let due_us = self.aws.service.next_due(self.aws.now_us);
            let due_us = due_us.expect("a restore never ended");
            self.aws.now_us = due_us.min(self.aws.now_us + 1_000 * SECOND_US);
            self.check_background_changes();
        }
    }

    // --- background changes

    /// Checks TTL deletions and completed restores.
    fn check_background_changes(&mut self) {
        let (before_us, now_us) = (self.last_checked_us, self.aws.now_us);
        self.last_checked_us = now_us;
        for (name, number) in self.history_index_by_name.clone() {
            let history = &self.histories[number];
            if history.deleted_us.is_some() || history.ttl_enabled_us.is_none() {
                continue;
            }
            let observed = self.aws.items(&name);
            let history = &mut self.histories[number];
            let expired = match self.ttl_lag {
                TtlLag::Fixed(lag_us) => history.delete_expired_items(now_us, lag_us),
                TtlLag::AtMost(lag_us) => history.observe_ttl_deletions(before_us, now_us, lag_us, observed.clone()),
            };
            assert_eq!(&observed, history.items(), "{name} after {expired} TTL deletions");
            self.tally.expired_items += expired;
        }
        for pending in std::mem::take(&mut self.pending_restores) {
            match &*self.aws.table_status(&pending.target) {
                "CREATING" => self.pending_restores.push(pending),
                "ACTIVE" => self.check_restored(&pending),
                status => panic!("{} is {status} after its restore", pending.target),
            }
        }
    }

    fn check_restored(&mut self, pending: &PendingRestore) {
        let observed = self.aws.items(&pending.target);
        let source = &self.histories[pending.source];
        match pending.content {
            ExpectedContent::At { at_us, snapshot_count } => {
                let is_valid = source.allows_restore_to(at_us, snapshot_count, &observed);
                let expected = source.snapshot_at(at_us);
                assert!(is_valid, "at {at_us}: {observed:?}, but the nearest earlier snapshot is {expected:?}");
                self.tally.restores_differing_from_current_table += usize::from(&observed != source.items());
            }
            ExpectedContent::AtDeletion => {
                assert_eq!(&observed, source.items_at_deletion());
                self.tally.system_backups_restored += 1;
            }
            ExpectedContent::Backup(number) => self.check_backup(number, &observed),
        }
        self.tally.restores += 1;
        let has_index_key = |(_, item): &(String, Value)| item.get("v").is_some();
        let indexed: Items = observed.clone().into_iter().filter(has_index_key).collect();
        assert_eq!(self.aws.scan_index(&pending.target, "by-v"), indexed);
        self.add_history(&pending.target, TableHistory::new(observed));
        if self.tables.contains(&pending.target) {
            return;
        }
        if self.tables.len() < TABLES_MAX {
            self.tables.push(pending.target.clone());
        } else {
            self.delete_table(&pending.target);
        }
    }

    // --- steps

    fn run_action(&mut self, action: &Action) {
        match action {
            Action::Nothing => {}
            Action::Put { table, key, value, expires_s } => {
                let mut item = json!({"pk": key_name(*key), "v": value});
                if let Some(expires_s) = expires_s {
                    item["ttl"] = json!(self.aws.now_us.div_euclid(SECOND_US) + expires_s);
                }
                let name = self.table_name(*table);
                let input = json!({"TableName": name, "Item": wire_item(&item)});
                self.write(&name, "PutItem", input, |_, _| vec![(key_name(*key), Some(item.clone()))]);
            }
            Action::Update { table, key, value } => {
                let (name, key) = (self.table_name(*table), key_name(*key));
                let input = json!({
                    "TableName": name,
                    "Key": {"pk": {"S": key}},
                    "UpdateExpression": "SET u = :u",
                    "ExpressionAttributeValues": {":u": {"N": value.to_string()}},
                });
                self.write(&name, "UpdateItem", input, |items, _| {
                    let before = items.get(&key).cloned();
                    let before = before.unwrap_or_else(|| json!({"pk": key}));
                    vec![(key.clone(), Some(merged(before, json!({"u": value}))))]
                });
            }
            Action::Delete { table, key } => {
                let (name, key) = (self.table_name(*table), key_name(*key));
                let input = json!({"TableName": name, "Key": {"pk": {"S": key}}});
                self.write(&name, "DeleteItem", input, |_, _| vec![(key.clone(), None)]);
            }
            Action::Batch { table, writes } => self.batch_write(&self.table_name(*table), writes),
            Action::Transact { writes, fails } => self.transact(writes, *fails),
            Action::TimeToLive { table, on } => self.set_time_to_live(&self.table_name(*table), *on),
            Action::Recovery { table, on, days } => self.set_recovery(&self.table_name(*table), *on, *days),
            Action::Drop { table } => self.delete_table(&self.table_name(*table)),
            Action::Create { table } => {
                let name = self.table_name(*table);
                if self.aws.table_status(&name) == "gone" {
                    self.create_table(&name);
                }
            }
            Action::Restore { table, when } => self.restore(*table, when),
            Action::RestoreSystemBackup { backup, into_original } => {
                self.restore_system_backup(*backup, *into_original)
            }
            Action::Backup { table } => self.backup(&self.table_name(*table)),
            Action::DeleteBackup { backup } => self.delete_backup(*backup),
            Action::RestoreBackup { backup, into_original } => self.restore_backup(*backup, *into_original),
            Action::ReplaceTableFromBackup { backup } => self.replace_table_from_backup(*backup),
            other => panic!("the oracle does not support {other:?}"),
        }
    }

    /// The table name that a step's index refers to.
    fn table_name(&self, number: usize) -> String {
        self.tables[number % self.tables.len()].clone()
    }

    fn create_table(&mut self, name: &str) {
        let indexed = json!({
            "AttributeDefinitions": [
                {"AttributeName": "pk", "AttributeType": "S"},
                {"AttributeName": "v", "AttributeType": "N"},
            ],
            "GlobalSecondaryIndexes": [global_index("by-v", "v", "ALL", None)],
        });
        self.aws.ok("CreateTable", table_input(name, indexed));
        self.add_history(name, TableHistory::new(Items::new()));
    }

    fn add_history(&mut self, name: &str, history: TableHistory) {
        self.history_index_by_name.insert(name.to_owned(), self.histories.len());
        self.histories.push(history);
    }

    fn delete_table(&mut self, name: &str) {
        let status = self.aws.table_status(name);
        let answer = self.aws.call("DeleteTable", json!({"TableName": name}));
        assert_eq!(answer.is_ok(), status == "ACTIVE", "{name} was {status}");
        if answer.is_ok() {
            let number = self.history_index_by_name[name];
            self.histories[number].delete(self.aws.now_us);
            self.deleted_tables.push((name.to_owned(), number));
        }
    }
}

/// The partition key value for a key number.
fn key_name(key: u8) -> String {
    format!("key-{key}")
}
