//! Earlier names of public items.

use crate::plain::{KeyValueStore, StoreAdapter};

pub use crate::plain::KeyValueStore as Verbs;

/// The earlier name of [`StoreAdapter`].
#[deprecated(note = "use `StoreAdapter`")]
pub type Plain<V> = StoreAdapter<V>;

impl<V: KeyValueStore> StoreAdapter<V> {
    /// The earlier name of [`Self::inner`].
    #[deprecated(note = "use `inner`")]
    pub fn verbs(&self) -> &V {
        self.inner()
    }
}

/// The earlier name of [`crate::shrink::Budget`].
#[deprecated(note = "use `Budget`")]
pub type Bound<'a> = crate::shrink::Budget<'a>;

/// The earlier name of [`crate::shrink::ShrinkResult`].
#[deprecated(note = "use `ShrinkResult`")]
pub type Shrunk = crate::shrink::ShrinkResult;

/// The earlier name of [`crate::LogSummary`].
#[deprecated(note = "use `LogSummary`")]
pub type Logged = crate::LogSummary;

/// The earlier name of [`crate::ScheduledFault`].
#[deprecated(note = "use `ScheduledFault`")]
pub type Planned = crate::ScheduledFault;

/// The earlier name of [`crate::RunOptions`].
#[deprecated(note = "use `RunOptions`")]
pub type Watch = crate::RunOptions;

/// The earlier name of [`crate::RunContext`].
#[deprecated(note = "use `RunContext`")]
pub type Stage = crate::RunContext;

/// The earlier name of [`crate::system::StoreStats`].
#[deprecated(note = "use `StoreStats`")]
pub type Figures = crate::system::StoreStats;

/// The earlier name of [`crate::system::CallResult`].
#[deprecated(note = "use `CallResult`")]
pub type Answered = crate::system::CallResult;

/// The earlier name of [`crate::BrokenPromise`].
#[deprecated(note = "use `BrokenPromise`")]
pub type Broken = crate::BrokenPromise;

/// The earlier name of [`crate::SearchResult`].
#[deprecated(note = "use `SearchResult`")]
pub type Found = crate::SearchResult;

/// The earlier name of [`crate::StepList`].
#[deprecated(note = "use `StepList`")]
pub type Listed = crate::StepList;

/// The earlier name of [`crate::AdminStep`].
#[deprecated(note = "use `AdminStep`")]
pub type TableDeed = crate::AdminStep;

/// The earlier name of [`crate::AdminStats`].
#[deprecated(note = "use `AdminStats`")]
pub type Tally = crate::AdminStats;

pub use crate::Action as Doing;

impl crate::Finding {
    /// The earlier name of [`Self::describe`].
    #[deprecated(note = "use `describe`")]
    pub fn told(ended: &Result<crate::Report, String>) -> Option<String> {
        Self::describe(ended)
    }
}
