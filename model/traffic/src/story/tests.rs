use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::teller::{Comparison, Teller};
use super::{Explanation, STORIES, WrongKeys, explain, plots};

fn expected(comparison: &Comparison) -> Vec<Value> {
    comparison.expected.values().cloned().collect()
}

fn name(key: &Value) -> &str {
    key["pk"]["S"].as_str().unwrap()
}

/// Explains a comparison in which the keys with such names are wrong, in the way that their expected state allows.
fn explained(teller: &Teller, comparison: usize, is_wrong: impl Fn(&str) -> bool) -> Explanation {
    let comparison = &teller.comparisons[comparison];
    let (mut missing, mut extra) = (Vec::new(), Vec::new());
    for (number, key) in teller.keys.iter().enumerate() {
        if is_wrong(name(&key.attributes)) {
            match comparison.expected.contains_key(&number) {
                true => missing.push(key.attributes.clone()),
                false => extra.push(key.attributes.clone()),
            }
        }
    }
    let wrong = WrongKeys { missing: &missing, extra: &extra, ..WrongKeys::default() };
    explain(&comparison.subject, &expected(comparison), wrong).unwrap()
}

#[test]
fn keys_are_distinct_and_each_is_written_and_each_story_is_recognised() {
    for (story, plot) in STORIES.iter() {
        let teller = plot(|_| String::new());
        let keys = BTreeSet::from_iter(teller.keys.iter().map(|it| it.attributes.to_string()));
        assert_eq!(keys.len(), teller.keys.len(), "{story}");
        let written = BTreeSet::from_iter(teller.log.iter().map(|it| it.key));
        assert_eq!(written.len(), teller.keys.len(), "{story}");
        // Each explanation tells the stories again, so one for each has to do.
        let mut comparisons = teller.comparisons.iter();
        let Some(comparison) = comparisons.rfind(|it| !it.expected.is_empty()) else {
            assert_eq!(story, "import-duplicates", "only this story leaves all its items open");
            continue;
        };
        let key = *comparison.expected.keys().next().unwrap();
        let missing = [teller.keys[key].attributes.clone()];
        let wrong = WrongKeys { missing: &missing, ..WrongKeys::default() };
        let explanation = explain(&comparison.subject, &expected(comparison), wrong).unwrap();
        assert_eq!(explanation.example, missing[0], "{story}");
        assert!(!explanation.calls.is_empty(), "{story}");
    }
}

#[test]
fn old_items_are_told_from_the_others() {
    let teller = plots::point_in_time_long();
    let comparison = &teller.comparisons[1];
    // An odd version is the key's own write, and an even one its preparation.
    let is_old = |(number, item): &(&usize, &Value)| {
        let key = &teller.keys[**number];
        let is_own = item["v"]["N"].as_str().unwrap().parse::<u32>().unwrap() % 2 == 1;
        let when = if is_own { key.when } else { key.prepared.unwrap() };
        !["second", "partiql"].contains(&when.0)
    };
    let missing = comparison.expected.iter().filter(is_old);
    let missing = Vec::from_iter(missing.map(|(_, item)| item.clone()));
    let wrong = WrongKeys { missing: &missing, ..WrongKeys::default() };
    assert_eq!(
        explain(&comparison.subject, &expected(comparison), wrong).unwrap().sentence,
        format!("{} items are missing: those that were last written more than 35 days earlier", missing.len())
    );
}

#[test]
fn sentences_name_what_the_wrong_keys_share() {
    let (restore, import) = (plots::point_in_time_short(), super::imports::json(|_| String::new()));
    let check = |teller, comparison, is_wrong: fn(&str) -> bool, sentence: &str| {
        assert_eq!(explained(teller, comparison, is_wrong).sentence, sentence);
    };
    check(
        &restore,
        1,
        |key| key.contains("-arn/"),
        "16 items are wrong: those that were last written through the table's ARN",
    );
    check(
        &restore,
        1,
        |key| key.contains("/batch-delete") && !key.starts_with("former") && !key.starts_with("copy"),
        "5 items are there but should not be: those that were deleted, and were last written by BatchWriteItem",
    );
    check(
        &restore,
        0,
        |key| key.starts_with("former/"),
        "15 items are there but should not be: those that were written in a former table of the same name",
    );
    check(
        &import,
        1,
        |key| key.contains("_1/") && !key.contains("outside") && !key.contains("sibling"),
        "all 14 items are missing",
    );
    check(
        &import,
        0,
        |key| key.contains("_0/outside"),
        "7 items are there but should not be: those that are not selected by the request",
    );
    check(
        &import,
        0,
        |key| key.contains("_0/first/bytes") || key.contains("_0/nested/bytes"),
        "2 of the 21 items are missing",
    );
    check(
        &import,
        0,
        |key| key.contains("_0/") && key.ends_with("/bytes") && !key.contains("outside"),
        "3 items are missing: those that hold bytes that are no UTF-8",
    );
}

#[test]
fn the_example_has_the_calls_of_its_key_and_of_no_other() {
    let teller = plots::point_in_time_short();
    let explanation = explained(&teller, 0, |key| key.starts_with("second/transact-nested/"));
    let operations = explanation.calls.iter().map(|(_, step)| &step["call"]);
    assert!(operations.eq(["BatchWriteItem", "TransactWriteItems"].iter()));
    for (_, step) in &explanation.calls {
        let text = step.to_string();
        assert_eq!(text.matches("\"pk\"").count(), 1, "{text}");
        assert!(text.contains(name(&explanation.example)), "{text}");
    }
}

#[test]
fn a_key_is_found_by_its_value_and_a_foreign_one_is_counted() {
    let teller = plots::backup_short();
    let extra =
        [json!({ "pk": { "S": "first/respelled" }, "sk": { "N": "15E-1" } }), json!({ "pk": { "S": "other" } })];
    let wrong = WrongKeys { extra: &extra, ..WrongKeys::default() };
    assert_eq!(
        explain(&teller.comparisons[0].subject, &expected(&teller.comparisons[0]), wrong).unwrap().sentence,
        "1 of the 13 items is there but should not be; the key {\"pk\":{\"S\":\"other\"}} was never written"
    );
}

#[test]
fn other_lists_have_no_explanation() {
    let comparison = plots::backup_short().comparisons.remove(0);
    let story = expected(&comparison);
    let others = [json!({ "pk": { "S": "a/b" }, "sk": { "N": "1" } })];
    for (list, missing) in [(&others[..], &others[..]), (&[], &story), (&story, &others), (&story[1..], &story)] {
        let wrong = WrongKeys { missing, ..WrongKeys::default() };
        assert_eq!(explain(&comparison.subject, list, wrong), None);
    }
}

/// A filter on the wrong image, or one that drops every deletion, must change the result.
#[test]
fn the_filter_of_changes_meets_every_kind_of_record() {
    let teller = plots::incremental_filter();
    let comparison = &teller.comparisons[0];
    let tiers = |key: &usize| {
        [comparison.start.as_ref().unwrap(), &comparison.state]
            .map(|state| teller.item(state, *key).map(|it| it["tier"]["S"] == "gold"))
    };
    let selected = BTreeSet::from_iter(comparison.expected.keys().map(tiers));
    let unselected = BTreeSet::from_iter(comparison.unselected.iter().map(tiers));
    for (records, is_gold) in [(selected, true), (unselected, false)] {
        for images in [[Some(!is_gold), Some(is_gold)], [Some(is_gold), None], [None, Some(is_gold)]] {
            assert!(records.contains(&images), "{images:?}");
        }
    }
}

#[test]
fn the_second_comparison_of_a_list_knows_the_writes_since_the_first() {
    let teller = plots::backup_short();
    let is_wrong = |key: &str| key.starts_with("copy/") && key.contains("nested/");
    assert_eq!(
        explained(&teller, 1, is_wrong).sentence,
        "2 items are missing: those that were changed afterwards with an update inside a map and a list in a restored table, and hold \
         empty values, null and false"
    );
}

#[test]
fn the_keys_explain_each_dimension() {
    use super::crossing::Path::PointInTime;
    use super::dimensions::{changes, keys, restored};

    let check = |teller: Teller, comparison, is_wrong: fn(&str) -> bool, sentence: &str| {
        let explanation = explained(&teller, comparison, is_wrong);
        let shared = explanation.sentence.split("; in that, the result is like ").next();
        assert_eq!(shared, Some(sentence));
        assert!(explanation.names_cause);
    };
    check(
        keys(PointInTime),
        0,
        |key| key.ends_with("/pair-0/Ann "),
        "2 items are missing: those that have a partition key that differs from another one only by a space at its end",
    );
    check(
        changes(PointInTime),
        1,
        |key| key.contains("/index/") && !key.ends_with("fit"),
        "3 items are missing: those that do not fit the new index",
    );
    check(
        restored(PointInTime),
        1,
        |key| key.starts_with("source/"),
        "22 items are missing, of the 27 that came with the restore of their table",
    );
    check(
        super::expiry::plot(PointInTime),
        2,
        |key| key.contains("/expire/") || key.contains("/return/"),
        "8 items are missing: those that expired later",
    );
}

#[test]
fn no_single_wrong_item_gets_a_cause() {
    let teller = super::dimensions::keys(super::crossing::Path::Export);
    for number in teller.comparisons[0].expected.keys().step_by(9) {
        let missing = [teller.keys[*number].attributes.clone()];
        let wrong = WrongKeys { missing: &missing, ..WrongKeys::default() };
        let comparison = &teller.comparisons[0];
        let explanation = explain(&comparison.subject, &expected(comparison), wrong).unwrap();
        assert!(!explanation.names_cause, "{}", explanation.sentence);
    }
}

#[test]
fn wrong_items_without_anything_in_common_get_no_cause() {
    let is_wrong = |key: &str| key.starts_with("first/insert/") || key.starts_with("before/batch-replace/");
    let explanation = explained(&plots::point_in_time_short(), 1, is_wrong);
    assert!(!explanation.names_cause, "{}", explanation.sentence);
    assert!(!explanation.sentence.contains("that"));
}

#[test]
fn an_empty_second_restore_is_set_beside_the_first() {
    let teller = plots::backup_short();
    let mut comparisons = teller.comparisons.iter();
    let second = comparisons.find(|it| it.subject.contains("second restore")).unwrap();
    let missing = expected(second);
    let wrong = WrongKeys { missing: &missing, ..WrongKeys::default() };
    let sentence = explain(&second.subject, &missing, wrong).unwrap().sentence;
    assert!(sentence.contains("asked for before"), "{sentence}");
}
