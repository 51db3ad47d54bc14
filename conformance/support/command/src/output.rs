//! Prints text for people on standard output, or on standard error if a report goes to standard output (`--json -`).

use std::fs::{self, File};
use std::io::{self, IsTerminal as _, Write};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::replace::LINKS_MAX;

/// The line width in CI logs.
const LOG_COLUMNS: usize = 120;
/// The names of standard output.
const NAMES: [&str; 4] = ["-", "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"];

/// Whether a report or a recording goes to standard output.
static IS_RESERVED: AtomicBool = AtomicBool::new(false);

/// The width of the terminal or CI log; `None` for a pipe, whose lines are not wrapped.
pub fn columns() -> Option<usize> {
    let is_terminal = match IS_RESERVED.load(Ordering::Relaxed) {
        true => io::stderr().is_terminal(),
        false => io::stdout().is_terminal(),
    };
    let terminal = terminal_size::terminal_size().filter(|_| is_terminal);
    let log = std::env::var_os("CI").map(|_| LOG_COLUMNS);
    terminal.map(|(width, _)| width.0.into()).or(log)
}

/// Prints [sanitised](crate::sanitised) text. A closed pipe is ignored.
pub fn print(text: &str) {
    print_verbatim(&crate::sanitised(text));
}

/// Prints text unsanitised, so that this program's own CI commands, such as GitHub's `::error::`, take effect. The
/// caller must sanitise any untrusted parts.
pub fn print_verbatim(text: &str) {
    let text = crate::secrets::for_terminal(text);
    let send = |out: &mut dyn Write| out.write_all(text.as_bytes()).and_then(|()| out.flush());
    let _ = match IS_RESERVED.load(Ordering::Relaxed) {
        true => send(&mut io::stderr().lock()),
        false => send(&mut io::stdout().lock()),
    };
}

pub(crate) fn reserve_standard_output() {
    IS_RESERVED.store(true, Ordering::Relaxed);
}

/// Whether this is a name for standard output, a link to one, or the file to which the shell has redirected it.
pub(crate) fn is_standard_output(path: &Path) -> bool {
    let links = std::iter::successors(Some(path.to_owned()), |it| fs::read_link(it).ok());
    let is_name = |path: &Path| NAMES.iter().any(|it| path == Path::new(it));
    let is_redirected = || {
        let handles = (same_file::Handle::from_path(path), same_file::Handle::stdout());
        matches!(handles, (Ok(file), Ok(out)) if file == out)
    };
    links.take(LINKS_MAX).any(|it| is_name(&it)) || (path.is_file() && is_redirected())
}

/// Standard output as a file. Opening one of its names would empty a file to which the shell appends.
pub(crate) fn open_standard_output() -> io::Result<File> {
    #[cfg(unix)]
    let handle = std::os::fd::AsFd::as_fd(&io::stdout()).try_clone_to_owned();
    #[cfg(windows)]
    let handle = std::os::windows::io::AsHandle::as_handle(&io::stdout()).try_clone_to_owned();
    handle.map(File::from)
}

/// Replaces the part of `text` between two markers; `None` if they are missing.
pub fn replace_section(text: &str, (begin, end): (&str, &str), section: &str) -> Option<String> {
    let (before, rest) = text.split_once(begin)?;
    let (_, after) = rest.split_once(end)?;
    Some(format!("{before}{begin}{section}{end}{after}"))
}
