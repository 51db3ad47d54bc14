//! Finds items that a backup, restore or export, or one paginated Scan or Query, returned twice.

use super::builder::Builder;
use super::restores::CallSummary;
use crate::register::ValueId;

/// One key that occurs twice.
#[derive(Debug)]
pub(crate) struct DuplicateItem {
    /// The id of the table name.
    pub name_id: u32,
    /// The id of the interned key.
    pub key: u32,
    pub found_in: DuplicateSource,
}

/// Where both copies were returned.
#[derive(Debug)]
pub(crate) enum DuplicateSource {
    /// The backup, restore or export with this index.
    Artefact(usize),
    /// One page of a Scan or Query.
    Page(CallSummary),
    /// Two pages of one Scan or Query. `last` read the later page, or ended its segment; the pages may reflect the
    /// table at any time from `from_us` on.
    Pages { last: CallSummary, from_us: i64 },
}

impl DuplicateSource {
    /// Whether an ordinary read returned both copies.
    pub(crate) fn is_read(&self) -> bool {
        !matches!(self, Self::Artefact(_))
    }
}

/// The first key that occurs twice in `sorted`. An eventually consistent index may hold two versions of an item, so
/// with `is_index` only identical entries count.
pub(super) fn first_repeated_key(sorted: &[(u32, ValueId)], is_index: bool) -> Option<u32> {
    let mut pairs = sorted.iter().zip(sorted.iter().skip(1));
    let (first, _) = pairs.find(|(a, b)| a.0 == b.0 && (!is_index || a.1 == b.1))?;
    Some(first.0)
}

impl Builder {
    pub(super) fn record_duplicate(&mut self, name_id: u32, key: u32, found_in: DuplicateSource) {
        self.duplicate_items.push(DuplicateItem { name_id, key, found_in });
    }
}
