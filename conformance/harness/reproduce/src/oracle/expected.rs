//! Updates the items that a check expects. It never demands a kind of thing that the original check has left open.

use lookback_cases::pattern::item;
use serde_json::{Value, json};

use super::Broken;
use crate::json::{Json, any_string, as_text, escaped, operator};
use crate::step::{self, Action, Step};

pub use lookback_cases::finding::FROM_MODEL;

/// Values on the model, each with the template that stands for it.
type Templates<'t> = [(&'t Value, &'t String)];

fn has_lists(check: &Step) -> bool {
    let is_of_itself = matches!(&check.action, Action::Items(it) if it.is_of_itself());
    check.lists().iter().any(Option::is_some) && !is_of_itself
}

fn has_items_in_body(check: &Step) -> bool {
    let body = check.expected_body();
    let is_about_items = (check.reads_items() || check.writes_items()) && !body.is_null();
    (is_about_items && !check.wants_error()) || any_string(body, |it| it == FROM_MODEL)
}

/// The step that binds to `name` what a check looks at. A check that cannot be updated stays a check.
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

/// `found` is the result of [`read_of`]. Returns whether the check has something left to look at.
pub fn update(check: &mut Step, found: &Value, templates: &Templates<'_>) -> Result<bool, Broken> {
    if has_lists(check) {
        // Read as an empty list, this would demand an empty table of the service.
        if !found.is_array() {
            return Err(Broken(format!(
                "the model has returned {found} in place of a list of items"
            )));
        }
        let found = templated(found, templates);
        let is_found = |part: &Value| found.list("").iter().any(|it| item::has(part, it));
        check.change_lists(|[are, contain, lack, changes]| {
            contain.iter_mut().for_each(|it| it.retain(is_found));
            lack.iter_mut().for_each(|it| it.retain(|it| !is_found(it)));
            if let Some(list) = are {
                *list = sorted(found.list("").to_vec());
            }
            if let Some(list) = changes {
                *list = sorted(found.list("").iter().map(without_times).collect());
            }
        });
    } else if has_items_in_body(check) {
        let is_ordered = check.calls("Query") && !check.input().has("IndexName");
        let body = check
            .expectation_mut()
            .and_then(|it| it.as_mut()?.body.as_mut());
        let refilled = body.and_then(|it| refill(it, &templated(found, templates), is_ordered));
        return Ok(refilled.is_some());
    }
    Ok(true)
}

fn without_times(record: &Value) -> Value {
    record
        .fields("")
        .filter(|(name, _)| !name.starts_with("at_"))
        .map(|(name, it)| (name, it.clone()))
        .collect()
}

/// Numbered items get into their order, so that a test can list them in a loop.
fn sorted(mut items: Vec<Value>) -> Vec<Value> {
    items.sort_by_cached_key(|it| {
        let text = it.to_string();
        (text.len(), text)
    });
    items
}

fn templated(value: &Value, templates: &Templates<'_>) -> Value {
    match (templates.iter().find(|it| it.0 == value), value) {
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

/// A text of an item may look like an operator, and is none.
fn has_operator(pattern: &Value) -> bool {
    let mut parts = pattern.fields("").map(|it| it.1).chain(pattern.list(""));
    pattern == FROM_MODEL || operator(pattern).is_some() || parts.any(has_operator)
}

/// `is_ordered` says that a list of any length has a specified order.
fn refill(pattern: &mut Value, found: &Value, is_ordered: bool) -> Option<()> {
    let are_items = |list: &Value| {
        list.as_array()
            .is_some_and(|it| it.iter().all(|it| it.has("$item")))
    };
    let items = || {
        Some(Vec::from_iter(
            found.as_array()?.iter().map(|it| json!({ "$item": it })),
        ))
    };
    let may_list = is_ordered || found.list("").len() <= pattern.list("").len();
    match operator(pattern) {
        Some(("$item", _)) => pattern.set("$item", Some(found).filter(|it| !it.is_null())?.clone()),
        Some(("$unordered", list)) if are_items(list) => {
            pattern.set("$unordered", sorted(items()?))
        }
        Some(("$all", _)) => pattern
            .get_mut("$all")?
            .as_array_mut()?
            .iter_mut()
            .try_for_each(|it| refill(it, found, is_ordered))?,
        Some(_) => {}
        None if pattern == FROM_MODEL => *pattern = Some(found).filter(|it| !it.is_null())?.clone(),
        None if are_items(pattern) => *pattern = items().filter(|_| may_list)?.into(),
        None => match pattern {
            Value::Object(fields) => {
                for (name, inner) in fields {
                    let found = found.get(name).unwrap_or(&Value::Null);
                    match name.ends_with("Count") && inner.is_number() {
                        true => inner.clone_from(found),
                        false => refill(inner, found, is_ordered)?,
                    }
                }
            }
            // A list of sort keys.
            Value::Array(list) if list.iter().all(|it| it.is_object() && !has_operator(it)) => {
                let first = list.first().filter(|_| may_list)?.clone();
                let project = |item: &Value| {
                    first
                        .fields("")
                        .map(|(name, _)| Some((name, item.get(name)?.clone())))
                        .collect()
                };
                *list = found
                    .as_array()?
                    .iter()
                    .map(project)
                    .collect::<Option<_>>()?;
            }
            Value::Array(list) => list
                .iter_mut()
                .zip(found.list(""))
                .try_for_each(|(it, found)| refill(it, found, is_ordered))?,
            _ => {}
        },
    }
    Some(())
}
