//! The items that benchmarks write and read. The standard item has seven attributes of three types and 1,024 bytes by
//! DynamoDB's size rules (ITEM-006). The small item has 100 bytes, so that millions of versions fit into memory.

use lookback_protocol::wire::{WireItem, WireValue};

/// The size of every standard [`item`], by DynamoDB's size rules.
pub const ITEM_SIZE_BYTES: usize = 1_024;

/// The name of the partition key attribute.
pub const HASH_ATTRIBUTE: &str = "AlbumId";

const TITLE_ATTRIBUTE: &str = "Title";

/// The length of `Notes` that brings the item to [`ITEM_SIZE_BYTES`].
const NOTES_BYTES: usize = 915;

/// The standard 1 KB item with this number.
pub fn item(number: u32) -> WireItem {
    let text = |text: &str| WireValue::S(text.to_owned());
    let attributes = [
        ("Artist", text("The Second Quartet")),
        ("InStock", WireValue::Bool(true)),
        ("Notes", WireValue::S(notes(number))),
        ("Price", WireValue::N("19.95".to_owned())),
        (TITLE_ATTRIBUTE, WireValue::S(format!("Recordings, volume {number:010}"))),
        ("Year", WireValue::N("1959".to_owned())),
    ];
    let mut item = key(number);
    item.extend(to_wire_item(attributes));
    item
}

/// The key of the item with this number.
pub fn key(number: u32) -> WireItem {
    to_wire_item([(HASH_ATTRIBUTE, WireValue::S(format!("album-{number:010}")))])
}

fn to_wire_item<const N: usize>(attributes: [(&str, WireValue); N]) -> WireItem {
    attributes.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

/// A text that differs from item to item.
fn notes(number: u32) -> String {
    let mut notes = format!("{number:010} ").repeat(NOTES_BYTES / 11 + 1);
    notes.truncate(NOTES_BYTES);
    notes
}

#[cfg(test)]
mod tests {
    use super::*;
    use lookback_protocol::value::item_size_bytes;
    use lookback_protocol::wire::item_from_wire;

    #[test]
    fn every_item_has_the_stated_size() {
        for number in [0, 1, 999_999, u32::MAX] {
            let item = item_from_wire(item(number)).unwrap();
            assert_eq!(item_size_bytes(&item), ITEM_SIZE_BYTES, "item {number}");
        }
    }

    #[test]
    fn items_differ_in_more_than_their_key() {
        assert_ne!(item(1).get("Notes"), item(2).get("Notes"));
    }
}
