//! Evaluation of condition expressions against the sample item.

use lookback_protocol::expression::{Condition, ExpressionKind};

use super::{Request, item, n, request, s, sample_item};

/// Whether the condition expression is true for the sample item.
fn holds(text: &str) -> bool {
    let request = request();
    let condition = Condition::parse(ExpressionKind::Condition, text, &mut request.placeholders());
    condition.unwrap_or_else(|error| panic!("{text}: {error}")).holds(Some(&sample_item()))
}

#[track_caller]
fn assert_all_true(texts: &[&str]) {
    for text in texts {
        assert!(holds(text), "{text}");
    }
}

#[track_caller]
fn assert_all_false(texts: &[&str]) {
    for text in texts {
        assert!(!holds(text), "{text}");
    }
}

#[test]
fn numbers_compare_by_value() {
    assert_all_true(&[
        "num = :ten",
        "num < :hundred",
        "num >= :ten",
        "num<=:ten",
        "#num > :one",
        "num <> :one",
        ":one < num",
    ]);
    assert_all_false(&["num < :ten", "num > :hundred", "num = :one", "num <> :ten"]);
}

#[test]
fn strings_and_binaries_compare_by_bytes() {
    assert_all_true(&["word > :ban", "word <> :red", "bin > :bytes"]);
    assert_all_false(&["word < :ban", "bin = :bytes"]);
}

#[test]
fn values_of_different_types_are_different_and_have_no_order() {
    assert_all_true(&["word <> :one", "num <> :red", "NOT word = :one"]);
    assert_all_false(&["word = :one", "word < :one", "word > :one", "flag = :one", "tags = :red"]);
}

#[test]
fn a_missing_attribute_satisfies_no_comparison_except_not_equal() {
    assert_all_true(&["nowhere <> :one", "NOT nowhere = :one", "nowhere <> absent"]);
    assert_all_false(&[
        "nowhere = :one",
        "nowhere < :one",
        "nowhere = absent",
        "nowhere BETWEEN :one AND :ten",
        "nowhere IN (:one)",
    ]);
}

#[test]
fn between_includes_both_bounds() {
    assert_all_true(&["num BETWEEN :ten AND :eleven", "num between :one and :ten", ":ten BETWEEN :one AND num"]);
    assert_all_false(&["num BETWEEN :eleven AND :hundred"]);
}

#[test]
fn in_holds_if_any_operand_is_equal() {
    assert_all_true(&["num IN (:one, :ten)", "num in(:ten)", "num IN (:one, nowhere, :ten)", ":ten IN (word, num)"]);
    assert_all_false(&["num IN (:one, :red, nowhere)"]);
}

#[test]
fn not_binds_tighter_than_and_which_binds_tighter_than_or() {
    assert_all_true(&[
        "num = :ten OR num = :ten AND num = :one",
        "num = :one AND num = :one OR num = :ten",
        "NOT num = :one AND num = :ten",
        "NOT (num = :one AND num = :ten)",
        "not not num = :ten",
        "num BETWEEN :one AND :ten AND flag = :true",
    ]);
    assert_all_false(&[
        "(num = :ten OR num = :ten) AND num = :one",
        "NOT num = :ten OR num = :one",
        "NOT (num = :ten)",
    ]);
}

#[test]
fn parentheses_may_surround_conditions_and_operands() {
    assert_all_true(&[
        "(num = :ten)",
        "(num) = (:ten)",
        "(num = :ten) AND ((num = :one) OR (num = :ten))",
        "(size(word)) > :one",
    ]);
}

#[test]
fn existence_functions_follow_nested_paths() {
    assert_all_true(&[
        "attribute_exists(nothing)",
        "attribute_exists(info.deep.x) AND attribute_exists(info.arr[1].v)",
        "attribute_not_exists(info.arr[2])",
        "attribute_not_exists(letters.a) and attribute_not_exists(num[0])",
    ]);
    assert_all_false(&["attribute_exists(nowhere)", "attribute_not_exists(num)", "attribute_exists(letters[3])"]);
}

#[test]
fn attribute_type_matches_the_type_name_of_the_value() {
    assert_all_true(&["attribute_type(word, :S)", "attribute_type(nothing, :NULL)"]);
    assert_all_false(&["attribute_type(num, :S)", "attribute_type(nowhere, :S)"]);
}

#[test]
fn begins_with_applies_to_strings_and_binaries() {
    assert_all_true(&["begins_with(word, :ban)", "begins_with(bin, :bytes)"]);
    assert_all_false(&[
        "begins_with(word, :red)",
        "begins_with(num, :ban)",
        "begins_with(nowhere, :ban)",
        "begins_with(bin, :ban)",
    ]);
}

#[test]
fn contains_searches_strings_sets_and_lists() {
    assert_all_true(&["contains(word, :ban)", "contains(tags, :red)", "contains(nums, :one)", "contains(bin, :bytes)"]);
    assert_all_false(&[
        "contains(tags, :ban)",
        "contains(nums, :ten)",
        "contains(letters, :red)",
        "contains(num, :ten)",
        "contains(nowhere, :red)",
    ]);
}

#[test]
fn size_counts_utf_16_units_bytes_and_entries() {
    for (text, units) in [("", "0"), ("a", "1"), ("é日", "2"), ("😀", "2")] {
        let item = item(&[("v", s(text))]);
        let request = Request::default().value(":units", n(units));
        let condition = Condition::parse(ExpressionKind::Condition, "size(v) = :units", &mut request.placeholders());
        assert!(condition.unwrap().holds(Some(&item)), "{text}");
    }
    assert_all_true(&[
        "size(word) > :one AND size(word) < :ten",
        "size(letters) < size(word)",
        "size(tags) = size(nums)",
        "size(info) > :one",
    ]);
    assert_all_false(&["size(num) > :one", "size(nowhere) > :one", "size(nowhere) = :one"]);
}

#[test]
fn an_absent_item_has_no_attributes() {
    let mut placeholders = lookback_protocol::expression::Placeholders::none();
    let condition =
        |text, placeholders: &mut _| Condition::parse(ExpressionKind::Condition, text, placeholders).unwrap();
    assert!(condition("attribute_not_exists(pk)", &mut placeholders).holds(None));
    assert!(!condition("attribute_exists(pk)", &mut placeholders).holds(None));
}

#[test]
fn whitespace_is_optional_and_keywords_ignore_case() {
    assert_all_true(&[
        "num=:ten aNd\n\tnum>:one",
        "nOt num In(:one)",
        "size ( word )>:one",
        "info . arr [ 0 ] . v = :one",
    ]);
}
