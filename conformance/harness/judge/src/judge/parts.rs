//! Splits wrong items into *parts*: single attributes or elements. Two builds are compared part by part, so that a
//! newly wrong attribute shows even in an item that was already wrong.

use std::sync::Arc;

use lookback_findings::equality::{differing_names, key_text};
use lookback_findings::finding::{Damage, Got, Mismatch, Wanted, WrongPart, checksum};
use serde_json::{Map, Value};

use super::elements::wrong_places;
use super::generated::format_brief;
use super::wrong::{ComparedItems, FoundItem, Wrong};

fn checksum_of(value: &Value) -> String {
    checksum("", "", &value.to_string())
}

impl ComparedItems {
    /// The parts of some of this read's wrong items.
    pub(super) fn parts<'w>(&self, wrongs: impl Iterator<Item = &'w Wrong>) -> Arc<[WrongPart]> {
        let is_lack = |it: &Wrong| matches!(it.mismatch, Mismatch::Missing | Mismatch::Unreadable);
        // A failed or empty read is wrong as a whole, so it gets no credit for lacking the items that must be absent.
        if self.is_aborted || (self.is_all_missing() && self.wrongs.iter().all(is_lack)) {
            return wrongs.take(1).map(|it| it.part(None, &[])).collect();
        }
        wrongs.flat_map(Wrong::parts).collect()
    }
}

impl Wrong {
    fn part(&self, key: Option<&Value>, within: &[&str]) -> WrongPart {
        WrongPart {
            key: key.map(key_text),
            within: within.iter().map(|it| (*it).to_owned()).collect(),
            damage: match self.mismatch {
                Mismatch::Missing => Damage::Missing,
                Mismatch::Changed => Damage::Changed,
                _ => Damage::Other,
            },
            wanted: self.wanted.clone(),
            got: self.got.clone(),
            found_checksum: None,
        }
    }

    fn parts(&self) -> Vec<WrongPart> {
        let key = Some(&self.key);
        let parts = match (self.mismatch, &self.expected, &self.found) {
            (Mismatch::Unreadable, ..) => vec![self.part(None, &["readable"])],
            (Mismatch::Misordered, ..) => vec![self.part(None, &["order"])],
            (Mismatch::Repeated, ..) => vec![self.part(key, &["once"])],
            // One pattern of `lack` can rule out several items.
            (Mismatch::Extra, _, FoundItem::Items(items)) => {
                let keys = items.iter().map(|it| self.key_of(it));
                keys.map(|it| self.part(Some(&it), &[])).collect()
            }
            (_, FoundItem::Items(expected), FoundItem::Items(found)) => {
                self.of_item("item", expected.first(), found.first())
            }
            (_, FoundItem::Record { .. }, FoundItem::Record { .. }) => {
                let images = self.expected.images().into_iter().zip(self.found.images());
                let named = ["OldImage", "NewImage"].into_iter().zip(images);
                named.flat_map(|(name, (expected, found))| self.of_item(name, expected, found)).collect()
            }
            _ => Vec::new(),
        };
        match parts.is_empty() {
            true => vec![self.part(key, &[])],
            false => parts,
        }
    }

    fn key_of(&self, item: &Value) -> Value {
        let names = self.key.as_object().into_iter().flat_map(Map::keys);
        Value::from_iter(names.filter_map(|name| Some((name, item.get(name)?.clone()))))
    }

    /// A part for each attribute or element that differs, or one for the whole if only one side has the item or image.
    fn of_item(&self, noun: &str, expected: Option<&Value>, found: Option<&Value>) -> Vec<WrongPart> {
        let label = format!("the {noun} {}", format_brief(&self.key));
        let whole = |damage, wanted, got| WrongPart {
            damage,
            wanted: Wanted::Words(wanted),
            got: Got::Words(got),
            found_checksum: found.map(checksum_of),
            ..self.part(Some(&self.key), &[noun])
        };
        let (expected, found) = match (expected, found) {
            (Some(expected), Some(found)) => (expected, found),
            (None, None) => return Vec::new(),
            (Some(_), None) => return vec![whole(Damage::Missing, label, "nothing".to_owned())],
            (None, Some(found)) => {
                return vec![whole(Damage::Other, format!("not {label}"), format_brief(found))];
            }
        };
        let names = Vec::from_iter(differing_names(Some(expected), found));
        // The item's own description covers only its first wrong attribute, but points into a long or nested value. So
        // it is reused if there is only one.
        let reuses_description = names.len() == 1 && noun == "item";
        let mut parts = Vec::new();
        for name in names {
            let [expected, found] = [expected, found].map(|it| it.get(name));
            let mut attribute = self.part(Some(&self.key), &[noun, name]);
            attribute.found_checksum = found.map(checksum_of);
            if !reuses_description {
                let value = expected.map_or("nothing".to_owned(), format_brief);
                let name = format_brief(&name.as_str().into());
                attribute.wanted = Wanted::Words(format!("{value} in the attribute {name} of {label}"));
                attribute.got = Got::Words(found.map_or("no such attribute".to_owned(), format_brief));
            }
            for (below, damage) in wrong_places(expected, found) {
                parts.push(WrongPart {
                    within: [attribute.within.clone(), below].concat(),
                    damage,
                    ..attribute.clone()
                });
            }
        }
        parts
    }
}
