//! Random writes on a few keys, in a table with random key attributes and indexes.

mod update;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lookback_protocol::value::AttributeValue::{self, Bool, Bs, Ns, Null, S, Ss};
use lookback_protocol::value::Item;
use serde_json::json;

use super::operations::{put_effect, with_condition};
use super::schema::{GROUP_INDEX_KEY, RANK_INDEX_KEY, VALUE};
use super::{Contents, Dataset, Effect, Expected, Key, Schema, Write, values};
use crate::rng::SeededRng;

/// The attributes that are written. Some are index keys or projected, and some look like paths or like each other.
const ATTRIBUTE_NAMES: [&str; 9] = [GROUP_INDEX_KEY, RANK_INDEX_KEY, "n", "m", "l", "tags", "m.x", "Value", "é #"];
/// The first key number of the items that are written only once.
pub(super) const WRITE_ONCE_KEYS_START: usize = 1_000;

/// The writes of a round, given the items before it.
pub(super) fn writes(dataset: &Dataset, before: &Contents, round: usize) -> Vec<Write> {
    let schema = &dataset.schema();
    let keys = keys(schema, &mut SeededRng::new(dataset.seed, 0), dataset.count() / 2 + 1);
    let mut generator = Generator {
        schema,
        before,
        written: BTreeMap::new(),
        rng: SeededRng::new(dataset.seed, round as u64 + 1),
        // Each round has its own range of stamps.
        last_stamp: round << 20,
    };
    // Each round leaves an item that no later write touches, so that no two versions of the table are equal.
    let mut writes = vec![Write::single(generator.put(schema.ordinary_key(WRITE_ONCE_KEYS_START + round)))];
    for _ in 0..dataset.count() {
        let write = generator.write(&keys);
        if write.expected.is_accepted() {
            generator.written.extend(write.effects.iter().cloned());
        }
        writes.push(write);
    }
    writes
}

/// Keys with edge-case values. If the table has a sort key, several share a partition.
fn keys(schema: &Schema, rng: &mut SeededRng, count: usize) -> Vec<Key> {
    let mut hash = values::scalar(schema.type_of(schema.hash), rng);
    let keys = (0..count).map(|_| {
        if schema.range.is_none() || rng.chance_per_mille(400) {
            hash = values::scalar(schema.type_of(schema.hash), rng);
        }
        (hash.clone(), schema.range.map(|name| values::scalar(schema.type_of(name), rng)))
    });
    keys.collect()
}

/// Generates the writes of one round, and tracks the items that they should leave.
struct Generator<'a> {
    schema: &'a Schema,
    /// The items at the start of the round.
    before: &'a Contents,
    /// The items that this round has changed so far; `None` for a deleted one.
    written: BTreeMap<Key, Option<Arc<Item>>>,
    rng: SeededRng,
    /// The last number written to the attribute `stamp`. An update that must apply at most once writes the next number,
    /// on the condition that the item's `stamp` does not equal that number yet.
    last_stamp: usize,
}

impl Generator<'_> {
    /// A random single-item write, transaction or batch on up to four of `keys`.
    fn write(&mut self, keys: &[Key]) -> Write {
        const ALWAYS_FALSE: &str = "attribute_exists(absent_attribute)";
        const ALWAYS_TRUE: &str = "attribute_not_exists(absent_attribute)";
        let picked_keys =
            (0..self.rng.between(1, 4)).filter_map(|_| keys.get(self.rng.below(keys.len() as u64) as usize));
        let mut distinct = BTreeSet::new();
        let keys: Vec<Key> = picked_keys.filter(|key| distinct.insert(*key)).cloned().collect();
        let write = match (self.rng.below(8), keys.first().cloned()) {
            (2.., Some(key)) => self.single_item_write(key, true),
            (1, _) => Write::transaction(keys.into_iter().map(|key| self.single_item_write(key, false))),
            _ => {
                let effects = keys
                    .into_iter()
                    .map(|key| if self.rng.chance_per_mille(300) { (key, None) } else { self.put(key) });
                return Write::batch(effects.collect());
            }
        };
        match self.rng.below(10) {
            _ if !write.can_take_condition() => write,
            0 => with_condition(write, ALWAYS_FALSE).expecting(Expected::ConditionFails),
            1 => with_condition(write, ALWAYS_TRUE),
            _ => write,
        }
    }

    /// A put, a delete or an update. `is_standalone` is false for an action of a transaction.
    fn single_item_write(&mut self, key: Key, is_standalone: bool) -> Write {
        let parameters = if is_standalone && self.rng.chance_per_mille(300) {
            json!({ "ReturnValues": "ALL_OLD" })
        } else {
            json!({})
        };
        match (self.rng.below(10), self.before.get(&key)) {
            (0, _) => Write::with_parameters((key, None), parameters),
            // Back to the item at the start of the round: no net change.
            (1, Some(item)) => Write::with_parameters((key, Some(Arc::new(item.clone()))), parameters),
            (2, _) if is_standalone => self.legacy_update(key),
            (1..4, _) => Write::with_parameters(self.put(key), parameters),
            (4..8, _) if self.current_item(&key).is_none() => Write::with_parameters(self.put(key), parameters),
            _ => self.update(key, is_standalone),
        }
    }

    /// The item with this key after the writes generated so far.
    fn current_item(&self, key: &Key) -> Option<&Item> {
        self.written.get(key).map_or_else(|| self.before.get(key), Option::as_deref)
    }

    /// The effect of putting an item with random attributes.
    fn put(&mut self, key: Key) -> Effect {
        let mut body = Item::new();
        for name in ATTRIBUTE_NAMES.into_iter().chain([VALUE]) {
            if self.rng.chance_per_mille(500) {
                body.insert(name.to_owned(), self.random_attribute_value(name));
            }
        }
        put_effect(self.schema, key, body)
    }

    /// A value for a top-level attribute.
    fn random_attribute_value(&mut self, name: &str) -> AttributeValue {
        match name {
            GROUP_INDEX_KEY => self.schema.ordinary_value(name, self.rng.below(2) as usize).value(),
            RANK_INDEX_KEY => values::scalar(self.schema.type_of(name), &mut self.rng).value(),
            _ => self.random_value(2),
        }
    }

    /// A value of any type, with at most `depth` levels of maps and lists.
    fn random_value(&mut self, depth: usize) -> AttributeValue {
        let rng = &mut self.rng;
        let length = rng.below(4);
        match rng.below(if depth == 0 { 8 } else { 12 }) {
            0 => values::scalar("S", rng).value(),
            1 | 2 => values::scalar("N", rng).value(),
            3 => values::scalar("B", rng).value(),
            4 => rng.pick(&Null, &[&Bool(false), &Bool(true), &S("".into())]).clone(),
            5 => Ss((0..=length).map(|_| values::edge_case_text(rng)).collect()),
            6 => Ns((0..=length).map(|_| values::edge_case_number(rng)).collect()),
            7 => Bs((0..=length).map(|_| values::edge_case_bytes(rng)).collect()),
            8 | 9 => AttributeValue::list((0..length).map(|_| self.random_value(depth - 1)).collect()),
            _ => AttributeValue::map(
                (0..length).map(|_| (self.random_map_key().to_owned(), self.random_value(depth - 1))).collect(),
            ),
        }
    }

    fn random_map_key(&mut self) -> &'static str {
        self.rng.pick("x", &["0", "S", "a.b", RANK_INDEX_KEY, self.schema.hash])
    }
}
