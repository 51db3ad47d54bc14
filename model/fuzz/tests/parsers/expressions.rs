//! Fuzzes all kinds of expression with fixed placeholders: parsing, round trip, and evaluation on an item.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use lookback_protocol::error::ServiceError;
use lookback_protocol::expression::key_condition::KeyTerms;
use lookback_protocol::expression::{
    Condition, EXPRESSION_BYTES_MAX, ExpressionKind, Placeholders, Projection, Update,
};
use lookback_protocol::value::{AttributeValue, Item};
use lookback_protocol::wire::{WireItem, item_from_wire};

use crate::allocation::with_allocation_limit;
use crate::printer::Printer;

type Names = BTreeMap<String, String>;
type Values = BTreeMap<String, AttributeValue>;

static NAMES: LazyLock<Names> = LazyLock::new(|| {
    let names = [("#a", "a"), ("#b", "b"), ("#s", "size"), ("#x", "x y.z[0]")];
    let names = names.map(|(placeholder, name)| (placeholder.to_owned(), name.to_owned()));
    names.into()
});

static VALUES: LazyLock<Values> = LazyLock::new(|| {
    let values = r#"{":s":{"S":"S"},":t":{"S":"text"},":n":{"N":"1"},":m":{"N":"-2.5"},":b":{"B":"AQ=="},":f":{"BOOL":false},
        ":z":{"NULL":true},":l":{"L":[{"N":"1"}]},":o":{"M":{"a":{"S":"x"}}},":ss":{"SS":["a"]},":ns":{"NS":["1","2"]},
        ":bs":{"BS":["AQ=="]}}"#;
    item_from_json(values).into_iter().collect()
});

static ITEM: LazyLock<Item> = LazyLock::new(|| {
    item_from_json(
        r#"{"a":{"S":"text"},"b":{"N":"1"},"c":{"L":[{"N":"1"},{"M":{"a":{"S":"x"}}}]},"d":{"M":{"a":{"L":[]},"b":{"N":"7"}}},
        "e":{"NS":["1","2","3"]},"f":{"SS":["a","b"]},"g":{"B":"AQI="},"h":{"BOOL":true}}"#,
    )
});

pub fn check(input: &[u8]) {
    let Ok(text) = std::str::from_utf8(input) else {
        return;
    };
    let (names, values, item) = (&*NAMES, &*VALUES, &*ITEM);
    let placeholders = || Placeholders::new(Some(names), Some(values)).unwrap();
    for kind in [ExpressionKind::Condition, ExpressionKind::Filter] {
        let read = || Condition::parse(kind, text, &mut placeholders());
        if let Some(condition) = ok_or_assert_message(with_allocation_limit(text.len(), read)) {
            assert_condition_round_trip(kind, &condition);
            let opposite = Condition::Not(Box::new(condition.clone()));
            for item in [None, Some(item)] {
                assert_ne!(condition.holds(item), opposite.holds(item));
            }
        }
    }
    let read = || KeyTerms::parse(text, &mut placeholders());
    ok_or_assert_message(with_allocation_limit(text.len(), read));
    let read = || Projection::parse(text, &mut placeholders());
    if let Some(projection) = ok_or_assert_message(with_allocation_limit(text.len(), read)) {
        let projected = projection.project(item);
        assert!(projected.iter().all(|(name, _)| item.get(name).is_some()));
    }
    let read = || Update::parse(text, &mut placeholders());
    if let Some(update) = ok_or_assert_message(with_allocation_limit(text.len(), read)) {
        assert_update_round_trip(&update);
        for item in [Item::new(), item.clone()] {
            ok_or_assert_message(update.apply(item));
        }
    }
}

/// Returns the value, or asserts that the error has a message.
fn ok_or_assert_message<T>(result: Result<T, ServiceError>) -> Option<T> {
    result.map_err(|error| assert!(!error.to_string().is_empty())).ok()
}

fn assert_condition_round_trip(kind: ExpressionKind, condition: &Condition<'_>) {
    let mut printer = Printer::default();
    printer.condition(condition);
    if printer.text.len() <= EXPRESSION_BYTES_MAX {
        let reparsed = Condition::parse(kind, &printer.text, &mut printer.placeholders());
        assert_eq!(reparsed.as_ref(), Ok(condition), "{}", printer.text);
    }
}

fn assert_update_round_trip(update: &Update<'_>) {
    let mut printer = Printer::default();
    printer.update(update);
    if printer.text.len() <= EXPRESSION_BYTES_MAX {
        let reparsed = Update::parse(&printer.text, &mut printer.placeholders());
        assert_eq!(reparsed.as_ref(), Ok(update), "{}", printer.text);
    }
}

fn item_from_json(text: &str) -> Item {
    let wire: WireItem = serde_json::from_str(text).unwrap();
    item_from_wire(wire).unwrap()
}
