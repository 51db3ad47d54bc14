//! Digests of an item in DynamoDB JSON, computed without building the item.
//!
//! Strings without escapes, numbers, Booleans and shallow documents are hashed in place. Every other attribute goes
//! through the full parser, which also decides what is invalid.

use std::borrow::Cow;

use lookback_protocol::key::KeyType;
use lookback_protocol::number::Number;
use lookback_protocol::value::AttributeValue;
use lookback_protocol::wire::{WireValue, item_from_wire};
use serde_json::{Map, Value};

use super::tokens::Tokens;
use super::{Digest, HashSeed, combine_ordered, combine_unordered, hash_bytes, hash_number, hash_value};
use crate::laws::KeyNames;
use crate::verify::KeyKinds;

/// Deeper documents are left to the full parser, which knows DynamoDB's limit.
const DEPTH_MAX: usize = 8;
/// Longer attribute names are left to the full parser, which knows DynamoDB's limit.
const NAME_BYTES_MAX: usize = 255;

/// The type and size in bytes of a value that could be a key.
type KeyShape = Option<(KeyType, usize)>;

/// One top-level attribute of an item.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct JsonAttribute<'t> {
    pub name: Cow<'t, str>,
    /// Its text, such as `"id":{"S":"a"}`.
    pub text: &'t str,
    /// Its digest, equal to that from [`Digest::of_attribute`].
    pub digest: Digest,
    /// The type and size in bytes, if the value could be a key: a number, or a non-empty string or binary.
    pub key_shape: Option<(KeyType, usize)>,
}

/// The attributes of an item with their digests.
#[derive(Clone, Debug)]
pub struct JsonItem<'t>(Vec<JsonAttribute<'t>>);

impl<'t> JsonItem<'t> {
    /// Reads an item. Returns `None` if it is invalid or has a name twice.
    pub fn read(text: &'t str) -> Option<Self> {
        let (mut reader, mut item) = (Tokens::new(text), Self(Vec::with_capacity(8)));
        item.read_next_item(&mut reader)?;
        reader.rest().is_empty().then_some(item)
    }

    /// Reads the response of a Scan or Query in one pass, and passes each item to `visit`.
    ///
    /// Returns the members other than `Items`, or `None` if the page is invalid, which may be discovered only after
    /// some items were visited.
    ///
    /// # Errors
    /// The first error of `visit`.
    pub fn read_page<E>(
        text: &'t str,
        mut visit: impl FnMut(&Self) -> Result<(), E>,
    ) -> Result<Option<Map<String, Value>>, E> {
        let (mut reader, mut item) = (Tokens::new(text), Self(Vec::new()));
        let (mut members, mut visit_result) = (Map::new(), Ok(()));
        let mut read_member = |reader: &mut Tokens<'t>| {
            let name: String = reader.deserialize()?;
            reader.expect(b':')?;
            let value = if name == "Items" {
                reader.expect(b'[')?;
                reader.members(b']', |reader| {
                    item.read_next_item(reader)?;
                    visit_result = visit(&item);
                    visit_result.is_ok().then_some(())
                })?;
                Value::Null
            } else {
                reader.deserialize()?
            };
            members.insert(name, value).is_none().then_some(())
        };
        let is_valid = reader.expect(b'{').is_some()
            && reader.members(b'}', &mut read_member).is_some()
            && reader.rest().trim_ascii().is_empty();
        visit_result?;
        Ok((is_valid && members.remove("Items").is_some()).then_some(members))
    }

    /// Replaces the attributes by those of the next item.
    fn read_next_item(&mut self, reader: &mut Tokens<'t>) -> Option<()> {
        let attributes = &mut self.0;
        attributes.clear();
        reader.expect(b'{')?;
        reader.members(b'}', |reader| {
            attributes.push(reader.attribute()?);
            Some(())
        })?;
        let is_ascending = |all: &[JsonAttribute<'_>]| all.is_sorted_by(|a, b| a.name < b.name);
        if !is_ascending(attributes) {
            attributes.sort_unstable_by(|a, b| a.name.cmp(&b.name));
            // After sorting, only a repeated name breaks the strict order.
            is_ascending(attributes).then_some(())?;
        }
        Some(())
    }

    /// All attributes, ordered by name.
    pub fn attributes(&self) -> &[JsonAttribute<'t>] {
        &self.0
    }

    /// The attribute with this name.
    pub fn get(&self, name: &str) -> Option<&JsonAttribute<'t>> {
        self.0.iter().find(|attribute| attribute.name == name)
    }

    /// The digest and the types of the key. `None` if an attribute is missing or cannot be a key.
    pub fn key(&self, names: &KeyNames) -> Option<(Digest, KeyKinds)> {
        let hash = self.get(&names.hash)?;
        let hash_kind = Some(hash.key_shape?.0);
        let Some(range) = &names.range else {
            return Some((Digest::of_attributes([hash.digest]), [hash_kind, None]));
        };
        let range = self.get(range)?;
        Some((Digest::of_attributes([hash.digest, range.digest]), [hash_kind, Some(range.key_shape?.0)]))
    }

    /// Appends the key as DynamoDB JSON.
    pub fn write_key(&self, names: &KeyNames, text: &mut String) {
        text.push('{');
        for (index, attribute) in names.iter().filter_map(|name| self.get(name)).enumerate() {
            if index > 0 {
                text.push(',');
            }
            text.push_str(attribute.text);
        }
        text.push('}');
    }

    /// The item's digest, equal to that from [`Digest::of`].
    pub fn digest(&self) -> Digest {
        Digest::of_attributes(self.0.iter().map(|attribute| attribute.digest))
    }
}

impl<'t> Tokens<'t> {
    fn attribute(&mut self) -> Option<JsonAttribute<'t>> {
        let start = *self;
        let (name, digest, key_shape) = match self.hash_attribute_in_place(0) {
            Some((name, digest, key_shape)) => (Cow::Borrowed(name), digest, key_shape),
            None => {
                *self = start;
                self.parsed_attribute()?
            }
        };
        let text = self.text_since(start)?;
        Some(JsonAttribute { name, text, digest: Digest(digest), key_shape })
    }

    /// The slow path: reads an attribute with the full parser.
    fn parsed_attribute(&mut self) -> Option<(Cow<'t, str>, u128, KeyShape)> {
        let name: String = self.deserialize()?;
        self.expect(b':')?;
        let item = item_from_wire([(name, self.deserialize::<WireValue>()?)].into()).ok()?;
        let (name, parsed) = item.into_iter().next()?;
        let key_shape = match &parsed {
            AttributeValue::S(text) if !text.is_empty() => Some((KeyType::S, text.len())),
            AttributeValue::B(binary) if !binary.is_empty() => Some((KeyType::B, binary.len())),
            AttributeValue::N(number) => Some((KeyType::N, number.size_bytes())),
            _ => None,
        };
        let digest = super::hash_attribute(&name, &parsed);
        Some((Cow::Owned(name), digest, key_shape))
    }

    /// The fast path: hashes an attribute in place. Returns `None` if it needs the full parser.
    fn hash_attribute_in_place(&mut self, depth: usize) -> Option<(&'t str, u128, KeyShape)> {
        let name = self.unescaped_string().filter(|name| (1..=NAME_BYTES_MAX).contains(&name.len()))?;
        // Strings are the commonest values, and services write them without white space.
        let (digest, key_shape) = if self.accept(br#":{"S":"#) {
            let string = self.string_value()?;
            self.expect(b'}')?;
            string
        } else {
            self.expect(b':')?;
            self.hash_value_in_place(depth)?
        };
        Some((name, super::hash_with_name(name, digest), key_shape))
    }

    fn hash_value_in_place(&mut self, depth: usize) -> Option<(u128, KeyShape)> {
        self.expect(b'{')?;
        let descriptor = self.unescaped_string()?;
        self.expect(b':')?;
        let result = match descriptor.as_bytes() {
            b"S" => self.string_value()?,
            b"N" => {
                let parsed = Number::parse(self.unescaped_string()?).ok()?;
                (hash_number(&parsed), Some((KeyType::N, parsed.size_bytes())))
            }
            b"BOOL" => (hash_value(&AttributeValue::Bool(self.deserialize()?)), None),
            b"M" if depth < DEPTH_MAX => (self.hash_map_in_place(depth + 1)?, None),
            b"L" if depth < DEPTH_MAX => (self.hash_list_in_place(depth + 1)?, None),
            _ => return None,
        };
        self.expect(b'}')?;
        Some(result)
    }

    #[inline]
    fn string_value(&mut self) -> Option<(u128, KeyShape)> {
        let text = self.unescaped_string()?;
        let key_shape = (!text.is_empty()).then_some((KeyType::S, text.len()));
        Some((hash_bytes(HashSeed::String, text.as_bytes()), key_shape))
    }

    fn hash_map_in_place(&mut self, depth: usize) -> Option<u128> {
        let mut members = Vec::new();
        self.expect(b'{')?;
        self.members(b'}', |reader| {
            members.push(reader.hash_attribute_in_place(depth)?);
            Some(())
        })?;
        members.sort_unstable_by_key(|(name, ..)| *name);
        let are_distinct = members.is_sorted_by(|previous, next| previous.0 < next.0);
        are_distinct.then(|| combine_unordered(HashSeed::Map, members.iter().map(|member| member.1)))
    }

    fn hash_list_in_place(&mut self, depth: usize) -> Option<u128> {
        let mut digest = hash_bytes(HashSeed::List, &[]);
        self.expect(b'[')?;
        self.members(b']', |reader| {
            digest = combine_ordered(HashSeed::ListElement, digest, reader.hash_value_in_place(depth)?.0);
            Some(())
        })?;
        Some(digest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ITEM: &str = r#"{"id":{"S":"é x"}, "n":{"N":"-1.50e3"},"a\n":{"S":"\""},"bin":{"B":"MQ=="},"set":{"NS":["1","2"]},"doc":{"M":{"k":{"L":[{"BOOL":true},{"S":""},{"M":{}},{"L":[]}]},"1":{"N":"0"}}},"null":{"NULL":true}}"#;

    fn digest_by_full_parser(text: &str) -> Option<Digest> {
        Some(Digest::of(&item_from_wire(serde_json::from_str(text).ok()?).ok()?))
    }

    #[test]
    fn the_fast_path_agrees_with_the_full_parser_on_every_single_character_edit() {
        assert!(digest_by_full_parser(ITEM).is_some());
        for (position, old) in ITEM.char_indices() {
            for new in ["", " ", "\n", "\"", "\\", ",", ":", "{", "}", "]", "1", "S", "N", &old.to_string()] {
                let text = format!("{}{new}{}", &ITEM[..position], &ITEM[position + old.len_utf8()..]);
                assert_eq!(JsonItem::read(&text).map(|item| item.digest()), digest_by_full_parser(&text), "{text}");
            }
        }
    }

    #[test]
    fn depth_is_limited_as_in_the_full_parser() {
        for depth in 0..40 {
            let text = format!(r#"{{"a":{}{{"N":"1"}}{}}}"#, r#"{"L":["#.repeat(depth), "]}".repeat(depth));
            assert_eq!(JsonItem::read(&text).map(|item| item.digest()), digest_by_full_parser(&text), "{depth}");
        }
    }

    fn read_page(text: &str) -> Option<(Vec<Digest>, Value)> {
        let mut digests = Vec::new();
        let members = JsonItem::read_page(text, |item| {
            digests.push(item.digest());
            Ok::<(), ()>(())
        });
        Some((digests, members.unwrap()?.into()))
    }

    #[test]
    fn read_page_visits_each_item_and_returns_the_other_members() {
        let page = format!(
            r#" {{"Count":2, "It\u0065ms" : [ {ITEM} , {{"a":{{"N":"1"}}}} ],"LastEvaluatedKey":{{"Items":{{"S":"]"}}}}}} "#
        );
        let digests = [ITEM, r#"{"a":{"N":"1"}}"#].map(|item| digest_by_full_parser(item).unwrap());
        let members = serde_json::json!({"Count": 2, "LastEvaluatedKey": {"Items": {"S": "]"}}});
        assert_eq!(read_page(&page), Some((digests.to_vec(), members)));
        for (length, _) in page.trim_end().char_indices() {
            assert_eq!(read_page(&page[..length]), None, "{length}");
        }
    }

    #[test]
    fn invalid_pages_are_rejected() {
        assert!(read_page(r#"{"Items":[]}"#).is_some());
        for page in [
            r#"{"Count":0}"#,
            r#"{"Items":null}"#,
            r#"{"Items":[{"a":{"N":"x"}}]}"#,
            r#"{"Items":[{},]}"#,
            r#"{"Items":[],"Items":[]}"#,
            r#"{"Items":[],"LastEvaluatedKey":{},"LastEvaluatedKey":null}"#,
            r#"{"Items":[]}{}"#,
        ] {
            assert_eq!(read_page(page), None, "{page}");
        }
    }

    #[test]
    fn read_page_stops_at_the_first_visitor_error() {
        let mut visits = 0;
        let result = JsonItem::read_page(r#"{"Items":[{},{}]}"#, |_| {
            visits += 1;
            Err("disk full")
        });
        assert_eq!((result, visits), (Err("disk full"), 1));
    }

    #[test]
    fn a_repeated_name_is_rejected() {
        assert!(JsonItem::read(r#"{"a":{"N":"1"},"b":{"N":"1"},"a":{"N":"2"}}"#).is_none());
    }
}
