//! Generates the primary keys of a random program. They resemble each other in ways that a careless service confuses. `world` builds one
//! *pool* of keys for each key schema, and most writes pick their key from it.
//!
//! *Hard* keys and values are those that a careless service alters or confuses (see `hard`).

use std::collections::BTreeSet;

use lookback_traffic::rng::SeededRng;
use serde_json::{Value, json};

use super::Draw;
use super::hard::pairs;
use super::scalars::composed;
use crate::Item;
use crate::attribute::{Attribute, Scalar, numbered_key, with_attributes};
use crate::canonical::key_id;
use crate::operation::Name;
use crate::random::Random;

/// Separators that a service might use to join the partition key and the sort key. Every pool of hard keys with two string parts tests the
/// common ones.
const COMMON_SEPARATORS: [&str; 3] = ["#", "|", ":"];
const RARE_SEPARATORS: [&str; 7] = ["/", "", "\0", "_", "-", ",", "~"];
/// How many keys a pool without hard ones has.
const PLAIN_KEY_COUNT: u64 = 8;
/// The number of keys at the start of a pool that get more writes than the others.
const HOT_KEY_COUNT: usize = 4;

/// A key schema, with the keys that get most writes.
#[derive(Clone)]
pub(super) struct KeyPool {
    pub schema: Vec<Attribute>,
    pub keys: Vec<Item>,
}

impl KeyPool {
    /// A pool with some plain keys, and up to `hard_pair_count` pairs of hard values for each key attribute.
    pub fn new(rng: &mut SeededRng, schema: Vec<Attribute>, hard_pair_count: usize) -> Self {
        let has_hard_keys = hard_pair_count > 0;
        let plain_count = if has_hard_keys { 2 } else { PLAIN_KEY_COUNT };
        let keys = (0..plain_count)
            .map(|it| numbered_key(&schema, it, 2))
            .collect();
        let mut pool = Self { schema, keys };
        for attribute in pool.schema.clone() {
            pool.add_hard_parts(rng, attribute, hard_pair_count);
        }
        let types: Vec<Scalar> = pool.schema.iter().map(|key| key.kind).collect();
        if types == [Scalar::S, Scalar::S] && has_hard_keys {
            pool.add_joined_texts(rng, hard_pair_count / 2);
        }
        if types == [Scalar::N, Scalar::N] {
            // The first two are equal if their digits are joined, and the last one is the first with its parts swapped.
            for parts in [[1, 23], [12, 3], [23, 1]] {
                pool.add(parts.map(|number| Scalar::N.plain(number)));
            }
        }
        pool
    }

    /// Adds keys that differ only in one part, which is hard.
    fn add_hard_parts(&mut self, rng: &mut SeededRng, part: Attribute, pair_count: usize) {
        let composed_count = (pair_count / 3).min(4);
        let composed: Vec<String> = (0..composed_count)
            .map(|_| composed(rng, part.kind))
            .collect();
        let listed = rng.sample(pairs(part.kind).to_vec(), pair_count).concat();
        let plain = numbered_key(&self.schema, 1, 1);
        for text in listed
            .into_iter()
            .chain(composed.iter().map(String::as_str))
        {
            self.keys.push(with_attributes(
                &plain,
                [(part.name, part.kind.value(text))],
            ));
        }
    }

    /// Adds pairs of keys that are equal if a store joins their parts with some separator.
    fn add_joined_texts(&mut self, rng: &mut SeededRng, rare_count: usize) {
        let rare = rng.sample(RARE_SEPARATORS.to_vec(), rare_count);
        for separator in COMMON_SEPARATORS.into_iter().chain(rare) {
            self.add([
                json!({ "S": format!("a{separator}b") }),
                json!({ "S": "c" }),
            ]);
            self.add([
                json!({ "S": "a" }),
                json!({ "S": format!("b{separator}c") }),
            ]);
        }
    }

    fn add(&mut self, parts: [Value; 2]) {
        let names = self.schema.iter().map(|key| key.name.to_owned());
        self.keys.push(names.zip(parts).collect());
    }

    /// Replaces its keys by plain ones.
    pub fn make_plain(&mut self) {
        let numbers = 0..PLAIN_KEY_COUNT;
        self.keys = numbers
            .map(|it| numbered_key(&self.schema, it, 4))
            .collect();
    }
}

/// Removes duplicates, including keys that differ only in how a number is written.
pub(super) fn distinct_keys(keys: &[Item]) -> Vec<&Item> {
    let mut seen = BTreeSet::new();
    keys.iter().filter(|key| seen.insert(key_id(key))).collect()
}

impl Draw {
    /// The key for a write: one that the table has had, a hot one, or any of its pool.
    pub fn key(&mut self, name: Name) -> Option<Item> {
        let table = self.machine.state.table(name)?;
        let pool = self.world.keys(&table.definition().keys);
        let preferred = match self.rng.below(3) {
            0 => {
                let entry = self.rng.choose(&table.history.present().entries);
                entry.map(|entry| entry.owned_key())
            }
            1 => self.rng.choose(pool.get(..HOT_KEY_COUNT)?),
            _ => None,
        };
        let mut key = preferred.or_else(|| self.rng.choose(pool))?;
        self.perhaps_respell(&mut key);
        Some(key)
    }

    /// May rewrite an integer in the key, such as `7` to `7.0` or `7E0`. The key still identifies the same item.
    fn perhaps_respell(&mut self, key: &mut Item) {
        for value in key.values_mut() {
            if let Some(Value::String(text)) = value.get_mut("N")
                && let Ok(number) = text.parse::<i32>()
                && self.is_hard(15)
            {
                *text = format!("{number}{}", self.rng.one_of(&[".0", "E0"]));
            }
        }
    }

    /// The keys of a table that may have an item.
    pub fn filled_keys(&self, name: Name) -> Vec<Item> {
        let Some(table) = self.state().table(name) else {
            return Vec::new();
        };
        let entries = table.history.present().entries.into_iter();
        let filled = entries.filter(|entry| !entry.is_absent());
        filled.map(|entry| entry.owned_key()).collect()
    }
}
