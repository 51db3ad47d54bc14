//! All writes of a transaction commit at one instant, so a point-in-time restore has all or none of them (ITEM-018).

use serde_json::{Value, json};

use crate::fixture::{SECOND_US, START_US, TestService, restore_time, timestamp_to_us, wire_item};

const KEYS: usize = 5;
/// The number of restores that run concurrently.
const CONCURRENT_RESTORES: usize = 50;

/// Puts version `v` of every key into every table, in one transaction.
fn transact(aws: &mut TestService, tables: &[&str], v: i64) {
    let put = |(table, key): (&&str, usize)| {
        let item = wire_item(&json!({"pk": format!("{key}"), "v": v}));
        json!({"Put": {"TableName": table, "Item": item}})
    };
    let puts = tables.iter().flat_map(|table| (0..KEYS).map(move |key| (table, key)));
    let puts: Vec<Value> = puts.map(put).collect();
    aws.ok("TransactWriteItems", json!({"TransactItems": puts}));
}

/// Asserts that all items of a table have the same version, and returns it. `None` if the table is empty.
#[track_caller]
fn uniform_version(aws: &mut TestService, table: &str) -> Option<i64> {
    let items = aws.items(table);
    let mut versions: Vec<i64> = items.values().map(|item| item["v"].as_i64().unwrap()).collect();
    versions.dedup();
    assert!(
        items.is_empty() || items.len() == KEYS && versions.len() == 1,
        "{table} has only part of a transaction: {items:?}"
    );
    versions.first().copied()
}

/// Restores the tables to each instant. Returns, per instant, the reported RestoreDateTime and the item version in each
/// restored table.
fn restore_at_each_instant(
    aws: &mut TestService,
    tables: &[&str],
    instants_us: &[i64],
) -> Vec<(i64, Vec<Option<i64>>)> {
    let mut results = Vec::new();
    for (number, instants_us) in instants_us.chunks(CONCURRENT_RESTORES / tables.len()).enumerate() {
        let mut started = Vec::new();
        for us in instants_us {
            for table in tables {
                let target = format!("{table}-{number}-{us}");
                let description = aws.start_restore_to(table, &target, restore_time(*us));
                let reported_us = timestamp_to_us(&description["RestoreSummary"]["RestoreDateTime"]);
                started.push((reported_us, target));
            }
        }
        aws.advance_s(800);
        for restores in started.chunks(tables.len()) {
            assert!(restores.iter().all(|(reported_us, _)| *reported_us == restores[0].0));
            let versions = restores.iter().map(|(_, target)| uniform_version(aws, target));
            results.push((restores[0].0, versions.collect()));
        }
        for (_, target) in started {
            aws.start_delete_table(&target);
        }
        aws.advance_s(20);
    }
    results
}

/// Creates two tables and commits version 1 and, about 2 ms later, version 2 of all their items. Neither commit is on a
/// whole millisecond. Returns the fixture and the two commit instants.
fn fixture_with_two_commits(mut aws: TestService) -> (TestService, [i64; 2]) {
    aws.create_table_with_pitr("red");
    aws.create_table_with_pitr("green");
    aws.now_us = START_US + 100 * SECOND_US + 3_456;
    let first_us = aws.now_us;
    transact(&mut aws, &["red", "green"], 1);
    aws.advance_us(2_111);
    let second_us = aws.now_us;
    transact(&mut aws, &["red", "green"], 2);
    aws.advance_s(700);
    (aws, [first_us, second_us])
}

/// Requests a restore to every microsecond, although the service rounds restore times to milliseconds.
#[test]
fn a_restore_at_any_microsecond_around_two_commits_splits_no_transaction() {
    let (mut aws, [first_us, second_us]) = fixture_with_two_commits(TestService::with_fixed_delays());
    let instants: Vec<i64> = (first_us - 1_100..=second_us + 1_100).collect();
    let results = restore_at_each_instant(&mut aws, &["red"], &instants);
    assert_eq!(results.len(), instants.len());
    for (wanted_us, (restored_us, versions)) in instants.iter().zip(results) {
        assert_eq!(restored_us, (wanted_us + 500).div_euclid(1_000) * 1_000);
        let expected = match restored_us {
            us if us < first_us => None,
            us if us < second_us => Some(1),
            _ => Some(2),
        };
        assert_eq!(versions, [expected], "at {wanted_us}");
    }
}

/// A transaction over two tables: restores of both to one instant agree, even with the worst permitted (adversarial)
/// behaviour.
#[test]
fn restores_of_two_tables_to_one_instant_agree_on_a_transaction_over_both() {
    let fixtures = [
        TestService::with_fixed_delays(),
        TestService::with_aws_delays(),
        TestService::adversarial(1),
        TestService::adversarial(2),
    ];
    for fixture in fixtures {
        let (mut aws, [first_us, second_us]) = fixture_with_two_commits(fixture);
        let instants: Vec<i64> = (first_us - 2_000..second_us + 2_000).step_by(97).collect();
        let mut versions_seen = Vec::new();
        for (restored_us, versions) in restore_at_each_instant(&mut aws, &["red", "green"], &instants) {
            assert_eq!(versions[0], versions[1], "at {restored_us}");
            versions_seen.push(versions[0]);
        }
        versions_seen.dedup();
        assert_eq!(versions_seen, [None, Some(1), Some(2)]);
    }
}

/// A transaction committed exactly at the restore time may be included or not (A-05 in
/// `corpus/clauses/ambiguities.json`), but never in part.
#[test]
fn a_restore_to_the_commit_instant_splits_no_transaction() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table_with_pitr("red");
    let mut instants = Vec::new();
    for v in 0..20 {
        aws.now_us = START_US + 10 * SECOND_US + v * 1_000;
        instants.push(aws.now_us);
        transact(&mut aws, &["red"], v);
    }
    aws.advance_s(700);
    for (number, (_, versions)) in restore_at_each_instant(&mut aws, &["red"], &instants).iter().enumerate() {
        let v = number as i64;
        let is_valid = versions[0] == Some(v) || versions[0] == (v > 0).then_some(v - 1);
        assert!(is_valid, "{versions:?} at the commit of {v}");
    }
}

#[test]
fn transactions_of_one_instant_are_ordered_and_atomic() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table_with_pitr("red");
    aws.now_us = START_US + 10 * SECOND_US + 500;
    for v in 0..4 {
        transact(&mut aws, &["red"], v);
    }
    let commit_us = aws.now_us;
    aws.advance_s(700);
    let instants = [commit_us - 1_000, commit_us + 1_000];
    let results = restore_at_each_instant(&mut aws, &["red"], &instants);
    let versions: Vec<Option<i64>> = results.iter().map(|(_, versions)| versions[0]).collect();
    assert_eq!(versions, [None, Some(3)]);
}

/// Covers the latest restorable time, SYSTEM backups, and on-demand backups in exact mode.
#[test]
fn latest_restores_and_backups_split_no_transaction() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table_with_pitr("red");
    for v in 0..30 {
        aws.now_us = START_US + (10 + v) * SECOND_US + 77 * v;
        transact(&mut aws, &["red"], v);
        if v % 10 == 9 {
            let arn = aws.start_backup("red")["BackupArn"].clone();
            aws.advance_us(60_000);
            aws.start_restore(arn.as_str().unwrap(), &format!("backup-{v}"), json!({}));
        }
    }
    for step in 0..40 {
        aws.now_us = START_US + 300 * SECOND_US + step * 1_037_113;
        let target = format!("latest-{step}");
        let latest = json!({"UseLatestRestorableTime": true});
        aws.start_restore_to("red", &target, latest);
    }
    aws.advance_s(5);
    for v in [9, 19, 29] {
        assert_eq!(uniform_version(&mut aws, &format!("backup-{v}")), Some(v));
    }
    let versions: Vec<_> = (0..40).map(|step| uniform_version(&mut aws, &format!("latest-{step}"))).collect();
    assert!(versions.is_sorted(), "{versions:?}");
    assert_eq!((versions[0], versions[39]), (None, Some(29)));
    aws.delete_table_with_pitr("red");
    let arn = aws.system_backup();
    aws.start_restore(&arn, "red", json!({}));
    aws.wait_for_status("red", "ACTIVE");
    assert_eq!(uniform_version(&mut aws, "red"), Some(29));
}

/// Within a minute of the request each item is read at its own instant, even if a transaction wrote it
/// (CONSISTENCY-006).
#[test]
fn an_adversarial_backup_may_split_a_transaction_only_within_a_minute() {
    let mut split_count = 0;
    for seed in 0..20 {
        let mut aws = TestService::adversarial(seed);
        aws.create_table("red");
        aws.advance_s(100);
        transact(&mut aws, &["red"], 1);
        let inside = aws.start_backup("red")["BackupArn"].clone();
        aws.advance_us(60 * SECOND_US);
        let outside = aws.start_backup("red")["BackupArn"].clone();
        aws.wait_for_pending_changes();
        aws.restore(inside.as_str().unwrap(), "inside");
        aws.restore(outside.as_str().unwrap(), "outside");
        split_count += usize::from((1..KEYS).contains(&aws.items("inside").len()));
        assert_eq!(uniform_version(&mut aws, "outside"), Some(1), "{seed}");
    }
    assert!(split_count > 5, "{split_count} of 20");
}
