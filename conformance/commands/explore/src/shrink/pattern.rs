//! Builds the expectation of a shrunk case (docs/cases.md) from the reference model's response. It asserts only the part in which the
//! service's response differed.
//!
//! `shrink` calls this when it turns a difference into a case. A *cause* classifies the difference: its kind, and its path in the
//! response. A *pattern* is JSON with operators such as `$any`, which a response must match.

use lookback_cases::json::Json as _;
use lookback_protocol::wire::Operation;
use serde_json::{Value, json};

use super::Shrunk;
use crate::judge::items::difference::{Cause, Kind};
use crate::judge::items::normalise::{INDEX_ORDER, index_sort_key};

/// The reference model's response to a request.
pub(super) struct Response<'a> {
    pub error: Option<&'a str>,
    pub body: Value,
}

/// The segments of the path at which the bodies differ.
fn path_of(cause: &Cause) -> Vec<&str> {
    cause.at.split('/').skip(1).collect()
}

/// Whether the difference is in the items of a Query or Scan, or in their order.
pub(super) fn is_about_item_list(cause: &Cause) -> bool {
    matches!(path_of(cause).first(), Some(&("Items" | INDEX_ORDER)))
}

/// The expectation of the step `check`. `None` if the difference is in a message, and the model's response has none.
pub(super) fn expectation(
    shrunk: &Shrunk,
    check: &Value,
    response: &Response<'_>,
) -> Option<Value> {
    let cause = &shrunk.difference.cause;
    let path = path_of(cause);
    let body = &response.body;
    let mut expectation = json!({});
    if let Some(error) = response.error {
        expectation.set("error", error);
    }
    match cause.kind {
        Kind::Message => {
            let message = body.get("message").or(body.get("Message"))?.as_str()?;
            // Table names are variables that differ between runs, so assert only the text before the first variable.
            let before_first_name = message.split("${").next()?;
            expectation.set("message", regex::escape(before_first_name));
        }
        // A wrong count usually comes with wrong items, which are more informative, so assert both.
        Kind::Body if path == ["Count"] && body.has("Items") => {
            let items = items_pattern(shrunk, check, body);
            expectation.set("body", json!({ "Items": items, "Count": body.at("Count") }));
        }
        Kind::Body if is_about_item_list(cause) => {
            let items = items_pattern(shrunk, check, body);
            // A step that follows pages compares the items that it has collected, and not a response.
            if check.has("pages") {
                expectation.set("body", items);
            } else {
                expectation.set("body", json!({ "Items": items }));
            }
        }
        Kind::Body => match path.first() {
            Some(field) if !body.has(field) => {
                expectation.set("absent", json!([format!("/{field}")]));
            }
            _ => expectation.set("body", pattern_at(body, &path, cause)),
        },
        Kind::Accepted | Kind::Refused | Kind::Error | Kind::Unanswered => {}
    }
    Some(expectation)
}

/// The pattern for the items of a Query or Scan. A Scan has no defined order. A Query of an index is ordered only by the index's sort
/// key, so an assertion about that order lists only the sort keys.
fn items_pattern(shrunk: &Shrunk, check: &Value, body: &Value) -> Value {
    let cause = &shrunk.difference.cause;
    let items = body.at("Items");
    if path_of(cause).first() == Some(&INDEX_ORDER)
        && let Some(index) = check.text("/in/IndexName")
        && let Some(sort_key) = index_sort_key(&shrunk.program, check.at("in"), index)
    {
        let only_sort_key = |item: &Value| json!({ &sort_key: item.get(&sort_key) });
        return items.list("").iter().map(only_sort_key).collect();
    }
    if cause.is_of(Operation::Query) && !check.has("/in/IndexName") {
        whole_items(items)
    } else {
        json!({ "$unordered": whole_items(items) })
    }
}

/// A pattern for each item of a list, which allows no further attribute.
fn whole_items(items: &Value) -> Value {
    items
        .list("")
        .iter()
        .map(|item| json!({ "$item": item }))
        .collect()
}

/// The pattern for the part of `value` at the path of a cause, in which `*` is any element.
fn pattern_at(value: &Value, path: &[&str], cause: &Cause) -> Value {
    match (value, path) {
        (Value::Null, _) => json!({ "$not": { "$any": true } }),
        (_, [field @ ("Item" | "Attributes" | "LastEvaluatedKey"), ..]) if value.has(field) => {
            json!({ *field: { "$item": value.at(field) } })
        }
        (_, ["Responses", ..]) => {
            json!({ "Responses": responses_pattern(value.at("Responses"), cause) })
        }
        (Value::Array(elements), ["*", rest @ ..]) => {
            let patterns: Value = elements
                .iter()
                .map(|it| pattern_at(it, rest, cause))
                .collect();
            json!({ "$unordered": patterns })
        }
        (Value::Object(fields), ["*", rest @ ..]) => fields
            .iter()
            .map(|(name, field)| (name, pattern_at(field, rest, cause)))
            .collect(),
        (Value::Object(_), [field, rest @ ..]) if *field != ".." => {
            json!({ *field: pattern_at(value.at(field), rest, cause) })
        }
        // The service omitted the field, so assert only that it is present.
        (_, []) if cause.found == "nothing" => json!({ "$any": true }),
        _ => value.clone(),
    }
}

/// TransactGetItems returns a list in the order of its request, and BatchGetItem the items of each table in any order.
fn responses_pattern(responses: &Value, cause: &Cause) -> Value {
    match responses {
        Value::Array(list) => list
            .iter()
            .map(|it| pattern_at(it, &["Item"], cause))
            .collect(),
        tables => tables
            .fields("")
            .map(|(table, items)| (table, json!({ "$unordered": whole_items(items) })))
            .collect(),
    }
}
