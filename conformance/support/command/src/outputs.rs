//! The life cycle of the files that a run produces: reports, repairs, recordings and histories.
//!
//! [`begin_run`] deletes those of an earlier run before anything can fail, so a file that exists afterwards is this run's, however the
//! run ends. No command has to do anything for that, except to use [`write()`] or [`create`].

mod arguments;

use std::fs::{self, File, Permissions};
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use clap::{ArgMatches, Command};

use crate::replace::{discard, folder_of, regular_target, replace};
use crate::{CommandError, hide_secrets, print_verbatim, warnings};
use arguments::Named;

/// The options that name an output, in any command, each with the ways in which its file begins. Any other file cannot be taken for a
/// result, and may have been named by mistake, so it stays until there is something to write.
const OUTPUTS: [(&str, &[&[u8]]); 8] = [
    ("json", &[b"{"]),
    ("badge", &[b"{"]),
    ("junit", &[b"<?xml"]),
    ("html", &[b"<!DOCTYPE"]),
    // An empty repair says that nothing differs.
    ("repair", &[b"{", b""]),
    ("record", &[b"{", b"\x1f\x8b"]),
    ("history", &[b"{"]),
    ("save", &[b"{"]),
];
/// The inputs that `--json` may bring up to date. Such a file stays until its successor is complete.
const RENEWABLE: [&str; 4] = ["baseline", "failed", "report", "files"];
/// The inputs whose results a run presents again, and so their warnings too.
const PRESENTED: [&str; 4] = ["report", "files", "join", "now"];
/// The folders of which every JSON file is an input.
const READ_WHOLE: [&str; 2] = ["case-file", "regressions"];
/// The names of standard output.
const STANDARD_OUTPUT: [&str; 2] = ["-", "/dev/stdout"];

static OF_THIS_RUN: OnceLock<Vec<Output>> = OnceLock::new();

struct Output {
    named: Named,
    is_input: bool,
    /// Those of the earlier file, which the user may have narrowed.
    permissions: Option<Permissions>,
    /// The last text that was written, and how many warnings there were then.
    written: Mutex<Option<(String, usize)>>,
}

/// Deletes the outputs of an earlier run, checks that the new ones can be written, and starts to collect warnings. A command line
/// that was rejected counts as a run too: an unset variable in a CI job is enough for that.
///
/// # Errors
/// An output cannot be written, is named twice, or is an input. All others are deleted even then.
pub fn begin_run(
    program: &Command,
    parsed: Result<&ArgMatches, &clap::Error>,
) -> Result<(), CommandError> {
    let is_help = parsed.is_err_and(|it| !it.use_stderr());
    if is_help {
        return Ok(());
    }
    let (outputs, inputs): (Vec<_>, Vec<_>) = arguments::paths(program, std::env::args_os())
        .into_iter()
        .partition(|it| !it.is_folder && it.is(&OUTPUTS.map(|output| output.0)));
    let (mut claimed, mut result) = (Vec::new(), Ok(()));
    for named in outputs {
        match Output::claim(named, &inputs, &claimed) {
            Ok(output) => claimed.push(output),
            Err(error) => result = result.and(Err(error)),
        }
    }
    result?;
    if parsed.is_ok() {
        for path in claimed.iter().map(|it| &it.named.path) {
            ensure_writable(path).map_err(|error| CommandError::unwritable(path, error))?;
        }
        warnings::collect();
        // A pipe can be read only once. The command itself reports a file that it cannot read.
        let presented = inputs.iter().filter(|it| it.is(&PRESENTED));
        let files = presented.filter(|it| regular_target(&it.path).is_some());
        for report in files.filter_map(|it| crate::read(&it.path).ok()) {
            warnings::repeat_those_of(&report);
        }
    }
    OF_THIS_RUN.get_or_init(|| claimed);
    Ok(())
}

/// Writes those reports again that lack a later warning, such as one from stopping the service.
pub fn end_run() {
    for output in OF_THIS_RUN.get().into_iter().flatten() {
        let (path, written) = (&output.named.path, output.written().take());
        if let Some((text, warning_count)) = written
            && warning_count < warnings().len()
            && identity(path).is_some()
            && let Err(error) = write(path, &text)
        {
            crate::warn(&error.0);
        }
    }
}

/// Whether a file that begins with these bytes can be the output of an option.
fn is_written_by(option: &str, head: &[u8]) -> bool {
    let of_option = OUTPUTS.iter().filter(|it| it.0 == option);
    of_option
        .flat_map(|it| it.1)
        .any(|beginning| match beginning {
            [] => head.is_empty(),
            _ => head.starts_with(beginning),
        })
}

/// One name for a regular file, whether it exists or not.
fn identity(path: &Path) -> Option<PathBuf> {
    let target = regular_target(path).filter(|_| !is_standard_output(path))?;
    let folder = folder_of(&target);
    let folder = fs::canonicalize(folder).or_else(|_| std::path::absolute(folder));
    Some(folder.ok()?.join(target.file_name()?))
}

/// Whether this is a name for standard output.
pub fn is_standard_output(path: &Path) -> bool {
    STANDARD_OUTPUT.iter().any(|it| path == Path::new(it))
}

impl Output {
    fn claim(named: Named, inputs: &[Named], others: &[Self]) -> Result<Self, CommandError> {
        let mut output = Self {
            named,
            is_input: false,
            permissions: None,
            written: Mutex::default(),
        };
        let Named { option, path, .. } = &output.named;
        let Some(file) = identity(path) else {
            return Ok(output);
        };
        let is_same = |other: &Named| identity(&other.path).as_ref() == Some(&file);
        if others.iter().any(|it| is_same(&it.named)) {
            return Err(CommandError(format!(
                "two reports would be written to {}; give each a file of its own",
                path.display()
            )));
        }
        let is_read_with = |input: &Named| {
            input.is(&READ_WHOLE)
                && file.is_file()
                && file.extension().is_some_and(|it| it == "json")
                && fs::canonicalize(&input.path).is_ok_and(|it| file.starts_with(it))
        };
        for input in inputs.iter().filter(|it| is_same(it) || is_read_with(it)) {
            if option != "json" || !input.is(&RENEWABLE) {
                return Err(CommandError(format!(
                    "--{option} would overwrite {}, which this run reads; give it a file of its own",
                    path.display()
                )));
            }
            output.is_input = true;
        }
        if !output.is_input && file.exists() {
            let deleted = delete_earlier(&file, option);
            output.permissions = deleted.map_err(|error| CommandError::unwritable(path, error))?;
        }
        Ok(output)
    }

    fn written(&self) -> MutexGuard<'_, Option<(String, usize)>> {
        self.written.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn of(path: &Path) -> impl Iterator<Item = &'static Self> {
        let all = OF_THIS_RUN.get().into_iter().flatten();
        all.filter(move |it| it.named.path == path)
    }
}

/// Deletes a file that this option has written, and returns its permissions.
fn delete_earlier(path: &Path, option: &str) -> io::Result<Option<Permissions>> {
    // Opening it for writing spares a file that the user has protected.
    let file = File::options().read(true).append(true).open(path)?;
    let permissions = file.metadata()?.permissions();
    let mut head = Vec::new();
    file.take(16).read_to_end(&mut head)?;
    match is_written_by(option, &head) {
        true => discard(path).map(|()| Some(permissions)),
        false => Ok(None),
    }
}

/// Checks that a file can be written, without changing it.
fn ensure_writable(path: &Path) -> io::Result<()> {
    if path.is_file() || path.is_dir() {
        return File::options().append(true).open(path).map(drop);
    }
    // Opening and closing a pipe would signal the end of the file to its reader.
    let Some(target) = regular_target(path).filter(|_| !is_standard_output(path)) else {
        return Ok(());
    };
    fs::create_dir_all(folder_of(&target))?;
    tempfile::tempfile_in(folder_of(&target)).map(drop)
}

/// Writes the beginning of a file, and returns it so that more can be appended.
///
/// An output of this run is written in place, so it may be a pipe, a device, or a file that is mounted by itself. Any other file holds
/// something that must outlive a kill or a full disk, and is replaced in one step.
///
/// # Errors
/// The file cannot be written.
pub fn create(path: &Path, bytes: &[u8]) -> io::Result<File> {
    let Some(output) = Output::of(path).find(|it| !it.is_input) else {
        return replace(path, bytes);
    };
    let mut file = File::create(path)?;
    if let Some(permissions) = &output.permissions {
        // Only the owner may set them, and a file of another owner still has them.
        let _ = file.set_permissions(permissions.clone());
    }
    file.write_all(bytes)?;
    Ok(file)
}

/// Writes a whole file as [`create`] does, without secrets. A report gets the warnings of the run.
///
/// # Errors
/// The file cannot be written.
pub fn write(path: &Path, text: &str) -> Result<(), CommandError> {
    for output in Output::of(path) {
        *output.written() = Some((text.to_owned(), warnings().len()));
    }
    // Several forms may go to one pipe.
    let mut options = Output::of(path).map(|it| it.named.option.as_str());
    let text = match options.find(|option| is_written_by(option, text.as_bytes())) {
        Some("json") => warnings::json_with_warnings(text),
        Some("junit") => warnings::junit_with_warnings(text),
        Some("html") => warnings::html_with_warnings(text),
        _ => text.into(),
    };
    if is_standard_output(path) {
        print_verbatim(&text);
        return Ok(());
    }
    let written = create(path, hide_secrets(&text).as_bytes());
    written
        .map(drop)
        .map_err(|error| CommandError::unwritable(path, error))
}
