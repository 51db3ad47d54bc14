//! Standard output and files.

use std::fs;
use std::io::{self, IsTerminal as _, Write as _};
use std::path::Path;

/// The line width in CI logs.
const LOG_COLUMNS: usize = 120;

/// The width of the terminal or CI log; `None` for a pipe, whose lines are not wrapped.
pub fn columns() -> Option<usize> {
    let terminal = terminal_size::terminal_size().filter(|_| std::io::stdout().is_terminal());
    let log = std::env::var_os("CI").map(|_| LOG_COLUMNS);
    terminal.map(|(width, _)| width.0.into()).or(log)
}

/// Prints [sanitised](crate::sanitised) text. A closed pipe is ignored.
pub fn print(text: &str) {
    print_verbatim(&crate::sanitised(text));
}

/// Prints text unsanitised, so that this program's own CI commands, such as GitHub's `::error::`, take effect. The caller
/// must sanitise any untrusted parts.
pub fn print_verbatim(text: &str) {
    let text = crate::hide_secrets(text);
    let mut out = std::io::stdout().lock();
    let _ = out.write_all(text.as_bytes()).and_then(|()| out.flush());
}

/// Reads a text file and strips its byte-order mark.
///
/// # Errors
/// It cannot be read, or is not in UTF-8.
pub fn read(path: &Path) -> io::Result<String> {
    let bytes = fs::read(path)?;
    // A CI system hands out its reports in such archives.
    if [&b"PK\x03\x04"[..], b"\x1f\x8b"]
        .iter()
        .any(|it| bytes.starts_with(it))
    {
        let why = "this is a zip or gzip archive; unpack it first";
        return Err(io::Error::new(io::ErrorKind::InvalidData, why));
    }
    lookback_files::text(bytes).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

/// Replaces the part of `text` between two markers; `None` if they are missing.
pub fn replace_section(text: &str, (begin, end): (&str, &str), section: &str) -> Option<String> {
    let (before, rest) = text.split_once(begin)?;
    let (_, after) = rest.split_once(end)?;
    Some(format!("{before}{begin}{section}{end}{after}"))
}
