//! Parses items with ion-rs, as an independent check of the Ion writer.

use ion_rs::{Element, IonType, Struct, Value};
use lookback_protocol::wire::{WireItem, WireValue};

/// Parses the item in one line of an Ion data file.
pub fn item(line: &[u8]) -> WireItem {
    let line = Element::read_one(line).unwrap();
    let item = line.as_struct().and_then(|line| line.get("Item"));
    members(item.and_then(Element::as_struct).unwrap())
}

fn members(members: &Struct) -> WireItem {
    let member = |(name, value): (&ion_rs::Symbol, &Element)| (name.text().unwrap().to_owned(), self::value(value));
    members.fields().map(member).collect()
}

fn value(element: &Element) -> WireValue {
    match element.value() {
        Value::Null(IonType::Null) => WireValue::Null(true),
        Value::Bool(boolean) => WireValue::Bool(*boolean),
        Value::Decimal(_) => WireValue::N(number(element)),
        Value::String(text) => WireValue::S(text.text().to_owned()),
        Value::Blob(bytes) => WireValue::B(bytes.as_ref().to_vec()),
        Value::Struct(inner) => WireValue::M(members(inner)),
        Value::List(values) => {
            let text = |member: &Element| member.as_string().unwrap().to_owned();
            let bytes = |member: &Element| member.as_blob().unwrap().to_vec();
            match element.annotations().first() {
                None => WireValue::L(values.iter().map(value).collect()),
                Some("$dynamodb_SS") => WireValue::Ss(values.iter().map(text).collect()),
                Some("$dynamodb_NS") => WireValue::Ns(values.iter().map(number).collect()),
                Some("$dynamodb_BS") => WireValue::Bs(values.iter().map(bytes).collect()),
                Some(other) => panic!("{other} is not a set annotation"),
            }
        }
        other => panic!("{other:?} is not an attribute value"),
    }
}

fn number(element: &Element) -> String {
    let number = element.as_decimal().unwrap();
    let coefficient = number.coefficient();
    let sign = if coefficient.is_negative() { "-" } else { "" };
    format!("{sign}{}e{}", coefficient.magnitude(), number.exponent())
}
