//! Selects the data of an export and turns it into records.

use std::sync::Arc;

use lookback_protocol::export::INCREMENTAL_BILLED_BYTES_MIN;
use lookback_protocol::key::Key;
use lookback_protocol::value::{Item, item_size_bytes};

use super::filter::Filter;
use super::{Export, ExportTotals};
use crate::storage::{Pin, Snapshot, Store};

/// The data that an export covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ExportContent {
    /// A full export: the items of one snapshot.
    Full(Snapshot),
    /// An incremental export: the changes between two snapshots.
    Changes(Changes),
}

impl ExportContent {
    /// The history to protect from garbage collection until the records are collected.
    pub fn pin(&self) -> Pin {
        match *self {
            Self::Full(snapshot) => Pin::Snapshot(snapshot),
            Self::Changes(Changes { from_us, to_us, .. }) => Pin::Period { from_us, to_us },
        }
    }
}

/// The period of an incremental export.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Changes {
    /// The start of the period, inclusive, in microseconds since the Unix epoch (EXPORT-INCR-003).
    pub from_us: i64,
    /// The end of the period, exclusive.
    pub to_us: i64,
    /// The snapshot just before the period starts.
    pub from: Snapshot,
    /// The snapshot just before the period ends.
    pub to: Snapshot,
    /// Whether the view type is NEW_AND_OLD_IMAGES.
    pub includes_old_images: bool,
    /// Whether a key that was rewritten with the same content is exported (EXPORT-INCR-018).
    pub includes_unchanged: bool,
}

/// The records of an export, as references to items.
#[derive(Debug)]
pub(super) enum Records {
    Items(Vec<Arc<Item>>),
    Changes(Vec<ChangeRecord>),
}

/// One record of an incremental export.
#[derive(Debug)]
pub(super) struct ChangeRecord {
    /// The time of the key's last write in the period.
    pub last_write_us: i64,
    /// The whole item after the period, or before it if the item was deleted. It supplies the key, which a projection
    /// may remove from `before` and `after`.
    pub latest: Arc<Item>,
    /// The old image: the projected item at the start of the period, if it existed.
    pub before: Option<Arc<Item>>,
    /// The new image: the projected item at the end of the period, if it existed.
    pub after: Option<Arc<Item>>,
    /// The size of both images. Measured batch by batch, so that finishing the export need not read every item.
    image_bytes: usize,
}

impl Records {
    /// Reads all records of an export from its store.
    pub fn collect(export: &Export, store: &Store) -> Self {
        let mut records = Self::empty_for(export);
        records.collect_page(export, store, None, usize::MAX);
        records
    }

    /// An empty collection of the right kind for the export.
    pub fn empty_for(export: &Export) -> Self {
        match export.content {
            ExportContent::Full(_) => Self::Items(Vec::new()),
            ExportContent::Changes(_) => Self::Changes(Vec::new()),
        }
    }

    /// Appends the records of about `keys_max` keys that follow `start_after`. Returns the key to continue from, or
    /// `None` at the end.
    pub fn collect_page(
        &mut self,
        export: &Export,
        store: &Store,
        start_after: Option<&Key>,
        keys_max: usize,
    ) -> Option<Key> {
        let filter = Filter::for_export(export);
        match (self, &export.content) {
            (Self::Items(records), ExportContent::Full(snapshot)) => {
                let (items, last_key) = store.page_at(snapshot, start_after, keys_max);
                let selected = items.filter(|(key, item)| filter.selects(key, item));
                records.extend(selected.map(|(_, item)| filter.project(item)));
                last_key.cloned()
            }
            (Self::Changes(records), ExportContent::Changes(changes)) => {
                let period = (&changes.from, &changes.to);
                let (key_changes, last_key) = store.changes_page(period, start_after, keys_max);
                let is_exported = |before: Option<&Arc<Item>>, after: Option<&Arc<Item>>| {
                    changes.includes_unchanged || before != after
                };
                let changed = key_changes
                    .into_iter()
                    .filter(|(_, change)| is_exported(change.before, change.after))
                    .filter_map(|(key, change)| {
                        // The filter sees the new image, or the old one of a deleted item (EXPORT-INCR-027).
                        let latest = change.after.or(change.before)?;
                        filter.selects(key, latest).then(|| {
                            let before = change.before.map(|item| filter.project(item));
                            let after = change.after.map(|item| filter.project(item));
                            let images = before.iter().chain(&after);
                            ChangeRecord {
                                last_write_us: change.last_write_us,
                                latest: Arc::clone(latest),
                                image_bytes: images.map(|item| item_size_bytes(item)).sum(),
                                before,
                                after,
                            }
                        })
                    });
                records.extend(changed);
                last_key.cloned()
            }
            _ => unreachable!("the records belong to another kind of export"),
        }
    }

    /// Counts the records. A full export is billed by the table's statistics, and an incremental export by the size of
    /// its images (EXPORT-FULL-016, EXPORT-INCR-022).
    pub fn export_totals(&self, export: &Export) -> ExportTotals {
        match self {
            Self::Items(items) => ExportTotals { items: items.len() as u64, billed_bytes: export.table_bytes },
            Self::Changes(changed) => {
                let bytes: usize = changed.iter().map(|change| change.image_bytes).sum();
                ExportTotals {
                    items: changed.len() as u64,
                    billed_bytes: (bytes as u64).max(INCREMENTAL_BILLED_BYTES_MIN),
                }
            }
        }
    }
}
