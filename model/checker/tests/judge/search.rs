//! The linearizability search must stay fast on legal histories in which many unanswered updates create an exponential
//! number of dead ends.

use lookback_checker::history::read;
use lookback_checker::{Contract, History, Options, judge};
use serde_json::{Value, json};

use crate::script::{Script, item, key};

fn add(by: i64) -> Value {
    json!({
        "TableName": "t", "Key": key("a"), "UpdateExpression": "ADD n :by",
        "ExpressionAttributeValues": {":by": {"N": by.to_string()}},
    })
}

/// Unanswered additions, followed by an update and a put that overlap; the put returns last.
fn many_unanswered_updates() -> Script {
    let mut script = Script::new();
    for power in 1..30 {
        script.timed_out(1, 2, "UpdateItem", add(1 << power));
    }
    script.call(10, 20, "UpdateItem", add(1), json!({}));
    script.put(11, 21, "a", 1);
    script
}

/// Appends a read that returns `counter` as the attribute `n`, and says whether the history then passes within the step
/// limit.
fn passes_with_a_read(script: &mut Script, strong: bool, counter: &str) -> bool {
    let input = json!({"TableName": "t", "Key": key("a"), "ConsistentRead": strong});
    let observed = json!({"pk": {"S": "a"}, "v": {"N": "1"}, "n": {"N": counter}});
    script.call(9_000, 9_001, "GetItem", input, json!({"Item": observed}));
    passes_in_few_steps(&script.history())
}

#[test]
fn the_search_reorders_acknowledged_writes_before_it_tries_every_subset_of_unanswered_ones() {
    assert!(passes_with_a_read(&mut many_unanswered_updates(), true, "1"));
    assert!(!passes_with_a_read(&mut many_unanswered_updates(), true, "-1"));
}

#[test]
fn an_eventual_read_of_a_long_overwritten_value_is_decided_in_few_steps() {
    for (counter, should_pass) in [("1", true), ("-1", false)] {
        let mut script = many_unanswered_updates();
        for value in 10..300 {
            script.put(10 * value, 10 * value + 1, "a", value);
        }
        assert_eq!(passes_with_a_read(&mut script, false, counter), should_pass);
    }
}

/// An excerpt of a load test with fault injection: 16 clients on one item, after dozens of unanswered writes.
const HOT_ITEM: &str = include_str!("hot-item.jsonl");

/// Whether the history passes with a search limit of 3,000 steps.
pub fn passes_in_few_steps(history: &History) -> bool {
    let options = Options { steps_max: 3_000, ..Options::default() };
    judge(history, &Contract::dynamodb(), &options).is_pass()
}

#[test]
fn a_recorded_hot_item_is_decided_in_few_steps() {
    assert!(passes_in_few_steps(&read(HOT_ITEM.as_bytes()).unwrap()));
}

#[test]
fn a_wrong_read_of_a_hot_item_does_not_pass() {
    // Replace the last occurrence of one value, which a read returned, by other values.
    let (before, after) = HOT_ITEM.rsplit_once("c15-332").unwrap();
    for observed in ["c11-381", "c15-333", "never written"] {
        let history = read([before, observed, after].concat().as_bytes()).unwrap();
        assert!(!passes_in_few_steps(&history), "{observed}");
    }
}

#[test]
fn an_unanswered_write_may_take_effect_much_later_but_only_once() {
    let mut script = many_unanswered_updates();
    script.timed_out(3, 4, "PutItem", json!({"TableName": "t", "Item": item("a", 2)}));
    for value in 10..500 {
        script.put(10 * value, 10 * value + 1, "a", value);
    }
    script.get(6_000, 6_001, "a", Some(2));
    assert!(passes_with_a_read(&mut script, false, "1"));
    script.get(102, 103, "a", Some(2));
    assert!(!passes_with_a_read(&mut script, false, "1"));
}

/// A simulation of the reference model, in which an old duplicated update can explain a read beside transactions.
#[test]
fn transactions_among_many_unanswered_updates_are_decided() {
    let history = read(include_bytes!("blurred-read.jsonl").as_slice()).unwrap();
    let verdict = judge(&history, &Contract::dynamodb(), &Options::default());
    assert!(verdict.is_pass(), "{:#?}", verdict.unknowns);
}

/// A simulation of the reference model with many duplicated writes. Without a lookahead over the items that its
/// transactions connect, the search exceeds the default step limit.
#[test]
fn a_wrong_choice_among_connected_items_is_noticed_early() {
    let history = read(include_bytes!("late-contradiction.jsonl").as_slice()).unwrap();
    let contract = Contract::builtin("dynamodb-exclusive").unwrap();
    let verdict = judge(&history, &contract, &Options::default());
    assert!(verdict.is_pass(), "{:#?}", verdict.unknowns);
}
