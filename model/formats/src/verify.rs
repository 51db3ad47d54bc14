//! Validates the contents of an export. The caller fetches the objects.
//!
//! - [`summary_faults`] checks the manifest summary.
//! - [`entry_faults`] checks an entry of `manifest-files.json`.
//! - [`RecordRules`] checks each line of a data file. It returns a [`Digest`] of the key and of each version of the
//!   item, so that duplicates and differences can be found in exports that do not fit in memory.

mod digest;
mod files;
mod record;
mod summary;

pub use digest::{Digest, JsonAttribute, JsonItem};
pub use files::{ETag, entry_faults};
pub use record::{KeyKinds, RecordDigests, RecordRules, Shape};
pub use summary::summary_faults;
