//! Decides when a paginated read has ended, and detects one that would never end. Callers do the I/O.

pub mod short_page;

use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};

use serde_json::Value;

use crate::limits::{LISTING_ENTRIES_MAX, LISTING_PAGES_MAX};

/// Why a listing was abandoned. Each message completes the phrase "the listing returns".
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EndlessListing {
    /// The page with this number, counted from 1, repeats a cursor.
    #[error("the cursor of an earlier page again on page {0}")]
    RepeatedCursor(usize),
    /// The page limit is exceeded.
    #[error("more than the limit of {LISTING_PAGES_MAX} pages")]
    TooManyPages,
    /// The entry limit is exceeded.
    #[error("more than the limit of {LISTING_ENTRIES_MAX} entries")]
    TooManyEntries,
}

/// The cursors (continuation tokens) that one listing has returned so far.
#[derive(Debug, Default)]
pub struct Cursors {
    /// Only hashes are stored, because a service could return arbitrarily long cursors.
    cursor_hashes: BTreeSet<u64>,
    hasher: RandomState,
    /// How many entries the caller expects. The limits are that much higher, because each entry may have a page of its
    /// own.
    expected_entries: usize,
}

/// The cursor in a member such as LastEvaluatedKey or NextToken. `None` if the page is the last one: services end with
/// no member, with `null`, or with an empty one (the API Reference: "If LastEvaluatedKey is empty").
pub fn cursor(member: Option<&Value>) -> Option<&Value> {
    member.filter(|cursor| match cursor {
        Value::Null => false,
        Value::String(text) => !text.is_empty(),
        Value::Object(members) => !members.is_empty(),
        _ => true,
    })
}

impl Cursors {
    /// The pager for a read of about this many entries; `usize::MAX` for one that is streamed and may have any length.
    pub fn expecting(expected_entries: usize) -> Self {
        Self { expected_entries, ..Self::default() }
    }

    /// Takes the [`cursor`] member of a page, and returns the cursor of the next request; `None` after the last page.
    /// `entries` is the number of entries that the caller holds in memory.
    ///
    /// # Errors
    /// An earlier page had the same cursor, or the listing is too long.
    pub fn follow(&mut self, member: Option<&Value>, entries: usize) -> Result<Option<Value>, EndlessListing> {
        let advance = |next: &Value| self.advance_within_limits(next, entries).map(|()| next.clone());
        cursor(member).map(advance).transpose()
    }

    /// Records the cursor of the next page, for callers that have a page limit of their own.
    ///
    /// # Errors
    /// An earlier page had the same cursor.
    pub fn advance(&mut self, cursor: &impl ToString) -> Result<(), EndlessListing> {
        if self.cursor_hashes.insert(self.hasher.hash_one(cursor.to_string())) {
            return Ok(());
        }
        Err(EndlessListing::RepeatedCursor(self.cursor_hashes.len() + 1))
    }

    /// Records the cursor of the next page, after a total of `entries` were listed.
    ///
    /// # Errors
    /// An earlier page had the same cursor, or the listing is too long.
    pub(crate) fn advance_within_limits(
        &mut self,
        cursor: &impl ToString,
        entries: usize,
    ) -> Result<(), EndlessListing> {
        self.advance(cursor)?;
        if self.cursor_hashes.len() >= LISTING_PAGES_MAX.saturating_add(self.expected_entries) {
            Err(EndlessListing::TooManyPages)
        } else if entries > LISTING_ENTRIES_MAX.saturating_add(self.expected_entries) {
            Err(EndlessListing::TooManyEntries)
        } else {
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first error of a listing whose cursors repeat every `cycle` pages.
    fn first_error(cycle: usize, page_size: usize) -> Option<EndlessListing> {
        let mut cursors = Cursors::default();
        (1..=LISTING_PAGES_MAX).find_map(|page| cursors.advance_within_limits(&(page % cycle), page * page_size).err())
    }

    #[test]
    fn an_empty_cursor_of_any_type_ends_a_listing() {
        for (member, is_last) in [("null", true), ("{}", true), ("\"\"", true), ("\"a\"", false)] {
            let next = Cursors::default().follow(Some(&member.parse().unwrap()), 0);
            assert_eq!(next.unwrap().is_none(), is_last, "{member}");
        }
    }

    #[test]
    fn a_cycle_of_any_length_is_detected() {
        assert_eq!(first_error(1, 1), Some(EndlessListing::RepeatedCursor(2)));
        assert_eq!(first_error(7, 1), Some(EndlessListing::RepeatedCursor(8)));
    }

    #[test]
    fn endless_fresh_cursors_reach_a_limit() {
        assert_eq!(first_error(usize::MAX, 0), Some(EndlessListing::TooManyPages));
        assert_eq!(first_error(usize::MAX, 1000), Some(EndlessListing::TooManyEntries));
    }
}
