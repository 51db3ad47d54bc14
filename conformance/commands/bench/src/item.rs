//! The table that is measured, and its items: each has five attributes and 1,024 bytes as DynamoDB counts them, and a
//! hundred items share a partition key.

use serde_json::{Value, json};

/// How many items share a partition key.
pub const GROUP: usize = 100;

/// The body of a CreateTable request.
pub fn table(name: &str) -> Value {
    json!({
        "TableName": name,
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [
            {"AttributeName": "Album", "AttributeType": "S"},
            {"AttributeName": "Track", "AttributeType": "S"},
        ],
        "KeySchema": [
            {"AttributeName": "Album", "KeyType": "HASH"},
            {"AttributeName": "Track", "KeyType": "RANGE"},
        ],
    })
}

/// The name of the table that has an index, without the run's prefix.
pub(crate) const INDEXED_TABLE: &str = "indexed";
/// That table's global index. Each partition of the index has one item from each partition of the table.
pub(crate) const INDEX: &str = "by-track";

/// Like [`table`], with [`INDEX`].
pub(crate) fn indexed_table(name: &str) -> Value {
    let mut table = table(name);
    if let Some(Value::Array(definitions)) = table.get_mut("AttributeDefinitions") {
        definitions.push(json!({"AttributeName": "Year", "AttributeType": "N"}));
    }
    let index = json!({
        "IndexName": INDEX,
        "KeySchema": [
            {"AttributeName": "Track", "KeyType": "HASH"},
            {"AttributeName": "Year", "KeyType": "RANGE"},
        ],
        "Projection": {"ProjectionType": "ALL"},
    });
    if let Value::Object(fields) = &mut table {
        fields.insert("GlobalSecondaryIndexes".to_owned(), json!([index]));
    }
    table
}

/// The key of the item with this number.
pub fn key(number: usize) -> Value {
    json!({"Album": {"S": album(number / GROUP)}, "Track": {"S": track(number)}})
}

/// The partition key of partition number `group`, which holds [`GROUP`] consecutive items. The key attribute is
/// `Album`.
pub fn album(group: usize) -> String {
    format!("album-{group:07}")
}

/// The sort key of the item with this number.
pub(crate) fn track(number: usize) -> String {
    format!("track-{:02}", number % GROUP)
}

/// The item with this number; `version` differs from write to write.
pub fn item(number: usize, version: usize) -> Value {
    json!({
        "Album": {"S": album(number / GROUP)},
        "Track": {"S": track(number)},
        "Plays": {"N": "0"},
        "Year": {"N": "1959"},
        "Notes": {"S": format!("{version:09} {}", notes(number))},
    })
}

/// Moderately compressible text, so that services that compress do realistic work.
fn notes(number: usize) -> String {
    const WORDS: [&str; 16] = [
        "quartet", "blue", "river", "in", "the", "second", "night", "of", "a", "horn", "slow", "and", "bright", "take",
        "seven", "on",
    ];
    let mut text = String::with_capacity(NOTES_BYTES + 8);
    let mut state = number as u64 | 1;
    while text.len() < NOTES_BYTES {
        // A linear congruential generator, whose top four bits select the word.
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        text.push_str(WORDS.get((state >> 60) as usize).unwrap_or(&"a"));
        text.push(' ');
    }
    text.truncate(NOTES_BYTES);
    text
}

/// The text length that brings the item to 1,024 bytes.
const NOTES_BYTES: usize = 964;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_item_has_the_same_size() {
        for number in [0, 1, 99, 12_345, 99_999] {
            let item = item(number, 7);
            let bytes = item.as_object().unwrap().iter().map(|(name, value)| {
                let (kind, value) = value.as_object().unwrap().iter().next().unwrap();
                // DynamoDB counts a number as one byte per two digits, plus one byte.
                let value = value.as_str().unwrap();
                name.len() + if kind == "N" { value.len().div_ceil(2) + 1 } else { value.len() }
            });
            assert_eq!(bytes.sum::<usize>(), 1_024);
        }
    }
}
