//! Tests that unreachable data is freed incrementally, and that corruption is detected. The property tests in
//! `tests/service` check that reachable data is kept.

use std::sync::Arc;

use lookback_protocol::time::{DAY_US, SECOND_US};
use serde_json::{Value, json};

use crate::storage::{Pin, Snapshot, Storage, Store, StoreId};
use crate::tenant::Tenant;
use crate::{Caller, Service};

const START_US: i64 = 1_700_000_000_000_000;

/// The maximum number of versions that one call may free.
const FREED_BY_ONE_CALL_MAX: usize = 80;

/// The test fixture: the DynamoDB model with a manual clock and one table, `music`.
struct Aws {
    service: Service,
    now_us: i64,
    caller: Caller,
}

impl Aws {
    fn new() -> Self {
        let mut aws =
            Self { service: Service::default(), now_us: START_US, caller: Caller::new("111122223333", "us-east-1") };
        aws.create_table();
        aws
    }

    fn create_table(&mut self) {
        self.call(
            "CreateTable",
            json!({
                "TableName": "music",
                "BillingMode": "PAY_PER_REQUEST",
                "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
                "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
            }),
        );
        self.now_us += SECOND_US;
    }

    fn call(&mut self, operation: &str, input: Value) -> Value {
        let target = format!("DynamoDB_20120810.{operation}");
        let body = input.to_string();
        let answer = self.service.answer(self.now_us, &self.caller, Some(&target), body.as_bytes());
        let text = String::from_utf8(answer.body).unwrap();
        assert_eq!(answer.status, 200, "{operation} {input}: {text}");
        serde_json::from_str(&text).unwrap_or_default()
    }

    fn put(&mut self, key: i64, value: i64) {
        let item = json!({"pk": {"S": key.to_string()}, "v": {"N": value.to_string()}});
        self.call("PutItem", json!({"TableName": "music", "Item": item}));
    }

    fn delete(&mut self, key: i64) {
        let key = json!({"pk": {"S": key.to_string()}});
        self.call("DeleteItem", json!({"TableName": "music", "Key": key}));
    }

    /// Enables or disables point-in-time recovery. `days` is the recovery period.
    fn set_recovery(&mut self, enabled: bool, days: Option<i64>) {
        let mut specification = json!({"PointInTimeRecoveryEnabled": enabled});
        if let Some(days) = days {
            specification["RecoveryPeriodInDays"] = json!(days);
        }
        self.call(
            "UpdateContinuousBackups",
            json!({"TableName": "music", "PointInTimeRecoverySpecification": specification}),
        );
    }

    /// Creates a backup, waits until it is available and returns its ARN.
    fn backup(&mut self) -> String {
        let input = json!({"TableName": "music", "BackupName": "nightly"});
        let body = self.call("CreateBackup", input);
        self.now_us += SECOND_US;
        body["BackupDetails"]["BackupArn"].as_str().unwrap().to_owned()
    }

    fn drop_table(&mut self) {
        self.call("DeleteTable", json!({"TableName": "music"}));
        self.now_us += SECOND_US;
    }

    /// The number of item versions still in memory.
    fn version_count(&self) -> usize {
        let storage = &self.service.storage;
        storage.stores.values().chain(&storage.garbage).map(Store::version_count).sum()
    }

    /// Makes unrelated calls, and checks that each frees only a bounded amount.
    fn make_idle_calls(&mut self, calls: usize) {
        for _ in 0..calls {
            let before = self.version_count();
            self.call("ListTables", json!({}));
            let freed = before - self.version_count();
            assert!(freed <= FREED_BY_ONE_CALL_MAX, "one call freed {freed} versions");
        }
        self.service.check_invariants().unwrap();
    }

    fn item_count(&mut self, table: &str) -> Value {
        self.call("Scan", json!({"TableName": table, "Select": "COUNT"}))["Count"].take()
    }
}

#[test]
fn a_one_day_window_retains_one_day_of_updates() {
    let mut aws = Aws::new();
    aws.set_recovery(true, Some(1));
    let mut versions_on_day_2 = 0;
    for minute in 0..11 * 1_440 {
        aws.now_us += 60 * SECOND_US;
        aws.put(minute % 100, minute);
        if minute == 2 * 1_440 {
            versions_on_day_2 = aws.version_count();
        }
    }
    let versions_at_end = aws.version_count();
    assert!(versions_at_end * 10 <= versions_on_day_2 * 12, "{versions_on_day_2}, then {versions_at_end}");
    assert!(versions_at_end >= 1_440, "{versions_at_end}");
}

/// The table is used as a queue: each key is written once and deleted ten minutes later.
#[test]
fn a_queue_table_retains_only_items_deleted_within_the_window() {
    let mut aws = Aws::new();
    aws.set_recovery(true, Some(1));
    for minute in 0..6 * 1_440 {
        aws.now_us += 60 * SECOND_US;
        aws.put(minute, 0);
        if minute >= 10 {
            aws.delete(minute - 10);
        }
    }
    let versions = aws.version_count();
    assert!((1_440..1_440 * 12 / 10).contains(&versions), "{versions}");
    aws.now_us += 2 * DAY_US;
    aws.make_idle_calls(2_000);
    assert_eq!(aws.version_count(), 10);
}

#[test]
fn a_queue_table_without_recovery_retains_no_deleted_items() {
    let mut aws = Aws::new();
    for number in 0..500 {
        aws.put(number, 0);
        aws.delete(number);
    }
    assert_eq!(aws.version_count(), 0);
}

#[test]
fn disabling_recovery_frees_the_history_of_an_idle_table() {
    let mut aws = Aws::new();
    aws.set_recovery(true, None);
    for number in 0..500 {
        aws.now_us += SECOND_US;
        aws.put(number % 50, number);
    }
    assert_eq!(aws.version_count(), 500);
    aws.set_recovery(false, None);
    aws.make_idle_calls(200);
    assert_eq!(aws.version_count(), 50);
}

#[test]
fn a_sliding_window_frees_the_history_of_an_idle_table() {
    let mut aws = Aws::new();
    aws.set_recovery(true, None);
    for number in 0..500 {
        aws.put(number % 50, number);
        aws.now_us += SECOND_US;
    }
    aws.now_us += 34 * DAY_US;
    aws.make_idle_calls(200);
    assert_eq!(aws.version_count(), 500);
    aws.now_us += DAY_US;
    aws.make_idle_calls(200);
    assert_eq!(aws.version_count(), 50);
}

#[test]
fn a_deleted_table_without_backups_is_freed_incrementally() {
    let free_during_requests = |aws: &mut Aws| aws.make_idle_calls(30);
    let free_in_background = |aws: &mut Aws| while aws.service.work_ahead() {};
    for free in [free_during_requests, free_in_background] {
        let mut aws = Aws::new();
        for number in 0..1_000 {
            aws.put(number, 0);
        }
        aws.drop_table();
        aws.make_idle_calls(2);
        assert!(aws.version_count() > 800, "freed at once");
        free(&mut aws);
        assert_eq!(aws.version_count(), 0);
    }
}

#[test]
fn a_deleted_table_keeps_what_its_backup_holds() {
    let mut aws = Aws::new();
    for number in 0..300 {
        aws.put(number, 0);
    }
    let arn = aws.backup();
    for number in 100..600 {
        aws.put(number, 1);
    }
    aws.drop_table();
    aws.make_idle_calls(1_000);
    assert_eq!(aws.version_count(), 300);
    let restore = json!({"BackupArn": arn, "TargetTableName": "again"});
    aws.call("RestoreTableFromBackup", restore);
    aws.now_us += 2 * SECOND_US;
    assert_eq!(aws.item_count("again"), 300);
    aws.call("DeleteBackup", json!({"BackupArn": arn}));
    aws.make_idle_calls(30);
    assert_eq!(aws.version_count(), 300, "what was restored stays");
}

#[test]
fn a_restore_copies_items_incrementally() {
    let mut aws = Aws::new();
    for number in 0..300 {
        aws.put(number, 0);
    }
    let arn = aws.backup();
    let restore = json!({"BackupArn": arn, "TargetTableName": "again"});
    aws.call("RestoreTableFromBackup", restore);
    for _ in 0..100 {
        assert!(aws.service.work_ahead());
    }
    // What happens to the source meanwhile does not matter.
    for number in 0..300 {
        aws.put(number, 1);
    }
    for number in 100..200 {
        aws.delete(number);
    }
    aws.now_us += 2 * SECOND_US;
    let read = aws.call("Scan", json!({"TableName": "again"}));
    let items = read["Items"].as_array().unwrap();
    assert_eq!(items.len(), 300);
    assert!(items.iter().all(|item| item["v"]["N"] == "0"));
    assert!(!aws.service.work_ahead());
}

#[test]
fn a_restored_table_shares_its_items_with_the_source() {
    let mut aws = Aws::new();
    aws.put(1, 0);
    let arn = aws.backup();
    let restore = json!({"BackupArn": arn, "TargetTableName": "again"});
    aws.call("RestoreTableFromBackup", restore);
    aws.now_us += 2 * SECOND_US;
    aws.call("ListTables", json!({}));
    let latest = Snapshot::At { instant_us: i64::MAX };
    let items = |store: &Store| {
        let (items, _) = store.page_at(&latest, None, usize::MAX);
        items.map(|(_, item)| Arc::as_ptr(item)).collect::<Vec<_>>()
    };
    let stores: Vec<_> = aws.service.storage.stores.values().map(items).collect();
    let [source, copy] = &*stores else { panic!("{} tables", stores.len()) };
    assert!(source.len() == 1 && source == copy);
}

#[test]
fn a_deleted_backup_is_freed_incrementally() {
    let mut aws = Aws::new();
    for number in 0..500 {
        aws.put(number, 0);
    }
    let arn = aws.backup();
    for number in 0..500 {
        aws.put(number, 1);
    }
    assert_eq!(aws.version_count(), 1_000);
    aws.call("DeleteBackup", json!({"BackupArn": arn}));
    assert!(aws.version_count() > 900, "freed at once");
    aws.make_idle_calls(1_000);
    assert_eq!(aws.version_count(), 500);
}

#[test]
fn a_system_backup_is_freed_after_it_expired() {
    let mut aws = Aws::new();
    aws.set_recovery(true, None);
    for number in 0..300 {
        aws.put(number % 100, number);
    }
    aws.drop_table();
    aws.make_idle_calls(500);
    assert_eq!(aws.version_count(), 100, "the last state is kept");
    aws.now_us += 35 * DAY_US;
    aws.make_idle_calls(10);
    assert_eq!(aws.version_count(), 0);
}

#[test]
fn calls_of_other_accounts_free_the_garbage_of_an_idle_account() {
    let mut aws = Aws::new();
    aws.set_recovery(true, None);
    for number in 0..100 {
        aws.put(number, 0);
    }
    aws.drop_table();
    aws.caller = Caller::new("444455556666", "eu-west-1");
    aws.make_idle_calls(10);
    aws.now_us += 36 * DAY_US;
    aws.make_idle_calls(20);
    assert_eq!(aws.version_count(), 0);
}

#[test]
fn naming_an_unused_region_creates_no_tenant() {
    let mut aws = Aws::new();
    aws.make_idle_calls(1);
    let tenants = aws.service.tenants.len();
    let target = "DynamoDB_20120810.RestoreTableToPointInTime";
    for number in 1..10 {
        let body = json!({
            "SourceTableArn": format!("arn:aws:dynamodb:eu-west-{number}:111122223333:table/music"),
            "TargetTableName": "again",
            "UseLatestRestorableTime": true,
            "SSESpecificationOverride": {"Enabled": true},
        });
        let body = body.to_string();
        let answer = aws.service.answer(aws.now_us, &aws.caller, Some(target), body.as_bytes());
        let text = String::from_utf8(answer.body).unwrap();
        assert!(text.contains("TableNotFoundException"), "{text}");
    }
    assert_eq!(aws.service.tenants.len(), tenants);
}

#[test]
fn the_invariant_check_detects_corrupted_state() {
    type Corruption = fn(&mut Tenant, &mut Storage, Pin);
    const STORE: StoreId = StoreId(0);
    // Each corruption comes with a text that the reported violation must contain.
    let corruptions: [(&str, Corruption); 9] = [
        ("pins", |_, storage, pin| storage.unpin(STORE, pin)),
        ("pins", |_, storage, pin| storage.pin(STORE, pin)),
        ("freed", |_, storage, _| storage.stores.clear()),
        ("leaked", |_, storage, _| {
            storage.add(Store::default());
        }),
        ("0 tables", |tenant, _, _| tenant.tables.clear()),
        ("ListBackups", |tenant, _, _| tenant.backups.clear()),
        ("expiry", |tenant, _, _| {
            tenant.backups.values_mut().next().unwrap().expires_us = Some(0);
        }),
        ("TTL", |tenant, _, _| {
            tenant.tables.get_mut("music").unwrap().ttl.attribute = Some("ttl".into());
        }),
        ("deletion queue", |tenant, _, _| {
            tenant.deletions.insert((0, "music".into()));
        }),
    ];
    for (expected, corrupt) in corruptions {
        let mut aws = Aws::new();
        aws.put(1, 0);
        aws.backup();
        aws.service.check_invariants().unwrap();
        let (tenant, storage) = aws.service.tenant_and_storage(&aws.caller);
        let pin = Pin::Snapshot(tenant.backups.values().next().unwrap().snapshot);
        corrupt(tenant, storage, pin);
        let violation = aws.service.check_invariants().unwrap_err().to_string();
        assert!(violation.contains(expected), "{expected}: {violation}");
    }
}

#[test]
#[should_panic(expected = "freed while in use")]
fn pinning_a_freed_store_panics() {
    Storage::default().pin(StoreId(0), Pin::Snapshot(Snapshot::At { instant_us: 0 }));
}

#[test]
#[should_panic(expected = "not in place")]
fn releasing_a_missing_pin_panics() {
    let mut storage = Storage::default();
    let id = storage.add(Store::default());
    storage.unpin(id, Pin::Snapshot(Snapshot::At { instant_us: 0 }));
}

#[test]
fn a_deferred_restore_to_the_current_instant_excludes_later_writes() {
    let mut aws = Aws::new();
    aws.service = std::mem::take(&mut aws.service).with_deferred_restores();
    aws.set_recovery(true, None);
    for key in 0..5 {
        aws.put(key, 0);
    }
    let restore =
        json!({"SourceTableName": "music", "TargetTableName": "again", "RestoreDateTime": aws.now_us / SECOND_US});
    aws.call("RestoreTableToPointInTime", restore);
    aws.put(9, 0);
    aws.now_us += 2 * SECOND_US;
    aws.make_idle_calls(1);
    assert!(aws.service.has_due_restores(aws.now_us));
    while aws.service.prepare_tables(aws.now_us, &aws.caller.account, &["again"]) {
        aws.make_idle_calls(1);
    }
    assert_eq!(aws.item_count("again"), 5);
}

#[test]
fn a_deferred_restore_stays_due_when_the_clock_goes_back() {
    let mut aws = Aws::new();
    aws.service = std::mem::take(&mut aws.service).with_deferred_restores();
    aws.set_recovery(true, None);
    for key in 0..5 {
        aws.put(key, 0);
    }
    let restore =
        json!({"SourceTableName": "music", "TargetTableName": "again", "RestoreDateTime": aws.now_us / SECOND_US});
    aws.call("RestoreTableToPointInTime", restore);
    aws.now_us += 2 * SECOND_US;
    aws.make_idle_calls(1);
    aws.now_us -= 2 * SECOND_US;
    assert!(aws.service.has_due_restores(aws.now_us));
    let account = aws.caller.account.clone();
    while aws.service.prepare_tables(aws.now_us, &account, &["again"]) {}
    assert_eq!(aws.item_count("again"), 5);
}
