//! The records of an export: one line of a data file each.

use std::ops::Range;
use std::sync::Arc;

use crate::value::Item;

/// One record of an export.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExportRecord {
    /// A full export: an item (EXPORT-FORMAT-019).
    Item(Arc<Item>),
    /// An incremental export: the net change of one key (EXPORT-FORMAT-020).
    Change(Change),
}

/// The net change of one key during the period of an incremental export (EXPORT-INCR-011).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// When the key was last written or deleted within the period, in microseconds since the Unix epoch
    /// (EXPORT-INCR-017).
    pub write_timestamp_us: i64,
    /// The attributes of the primary key.
    pub keys: Item,
    /// The item just before the period: only where there was one, and only with NEW_AND_OLD_IMAGES
    /// (EXPORT-INCR-012..014).
    pub old_image: Option<Arc<Item>>,
    /// The item at the end of the period: absent after a deletion.
    pub new_image: Option<Arc<Item>>,
}

/// Repeatable random access to the records of an export. Records with the same partition key are adjacent.
pub trait ExportRecords {
    /// The number of records.
    fn count(&self) -> usize;

    /// The records in a range of zero-based indexes. Indexes past the end are ignored.
    fn within(&self, range: Range<usize>) -> Box<dyn Iterator<Item = ExportRecord> + '_>;
}

impl ExportRecords for [ExportRecord] {
    fn count(&self) -> usize {
        self.len()
    }

    fn within(&self, range: Range<usize>) -> Box<dyn Iterator<Item = ExportRecord> + '_> {
        let range = range.start..range.end.min(self.len());
        Box::new(self.get(range).unwrap_or_default().iter().cloned())
    }
}
