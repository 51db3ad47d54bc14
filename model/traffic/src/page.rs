//! Pagination.

use std::collections::BTreeSet;
use std::fmt;

use lookback_protocol::wire::{Request, WireItem};
use serde_json::Value;

/// The request for the next page of a Query or Scan. `None` for other operations.
pub fn next_page(request: &Request, last_evaluated_key: WireItem) -> Option<Request> {
    let start = Some(last_evaluated_key);
    match request {
        Request::Query(input) => {
            let mut input = input.clone();
            input.exclusive_start_key = start;
            Some(Request::Query(input))
        }
        Request::Scan(input) => {
            let mut input = input.clone();
            input.exclusive_start_key = start;
            Some(Request::Scan(input))
        }
        _ => None,
    }
}

/// Tracks the cursors of one paginated read, to detect a read that never ends.
#[derive(Clone, Debug)]
pub struct Cursors {
    seen_cursors: BTreeSet<String>,
    pages_max: usize,
}

/// Why a paginated read is considered endless.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Endless {
    /// A cursor was repeated.
    Repeated,
    /// The read has more pages than this limit.
    Beyond(usize),
}

impl fmt::Display for Endless {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Repeated => write!(out, "repeats a cursor"),
            Self::Beyond(pages) => write!(out, "has more than {pages} pages"),
        }
    }
}

impl Cursors {
    /// Allows at most `pages_max` pages.
    pub fn new(pages_max: usize) -> Self {
        Self {
            seen_cursors: BTreeSet::new(),
            pages_max,
        }
    }

    /// Records a page's cursor (such as LastEvaluatedKey) and returns it for the next request. `None` after the last
    /// page.
    ///
    /// # Errors
    /// The cursor repeats an earlier one, or the page limit is reached.
    pub fn follow(&mut self, cursor: Option<&Value>) -> Result<Option<Value>, Endless> {
        let Some(cursor) = cursor.filter(|cursor| !cursor.is_null()) else {
            return Ok(None);
        };
        if !self.seen_cursors.insert(cursor.to_string()) {
            Err(Endless::Repeated)
        } else if self.seen_cursors.len() >= self.pages_max {
            Err(Endless::Beyond(self.pages_max))
        } else {
            Ok(Some(cursor.clone()))
        }
    }
}
