//! Tests of generated datasets.

use lookback_protocol::value::{ITEM_SIZE_BYTES_MAX, item_size_bytes};
use serde_json::json;

use super::*;

fn dataset(kind: &str, seed: u64) -> Dataset {
    serde_json::from_value(json!({ "kind": kind, "seed": seed })).unwrap()
}

fn contents_after_first_round(kind: &str, seed: u64) -> Contents {
    dataset(kind, seed).after(Activity::Write, [].into()).contents()
}

#[test]
fn items_are_determined_by_the_seed() {
    for kind in ["numbers", "text", "bytes", "documents", "large", "history"] {
        assert!(contents_after_first_round(kind, 1).items().eq(contents_after_first_round(kind, 1).items()), "{kind}");
        assert!(contents_after_first_round(kind, 1).items().ne(contents_after_first_round(kind, 2).items()), "{kind}");
    }
}

#[test]
fn the_first_round_stores_every_edge_case_item() {
    for kind in ["numbers", "text", "bytes", "documents", "large", "history"] {
        let contents = contents_after_first_round(kind, 1);
        for (key, item) in items::initial_items(&dataset(kind, 1)) {
            assert_eq!(contents.get(&key), Some(&*item), "{kind}");
        }
    }
}

#[test]
fn sizes_reach_the_limits() {
    let largest = contents_after_first_round("large", 1).items().map(|(_, item)| item_size_bytes(item)).max();
    assert_eq!(largest, Some(ITEM_SIZE_BYTES_MAX));
    let many = contents_after_first_round("many", 1);
    assert!(many.items().count() > 10_240);
    let hot = many.items().filter(|(key, _)| key.0 == Scalar::S("hot".into()));
    assert!(hot.map(|(_, item)| item_size_bytes(item)).sum::<usize>() > 1 << 20);
}

#[test]
fn an_unexpectedly_rejected_write_is_absent_from_the_contents() {
    let empty = dataset("text", 1);
    // The first two writes are batches of 25, so this is effect number 53 of the round.
    let key = &empty.next_writes(Activity::Write)[2].effects[3].0;
    assert!(contents_after_first_round("text", 1).get(key).is_some());
    assert!(empty.after(Activity::Write, [53].into()).contents().get(key).is_none());
}
