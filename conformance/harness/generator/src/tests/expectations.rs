//! What the steps of a program demand, and what they leave open.
//!
//! The tests read steps as a case file has them. A step that compares items lists them exactly under `are`. If several
//! results are correct, it lists the parts of items that the result must `contain` and `lack` instead.

use lookback_machine::Item;
use lookback_machine::attribute::{Scalar, with_attributes};
use lookback_machine::canonical::canonical;
use lookback_machine::history::ReadInterval;
use lookback_machine::object::{ImportEncoding, ImportFormat};
use lookback_machine::operation::Operation::{
    self, CheckExpiry, Configure, CreateBackup, DefineExpiry, DeleteTable, Repeat, SaveInstant, Upload, Wait,
};
use lookback_machine::operation::Setting;
use lookback_machine::options::RequestOptions;
use lookback_machine::sample::{TABLE, import, item, key, object, put};
use lookback_machine::state::MachineState;
use lookback_machine::state::expiry::Spelling;
use lookback_machine::state::tables::Snapshot;
use lookback_machine::time::DAY_S;
use lookback_machine::write::{ItemAction, ItemWrite, Route};
use serde_json::{Value, json};

use super::{machine_after, steps};

/// For each restored or imported table, the fields of its step that say which items it has to have.
fn copies(operations: impl IntoIterator<Item = Operation>) -> Vec<Value> {
    let mut copies = Vec::new();
    for mut step in steps(operations) {
        // The field `items` names the table that the step reads. Restores and imports name their tables `copy1` and so
        // on.
        let table = step.as_object_mut().unwrap().remove("items");
        if table.is_some_and(|name| name.to_string().contains("copy")) {
            copies.push(step);
        }
    }
    copies
}

#[test]
fn a_write_within_a_minute_of_a_backup_is_left_open() {
    let with_write_after = |gap_s| {
        copies([
            put(item("a", "old")),
            Wait(61),
            CreateBackup(TABLE),
            Wait(gap_s),
            put(item("a", "new")),
            Operation::check(0),
        ])
    };
    assert_eq!(with_write_after(60), [json!({ "contain": [key("a")], "lack": [] })]);
    assert_eq!(with_write_after(61), [json!({ "are": [item("a", "old")] })]);
}

#[test]
fn a_backup_outlives_its_table_and_the_system_backup() {
    let copies_after = |days| {
        copies([
            Operation::enable_recovery(TABLE),
            CreateBackup(TABLE),
            DeleteTable(TABLE),
            Wait(days * DAY_S),
            Operation::check(0),
        ])
    };
    // Both backups are restored at first, and only the on-demand one once the SYSTEM backup may have expired.
    assert_eq!(copies_after(34).len(), 2);
    assert_eq!(copies_after(35).len(), 1);
}

#[test]
fn an_instant_that_has_left_the_window_does_not_return_with_a_longer_period() {
    let more_instants_than_exist = 9;
    let set_period = |days| Configure(TABLE, Setting::Recovery { period_days: Some(days) });
    let copies_after = |days| {
        copies([
            set_period(2),
            Wait(5),
            SaveInstant,
            Wait(days * DAY_S),
            set_period(35),
            put(key("a")),
            Operation::check(more_instants_than_exist),
        ])
    };
    // The check always restores the latest state, and the saved instant only while that is in the window.
    assert_eq!(copies_after(1).len(), 2);
    assert_eq!(copies_after(2).len(), 1);
}

#[test]
fn the_order_of_a_list_is_a_change_and_that_of_a_set_is_not() {
    let text = |value| canonical(&json!({ "M": { "a": value } }));
    assert_eq!(text(json!({ "NS": ["1.50", "2"] })), text(json!({ "NS": ["2", "1.5"] })));
    assert_ne!(text(json!({ "L": [{ "N": "1" }, { "N": "2" }] })), text(json!({ "L": [{ "N": "2" }, { "N": "1" }] })));
}

#[test]
fn either_of_two_imported_items_may_win_but_not_their_mixture() {
    let item_with = |names: &[&str]| {
        let attributes = names.iter().map(|&name| (name, json!({ "NULL": true })));
        with_attributes(&key("a"), attributes)
    };
    let forbidden = |items: [Item; 2]| {
        let object = object(&ImportEncoding::uncompressed(ImportFormat::Json), items.into());
        copies(import(object, RequestOptions::default()))[0]["lack"][0].clone()
    };
    let mixture = item_with(&["x", "y"]);
    assert_eq!(forbidden([item_with(&["x"]), item_with(&["y"])]), json!(mixture));
    assert_eq!(forbidden([item_with(&["x"]), mixture]), Value::Null);
}

#[test]
fn a_repeated_transaction_counts_again_only_after_its_ten_minutes() {
    let counter_after = |wait_s| {
        let increment = ItemAction::increment(key("a"));
        let transaction = ItemWrite::new(Route::TRANSACTION_WITH_TOKEN, TABLE, [increment]);
        let mut machine = machine_after(MachineState::default(), [Operation::Write(transaction), Wait(wait_s)]);
        let first_token = 1;
        if !machine.attempt(&Repeat(first_token)) {
            return None;
        }
        let contents = machine.state.existing(TABLE).history.present();
        Some(contents.certain_items().next().unwrap()["n"]["N"].clone())
    };
    assert_eq!(counter_after(300), Some(json!("1")));
    // Around the end of the token's lifetime, either result is correct, so the machine does not repeat the request.
    assert_eq!(counter_after(600), None);
    assert_eq!(counter_after(700), Some(json!("2")));
}

#[test]
fn an_item_expires_only_by_the_current_attribute_and_within_five_years() {
    let stays = |attribute: &str, age_days: i64| {
        let spelling = Spelling::UNUSUAL[0];
        let time = Scalar::N.value(&spelling.text(0));
        let steps = steps([
            DefineExpiry { ahead_s: -age_days * DAY_S, spelling },
            Configure(TABLE, Setting::ToggleTimeToLive("ttl")),
            put(with_attributes(&key("a"), [(attribute, time)])),
            Wait(6 * DAY_S),
            CheckExpiry(TABLE),
        ]);
        let expected = steps.iter().find_map(|step| step["are"].as_array());
        expected.unwrap().len() == 1
    };
    let four_years_days = 4 * 365;
    let six_years_days = 6 * 365;
    assert!(!stays("ttl", four_years_days));
    assert!(stays("TTL", four_years_days));
    assert!(stays("ttl", six_years_days));
}

#[test]
fn no_object_begins_like_utf_16() {
    let encoding =
        ImportEncoding { header_list: Some(vec!["pk", "sk"]), ..ImportEncoding::uncompressed(ImportFormat::Csv) };
    let can_upload = |name| {
        let upload = Upload(object(&encoding, vec![key(name)]));
        machine_after(MachineState::default(), []).attempt(&upload)
    };
    assert!(!can_upload("a\0"));
    assert!(can_upload("abcd\0"));
}

#[test]
#[should_panic = "has lost the table of a snapshot"]
fn a_snapshot_of_no_table_is_not_taken_for_an_empty_one() {
    MachineState::default().contents(Snapshot { table: 0, interval: ReadInterval::END });
}
