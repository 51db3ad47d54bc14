//! Storage keys, which order items by hash value and then by primary key.
//!
//! A storage key is the hash value as eight hexadecimal digits, followed by the encoded primary key in hexadecimal. The
//! order does not depend on the partitions, so a scan can resume after a split.

use lookback_protocol::item_op::ItemRules;
use lookback_protocol::value::Item;

/// The hash value of an item, or of a key.
pub fn hash_of(rules: &ItemRules, item: &Item) -> Option<u32> {
    let value = item.get(&rules.key.hash.name)?;
    let prefix = rules.key.hash_prefix(value).ok()?;
    Some(mix_bits(crc32fast::hash(&prefix)))
}

/// The storage key of an item or of a primary key.
pub fn storage_key_of(rules: &ItemRules, item: &Item) -> Option<String> {
    let key = rules.key.key_of_item(item).ok()?;
    let hash = hash_of(rules, item)?;
    let mut storage_key = String::with_capacity(8 + 2 * key.as_bytes().len());
    for byte in hash.to_be_bytes().iter().chain(key.as_bytes()) {
        for digit in [byte >> 4, byte & 0xf] {
            storage_key.push(char::from_digit(digit.into(), 16)?);
        }
    }
    Some(storage_key)
}

/// Spreads the hashes of short, similar keys over the whole range.
fn mix_bits(hash: u32) -> u32 {
    let hash = (hash ^ (hash >> 16)).wrapping_mul(0x85eb_ca6b);
    let hash = (hash ^ (hash >> 13)).wrapping_mul(0xc2b2_ae35);
    hash ^ (hash >> 16)
}
