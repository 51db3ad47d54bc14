//! The witnesses that are reported for violations.

use lookback_checker::Contract;
use lookback_checker::judge::{Options, judge};
use serde_json::{Value, json};

use crate::script::{Script, item, key};

#[test]
fn a_counterexample_is_minimal() {
    let mut script = Script::new();
    for round in 0..200 {
        script.put(round * 100, round * 100 + 10, "a", round);
        script.get(round * 100 + 20, round * 100 + 30, "a", Some(round));
    }
    script.backup(100_000, &[item("a", 3)]);
    let verdict = script.judge("dynamodb");
    assert_eq!(verdict.violations.len(), 1);
    let witness = &verdict.violations[0].witness;
    // The write of the value that the backup holds, a write that must have replaced that value, and the backup.
    assert_eq!(witness.facts.len(), 3, "{witness:#?}");
}

#[test]
fn violations_of_one_backup_beyond_the_first_few_are_only_counted() {
    let mut script = Script::new();
    for round in 0..20 {
        script.put(round * 100, round * 100 + 10, &format!("k{round:02}"), round);
    }
    script.backup(100_000, &[]);
    let verdict = script.judge("dynamodb");
    assert_eq!(verdict.violations.len(), 3);
    // Three of the 20 missing items get a witness; `also` counts the rest.
    assert_eq!(verdict.violations[2].also, 17);

    let no_witnesses = Options { witnesses_max: 0, ..Options::default() };
    let verdict = judge(&script.history(), &Contract::dynamodb(), &no_witnesses);
    assert_eq!(verdict.violations[0].also, 19);
}

/// A snapshot test of the text of a witness: its summary, and one sentence for each event.
#[test]
fn a_witness_reads_well() {
    let mut script = Script::new();
    script.put(1_000, 1_010, "a", 1);
    script.put(1_000, 1_010, "b", 1);
    script.backup(62_210, &[item("a", 1)]);
    let verdict = script.judge("dynamodb");
    let witness = &verdict.violations[0].witness;
    let words: Vec<&str> = witness.facts.iter().map(|it| it.words.as_str()).collect();
    insta::assert_snapshot!(format!("{}\n{}", witness.summary, words.join("\n")));
}

fn add(name: &str, by: i64) -> Value {
    json!({
        "TableName": "t", "Key": key(name),
        "UpdateExpression": "ADD v :by", "ExpressionAttributeValues": {":by": {"N": by.to_string()}},
    })
}

#[test]
fn a_lost_update_is_reported_with_the_required_updates() {
    let mut script = Script::new();
    for round in 0..30 {
        script.call(round * 10, round * 10 + 5, "UpdateItem", add("a", 1), json!({}));
        script.get(round * 10 + 7, round * 10 + 8, "b", None);
    }
    script.get(1_000, 1_001, "a", Some(28));
    let verdict = script.judge("dynamodb");
    let witness = &verdict.violations[0].witness;
    // 29 increments, one more than the read shows, and the read itself.
    assert_eq!(witness.facts.len(), 30, "{witness:#?}");
    insta::assert_snapshot!(witness.summary);
}

/// The summary gives the time between the two puts.
#[test]
fn two_successful_puts_if_absent_are_reported_with_their_distance() {
    let mut script = Script::new();
    let put_if_absent =
        |value| json!({"TableName": "t", "Item": item("a", value), "ConditionExpression": "attribute_not_exists(pk)"});
    script.call(10, 20, "PutItem", put_if_absent(1), json!({}));
    script.call(50, 60, "PutItem", put_if_absent(2), json!({}));
    insta::assert_snapshot!(script.violations("dynamodb")[0]);
}

#[test]
fn a_regressing_read_is_reported_with_the_earlier_read() {
    let mut script = Script::new();
    script.put(10, 20, "a", 1);
    script.put(30, 900, "a", 2);
    script.get(40, 50, "a", Some(2));
    script.get(70, 80, "a", Some(1));
    insta::assert_snapshot!(script.violations("dynamodb")[0]);
}

#[test]
fn a_wrong_return_value_is_quoted() {
    let mut script = Script::new();
    script.put(10, 20, "a", 1);
    let mut returning_update = add("a", 1);
    returning_update["ReturnValues"] = json!("ALL_NEW");
    let out = json!({"Attributes": item("a", 7)});
    script.call(30, 40, "UpdateItem", returning_update, out);
    insta::assert_snapshot!(script.violations("dynamodb")[0]);
}

/// 3,000 sequential calls on one item. Every tenth write is a deletion; `wrong_result` gives the result of the
/// read in round 1,000.
fn busy_item_verdict(wrong_result: impl Fn(i64) -> Option<i64>) -> lookback_checker::Verdict {
    let mut script = Script::new();
    for round in 0..1_500 {
        let current_value = (round % 10 != 3).then_some(round);
        match current_value {
            Some(value) => script.put(round * 10, round * 10 + 3, "a", value),
            None => script.delete(round * 10, round * 10 + 3, "a"),
        };
        let observed = if round == 1_000 { wrong_result(round) } else { current_value };
        script.get(round * 10 + 5, round * 10 + 8, "a", observed);
    }
    script.judge("dynamodb")
}

#[test]
fn a_stale_read_of_a_busy_item_needs_three_facts() {
    let verdict = busy_item_verdict(|round| Some(round - 50));
    let witness = &verdict.violations[0].witness;
    assert_eq!(witness.facts.len(), 3, "{witness:#?}");
    insta::assert_snapshot!(witness.summary);
}

/// A long witness is truncated, and its summary mentions the truncation.
#[test]
fn a_witness_that_is_too_long_is_cut_and_says_so() {
    // The full witness needs every earlier deletion: any whose time was left out could explain why the read
    // found no item.
    let verdict = busy_item_verdict(|_| None);
    let witness = &verdict.violations[0].witness;
    assert!(witness.facts.len() <= 12, "{witness:#?}");
    insta::assert_snapshot!(witness.summary);
}

#[test]
fn an_item_that_is_deleted_later_is_reported_as_missing() {
    let mut script = Script::new();
    script.put(1_000, 1_010, "a", 1);
    script.backup(100_000, &[]);
    script.delete(300_000, 300_010, "a");
    let summary = &script.violations("dynamodb")[0];
    assert!(summary.contains("is missing from on demand backup 1."), "{summary}");
}
