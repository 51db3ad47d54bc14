//! Recognises responses that show work in progress, which earn a poll more time.
//!
//! Slow is not wrong: no clause says how long the work on a table, an index, a backup, an export or an import may take.
//! A poll whose limit has passed therefore continues while the service reports a status such as CREATING. That extra
//! time is the poll's *overtime*.

use lookback_client::Operation;
use lookback_launch::unfinished::pending_status;

use crate::run::Answer;

/// Only a poll with a limit of at least this many seconds gets overtime. A case that sets a shorter limit tests that
/// limit.
pub(super) const ALLOWANCE_S_MIN: f64 = 60.0;

/// The errors by which a service puts off a request until some work has ended.
const BUSY_ERRORS: [&str; 6] = [
    "BackupInUseException",
    "ContinuousBackupsUnavailableException",
    "LimitExceededException",
    "ResourceInUseException",
    "TableAlreadyExistsException",
    "TableInUseException",
];

/// The status, such as CREATING, or the error by which a response says that the service is at work.
pub(super) fn work_in_progress(operation: Operation, answer: &Answer) -> Option<&str> {
    match answer.error() {
        Some(error) if BUSY_ERRORS.contains(&error) => Some(error),
        // Only the message tells this rejection from others.
        Some(_) => answer.message()?.contains("backfilling").then_some("backfilling"),
        // An item may have any attribute.
        None if operation.is_about_items() => None,
        None => pending_status(answer.json.as_ref()?),
    }
}
