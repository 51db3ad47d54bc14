//! *Hard* values and attribute names: edge cases that a careless store or serialiser alters, or confuses with each
//! other. `keys`, `values`, `items` and the bursts put them into random programs.
//!
//! [`TEXTS`], [`NUMBERS`] and [`BYTES`] list pairs. Most pairs are distinct values that are easy to confuse, such as
//! "Ann" and "ann". The exception is `1.5` and `1.50`, which are one number written in two ways. The runner expands
//! `${repeat:k:1023}` to 1,023 times "k".

use lookback_machine::attribute::Scalar;
use lookback_machine::canonical::{canonical, type_and_content};
use lookback_traffic::rng::SeededRng;
use serde_json::{Map, Value, json};

use super::scalars::random_text;

#[rustfmt::skip]
const TEXTS: [[&str; 2]; 24] = [
    ["Ann", "ann"], ["Ann", "Ann "], ["b", " b"], ["\u{e9}", "e\u{301}"], ["😀", "😁"], ["c\0d", "c\0e"], ["f\ng", "f\\ng"],
    ["h i", "h%20i"], ["j+k", "j k"], ["7", "007"], ["1e3", "1000"], ["null", "NULL"], ["true", "NaN"], ["l\r\nm", "l\nm"],
    ["n\u{2028}o", "n\u{85}o"], ["\"p\"", "p\"\"'q"], ["r\\", "r\\u0041"], ["s,t;u|v\tw", "<x>&amp;"], ["\u{ffff}", "~\u{7f}\u{1}"],
    ["{\"N\":\"1\"}", "2020-02-02T02:02:02Z"], ["y\u{feff}", "/* 漢字 */ //"], ["${repeat:k:1023}a", "${repeat:k:1023}b"],
    ["N/A", "None"], ["0x1F", "-Infinity"],
];
#[rustfmt::skip]
const NUMBERS: [[&str; 2]; 11] = [
    ["9007199254740992", "9007199254740993"], ["7.25", "7.5"], ["-3", "3"], ["0", "1E-130"], ["10", "100"], ["1.5", "1.50"],
    ["1.0000000000000000000000000000000000001", "1.0000000000000000000000000000000000002"], ["9.9E+125", "-9.9E+125"],
    ["-99999999999999999999999999999999999999", "18446744073709551616"], ["0.00000012", "-0.1"], ["2E+21", "2147483648"],
];
#[rustfmt::skip]
const BYTES: [[&str; 2]; 8] = [
    ["/w==", "/g=="], ["YQ==", "YQA="], ["AA==", "AAA="], ["YWFh", "ywfh"], ["//8=", "++//"], ["Cg==", "DQo="], ["WVE9PQ==", "gMM="],
    // Longer than a line of MIME's base64.
    ["AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8gISIjJCUmJygpKissLS4vMDEyMzQ1Njc4OTo7gA==",
     "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8gISIjJCUmJygpKissLS4vMDEyMzQ1Njc4OTo7gQ=="],
];
/// Attribute names with a special meaning in JavaScript, in expressions, in a file format or in a service's internal
/// storage.
#[rustfmt::skip]
pub(super) const HARD_NAMES: [&str; 22] = [
    "__proto__", "constructor", "toString", "a.b", "a b", "A", "PK", "Item", "Keys", "N", "null", "true", "1", "_id", "_deleted",
    "#a", ":a", "a\"b'c\\", "é😀", "a[0]", "a,b", "aws:rep:deleting",
];
/// How many random values of each type are used, beside the listed ones.
const RANDOM_VALUE_COUNT: usize = 6;

/// The attributes of one item, without its key.
type Attributes = Vec<(&'static str, Value)>;

/// The texts of the hard values of a type, in pairs that a store may take for one value.
pub(super) fn pairs(kind: Scalar) -> &'static [[&'static str; 2]] {
    match kind {
        Scalar::S => &TEXTS,
        Scalar::N => &NUMBERS,
        Scalar::B => &BYTES,
    }
}

/// Different values that a naive change detector would consider equal to `value`, because they have the same size,
/// text, elements or 64-bit float.
pub(super) fn lookalikes(value: &Value) -> Vec<Value> {
    let Some((type_name, content)) = type_and_content(value) else {
        return Vec::new();
    };
    let scalar = Scalar::from_name(type_name);
    // The types of sets are SS, NS and BS.
    let member_type = type_name.strip_suffix('S').and_then(Scalar::from_name);
    match content {
        Value::Bool(flag) => vec![json!({ "BOOL": !flag })],
        Value::String(text) if let Some(kind) = scalar => lookalikes_of_scalar(kind, text),
        Value::Array(members) if let Some(kind) = member_type => lookalikes_of_set(kind, members),
        Value::Array(elements) => {
            let reversed: Vec<&Value> = elements.iter().rev().collect();
            vec![json!({ "L": reversed })]
        }
        Value::Object(entries) => vec![lookalike_of_map(entries)],
        _ => Vec::new(),
    }
}

/// A map with the same names, in which each value is replaced by a lookalike if it has one.
fn lookalike_of_map(entries: &Map<String, Value>) -> Value {
    let mut changed = Map::new();
    for (name, entry) in entries {
        let lookalike = lookalikes(entry).pop();
        changed.insert(name.clone(), lookalike.unwrap_or_else(|| entry.clone()));
    }
    json!({ "M": changed })
}

/// For example, the number `10` gives `100` (its pair), `10.00000000000000000001` (the same float), and the string
/// "10".
fn lookalikes_of_scalar(kind: Scalar, text: &str) -> Vec<Value> {
    let mut values = Vec::new();
    if let Some(pair) = pairs(kind).iter().find(|pair| pair.contains(&text)) {
        values.extend(pair.map(|other| kind.value(other)));
    }
    if kind == Scalar::N
        && let Ok(number) = text.parse::<i32>()
    {
        values.push(kind.value(&format!("{number}.00000000000000000001")));
    }
    // Converting to upper case would break a template such as `${repeat:…}`.
    if kind == Scalar::S && !text.contains("${") {
        values.push(kind.value(&text.to_ascii_uppercase()));
    }
    // Drop the values that DynamoDB considers equal to the original, such as `1.50` for `1.5`.
    let own = canonical(&kind.value(text));
    values.retain(|value| canonical(value) != own);
    if kind != Scalar::S {
        values.push(Scalar::S.value(text));
    }
    values
}

/// A set of the same size with other members, and a list of the same members.
fn lookalikes_of_set(kind: Scalar, members: &[Value]) -> Vec<Value> {
    let mut other_members = Vec::new();
    let mut elements = Vec::new();
    for (position, member) in members.iter().enumerate() {
        other_members.push(kind.plain_text(position as u64));
        elements.push(json!({ kind.name(): member }));
    }
    vec![json!({ kind.set_name(): other_members }), json!({ "L": elements })]
}

/// The attributes of one item for each hard value, and of one for each hard name. Each has an attribute `a`.
pub(super) fn hard_attributes(rng: &mut SeededRng) -> Vec<Attributes> {
    let mut items = Vec::new();
    for kind in [Scalar::S, Scalar::N, Scalar::B] {
        items.extend(with_hard_scalars(rng, kind));
    }
    for value in values_of_every_type() {
        // A map whose only entry is named after the type of its value looks as if it had been marshalled twice.
        if let Some((type_name, _)) = type_and_content(&value) {
            items.push(in_every_place(json!({ "M": { type_name: value } })));
        }
        items.push(in_every_place(value));
    }
    for name in HARD_NAMES {
        let in_map = json!({ "M": { name: Scalar::S.plain(2) } });
        items.push(vec![(name, Scalar::S.plain(1)), ("a", in_map)]);
    }
    items
}

/// An item for each hard value of a type. It also has the value in a set, together with the other one of its pair.
fn with_hard_scalars(rng: &mut SeededRng, kind: Scalar) -> Vec<Attributes> {
    let random_texts: Vec<String> = (0..RANDOM_VALUE_COUNT).map(|_| random_text(rng, kind)).collect();
    // Each listed pair is a set of two, and each other value a set of one.
    let mut sets: Vec<Vec<&str>> = pairs(kind).iter().map(|pair| pair.to_vec()).collect();
    sets.extend(random_texts.iter().map(|text| vec![text.as_str()]));
    if kind != Scalar::N {
        sets.push(vec![""]);
    }
    let mut items = Vec::new();
    for mut members in sets {
        // A set cannot have two spellings of one number.
        members.dedup_by_key(|text| canonical(&kind.value(text)));
        for text in &members {
            let mut attributes = in_every_place(kind.value(text));
            attributes.push(("b", json!({ kind.set_name(): members })));
            items.push(attributes);
        }
    }
    items
}

/// One value of each of DynamoDB's ten types. They are as alike as they can be, so that only the type tells them apart.
fn values_of_every_type() -> Vec<Value> {
    let mut values = vec![json!({ "NULL": true }), json!({ "BOOL": false }), json!({ "L": [] }), json!({ "M": {} })];
    for kind in [Scalar::S, Scalar::N, Scalar::B] {
        // These digits are a string, a number and base64.
        values.push(kind.value("1234"));
        values.push(json!({ kind.set_name(): ["1234"] }));
    }
    values
}

/// A value in a list, in a map, and as the attribute `a`.
fn in_every_place(value: Value) -> Attributes {
    vec![("l", json!({ "L": [value, value] })), ("m", json!({ "M": { "a": value } })), ("a", value)]
}
