//! Shows one item, and the part of a request or a response that is about it.
//!
//! Generated workloads write items with many attributes. To stay readable, a failure report shows only the key, the
//! attributes that differ, and the shortest of the others, as in `{pk: "a", n: 7, …}`.

use lookback_reporting::failure_report::plain;
use serde_json::{Map, Value, json};

/// How many characters the attributes get that are neither the key nor a difference.
const OTHERS_CHARS_MAX: usize = 40;
const DIFFERENCES_MAX: usize = 2;

pub type Item = Map<String, Value>;

/// The item that a failure report is about.
#[derive(Clone)]
pub struct Subject {
    pub table: String,
    key: Item,
    /// The attributes that tell the expected item from the one that was read.
    differences: Vec<String>,
}

pub fn parse(json: &str) -> Item {
    serde_json::from_str(json).unwrap_or_default()
}

/// Such as `n: 7`.
fn attribute(name: &str, value: &Value) -> String {
    let object = plain::value(&json!({ name: value }));
    let inner = object.strip_prefix('{').and_then(|it| it.strip_suffix('}'));
    inner.unwrap_or(&object).to_owned()
}

impl Subject {
    /// `None` if the key is no JSON, as when the history never shows it.
    pub fn new(table: &str, key: &str) -> Option<Self> {
        Some(Self { table: table.to_owned(), key: serde_json::from_str(key).ok()?, differences: Vec::new() })
    }

    /// From the `item` of a fact, which is the table's name, a space and the key.
    pub fn of_fact(item: &str) -> Option<Self> {
        let (table, key) = item.split_once(' ')?;
        Self::new(table, key)
    }

    /// From now on, always shows the shortest attributes in which these two items differ.
    pub fn contrast(&mut self, first: &Item, second: &Item) {
        let mut differing =
            Vec::from_iter(first.iter().filter(|(name, value)| second.get(*name).is_some_and(|other| other != *value)));
        if differing.is_empty() {
            let all = first.iter().chain(second);
            differing.extend(all.filter(|(name, _)| first.get(*name) != second.get(*name)));
        }
        differing.sort_by_key(|(name, value)| attribute(name, value).len());
        let names = differing.into_iter().map(|(name, _)| name.clone());
        self.differences = names.take(DIFFERENCES_MAX).collect();
    }

    pub fn key(&self) -> String {
        self.brief(&self.key)
    }

    /// A version of the item, with `…` in place of what is left out.
    pub fn brief(&self, item: &Item) -> String {
        let names = self.key.keys().chain(&self.differences);
        let mut parts = Vec::from_iter(names.filter_map(|name| Some(attribute(name, item.get(name)?))));
        let others = item.iter().filter(|(name, _)| !self.key.contains_key(*name) && !self.differences.contains(name));
        let mut others = Vec::from_iter(others.map(|(name, value)| attribute(name, value)));
        others.sort_by_key(String::len);
        let mut chars = 0;
        for other in others {
            chars += other.len();
            if chars > OTHERS_CHARS_MAX {
                parts.push("…".to_owned());
                break;
            }
            parts.push(other);
        }
        format!("{{{}}}", parts.join(", "))
    }

    fn has_key(&self, item: &Item) -> bool {
        self.key.iter().all(|(name, value)| item.get(name) == Some(value))
    }

    /// The first item or key in a body that has this item's key. A batch has a member for each table.
    pub fn find<'a>(&self, body: &'a Value) -> Option<&'a Item> {
        match body {
            Value::Object(object) if self.has_key(object) => Some(object),
            Value::Object(object) => match object.get(&self.table) {
                Some(of_table) => self.find(of_table),
                None => object
                    .iter()
                    .filter(|(name, _)| *name != "LastEvaluatedKey")
                    .find_map(|(_, member)| self.find(member)),
            },
            Value::Array(elements) => elements.iter().find_map(|it| self.find(it)),
            _ => None,
        }
    }

    /// What a request does to this item. `None` if it does not name the item, as a Scan does not.
    pub fn action(&self, request: &Value) -> Option<String> {
        if let Some(action) = self.single_action(request) {
            return Some(action);
        }
        let of_table = request.get("RequestItems").and_then(|it| it.get(&self.table));
        let members = of_table.or(request.get("TransactItems"))?.as_array()?;
        members.iter().find_map(|member| {
            let (kind, action) = member.as_object()?.iter().next()?;
            Some(format!("{kind} {}", self.single_action(action)?))
        })
    }

    /// The item or key of a request on one item, with its update and its condition.
    fn single_action(&self, request: &Value) -> Option<String> {
        let item = request.get("Item").or(request.get("Key"))?.as_object()?;
        let table = request.get("TableName").and_then(Value::as_str);
        if !self.has_key(item) || table.is_some_and(|it| it != self.table) {
            return None;
        }
        let mut text = self.brief(item);
        for (member, prefix) in [("UpdateExpression", " "), ("ConditionExpression", " if ")] {
            if let Some(expression) = request.get(member).and_then(Value::as_str) {
                text += prefix;
                text += &with_values(expression, request);
            }
        }
        if let Some(updates) = request.get("AttributeUpdates") {
            text += &format!(" AttributeUpdates={}", plain::value(updates));
        }
        Some(text)
    }
}

/// An expression with the names and values of `request` in place of its placeholders.
fn with_values(expression: &str, request: &Value) -> String {
    let is_in_word = |it: char| it.is_ascii_alphanumeric() || "_#:".contains(it);
    let mut text = String::new();
    for piece in expression.split_inclusive(|it| !is_in_word(it)) {
        let word = piece.trim_end_matches(|it| !is_in_word(it));
        let lookup = |member: &str| request.get(member)?.get(word);
        let name = lookup("ExpressionAttributeNames").and_then(Value::as_str);
        let value = lookup("ExpressionAttributeValues").map(plain::value);
        text += &piece.replacen(word, name.or(value.as_deref()).unwrap_or(word), 1);
    }
    text
}
