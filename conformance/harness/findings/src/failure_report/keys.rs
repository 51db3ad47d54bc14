//! Finds the wrong item of a finding, and recognises its key in requests and files.
//!
//! A failure report shows the writes of one wrong item, its *example*. `told` gets the key of that item here, and
//! `calls` and `file` search for it. A key is in DynamoDB JSON, such as `{"pk": {"S": "a"}}`.

use serde_json::{Value, json};

use crate::equality::{items_equal, key_text};
use crate::finding::Finding;
use crate::json::{Json, anywhere, only_field};

/// The key of the item that the finding's expected and actual values are about. `None` if they are about no item.
///
/// A finding may have many wrong items, and the comparison with a baseline or with a file of expectations may have made
/// another of them the example. So the item is looked up by those values: first among the `parts`, which list all that
/// is wrong with the items, and otherwise among the whole `items`.
pub fn of_example(finding: &Finding) -> Option<&Value> {
    let mut items = finding.items.iter();
    let mut parts = finding.parts.iter();
    let item = match parts.find(|part| part.wanted == finding.wanted && part.got == finding.got) {
        Some(part) if part.key.is_some() => items.find(|item| Some(key_text(&item.key)) == part.key),
        _ => items.find(|item| item.wanted == finding.wanted && item.got == finding.got),
    };
    item.map(|item| &item.key).filter(|key| key.is_object())
}

/// The text of a key's value, without its type: `a` for `{"S": "a"}`.
pub fn bare_text(value: &Value) -> &str {
    only_field(value).and_then(|(_, text)| text.as_str()).unwrap_or_default()
}

/// Whether two attribute values are equal. Numbers are compared by value, because `1`, `1.0` and `1e0` are the same
/// key.
fn are_equal(first: &Value, second: &Value) -> bool {
    let are_numbers = first.has("N") && second.has("N");
    first == second || (are_numbers && items_equal(&json!({ "n": first }), &json!({ "n": second })))
}

/// Whether a JSON value contains, at any depth, an item with this key, or a PartiQL statement that has all values of
/// the key in its parameters or in its text.
pub fn has_key(value: &Value, key: &Value) -> bool {
    anywhere(value, &|part| {
        key.fields("").all(|(name, wanted)| match part.text("Statement") {
            Some(statement) => part.list("Parameters").contains(wanted) || statement.contains(bare_text(wanted)),
            None => part.get(name).is_some_and(|found| are_equal(found, wanted)),
        })
    })
}

/// A quick test of JSON text, which rules out most requests without parsing them. It is false only if the text lacks a
/// value of the key. Numbers are not searched for, because the text may spell them differently.
pub fn may_have_key(json: &[u8], key: &Value) -> bool {
    key.fields("").all(|(_, value)| {
        // The value as JSON escapes it, without the enclosing quotes.
        let quoted = Value::from(bare_text(value)).to_string();
        let escaped = quoted.get(1..quoted.len() - 1).unwrap_or_default();
        value.has("N") || memchr::memmem::find(json, escaped.as_bytes()).is_some()
    })
}
