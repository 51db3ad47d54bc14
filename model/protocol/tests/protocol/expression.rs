//! Evaluation and error messages of expressions.

mod conditions;
mod key_conditions;
mod legacy_writes;
mod placeholders;
mod projections;
mod properties;
mod refusals;
mod trees;
mod update_refusals;
mod updates;

use std::collections::BTreeMap;

use lookback_protocol::expression::Placeholders;
use lookback_protocol::number::Number;
use lookback_protocol::value::{AttributeValue, Item};

use crate::{error_message, item, s};

/// A number value. Like `s`, `b`, `ss` and `ns`, it is named after its DynamoDB type descriptor.
pub fn n(text: &str) -> AttributeValue {
    AttributeValue::N(Number::parse(text).unwrap())
}

/// A binary value.
pub fn b(bytes: &[u8]) -> AttributeValue {
    AttributeValue::B(bytes.to_vec().into())
}

/// A string set.
pub fn ss(members: &[&str]) -> AttributeValue {
    AttributeValue::Ss(members.iter().map(|member| (*member).to_owned()).collect())
}

/// A number set.
pub fn ns(members: &[&str]) -> AttributeValue {
    AttributeValue::Ns(members.iter().map(|member| Number::parse(member).unwrap()).collect())
}

pub fn list(values: &[AttributeValue]) -> AttributeValue {
    AttributeValue::list(values.to_vec())
}

pub fn map(entries: &[(&str, AttributeValue)]) -> AttributeValue {
    AttributeValue::map(item(entries))
}

/// The item that most tests use.
pub fn sample_item() -> Item {
    item(&[
        ("pk", s("p")),
        ("num", n("10")),
        ("word", s("banana")),
        ("bin", b(&[1, 2, 3])),
        ("flag", AttributeValue::Bool(true)),
        ("nothing", AttributeValue::Null),
        ("tags", ss(&["green", "red"])),
        ("nums", ns(&["1", "5"])),
        ("letters", list(&[s("a"), s("b"), n("3")])),
        (
            "info",
            map(&[("deep", map(&[("x", n("1"))])), ("arr", list(&[map(&[("v", n("1"))]), map(&[("v", n("2"))])]))]),
        ),
    ])
}

/// The ExpressionAttributeNames (`#n`) and ExpressionAttributeValues (`:v`) of a request.
#[derive(Default)]
pub struct Request {
    pub names: BTreeMap<String, String>,
    pub values: BTreeMap<String, AttributeValue>,
}

impl Request {
    pub fn name(mut self, placeholder: &str, name: &str) -> Self {
        self.names.insert(placeholder.to_owned(), name.to_owned());
        self
    }

    pub fn value(mut self, placeholder: &str, value: AttributeValue) -> Self {
        self.values.insert(placeholder.to_owned(), value);
        self
    }

    pub fn placeholders(&self) -> Placeholders<'_> {
        let names = (!self.names.is_empty()).then_some(&self.names);
        let values = (!self.values.is_empty()).then_some(&self.values);
        Placeholders::new(names, values).unwrap()
    }
}

/// The placeholders that most tests use.
pub fn request() -> Request {
    Request::default()
        .value(":one", n("1"))
        .value(":ten", n("10"))
        .value(":eleven", n("11"))
        .value(":hundred", n("100"))
        .value(":ban", s("ban"))
        .value(":red", s("red"))
        .value(":S", s("S"))
        .value(":NULL", s("NULL"))
        .value(":list", list(&[s("z")]))
        .value(":set", ss(&["red"]))
        .value(":true", AttributeValue::Bool(true))
        .value(":null", AttributeValue::Null)
        .value(":map", map(&[]))
        .value(":bytes", b(&[1, 2]))
        .name("#num", "num")
        .name("#status", "status")
}
