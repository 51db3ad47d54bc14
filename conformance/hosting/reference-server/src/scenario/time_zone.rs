//! The time zones in which a rehearsal runs the user's command.

use std::path::Path;

/// One zone ahead of UTC and one behind it, by name and in POSIX's notation. Without daylight saving time, a failure
/// repeats all year.
const AHEAD: (&str, &str) = ("Asia/Tokyo", "JST-9");
const BEHIND: (&str, &str) = ("Pacific/Honolulu", "HST10");

/// The value of `TZ` for a seed. Some runtimes know only names, but the C library takes a name for UTC if it lacks its
/// file.
pub(super) fn of_seed(seed: u64) -> &'static str {
    let (name, posix) = if seed % 2 == 1 { AHEAD } else { BEHIND };
    match Path::new("/usr/share/zoneinfo").join(name).exists() {
        true => name,
        false => posix,
    }
}
