//! Write requests of every operation, each with its result.

use std::sync::Arc;

use lookback_protocol::value::AttributeValue::{self, Bool, L, M, Ss};
use lookback_protocol::value::{ITEM_SIZE_BYTES_MAX, Item};
use lookback_protocol::wire::AnswerItem;
use serde_json::{Value, json};

use super::items::{attributes, number, text};
use super::schema::{GROUP, RANK, VALUE};
use super::{Key, Schema};

/// A key and its item after a write; `None` deletes it.
pub type Effect = (Key, Option<Arc<Item>>);

/// How a correct service answers a write. Every write is safe to send twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Expected {
    /// With success.
    Accepted,
    /// With success the first time. Its condition fails only if it has already been applied.
    AcceptedOnce,
    /// With a failed condition, and without any effect.
    ConditionFails,
    /// With a ValidationException, and without any effect.
    Invalid,
}

impl Expected {
    /// Whether the write takes effect.
    pub fn is_accepted(self) -> bool {
        matches!(self, Self::Accepted | Self::AcceptedOnce)
    }
}

/// One request that writes.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Write {
    /// The name of the operation.
    pub operation: &'static str,
    /// The correct answer.
    pub expected: Expected,
    /// What it does if it is accepted.
    pub effects: Vec<Effect>,
    /// For each effect, the request's further members: expressions and conditions.
    members: Vec<Value>,
}

impl Write {
    /// A PutItem or a DeleteItem.
    pub fn single(effect: Effect) -> Self {
        Self::with(effect, json!({}))
    }

    pub(super) fn batch(effects: Vec<Effect>) -> Self {
        Self {
            operation: "BatchWriteItem",
            expected: Expected::Accepted,
            effects,
            members: Vec::new(),
        }
    }

    pub(super) fn with(effect: Effect, members: Value) -> Self {
        Self {
            operation: operation_of(&effect, &members),
            expected: Expected::Accepted,
            effects: vec![effect],
            members: vec![members],
        }
    }

    pub(super) fn transaction(parts: impl IntoIterator<Item = Self>) -> Self {
        let parts = parts
            .into_iter()
            .flat_map(|part| part.effects.into_iter().zip(part.members));
        let (effects, members) = parts.unzip();
        Self {
            operation: "TransactWriteItems",
            expected: Expected::Accepted,
            effects,
            members,
        }
    }

    /// Whether a condition expression can be added: it has none, and no legacy parameter.
    pub(super) fn can_be_guarded(&self) -> bool {
        self.members.iter().all(|members| {
            members
                .get("ConditionExpression")
                .or(members.get("AttributeUpdates"))
                .is_none()
        })
    }

    pub(super) fn expecting(self, expected: Expected) -> Self {
        Self { expected, ..self }
    }

    /// The body of the request.
    pub fn body(&self, schema: &Schema, table: &str) -> Value {
        let mut parts = self.effects.iter().enumerate().map(|(position, effect)| {
            let members = self.members.get(position).unwrap_or(&Value::Null);
            let operation = operation_of(effect, members);
            let mut part = members.as_object().cloned().unwrap_or_default();
            let (name, item) = match (operation, effect) {
                ("PutItem", (_, Some(item))) => ("Item", AnswerItem(Arc::clone(item))),
                (_, (key, _)) => ("Key", schema.key_item(key).into()),
            };
            part.insert(name.to_owned(), json!(item));
            if self.operation != "BatchWriteItem" {
                part.insert("TableName".to_owned(), json!(table));
            }
            (operation.trim_end_matches("Item"), Value::Object(part))
        });
        // `json!` would copy the items at each level.
        let wrap = |name: &str, value: Value| Value::from_iter([(name, value)]);
        match self.operation {
            "BatchWriteItem" => {
                let requests = parts.map(|(verb, part)| wrap(&format!("{verb}Request"), part));
                wrap("RequestItems", wrap(table, requests.collect()))
            }
            "TransactWriteItems" => wrap(
                "TransactItems",
                parts.map(|(verb, part)| wrap(verb, part)).collect(),
            ),
            _ => parts.next().map(|(_, part)| part).unwrap_or_default(),
        }
    }
}

fn operation_of((_, item): &Effect, members: &Value) -> &'static str {
    let has = |name| members.get(name).is_some();
    match item {
        _ if has("UpdateExpression") || has("AttributeUpdates") => "UpdateItem",
        Some(_) => "PutItem",
        None => "DeleteItem",
    }
}

/// The number of ordinary items that one round's operations may work on.
pub(super) const SUBJECTS: usize = 36;

/// An ordinary item, with something for each update action to work on.
pub(super) fn subject(schema: &Schema, key: &Key) -> Item {
    let body = attributes([
        (GROUP, schema.plain(GROUP, 1).value()),
        (RANK, schema.plain(RANK, 1).value()),
        (VALUE, text("old")),
        ("n", number(1)),
        ("tags", tags(&["a", "b"])),
        ("l", L(vec![number(1), number(2)])),
        ("m", M(attributes([("x", number(1))]))),
    ]);
    schema.keyed(key, body)
}

fn tags(list: &[&str]) -> AttributeValue {
    Ss(list.iter().map(|tag| (*tag).to_owned()).collect())
}

/// Builds writes that each have a key of their own, so that no later write hides a lost one.
pub(super) struct Operations<'a> {
    schema: &'a Schema,
    next_subject: usize,
    next_unused: usize,
}

impl<'a> Operations<'a> {
    /// The subjects have the plain keys from `first` on; as many keys after them are unused.
    pub fn new(schema: &'a Schema, first: usize) -> Self {
        Self {
            schema,
            next_subject: first,
            next_unused: first + SUBJECTS,
        }
    }

    /// Every operation and update action. `hard` is the edge-case value that they write.
    pub fn accepted(&mut self, hard: &AttributeValue) -> Vec<Write> {
        let once =
            |write: Write, condition| guarded(write, condition).expecting(Expected::AcceptedOnce);
        let moved = self.schema.plain(RANK, 2).value();
        let one = || L(vec![number(1)]);
        let legacy =
            json!({ "AttributeUpdates": { "n": { "Action": "PUT", "Value": number(7) } } });
        let passing = self.insert(hard);
        let passed = passing
            .effects
            .iter()
            .map(|(key, _)| Write::single((key.clone(), None)));
        let passed: Vec<Write> = passed.collect();
        let revived = self.subject_key();
        let mut writes = vec![
            self.insert(hard),
            self.replace(hard),
            self.delete(),
            self.set(VALUE, hard),
            self.set("added", hard),
            self.set(RANK, &moved),
            self.upsert(hard),
            self.update("REMOVE #a", VALUE, None, None),
            self.update("REMOVE #a", RANK, None, None),
            self.update(
                "SET #a.x = :v",
                "m",
                Some(hard.clone()),
                Some(M(attributes([("x", hard.clone())]))),
            ),
            self.update("REMOVE #a.x", "m", None, Some(M(Item::new()))),
            self.update("REMOVE #a[1]", "l", None, Some(one())),
            self.update(
                "SET #a = if_not_exists(#a, :v)",
                "added",
                Some(number(5)),
                Some(number(5)),
            ),
            self.update(
                "ADD #a :v",
                "tags",
                Some(tags(&["c"])),
                Some(tags(&["a", "b", "c"])),
            ),
            self.update(
                "DELETE #a :v",
                "tags",
                Some(tags(&["a"])),
                Some(tags(&["b"])),
            ),
            self.update("DELETE #a :v", "tags", Some(tags(&["a", "b"])), None),
            once(
                self.update("ADD #a :v", "n", Some(number(1)), Some(number(2))),
                "#a = :v",
            ),
            once(
                self.update("SET #a = #a - :v", "n", Some(number(1)), Some(number(0))),
                "#a = :v",
            ),
            once(
                self.update(
                    "SET #a = list_append(#a, :v)",
                    "l",
                    Some(one()),
                    Some(L(vec![number(1), number(2), number(1)])),
                ),
                "attribute_not_exists(#a[2])",
            ),
            once(self.replace(hard), "attribute_exists(n)"),
            once(self.delete(), "attribute_exists(n)"),
            Write::with(self.changed("n", Some(number(7))), legacy),
            Write::transaction([
                self.insert(hard),
                self.replace(hard),
                self.set(VALUE, hard),
                self.upsert(hard),
                self.delete(),
            ]),
            Write::single((self.unused_key(), None)),
            Write::single((revived.clone(), None)),
            Write::single(self.only_value(revived, hard)),
            passing,
        ];
        writes.extend(passed);
        writes
    }

    /// Writes whose condition fails.
    pub fn conditional_failures(&mut self) -> Vec<Write> {
        let value = &text("rejected");
        let failing = |write| guarded(write, "attribute_exists(absent_attribute)");
        let writes = [
            failing(self.insert(value)),
            failing(self.replace(value)),
            failing(self.set(VALUE, value)),
            failing(self.delete()),
            Write::transaction([
                self.insert(value),
                self.set(VALUE, value),
                self.delete(),
                failing(self.insert(value)),
            ]),
        ];
        writes
            .map(|write| write.expecting(Expected::ConditionFails))
            .into()
    }

    /// Writes that break a limit or the type of an index key.
    pub fn invalid(&mut self) -> Vec<Write> {
        let oversized = text(&"x".repeat(ITEM_SIZE_BYTES_MAX));
        let twice = self.insert(&text("rejected")).effects;
        let writes = [
            self.replace(&oversized),
            self.set(VALUE, &oversized),
            Write::single(self.changed(RANK, Some(Bool(true)))),
            self.set(RANK, &Bool(true)),
            Write::batch([twice.clone(), twice].concat()),
        ];
        writes
            .map(|write| write.expecting(Expected::Invalid))
            .into()
    }

    fn insert(&mut self, value: &AttributeValue) -> Write {
        let key = self.unused_key();
        Write::single(self.only_value(key, value))
    }

    fn replace(&mut self, value: &AttributeValue) -> Write {
        let key = self.subject_key();
        Write::single(self.only_value(key, value))
    }

    fn delete(&mut self) -> Write {
        Write::single((self.subject_key(), None))
    }

    fn upsert(&mut self, value: &AttributeValue) -> Write {
        let key = self.unused_key();
        Write::with(
            self.only_value(key, value),
            expression("SET #a = :v", VALUE, Some(value)),
        )
    }

    fn set(&mut self, name: &str, value: &AttributeValue) -> Write {
        self.update(
            "SET #a = :v",
            name,
            Some(value.clone()),
            Some(value.clone()),
        )
    }

    /// An update of the attribute `name` (`#a`) with an `operand` (`:v`), which leaves `result` there.
    fn update(
        &mut self,
        text: &str,
        name: &str,
        operand: Option<AttributeValue>,
        result: Option<AttributeValue>,
    ) -> Write {
        Write::with(
            self.changed(name, result),
            expression(text, name, operand.as_ref()),
        )
    }

    fn changed(&mut self, name: &str, value: Option<AttributeValue>) -> Effect {
        let key = self.subject_key();
        let mut item = subject(self.schema, &key);
        match value {
            Some(value) => item.insert(name.to_owned(), value),
            None => item.remove(name),
        };
        (key, Some(Arc::new(item)))
    }

    fn only_value(&self, key: Key, value: &AttributeValue) -> Effect {
        put(self.schema, key, attributes([(VALUE, value.clone())]))
    }

    fn subject_key(&mut self) -> Key {
        self.next_subject += 1;
        self.schema.plain_key(self.next_subject - 1)
    }

    fn unused_key(&mut self) -> Key {
        self.next_unused += 1;
        self.schema.plain_key(self.next_unused - 1)
    }
}

/// The effect of putting `body` under `key`.
pub(super) fn put(schema: &Schema, key: Key, body: Item) -> Effect {
    let item = schema.keyed(&key, body);
    (key, Some(Arc::new(item)))
}

pub(super) fn expression(text: &str, name: &str, operand: Option<&AttributeValue>) -> Value {
    let always = [
        ("UpdateExpression", json!(text)),
        ("ExpressionAttributeNames", json!({ "#a": name })),
    ];
    let values = operand.map(|operand| ("ExpressionAttributeValues", json!({ ":v": operand })));
    always.into_iter().chain(values).collect()
}

pub(super) fn guarded(mut write: Write, condition: &str) -> Write {
    for members in write.members.iter_mut().filter_map(Value::as_object_mut) {
        members.insert("ConditionExpression".to_owned(), json!(condition));
    }
    write
}
