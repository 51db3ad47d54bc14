//! Validates the records in an export's data files.

use lookback_protocol::export::{Change, ExportRecord};
use lookback_protocol::key::KeyType;
use lookback_protocol::value::{AttributeValue, ITEM_SIZE_BYTES_MAX, Item, item_size_bytes};

use super::{Digest, JsonItem};
use crate::format::Format;
use crate::laws::KeyNames;
use crate::manifest::{ExportKind, View};

/// Whether an export's records are items (a full export) or changes (an incremental one).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// Items (EXPORT-FORMAT-019).
    Items,
    /// Changes (EXPORT-FORMAT-020).
    Changes {
        /// Which images the records contain.
        view: View,
        /// The first instant of the period, in microseconds since the Unix epoch.
        from_us: i64,
        /// The end of the period, which is not part of it.
        to_us: i64,
    },
}

impl From<ExportKind> for Shape {
    fn from(kind: ExportKind) -> Self {
        match kind {
            ExportKind::Full { .. } => Self::Items,
            ExportKind::Incremental { from, to, view } => Self::Changes { view, from_us: from.0, to_us: to.0 },
        }
    }
}

/// The types of the key attributes of a record, in the order of [`KeyNames`]. The second is `None` if there is no range
/// attribute, and both are if the names of the key attributes are unknown.
pub type KeyKinds = [Option<KeyType>; 2];

/// The settings with which each line of a data file is validated.
#[derive(Clone, Debug)]
pub struct RecordRules {
    /// The file format.
    pub format: Format,
    /// The expected record type.
    pub shape: Shape,
    /// The names of the table's key attributes, which a full export does not record. Without them, only identical items
    /// are detected as duplicates.
    pub key: Option<KeyNames>,
    /// Whether to compute digests of whole items and of old and new images, which is the most expensive step.
    pub images: bool,
}

/// The digests of a valid record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordDigests {
    /// The digest of the key attributes, or of the whole item if their names are unknown.
    pub key: Digest,
    /// The types of the key attributes.
    pub kinds: KeyKinds,
    /// A change's old image, if [`RecordRules::images`] is set.
    pub old: Option<Digest>,
    /// The item or a change's new image, if [`RecordRules::images`] is set.
    pub new: Option<Digest>,
}

impl RecordRules {
    /// Validates a line, given without its line feed, and returns its digests.
    ///
    /// # Errors
    /// A message that explains why the line is invalid.
    pub fn scan(&self, line: &[u8]) -> Result<RecordDigests, String> {
        self.validate_record(line, false)
    }

    /// Like [`RecordRules::scan`], for an export with a ProjectionExpression: images may lack key attributes.
    ///
    /// # Errors
    /// A message that explains why the line is invalid.
    pub fn scan_projected(&self, line: &[u8]) -> Result<RecordDigests, String> {
        self.validate_record(line, true)
    }

    /// Fast path for a valid item in JSON. An item is never larger than its text, so a short line needs no size check.
    fn validate_json_item(&self, line: &[u8]) -> Option<RecordDigests> {
        let can_use_fast_path =
            self.shape == Shape::Items && self.format == Format::DynamoDbJson && line.len() < ITEM_SIZE_BYTES_MAX;
        let text = line.strip_prefix(b"{\"Item\":").filter(|_| can_use_fast_path)?.strip_suffix(b"}")?;
        let item = JsonItem::read(str::from_utf8(text).ok()?)?;
        let digest = item.digest();
        let (key, kinds) = match &self.key {
            Some(names) => item.key(names)?,
            None => (digest, [None, None]),
        };
        Some(RecordDigests { key, kinds, old: None, new: self.images.then_some(digest) })
    }

    fn validate_record(&self, line: &[u8], is_projected: bool) -> Result<RecordDigests, String> {
        if let Some(digests) = self.validate_json_item(line) {
            return Ok(digests);
        }
        match (self.shape, self.format.read_record(line)?) {
            (Shape::Items, ExportRecord::Item(item)) => self.validate_item(&item),
            (Shape::Changes { view, from_us, to_us }, ExportRecord::Change(change)) => {
                let at_us = change.write_timestamp_us;
                if !(from_us..to_us).contains(&at_us) {
                    return Err(format!(
                        "WriteTimestampMicros {at_us} is outside of the period from {from_us} to {to_us}"
                    ));
                }
                self.validate_change(view, &change, is_projected)
            }
            (Shape::Items, _) => Err("a change in a full export".to_owned()),
            (Shape::Changes { .. }, _) => Err("an item in an incremental export".to_owned()),
        }
    }

    fn validate_item(&self, item: &Item) -> Result<RecordDigests, String> {
        check_size(item)?;
        let new = self.images.then(|| Digest::of(item));
        let (key, kinds) = match &self.key {
            Some(names) => key_digest_and_types(names, item)?,
            None => (new.unwrap_or_else(|| Digest::of(item)), [None, None]),
        };
        Ok(RecordDigests { key, kinds, old: None, new })
    }

    fn validate_change(&self, view: View, change: &Change, is_projected: bool) -> Result<RecordDigests, String> {
        let names = match &self.key {
            Some(names) => names.clone(),
            None => KeyNames::of_keys(&change.keys).ok_or_else(|| wrong_keys_message(&change.keys))?,
        };
        if change.keys.len() != names.iter().count() {
            return Err(wrong_keys_message(&change.keys));
        }
        let (key, kinds) = key_digest_and_types(&names, &change.keys).map_err(|reason| format!("Keys: {reason}"))?;
        for (member, image) in [("OldImage", &change.old_image), ("NewImage", &change.new_image)] {
            let Some(image) = image else { continue };
            check_size(image).map_err(|reason| format!("{member}: {reason}"))?;
            for (name, value) in change.keys.iter() {
                if !image.get(name).map_or(is_projected, |found| found == value) {
                    return Err(format!("{member} differs from Keys in {name}"));
                }
            }
        }
        match (view, &change.old_image, &change.new_image) {
            (View::NewImage, Some(_), _) => {
                return Err("an OldImage in an export with NEW_IMAGE".to_owned());
            }
            (View::NewAndOldImages, None, None) => {
                return Err("neither OldImage nor NewImage: a record needs at least one image".to_owned());
            }
            _ => {}
        }
        let digest = |image: &Option<std::sync::Arc<Item>>| {
            let image = image.as_deref().filter(|_| self.images);
            image.map(Digest::of)
        };
        Ok(RecordDigests { key, kinds, old: digest(&change.old_image), new: digest(&change.new_image) })
    }
}

fn wrong_keys_message(keys: &Item) -> String {
    let names: Vec<&str> = keys.iter().map(|(name, _)| name.as_str()).collect();
    format!("Keys does not match the table's key attributes: {}", names.join(", "))
}

/// No item is larger than 400 KB (ITEM-006).
fn check_size(item: &Item) -> Result<(), String> {
    let bytes = item_size_bytes(item);
    if bytes > ITEM_SIZE_BYTES_MAX {
        return Err(format!("the item has {bytes} bytes, more than 400 KB"));
    }
    Ok(())
}

fn key_digest_and_types(names: &KeyNames, item: &Item) -> Result<(Digest, KeyKinds), String> {
    let attribute = |name: &str| -> Result<(Digest, KeyType), String> {
        let value = item.get(name).ok_or_else(|| format!("the key attribute {name} is missing"))?;
        let kind = match value {
            AttributeValue::S(text) if !text.is_empty() => KeyType::S,
            AttributeValue::B(bytes) if !bytes.is_empty() => KeyType::B,
            AttributeValue::N(_) => KeyType::N,
            AttributeValue::S(_) | AttributeValue::B(_) => {
                return Err(format!("the key attribute {name} is empty"));
            }
            other => {
                return Err(format!("the key attribute {name} has the type {}", other.descriptor()));
            }
        };
        Ok((Digest::of_attribute(name, value), kind))
    };
    let (hash, hash_kind) = attribute(&names.hash)?;
    let range = names.range.as_deref().map(attribute).transpose()?;
    let digests = std::iter::once(hash).chain(range.map(|(digest, _)| digest));
    Ok((Digest::of_attributes(digests), [Some(hash_kind), range.map(|(_, kind)| kind)]))
}
