//! The item counts and sizes in table, index and backup descriptions lag: they are refreshed every six hours.

use serde_json::{Value, json};

use crate::fixture::{HOUR_US, SECOND_US, START_US, TestService, global_index, table_input};

const SIX_HOURS_US: i64 = 6 * HOUR_US;

fn fixture_with_item() -> TestService {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    aws.put("music", json!({"pk": "a", "v": 1}));
    aws
}

/// ItemCount and TableSizeBytes of a table.
fn table_statistics(aws: &mut TestService, table: &str) -> (Value, Value) {
    let table = aws.describe(table);
    (table["ItemCount"].clone(), table["TableSizeBytes"].clone())
}

/// ItemCount and IndexSizeBytes of an index. `index_list_name` is GlobalSecondaryIndexes or LocalSecondaryIndexes.
fn index_statistics(aws: &mut TestService, index_list_name: &str, name: &str) -> (Value, Value) {
    let table = aws.describe("music");
    let indexes = table[index_list_name].as_array().unwrap();
    let index = indexes.iter().find(|index| index["IndexName"] == name);
    let index = index.unwrap();
    (index["ItemCount"].clone(), index["IndexSizeBytes"].clone())
}

#[test]
fn new_items_are_not_counted_before_the_first_refresh() {
    let mut aws = fixture_with_item();
    aws.now_us = START_US + SIX_HOURS_US - 1;
    assert_eq!(table_statistics(&mut aws, "music"), (json!(0), json!(0)));
}

#[test]
fn items_are_counted_after_six_hours() {
    let mut aws = fixture_with_item();
    aws.now_us = START_US + SIX_HOURS_US;
    // The size in bytes: "pk" 2, "a" 1, "v" 1, and 2 for a one-digit number.
    assert_eq!(table_statistics(&mut aws, "music"), (json!(1), json!(6)));
}

#[test]
fn later_changes_wait_for_the_next_refresh() {
    let mut aws = fixture_with_item();
    aws.now_us = START_US + SIX_HOURS_US;
    aws.delete("music", json!({"pk": "a"}));
    assert_eq!(table_statistics(&mut aws, "music").0, json!(1));
    aws.now_us = START_US + 2 * SIX_HOURS_US;
    assert_eq!(table_statistics(&mut aws, "music"), (json!(0), json!(0)));
}

#[test]
fn a_refresh_happens_on_schedule_even_without_requests() {
    let mut aws = fixture_with_item();
    aws.now_us = START_US + SIX_HOURS_US + HOUR_US;
    aws.put("music", json!({"pk": "b", "v": 2}));
    assert_eq!(table_statistics(&mut aws, "music").0, json!(1), "the table had one item at the six-hour refresh");
}

#[test]
fn a_backup_records_the_lagging_statistics() {
    let mut aws = fixture_with_item();
    let fresh = aws.backup("music");
    let details = &aws.describe_backup(&fresh)["BackupDetails"];
    assert_eq!(details["BackupSizeBytes"], 0);
    aws.now_us = START_US + SIX_HOURS_US;
    let later = aws.backup("music");
    let sizes_and_count = |aws: &mut TestService, arn: &str| {
        let backup = aws.describe_backup(arn);
        let source = &backup["SourceTableDetails"];
        [&backup["BackupDetails"]["BackupSizeBytes"], &source["TableSizeBytes"], &source["ItemCount"]]
            .map(|value| value.as_i64().unwrap())
    };
    assert_eq!(sizes_and_count(&mut aws, &later), [6, 6, 1]);
    // The backup's own size has its refresh six hours after the backup.
    assert_eq!(sizes_and_count(&mut aws, &fresh), [6, 0, 0]);
}

#[test]
fn a_restored_table_reports_zero_items_for_six_hours() {
    let mut aws = fixture_with_item();
    let arn = aws.backup("music");
    aws.now_us = START_US + SIX_HOURS_US;
    aws.start_restore(&arn, "again", json!({}));
    let restored_us = aws.now_us;
    aws.wait_for_pending_changes();
    assert_eq!(table_statistics(&mut aws, "again"), (json!(0), json!(0)));
    aws.now_us = restored_us + SIX_HOURS_US;
    assert_eq!(table_statistics(&mut aws, "again"), (json!(1), json!(6)));
}

#[test]
fn an_index_counts_its_entries_and_projected_bytes() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_indexed_table("music");
    aws.put("music", json!({"pk": "a", "sk": 1, "genre": "jazz", "year": 7}));
    aws.put("music", json!({"pk": "b", "sk": 1, "genre": "jazz"}));
    aws.now_us = START_US + SIX_HOURS_US - 1;
    let (global, local) = ("GlobalSecondaryIndexes", "LocalSecondaryIndexes");
    assert_eq!(index_statistics(&mut aws, global, "by-genre"), (json!(0), json!(0)));
    aws.now_us += 1;
    // Bytes of name + value: "pk" 2 + 1, "sk" 2 + 2 and "genre" 5 + 4 for both items, and "year" 4 + 2 for the first.
    assert_eq!(index_statistics(&mut aws, global, "by-genre"), (json!(2), json!(38)));
    // The local index holds only the key attributes of the one item that has a year.
    assert_eq!(index_statistics(&mut aws, local, "by-year"), (json!(1), json!(13)));
    aws.delete("music", json!({"pk": "a", "sk": 1}));
    assert_eq!(index_statistics(&mut aws, local, "by-year").0, json!(1));
    aws.now_us = START_US + 2 * SIX_HOURS_US;
    assert_eq!(index_statistics(&mut aws, local, "by-year"), (json!(0), json!(0)));
    assert_eq!(index_statistics(&mut aws, global, "by-genre"), (json!(1), json!(16)));
}

/// Adversarial mode draws the refresh times from the seed. TABLE-019, A-45 in `corpus/clauses/ambiguities.json`.
#[test]
fn adversarial_statistics_are_at_most_six_hours_old() {
    let (mut current_count, mut stale_count) = (0, 0);
    for seed in 0..60 {
        let mut aws = TestService::adversarial(seed);
        let indexed = json!({"GlobalSecondaryIndexes": [global_index("by-pk", "pk", "ALL", None)]});
        aws.ok("CreateTable", table_input("music", indexed));
        aws.wait_for_pending_changes();
        // One item more every half hour.
        let first_us = aws.now_us;
        for count in 1..48_i64 {
            aws.put("music", json!({"pk": format!("{count}")}));
            aws.advance_s(1_800);
            let table = aws.describe("music");
            let reported = table["ItemCount"].as_i64().unwrap();
            let count_six_hours_ago = (count - SIX_HOURS_US / (1_800 * SECOND_US)).max(0);
            assert!((count_six_hours_ago..=count).contains(&reported), "{seed}: {reported} of {count}");
            assert_eq!(table["GlobalSecondaryIndexes"][0]["ItemCount"], reported);
            current_count += i32::from(reported == count);
            // Eleven items behind is five and a half hours old.
            stale_count += i32::from(reported + 11 <= count);
        }
        assert_eq!(aws.now_us, first_us + 47 * 1_800 * SECOND_US);
    }
    assert!(
        current_count > 300 && stale_count > 50,
        "{current_count} counts were current, {stale_count} almost six hours old"
    );
}
