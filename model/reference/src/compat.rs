//! Former names, kept so that existing users still compile.

use lookback_protocol::time;

pub use crate::ExportProgress as Gathered;

/// The former name of [`crate::PartialExport`].
#[deprecated(note = "use `PartialExport`")]
pub type GatheredExport = crate::PartialExport;

/// One millisecond in microseconds.
#[deprecated(note = "use `lookback_protocol::time::MILLISECOND_US`")]
pub const MILLISECOND_US: i64 = time::MILLISECOND_US;

/// One second in microseconds.
#[deprecated(note = "use `lookback_protocol::time::SECOND_US`")]
pub const SECOND_US: i64 = time::SECOND_US;

/// One day in microseconds.
#[deprecated(note = "use `lookback_protocol::time::DAY_US`")]
pub const DAY_US: i64 = time::DAY_US;
