//! Updates the items that a check expects to those that the reference model returns after an edit. Called by `question`.
//!
//! The *check* is the last step of the sequence, which fails. The update never adds a kind of assertion, such as an order of items, that
//! the original check did not make.

use lookback_cases::pattern::item;
use lookback_protocol::wire::Operation::Query;
use serde_json::{Value, json};

use super::Broken;
use crate::json::{Json, as_text, children, escaped, has_string, operator};
use crate::step::{self, Action, Step};

pub use lookback_cases::finding::FROM_MODEL;

/// Values on the model, each with the template that stands for it.
type Templates<'t> = [(&'t Value, &'t String)];

/// Whether the check lists items or records that the model can compute anew.
fn has_lists(check: &Step) -> bool {
    let is_of_itself = matches!(&check.action, Action::Items(it) if it.is_of_itself());
    check.lists().all().next().is_some() && !is_of_itself
}

/// Whether the pattern for its response has items, or a value that the model has to fill in.
fn has_items_in_body(check: &Step) -> bool {
    let body = check.expected_body();
    let is_about_items = (check.reads_items() || check.writes_items()) && !body.is_null();
    (is_about_items && !check.wants_error()) || has_string(body, FROM_MODEL)
}

/// A step that makes the check's read, and stores the result in the variable `name`. A check whose expectation cannot be updated is
/// returned unchanged.
pub fn read_of(check: &Step, name: &str) -> Step {
    let (read, pointer) = match &check.action {
        Action::Items(it) if has_lists(check) => (step::scan(it), ""),
        Action::Export(it) if has_lists(check) => {
            let pointer = it.changes.as_ref().map_or("/items", |_| "/records");
            (step::export(&it.export, None), pointer)
        }
        _ if has_items_in_body(check) => (check.clone().with(Step::remove_checks), ""),
        Action::Call(it) if check.wants_error() && it.raw.is_none() => (check.clone(), ""),
        _ => return check.clone(),
    };
    read.binding(name, pointer)
}

/// Updates the check to expect `found`, the result of [`read_of`] on the model. Returns false if its pattern no longer fits that result.
pub fn update(check: &mut Step, found: &Value, templates: &Templates<'_>) -> Result<bool, Broken> {
    if has_lists(check) {
        // Treating a non-list as an empty list would wrongly make the check expect an empty table.
        if !found.is_array() {
            return Err(Broken(format!(
                "the model has returned {found} in place of a list of items"
            )));
        }
        update_lists(check, templated(found, templates).list(""));
        return Ok(true);
    }
    if !has_items_in_body(check) {
        return Ok(true);
    }
    let order = if check.calls(Query) && !check.input().has("IndexName") {
        Order::Specified
    } else {
        Order::Unspecified
    };
    let expectation = check.expectation_mut().and_then(Option::as_mut);
    let Some(pattern) = expectation.and_then(|it| it.body.as_mut()) else {
        return Ok(false);
    };
    Ok(refill(pattern, &templated(found, templates), order).is_some())
}

/// Replaces the complete lists, and keeps of the partial ones what is still true.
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

/// A record without the time of its write, which differs in each run.
fn without_times(record: &Value) -> Value {
    record
        .fields("")
        .filter(|(name, _)| !name.starts_with("at_"))
        .map(|(name, it)| (name, it.clone()))
        .collect()
}

/// Sorts by the length of the JSON and then by its text. That puts numbered items in numeric order, so a test can list them in a loop.
fn sorted(mut items: Vec<Value>) -> Vec<Value> {
    items.sort_by_cached_key(|it| {
        let text = it.to_string();
        (text.len(), text)
    });
    items
}

/// A value of the model as a case has to spell it: with the templates that it has come from, and with other texts escaped.
fn templated(value: &Value, templates: &Templates<'_>) -> Value {
    match (
        templates.iter().find(|(expanded, _)| *expanded == value),
        value,
    ) {
        (Some((_, template)), _) => template.as_str().into(),
        (_, Value::String(text)) => escaped(text).into(),
        (_, Value::Array(list)) => list.iter().map(|it| templated(it, templates)).collect(),
        (_, Value::Object(fields)) => {
            let name = |name: &str| as_text(&templated(&name.into(), templates));
            fields
                .iter()
                .map(|(it, inner)| (name(it), templated(inner, templates)))
                .collect()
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

/// Whether a pattern is more than a literal value. A text of an item may look like an operator, and is none.
fn has_operator(pattern: &Value) -> bool {
    pattern == FROM_MODEL || operator(pattern).is_some() || children(pattern).any(has_operator)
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

/// Replaces the items, the counts and each [`FROM_MODEL`] in a pattern by what was found. `None` if that no longer fits the pattern.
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

fn refill_list(list: &mut Vec<Value>, found: &Value, order: Order) -> Option<()> {
    let are_items = are_item_patterns(list);
    let are_sort_keys = list.iter().all(|it| it.is_object() && !has_operator(it));
    if !are_items && !are_sort_keys {
        for (pattern, element) in list.iter_mut().zip(found.list("")) {
            refill(pattern, element, order)?;
        }
        return Some(());
    }
    // The order is unspecified, so a longer list would assert an order that the original check did not.
    if order == Order::Unspecified && found.list("").len() > list.len() {
        return None;
    }
    if are_items {
        *list = item_patterns(found)?;
        return Some(());
    }
    let first = list.first()?.clone();
    let sort_keys = found
        .as_array()?
        .iter()
        .map(|it| with_fields_of(&first, it));
    *list = sort_keys.collect::<Option<_>>()?;
    Some(())
}

/// The attributes of an item that `example` has. `None` if the item lacks one.
fn with_fields_of(example: &Value, item: &Value) -> Option<Value> {
    let names = example.fields("").map(|(name, _)| name);
    names
        .map(|name| Some((name, item.get(name)?.clone())))
        .collect()
}
