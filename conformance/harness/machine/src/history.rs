//! The versions of a table's items, and what a read at some time may therefore return.
//!
//! Times here are seconds since the start of the program, counting only its waits. Requests take time too, but that
//! only moves two steps further apart. So a write that is a minute from a read by these times is at least a minute from
//! it on any service.
//!
//! Each table of the expected state has a [`TableHistory`]. The *candidates* of a key are the items that it may hold,
//! where `None` means no item. There are several if the outcome is uncertain, as for an item that may have expired.

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::Item;
use crate::canonical::{KeyId, key_id};
use crate::contents::{KeyEntry, PossibleItems, TableContents};

#[derive(Clone, Default)]
pub struct TableHistory {
    timelines: BTreeMap<KeyId, KeyTimeline>,
}

/// What one key has held.
#[derive(Clone)]
struct KeyTimeline {
    key: Rc<Item>,
    /// Oldest first. The first entry is a placeholder for the initial state, in which the key has no item.
    versions: Vec<Version>,
}

#[derive(Clone)]
struct Version {
    written_s: i64,
    candidates: PossibleItems,
}

/// The times from `from_s` to `to_s`, both included. A read sees each item as it was at one of them.
#[derive(Clone, Copy)]
pub struct ReadInterval {
    pub from_s: i64,
    pub to_s: i64,
}

/// An item that was written in a period, as it was at the start and at the end.
pub struct PeriodRecord {
    pub key: Rc<Item>,
    pub old: Option<Rc<Item>>,
    pub new: Option<Rc<Item>>,
}

impl ReadInterval {
    /// Later than every write.
    pub const END: Self = Self { from_s: i64::MAX, to_s: i64::MAX };

    /// The times that are less than `tolerance_s` from `at_s`.
    pub fn around(at_s: i64, tolerance_s: i64) -> Self {
        Self { from_s: at_s - tolerance_s + 1, to_s: at_s + tolerance_s - 1 }
    }
}

impl KeyTimeline {
    fn new(key: &Item) -> Self {
        let without_item = Version { written_s: i64::MIN, candidates: vec![None] };
        Self { key: Rc::new(key.clone()), versions: vec![without_item] }
    }

    /// The candidates of the last version before the interval, and of all versions in it.
    fn during(&self, interval: ReadInterval) -> PossibleItems {
        let earlier_count = self.versions.partition_point(|version| version.written_s < interval.from_s);
        let last_before_interval = earlier_count.saturating_sub(1);
        let mut candidates = PossibleItems::new();
        for version in self.versions.iter().skip(last_before_interval) {
            if version.written_s > interval.to_s {
                break;
            }
            candidates.extend_from_slice(&version.candidates);
        }
        candidates.dedup();
        candidates
    }

    fn write_count(&self, until_s: i64) -> usize {
        let version_count = self.versions.partition_point(|it| it.written_s <= until_s);
        // The first version is the placeholder, and no write.
        version_count - 1
    }
}

impl TableHistory {
    /// Notes a write, after which the key holds one of the candidates.
    pub fn record(&mut self, key: &Item, written_s: i64, candidates: PossibleItems) {
        let timeline = self.timelines.entry(key_id(key)).or_insert_with(|| KeyTimeline::new(key));
        timeline.versions.push(Version { written_s, candidates });
    }

    fn versions(&self, key: &Item) -> &[Version] {
        match self.timelines.get(&key_id(key)) {
            Some(timeline) => &timeline.versions,
            None => &[],
        }
    }

    /// What a key may hold after its last write.
    pub fn latest(&self, key: &Item) -> &[Option<Rc<Item>>] {
        match self.versions(key).last() {
            Some(version) => &version.candidates,
            None => &[None],
        }
    }

    /// Every item that a key has had, oldest first.
    pub fn items_of(&self, key: &Item) -> Vec<Rc<Item>> {
        let candidates = self.versions(key).iter().flat_map(|it| &it.candidates);
        candidates.flatten().cloned().collect()
    }

    pub fn present(&self) -> TableContents {
        self.during(ReadInterval::END)
    }

    pub fn during(&self, interval: ReadInterval) -> TableContents {
        let entries = self
            .timelines
            .values()
            .map(|timeline| KeyEntry { key: Rc::clone(&timeline.key), candidates: timeline.during(interval) });
        TableContents { entries: entries.collect() }
    }

    /// How many writes the table has had up to and including this time.
    pub fn write_count(&self, until_s: i64) -> usize {
        let timelines = self.timelines.values();
        timelines.map(|it| it.write_count(until_s)).sum()
    }

    /// A record of each item that was written in a period whose ends are only known to `tolerance_s`. `None` if the
    /// table's contents are uncertain at either end.
    pub fn records(&self, from_s: i64, to_s: i64, tolerance_s: i64) -> Option<Vec<PeriodRecord>> {
        let start = ReadInterval::around(from_s, tolerance_s);
        let end = ReadInterval::around(to_s, tolerance_s);
        let period = start.from_s..=end.to_s;
        let mut records = Vec::new();
        for timeline in self.timelines.values() {
            let at_start = timeline.during(start);
            let at_end = timeline.during(end);
            let ([old], [new]) = (at_start.as_slice(), at_end.as_slice()) else {
                return None;
            };
            let mut versions = timeline.versions.iter();
            let was_written = versions.any(|version| period.contains(&version.written_s));
            if was_written {
                records.push(PeriodRecord { key: Rc::clone(&timeline.key), old: old.clone(), new: new.clone() });
            }
        }
        Some(records)
    }
}
