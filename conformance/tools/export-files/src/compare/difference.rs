//! The differences that a comparison finds, and their tally.

use std::collections::{BTreeMap, BTreeSet};

use lookback_formats::verify::Digest;
use serde::{Deserialize, Serialize};

use crate::spill::RecordPosition;

/// How a key differs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DifferenceKind {
    /// The later export lacks an expected item.
    Missing,
    /// The later export has an item that should not exist.
    Unexpected,
    /// The item's content differs.
    Differs,
    /// The OldImage in an incremental export is not the item's state before the period.
    OldImage,
}

/// One of the images of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Side {
    /// OldImage.
    Old,
    /// Item, or NewImage.
    New,
}

/// The position of an image: its record, and which image of the record.
pub type ImagePosition = (RecordPosition, Side);

/// A difference, given by the positions of its images. Ordered by key digest, so that reports are deterministic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct KeyDifference {
    /// The digest of the item's key.
    pub key: Digest,
    /// How the item differs.
    pub kind: DifferenceKind,
    /// The expected image.
    pub expected: Option<ImagePosition>,
    /// The actual image.
    pub found: Option<ImagePosition>,
}

/// The counts of all differences, and a bounded sample of them.
#[derive(Debug, Default)]
pub struct Differences {
    /// The number of differences of each kind.
    pub counts: BTreeMap<DifferenceKind, u64>,
    /// The first differences in key digest order, up to the limit.
    pub kept: BTreeSet<KeyDifference>,
    /// How many keys differ in a way that overlapping periods may explain.
    pub undecided: u64,
    /// The first of the undecided keys.
    pub undecided_first: Option<KeyDifference>,
    /// If the key attributes are unknown, the number of items that equal an earlier item of the same export.
    pub repeated: u64,
    /// How many items were not compared, because there are more identical items than can be sorted in memory.
    pub uncompared: u64,
    /// How many keys seem to differ, but are not judged because one of their records may have been unreadable.
    pub unread: u64,
    /// How many distinct keys the inputs have.
    pub keys: u64,
}

impl Differences {
    /// Counts a difference, and keeps it if it is among the first `kept_max`.
    pub(super) fn add(&mut self, difference: KeyDifference, kept_max: usize) {
        *self.counts.entry(difference.kind).or_default() += 1;
        self.kept.insert(difference);
        if self.kept.len() > kept_max {
            self.kept.pop_last();
        }
    }

    /// Counts a difference that overlapping periods may explain.
    pub(super) fn add_undecided(&mut self, difference: KeyDifference) {
        self.undecided += 1;
        self.undecided_first = self.undecided_first.into_iter().chain([difference]).min();
    }
}
