//! A string interner.

use std::hash::BuildHasher;

use hashbrown::HashTable;
use rustc_hash::FxBuildHasher;

use super::builder::to_id;

/// Strings with consecutive ids in insertion order. They share one buffer, because most are too short to justify an
/// allocation.
#[derive(Debug, Default)]
pub(super) struct StringInterner {
    joined: String,
    /// The end offset of each string.
    ends: Vec<usize>,
    /// The ids, hashed by their string.
    ids: HashTable<u32>,
}

impl StringInterner {
    /// Returns the id of a string, adding it if it is new.
    pub fn insert(&mut self, text: &str) -> u32 {
        let hash = FxBuildHasher.hash_one(text);
        if let Some(existing) = self.find_hashed(hash, text) {
            return existing;
        }
        let new = to_id(self.ends.len());
        self.joined.push_str(text);
        self.ends.push(self.joined.len());
        let (joined, ends) = (&self.joined, &self.ends);
        self.ids
            .insert_unique(hash, new, |id| FxBuildHasher.hash_one(string_at(joined, ends, *id).unwrap_or_default()));
        new
    }

    /// The id of a string, if it is present.
    pub fn find(&self, text: &str) -> Option<u32> {
        self.find_hashed(FxBuildHasher.hash_one(text), text)
    }

    /// The string with this id.
    pub fn get(&self, id: u32) -> Option<&str> {
        string_at(&self.joined, &self.ends, id)
    }

    pub fn len(&self) -> usize {
        self.ends.len()
    }

    fn find_hashed(&self, hash: u64, text: &str) -> Option<u32> {
        let is_match = |id: &u32| self.get(*id) == Some(text);
        self.ids.find(hash, is_match).copied()
    }
}

fn string_at<'t>(joined: &'t str, ends: &[usize], id: u32) -> Option<&'t str> {
    let index = id as usize;
    let to = *ends.get(index)?;
    let from = match index.checked_sub(1) {
        Some(before) => *ends.get(before)?,
        None => 0,
    };
    joined.get(from..to)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strings_and_ids_round_trip() {
        let mut texts = StringInterner::default();
        let strings: Vec<String> = (0..1_000).map(|id| format!("{id:x}")).collect();
        for (id, text) in strings.iter().enumerate() {
            assert_eq!(texts.find(text), None);
            assert_eq!(texts.insert(text) as usize, id);
        }
        for (id, text) in strings.iter().enumerate() {
            assert_eq!(texts.insert(text) as usize, id);
            assert_eq!(texts.get(id as u32), Some(&**text));
        }
        assert_eq!(texts.len(), 1_000);
        assert_eq!(texts.get(1_000), None);
    }

    #[test]
    fn the_empty_string_can_be_interned() {
        let mut texts = StringInterner::default();
        assert_eq!([texts.insert(""), texts.insert("a")], [0, 1]);
        assert_eq!([texts.get(0), texts.get(1)], [Some(""), Some("a")]);
        assert_eq!(texts.insert(""), 0);
    }
}
