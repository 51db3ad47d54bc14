//! Standard output.

use std::io::{IsTerminal as _, Write as _};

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

/// Replaces the part of `text` between two markers; `None` if they are missing.
pub fn replace_section(text: &str, (begin, end): (&str, &str), section: &str) -> Option<String> {
    let (before, rest) = text.split_once(begin)?;
    let (_, after) = rest.split_once(end)?;
    Some(format!("{before}{begin}{section}{end}{after}"))
}
