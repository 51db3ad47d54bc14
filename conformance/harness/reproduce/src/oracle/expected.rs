//! Recomputes what the last step of a sequence (its *final check*) expects, after the shrinker has edited the steps
//! before it. For example, once a PutItem is removed, the final Scan must no longer expect that item. The module
//! `question` puts the step that [`read_of`] returns in place of the final check, and after a run on the reference
//! model passes its result to [`update`].
//!
//! A check states its items in one of two ways. A comparison of a table or an export has [lists](step::ItemLists),
//! which are replaced. A call has a pattern for its response, which is *refilled*: `{"Item": {"$item": old}}` becomes
//! `{"Item": {"$item": new}}`. docs/cases.md defines the operators of patterns, such as `$item`. A pattern may also
//! have the string [`FROM_MODEL`], which stands for whatever the model returns in that place.
//!
//! The update never adds a kind of assertion, such as an order of items, that the original check did not make.

use lookback_case_format::pattern::item;
use lookback_client::Operation::Query;
use lookback_sequence::json::{Json, as_text, children, escaped, has_string, operator};
use lookback_sequence::step::{self, Action, Step};
use serde_json::{Value, json};

use super::OracleError;

pub use lookback_findings::finding::FROM_MODEL;

/// A string with variables, such as `${case}-t`, and the value that it has had on the model.
pub type Expansion<'t> = (&'t String, &'t Value);

/// The JSON pointer to the whole of a value.
const WHOLE: &str = "";

/// Whether the final check lists items or records that the model can compute anew.
fn has_lists(check: &Step) -> bool {
    // A table that is compared with its own Scan needs nothing from the model.
    let is_of_itself = matches!(&check.action, Action::Items(it) if it.is_of_itself());
    check.lists().all().next().is_some() && !is_of_itself
}

/// Whether the pattern for the final check's response is to be refilled: it has items, or a value that the model has to
/// fill in.
fn has_pattern_to_refill(check: &Step) -> bool {
    let body = check.expected_body();
    let is_about_items = (check.reads_items() || check.writes_items()) && !body.is_null();
    let expects_items = is_about_items && !check.wants_error();
    expects_items || has_string(body, FROM_MODEL)
}

/// A step that reads what the final check looks at, and stores the result in the variable `name`. It does not assert
/// the old items, which may be out of date. If there is nothing to learn from the model, it is the final check itself.
///
/// [`update`] has to take the result for what was read here. So both ask first whether the final check has lists, and
/// then whether it has a pattern to refill.
pub fn read_of(check: &Step, name: &str) -> Step {
    match &check.action {
        Action::Items(items) if has_lists(check) => step::scan(items).binding(name, WHOLE),
        Action::Export(export) if has_lists(check) => {
            let is_incremental = export.changes.is_some();
            let pointer = if is_incremental { "/records" } else { "/items" };
            step::export(&export.export, None).binding(name, pointer)
        }
        _ if has_pattern_to_refill(check) => check.clone().with(Step::remove_checks).binding(name, WHOLE),
        // The step still expects its error. The response is stored so that the caller can tell whether an edit has
        // changed the message.
        Action::Call(call) if check.wants_error() && call.raw.is_none() => check.clone().binding(name, WHOLE),
        _ => check.clone(),
    }
}

/// Updates the final check to expect `found`, the result of [`read_of`] on the model. Returns false if its pattern no
/// longer fits that result.
pub fn update(check: &mut Step, found: &Value, expansions: &[Expansion<'_>]) -> Result<bool, OracleError> {
    if has_lists(check) {
        // Treating a non-list as an empty list would wrongly make the final check expect an empty table.
        if !found.is_array() {
            return Err(OracleError(format!("the model has returned {found} in place of a list of items")));
        }
        update_lists(check, templated(found, expansions).list(""));
        return Ok(true);
    }
    if !has_pattern_to_refill(check) {
        return Ok(true);
    }
    // Only a Query of the table itself has a promised order. In an index, items with equal keys may come in any order.
    let order =
        if check.calls(Query) && !check.input().has("IndexName") { Order::Specified } else { Order::Unspecified };
    let expectation = check.expectation_mut().and_then(Option::as_mut);
    let Some(pattern) = expectation.and_then(|it| it.body.as_mut()) else {
        return Ok(false);
    };
    Ok(refill(pattern, &templated(found, expansions), order).is_some())
}

/// Replaces the complete lists (`are` and `changes`) by what was found. The partial ones (`contain` and `lack`) only
/// lose the elements that no longer hold.
fn update_lists(check: &mut Step, found: &[Value]) {
    let is_found = |part: &Value| found.iter().any(|whole| item::has(part, whole));
    let mut lists = check.take_lists();
    if let Some(items) = &mut lists.are {
        *items = sorted(found.to_vec());
    }
    if let Some(parts) = &mut lists.contain {
        parts.retain(is_found);
    }
    if let Some(parts) = &mut lists.lack {
        parts.retain(|part| !is_found(part));
    }
    if let Some(records) = &mut lists.changes {
        *records = sorted(found.iter().map(without_times).collect());
    }
    check.set_lists(lists);
}

/// A record of an incremental export without the time of its write (`at_us` and `at_s`), which differs in each run.
fn without_times(record: &Value) -> Value {
    record.fields("").filter(|(name, _)| !name.starts_with("at_")).map(|(name, it)| (name, it.clone())).collect()
}

/// Sorts by the length of the JSON and then by its text. That puts numbered items in numeric order, so a test can list
/// them in a loop.
fn sorted(mut items: Vec<Value>) -> Vec<Value> {
    items.sort_by_cached_key(|it| {
        let text = it.to_string();
        (text.len(), text)
    });
    items
}

/// A value from the model, as a case has to spell it. Whatever equals the value of one of the `expansions`, such as a
/// table's real name, is turned back into its template. Any other string is escaped, so that a `${` in it is not read
/// as a variable.
fn templated(value: &Value, expansions: &[Expansion<'_>]) -> Value {
    if let Some((template, _)) = expansions.iter().find(|(_, expanded)| *expanded == value) {
        return template.as_str().into();
    }
    match value {
        Value::String(text) => escaped(text).into(),
        Value::Array(list) => list.iter().map(|it| templated(it, expansions)).collect(),
        Value::Object(fields) => {
            let mut object = json!({});
            for (name, inner) in fields {
                let name = as_text(&templated(&name.as_str().into(), expansions));
                object.set(&name, templated(inner, expansions));
            }
            object
        }
        _ => value.clone(),
    }
}

/// Whether every correct service returns the items of a response in the same order.
#[derive(Clone, Copy, PartialEq)]
enum Order {
    Specified,
    Unspecified,
}

/// Whether a pattern is more than a literal value: it has an operator or a [`FROM_MODEL`] somewhere. Operators are
/// names of fields, so a string value such as `"$item"` is not one.
fn is_more_than_literal(pattern: &Value) -> bool {
    pattern == FROM_MODEL || operator(pattern).is_some() || children(pattern).any(is_more_than_literal)
}

fn are_item_patterns(list: &[Value]) -> bool {
    list.iter().all(|pattern| pattern.has("$item"))
}

/// The pattern for each item of a list.
fn item_patterns(found: &Value) -> Option<Vec<Value>> {
    let items = found.as_array()?.iter();
    Some(items.map(|item| json!({ "$item": item })).collect())
}

fn unless_null(found: &Value) -> Option<Value> {
    (!found.is_null()).then(|| found.clone())
}

/// Replaces the items, the counts and each [`FROM_MODEL`] in a pattern by what was found. `None` if that no longer fits
/// the pattern.
fn refill(pattern: &mut Value, found: &Value, order: Order) -> Option<()> {
    if pattern == FROM_MODEL {
        *pattern = unless_null(found)?;
        return Some(());
    }
    if let Some((name, _)) = operator(pattern) {
        let name = name.to_owned();
        return refill_operator(&name, pattern.get_mut(&name)?, found, order);
    }
    match pattern {
        Value::Object(fields) => {
            for (name, inner) in fields {
                let found = found.get(name).unwrap_or(&Value::Null);
                // A number such as `Count` or `ScannedCount` changes with the items.
                if name.ends_with("Count") && inner.is_number() {
                    inner.clone_from(found);
                } else {
                    refill(inner, found, order)?;
                }
            }
        }
        Value::Array(list) => refill_list(list, found, order)?,
        _ => {}
    }
    Some(())
}

/// Like [`refill`], for the argument of the operator `name`. Operators that hold no items stay as they are.
fn refill_operator(name: &str, argument: &mut Value, found: &Value, order: Order) -> Option<()> {
    match name {
        "$item" => *argument = unless_null(found)?,
        "$unordered" if argument.as_array().is_some_and(|it| are_item_patterns(it)) => {
            *argument = sorted(item_patterns(found)?).into();
        }
        "$all" => {
            for pattern in argument.as_array_mut()? {
                refill(pattern, found, order)?;
            }
        }
        _ => {}
    }
    Some(())
}

/// Like [`refill`], for a list. A list of whole items, or of their sort keys, is replaced, and may change its length.
/// Any other is refilled element by element.
fn refill_list(list: &mut Vec<Value>, found: &Value, order: Order) -> Option<()> {
    let is_literal_object = |it: &Value| it.is_object() && !is_more_than_literal(it);
    let replacement = if are_item_patterns(list) {
        item_patterns(found)?
    } else if list.iter().all(is_literal_object) {
        // These are sort keys. The final check of an index Query lists them to assert the order, because its whole
        // items may come in any order where their sort keys are equal.
        sort_keys(found, list.first()?)?
    } else {
        for (pattern, element) in list.iter_mut().zip(found.list(WHOLE)) {
            refill(pattern, element, order)?;
        }
        return Some(());
    };
    // If the order is unspecified, a longer list would assert an order that the original check did not.
    if order == Order::Unspecified && replacement.len() > list.len() {
        return None;
    }
    *list = replacement;
    Some(())
}

/// Each of the `items` with only the attributes that `example` has. `None` if an item lacks one.
fn sort_keys(items: &Value, example: &Value) -> Option<Vec<Value>> {
    let mut keys = Vec::new();
    for item in items.as_array()? {
        let mut key = json!({});
        for (name, _) in example.fields(WHOLE) {
            key.set(name, item.get(name)?.clone());
        }
        keys.push(key);
    }
    Some(keys)
}
