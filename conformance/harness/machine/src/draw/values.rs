//! The names, keys and values of a program.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::hard::{NAMES, lookalikes, pairs};
use super::scalars::composed;
use super::{Burst, Draw, Plan};
use crate::definition::Attribute;
use crate::history::canonical;
use crate::object::Encoding;
use crate::operation::Name;
use crate::state::expiry::EXPIRY_NAMES;
use crate::{Feature, Item, Known};
use lookback_traffic::rng::SeededRng;

/// With which a store may join the two parts of a key. The first are the most common.
const SEPARATORS: [&str; 10] = ["#", "|", ":", "/", "", "\0", "_", "-", ",", "~"];
/// Consecutive programs take consecutive entries, so a short run has them all.
const KEY_TYPES: [&[&str]; 11] = [
    &["S", "S"],
    &["B", "N"],
    &["S", "N"],
    &["N", "B"],
    &["S", "S"],
    &["S"],
    &["N", "S"],
    &["B"],
    &["N", "N"],
    &["S", "B"],
    &["N"],
];

/// What stays the same in one program.
#[derive(Clone)]
pub(super) struct World {
    pub names: Vec<Name>,
    /// The key schemas of its tables, each with the keys that get most writes.
    pub schemas: Vec<(Vec<Attribute>, Vec<Item>)>,
    /// The attributes `g` and `h`, which indexes use.
    pub index_keys: [Attribute; 2],
    /// The attributes that hold times to live: the usual one, and another.
    pub expiry_names: [&'static str; 2],
    /// The encoding and the key schema of each folder of uploads.
    pub folders: Vec<(Encoding, Vec<Attribute>)>,
    /// The chance that a table has each of its possible indexes.
    pub index_percent: u32,
    pub has_small_data: bool,
    pub has_hard_values: bool,
    pub has_rejections: bool,
    /// Whether writes race with DeleteTable and with the creation of indexes.
    pub has_table_races: bool,
}

/// Text of about this size, with line breaks, quotes, delimiters and characters of every length. `number` shifts them.
pub(crate) fn large_text(number: usize, bytes: usize) -> String {
    const UNIT: &str = "é漢😀漢😀\"a\",\n\\漢😀漢😀";
    format!(
        "{}${{repeat:{UNIT}:{}}}",
        "x".repeat(number % 7),
        bytes / UNIT.len()
    )
}

/// Like [`large_text`], but as large to a service that counts characters instead of bytes.
pub(super) fn large_ascii(bytes: usize) -> String {
    const UNIT: &str = "a line that ends with a \"quote\",\n";
    format!("${{repeat:{UNIT}:{}}}", bytes / UNIT.len())
}

/// Attributes that are too many or too long for a count of one byte.
pub(super) fn wide_attributes() -> Item {
    let numbers = || (0..260).map(|it| (format!("w{it}"), plain("N", it)));
    let mut attributes = Item::from_iter(numbers());
    attributes.insert(
        "w".repeat(260),
        json!({ "L": Value::from_iter(numbers().map(|it| it.1)) }),
    );
    attributes.insert(
        "w".to_owned(),
        json!({ "SS": Value::from_iter(numbers().map(|it| it.0)) }),
    );
    attributes
}

pub(crate) fn plain(kind: &str, number: u64) -> Value {
    match kind {
        "S" => json!({ "S": format!("k{number}") }),
        "N" => json!({ "N": number.to_string() }),
        // Any eight digits are base64.
        _ => json!({ "B": format!("{number:08}") }),
    }
}

fn key_of(schema: &[Attribute], parts: [Value; 2]) -> Item {
    schema.iter().map(|it| it.0.to_owned()).zip(parts).collect()
}

/// Keys with consecutive numbers, of which `width` share a partition.
pub(super) fn numbered_key(schema: &[Attribute], number: u64, width: u64) -> Item {
    let parts = schema.iter().rev().zip([number, number / width]);
    parts
        .map(|(it, number)| (it.0.to_owned(), plain(it.1, number)))
        .collect()
}

/// Some plain keys, and for each part of the key so many pairs of hard ones.
fn key_pool(rng: &mut SeededRng, schema: &[Attribute], pair_count: usize) -> Vec<Item> {
    let is_hard = pair_count > 0;
    let mut keys =
        Vec::from_iter((0..if is_hard { 2 } else { 8 }).map(|it| numbered_key(schema, it, 2)));
    for Attribute(name, kind) in schema {
        let composed = Vec::from_iter((0..pair_count.min(12) / 3).map(|_| composed(rng, kind)));
        let listed = rng.sample(pairs(kind).to_vec(), pair_count).concat();
        for text in listed
            .into_iter()
            .chain(composed.iter().map(String::as_str))
        {
            let mut key = numbered_key(schema, 1, 1);
            key.insert((*name).to_owned(), json!({ *kind: text }));
            keys.push(key);
        }
    }
    if let ([Attribute(_, "S"), Attribute(_, "S")], true) = (schema, is_hard) {
        let (common, rare) = SEPARATORS.split_at(3);
        for it in [common, &rng.sample(rare.to_vec(), pair_count / 2)].concat() {
            let parts = [
                [format!("a{it}b"), "c".to_owned()],
                ["a".to_owned(), format!("b{it}c")],
            ];
            keys.extend(parts.map(|it| key_of(schema, it.map(|it| json!({ "S": it })))));
        }
    }
    if let [Attribute(_, "N"), Attribute(_, "N")] = schema {
        keys.extend(
            [[1, 23], [12, 3], [23, 1]].map(|it| key_of(schema, it.map(|it| plain("N", it)))),
        );
    }
    keys
}

impl World {
    pub fn new(rng: &mut SeededRng, plan: &Plan) -> Self {
        let names = rng.pick(
            ["pk", "sk"],
            &[
                ["pk", "sk"],
                ["pk", "sk"],
                ["sk", "pk"],
                ["user.id", "name"],
            ],
        );
        let first = (plan.seed.wrapping_add(plan.number) % KEY_TYPES.len() as u64) as usize;
        let mut types = KEY_TYPES.into_iter().cycle().skip(first).step_by(3);
        let (types, pair_count) = match plan.burst {
            Some(Burst::Keys) => (vec![&["S", "S"][..], &["B", "B"], &["N", "N"]], usize::MAX),
            Some(Burst::Items(..1_000) | Burst::Versions(_)) => (types.take(1).collect(), 0),
            // Its items have to fit into CSV.
            Some(_) => (
                Vec::from_iter(types.find(|it| it.len() == 2 && !it.contains(&"B"))),
                0,
            ),
            // A service that rejects some key must still get through some programs.
            None => (
                types.take(rng.pick(1, &[2])).collect(),
                rng.pick(0, &[3, 3, 3]),
            ),
        };
        let schemas = Vec::from_iter(types.into_iter().map(|types| {
            let attributes = names.into_iter().zip(types);
            let schema = Vec::from_iter(attributes.map(|(name, it)| Attribute(name, it)));
            let keys = key_pool(rng, &schema, pair_count);
            (schema, keys)
        }));
        let others = rng.pick(1, &[1, 2]).max(schemas.len() - 1);
        Self {
            names: [
                vec!["t"],
                rng.sample(vec!["t2", "t-2", "t.2", "t_2", "T"], others),
            ]
            .concat(),
            schemas,
            index_keys: [
                Attribute("g", rng.pick("S", &["N"])),
                Attribute("h", rng.pick("S", &["N", "B"])),
            ],
            expiry_names: [0, 1].map(|_| rng.pick(crate::EXPIRES, &EXPIRY_NAMES)),
            folders: Vec::new(),
            index_percent: match plan.burst {
                Some(Burst::Writes) => 100,
                Some(_) => 45,
                None => rng.pick(15, &[45, 85]),
            },
            has_small_data: plan.has_small_data,
            has_hard_values: rng.below(5) > 0 || plan.burst == Some(Burst::Keys),
            has_rejections: plan.burst.is_none() && rng.below(4) > 0,
            has_table_races: plan.number % 8 == 1,
        }
    }

    pub fn keys(&self, schema: &[Attribute]) -> &[Item] {
        self.schemas
            .iter()
            .find(|it| it.0 == schema)
            .map(|it| &it.1)
            .known("the keys of a schema")
    }
}

impl Draw {
    pub(super) fn is_hard(&mut self, percent: u32) -> bool {
        self.chance(percent) && self.world.has_hard_values
    }

    /// A value that a key can have.
    pub(super) fn scalar(&mut self, kind: &str) -> Value {
        match (
            self.rng.choose(pairs(kind).as_flattened()),
            self.is_hard(80),
        ) {
            (_, true) if self.chance(35) => json!({ kind: composed(&mut self.rng, kind) }),
            (Some(text), true) => json!({ kind: text }),
            _ => plain(kind, self.rng.below(10)),
        }
    }

    pub(super) fn attribute_name(&mut self) -> &'static str {
        let name = self.rng.choose(&NAMES).filter(|_| self.is_hard(40));
        name.unwrap_or_else(|| self.rng.pick("a", &["b", "c"]))
    }

    pub(super) fn value(&mut self, depth: u32) -> Value {
        let kind = self.rng.pick("S", &["S", "N", "N", "B"]);
        let count = if depth == 0 && self.is_hard(4) {
            12
        } else {
            self.rng.below(4)
        };
        match self.rng.below(if depth < 2 { 13 } else { 9 }) {
            0 => json!({ "BOOL": self.chance(50) }),
            1 if kind != "N" && self.world.has_hard_values => json!({ kind: "" }),
            1 => json!({ "NULL": true }),
            2 | 3 => {
                let empty = (kind != "N" && self.is_hard(15)).then(|| json!({ kind: "" }));
                let members = (0..=count).map(|_| self.scalar(kind)).chain(empty);
                let members = BTreeMap::from_iter(members.map(|it| (canonical(&it), it)));
                json!({ format!("{kind}S"): Vec::from_iter(members.values().map(|it| it.get(kind))) })
            }
            // DynamoDB allows 32 levels.
            9 if depth == 0 && self.is_hard(8) => (0..15).fold(
                json!({ "L": [self.scalar(kind)] }),
                |it, _| json!({ "M": { "a": { "L": [it] } } }),
            ),
            9 | 10 => json!({ "L": Value::from_iter((0..count).map(|_| self.value(depth + 1))) }),
            11 | 12 => {
                json!({ "M": Value::from_iter((0..count).map(|_| (self.attribute_name(), self.value(depth + 1)))) })
            }
            _ => self.scalar(kind),
        }
    }

    /// Several items share each value of `g`. Fewer share one of `h`, by which an index can sort them.
    pub(super) fn index_value(&mut self, Attribute(name, kind): Attribute) -> Value {
        if self.chance(25) {
            self.scalar(kind)
        } else {
            plain(kind, self.rng.below(if name == "g" { 3 } else { 12 }))
        }
    }

    /// An item that every index takes. Updates rely on the types of `n`, `s`, `l` and `m`.
    pub(super) fn item(&mut self, key: &Item) -> Item {
        if self.chance(5) {
            return key.clone();
        }
        let mut attributes = Vec::new();
        for _ in 0..self.rng.below(4) {
            attributes.push((self.attribute_name(), self.value(0)));
        }
        for it in self.world.index_keys {
            attributes.extend(self.chance(60).then(|| (it.0, self.index_value(it))));
        }
        attributes.extend(
            self.chance(70)
                .then(|| ("n", plain("N", self.rng.between(1, 8)))),
        );
        if self.chance(20) {
            let (list, map) = (
                json!({ "L": [self.value(2), self.value(2)] }),
                json!({ "M": { "a": self.value(2) } }),
            );
            attributes.extend([("l", list), ("m", map), ("s", json!({ "SS": ["x", "y"] }))]);
        }
        let attributes = attributes
            .into_iter()
            .map(|(name, it)| (name.to_owned(), it));
        attributes.chain(key.clone()).collect()
    }

    /// A time to live, with its attribute. Some only resemble one.
    pub(super) fn expiry(&mut self) -> Option<(&'static str, Value)> {
        let expiries = &self.machine.state.expiries;
        let text = self.rng.choose(&Vec::from_iter(expiries.keys().cloned()))?;
        let [usual, other] = self.world.expiry_names;
        let name = self.rng.pick(other, &[usual; 3]);
        let lookalike = self.rng.choose(&super::expiry::lookalikes(0))?.1;
        Some((
            name,
            if self.chance(20) {
                lookalike
            } else {
                json!({ "N": text })
            },
        ))
    }

    /// The item with one value replaced by a similar one, or with one attribute renamed or removed.
    pub(super) fn slightly_changed(&mut self, key: &Item, item: &Item) -> Item {
        let is_free = |name: &str| {
            !key.contains_key(name) && !["g", "h"].contains(&name) && !EXPIRY_NAMES.contains(&name)
        };
        let mut changes = vec![("n", Some(("n", plain("N", self.rng.between(1, 8)))))];
        for (name, value) in item.iter().filter(|it| is_free(it.0)) {
            let name = name.as_str();
            changes.extend(
                lookalikes(value)
                    .into_iter()
                    .map(|it| (name, Some((name, it)))),
            );
            if self.chance(30) {
                changes.push((name, self.chance(50).then(|| ("c", value.clone()))));
            }
        }
        let mut item = item.clone();
        if let Some((old, new)) = self.rng.choose(&changes) {
            item.remove(old);
            item.extend(new.map(|(name, it)| (name.to_owned(), it)));
        }
        item
    }

    /// An item for a table: a new one, or one that the key has had before, perhaps with one slight change.
    pub(super) fn item_for(&mut self, table: Name, key: &Item) -> Option<Item> {
        let table = self.machine.state.table(table)?;
        let (mut earlier, indexed) = (table.history.items_of(key), table.shape.indexed.clone());
        earlier.extend(earlier.last().cloned());
        if let Some(item) = self.rng.choose(&earlier).filter(|_| self.chance(35)) {
            return Some(if self.chance(80) {
                self.slightly_changed(key, &item)
            } else {
                (*item).clone()
            });
        }
        let mut item = self.item(key);
        // An index that comes later leaves such an item out, and the table keeps it.
        for it in self.world.index_keys {
            if !indexed.contains(&it) && self.maybe(Feature::IndexChanges, 12) {
                item.insert(it.0.to_owned(), json!({ "BOOL": true }));
            }
        }
        item.extend(
            self.expiry()
                .filter(|_| self.chance(30))
                .map(|(name, it)| (name.to_owned(), it)),
        );
        Some(item)
    }
}
