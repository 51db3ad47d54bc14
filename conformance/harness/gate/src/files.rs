//! The files of a run. They are tried before the work, which may take hours.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::fs::{self, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};

use lookback_command::{CommandError, counted, print, write};
use lookback_reporting::junit::SerializeError;

/// Checks that a file can be written, without changing it.
///
/// # Errors
/// The file or its folder cannot be opened or created.
pub fn ensure_writable(path: &Path) -> io::Result<()> {
    match fs::metadata(path) {
        Ok(found) if found.is_file() || found.is_dir() => {
            return OpenOptions::new().append(true).open(path).map(drop);
        }
        // Opening and closing a pipe would signal end of file to its reader.
        Ok(_) => return Ok(()),
        // A dangling link: its target is created by the write.
        Err(_) if path.is_symlink() => return Ok(()),
        Err(_) => {}
    }
    let folder = path.parent();
    if let Some(folder) = folder.filter(|folder| !folder.as_os_str().is_empty()) {
        fs::create_dir_all(folder)?;
    }
    OpenOptions::new().write(true).create_new(true).open(path)?;
    fs::remove_file(path)
}

/// Checks that each file can be written, is named only once, and is not the `input`.
pub fn check_report_paths<'p>(
    files: impl Iterator<Item = &'p PathBuf>,
    input: Option<&'p PathBuf>,
) -> Result<(), CommandError> {
    let mut used_paths = BTreeSet::from_iter(input);
    for path in files {
        if !used_paths.insert(path) && !path.starts_with("/dev") {
            return Err(CommandError(format!(
                "two reports would be written to {}; give each a file of its own",
                path.display()
            )));
        }
        ensure_writable(path).map_err(|error| CommandError::unwritable(path, error))?;
    }
    Ok(())
}

/// Writes a report, and says so.
///
/// # Errors
/// The file cannot be written.
pub fn write_report(path: &Path, text: &str) -> Result<(), CommandError> {
    write(path, text)?;
    print(&format!("wrote {}\n", path.display()));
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
