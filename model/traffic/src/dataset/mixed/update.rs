//! Random updates that are valid for the current item, each with its expected result.

use std::collections::{BTreeMap, BTreeSet};

use std::sync::Arc;

use lookback_protocol::value::AttributeValue::{self, Bs, L, M, N, Ns, Ss};
use lookback_protocol::value::{Item, Set};
use serde_json::{Map, Value, json};

use super::{ATTRIBUTE_NAMES, GROUP_INDEX_KEY, Generator, RANK_INDEX_KEY, VALUE};
use crate::dataset::items::number;
use crate::dataset::operations::put_effect;
use crate::dataset::{Expected, Key, Write, values};

/// An update expression under construction.
#[derive(Default)]
struct Expression {
    /// The actions under each keyword: SET, REMOVE, ADD or DELETE.
    clauses: BTreeMap<&'static str, Vec<String>>,
    names: Map<String, Value>,
    values: Map<String, Value>,
    /// Whether a condition keeps a retry from applying the update again. Only then may the expression have actions that
    /// are not idempotent.
    applies_at_most_once: bool,
}

impl Expression {
    fn name_placeholder(&mut self, name: &str) -> String {
        let placeholder = format!("#n{}", self.names.len());
        self.names.insert(placeholder.clone(), json!(name));
        placeholder
    }

    fn value_placeholder(&mut self, value: &AttributeValue) -> String {
        let placeholder = format!(":v{}", self.values.len());
        self.values.insert(placeholder.clone(), json!(value));
        placeholder
    }

    /// Adds an action, in which `?` stands for the operand.
    fn add_action(&mut self, clause: &'static str, action: String, operand: Option<&AttributeValue>) {
        let action = operand.map_or(action.clone(), |operand| action.replace('?', &self.value_placeholder(operand)));
        self.clauses.entry(clause).or_default().push(action);
    }

    fn into_request_parameters(self) -> Map<String, Value> {
        let clauses = self.clauses.iter().rev().map(|(clause, actions)| format!("{clause} {}", actions.join(", ")));
        let mut parameters = Map::new();
        parameters.insert("UpdateExpression".to_owned(), json!(Vec::from_iter(clauses).join(" ")));
        parameters.insert("ExpressionAttributeNames".to_owned(), self.names.into());
        if !self.values.is_empty() {
            parameters.insert("ExpressionAttributeValues".to_owned(), self.values.into());
        }
        parameters
    }
}

fn set_or_remove(map: &mut Item, name: &str, value: Option<AttributeValue>) {
    match value {
        Some(value) => map.insert(name.to_owned(), value),
        None => map.remove(name),
    };
}

impl Generator<'_> {
    fn random_attribute_names(&mut self) -> BTreeSet<&'static str> {
        (0..self.rng.between(1, 4)).map(|_| self.rng.pick(VALUE, &ATTRIBUTE_NAMES)).collect()
    }

    /// An UpdateItem that uses the legacy AttributeUpdates parameter instead of an expression.
    pub(super) fn legacy_update(&mut self, key: Key) -> Write {
        let mut item = self.current_item(&key).cloned().unwrap_or_default();
        let mut updates = Map::new();
        for name in self.random_attribute_names() {
            let value =
                (updates.is_empty() || self.rng.chance_per_mille(500)).then(|| self.random_attribute_value(name));
            updates.insert(
                name.to_owned(),
                value.as_ref().map_or(json!({ "Action": "DELETE" }), |it| json!({ "Action": "PUT", "Value": it })),
            );
            set_or_remove(&mut item, name, value);
        }
        Write::with_parameters(put_effect(self.schema, key, item), json!({ "AttributeUpdates": updates }))
    }

    /// An update with a random expression. `is_standalone` is true for an UpdateItem, and false for an action of a
    /// transaction.
    pub(super) fn update(&mut self, key: Key, is_standalone: bool) -> Write {
        let before = self.current_item(&key).cloned().unwrap_or_default();
        let mut item = before.clone();
        let mut expression = Expression {
            applies_at_most_once: is_standalone && self.rng.chance_per_mille(600),
            ..Expression::default()
        };
        for name in self.random_attribute_names() {
            let (path, new_value) = (expression.name_placeholder(name), self.random_attribute_value(name));
            let is_index_key = name == GROUP_INDEX_KEY || name == RANK_INDEX_KEY;
            let source = self.rng.pick(VALUE, &ATTRIBUTE_NAMES);
            let value = match before.get(source) {
                Some(copied) if expression.applies_at_most_once && !is_index_key && self.rng.chance_per_mille(200) => {
                    let source = expression.name_placeholder(source);
                    expression.add_action("SET", format!("{path} = {source}"), None);
                    Some(copied.clone())
                }
                _ => self.add_random_action(&mut expression, &path, before.get(name), new_value),
            };
            set_or_remove(&mut item, name, value);
        }
        let applies_at_most_once = expression.applies_at_most_once;
        if applies_at_most_once {
            // Write a unique number to the attribute `stamp`. The condition below fails if it is already there.
            self.last_stamp += 1;
            expression.add_action("SET", "stamp = :stamp".to_owned(), None);
            expression.values.insert(":stamp".to_owned(), json!(number(self.last_stamp)));
            item.insert("stamp".to_owned(), number(self.last_stamp));
        }
        let mut parameters = expression.into_request_parameters();
        if applies_at_most_once {
            parameters
                .insert("ConditionExpression".to_owned(), json!("attribute_not_exists(stamp) OR stamp <> :stamp"));
        }
        if is_standalone {
            parameters.insert(
                "ReturnValues".to_owned(),
                json!(self.rng.pick("NONE", &["NONE", "ALL_OLD", "ALL_NEW", "UPDATED_OLD", "UPDATED_NEW"])),
            );
        }
        let expected = if applies_at_most_once { Expected::AcceptedOnce } else { Expected::Accepted };
        Write::with_parameters(put_effect(self.schema, key, item), parameters.into()).expecting(expected)
    }

    /// Adds one action at or below `path`, and returns the value that it leaves there (`None` if it is removed).
    /// `new_value` is written unless the action derives its result from `current_value`.
    fn add_random_action(
        &mut self,
        expression: &mut Expression,
        path: &str,
        current_value: Option<&AttributeValue>,
        new_value: AttributeValue,
    ) -> Option<AttributeValue> {
        let is_top_level = !path.contains(['.', '[']);
        // Removing an element shifts the list, so a retry of the request would remove another one.
        let is_removable = current_value.is_some() && (expression.applies_at_most_once || !path.ends_with(']'));
        // A random number in 0..8 selects among the actions that suit the current value. The fallback is a plain SET.
        match (self.rng.below(8), current_value.cloned()) {
            (0, _) if is_removable => {
                expression.add_action("REMOVE", path.to_owned(), None);
                return None;
            }
            (1, current_value) => {
                expression.add_action("SET", format!("{path} = if_not_exists({path}, ?)"), Some(&new_value));
                return current_value.or(Some(new_value));
            }
            (3.., Some(M(map))) => {
                let mut map = Arc::unwrap_or_clone(map);
                let existing: Vec<&str> = map.keys().map(String::as_str).collect();
                let new_name = self.random_map_key();
                let name = self.rng.pick(new_name, &existing).to_owned();
                let (path, new_value) =
                    (format!("{path}.{}", expression.name_placeholder(&name)), self.random_value(0));
                let value = self.add_random_action(expression, &path, map.get(&name), new_value);
                set_or_remove(&mut map, &name, value);
                return Some(AttributeValue::map(map));
            }
            (3..6, Some(L(list))) if !list.is_empty() => {
                let mut list = Arc::unwrap_or_clone(list);
                let (index, new_value) = (self.rng.below(list.len() as u64) as usize, self.random_value(0));
                let value = self.add_random_action(expression, &format!("{path}[{index}]"), list.get(index), new_value);
                list.splice(index..=index, value);
                return Some(AttributeValue::list(list));
            }
            (roll @ 3.., Some(L(list))) if expression.applies_at_most_once => {
                let list = Arc::unwrap_or_clone(list);
                let new_elements = vec![self.random_value(0), self.random_value(0)];
                let operands = if roll == 7 { format!("?, {path}") } else { format!("{path}, ?") };
                expression.add_action(
                    "SET",
                    format!("{path} = list_append({operands})"),
                    Some(&AttributeValue::list(new_elements.clone())),
                );
                return Some(AttributeValue::list(
                    if roll == 7 { [new_elements, list] } else { [list, new_elements] }.concat(),
                ));
            }
            (roll @ 3.., Some(N(current_value))) if expression.applies_at_most_once => {
                let addend = values::edge_case_number(&mut self.rng);
                if let Ok(sum) = current_value.checked_add(&addend) {
                    match roll {
                        3 => expression.add_action("SET", format!("{path} = {path} - ?"), Some(&N(addend.negate()))),
                        5.. if is_top_level => expression.add_action("ADD", format!("{path} ?"), Some(&N(addend))),
                        _ => expression.add_action("SET", format!("{path} = ? + {path}"), Some(&N(addend))),
                    }
                    return Some(N(sum));
                }
            }
            (roll @ 3.., Some(Ss(set))) if is_top_level => {
                return add_or_delete_set_elements(
                    expression,
                    path,
                    set,
                    values::edge_case_text(&mut self.rng),
                    roll < 6,
                    Ss,
                );
            }
            (roll @ 3.., Some(Ns(set))) if is_top_level => {
                return add_or_delete_set_elements(
                    expression,
                    path,
                    set,
                    values::edge_case_number(&mut self.rng),
                    roll < 6,
                    Ns,
                );
            }
            (roll @ 3.., Some(Bs(set))) if is_top_level => {
                return add_or_delete_set_elements(
                    expression,
                    path,
                    set,
                    values::edge_case_bytes(&mut self.rng),
                    roll < 6,
                    Bs,
                );
            }
            (3.., None)
                if is_top_level
                    && expression.applies_at_most_once
                    && matches!(new_value, N(_) | Ss(_) | Ns(_) | Bs(_)) =>
            {
                expression.add_action("ADD", format!("{path} ?"), Some(&new_value));
                return Some(new_value);
            }
            _ => {}
        }
        expression.add_action("SET", format!("{path} = ?"), Some(&new_value));
        Some(new_value)
    }
}

/// Adds an ADD or DELETE action whose operand holds the set's first element and `element`. Returns the resulting set,
/// or `None` if it is empty, which removes the attribute. `is_delete` selects DELETE.
fn add_or_delete_set_elements<T: Ord + Clone>(
    expression: &mut Expression,
    path: &str,
    set: Set<T>,
    element: T,
    is_delete: bool,
    to_attribute_value: fn(Set<T>) -> AttributeValue,
) -> Option<AttributeValue> {
    let operand: BTreeSet<T> = set.first().cloned().into_iter().chain([element]).collect();
    let (clause, result) = if is_delete { ("DELETE", &*set - &operand) } else { ("ADD", &*set | &operand) };
    expression.add_action(clause, format!("{path} ?"), Some(&to_attribute_value(operand.into())));
    (!result.is_empty()).then(|| to_attribute_value(result.into()))
}
