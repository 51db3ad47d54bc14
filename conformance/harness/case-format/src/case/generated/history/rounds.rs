//! The writes of the [ordinary history](super), and the items that the table holds after each round of them.
//!
//! Round 0 fills the table with more than one Scan page. Each later round has every kind of write, and changes the same
//! items again, which exposes a backup that shares memory with its source table. The partition key of an item says what
//! happens to that item, as in `batch-deleted`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use lookback_client::Operation::{self, BatchWriteItem, DeleteItem, PutItem, TransactWriteItems, UpdateItem};
use lookback_findings::json::Json;
use serde_json::{Value, json};

use crate::case::OneOrMany;
use crate::program::{Action, Call, build};

pub const LAST_ROUND: usize = 3;
/// Five such items do not fit into a page of 1 MB, even if the last one may exceed it.
const LARGE_TEXT: &str = "${repeat:0123456789:27000}";
const LARGE: &str = "large";
pub const LARGE_COUNT: usize = 5;
/// More than a batch, a transaction or a BatchGetItem holds.
const MANY_COUNT: usize = 125;
const VERSIONS_COUNT: usize = 20;
const BATCH_WRITES_MAX: usize = 25;
/// A condition that the item `guarded` fails.
const IS_NEW: &str = "attribute_not_exists(pk)";

/// The partition key and the sort key.
pub type HistoryKey = (String, usize);
type HistoryItems = BTreeMap<HistoryKey, Value>;

/// One request, without the name of its table.
pub struct HistoryWrite {
    pub operation: Operation,
    /// For a batch or a transaction, its list of writes.
    input: Value,
    /// The error with which it has to be rejected.
    pub error: Option<&'static str>,
    /// The keys of the items that the request writes, or tries to write.
    pub keys: Vec<HistoryKey>,
}

impl HistoryWrite {
    /// The step that sends it to `table`. A batch or a transaction also writes an item to the `neighbour`, if there is
    /// one.
    pub fn step(&self, table: &str, neighbour: Option<&str>) -> Value {
        let foreign = json!({ "Item": plain("of another table", 0, 0) });
        let call = |input| Call::new(self.operation, input);
        let mut call = match self.operation {
            BatchWriteItem => {
                let mut tables = json!({});
                if let Some(neighbour) = neighbour.filter(|_| self.keys.len() < BATCH_WRITES_MAX) {
                    tables.set(neighbour, json!([{ "PutRequest": foreign }]));
                }
                tables.set(table, self.input.clone());
                call(json!({ "RequestItems": tables })).until_processed()
            }
            TransactWriteItems => {
                let foreign = neighbour.map(|it| in_table(&json!({ "Put": foreign }), it));
                let own = self.input.list("").iter().map(|it| in_table(it, table));
                call(json!({ "TransactItems": Vec::from_iter(foreign.into_iter().chain(own)) }))
            }
            _ => call(with(self.input.clone(), "TableName", table.into())),
        };
        if let Some(error) = self.error {
            call = call.expect(build::error(OneOrMany::One(error.to_owned())));
        }
        Action::Call(call).file()
    }
}

/// An action of a transaction, such as `{"Put": {...}}`, with the name of its table.
fn in_table(action: &Value, table: &str) -> Value {
    let named = |body: &Value| with(body.clone(), "TableName", table.into());
    action.fields("").map(|(kind, body)| (kind, named(body))).collect()
}

struct ApplicationHistory {
    rounds: Vec<Vec<HistoryWrite>>,
    states: Vec<HistoryItems>,
}

static HISTORY: LazyLock<ApplicationHistory> = LazyLock::new(|| {
    let mut table = HistoryTable::default();
    let mut rounds = Vec::new();
    let mut states = Vec::new();
    for round in 0..=LAST_ROUND {
        if round == 0 {
            table.fill();
        } else {
            table.put_and_delete(round);
            table.update(round);
            table.write_batch_and_transaction(round);
            table.write_rejected(round);
        }
        if round == LAST_ROUND {
            table.churn();
        }
        rounds.push(std::mem::take(&mut table.writes));
        states.push(table.items.clone());
    }
    ApplicationHistory { rounds, states }
});

/// The writes of each round.
pub fn all() -> &'static [Vec<HistoryWrite>] {
    &HISTORY.rounds
}

pub fn items_after(round: usize) -> Option<&'static HistoryItems> {
    HISTORY.states.get(round)
}

/// The key of an item, if it has the form of this history's.
pub fn key_of(item: &Value) -> Option<HistoryKey> {
    Some((item.text("/pk/S")?.to_owned(), item.text("/sk/N")?.parse().ok()?))
}

pub fn is_large(key: &HistoryKey) -> bool {
    key.0 == LARGE
}

fn number(value: usize) -> Value {
    json!({ "N": value.to_string() })
}

fn key(pk: &str, sk: usize) -> Value {
    json!({ "pk": { "S": pk }, "sk": number(sk) })
}

fn with(mut item: Value, name: &str, value: Value) -> Value {
    item.set(name, value);
    item
}

/// An item that is in no index. `v` is the round that has written it.
fn plain(pk: &str, sk: usize, round: usize) -> Value {
    with(key(pk, sk), "v", number(round))
}

fn team(round: usize) -> Value {
    json!({ "S": format!("team {round}") })
}

/// An item that is in every index, and has an attribute that only one of them projects.
fn indexed(pk: &str, sk: usize, round: usize) -> Value {
    let badge = if round.is_multiple_of(2) { "AAE=" } else { "/+8=" };
    let mut item = with(plain(pk, sk, round), "team", team(round));
    item.set("score", number(round));
    item.set("badge", json!({ "B": badge }));
    with(item, "remark", json!({ "S": "ordinary" }))
}

fn tags(rounds: std::ops::RangeInclusive<usize>) -> Value {
    json!({ "SS": Vec::from_iter(rounds.map(|it| format!("tag {it}"))) })
}

/// The item to whose set each round adds a tag, and to whose counter it adds two hits.
fn added_to(round: usize, hits: usize) -> Value {
    let item = with(key("added to", 0), "tags", tags(0..=round));
    with(item, "hits", number(hits))
}

/// The item from whose set each round takes a tag.
fn taken_from(round: usize) -> Value {
    let left = tags(round + 1..=LAST_ROUND + 1);
    with(key("taken from", 0), "tags", left)
}

/// The item in whose map each round sets a field, and to whose list it appends.
fn nested(round: usize) -> Value {
    let doc = json!({ "M": { "leaf": number(round) } });
    let steps = json!({ "L": Vec::from_iter((0..=round).map(number)) });
    with(with(key("nested", 0), "doc", doc), "steps", steps)
}

/// Every type of value, each with the partition key of the item that holds it.
pub fn typed_values() -> [(&'static str, Value); 13] {
    let mixed = json!([{ "N": "2" }, { "S": "one" }, { "N": "2" }, { "B": "/w==" }, { "NULL": true }, { "L": [] }]);
    let members =
        json!({ "set": { "NS": ["1"] }, "flag": { "BOOL": false }, "none": { "M": {} }, "list": { "L": mixed } });
    [
        ("strings", json!({ "S": " Zoë said \"hi\" \\ 東京 🎵\nin two lines " })),
        ("empty strings", json!({ "S": "" })),
        ("long numbers", json!({ "N": "12345678901234567890123456789012345678" })),
        ("fractions", json!({ "N": "-1234567890.0123456789012345678" })),
        ("binary values", json!({ "B": "AP/+gAr7/w==" })),
        ("true values", json!({ "BOOL": true })),
        ("false values", json!({ "BOOL": false })),
        ("nulls", json!({ "NULL": true })),
        ("string sets", json!({ "SS": ["a", "b, c", "é"] })),
        ("number sets", json!({ "NS": ["-1.5", "0", "9007199254740993"] })),
        ("binary sets", json!({ "BS": ["AA==", "/+8="] })),
        ("lists", json!({ "L": mixed })),
        ("maps", json!({ "M": { "inner": { "M": members } } })),
    ]
}

/// The writes of the current round, and the items after them.
#[derive(Default)]
struct HistoryTable {
    writes: Vec<HistoryWrite>,
    items: HistoryItems,
}

impl HistoryTable {
    /// Notes a request that stores the items `put`, and deletes those with the keys `deleted`.
    fn send(&mut self, operation: Operation, input: Value, put: &[Value], deleted: &[Value]) {
        self.items.extend(put.iter().filter_map(|it| Some((key_of(it)?, it.clone()))));
        for key in deleted.iter().filter_map(key_of) {
            self.items.remove(&key);
        }
        self.writes.push(HistoryWrite {
            operation,
            input,
            error: None,
            keys: put.iter().chain(deleted).filter_map(key_of).collect(),
        });
    }

    fn put(&mut self, item: Value) {
        self.send(PutItem, json!({ "Item": item }), &[item], &[]);
    }

    fn delete(&mut self, key: Value) {
        self.send(DeleteItem, json!({ "Key": key }), &[], &[key]);
    }

    /// The item with the sort key 0.
    fn get(&self, pk: &str) -> Value {
        let item = self.items.get(&(pk.to_owned(), 0));
        item.cloned().unwrap_or_else(|| key(pk, 0))
    }

    /// An UpdateItem that leaves the item `result`.
    fn update_to(&mut self, result: Value, expression: &str, values: Value) {
        let key = json!({ "pk": result.at("pk"), "sk": result.at("sk") });
        let mut input = json!({ "Key": key, "UpdateExpression": expression });
        if !values.is_null() {
            input.set("ExpressionAttributeValues", values);
        }
        self.send(UpdateItem, input, &[result], &[]);
    }

    fn batch(&mut self, put: &[Value], deleted: &[Value]) {
        let puts = put.iter().map(|it| json!({ "PutRequest": { "Item": it } }));
        let deletion = |key| json!({ "DeleteRequest": { "Key": key } });
        let input = puts.chain(deleted.iter().map(deletion)).collect();
        self.send(BatchWriteItem, input, put, deleted);
    }

    fn fill(&mut self) {
        for pk in ["updated", "trimmed", "put again", "batch-replaced", "transact-updated", "guarded"] {
            self.put(indexed(pk, 0, 0));
        }
        self.put(with(indexed("replaced", 0, 0), "old0", number(0)));
        self.put(added_to(0, 0));
        self.put(taken_from(0));
        self.put(nested(0));
        for round in 1..=LAST_ROUND {
            for pk in ["deleted", "batch-deleted", "transact-deleted"] {
                self.put(indexed(pk, round, 0));
            }
        }
        // An index with no sort key, or with another, would have this item.
        let mut unscored = indexed("without a score", 0, 0);
        unscored.unset("score");
        self.put(unscored);
        let mut all_types = indexed("all types", 0, 0);
        for (name, value) in typed_values() {
            all_types.set(name, value);
        }
        self.put(all_types);
        for sk in 0..LARGE_COUNT {
            self.put(with(key(LARGE, sk), "text", json!({ "S": LARGE_TEXT })));
        }
        let many = Vec::from_iter((0..MANY_COUNT).map(|it| key("many", it)));
        for items in many.chunks(BATCH_WRITES_MAX) {
            self.batch(items, &[]);
        }
    }

    fn put_and_delete(&mut self, round: usize) {
        self.put(indexed("put", round, round));
        let replacement = indexed("replaced", 0, round);
        self.put(with(replacement, &format!("old{round}"), number(round)));
        self.delete(key("deleted", round));
        self.put(indexed("short-lived", round, round));
        self.delete(key("short-lived", round));
        self.delete(key("put again", 0));
        self.put(indexed("put again", 0, round));
        if round == 1 {
            for (pk, value) in typed_values() {
                self.put(with(key(pk, 0), "value", value));
            }
        }
    }

    fn update(&mut self, round: usize) {
        let v = number(round);
        let mut updated = with(self.get("updated"), "team", team(round));
        updated.set("score", v.clone());
        let values = json!({ ":v": v, ":team": team(round) });
        self.update_to(updated, "SET team = :team, score = :v", values);
        let upserted = plain("upserted", round, round);
        self.update_to(upserted, "SET v = :v", json!({ ":v": v }));

        // Each round removes another attribute, without which the item leaves an index.
        if let Some(name) = ["team", "score", "badge"].get(round - 1) {
            let mut trimmed = self.get("trimmed");
            trimmed.unset(name);
            self.update_to(trimmed, &format!("REMOVE {name}"), Value::Null);
        }

        // Two quick updates, which may give two versions of the item the same timestamp.
        let tag = tags(round..=round);
        for hits in [2 * round - 1, 2 * round] {
            let values = json!({ ":one": number(1), ":tag": tag });
            self.update_to(added_to(round, hits), "ADD hits :one, tags :tag", values);
        }
        let values = json!({ ":tag": tag });
        self.update_to(taken_from(round), "DELETE tags :tag", values);

        let expression = "SET doc.leaf = :v, steps = list_append(steps, :step)";
        let values = json!({ ":v": v, ":step": { "L": [v] } });
        self.update_to(nested(round), expression, values);

        let updates = json!({ "v": { "Action": "PUT", "Value": v } });
        let input = json!({ "Key": key("legacy-updated", 0), "AttributeUpdates": updates });
        let result = plain("legacy-updated", 0, round);
        self.send(UpdateItem, input, &[result], &[]);
    }

    fn write_batch_and_transaction(&mut self, round: usize) {
        let put = [indexed("batch-put", round, round), indexed("batch-replaced", 0, round)];
        self.batch(&put, &[key("batch-deleted", round)]);

        let put = indexed("transact-put", round, round);
        let updated = with(self.get("transact-updated"), "v", number(round));
        let deleted = key("transact-deleted", round);
        let actions = json!([
            { "Put": { "Item": put } },
            { "Update": {
                "Key": key("transact-updated", 0),
                "UpdateExpression": "SET v = :v",
                "ExpressionAttributeValues": { ":v": number(round) },
            } },
            { "Delete": { "Key": deleted } },
        ]);
        self.send(TransactWriteItems, actions, &[put, updated], &[deleted]);
    }

    /// Many changes, to one item and to the whole table, to expose a service that truncates its change log.
    fn churn(&mut self) {
        for version in 1..=VERSIONS_COUNT {
            let item = with(self.get("updated"), "v", number(version));
            self.update_to(item, "SET v = :v", json!({ ":v": number(version) }));
        }
        for version in [1, 2] {
            let many = Vec::from_iter((0..MANY_COUNT).map(|it| plain("many", it, version)));
            for items in many.chunks(BATCH_WRITES_MAX) {
                self.batch(items, &[]);
            }
        }
    }

    /// Writes that are rejected, and so must leave no trace.
    fn write_rejected(&mut self, round: usize) {
        let guarded = key("guarded", 0);
        let cancelled = plain("cancelled", round, round);
        let put = json!({ "Item": plain("guarded", 0, round), "ConditionExpression": IS_NEW });
        let check = json!({ "Key": guarded, "ConditionExpression": IS_NEW });
        let mut update = with(check.clone(), "UpdateExpression", json!("SET v = :v"));
        update.set("ExpressionAttributeValues", json!({ ":v": number(round) }));
        let actions = json!([{ "Put": { "Item": cancelled } }, { "ConditionCheck": check }]);
        let failed = "ConditionalCheckFailedException";
        for (operation, input, error, item) in [
            (PutItem, put, failed, &guarded),
            (UpdateItem, update, failed, &guarded),
            (DeleteItem, check, failed, &guarded),
            (TransactWriteItems, actions, "TransactionCanceledException", &cancelled),
        ] {
            self.writes.push(HistoryWrite { operation, input, error: Some(error), keys: Vec::from_iter(key_of(item)) });
        }
    }
}
