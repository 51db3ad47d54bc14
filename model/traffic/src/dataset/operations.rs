//! Write requests for every write operation, each with its expected result.

use std::sync::Arc;

use lookback_protocol::value::AttributeValue::{self, Bool, Ss};
use lookback_protocol::value::{ITEM_SIZE_BYTES_MAX, Item};
use lookback_protocol::wire::AnswerItem;
use serde_json::{Value, json};

use super::items::{attributes, number, text};
use super::schema::{GROUP_INDEX_KEY, RANK_INDEX_KEY, VALUE};
use super::{Key, Schema};

/// The outcome of a write for one key: the key, and its new item or `None` if the item is deleted.
pub type Effect = (Key, Option<Arc<Item>>);

/// How a correct service responds to a write. Every write is safe to send twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Expected {
    /// It succeeds.
    Accepted,
    /// It succeeds the first time. Its condition fails only if it has already been applied.
    AcceptedOnce,
    /// Its condition fails, and it has no effect.
    ConditionFails,
    /// It gets a ValidationException, and has no effect.
    Invalid,
}

impl Expected {
    /// Whether the write takes effect.
    pub fn is_accepted(self) -> bool {
        matches!(self, Self::Accepted | Self::AcceptedOnce)
    }
}

/// One write request, with its expected response and effects.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Write {
    /// The name of the operation.
    pub operation: &'static str,
    /// The correct response.
    pub expected: Expected,
    /// The changes to items if the write is accepted.
    pub effects: Vec<Effect>,
    /// For each effect, a JSON object with extra request parameters, such as expressions and conditions.
    parameters: Vec<Value>,
    /// The number from which the client token of a transaction is derived.
    token: Option<u32>,
    /// What a repeated transaction asks for. It has no `effects`.
    repeated: Vec<Effect>,
    /// Whether keys that are numbers get a trailing zero. They must be integers.
    pub(super) respells_keys: bool,
}

impl Write {
    /// A PutItem or a DeleteItem.
    pub fn single(effect: Effect) -> Self {
        Self::with_parameters(effect, json!({}))
    }

    pub(super) fn batch(effects: Vec<Effect>) -> Self {
        Self {
            operation: "BatchWriteItem",
            expected: Expected::Accepted,
            effects,
            parameters: Vec::new(),
            token: None,
            repeated: Vec::new(),
            respells_keys: false,
        }
    }

    /// A write of one item, with extra request `parameters` such as an update expression.
    pub(super) fn with_parameters(effect: Effect, parameters: Value) -> Self {
        Self {
            operation: operation_of(&effect, &parameters),
            parameters: vec![parameters],
            ..Self::batch(vec![effect])
        }
    }

    /// Combines single-item writes into one TransactWriteItems request.
    pub(super) fn transaction(writes: impl IntoIterator<Item = Self>) -> Self {
        let actions = writes.into_iter().flat_map(|write| write.effects.into_iter().zip(write.parameters));
        let (effects, parameters) = actions.unzip();
        Self { operation: "TransactWriteItems", parameters, ..Self::batch(effects) }
    }

    /// A transaction with a client token, and its repetition.
    pub(super) fn sent_twice(mut self, token: u32) -> [Self; 2] {
        self.token = Some(token);
        let mut again = self.clone();
        again.repeated = std::mem::take(&mut again.effects);
        [self, again]
    }

    /// Whether a condition expression can be added: it has none, and no legacy parameter.
    pub(super) fn can_take_condition(&self) -> bool {
        self.parameters
            .iter()
            .all(|parameters| parameters.get("ConditionExpression").or(parameters.get("AttributeUpdates")).is_none())
    }

    pub(super) fn expecting(self, expected: Expected) -> Self {
        Self { expected, ..self }
    }

    /// The body of the request.
    pub fn body(&self, schema: &Schema, table: &str) -> Value {
        let requested = self.effects.iter().chain(&self.repeated);
        let mut actions = requested.enumerate().map(|(position, effect)| {
            let parameters = self.parameters.get(position).unwrap_or(&Value::Null);
            let operation = operation_of(effect, parameters);
            let mut action = parameters.as_object().cloned().unwrap_or_default();
            let (name, item) = match (operation, effect) {
                ("PutItem", (_, Some(item))) => ("Item", AnswerItem(Arc::clone(item))),
                (_, (key, _)) => ("Key", schema.key_item(key).into()),
            };
            let mut item = json!(item);
            let keys = [schema.hash].into_iter().chain(schema.range);
            for key in keys.filter(|_| self.respells_keys) {
                if let Some(Value::String(digits)) = item.get_mut(key).and_then(|it| it.get_mut("N")) {
                    digits.push_str(".0");
                }
            }
            action.insert(name.to_owned(), item);
            if self.operation != "BatchWriteItem" {
                action.insert("TableName".to_owned(), json!(table));
            }
            (operation.trim_end_matches("Item"), Value::Object(action))
        });
        // `json!` would copy the items at each level.
        let wrap = |name: &str, value: Value| Value::from_iter([(name, value)]);
        match self.operation {
            "BatchWriteItem" => {
                let requests = actions.map(|(verb, action)| wrap(&format!("{verb}Request"), action));
                wrap("RequestItems", wrap(table, requests.collect()))
            }
            "TransactWriteItems" => {
                let items = actions.map(|(verb, action)| wrap(verb, action)).collect();
                // A token belongs to the whole account and has at most 36 characters, so it holds a hash of the table's
                // name.
                let token = self.token.map(|number| {
                    let hash = table.bytes().fold(0_u64, |hash, byte| hash.wrapping_mul(131).wrapping_add(byte.into()));
                    ("ClientRequestToken", json!(format!("{hash:016x}-{number}")))
                });
                [("TransactItems", items)].into_iter().chain(token).collect()
            }
            _ => actions.next().map(|(_, action)| action).unwrap_or_default(),
        }
    }
}

fn operation_of((_, item): &Effect, parameters: &Value) -> &'static str {
    let has = |name| parameters.get(name).is_some();
    match item {
        _ if has("UpdateExpression") || has("AttributeUpdates") => "UpdateItem",
        Some(_) => "PutItem",
        None => "DeleteItem",
    }
}

/// The number of existing items that are set aside for one round's operations to change.
pub(super) const STARTING_ITEM_COUNT: usize = 36;

/// The state of an item before one of the [`Operations`] changes it. It has a suitable attribute for each update
/// action.
pub(super) fn starting_item(schema: &Schema, key: &Key) -> Item {
    let body = attributes([
        (GROUP_INDEX_KEY, schema.ordinary_value(GROUP_INDEX_KEY, 1).value()),
        (RANK_INDEX_KEY, schema.ordinary_value(RANK_INDEX_KEY, 1).value()),
        (VALUE, text("old")),
        ("n", number(1)),
        ("tags", tags(&["a", "b"])),
        ("l", AttributeValue::list(vec![number(1), number(2)])),
        ("m", AttributeValue::map(attributes([("x", number(1))]))),
    ]);
    schema.with_key(key, body)
}

fn tags(list: &[&str]) -> AttributeValue {
    Ss(list.iter().map(|tag| (*tag).to_owned()).collect())
}

/// Builds writes that each have a key of their own, so that no later write hides a lost one.
pub(super) struct Operations<'a> {
    schema: &'a Schema,
    /// The key number of the next existing item to change.
    next_existing: usize,
    /// The next key number that has no item.
    next_unused: usize,
}

impl<'a> Operations<'a> {
    /// The [`STARTING_ITEM_COUNT`] key numbers from `first` on belong to existing items. Equally many key numbers after
    /// them have no item yet.
    pub fn new(schema: &'a Schema, first: usize) -> Self {
        Self { schema, next_existing: first, next_unused: first + STARTING_ITEM_COUNT }
    }

    /// Valid writes that cover every operation and update action. They write `edge_case_value`.
    pub fn accepted(&mut self, edge_case_value: &AttributeValue) -> Vec<Write> {
        let accepted_once =
            |write: Write, condition| with_condition(write, condition).expecting(Expected::AcceptedOnce);
        let new_rank = self.schema.ordinary_value(RANK_INDEX_KEY, 2).value();
        let list_of_one = || AttributeValue::list(vec![number(1)]);
        let legacy_update = json!({ "AttributeUpdates": { "n": { "Action": "PUT", "Value": number(7) } } });
        // An item that is put and deleted within the same round.
        let transient_put = self.insert(edge_case_value);
        let transient_deletes = transient_put.effects.iter().map(|(key, _)| Write::single((key.clone(), None)));
        let transient_deletes: Vec<Write> = transient_deletes.collect();
        let recreated_key = self.existing_key();
        let mut writes = vec![
            self.insert(edge_case_value),
            self.replace(edge_case_value),
            self.delete(),
            self.set(VALUE, edge_case_value),
            self.set("added", edge_case_value),
            self.set(RANK_INDEX_KEY, &new_rank),
            self.upsert(edge_case_value),
            self.update("REMOVE #a", VALUE, None, None),
            self.update("REMOVE #a", RANK_INDEX_KEY, None, None),
            self.update(
                "SET #a.x = :v",
                "m",
                Some(edge_case_value.clone()),
                Some(AttributeValue::map(attributes([("x", edge_case_value.clone())]))),
            ),
            self.update("REMOVE #a.x", "m", None, Some(AttributeValue::map(Item::new()))),
            self.update("REMOVE #a[1]", "l", None, Some(list_of_one())),
            self.update("SET #a = if_not_exists(#a, :v)", "added", Some(number(5)), Some(number(5))),
            self.update("ADD #a :v", "tags", Some(tags(&["c"])), Some(tags(&["a", "b", "c"]))),
            self.update("DELETE #a :v", "tags", Some(tags(&["a"])), Some(tags(&["b"]))),
            self.update("DELETE #a :v", "tags", Some(tags(&["a", "b"])), None),
            accepted_once(self.update("ADD #a :v", "n", Some(number(1)), Some(number(2))), "#a = :v"),
            accepted_once(self.update("SET #a = #a - :v", "n", Some(number(1)), Some(number(0))), "#a = :v"),
            accepted_once(
                self.update(
                    "SET #a = list_append(#a, :v)",
                    "l",
                    Some(list_of_one()),
                    Some(AttributeValue::list(vec![number(1), number(2), number(1)])),
                ),
                "attribute_not_exists(#a[2])",
            ),
            accepted_once(self.replace(edge_case_value), "attribute_exists(n)"),
            accepted_once(self.delete(), "attribute_exists(n)"),
            Write::with_parameters(self.effect_of_setting("n", Some(number(7))), legacy_update),
            Write::transaction([
                self.insert(edge_case_value),
                self.replace(edge_case_value),
                self.set(VALUE, edge_case_value),
                self.upsert(edge_case_value),
                self.delete(),
            ]),
            Write::single((self.unused_key(), None)),
            Write::single((recreated_key.clone(), None)),
            Write::single(self.put_value(recreated_key, edge_case_value)),
            transient_put,
        ];
        writes.extend(transient_deletes);
        writes
    }

    /// Writes whose condition fails.
    pub fn conditional_failures(&mut self) -> Vec<Write> {
        let value = &text("rejected");
        let failing = |write| with_condition(write, "attribute_exists(absent_attribute)");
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
        writes.map(|write| write.expecting(Expected::ConditionFails)).into()
    }

    /// Writes that break a limit or the type of an index key.
    pub fn invalid(&mut self) -> Vec<Write> {
        let oversized = text(&"x".repeat(ITEM_SIZE_BYTES_MAX));
        let repeated_put = self.insert(&text("rejected")).effects;
        let writes = [
            self.replace(&oversized),
            self.set(VALUE, &oversized),
            Write::single(self.effect_of_setting(RANK_INDEX_KEY, Some(Bool(true)))),
            self.set(RANK_INDEX_KEY, &Bool(true)),
            Write::batch([repeated_put.clone(), repeated_put].concat()),
        ];
        writes.map(|write| write.expecting(Expected::Invalid)).into()
    }

    fn insert(&mut self, value: &AttributeValue) -> Write {
        let key = self.unused_key();
        Write::single(self.put_value(key, value))
    }

    fn replace(&mut self, value: &AttributeValue) -> Write {
        let key = self.existing_key();
        Write::single(self.put_value(key, value))
    }

    fn delete(&mut self) -> Write {
        Write::single((self.existing_key(), None))
    }

    fn upsert(&mut self, value: &AttributeValue) -> Write {
        let key = self.unused_key();
        Write::with_parameters(self.put_value(key, value), expression("SET #a = :v", VALUE, Some(value)))
    }

    fn set(&mut self, name: &str, value: &AttributeValue) -> Write {
        self.update("SET #a = :v", name, Some(value.clone()), Some(value.clone()))
    }

    /// An UpdateItem with the expression `text`, in which `#a` is the attribute `name` and `:v` is `operand`. `result`
    /// is the attribute's value afterwards, or `None` if it is removed.
    fn update(
        &mut self,
        text: &str,
        name: &str,
        operand: Option<AttributeValue>,
        result: Option<AttributeValue>,
    ) -> Write {
        Write::with_parameters(self.effect_of_setting(name, result), expression(text, name, operand.as_ref()))
    }

    /// The effect of setting the attribute `name` of the next existing item, or of removing it if `value` is `None`.
    fn effect_of_setting(&mut self, name: &str, value: Option<AttributeValue>) -> Effect {
        let key = self.existing_key();
        let mut item = starting_item(self.schema, &key);
        match value {
            Some(value) => item.insert(name.to_owned(), value),
            None => item.remove(name),
        };
        (key, Some(Arc::new(item)))
    }

    fn put_value(&self, key: Key, value: &AttributeValue) -> Effect {
        put_effect(self.schema, key, attributes([(VALUE, value.clone())]))
    }

    fn existing_key(&mut self) -> Key {
        self.next_existing += 1;
        self.schema.ordinary_key(self.next_existing - 1)
    }

    fn unused_key(&mut self) -> Key {
        self.next_unused += 1;
        self.schema.ordinary_key(self.next_unused - 1)
    }
}

/// The effect of putting `body` under `key`.
pub(super) fn put_effect(schema: &Schema, key: Key, body: Item) -> Effect {
    let item = schema.with_key(&key, body);
    (key, Some(Arc::new(item)))
}

/// The request parameters of an update expression, in which `#a` is `name` and `:v` is `operand`.
pub(super) fn expression(text: &str, name: &str, operand: Option<&AttributeValue>) -> Value {
    let required_parameters = [("UpdateExpression", json!(text)), ("ExpressionAttributeNames", json!({ "#a": name }))];
    let values = operand.map(|operand| ("ExpressionAttributeValues", json!({ ":v": operand })));
    required_parameters.into_iter().chain(values).collect()
}

/// Adds a condition expression to every action of a write.
pub(super) fn with_condition(mut write: Write, condition: &str) -> Write {
    for parameters in write.parameters.iter_mut().filter_map(Value::as_object_mut) {
        parameters.insert("ConditionExpression".to_owned(), json!(condition));
    }
    write
}
