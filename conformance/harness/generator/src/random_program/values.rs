//! Generates the names and values of attributes, for the modules that generate items and writes.
//!
//! In most programs, many of them are [*hard*](super::hard): edge cases that a careless service alters or confuses. The
//! others are *plain*, such as "k3".

use std::collections::BTreeMap;

use lookback_machine::attribute::{Attribute, Scalar};
use lookback_machine::canonical::canonical;
use lookback_machine::random::Random;
use serde_json::{Map, Value, json};

use super::hard::{HARD_NAMES, pairs};
use super::scalars::random_text;
use super::{Generator, everyday};

/// A value inside this many lists and maps is never a list or a map itself.
const DEPTH_MAX: u32 = 2;
/// The length of a long list, map or set. Above ten, positions sort differently as strings than as numbers.
const LONG_COUNT: u64 = 12;
/// The number of map-and-list pairs around the innermost list of a deep value. That makes 31 of the 32 levels that
/// DynamoDB allows.
const DEEP_PAIR_COUNT: usize = 15;

#[derive(Clone, Copy)]
enum ValueForm {
    Bool,
    /// An empty string or binary value if the program has hard values, and otherwise null.
    EmptyOrNull,
    Set,
    Scalar,
    /// A list, which at the top level is sometimes replaced by a very deep value.
    ListOrDeep,
    List,
    Map,
}

/// The forms that a value can have at any depth, each with its weight.
const FLAT_FORMS: [(ValueForm, u64); 4] =
    [(ValueForm::Bool, 1), (ValueForm::EmptyOrNull, 1), (ValueForm::Set, 2), (ValueForm::Scalar, 5)];
/// The further forms of a value that is nested less deeply than [`DEPTH_MAX`].
const NESTED_FORMS: [(ValueForm, u64); 3] = [(ValueForm::ListOrDeep, 1), (ValueForm::List, 1), (ValueForm::Map, 2)];

impl Generator {
    /// True with a probability of `percent` if the program has hard values, and otherwise never.
    pub fn percent_chance_if_hard(&mut self, percent: u32) -> bool {
        self.rng.chance(percent) && self.world.has_hard_values
    }

    pub fn any_attribute_name(&mut self) -> &'static str {
        let hard = self.rng.one_of(&HARD_NAMES);
        if self.percent_chance_if_hard(40) {
            hard
        } else if self.world.has_everyday_values && self.rng.chance(50) {
            self.rng.one_of(&everyday::NAMES)
        } else {
            self.rng.one_of(&["a", "b", "c"])
        }
    }

    /// A value that a key can have.
    pub fn any_scalar(&mut self, kind: Scalar) -> Value {
        if self.world.has_everyday_values {
            return kind.value(self.rng.one_of(everyday::texts(kind)));
        }
        let listed = self.rng.one_of(pairs(kind).as_flattened());
        if !self.percent_chance_if_hard(80) {
            kind.plain(self.rng.below(10))
        } else if self.rng.chance(35) {
            kind.value(&random_text(&mut self.rng, kind))
        } else {
            kind.value(listed)
        }
    }

    /// A value for the key of an index, which other items are likely to share.
    pub fn any_index_value(&mut self, key: Attribute) -> Value {
        if self.rng.chance(25) {
            return self.any_scalar(key.kind);
        }
        // The group key has few values, so that partitions of an index hold several items. The other key has more, to
        // sort them by.
        let value_count = if key == self.world.group_key { 3 } else { 12 };
        key.kind.plain(self.rng.below(value_count))
    }

    /// A value of any type.
    pub fn any_value(&mut self) -> Value {
        self.any_value_at(0)
    }

    /// A value that is no list or map.
    pub fn any_flat_value(&mut self) -> Value {
        self.any_value_at(DEPTH_MAX)
    }

    /// A value to be nested inside `depth` lists or maps.
    pub fn any_value_at(&mut self, depth: u32) -> Value {
        let is_top_level = depth == 0;
        let kind = self.weighted_choice(&[(Scalar::S, 2), (Scalar::N, 2), (Scalar::B, 1)]);
        let length = if is_top_level && self.percent_chance_if_hard(4) { LONG_COUNT } else { self.rng.below(4) };
        let may_be_empty = kind != Scalar::N && self.world.has_hard_values;

        let mut forms = FLAT_FORMS.to_vec();
        if depth < DEPTH_MAX {
            forms.extend(NESTED_FORMS);
        }
        match self.weighted_choice(&forms) {
            ValueForm::Bool => json!({ "BOOL": self.rng.chance(50) }),
            ValueForm::EmptyOrNull if may_be_empty => kind.value(""),
            ValueForm::EmptyOrNull => json!({ "NULL": true }),
            // A set cannot be empty.
            ValueForm::Set => self.any_set(kind, length + 1),
            ValueForm::Scalar => self.any_scalar(kind),
            ValueForm::ListOrDeep if is_top_level && self.percent_chance_if_hard(8) => self.deep_value(kind),
            ValueForm::ListOrDeep | ValueForm::List => self.any_list(length, depth),
            ValueForm::Map => self.any_map(length, depth),
        }
    }

    /// A set of up to `count` random members, and perhaps also the empty string or empty binary value.
    fn any_set(&mut self, kind: Scalar, count: u64) -> Value {
        let has_empty_member = kind != Scalar::N && self.percent_chance_if_hard(15);
        let mut members: Vec<Value> = (0..count).map(|_| self.any_scalar(kind)).collect();
        if has_empty_member {
            members.push(kind.value(""));
        }
        // A set cannot have a member twice, even in two spellings such as `1.5` and `1.50`.
        let mut texts_by_value = BTreeMap::new();
        for member in &members {
            if let Some(text) = member.get(kind.name()) {
                texts_by_value.insert(canonical(member), text);
            }
        }
        let texts: Vec<&Value> = texts_by_value.into_values().collect();
        json!({ kind.set_name(): texts })
    }

    fn any_list(&mut self, count: u64, depth: u32) -> Value {
        let elements: Vec<Value> = (0..count).map(|_| self.any_value_at(depth + 1)).collect();
        json!({ "L": elements })
    }

    fn any_map(&mut self, count: u64, depth: u32) -> Value {
        let mut entries = Map::new();
        for _ in 0..count {
            let name = self.any_attribute_name();
            entries.insert(name.to_owned(), self.any_value_at(depth + 1));
        }
        json!({ "M": entries })
    }

    fn deep_value(&mut self, kind: Scalar) -> Value {
        let mut value = json!({ "L": [self.any_scalar(kind)] });
        for _ in 0..DEEP_PAIR_COUNT {
            value = json!({ "M": { "a": { "L": [value] } } });
        }
        value
    }
}
