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
