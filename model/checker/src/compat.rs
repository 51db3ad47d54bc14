//! Former public names. Each is re-exported at its old path.

pub use crate::judged::ContractRef as Promise;
pub use crate::judged::ExpectedOutcome as Judged;
pub use crate::trace::OpSource as SourceOf;
use crate::trace::{ItemChanges, TableSpan, TracedItem};

/// The former name of [`crate::contract::TimeMargins`].
#[deprecated(note = "use `TimeMargins`")]
pub type Around = crate::contract::TimeMargins;

/// The former name of [`crate::history::Location`].
#[deprecated(note = "use `Location`")]
pub type Place = crate::history::Location;

/// The former name of [`crate::judged::ExpectedVerdict`].
#[deprecated(note = "use `ExpectedVerdict`")]
pub type Expected = crate::judged::ExpectedVerdict;

/// The former name of [`crate::picture::scale::ScaleExtent`].
#[deprecated(note = "use `ScaleExtent`")]
pub type Room = crate::picture::scale::ScaleExtent;

/// The former name of [`crate::register::search::SearchResult`].
#[deprecated(note = "use `SearchResult`")]
pub type Searched = crate::register::search::SearchResult;

/// The former name of [`crate::trace::TracedCall`].
#[deprecated(note = "use `TracedCall`")]
pub type CallOf = crate::trace::TracedCall;

/// The former name of [`crate::trace::TracedIndex`].
#[deprecated(note = "use `TracedIndex`")]
pub type IndexTaken = crate::trace::TracedIndex;

/// The former name of [`crate::trace::TracedItem`].
#[deprecated(note = "use `TracedItem`")]
pub type ItemOf = crate::trace::TracedItem;

/// The former name of [`crate::trace::TracedOp`].
#[deprecated(note = "use `TracedOp`")]
pub type Placed = crate::trace::TracedOp;

/// The former name of [`crate::trace::TracedArtefact`].
#[deprecated(note = "use `TracedArtefact`")]
pub type Taken = crate::trace::TracedArtefact;

/// The former name of [`crate::verdict::RuleCount`].
#[deprecated(note = "use `RuleCount`")]
pub type Applied = crate::verdict::RuleCount;

impl<'t> ItemChanges<'t> {
    /// The former name of [`Self::select_item`].
    #[deprecated(note = "use `select_item`")]
    pub fn turn_to(&mut self, item: &TracedItem) {
        self.select_item(item);
    }
}

impl TableSpan {
    /// The former name of [`Self::overlaps`].
    #[deprecated(note = "use `overlaps`")]
    pub fn meets(&self, from_us: i64, to_us: i64) -> bool {
        self.overlaps(from_us, to_us)
    }
}
