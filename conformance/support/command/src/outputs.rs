//! The life cycle of the files that a run produces: reports, recordings, histories, repairs and saved failures.
//!
//! 1. [`begin_run`] refuses to overwrite anything but an earlier report, which it recognises by a *mark* such as
//!    `"generator": "Lookback"`. It changes no file.
//! 2. [`accept_options`] deletes the earlier reports, so a report that exists afterwards is this run's, however the run
//!    ends. Otherwise a CI job could publish yesterday's passing report after a crash.
//! 3. [`write_report`] writes a report whole or not at all. [`write()`] and [`create`] are for all other files.
//! 4. [`end_run`] sends the reports that go to a stream, and fails the run if any report is missing.

mod arguments;
mod mark;
mod report;

use std::fs::{self, File, Permissions};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use clap::{ArgMatches, Command};

use crate::output::{is_standard_output, open_standard_output, reserve_standard_output};
use crate::replace::{discard, folder_of, regular_target, replace, replace_as};
use crate::{CommandError, EXIT_ERROR, INTERRUPTED, hide_secrets, report_error, warnings};
use arguments::Named;
pub use report::write_report;

/// The options that name a report, in any command.
const REPORTS: [&str; 4] = ["json", "badge", "junit", "html"];
/// The options that name a recording. It may have cost hours or money, so no run replaces one.
const RECORDINGS: [&str; 2] = ["record", "history"];
/// The options that name a file for a later command. The user may still need an earlier one, so no run replaces that
/// either.
const FOR_LATER: [&str; 2] = ["repair", "save"];
/// The input options whose file `--json` may overwrite. The old file stays until the new one is complete.
const RENEWABLE: [&str; 4] = ["baseline", "failed", "report", "files"];
/// The input options that name earlier reports which the run shows again. Their warnings are repeated too.
const PRESENTED: [&str; 4] = ["report", "files", "join", "now"];
/// The folders of which every JSON file is an input.
const READ_WHOLE: [&str; 2] = ["case-file", "regressions"];

/// Unset if another program uses the commands as a library, and so never calls [`begin_run`].
static RUN: OnceLock<Run> = OnceLock::new();

struct Run {
    outputs: Vec<Output>,
    is_accepted: AtomicBool,
    /// The errors that did not stop the run, and that it ends with.
    errors: Mutex<Vec<String>>,
}

struct Output {
    named: Named,
    is_input: bool,
    /// The permissions of the earlier report, which the user may have restricted. The new report gets the same.
    permissions: Option<Permissions>,
    /// Whether this run has written the file.
    is_own: AtomicBool,
    report: Mutex<Option<report::Latest>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Checks that the outputs of a command line can be written, and starts to collect warnings.
///
/// # Errors
/// An output cannot be written, is named twice, is an input, or would replace something else than a report.
pub fn begin_run(program: &Command, matches: &ArgMatches) -> Result<(), CommandError> {
    let is_output = |it: &Named| it.is(&REPORTS) || it.is(&RECORDINGS) || it.is(&FOR_LATER);
    let (named_outputs, inputs): (Vec<_>, Vec<_>) =
        arguments::paths(program, matches).into_iter().partition(|it| !it.is_folder && is_output(it));
    let mut outputs = Vec::new();
    for named in named_outputs {
        outputs.push(Output::claim(named, &inputs, &outputs)?);
    }
    for path in outputs.iter().map(|it| &it.named.path) {
        ensure_writable(path).map_err(|error| CommandError::unwritable(path, error))?;
        if is_standard_output(path) {
            reserve_standard_output();
        }
    }
    warnings::collect();
    // A pipe can be read only once. The command itself reports a file that it cannot read.
    let presented = inputs.iter().filter(|it| it.is(&PRESENTED));
    let files = presented.filter(|it| regular_target(&it.path).is_some());
    for report in files.filter_map(|it| crate::read(&it.path).ok()) {
        warnings::repeat_those_of(&report);
    }
    RUN.get_or_init(|| Run { outputs, is_accepted: AtomicBool::new(false), errors: Mutex::default() });
    Ok(())
}

/// Deletes the reports of an earlier run. A command calls this when it has checked its options, and before it begins to
/// work.
pub fn accept_options() {
    let Some(run) = RUN.get() else { return };
    if run.is_accepted.swap(true, Ordering::Relaxed) {
        return;
    }
    for output in run.outputs.iter().filter(|it| it.has_earlier_result()) {
        let path = &output.named.path;
        if let Err(error) = discard(path) {
            keep_error(run, &CommandError::unwritable(path, error));
        }
    }
}

/// Records an error, which [`end_run`] prints and turns into the exit status. The run continues meanwhile.
///
/// # Errors
/// [`begin_run`] was not called, so the caller has to deal with `error`.
pub fn fail_at_end(error: CommandError) -> Result<(), CommandError> {
    match RUN.get() {
        Some(run) => {
            keep_error(run, &error);
            Ok(())
        }
        None => Err(error),
    }
}

fn keep_error(run: &Run, error: &CommandError) {
    let mut errors = lock(&run.errors);
    if !errors.contains(&error.0) {
        errors.push(error.0.clone());
    }
}

/// Completes the reports, and returns the exit status of a run whose command has ended with `status`.
pub fn end_run(status: ExitCode) -> ExitCode {
    let Some(run) = RUN.get() else { return status };
    let is_rejected = status == ExitCode::from(EXIT_ERROR) && !run.is_accepted.load(Ordering::Relaxed);
    for output in &run.outputs {
        if let Err(error) = report::finish(output, is_rejected) {
            keep_error(run, &error);
        }
    }
    let errors = std::mem::take(&mut *lock(&run.errors));
    let failures = errors.into_iter().map(|it| report_error(&CommandError(it)));
    match failures.fold(status, |_, failure| failure) {
        _ if status == ExitCode::from(INTERRUPTED) => status,
        ended => ended,
    }
}

/// The canonical path of a regular file, whether it exists or not. `None` for a stream.
fn identity(path: &Path) -> Option<PathBuf> {
    let target = regular_target(path).filter(|_| !is_standard_output(path))?;
    let folder = folder_of(&target);
    let folder = fs::canonicalize(folder).or_else(|_| std::path::absolute(folder));
    Some(folder.ok()?.join(target.file_name()?))
}

/// The size of a regular file that exists.
fn size(path: &Path) -> Option<u64> {
    Some(identity(path)?.metadata().ok()?.len())
}

impl Output {
    /// Checks that the path collides with no input and no other output, and holds nothing that must be kept.
    fn claim(named: Named, inputs: &[Named], others: &[Self]) -> Result<Self, CommandError> {
        let Named { option, path, .. } = &named;
        let file = identity(path);
        let is_same = |other: &Named| match is_standard_output(path) {
            true => is_standard_output(&other.path),
            false => file.is_some() && identity(&other.path) == file,
        };
        if let Some(other) = others.iter().find(|it| is_same(&it.named)) {
            let place = match is_standard_output(path) {
                true => "standard output".to_owned(),
                false => path.display().to_string(),
            };
            return Err(CommandError(format!(
                "--{} and --{option} would both be written to {place}; give each a file of its own",
                other.named.option
            )));
        }
        if named.is(&FOR_LATER) && is_standard_output(path) {
            return Err(CommandError(format!("--{option} cannot go to standard output; give it the name of a file")));
        }
        let mut is_input = false;
        for input in inputs {
            let Some(file) = &file else { break };
            let is_read_with = input.is(&READ_WHOLE)
                && file.is_file()
                && file.extension().is_some_and(|it| it == "json")
                && fs::canonicalize(&input.path).is_ok_and(|it| file.starts_with(it));
            if !is_same(input) && !is_read_with {
                continue;
            }
            if option != "json" || !input.is(&RENEWABLE) {
                return Err(CommandError(format!(
                    "--{option} would overwrite {}, which this run reads; give it a file of its own",
                    path.display()
                )));
            }
            is_input = true;
        }
        let output = Self {
            is_input,
            permissions: file.and_then(|it| Some(it.metadata().ok()?.permissions())),
            ..Self::new(named)
        };
        output.ensure_replaceable().map_err(CommandError)?;
        Ok(output)
    }

    fn new(named: Named) -> Self {
        Self { named, is_input: false, permissions: None, is_own: AtomicBool::new(false), report: Mutex::default() }
    }

    fn of(path: &Path) -> impl Iterator<Item = &'static Self> {
        let all = RUN.get().into_iter().flat_map(|it| &it.outputs);
        all.filter(move |it| it.named.path == path)
    }

    /// Whether the file is left from an earlier run, and could be mistaken for the result of this one.
    fn has_earlier_result(&self) -> bool {
        match size(&self.named.path) {
            _ if self.is_input => false,
            None => false,
            // An empty `--repair` file is a result too: it says that nothing differs.
            Some(0) => self.named.is(&["repair"]),
            Some(_) => self.named.is(&REPORTS) && mark::is_on_file(&self.named.path),
        }
    }

    /// Refuses a file with content that the user may need. An input needs no mark, because the command parses it as a
    /// report anyway.
    fn ensure_replaceable(&self) -> Result<(), String> {
        let Named { option, path, .. } = &self.named;
        let is_empty = size(path).unwrap_or_default() == 0;
        let is_own = self.is_own.load(Ordering::Relaxed);
        if is_empty || is_own || self.is_input || self.has_earlier_result() {
            return Ok(());
        }
        let why = match self.named.is(&REPORTS) {
            true => "which lacks the mark of Lookback's reports",
            false => "which an earlier run or you may have written",
        };
        Err(format!("--{option} would overwrite {}, {why}; give another file, or delete this one", path.display()))
    }

    /// Writes the file whole or not at all, and returns it so that more can be appended.
    fn create(&self, bytes: &[u8]) -> io::Result<File> {
        let path = &self.named.path;
        // The file may have appeared during the run.
        self.ensure_replaceable()
            .map_err(|_| io::Error::new(io::ErrorKind::AlreadyExists, "something else is there"))?;
        let written = match identity(path) {
            None => write_in_place(path, bytes),
            Some(_) if self.is_input => replace(path, bytes),
            // A file that is mounted by itself cannot be replaced, and a disk may have no room for two versions.
            Some(_) => replace_as(path, bytes, self.permissions.clone())
                .or_else(|_| write_in_place(path, bytes).inspect_err(|_| drop(discard(path)))),
        };
        self.is_own.store(written.is_ok(), Ordering::Relaxed);
        written
    }
}

fn write_in_place(path: &Path, bytes: &[u8]) -> io::Result<File> {
    let mut file = match is_standard_output(path) {
        true => open_standard_output()?,
        false => File::create(path)?,
    };
    file.write_all(bytes)?;
    Ok(file)
}

/// Checks that a file can be written, without changing it.
fn ensure_writable(path: &Path) -> io::Result<()> {
    if is_standard_output(path) {
        return Ok(());
    }
    if path.is_file() || path.is_dir() {
        return File::options().append(true).open(path).map(drop);
    }
    // Opening and closing a pipe would signal the end of the file to its reader.
    let Some(target) = regular_target(path) else {
        return Ok(());
    };
    fs::create_dir_all(folder_of(&target))?;
    tempfile::tempfile_in(folder_of(&target)).map(drop)
}

/// Writes the beginning of a file in one step, and returns it so that more can be appended. An output of this run may
/// also be a pipe, a device, or a file that is mounted by itself.
///
/// # Errors
/// The file cannot be written.
pub fn create(path: &Path, bytes: &[u8]) -> io::Result<File> {
    match Output::of(path).next() {
        Some(output) => output.create(bytes),
        None => replace(path, bytes),
    }
}

/// Writes a whole file as [`create`] does, without secrets.
///
/// # Errors
/// The file cannot be written.
pub fn write(path: &Path, text: &str) -> Result<(), CommandError> {
    let written = create(path, hide_secrets(text).as_bytes());
    written.map(drop).map_err(|error| CommandError::unwritable(path, error))
}
