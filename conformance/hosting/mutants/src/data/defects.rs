//! Data defects to inject, each with the kind of dataset that must reveal it.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::Defect::{self, Items, Read, Write};

/// Every defect, as (name, kind of generated dataset that reveals it, defect).
pub fn all() -> Vec<(&'static str, &'static str, Defect)> {
    // A `Write` defect drops a write by returning `Some(None)`, and applies an extra one with `Some(Some(request))`.
    vec![
        (
            "numbers-are-doubles",
            "numbers",
            Items(|items, _| {
                edit_scalars(items, "N", |number| {
                    if number.len() < 20 { number.parse::<f64>().unwrap().to_string() } else { number.to_owned() }
                });
            }),
        ),
        ("text-is-trimmed", "text", Items(|items, _| edit_scalars(items, "S", |text| text.trim_end().to_owned()))),
        (
            "text-is-normalised",
            "text",
            Items(|items, _| edit_scalars(items, "S", |text| text.replace("e\u{301}", "é"))),
        ),
        (
            "joined-keys-collide",
            "text",
            Items(|items, _| {
                let mut joined_keys = BTreeSet::new();
                items.retain(|item| {
                    let key = item["pk"]["S"].as_str().zip(item["sk"]["S"].as_str());
                    key.is_none_or(|(hash, range)| joined_keys.insert(format!("{hash}#{range}")))
                });
            }),
        ),
        (
            "base64-loses-its-plus",
            "bytes",
            Items(|items, _| edit_scalars(items, "B", |base64| base64.replace('+', "A"))),
        ),
        (
            "empty-maps-become-lists",
            "documents",
            Items(|items, _| {
                edit_values(items, &|value, _| {
                    if *value == json!({ "M": {} }) {
                        *value = json!({ "L": [] })
                    }
                });
            }),
        ),
        (
            "deep-values-are-cut",
            "documents",
            Items(|items, _| {
                edit_values(items, &|value, depth| {
                    // DynamoDB allows 32 levels, so only the deepest values are affected.
                    if depth > 31 {
                        *value = json!({ "NULL": true })
                    }
                });
            }),
        ),
        (
            "the-largest-items-are-lost",
            "large",
            Items(|items, _| {
                items.retain(|item| {
                    // Just below the item size limit of 409,600 bytes.
                    item["value"]["S"].as_str().is_none_or(|text| text.len() < 409_000)
                });
            }),
        ),
        (
            "the-copy-ends-at-10000",
            "many",
            Items(|items, preceding_count| items.truncate(10_000_usize.saturating_sub(preceding_count))),
        ),
        (
            "sort-keys-are-ordered-as-text",
            "numbers",
            Read(|operation, request, answer| {
                if operation == "Query"
                    && request.get("IndexName").is_none()
                    && let Some(Value::Array(items)) = answer.get_mut("Items")
                {
                    items.sort_by_key(|item| item["sk"].to_string());
                }
            }),
        ),
        (
            "an-index-lacks-an-item",
            "numbers",
            Read(|operation, request, answer| {
                if matches!(operation, "Query" | "Scan")
                    && matches!(request["IndexName"].as_str(), Some("by-group" | "index"))
                    && let Some(Value::Array(items)) = answer.get_mut("Items")
                {
                    items.pop();
                }
            }),
        ),
        (
            "keys-are-not-found",
            "numbers",
            Read(|operation, _, answer| {
                if operation == "GetItem" {
                    *answer = json!({});
                }
            }),
        ),
        (
            "transactions-are-lost",
            "numbers",
            Write(|operation, request| (operation == "TransactWriteItems" && !is_conditional(request)).then_some(None)),
        ),
        (
            "deletes-are-lost",
            "numbers",
            Write(|operation, request| (operation == "DeleteItem" && !is_conditional(request)).then_some(None)),
        ),
        (
            "removals-are-lost",
            "numbers",
            Write(|_, request| request["UpdateExpression"].as_str()?.starts_with("REMOVE").then_some(None)),
        ),
        (
            "late-versions-are-lost",
            "history",
            Write(|_, request| {
                let version: u32 = request["ExpressionAttributeValues"][":v"]["N"].as_str()?.parse().ok()?;
                (version > 32).then_some(None)
            }),
        ),
        (
            "rejected-writes-are-applied",
            "numbers",
            Write(|_, request| {
                let mut request = request.clone();
                let condition = request.as_object_mut()?.remove("ConditionExpression")?;
                condition.as_str()?.contains("absent").then_some(Some(request))
            }),
        ),
    ]
}

/// Drops the last item of each page or export.
pub const LOSES_LAST_ITEM: Defect = Items(|items, _| drop(items.pop()));

/// Drops the items that have a time-to-live attribute.
pub const LOSES_ITEMS_WITH_TTL: Defect = Items(|items, _| items.retain(|item| item.get("expires_s").is_none()));

/// Not a defect: items and set elements come in a different order, and numbers in a different
/// notation.
pub const EQUIVALENT_ENCODING: Defect = Items(|items, _| {
    items.reverse();
    edit_scalars(items, "N", |number| format!("{number}E+0"));
    edit_values(items, &|value, _| {
        if let Some(Value::Array(set)) = value.get_mut("NS") {
            set.reverse();
        }
    });
});

fn is_conditional(request: &Value) -> bool {
    request.to_string().contains("ConditionExpression")
}

/// Changes the attributes `value`, `rank` and `a` where they have this type, such as `N`. Primary keys are untouched,
/// so only a comparison of values reveals the change.
fn edit_scalars(items: &mut [Value], type_tag: &str, change: impl Fn(&str) -> String) {
    for item in items {
        for name in ["value", "rank", "a"] {
            if let Some(Value::String(text)) = item.pointer_mut(&format!("/{name}/{type_tag}")) {
                *text = change(text);
            }
        }
    }
}

/// Visits every attribute value with its nesting depth.
fn edit_values(items: &mut [Value], change: &dyn Fn(&mut Value, usize)) {
    fn visit(container: &mut Value, depth: usize, change: &dyn Fn(&mut Value, usize)) {
        let values: Vec<&mut Value> = match container {
            Value::Array(list) => list.iter_mut().collect(),
            map => map.as_object_mut().unwrap().values_mut().collect(),
        };
        for value in values {
            change(value, depth);
            for type_tag in ["M", "L"] {
                if let Some(inner) = value.get_mut(type_tag) {
                    visit(inner, depth + 1, change);
                }
            }
        }
    }
    items.iter_mut().for_each(|item| visit(item, 1, change));
}
