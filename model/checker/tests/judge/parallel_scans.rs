//! The segments of a parallel Scan together show which items were absent.

use lookback_checker::Outcome::{self, Pass, Unknown, Violation};
use serde_json::{Value, json};

use crate::script::{Script, item, key};

/// A history in which the items `a` and `b` exist from 5 ms on.
fn two_items() -> Script {
    let mut script = Script::new();
    script.put(0, 5, "a", 1);
    script.put(0, 5, "b", 1);
    script
}

/// A strongly consistent request for one of two segments.
fn request(segment: i64) -> Value {
    json!({"TableName": "t", "ConsistentRead": true, "Segment": segment, "TotalSegments": 2})
}

fn response(keys: &[&str]) -> Value {
    json!({"Items": keys.iter().map(|key| item(key, 1)).collect::<Vec<_>>()})
}

/// Adds a segment that has one page and its own client.
fn scan(script: &mut Script, at_ms: i64, segment: i64, keys: &[&str]) {
    script.call(at_ms, at_ms + 5, "Scan", request(segment), response(keys));
}

/// The outcome after these segments have been read one after the other.
fn outcome_of(segments: &[(i64, &[&str])]) -> Outcome {
    let mut script = two_items();
    for (number, (segment, keys)) in (1..).zip(segments) {
        scan(&mut script, number * 10, *segment, keys);
    }
    script.judge("dynamodb").outcome()
}

#[test]
fn all_segments_together_must_return_every_item_once() {
    assert_eq!(outcome_of(&[(1, &["a"]), (0, &["b"])]), Pass);
    assert_eq!(outcome_of(&[(0, &[]), (1, &["b", "a"])]), Pass);
    assert_eq!(outcome_of(&[(0, &[]), (1, &[])]), Violation);
    assert_eq!(outcome_of(&[(0, &["a"]), (1, &[])]), Violation);
    assert_eq!(outcome_of(&[(0, &["a"]), (1, &["a", "b"])]), Violation);
}

#[test]
fn segments_that_do_not_cover_one_table_prove_no_absence() {
    assert_eq!(outcome_of(&[(0, &[])]), Pass);
    assert_eq!(outcome_of(&[(0, &[]), (0, &[])]), Pass);
    // There is no third segment, so what that Scan had to return is not known.
    assert_eq!(outcome_of(&[(0, &[]), (2, &[])]), Outcome::Unknown);
    for (member, value) in [
        ("TotalSegments", json!(3)),
        ("TableName", json!("other")),
        ("IndexName", json!("by-v")),
        ("ExclusiveStartKey", key("b")),
        ("ConsistentRead", json!(false)),
    ] {
        let mut script = two_items();
        script.table("other", 0, &[]);
        scan(&mut script, 10, 0, &[]);
        let mut input = request(1);
        input[member] = value;
        script.call(20, 25, "Scan", input, response(&[]));
        assert_eq!(script.judge("dynamodb").outcome(), Pass, "{member}");
    }
}

#[test]
fn an_item_that_is_written_during_a_parallel_scan_may_be_missing() {
    let mut script = two_items();
    scan(&mut script, 10, 0, &["a"]);
    script.put(16, 18, "c", 1);
    scan(&mut script, 20, 1, &["b"]);
    script.assert_passes("dynamodb");
    scan(&mut script, 30, 0, &["a"]);
    scan(&mut script, 40, 1, &["b"]);
    assert!(script.violations("dynamodb")[0].contains(r#"{"pk":{"S":"c"}}"#));
}

#[test]
fn the_segments_of_different_scans_are_not_mixed() {
    let moved: [(i64, &[&str]); 4] = [(0, &["a"]), (1, &["b"]), (0, &["b"]), (1, &["a"])];
    assert_eq!(outcome_of(&moved), Pass);
    // An abandoned Scan, then a complete one.
    assert_eq!(outcome_of(&moved[1..]), Unknown);
    // Two Scans at once.
    assert_eq!(outcome_of(&[moved[0], moved[2], moved[1], moved[3]]), Unknown);
    // However these are grouped, `b` is missing.
    assert_eq!(outcome_of(&[(0, &["a"]), (0, &["a"]), (1, &[])]), Violation);
}

#[test]
fn one_client_may_alternate_between_the_pages_of_its_segments() {
    for (last_keys, outcome) in [(&["b"][..], Pass), (&[], Violation)] {
        let mut script = two_items();
        let mut pages = [
            (request(0), response(&["a"])),
            (request(1), response(&[])),
            (request(0), response(&[])),
            (request(1), response(last_keys)),
        ];
        for (segment, cursor) in ["a", "z"].into_iter().enumerate() {
            pages[segment].1["LastEvaluatedKey"] = key(cursor);
            pages[segment + 2].0["ExclusiveStartKey"] = key(cursor);
        }
        for (id, (input, output)) in (100..).zip(pages) {
            script.assert_passes("dynamodb");
            let at_us = id * 1_000;
            let call = json!({"id": id, "at_us": at_us, "op": "Scan", "in": input});
            let answer = json!({"id": id, "at_us": at_us, "out": output});
            script.line(id, json!({"call": call}));
            script.line(id, json!({"return": answer}));
        }
        assert_eq!(script.judge("dynamodb").outcome(), outcome);
    }
}
