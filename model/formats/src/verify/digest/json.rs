//! Digests of an item in DynamoDB JSON, computed without building the item.
//!
//! Plain strings, numbers, flags and shallow documents are hashed where they lie. Every other attribute goes through the
//! full parser, which also decides what is invalid.

use std::borrow::Cow;

use lookback_protocol::key::KeyType;
use lookback_protocol::number::Number;
use lookback_protocol::value::AttributeValue;
use lookback_protocol::wire::{WireValue, item_from_wire};
use serde::de::DeserializeOwned;

use super::{Digest, Kind, bytes, number, pair, unordered, value};
use crate::laws::KeyNames;
use crate::verify::KeyKinds;

/// Deeper documents are left to the full parser, which knows DynamoDB's limit.
const DEPTH_MAX: usize = 8;
/// Longer names are left to the full parser, for the same reason.
const NAME_BYTES_MAX: usize = 255;

/// The type and size in bytes of a value that could be a key.
type KeyShape = Option<(KeyType, usize)>;

/// One top-level attribute of an item.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct JsonAttribute<'t> {
    /// Its name.
    pub name: Cow<'t, str>,
    /// Its text, such as `"id":{"S":"a"}`.
    pub text: &'t str,
    /// As [`Digest::of_attribute`].
    pub digest: Digest,
    /// The type and size in bytes, for a number and for a string or binary that is not empty.
    pub key_shape: Option<(KeyType, usize)>,
}

/// The attributes of an item with their digests.
#[derive(Clone, Debug)]
pub struct JsonItem<'t>(Vec<JsonAttribute<'t>>);

impl<'t> JsonItem<'t> {
    /// Reads an item. Returns `None` if it is invalid or has a name twice.
    pub fn read(text: &'t str) -> Option<Self> {
        let mut reader = Reader(text);
        let mut attributes = Vec::with_capacity(8);
        reader.expect(b'{')?;
        reader.members(b'}', |reader| {
            attributes.push(reader.attribute()?);
            Some(())
        })?;
        if !attributes.is_sorted_by(|one, next| one.name < next.name) {
            attributes.sort_unstable_by(|one, other| one.name.cmp(&other.name));
            attributes
                .is_sorted_by(|one, next| one.name < next.name)
                .then_some(())?;
        }
        reader.0.is_empty().then_some(Self(attributes))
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
        Some((
            Digest::of_attributes([hash.digest, range.digest]),
            [hash_kind, Some(range.key_shape?.0)],
        ))
    }

    /// Appends the key as DynamoDB JSON.
    pub fn write_key(&self, names: &KeyNames, text: &mut String) {
        text.push('{');
        for (number, attribute) in names.iter().filter_map(|name| self.get(name)).enumerate() {
            if number > 0 {
                text.push(',');
            }
            text.push_str(attribute.text);
        }
        text.push('}');
    }

    /// As [`Digest::of`].
    pub fn digest(&self) -> Digest {
        Digest::of_attributes(self.0.iter().map(|attribute| attribute.digest))
    }
}

/// The unread text.
#[derive(Clone, Copy)]
struct Reader<'t>(&'t str);

impl<'t> Reader<'t> {
    /// Consumes `token`, and the white space before it.
    #[inline]
    fn expect(&mut self, token: u8) -> Option<()> {
        loop {
            match *self.0.as_bytes().first()? {
                first if first == token => return self.skip(1),
                b' ' | b'\t' | b'\r' | b'\n' => self.skip(1)?,
                _ => return None,
            }
        }
    }

    #[inline]
    fn skip(&mut self, count: usize) -> Option<()> {
        self.0 = self.0.get(count..)?;
        Some(())
    }

    /// Reads comma-separated members up to and including `end`.
    fn members(&mut self, end: u8, mut member: impl FnMut(&mut Self) -> Option<()>) -> Option<()> {
        if self.expect(end).is_some() {
            return Some(());
        }
        loop {
            member(self)?;
            if self.expect(b',').is_none() {
                return self.expect(end);
            }
        }
    }

    /// A string without escapes.
    #[inline]
    fn plain_string(&mut self) -> Option<&'t str> {
        self.expect(b'"')?;
        let length = self
            .0
            .bytes()
            .position(|byte| matches!(byte, b'"' | b'\\' | ..b' '))?;
        let (text, rest) = self.0.split_at_checked(length)?;
        (rest.as_bytes().first() == Some(&b'"')).then_some(())?;
        self.skip(length + 1)?;
        Some(text)
    }

    fn parsed<T: DeserializeOwned>(&mut self) -> Option<T> {
        let mut values = serde_json::Deserializer::from_str(self.0).into_iter();
        let parsed = values.next()?.ok()?;
        self.skip(values.byte_offset())?;
        Some(parsed)
    }

    fn attribute(&mut self) -> Option<JsonAttribute<'t>> {
        let start = *self;
        let (name, digest, key_shape) = match self.plain_attribute(0) {
            Some((name, digest, key_shape)) => (Cow::Borrowed(name), digest, key_shape),
            None => {
                *self = start;
                self.parsed_attribute()?
            }
        };
        let text = start.0.get(..start.0.len() - self.0.len())?;
        Some(JsonAttribute {
            name,
            text,
            digest: Digest(digest),
            key_shape,
        })
    }

    fn parsed_attribute(&mut self) -> Option<(Cow<'t, str>, u128, KeyShape)> {
        let name: String = self.parsed()?;
        self.expect(b':')?;
        let item = item_from_wire([(name, self.parsed::<WireValue>()?)].into()).ok()?;
        let (name, parsed) = item.into_iter().next()?;
        let key_shape = match &parsed {
            AttributeValue::S(text) if !text.is_empty() => Some((KeyType::S, text.len())),
            AttributeValue::B(binary) if !binary.is_empty() => Some((KeyType::B, binary.len())),
            AttributeValue::N(number) => Some((KeyType::N, number.size_bytes())),
            _ => None,
        };
        let digest = super::attribute(&name, &parsed);
        Some((Cow::Owned(name), digest, key_shape))
    }

    fn plain_attribute(&mut self, depth: usize) -> Option<(&'t str, u128, KeyShape)> {
        let name = self
            .plain_string()
            .filter(|name| (1..=NAME_BYTES_MAX).contains(&name.len()))?;
        self.expect(b':')?;
        let (digest, key_shape) = self.plain_value(depth)?;
        Some((name, super::named(name, digest), key_shape))
    }

    fn plain_value(&mut self, depth: usize) -> Option<(u128, KeyShape)> {
        self.expect(b'{')?;
        let descriptor = self.plain_string()?;
        self.expect(b':')?;
        let result = match descriptor.as_bytes() {
            b"S" => {
                let text = self.plain_string()?;
                (
                    bytes(Kind::String, text.as_bytes()),
                    (!text.is_empty()).then_some((KeyType::S, text.len())),
                )
            }
            b"N" => {
                let parsed = Number::parse(self.plain_string()?).ok()?;
                (number(&parsed), Some((KeyType::N, parsed.size_bytes())))
            }
            b"BOOL" => (value(&AttributeValue::Bool(self.parsed()?)), None),
            b"M" if depth < DEPTH_MAX => (self.plain_map(depth + 1)?, None),
            b"L" if depth < DEPTH_MAX => (self.plain_list(depth + 1)?, None),
            _ => return None,
        };
        self.expect(b'}')?;
        Some(result)
    }

    fn plain_map(&mut self, depth: usize) -> Option<u128> {
        let mut members = Vec::new();
        self.expect(b'{')?;
        self.members(b'}', |reader| {
            members.push(reader.plain_attribute(depth)?);
            Some(())
        })?;
        members.sort_unstable_by_key(|(name, ..)| *name);
        let are_distinct = members.is_sorted_by(|one, next| one.0 < next.0);
        are_distinct.then(|| unordered(Kind::Map, members.iter().map(|member| member.1)))
    }

    fn plain_list(&mut self, depth: usize) -> Option<u128> {
        let mut digest = bytes(Kind::List, &[]);
        self.expect(b'[')?;
        self.members(b']', |reader| {
            digest = pair(Kind::Pair, digest, reader.plain_value(depth)?.0);
            Some(())
        })?;
        Some(digest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ITEM: &str = r#"{"id":{"S":"é x"}, "n":{"N":"-1.50e3"},"a\n":{"S":"\""},"bin":{"B":"MQ=="},"set":{"NS":["1","2"]},"doc":{"M":{"k":{"L":[{"BOOL":true},{"S":""},{"M":{}},{"L":[]}]},"1":{"N":"0"}}},"null":{"NULL":true}}"#;

    fn by_full_parser(text: &str) -> Option<Digest> {
        Some(Digest::of(
            &item_from_wire(serde_json::from_str(text).ok()?).ok()?,
        ))
    }

    #[test]
    fn every_edit_of_one_character_is_read_as_the_full_parser_reads_it() {
        assert!(by_full_parser(ITEM).is_some());
        for (position, old) in ITEM.char_indices() {
            for new in [
                "",
                " ",
                "\n",
                "\"",
                "\\",
                ",",
                ":",
                "{",
                "}",
                "]",
                "1",
                "S",
                "N",
                &old.to_string(),
            ] {
                let text = format!(
                    "{}{new}{}",
                    &ITEM[..position],
                    &ITEM[position + old.len_utf8()..]
                );
                assert_eq!(
                    JsonItem::read(&text).map(|item| item.digest()),
                    by_full_parser(&text),
                    "{text}"
                );
            }
        }
    }

    #[test]
    fn depth_is_limited_as_in_the_full_parser() {
        for depth in 0..40 {
            let text = format!(
                r#"{{"a":{}{{"N":"1"}}{}}}"#,
                r#"{"L":["#.repeat(depth),
                "]}".repeat(depth)
            );
            assert_eq!(
                JsonItem::read(&text).map(|item| item.digest()),
                by_full_parser(&text),
                "{depth}"
            );
        }
    }

    #[test]
    fn a_repeated_name_is_rejected() {
        assert!(JsonItem::read(r#"{"a":{"N":"1"},"b":{"N":"1"},"a":{"N":"2"}}"#).is_none());
    }
}
