//! The records and object names of an export, independent of its file format (clauses `EXPORT-FORMAT-*` in
//! `corpus/clauses`).

mod apply;
mod layout;
mod record;

pub use apply::apply_changes;
pub use layout::ExportLayout;
pub use record::{Change, ExportRecord, ExportRecords};

/// BilledSizeBytes of an incremental export is never below this: 10 MB (EXPORT-INCR-022).
pub const INCREMENTAL_BILLED_BYTES_MIN: u64 = 10_000_000;
