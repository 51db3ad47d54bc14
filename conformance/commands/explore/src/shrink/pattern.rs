//! Builds the expectation of a step (docs/cases.md) from the reference model's response. It asserts only the part in
//! which the service's response has differed, so that the case does not fail for unrelated reasons. `shrink::assertion`
//! calls this.
//!
//! A [`ItemCause`] has the kind of a difference and its path in the response, in which `*` stands for any element. For
//! example:
//!
//! | the model's response | the path | the expected `body` |
//! | --- | --- | --- |
//! | `{"Count": 1, "ScannedCount": 3}` | `/ScannedCount` | `{"ScannedCount": 3}` |
//! | `{"Tags": [{"Key": "a", "Value": "b"}]}` | `/Tags/*/Key` | `{"Tags": {"$unordered": [{"Key": "a"}]}}` |
//! | `{"Item": {"pk": {"S": "a"}}}` | `/Item/pk` | `{"Item": {"$item": {"pk": {"S": "a"}}}}`, which asserts the whole item |
//!
//! The expected `body` is a *pattern*: JSON in which fields that begin with `$` are operators. Throughout this file,
//! `shrunk` is the shrunk item program with its difference, and `check` is the last step of the case, which sends the
//! request whose response has differed.

use lookback_client::Operation;
use lookback_differential_items::difference::{DifferenceKind, ItemCause};
use lookback_differential_items::normalise::{INDEX_ORDER, index_sort_key};
use lookback_findings::json::{Json as _, elements};
use serde_json::{Value, json};

use super::ShrunkItemProgram;

/// The reference model's response to a request.
pub(super) struct Response<'a> {
    /// The type of the error; `None` if the request has succeeded.
    pub error: Option<&'a str>,
    pub body: Value,
}

/// Whether the difference is in the items of a Query or Scan, or in their order. The comparison of responses reports
/// the order of an index under a made-up field, `INDEX_ORDER`.
pub(super) fn is_about_item_list(cause: &ItemCause) -> bool {
    matches!(cause.outermost_member(), "Items" | INDEX_ORDER)
}

/// The expectation of the step `check`. `None` if the difference is in a message, and the model's response has none.
pub(super) fn expectation(shrunk: &ShrunkItemProgram, check: &Value, response: &Response<'_>) -> Option<Value> {
    let body = &response.body;
    let mut expectation = json!({});
    if let Some(error) = response.error {
        expectation.set("error", error);
    }
    match shrunk.difference.cause.kind {
        DifferenceKind::Message => expectation.set("message", message_regex(body)?),
        DifferenceKind::Body => expect_body(&mut expectation, shrunk, check, body),
        // The error, or the lack of one, is all that has differed.
        DifferenceKind::Accepted | DifferenceKind::Refused | DifferenceKind::Error | DifferenceKind::Unanswered => {}
    }
    Some(expectation)
}

/// A regular expression for the message of an error response.
fn message_regex(body: &Value) -> Option<String> {
    let message = body.get("message").or(body.get("Message"))?.as_str()?;
    // Table names are variables that differ between runs, so assert only the text before the first variable.
    let before_first_name = message.split("${").next()?;
    Some(regex::escape(before_first_name))
}

/// Adds to `expectation` the part of the model's `body` that has differed.
fn expect_body(expectation: &mut Value, shrunk: &ShrunkItemProgram, check: &Value, body: &Value) {
    let cause = &shrunk.difference.cause;
    let path: Vec<&str> = cause.at.split('/').skip(1).collect();
    if path == ["Count"] && body.has("Items") {
        // A wrong count usually comes with wrong items, which are more informative, so assert both.
        let items = items_pattern(shrunk, check, body);
        expectation.set("body", json!({ "Items": items, "Count": body.at("Count") }));
    } else if is_about_item_list(cause) {
        let items = items_pattern(shrunk, check, body);
        // A step that follows pages compares the items that it has collected, and not a response.
        let pattern = if check.has("pages") { items } else { json!({ "Items": items }) };
        expectation.set("body", pattern);
    } else if let Some(field) = path.first()
        && !body.has(field)
    {
        // The service has returned a field that the model does not.
        expectation.set("absent", json!([format!("/{field}")]));
    } else {
        expectation.set("body", pattern_at(body, &path, cause));
    }
}

/// The pattern for the items of a Query or Scan. A Scan has no defined order. A Query of an index is ordered only by
/// the index's sort key, so an assertion about that order lists only the sort keys.
fn items_pattern(shrunk: &ShrunkItemProgram, check: &Value, body: &Value) -> Value {
    let cause = &shrunk.difference.cause;
    let items = body.at("Items");
    if cause.outermost_member() == INDEX_ORDER
        && let Some(index) = check.text("/in/IndexName")
        && let Some(sort_key) = index_sort_key(&shrunk.program, check.at("in"), index)
    {
        let only_sort_key = |item: &Value| json!({ &sort_key: item.get(&sort_key) });
        return elements(items).iter().map(only_sort_key).collect();
    }
    if cause.is_of(Operation::Query) && !check.has("/in/IndexName") {
        whole_items(items)
    } else {
        json!({ "$unordered": whole_items(items) })
    }
}

/// A pattern for each item of a list, which allows no further attribute.
fn whole_items(items: &Value) -> Value {
    elements(items).iter().map(|item| json!({ "$item": item })).collect()
}

/// The fields of a response that hold an item or a key. They are asserted whole, wherever in them the difference is.
const ITEM_FIELDS: [&str; 3] = ["Item", "Attributes", "LastEvaluatedKey"];
/// In a path, this stands for any element of a list, or any field of an object.
const ANY_CHILD: &str = "*";
/// In a path, this stands for all that lies deeper.
const DEEPER: &str = "..";

/// The pattern for the part of `value` at `path`, which is what remains of the path of `cause`.
fn pattern_at(value: &Value, path: &[&str], cause: &ItemCause) -> Value {
    if value.is_null() {
        // The model has nothing here, so assert that the service has nothing either: no value matches this pattern.
        return json!({ "$not": { "$any": true } });
    }
    let Some((&segment, rest)) = path.split_first() else {
        // If the service has omitted the field, which a cause records as "nothing", assert only that it is present.
        let is_omitted = cause.found == "nothing";
        return if is_omitted { json!({ "$any": true }) } else { value.clone() };
    };
    if ITEM_FIELDS.contains(&segment) && value.has(segment) {
        return json!({ segment: { "$item": value.at(segment) } });
    }
    if segment == "Responses" {
        return json!({ "Responses": responses_pattern(value.at("Responses"), cause) });
    }
    match value {
        Value::Array(elements) if segment == ANY_CHILD => {
            let patterns: Value = elements.iter().map(|element| pattern_at(element, rest, cause)).collect();
            json!({ "$unordered": patterns })
        }
        Value::Object(fields) if segment == ANY_CHILD => {
            fields.iter().map(|(name, field)| (name, pattern_at(field, rest, cause))).collect()
        }
        Value::Object(_) if segment != DEEPER => {
            json!({ segment: pattern_at(value.at(segment), rest, cause) })
        }
        _ => value.clone(),
    }
}

/// The pattern for the field `Responses`. TransactGetItems returns a list in the order of its request, whereas
/// BatchGetItem returns an object with the items of each table in any order.
fn responses_pattern(responses: &Value, cause: &ItemCause) -> Value {
    match responses {
        Value::Array(list) => list.iter().map(|response| pattern_at(response, &["Item"], cause)).collect(),
        by_table => by_table
            .as_object()
            .into_iter()
            .flatten()
            .map(|(table, items)| (table, json!({ "$unordered": whole_items(items) })))
            .collect(),
    }
}
