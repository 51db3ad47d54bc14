//! Parsing key names and indexing records by key.

use std::sync::Arc;

use lookback_formats::laws::{KeyNames, changes_of, table_of};
use lookback_formats::manifest::View;
use lookback_protocol::export::{Change, ExportRecord};
use lookback_protocol::value::Item;
use lookback_protocol::wire::{WireItem, item_from_wire};
use serde_json::{Value, json};

fn item(attributes: Value) -> Arc<Item> {
    let wire: WireItem = serde_json::from_value(attributes).unwrap();
    Arc::new(item_from_wire(wire).unwrap())
}

#[test]
fn key_names_parse_from_one_or_two_distinct_names() {
    let key: KeyNames = "id".parse().unwrap();
    assert_eq!(key.iter().collect::<Vec<_>>(), ["id"]);
    let key: KeyNames = "id,sort".parse().unwrap();
    assert_eq!(key.iter().collect::<Vec<_>>(), ["id", "sort"]);
    for wrong in ["", ",", "id,", ",sort", "id,id", "a,b,c"] {
        let message = wrong.parse::<KeyNames>().unwrap_err();
        assert!(message.contains("such as id or id,sort"), "{wrong}");
    }
}

#[test]
fn key_names_are_inferred_from_a_record() {
    let names = |keys| KeyNames::of_keys(&item(keys));
    assert_eq!(names(json!({"pk": {"S": "a"}})), Some("pk".parse().unwrap()));
    let two = names(json!({"sk": {"N": "1"}, "pk": {"S": "a"}}));
    assert_eq!(two, Some("pk,sk".parse().unwrap()));
    assert_eq!(names(json!({})), None);
    let three = names(json!({"a": {"N": "1"}, "b": {"N": "1"}, "c": {"N": "1"}}));
    assert_eq!(three, None);
}

#[test]
fn items_are_indexed_by_key_and_duplicates_reported() {
    let record_with = |n: &str| ExportRecord::Item(item(json!({"pk": {"S": "a"}, "n": {"N": n}})));
    let keyless = ExportRecord::Item(item(json!({"n": {"N": "1"}})));
    let indexed = table_of([record_with("1"), record_with("2"), keyless], &"pk".parse().unwrap());
    let key = r#"{"pk":{"S":"a"}}"#;
    assert_eq!(indexed.duplicates, [key]);
    assert_eq!(indexed.strangers, 1);
    assert_eq!(indexed.found.len(), 1);
    assert_eq!(ExportRecord::Item(indexed.found[key].clone()), record_with("1"));
}

#[test]
fn changes_are_indexed_by_key() {
    let new_image = item(json!({"pk": {"S": "a"}, "n": {"N": "1"}}));
    let change = ExportRecord::Change(Change {
        write_timestamp_us: 1,
        keys: (*item(json!({"pk": {"S": "a"}}))).clone(),
        old_image: None,
        new_image: Some(new_image.clone()),
    });
    let wrong_type = ExportRecord::Item(new_image.clone());
    let indexed = changes_of([change, wrong_type], View::NewImage);
    assert_eq!(indexed.strangers, 1);
    let record = &indexed.found.records[r#"{"pk":{"S":"a"}}"#];
    assert_eq!(record.new, Some(new_image));
    assert_eq!(record.old, None);
}
