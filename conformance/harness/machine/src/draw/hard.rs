//! Values and attribute names that a careless store or serialiser changes.

use serde_json::{Value, json};

use super::scalars::composed;
use super::values::plain;
use crate::history::canonical;
use lookback_traffic::rng::SeededRng;

// A store may also take the two of a pair for one.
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
#[rustfmt::skip]
pub(super) const NAMES: [&str; 22] = [
    "__proto__", "constructor", "toString", "a.b", "a b", "A", "PK", "Item", "Keys", "N", "null", "true", "1", "_id", "_deleted",
    "#a", ":a", "a\"b'c\\", "é😀", "a[0]", "a,b", "aws:rep:deleting",
];

pub(super) fn pairs(kind: &str) -> &'static [[&'static str; 2]] {
    match kind {
        "S" => &TEXTS,
        "N" => &NUMBERS,
        _ => &BYTES,
    }
}

/// Values that a cheap test for a change takes for this one: they have its size, its text, its elements or its 64-bit float.
pub(super) fn lookalikes(value: &Value) -> Vec<Value> {
    let Some((kind, inner)) = value.as_object().and_then(|it| it.iter().next()) else {
        return Vec::new();
    };
    match (kind.as_str(), inner) {
        (_, Value::Bool(flag)) => vec![json!({ "BOOL": !flag })],
        ("L", Value::Array(list)) => vec![json!({ "L": Vec::from_iter(list.iter().rev()) })],
        (set, Value::Array(members)) => {
            let kind = set.get(..1).unwrap_or_default();
            let others =
                (0..members.len() as u64).filter_map(|it| plain(kind, it).get(kind).cloned());
            vec![
                json!({ set: Value::from_iter(others) }),
                json!({ "L": Value::from_iter(members.iter().map(|it| json!({ kind: it }))) }),
            ]
        }
        ("M", Value::Object(map)) => {
            let entries = map
                .iter()
                .map(|(name, it)| (name, lookalikes(it).pop().unwrap_or(it.clone())));
            vec![json!({ "M": Value::from_iter(entries) })]
        }
        (kind, Value::String(text)) => {
            let pair = pairs(kind).iter().find(|it| it.contains(&text.as_str()));
            let others = pair.into_iter().flatten().filter(|it| *it != text);
            let close = match kind {
                "N" => text
                    .parse::<i32>()
                    .ok()
                    .map(|it| format!("{it}.00000000000000000001")),
                "S" if !text.contains("${") => Some(text.to_ascii_uppercase()),
                _ => None,
            };
            // Another spelling of a number is no change.
            let others = others
                .copied()
                .chain(close.as_deref())
                .map(|it| json!({ kind: it }))
                .filter(|it| canonical(it) != canonical(value));
            others
                .chain((kind != "S").then(|| json!({ "S": text })))
                .collect()
        }
        _ => Vec::new(),
    }
}

/// For each hard value, the attributes of an item that has it as `a`, in a list, in a map and, if possible, in a set. For each
/// hard name, those of an item that has it at the top level and in a map.
pub(super) fn hard_attributes(rng: &mut SeededRng) -> Vec<Vec<(&'static str, Value)>> {
    let placed = |value: Value| {
        vec![
            ("l", json!({ "L": [value, value] })),
            ("m", json!({ "M": { "a": value } })),
            ("a", value),
        ]
    };
    let mut items = Vec::new();
    let mut others = vec![
        json!({ "NULL": true }),
        json!({ "BOOL": false }),
        json!({ "L": [] }),
        json!({ "M": {} }),
    ];
    for kind in ["S", "N", "B"] {
        let set = |texts: &[&str]| json!({ format!("{kind}S"): texts });
        let drawn = Vec::from_iter((0..6).map(|_| composed(rng, kind)));
        let singles = drawn
            .iter()
            .map(String::as_str)
            .chain((kind != "N").then_some(""));
        for mut texts in pairs(kind)
            .iter()
            .map(|it| it.to_vec())
            .chain(singles.map(|it| vec![it]))
        {
            texts.dedup_by_key(|it| canonical(&json!({ kind: it })));
            items.extend(
                texts
                    .iter()
                    .map(|it| [placed(json!({ kind: it })), vec![("b", set(&texts))]].concat()),
            );
        }
        // These digits are a string, a number and base64.
        others.extend([json!({ kind: "1234" }), set(&["1234"])]);
    }
    for value in others {
        // A map whose only entry is named after its type looks like a value that is already marshalled.
        let entries = value
            .as_object()
            .into_iter()
            .flatten()
            .map(|(kind, _)| (kind, value.clone()));
        items.extend([json!({ "M": Value::from_iter(entries) }), value].map(placed));
    }
    items.extend(NAMES.map(|name| {
        vec![
            (name, plain("S", 1)),
            ("a", json!({ "M": { name: plain("S", 2) } })),
        ]
    }));
    items
}
