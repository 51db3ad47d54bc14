//! The set of visited search states.

use std::hash::{BuildHasher, Hash, Hasher};

use hashbrown::HashTable;
use rustc_hash::FxBuildHasher;

use crate::register::ValueId;

/// A search state without its bit set of applied operations.
#[derive(Clone, Copy, Debug)]
struct Entry {
    step: usize,
    value: ValueId,
    /// The previous entry with the same step, value and required writes.
    before: Option<u32>,
}

/// All visited states.
#[derive(Debug)]
pub(super) struct VisitedStates {
    entries: Vec<Entry>,
    bits: Vec<u64>,
    /// The latest entry for each combination of step, value and required writes.
    last: HashTable<u32>,
    /// The word offsets at which the bits of required writes, of reads and of optional writes end.
    write_words: usize,
    read_to: usize,
    words: usize,
}

impl VisitedStates {
    pub fn new(write_words: usize, read_words: usize, words: usize) -> Self {
        Self {
            entries: Vec::new(),
            bits: Vec::new(),
            last: HashTable::new(),
            write_words,
            read_to: write_words + read_words,
            words,
        }
    }

    /// Adds a state; returns false if a visited state dominates it.
    pub fn insert(&mut self, step: usize, value: ValueId, bits: &[u64]) -> bool {
        let (writes, rest) = bits.split_at_checked(self.write_words).unwrap_or_default();
        let hash = hash(step, value, writes);
        let Self { entries, last, .. } = self;
        let all_bits = &self.bits;
        let (words, write_words) = (self.words, self.write_words);
        let is_match = |index: &u32| {
            let entry = entries.get(*index as usize);
            entry.is_some_and(|it| it.step == step && it.value == value)
                && of(all_bits, words, *index).get(..write_words) == Some(writes)
        };
        let found = last.find_mut(hash, is_match);
        let mut next = found.as_deref().copied();
        let reads = self.read_to - write_words;
        while let Some(index) = next {
            let known = of(all_bits, words, index).get(write_words..);
            if dominates(known.unwrap_or_default(), rest, reads) {
                return false;
            }
            next = entries.get(index as usize).and_then(|entry| entry.before);
        }
        let new = u32::try_from(entries.len()).unwrap_or(u32::MAX);
        let before = match found {
            Some(last) => Some(std::mem::replace(last, new)),
            None => {
                last.insert_unique(hash, new, |index| {
                    let bits = of(all_bits, words, *index);
                    let writes = bits.get(..write_words).unwrap_or_default();
                    match entries.get(*index as usize) {
                        Some(entry) => self::hash(entry.step, entry.value, writes),
                        None => 0,
                    }
                });
                None
            }
        };
        entries.push(Entry {
            step,
            value,
            before,
        });
        self.bits.extend_from_slice(bits);
        true
    }
}

fn of(bits: &[u64], words: usize, index: u32) -> &[u64] {
    let from = index as usize * words;
    bits.get(from..from + words).unwrap_or_default()
}

fn hash(step: usize, value: ValueId, writes: &[u64]) -> u64 {
    let mut hasher = FxBuildHasher.build_hasher();
    step.hash(&mut hasher);
    value.hash(&mut hasher);
    writes.hash(&mut hasher);
    hasher.finish()
}

/// Whether `known` has a superset of the reads and a subset of the optional writes of `other`.
fn dominates(known: &[u64], other: &[u64], reads: usize) -> bool {
    known
        .iter()
        .zip(other)
        .enumerate()
        .all(|(word, (known, other))| {
            if word < reads {
                other & !known == 0
            } else {
                known & !other == 0
            }
        })
}
