//! The key attributes of tables and indexes, and helpers that build keys and items from them.
//!
//! A *plain* value is a simple one derived from a number, as opposed to the edge cases in `draw::hard`.

use serde_json::{Value, json};

use crate::Item;

/// A type that the attribute of a key can have: bytes, a number or a string.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
pub enum Scalar {
    B,
    N,
    S,
}

impl Scalar {
    /// Its name in DynamoDB JSON.
    pub fn name(self) -> &'static str {
        self.into()
    }

    pub fn from_name(name: &str) -> Option<Self> {
        let all = [Self::B, Self::N, Self::S];
        all.into_iter().find(|it| it.name() == name)
    }

    /// The name of a set of such values in DynamoDB JSON.
    pub fn set_name(self) -> &'static str {
        match self {
            Self::B => "BS",
            Self::N => "NS",
            Self::S => "SS",
        }
    }

    /// The value of this type that is written as `text`.
    pub fn value(self, text: &str) -> Value {
        json!({ self.name(): text })
    }

    /// A value that no service has trouble with. Different numbers give different values.
    pub fn plain(self, number: u64) -> Value {
        self.value(&self.plain_text(number))
    }

    /// The text of a [plain](Self::plain) value.
    pub fn plain_text(self, number: u64) -> String {
        match self {
            // Any eight digits are base64.
            Self::B => format!("{number:08}"),
            Self::N => number.to_string(),
            Self::S => format!("k{number}"),
        }
    }
}

/// An attribute in the key of a table or of an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Attribute {
    pub name: &'static str,
    pub kind: Scalar,
}

impl Attribute {
    pub const fn new(name: &'static str, kind: Scalar) -> Self {
        Self { name, kind }
    }

    /// Whether the item has this attribute with a valid key value: of the right type, and not empty.
    pub fn has_valid_value_in(self, item: &Item) -> bool {
        let Some(value) = item.get(self.name) else {
            return false;
        };
        value.get(self.kind.name()).is_some_and(|text| text != "")
    }

    /// Whether a table with an index on this attribute accepts the item.
    pub fn admits(self, item: &Item) -> bool {
        !item.contains_key(self.name) || self.has_valid_value_in(item)
    }

    /// Gives an item this attribute, with a [plain](Scalar::plain) value.
    pub fn set_plain(self, item: &mut Item, number: u64) {
        item.insert(self.name.to_owned(), self.kind.plain(number));
    }
}

/// The key with this number, made of [plain](Scalar::plain) values. If there is a sort key, `per_partition` consecutive
/// numbers share a partition. For example, the number 7 with 3 per partition gives the partition key 2 and the sort
/// key 7.
pub fn numbered_key(schema: &[Attribute], number: u64, per_partition: u64) -> Item {
    let mut key = Item::new();
    if let [partition_key, _sort_key] = schema {
        partition_key.set_plain(&mut key, number / per_partition);
    }
    // The last attribute makes the key unique. It is the sort key, or the partition key if that is the only one.
    if let Some(last) = schema.last() {
        last.set_plain(&mut key, number);
    }
    key
}

/// A copy of an item with further attributes, which replace those of the same names.
pub fn with_attributes<'a>(item: &Item, attributes: impl IntoIterator<Item = (&'a str, Value)>) -> Item {
    let mut item = item.clone();
    for (name, value) in attributes {
        item.insert(name.to_owned(), value);
    }
    item
}
