//! The set of visited search states, with pruning of dominated states. A *required* write certainly took effect; an
//! *optional* one has an unknown outcome. A state is a position in the time-ordered starts and ends of operations, the
//! item's value, and a bit set of the operations that are already linearized.

use std::hash::{BuildHasher, Hash, Hasher};

use hashbrown::HashTable;
use rustc_hash::FxBuildHasher;

use crate::register::ValueId;

/// A search state without its bit set of linearized operations.
#[derive(Clone, Copy, Debug)]
struct Entry {
    position: usize,
    value: ValueId,
    /// The previous entry with the same event position, value and required writes.
    previous: Option<u32>,
}

#[derive(Debug)]
pub(super) struct VisitedStates {
    entries: Vec<Entry>,
    /// The bit sets of all entries, concatenated.
    bits: Vec<u64>,
    /// The latest entry for each combination of event position, value and required writes.
    latest_by_key: HashTable<u32>,
    /// The number of 64-bit words at the start of a bit set that record required writes.
    write_words: usize,
    /// The word offset at which the bits of reads end and those of optional writes begin.
    read_words_end: usize,
    /// The size of one state's bit set, in 64-bit words.
    words_per_state: usize,
}

impl VisitedStates {
    pub fn new(write_words: usize, read_words: usize, words_per_state: usize) -> Self {
        Self {
            entries: Vec::new(),
            bits: Vec::new(),
            latest_by_key: HashTable::new(),
            write_words,
            read_words_end: write_words + read_words,
            words_per_state,
        }
    }

    /// Adds a state; returns false if a visited state dominates it, that is, can be continued in every way that it can.
    pub fn insert(&mut self, position: usize, value: ValueId, bits: &[u64]) -> bool {
        let (writes, read_and_optional_bits) = bits.split_at_checked(self.write_words).unwrap_or_default();
        let hash = hash(position, value, writes);
        let Self { entries, latest_by_key, .. } = self;
        let all_bits = &self.bits;
        let (words_per_state, write_words) = (self.words_per_state, self.write_words);
        let is_match = |index: &u32| {
            let entry = entries.get(*index as usize);
            entry.is_some_and(|it| it.position == position && it.value == value)
                && bits_of_entry(all_bits, words_per_state, *index).get(..write_words) == Some(writes)
        };
        let found = latest_by_key.find_mut(hash, is_match);
        let mut next = found.as_deref().copied();
        let read_words = self.read_words_end - write_words;
        while let Some(index) = next {
            let visited = bits_of_entry(all_bits, words_per_state, index).get(write_words..);
            if dominates(visited.unwrap_or_default(), read_and_optional_bits, read_words) {
                return false;
            }
            next = entries.get(index as usize).and_then(|entry| entry.previous);
        }
        let new_index = u32::try_from(entries.len()).unwrap_or(u32::MAX);
        let previous = match found {
            Some(latest) => Some(std::mem::replace(latest, new_index)),
            None => {
                latest_by_key.insert_unique(hash, new_index, |index| {
                    let bits = bits_of_entry(all_bits, words_per_state, *index);
                    let writes = bits.get(..write_words).unwrap_or_default();
                    match entries.get(*index as usize) {
                        Some(entry) => self::hash(entry.position, entry.value, writes),
                        None => 0,
                    }
                });
                None
            }
        };
        entries.push(Entry { position, value, previous });
        self.bits.extend_from_slice(bits);
        true
    }
}

fn bits_of_entry(bits: &[u64], words_per_state: usize, index: u32) -> &[u64] {
    let from = index as usize * words_per_state;
    bits.get(from..from + words_per_state).unwrap_or_default()
}

fn hash(position: usize, value: ValueId, writes: &[u64]) -> u64 {
    let mut hasher = FxBuildHasher.build_hasher();
    position.hash(&mut hasher);
    value.hash(&mut hasher);
    writes.hash(&mut hasher);
    hasher.finish()
}

/// Whether `visited` has a superset of the reads and a subset of the optional writes of `candidate`.
fn dominates(visited: &[u64], candidate: &[u64], read_words: usize) -> bool {
    visited.iter().zip(candidate).enumerate().all(|(word, (visited, candidate))| {
        if word < read_words { candidate & !visited == 0 } else { visited & !candidate == 0 }
    })
}
