//! Generates the primary keys of a random program. `world` builds one [`KeyPool`] for each key schema, and most writes
//! pick their key from it, so that they often hit the same item.
//!
//! A *plain* key is made from a number, such as "k3". A [*hard*](super::hard) key is an edge case that a careless
//! service alters, or confuses with another key of the pool.

use std::collections::BTreeSet;

use lookback_machine::Item;
use lookback_machine::attribute::{Attribute, Scalar, numbered_key, with_attributes};
use lookback_machine::canonical::key_id;
use lookback_machine::operation::Name;
use lookback_machine::random::Random;
use lookback_traffic::rng::SeededRng;
use serde_json::Value;

use super::hard::pairs;
use super::scalars::random_text;
use super::{Generator, everyday};

/// Separators that a service might use to join the partition key and the sort key. Every pool of hard keys with two
/// string parts tests the common ones.
const COMMON_SEPARATORS: [&str; 3] = ["#", "|", ":"];
const RARE_SEPARATORS: [&str; 7] = ["/", "", "\0", "_", "-", ",", "~"];
/// How many plain keys a pool has if it has no hard ones, and if it has some.
const PLAIN_KEY_COUNT: u64 = 8;
const PLAIN_KEY_COUNT_BESIDE_HARD: u64 = 2;
/// The most random values that a key attribute gets beside the listed hard ones.
const RANDOM_PARTS_MAX: usize = 4;
/// How many values each of the two attributes of everyday keys has.
const EVERYDAY_PART_COUNT: usize = 4;
/// The number of keys at the start of a pool that get more writes than the others.
const HOT_KEY_COUNT: usize = 4;

/// Where the key of a write comes from.
#[derive(Clone, Copy)]
enum KeySource {
    /// The keys that the table has had.
    Table,
    /// The first [`HOT_KEY_COUNT`] keys of the pool.
    HotKeys,
    WholePool,
}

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
        let plain_count = if has_hard_keys { PLAIN_KEY_COUNT_BESIDE_HARD } else { PLAIN_KEY_COUNT };
        let per_partition = 2;
        let keys = (0..plain_count).map(|number| numbered_key(&schema, number, per_partition)).collect();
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

    /// A pool of [everyday](super::everyday) keys, in random order. With a sort key, each partition has several.
    pub fn everyday(rng: &mut SeededRng, schema: Vec<Attribute>) -> Self {
        let count = match schema.len() {
            1 => usize::MAX,
            _ => EVERYDAY_PART_COUNT,
        };
        let mut keys = vec![Item::new()];
        for part in &schema {
            // Neighbours in the list are alike, so take a run of them.
            let texts = everyday::key_texts(part.kind);
            let run = texts.iter().cycle().skip(rng.position_below(texts.len()));
            let mut longer_keys = Vec::new();
            for text in run.take(count.min(texts.len())) {
                let with_part = |key| with_attributes(key, [(part.name, part.kind.value(text))]);
                longer_keys.extend(keys.iter().map(with_part));
            }
            keys = longer_keys;
        }
        let keys = rng.shuffled(keys);
        Self { schema, keys }
    }

    /// Adds keys that have a hard value in the attribute `part`, and all the same plain value in the other one.
    fn add_hard_parts(&mut self, rng: &mut SeededRng, part: Attribute, pair_count: usize) {
        let random_count = (pair_count / 3).min(RANDOM_PARTS_MAX);
        let random_texts: Vec<String> = (0..random_count).map(|_| random_text(rng, part.kind)).collect();
        let mut texts: Vec<&str> = rng.sample(pairs(part.kind).to_vec(), pair_count).concat();
        texts.extend(random_texts.iter().map(String::as_str));

        let number = 1;
        let per_partition = 1;
        let plain_key = numbered_key(&self.schema, number, per_partition);
        for text in texts {
            let hard_part = (part.name, part.kind.value(text));
            self.keys.push(with_attributes(&plain_key, [hard_part]));
        }
    }

    /// Adds pairs of keys that are equal if a store joins their parts with some separator, such as ("a#b", "c") and
    /// ("a", "b#c").
    fn add_joined_texts(&mut self, rng: &mut SeededRng, rare_count: usize) {
        let rare = rng.sample(RARE_SEPARATORS.to_vec(), rare_count);
        for separator in COMMON_SEPARATORS.into_iter().chain(rare) {
            self.add([&format!("a{separator}b"), "c"].map(|text| Scalar::S.value(text)));
            self.add(["a", &format!("b{separator}c")].map(|text| Scalar::S.value(text)));
        }
    }

    /// Adds the key with this partition key value and this sort key value.
    fn add(&mut self, parts: [Value; 2]) {
        let names = self.schema.iter().map(|key| key.name.to_owned());
        self.keys.push(names.zip(parts).collect());
    }

    /// Replaces its keys by plain ones.
    pub fn remove_edge_cases(&mut self) {
        let per_partition = 4;
        self.keys.clear();
        for number in 0..PLAIN_KEY_COUNT {
            self.keys.push(numbered_key(&self.schema, number, per_partition));
        }
    }
}

/// Removes duplicates, including keys that differ only in how a number is written.
pub(super) fn distinct_keys(keys: &[Item]) -> Vec<&Item> {
    let mut seen = BTreeSet::new();
    keys.iter().filter(|key| seen.insert(key_id(key))).collect()
}

impl Generator {
    /// The key for a write to a table. `None` if the table does not exist, or its pool has too few keys.
    pub fn any_key(&mut self, name: Name) -> Option<Item> {
        let table = self.machine.state.table(name)?;
        let pool = self.world.keys(&table.definition().keys);
        let sources = [KeySource::Table, KeySource::HotKeys, KeySource::WholePool];
        let mut key = match self.rng.one_of(&sources) {
            KeySource::Table => match self.rng.choose(&table.history.present().entries) {
                Some(entry) => entry.owned_key(),
                None => self.rng.choose(pool)?,
            },
            KeySource::HotKeys => self.rng.choose(pool.get(..HOT_KEY_COUNT)?)?,
            KeySource::WholePool => self.rng.choose(pool)?,
        };
        self.perhaps_respell(&mut key);
        Some(key)
    }

    /// May rewrite an integer in the key, such as `7` to `7.0` or `7E0`. The key still identifies the same item.
    fn perhaps_respell(&mut self, key: &mut Item) {
        for value in key.values_mut() {
            if let Some(Value::String(text)) = value.get_mut("N")
                && let Ok(number) = text.parse::<i32>()
                && self.percent_chance_if_hard(15)
            {
                *text = format!("{number}{}", self.rng.one_of(&[".0", "E0"]));
            }
        }
    }

    /// The keys of a table that may have an item.
    pub fn filled_keys(&self, table: Name) -> Vec<Item> {
        let mut keys = Vec::new();
        for entry in self.entries_of(table) {
            if !entry.is_absent() {
                keys.push(entry.owned_key());
            }
        }
        keys
    }
}
