//! Writes the reports of a run, and words the messages about its expectations.

use std::fmt::Display;
use std::path::Path;

use lookback_command::{CommandError, counted, print};
use lookback_reporting::junit::SerializeError;

/// Writes a report, and says so.
///
/// # Errors
/// As for [`lookback_command::write_report`].
pub fn write_report(path: &Path, text: &str) -> Result<(), CommandError> {
    if lookback_command::write_report(path, text)? {
        print(&format!("wrote {}\n", path.display()));
    }
    Ok(())
}

/// Writes the result of [`lookback_reporting::junit::render`].
///
/// # Errors
/// It is an error, or the file cannot be written.
pub fn write_junit(path: &Path, xml: Result<String, SerializeError>) -> Result<(), CommandError> {
    let xml = xml.map_err(|error| CommandError(format!("--junit: {error}")))?;
    write_report(path, &xml)
}

/// The message for expectations that do not exist.
pub fn missing(file: &dyn Display) -> String {
    format!("there is no {file}; --update-expectations makes one")
}

/// The error for a file that does not hold expectations of `command`.
pub fn invalid(path: &Path, command: &str, why: &dyn Display) -> CommandError {
    CommandError(format!(
        "{}: {why}; `lookback {command} --update-expectations` writes this file, and each command has its own format",
        path.display()
    ))
}

/// The message for expectations that were written with `count` entries.
pub fn updated(file: &dyn Display, count: usize, noun: &str) -> String {
    let verb = if count == 1 { "is" } else { "are" };
    format!("wrote {file}: {} {verb} expected", counted(count, noun))
}
