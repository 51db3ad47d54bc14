//! The exit status of a gate, and the words of its `result` line.

use lookback_command::{EXIT_ERROR, INTERRUPTED};

/// The exit status of a run that found something unexpected.
pub const FAILED: u8 = 1;
/// The exit status of a run that found nothing unexpected, but could not judge everything.
pub const NOT_JUDGED: u8 = 3;

/// The more severe of two exit statuses.
pub fn worse(left: u8, right: u8) -> u8 {
    let order = [0, NOT_JUDGED, FAILED, EXIT_ERROR, INTERRUPTED];
    std::cmp::max_by_key(left, right, |status| order.iter().position(|it| it == status).unwrap_or(usize::MAX))
}

/// The result of a run that passes beside `expected` known defects, which are called `one` or `many`.
pub fn nothing_unexpected(expected: usize, one: &str, many: &str) -> String {
    match expected {
        0 => "nothing unexpected".to_owned(),
        1 => format!("nothing unexpected (1 {one} was expected)"),
        _ => format!("nothing unexpected ({expected} {many} were expected)"),
    }
}
