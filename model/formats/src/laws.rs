//! Invariants ("laws") between a table and its exports, restores and backups. They hold for any sequence of writes, so
//! checking them needs no reference model. Each function returns the violations.
//!
//! | invariant | function |
//! |---|---|
//! | full(T0) with incremental [T0, T1) applied = full(T1) | [`check_replay`] |
//! | restore(T), scanned = full export at T | [`restored`] |
//! | incremental [a, b) composed with [b, c) = incremental [a, c), ignoring records with equal images | [`composed`] |
//! | with NEW_IMAGE, applying [a, b) and then [b, c) to a table = applying [a, c) | [`composed_effect`] |
//! | the JSON and the Ion export of one instant hold the same items | [`formats_agree`] |
//! | export, then import = the same items; the counts add up | [`imported`] |
//! | a backup with no writes within 60 s of it = a restore to any time in that interval | [`quiet_backup`] |
//!
//! The first two invariants assume exact snapshots. For a service that does not guarantee exact snapshots, the caller
//! must avoid writes within 60 s, plus the clock uncertainty, of each snapshot time. DynamoDB documents that a backup
//! may or may not contain the writes within 60 s of its request.
//!
//! `K` and `V` can be anything that represents a key and an item: their attributes, their text or their digests.
//! Every invariant is checked per key, so a large table can be checked in parts.

mod compose;
mod gather;
mod import;
mod replay;
mod same;

use std::collections::BTreeMap;

pub use compose::{composed, composed_effect, composed_key};
pub use gather::{KeyNames, changes_of, key_text, table_of};
pub use import::{ImportCounts, ImportMismatch, imported};
pub use replay::{check_replay, check_replay_for_key};
pub use same::{formats_agree, quiet_backup, restored, same_items, same_key};

use crate::manifest::View;

/// The items of a table by their keys.
pub type Table<K, V> = BTreeMap<K, V>;

/// The old and the new version (image) of an item in one record of an incremental export.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImageChange<V> {
    /// The item just before the export's period. `None` if it did not exist, and always with [`View::NewImage`].
    pub old: Option<V>,
    /// The item at the end of the period. `None` if it was deleted.
    pub new: Option<V>,
}

/// The records of an incremental export by their keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Changes<K, V> {
    /// Which images the records contain.
    pub view: View,
    /// One record at most for each key (EXPORT-INCR-011).
    pub records: BTreeMap<K, ImageChange<V>>,
}

/// How the data for a key violates an invariant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mismatch<V> {
    /// An expected item is absent.
    Missing {
        /// The expected item.
        expected: V,
    },
    /// An item exists that should not.
    Unexpected {
        /// The actual item.
        found: V,
    },
    /// The item has the wrong content.
    Differs {
        /// The expected item.
        expected: V,
        /// The actual item.
        found: V,
    },
    /// A record's old image differs from the item's previous state.
    OldImage {
        /// The index of the incremental export, starting at 0. [`composed_key`] also uses 0 when the old image in the
        /// export of the combined period differs from the first old image in its parts.
        change: usize,
        /// The previous state.
        expected: Option<V>,
        /// The old image in the record.
        told: Option<V>,
    },
}

/// A key for which an invariant does not hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference<K, V> {
    pub key: K,
    /// How the data for that key differs from what is expected.
    pub departure: Mismatch<V>,
}

/// Attaches a key to its mismatches.
fn with_key<K: Clone, V>(key: &K, mismatches: Vec<Mismatch<V>>) -> Vec<Difference<K, V>> {
    let difference = |mismatch| Difference { key: key.clone(), departure: mismatch };
    mismatches.into_iter().map(difference).collect()
}
