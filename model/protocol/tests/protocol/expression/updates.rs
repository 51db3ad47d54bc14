//! Evaluation of update expressions against the sample item.

use lookback_protocol::expression::Update;
use lookback_protocol::value::{AttributeValue, Item};

use super::{error_message, item, list, map, n, request, s, sample_item, ss};

fn update(item: Item, text: &str) -> Result<Item, lookback_protocol::error::ServiceError> {
    let request = request();
    let update = Update::parse(text, &mut request.placeholders());
    update.unwrap_or_else(|error| panic!("{text}: {error}")).apply(item).map(|applied| applied.item)
}

/// The value of a top-level attribute of the sample item after the update.
#[track_caller]
fn value_after_update(text: &str, attribute: &str) -> Option<AttributeValue> {
    update(sample_item(), text).unwrap_or_else(|error| panic!("{text}: {error}")).get(attribute).cloned()
}

fn update_error(text: &str) -> String {
    error_message(update(sample_item(), text))
}

#[test]
fn set_writes_top_level_and_nested_values() {
    assert_eq!(value_after_update("SET fresh = :one", "fresh"), Some(n("1")));
    assert_eq!(value_after_update("SET #num = :red", "num"), Some(s("red")));
    assert_eq!(value_after_update("SET #status = word", "status"), Some(s("banana")));
    assert_eq!(value_after_update("SET letters[1] = :one", "letters"), Some(list(&[s("a"), n("1"), n("3")])));
    let info = value_after_update("SET info.deep.x = :ten, info.added = :red", "info").unwrap();
    let AttributeValue::M(info) = info else { panic!("{info:?}") };
    assert_eq!(info.get("added"), Some(&s("red")));
    assert_eq!(info.get("deep"), Some(&map(&[("x", n("10"))])));
}

#[test]
fn an_update_copies_only_the_documents_that_it_changes() {
    let before = sample_item();
    let after = update(before.clone(), "SET letters[1] = :one").unwrap();
    let (Some(AttributeValue::M(old)), Some(AttributeValue::M(new))) = (before.get("info"), after.get("info")) else {
        panic!("{after:?}")
    };
    assert!(std::sync::Arc::ptr_eq(old, new));
    assert_eq!(before, sample_item());
}

#[test]
fn an_update_copies_no_other_string_binary_or_set() {
    let address = |value: &AttributeValue| match value {
        AttributeValue::S(text) => text.as_ptr(),
        AttributeValue::B(bytes) => bytes.as_ptr(),
        AttributeValue::Ss(set) => std::ptr::from_ref(set.first().unwrap()).cast(),
        AttributeValue::Ns(set) => std::ptr::from_ref(set.first().unwrap()).cast(),
        other => panic!("{other:?}"),
    };
    let before = sample_item();
    let after = update(before.clone(), "SET num = num + :one").unwrap();
    for name in ["word", "bin", "tags", "nums"] {
        let (old, new) = (before.get(name).unwrap(), after.get(name).unwrap());
        assert_eq!(address(old), address(new), "{name}");
    }
}

#[test]
fn set_past_the_end_of_a_list_appends() {
    let expected = Some(list(&[s("a"), s("b"), n("3"), n("1"), n("10")]));
    assert_eq!(value_after_update("SET letters[9] = :ten, letters[7] = :one", "letters"), expected);
}

#[test]
fn set_adds_and_subtracts_numbers() {
    assert_eq!(value_after_update("SET num = num + :one", "num"), Some(n("11")));
    assert_eq!(value_after_update("SET num = num - :hundred", "num"), Some(n("-90")));
    assert_eq!(value_after_update("SET num = (num + :one)", "num"), Some(n("11")));
    assert_eq!(value_after_update("SET num = (num) + (:one)", "num"), Some(n("11")));
}

#[test]
fn operands_read_the_item_before_the_update() {
    let item = update(sample_item(), "SET num = word, word = num, twin = flag REMOVE flag").unwrap();
    assert_eq!(item.get("num"), Some(&s("banana")));
    assert_eq!(item.get("word"), Some(&n("10")));
    assert_eq!(item.get("twin"), Some(&AttributeValue::Bool(true)));
    assert_eq!(item.get("flag"), None);
}

#[test]
fn if_not_exists_gives_the_existing_value_or_the_fallback() {
    assert_eq!(value_after_update("SET num = if_not_exists(num, :one) + :one", "num"), Some(n("11")));
    assert_eq!(value_after_update("SET fresh = if_not_exists(fresh, :one) + :one", "fresh"), Some(n("2")));
    assert_eq!(value_after_update("SET fresh = if_not_exists(a, if_not_exists(b, num))", "fresh"), Some(n("10")));
}

#[test]
fn list_append_joins_two_lists() {
    assert_eq!(
        value_after_update("SET letters = list_append(letters, :list)", "letters"),
        Some(list(&[s("a"), s("b"), n("3"), s("z")]))
    );
    assert_eq!(
        value_after_update("SET letters = list_append(:list, letters)", "letters"),
        Some(list(&[s("z"), s("a"), s("b"), n("3")]))
    );
    assert_eq!(
        value_after_update("SET fresh = list_append(if_not_exists(fresh, :list), :list)", "fresh"),
        Some(list(&[s("z"), s("z")]))
    );
}

#[test]
fn remove_uses_list_indexes_from_before_the_update() {
    assert_eq!(value_after_update("REMOVE letters[0], letters[2]", "letters"), Some(list(&[s("b")])));
    assert_eq!(
        value_after_update("REMOVE letters[0] SET letters[1] = :ten", "letters"),
        Some(list(&[n("10"), n("3")]))
    );
    // DynamoDB Local keeps the appended element too.
    assert_eq!(
        value_after_update("SET letters[9] = :ten REMOVE letters[3]", "letters"),
        Some(list(&[s("a"), s("b"), n("3"), n("10")]))
    );
    assert_eq!(value_after_update("REMOVE num, nowhere, letters[99]", "num"), None);
}

#[test]
fn add_grows_numbers_and_sets_and_creates_them() {
    assert_eq!(value_after_update("ADD num :one", "num"), Some(n("11")));
    assert_eq!(value_after_update("ADD fresh :one", "fresh"), Some(n("1")));
    assert_eq!(value_after_update("ADD tags :set", "tags"), Some(ss(&["green", "red"])));
    assert_eq!(value_after_update("ADD fresh :set", "fresh"), Some(ss(&["red"])));
}

#[test]
fn delete_shrinks_sets_and_drops_empty_ones() {
    assert_eq!(value_after_update("DELETE tags :set", "tags"), Some(ss(&["green"])));
    assert_eq!(value_after_update("DELETE nowhere :set", "nowhere"), None);
    let item = item(&[("tags", ss(&["red"]))]);
    assert_eq!(update(item, "DELETE tags :set").unwrap().get("tags"), None);
}

#[test]
fn set_remove_add_and_delete_clauses_combine_in_any_order() {
    let item = update(sample_item(), "REMOVE flag add num :one DELETE tags :set SET fresh = :one").unwrap();
    assert_eq!(item.get("flag"), None);
    assert_eq!(item.get("num"), Some(&n("11")));
    assert_eq!(item.get("tags"), Some(&ss(&["green"])));
    assert_eq!(item.get("fresh"), Some(&n("1")));
}

#[test]
fn updates_that_do_not_fit_the_item_are_rejected() {
    let missing = "The provided expression refers to an attribute that does not exist in the item";
    assert_eq!(update_error("SET fresh = nowhere"), missing);
    assert_eq!(update_error("SET fresh = nowhere + :one"), missing);
    assert_eq!(update_error("SET fresh = list_append(nowhere, :list)"), missing);
    let path = "The document path provided in the update expression is invalid for update";
    for text in [
        "SET nowhere.a = :one",
        "SET nowhere[0] = :one",
        "SET num.a = :one",
        "SET letters.a = :one",
        "SET info[0] = :one",
        "REMOVE nowhere.a",
        "REMOVE word[0]",
        "ADD nowhere.a :one",
        "DELETE nowhere.a :set",
    ] {
        assert_eq!(update_error(text), path, "{text}");
    }
    let operand = "An operand in the update expression has an incorrect data type";
    for text in [
        "SET num = word + :one",
        "SET num = list_append(num, :list)",
        "ADD word :one",
        "ADD tags :one",
        "ADD num :set",
        "DELETE num :set",
        "DELETE nums :set",
    ] {
        assert_eq!(update_error(text), operand, "{text}");
    }
}

#[test]
fn a_sum_out_of_range_is_rejected() {
    let item = item(&[("num", n("9.9e125"))]);
    assert_eq!(
        error_message(update(item, "SET num = num + num")),
        "Number overflow. Attempting to store a number with magnitude larger than supported range"
    );
}

#[test]
fn an_update_reports_the_attributes_it_writes() {
    let request = request();
    let update = Update::parse("SET a.b = :one REMOVE c[1] ADD #num :one", &mut request.placeholders()).unwrap();
    assert!(update.touches("a") && update.touches("c") && update.touches("num"));
    assert!(!update.touches("b") && !update.touches("#num"));
}
