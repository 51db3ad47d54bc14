//! Transactions: their items change, and are read, at one instant.

use serde_json::{Value, json};

use crate::script::{Script, item, key, us};

fn transact_write(token: Option<&str>, values: &[(&str, i64)]) -> Value {
    let puts: Vec<Value> =
        values.iter().map(|(name, value)| json!({"Put": {"TableName": "t", "Item": item(name, *value)}})).collect();
    let mut input = json!({"TransactItems": puts});
    if let Some(token) = token {
        input["ClientRequestToken"] = json!(token);
    }
    input
}

fn transact_get(names: &[&str]) -> Value {
    let gets: Vec<Value> = names.iter().map(|name| json!({"Get": {"TableName": "t", "Key": key(name)}})).collect();
    json!({"TransactItems": gets})
}

#[test]
fn a_transaction_is_seen_whole_or_not_at_all() {
    let mut script = Script::new();
    let input = transact_write(None, &[("a", 1), ("b", 1)]);
    script.call(1_000, 2_000, "TransactWriteItems", input, json!({}));
    script.get(1_100, 1_110, "a", None);
    script.get(1_200, 1_210, "b", Some(1));
    script.assert_passes("dynamodb");
    script.get(1_300, 1_310, "a", None);
    let summaries = script.violations("dynamodb");
    assert!(summaries[0].contains("cannot have changed at one instant"), "{summaries:?}");
}

#[test]
fn a_read_transaction_must_see_a_consistent_snapshot() {
    let mut script = Script::new();
    script.put(1_000, 1_010, "a", 1);
    script.put(1_020, 1_030, "b", 1);
    let answer = |a_is_present: bool, b_is_present: bool| {
        let response = |is_present: bool, name: &str| {
            if is_present { json!({"Item": item(name, 1)}) } else { json!({}) }
        };
        json!({"Responses": [response(a_is_present, "a"), response(b_is_present, "b")]})
    };
    script.call(990, 1_040, "TransactGetItems", transact_get(&["a", "b"]), answer(true, false));
    script.assert_passes("dynamodb");
    script.call(990, 1_040, "TransactGetItems", transact_get(&["a", "b"]), answer(false, true));
    let summaries = script.violations("dynamodb");
    assert!(summaries[0].contains("were not there at one instant"), "{summaries:?}");
}

#[test]
fn reading_one_write_of_an_unanswered_transaction_proves_that_all_took_effect() {
    let mut script = Script::new();
    let input = transact_write(None, &[("a", 1), ("b", 1)]);
    script.timed_out(1_000, 1_100, "TransactWriteItems", input);
    script.get(2_000, 2_010, "b", None);
    script.assert_passes("dynamodb");
    script.get(1_500, 1_510, "a", Some(1));
    assert!(!script.judge("dynamodb").is_pass());
}

#[test]
fn a_transaction_retried_with_its_token_takes_effect_once() {
    let mut script = Script::new();
    script.timed_out(1_000, 1_100, "TransactWriteItems", transact_write(Some("x"), &[("a", 1)]));
    script.call(1_200, 1_300, "TransactWriteItems", transact_write(Some("x"), &[("a", 1)]), json!({}));
    script.put(1_400, 1_410, "a", 2);
    script.get(1_500, 1_510, "a", Some(2));
    script.assert_passes("dynamodb");
    script.get(1_600, 1_610, "a", Some(1));
    assert!(!script.judge("dynamodb").is_pass());
}

#[test]
fn a_retry_is_blamed_only_if_its_second_effect_explains_the_reads() {
    for (retried_ms, is_blamed) in [(1_300, true), (1_100, false), (1_500, false)] {
        let (mut script, input) = (Script::new(), transact_write(Some("x"), &[("a", 1)]));
        for at_ms in (1_000..=1_500).step_by(100) {
            if [1_000, retried_ms].contains(&at_ms) {
                script.call(at_ms, at_ms + 10, "TransactWriteItems", input.clone(), json!({}));
            } else if at_ms == 1_200 {
                script.put(1_200, 1_210, "a", 2);
            } else if at_ms == 1_400 {
                script.get(1_400, 1_410, "a", Some(1));
            }
        }
        let summary = &script.judge("dynamodb").violations[0].witness.summary;
        assert_eq!(summary.starts_with("A repeated transaction was applied twice."), is_blamed, "{summary}");
    }
}

#[test]
fn a_client_token_prevents_reapplication_for_ten_minutes() {
    let passes_with = |minutes: i64, observed: i64| {
        let mut script = Script::new();
        let transaction = || transact_write(Some("x"), &[("a", 1)]);
        script.call(1_000, 1_100, "TransactWriteItems", transaction(), json!({}));
        script.put(2_000, 2_010, "a", 2);
        let retry_ms = minutes * 60_000;
        script.call(retry_ms, retry_ms + 100, "TransactWriteItems", transaction(), json!({}));
        script.get(retry_ms + 200, retry_ms + 210, "a", Some(observed));
        script.judge("dynamodb").is_pass()
    };
    assert!(passes_with(9, 2));
    assert!(!passes_with(9, 1));
    assert!(passes_with(11, 1));
}

#[test]
fn a_transaction_retried_with_its_token_on_a_recreated_table_may_or_may_not_take_effect() {
    for (attempts, observed) in [(1, None), (1, Some(1)), (2, None), (2, Some(1))] {
        let mut script = Script::new();
        let transaction = || transact_write(Some("x"), &[("a", 1)]);
        script.call(1_000, 1_100, "TransactWriteItems", transaction(), json!({}));
        script.call(1_200, 1_210, "DeleteTable", json!({"TableName": "t"}), json!({}));
        let create_table = json!({
            "TableName": "t",
            "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
            "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
        });
        script.call(1_300, 1_310, "CreateTable", create_table, json!({}));
        for _ in 0..attempts {
            script.call(1_400, 1_500, "TransactWriteItems", transaction(), json!({}));
        }
        script.get(1_600, 1_610, "a", observed);
        script.assert_passes("dynamodb");
        script.get(1_700, 1_710, "a", Some(2));
        assert!(!script.judge("dynamodb").is_pass());
    }
}

#[test]
fn a_cancelled_transaction_changes_nothing_and_its_cancellation_reasons_are_checked_as_reads() {
    let mut script = Script::new();
    script.put(1_000, 1_010, "a", 1);
    let input = json!({"TransactItems": [
        {"Put": {"TableName": "t", "Item": item("b", 1)}},
        {"ConditionCheck": {"TableName": "t", "Key": key("a"), "ConditionExpression": "attribute_not_exists(pk)"}},
    ]});
    let body = json!({"CancellationReasons": [{"Code": "None"}, {"Code": "ConditionalCheckFailed"}]});
    let cancelled = "TransactionCanceledException";
    script.rejected(2_000, 2_010, "TransactWriteItems", input.clone(), cancelled, body.clone());
    script.get(3_000, 3_010, "b", None);
    script.assert_passes("dynamodb");
    script.delete(4_000, 4_010, "a");
    script.rejected(5_000, 5_010, "TransactWriteItems", input, cancelled, body);
    assert!(!script.judge("dynamodb").is_pass());
}

#[test]
fn a_split_transaction_in_a_point_in_time_restore_is_no_violation() {
    let mut script = Script::new();
    let input = transact_write(None, &[("a", 1), ("b", 1)]);
    script.call(10_000, 10_010, "TransactWriteItems", input, json!({}));
    let anchor = json!({"anchor_us": 10_005_000});
    script.artefact(20_000, "point-in-time-restore", &[item("a", 1)], anchor);
    let verdict = script.judge("dynamodb");
    assert!(verdict.violations.is_empty(), "{verdict:#?}");
}

#[test]
fn attempts_of_one_transaction_may_overlap() {
    let mut script = Script::new();
    let input = || transact_write(Some("x"), &[("a", 1)]);
    // The first attempt took effect; the retry succeeded before the first one timed out.
    script.timed_out(1_000, 1_400, "TransactWriteItems", input());
    script.get(1_100, 1_110, "a", Some(1));
    script.call(1_200, 1_300, "TransactWriteItems", input(), json!({}));
    script.assert_passes("dynamodb");
}

#[test]
fn reading_a_value_that_an_update_also_writes_does_not_prove_that_a_transaction_committed() {
    let mut script = Script::new();
    script.timed_out(1_000, 1_100, "TransactWriteItems", transact_write(None, &[("a", 1), ("b", 1)]));
    let update = json!({
        "TableName": "t", "Key": key("a"), "UpdateExpression": "SET v = :one",
        "ExpressionAttributeValues": {":one": {"N": "1"}},
    });
    script.call(1_200, 1_300, "UpdateItem", update, json!({}));
    script.get(2_000, 2_010, "a", Some(1));
    script.get(3_000, 3_010, "b", None);
    script.assert_passes("dynamodb");
}

#[test]
fn a_rejected_call_that_was_duplicated_may_have_taken_effect() {
    for (is_duplicated, is_legal) in [(true, true), (false, false)] {
        let mut script = Script::new();
        let input = json!({"TransactItems": [
            {"Put": {"TableName": "t", "Item": item("a", 1)}},
            {"Put": {"TableName": "t", "Item": item("b", 1), "ConditionExpression": "attribute_not_exists(pk)"}},
        ]});
        let body = json!({"CancellationReasons": [{"Code": "None"}, {"Code": "ConditionalCheckFailed"}]});
        let error = "TransactionCanceledException";
        let call = script.rejected(1_000, 1_010, "TransactWriteItems", input, error, body);
        if is_duplicated {
            let fault = json!({"at_us": us(1_010), "kind": "duplicated", "call": call});
            script.line(1_010, json!({"fault": fault}));
        }
        script.get(2_000, 2_010, "a", Some(1));
        script.get(3_000, 3_010, "b", Some(1));
        assert_eq!(script.judge("dynamodb").is_pass(), is_legal);
    }
}

#[test]
fn transact_get_sees_all_or_none_of_a_concurrent_transaction() {
    let verdict_for = |is_visible: [bool; 2]| {
        let mut script = Script::new();
        let input = transact_write(None, &[("a", 1), ("b", 1)]);
        script.call(1_000, 2_000, "TransactWriteItems", input, json!({}));
        let responses: Vec<Value> = ["a", "b"]
            .iter()
            .zip(is_visible)
            .map(|(name, is_visible)| match is_visible {
                true => json!({"Item": item(name, 1)}),
                false => json!({}),
            })
            .collect();
        let answer = json!({"Responses": responses});
        script.call(1_100, 1_900, "TransactGetItems", transact_get(&["a", "b"]), answer);
        script.judge("dynamodb")
    };
    assert!(verdict_for([false, false]).is_pass());
    assert!(verdict_for([true, true]).is_pass());
    for partly_visible in [[true, false], [false, true]] {
        let verdict = verdict_for(partly_visible);
        assert_eq!(verdict.violations.len(), 1, "{verdict:#?}");
        assert_eq!(verdict.violations[0].witness.facts.len(), 4);
    }
}

#[test]
fn a_snapshot_in_the_middle_of_a_transaction_shows_it_whole_or_not_at_all() {
    for (observed, is_legal) in [(vec![], true), (vec![item("a", 1), item("b", 1)], true), (vec![item("b", 1)], false)]
    {
        let mut script = Script::new();
        let input = transact_write(None, &[("a", 1), ("b", 1)]);
        script.call(1_000, 2_000, "TransactWriteItems", input, json!({}));
        script.snapshot(1_500, &observed);
        assert_eq!(script.judge("snapshot").is_pass(), is_legal);
    }
}

/// Asserts the anomaly in a short history, which is searched, and after so many writes that only cycles are looked for.
#[track_caller]
fn assert_no_single_order(fact_count: usize, add_anomaly: impl Fn(&mut Script)) {
    for earlier_writes in [0, 300] {
        let mut script = Script::new();
        for number in 0..earlier_writes {
            script.put(2 * number, 2 * number + 1, "a", 1_000 + number);
        }
        script.put(900, 910, "a", 0);
        script.put(900, 910, "b", 0);
        add_anomaly(&mut script);
        let verdict = script.judge("dynamodb");
        let witness = &verdict.violations.first().expect("a violation").witness;
        assert!(witness.headline().contains("single order"), "{witness:#?}");
        assert_eq!(witness.facts.len(), fact_count, "{witness:#?}");
    }
}

#[test]
fn two_transactions_change_all_their_items_in_one_order() {
    let add_calls = |script: &mut Script, last_b| {
        for value in [1, 2] {
            let input = transact_write(None, &[("a", value), ("b", value)]);
            script.call(1_000, 2_000, "TransactWriteItems", input, json!({}));
        }
        script.get(3_000, 3_010, "a", Some(1));
        script.get(3_000, 3_010, "b", Some(last_b));
    };
    assert_no_single_order(6, |script| add_calls(script, 2));
    let mut script = Script::new();
    add_calls(&mut script, 1);
    script.assert_passes("dynamodb");
}

#[test]
fn write_skew_is_a_violation() {
    assert_no_single_order(4, |script| {
        for (written, checked) in [("a", "b"), ("b", "a")] {
            let mut input = transact_write(None, &[(written, 1)]);
            let check = json!({"ConditionCheck": {
                "TableName": "t", "Key": key(checked), "ConditionExpression": "v = :v",
                "ExpressionAttributeValues": {":v": {"N": "0"}},
            }});
            input["TransactItems"].as_array_mut().unwrap().push(check);
            script.call(1_000, 2_000, "TransactWriteItems", input, json!({}));
        }
    });
}

#[test]
fn two_read_transactions_see_writes_in_one_order() {
    assert_no_single_order(4, |script| {
        script.put(1_000, 2_000, "a", 1);
        script.put(1_000, 2_000, "b", 1);
        for (a, b) in [(0, 1), (1, 0)] {
            let answer = json!({"Responses": [{"Item": item("a", a)}, {"Item": item("b", b)}]});
            script.call(1_000, 2_000, "TransactGetItems", transact_get(&["a", "b"]), answer);
        }
    });
}

#[test]
fn backups_cannot_show_half_of_an_unanswered_transaction_for_long() {
    assert_no_single_order(4, |script| {
        let input = transact_write(None, &[("a", 1), ("b", 1)]);
        script.timed_out(1_000, 1_100, "TransactWriteItems", input);
        script.backup(100_000, &[item("a", 1), item("b", 0)]);
        assert!(script.judge("dynamodb").is_pass());
        script.backup(400_000, &[item("a", 1), item("b", 0)]);
    });
}

#[test]
fn a_long_history_says_which_reads_were_not_judged_across_items() {
    let mut script = Script::new();
    for at_ms in (0..15_000).step_by(30) {
        for _ in 0..2 {
            let input = transact_write(None, &[("a", 1), ("b", 1)]);
            script.call(at_ms, at_ms + 10, "TransactWriteItems", input, json!({}));
        }
        script.get(at_ms + 20, at_ms + 21, "a", Some(1));
    }
    let verdict = script.judge("dynamodb");
    assert!(verdict.is_pass());
    assert!(verdict.remarks[0].subject.starts_with("500 reads"), "{verdict:#?}");
}

/// Two transactions write 1 and 2 to both items, after a long history and an unanswered ADD of `addend` to each item.
/// Then reads show 1 in `a`, and `b_value` in `b`.
fn after_unanswered_updates(addend: i64, b_value: i64) -> lookback_checker::Verdict {
    let mut script = Script::new();
    let mut write = |at_ms, value| {
        let input = transact_write(None, &[("a", value), ("b", value)]);
        script.call(at_ms, at_ms + 10, "TransactWriteItems", input, json!({}));
    };
    for at_ms in (100..3_100).step_by(30) {
        write(at_ms, at_ms);
        write(at_ms, at_ms + 1);
    }
    write(5_000, 1);
    write(5_000, 2);
    for (name, value) in [("a", 1), ("b", b_value)] {
        let input = json!({
            "TableName": "t", "Key": key(name), "UpdateExpression": "ADD v :n",
            "ExpressionAttributeValues": {":n": {"N": addend.to_string()}},
        });
        script.timed_out(10, 20, "UpdateItem", input);
        script.get(6_000, 6_010, name, Some(value));
    }
    script.judge("dynamodb")
}

#[test]
fn an_unanswered_update_excuses_opposite_orders_only_if_it_can_explain_them() {
    assert!(after_unanswered_updates(1_000, 1).is_pass());
    assert!(after_unanswered_updates(1, 2).is_pass());
    assert_eq!(after_unanswered_updates(1_000, 2).violations.len(), 1);
}
