//! Draws the names and values of attributes. In most programs, many of them are [hard](super::hard).
//!
//! Hard means likely to be altered or confused by a careless service. The modules that generate items and writes call this one.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::Draw;
use super::hard::{HARD_NAMES, pairs};
use super::scalars::composed;
use crate::attribute::{Attribute, Scalar};
use crate::canonical::canonical;
use crate::random::Random;

/// A value at this depth of lists and maps is no list or map itself.
const DEPTH_MAX: u32 = 2;
/// The length of a long list, map or set. Above ten, positions sort differently as strings than as numbers.
const LONG_COUNT: u64 = 12;
/// The number of map-and-list pairs around the innermost list of a deep value. That makes 31 of the 32 levels that DynamoDB allows.
const DEEP_PAIR_COUNT: usize = 15;

impl Draw {
    /// True with this chance if the program has hard values, and otherwise never.
    pub fn is_hard(&mut self, percent: u32) -> bool {
        self.chance(percent) && self.world.has_hard_values
    }

    pub fn attribute_name(&mut self) -> &'static str {
        let hard = self.rng.one_of(&HARD_NAMES);
        if self.is_hard(40) {
            hard
        } else {
            self.rng.one_of(&["a", "b", "c"])
        }
    }

    /// A value that a key can have.
    pub fn scalar(&mut self, kind: Scalar) -> Value {
        let listed = self.rng.one_of(pairs(kind).as_flattened());
        if !self.is_hard(80) {
            kind.plain(self.rng.below(10))
        } else if self.chance(35) {
            kind.value(&composed(&mut self.rng, kind))
        } else {
            kind.value(listed)
        }
    }

    /// A value for the key of an index, which other items are likely to share.
    pub fn index_value(&mut self, key: Attribute) -> Value {
        if self.chance(25) {
            return self.scalar(key.kind);
        }
        let value_count = if key == self.world.group_key { 3 } else { 12 };
        key.kind.plain(self.rng.below(value_count))
    }

    /// A value of any type.
    pub fn value(&mut self) -> Value {
        self.value_at(0)
    }

    /// A value that is no list or map.
    pub fn flat_value(&mut self) -> Value {
        self.value_at(DEPTH_MAX)
    }

    /// A value to be nested inside `depth` lists or maps.
    pub fn value_at(&mut self, depth: u32) -> Value {
        let kind = self
            .rng
            .one_of(&[Scalar::S, Scalar::S, Scalar::N, Scalar::N, Scalar::B]);
        let count = if depth == 0 && self.is_hard(4) {
            LONG_COUNT
        } else {
            self.rng.below(4)
        };
        // The numbers from 9 on stand for lists and maps.
        let form_count = if depth < DEPTH_MAX { 13 } else { 9 };
        match self.rng.below(form_count) {
            0 => json!({ "BOOL": self.chance(50) }),
            1 if kind != Scalar::N && self.world.has_hard_values => kind.value(""),
            1 => json!({ "NULL": true }),
            2 | 3 => self.set(kind, count + 1),
            4..=8 => self.scalar(kind),
            9 if depth == 0 && self.is_hard(8) => self.deep_value(kind),
            9 | 10 => self.list(count, depth),
            _ => self.map(count, depth),
        }
    }

    /// A set of up to `count` random members, and perhaps also the empty string or empty binary value.
    fn set(&mut self, kind: Scalar, count: u64) -> Value {
        let has_empty_member = kind != Scalar::N && self.is_hard(15);
        let mut members: Vec<Value> = (0..count).map(|_| self.scalar(kind)).collect();
        if has_empty_member {
            members.push(kind.value(""));
        }
        let distinct: BTreeMap<String, &Value> =
            members.iter().map(|it| (canonical(it), it)).collect();
        let texts: Vec<&Value> = distinct
            .values()
            .filter_map(|it| it.get(kind.name()))
            .collect();
        json!({ kind.set_name(): texts })
    }

    fn list(&mut self, count: u64, depth: u32) -> Value {
        let elements: Vec<Value> = (0..count).map(|_| self.value_at(depth + 1)).collect();
        json!({ "L": elements })
    }

    fn map(&mut self, count: u64, depth: u32) -> Value {
        let mut entries = Map::new();
        for _ in 0..count {
            let name = self.attribute_name();
            entries.insert(name.to_owned(), self.value_at(depth + 1));
        }
        json!({ "M": entries })
    }

    fn deep_value(&mut self, kind: Scalar) -> Value {
        let mut value = json!({ "L": [self.scalar(kind)] });
        for _ in 0..DEEP_PAIR_COUNT {
            value = json!({ "M": { "a": { "L": [value] } } });
        }
        value
    }
}
