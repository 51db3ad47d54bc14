//! The vaults, points, jobs or plans of one owner, by their ids and in the order of their listings.

use std::collections::BTreeMap;
use std::ops::Bound;

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;

/// When an entry was created, and its serial number. No two entries have the same, and it never changes.
pub(super) type Creation = (i64, u64);

/// What a [`Registry`] holds.
pub(super) trait Entry {
    /// The name, ARN or id by which requests refer to it.
    fn id(&self) -> &str;

    fn creation(&self) -> Creation;
}

#[derive(Debug)]
pub(super) struct Registry<T> {
    entries: BTreeMap<Creation, Box<T>>,
    /// Years of a plan leave hundreds of thousands of points, which are looked up by random ids. Nothing iterates over
    /// this.
    creations: IndexMap<String, Creation, FxBuildHasher>,
}

impl<T> Default for Registry<T> {
    fn default() -> Self {
        Self { entries: BTreeMap::new(), creations: IndexMap::default() }
    }
}

impl<T: Entry> Registry<T> {
    pub fn insert(&mut self, entry: T) -> &mut T {
        let creation = entry.creation();
        self.creations.insert(entry.id().to_owned(), creation);
        let place = self.entries.entry(creation);
        place.insert_entry(Box::new(entry)).into_mut()
    }

    pub fn remove(&mut self, id: &str) -> Option<T> {
        Some(*self.entries.remove(&self.creations.swap_remove(id)?)?)
    }

    pub fn get(&self, id: &str) -> Option<&T> {
        self.created(self.creations.get(id)?)
    }

    pub fn get_mut(&mut self, id: &str) -> Option<&mut T> {
        Some(self.entries.get_mut(self.creations.get(id)?)?)
    }

    pub fn created(&self, creation: &Creation) -> Option<&T> {
        Some(self.entries.get(creation)?)
    }

    pub fn contains(&self, id: &str) -> bool {
        self.creations.contains_key(id)
    }

    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// All entries, the oldest first.
    pub fn values(&self) -> impl Iterator<Item = &T> {
        self.entries.values().map(|it| &**it)
    }

    /// The entries that were created up to `end`.
    pub fn newest_first(&self, end: Bound<Creation>) -> impl Iterator<Item = (Creation, &T)> {
        let entries = self.entries.range((Bound::Unbounded, end)).rev();
        entries.map(|(creation, entry)| (*creation, &**entry))
    }

    /// Whether each entry, and nothing else, is found by its id and by its creation.
    pub fn is_consistent(&self) -> bool {
        let is_found = |(creation, entry): (Creation, &T)| {
            entry.creation() == creation && self.creations.get(entry.id()) == Some(&creation)
        };
        self.entries.len() == self.creations.len() && self.newest_first(Bound::Unbounded).all(is_found)
    }
}
