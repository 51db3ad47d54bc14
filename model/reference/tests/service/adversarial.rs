//! In adversarial mode a backup reads each item at its own instant, within a minute of the request
//! (CONSISTENCY-001..005).

use lookback_protocol::time::MINUTE_US;
use serde_json::json;

use crate::fixture::{Items, TestService, text};

const KEYS: usize = 100;

/// Writes version `v` of every item now.
fn write_all_items(aws: &mut TestService, v: i64) {
    for key in 0..KEYS {
        aws.put("music", json!({"pk": format!("{key}"), "v": v}));
    }
}

/// Deletes every item now.
fn delete_all_items(aws: &mut TestService) {
    for key in 0..KEYS {
        aws.delete("music", json!({"pk": format!("{key}")}));
    }
}

/// A table whose items have had version 0 for an hour.
fn fixture_with_old_items(seed: u64) -> TestService {
    let mut aws = TestService::adversarial(seed);
    aws.create_table("music");
    write_all_items(&mut aws, 0);
    aws.advance_s(3_600);
    aws
}

fn start_backup(aws: &mut TestService) -> String {
    text(&aws.start_backup("music")["BackupArn"])
}

/// Restores a backup to `target`. Returns how many items have version 0, have version 1, and are absent.
fn restore_and_count_versions(aws: &mut TestService, arn: &str, target: &str) -> (usize, usize, usize) {
    aws.wait_for_pending_changes();
    aws.restore(arn, target);
    let items = aws.items(target);
    let count_version = |v: i64| items.values().filter(|item| item["v"] == v).count();
    (count_version(0), count_version(1), KEYS - items.len())
}

#[test]
fn a_write_a_minute_before_the_request_is_included() {
    for seed in 0..20 {
        let mut aws = fixture_with_old_items(seed);
        write_all_items(&mut aws, 1);
        aws.advance_us(MINUTE_US);
        let arn = start_backup(&mut aws);
        assert_eq!(restore_and_count_versions(&mut aws, &arn, "again"), (0, KEYS, 0), "{seed}");
    }
}

#[test]
fn a_write_more_than_a_minute_after_the_request_is_excluded() {
    for seed in 0..20 {
        let mut aws = fixture_with_old_items(seed);
        let arn = start_backup(&mut aws);
        aws.advance_us(MINUTE_US + 1);
        write_all_items(&mut aws, 1);
        assert_eq!(restore_and_count_versions(&mut aws, &arn, "again"), (KEYS, 0, 0), "{seed}");
    }
}

#[test]
fn a_deletion_is_included_a_minute_before_and_excluded_over_a_minute_after() {
    for seed in 0..20 {
        let mut aws = fixture_with_old_items(seed);
        let before = start_backup(&mut aws);
        aws.advance_us(MINUTE_US + 1);
        delete_all_items(&mut aws);
        aws.advance_us(MINUTE_US);
        let after = start_backup(&mut aws);
        assert_eq!(restore_and_count_versions(&mut aws, &before, "one"), (KEYS, 0, 0), "{seed}");
        assert_eq!(restore_and_count_versions(&mut aws, &after, "two"), (0, 0, KEYS), "{seed}");
    }
}

#[test]
fn writes_at_the_request_time_are_included_for_only_some_items() {
    let mut aws = fixture_with_old_items(1);
    write_all_items(&mut aws, 1);
    let arn = start_backup(&mut aws);
    let (old, new, absent) = restore_and_count_versions(&mut aws, &arn, "again");
    assert!(old > 20 && new > 20, "{old} old, {new} new");
    assert_eq!(absent, 0);
}

#[test]
fn a_later_write_can_be_included_without_an_earlier_one() {
    let mut aws = fixture_with_old_items(2);
    let arn = start_backup(&mut aws);
    for key in 0..KEYS {
        aws.advance_ms(500);
        aws.put("music", json!({"pk": format!("{key}"), "v": 1}));
    }
    aws.wait_for_pending_changes();
    aws.restore(&arn, "again");
    let items = aws.items("again");
    let versions: Vec<i64> = (0..KEYS).map(|key| items[&key.to_string()]["v"].as_i64().unwrap()).collect();
    assert!(!versions.is_sorted_by(|earlier, later| earlier >= later), "{versions:?}");
}

#[test]
fn a_backup_may_or_may_not_contain_items_created_or_deleted_within_a_minute() {
    let mut aws = TestService::adversarial(3);
    aws.create_table("music");
    aws.advance_s(3_600);
    write_all_items(&mut aws, 1);
    let after_creation = start_backup(&mut aws);
    aws.advance_s(3_600);
    delete_all_items(&mut aws);
    let after_deletion = start_backup(&mut aws);
    for (arn, target) in [(after_creation, "one"), (after_deletion, "two")] {
        let (_, present, absent) = restore_and_count_versions(&mut aws, &arn, target);
        assert!(present > 20 && absent > 20, "{target}: {present} present, {absent} absent");
    }
}

#[test]
fn every_restore_of_a_backup_has_the_same_items() {
    let mut aws = fixture_with_old_items(4);
    write_all_items(&mut aws, 1);
    let arn = start_backup(&mut aws);
    aws.wait_for_pending_changes();
    aws.restore(&arn, "one");
    write_all_items(&mut aws, 1);
    aws.restore(&arn, "two");
    assert_eq!(aws.items("one"), aws.items("two"));
}

#[test]
fn two_backups_of_one_instant_read_items_at_different_times() {
    let mut aws = fixture_with_old_items(5);
    write_all_items(&mut aws, 1);
    let (first, second) = (start_backup(&mut aws), start_backup(&mut aws));
    aws.wait_for_pending_changes();
    aws.restore(&first, "one");
    aws.restore(&second, "two");
    assert_ne!(aws.items("one"), aws.items("two"));
}

#[test]
fn item_read_times_depend_on_the_seed() {
    let restored = |seed| {
        let mut aws = fixture_with_old_items(seed);
        write_all_items(&mut aws, 1);
        let arn = start_backup(&mut aws);
        aws.wait_for_pending_changes();
        aws.restore(&arn, "again");
        aws.items("again")
    };
    assert_eq!(restored(6), restored(6));
    assert_ne!(restored(6), restored(7));
}

#[test]
fn reads_of_the_live_table_return_the_latest_versions_during_a_backup() {
    let mut aws = fixture_with_old_items(8);
    write_all_items(&mut aws, 1);
    start_backup(&mut aws);
    assert!(aws.items("music").values().all(|item| item["v"] == 1));
}

#[test]
fn a_backup_right_after_a_restore_contains_every_restored_item() {
    for seed in 0..40 {
        let mut aws = TestService::adversarial(seed);
        aws.create_table("music");
        for number in 0..20 {
            aws.put("music", json!({"pk": format!("{number}")}));
        }
        aws.advance_s(61);
        let first = aws.backup("music");
        aws.restore(&first, "again");
        let second = aws.backup("again");
        aws.restore(&second, "third");
        assert_eq!(aws.items("third").len(), 20, "{seed}");
    }
}

#[test]
fn a_backup_taken_two_minutes_after_another_has_no_older_item_versions() {
    for seed in 0..20 {
        let mut aws = TestService::adversarial(seed);
        aws.create_table("music");
        let mut backup_arns = Vec::new();
        for round in 0..3 {
            for key in 0..10 {
                aws.put("music", json!({"pk": format!("{key}"), "v": round}));
                aws.advance_s(7);
            }
            backup_arns.push(aws.start_backup("music")["BackupArn"].clone());
            aws.advance_s(121);
        }
        aws.wait_for_pending_changes();
        let mut previous_items: Option<Items> = None;
        for (number, arn) in backup_arns.iter().enumerate() {
            let target = format!("again-{number}");
            aws.restore(arn.as_str().unwrap(), &target);
            let items = aws.items(&target);
            for (key, item) in previous_items.iter().flatten() {
                let later_item = items.get(key).expect("an item was lost");
                assert!(
                    later_item["v"].as_i64() >= item["v"].as_i64(),
                    "{seed}: {key} has an older version in the later backup"
                );
            }
            previous_items = Some(items);
        }
    }
}
