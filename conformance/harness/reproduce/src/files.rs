//! Names and writes the files of shrunk cases and their pytest tests, for the commands that save failures.
//!
//! An existing file is never overwritten, because it may belong to the user or to another run.

use std::fs::File;
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use lookback_command::{CommandError, quote};

use crate::pytest::{ENDPOINT_VARIABLE, snake_case};
use crate::reproduction::Reproduction;

/// The subfolder for differences from the model that violate no known clause. Its `.skip` suffix excludes it from runs of the parent
/// folder.
pub const UNCONFIRMED: &str = "unconfirmed.skip";
/// The file name prefix of tests that pytest collects automatically.
const COLLECTED: &str = "test";
/// The file name prefix of tests that the user has not asked for. pytest runs them only if it is given their path.
const UNASKED: &str = "trace";

/// A folder for cases and their tests.
#[derive(Clone, Debug)]
pub struct Folder {
    pub path: PathBuf,
    /// How the names of its tests begin.
    prefix: &'static str,
}

impl Folder {
    /// A folder that the user has named, whose tests pytest collects.
    pub fn of_tests(path: PathBuf) -> Self {
        Self {
            path,
            prefix: COLLECTED,
        }
    }

    /// A folder that the user has not asked for, and whose tests must not join theirs.
    pub fn of_traces(path: PathBuf) -> Self {
        Self {
            path,
            prefix: UNASKED,
        }
    }

    /// Its subfolder for differences that no clause decides.
    #[must_use]
    pub fn unconfirmed(&self) -> Self {
        Self {
            path: self.path.join(UNCONFIRMED),
            prefix: "unconfirmed",
        }
    }

    fn file_name(&self, test_name: &str) -> String {
        format!("{}_{test_name}.py", self.prefix)
    }

    /// Whether this folder lacks the file, but another subfolder of the working directory has one of that name. pytest cannot collect two
    /// test files with the same name.
    fn has_namesake(&self, file: &str) -> bool {
        let mut folders = Path::new(".").read_dir().into_iter().flatten().flatten();
        self.path.is_relative()
            && !self.path.join(file).exists()
            && folders.any(|it| it.path().join(file).exists())
    }

    /// Writes the test of a reproduction, unless a file of that name already has the same test body. `text` returns the file's contents
    /// for a given test name. Returns the path and the contents of the new or existing file.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn add_test(
        &self,
        reproduction: &Reproduction,
        text: impl Fn(&str) -> String,
    ) -> Result<(PathBuf, String), CommandError> {
        let mut name = reproduction.name();
        let body = reproduction.body();
        // pytest also collects `*_test.py`, whatever the prefix, so avoid that suffix.
        if name.ends_with("_test") {
            name += "_fails";
        }
        if self.has_namesake(&self.file_name(&name)) {
            name += &format!("_in_{}", snake_case(&self.path.to_string_lossy()));
        }
        let version = |number| {
            let name = numbered(&name, '_', number);
            let path = self.path.join(self.file_name(&name));
            (path, text(&name))
        };
        write_first_free(version, |existing, _| existing.contains(&body))
    }
}

/// Whether a path is one that Lookback or pytest creates next to case files, and that must not be loaded as a case.
pub fn accompanies_cases(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_test = name
        .split_once('_')
        .is_some_and(|(prefix, _)| [COLLECTED, UNASKED].contains(&prefix));
    (is_test && name.ends_with(".py"))
        || [UNCONFIRMED, ".pytest_cache"].contains(&&*name)
        || path.parent().is_some_and(|it| it.ends_with("__pycache__"))
}

/// Writes a case to `path`, with a number in its name if that holds something else.
///
/// # Errors
/// The file cannot be written.
pub fn write_new(path: &Path, text: &str) -> Result<PathBuf, CommandError> {
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let version = |number| {
        let name = numbered(&stem, '-', number) + ".json";
        (path.with_file_name(name), text.to_owned())
    };
    let (path, _) = write_first_free(version, |existing, new| existing == new)?;
    Ok(path)
}

fn numbered(name: &str, joint: char, number: u32) -> String {
    match number {
        1 => name.to_owned(),
        _ => format!("{name}{joint}{number}"),
    }
}

/// `version` gives the path and the text for the numbers 1, 2 and so on. This writes the first whose path is free, unless an earlier
/// path already has a text that `is_same` as its new one. Returns the path, and what is there.
fn write_first_free(
    version: impl Fn(u32) -> (PathBuf, String),
    is_same: impl Fn(&str, &str) -> bool,
) -> Result<(PathBuf, String), CommandError> {
    let mut number = 0;
    loop {
        number += 1;
        let (path, text) = version(number);
        let created = match path.symlink_metadata() {
            Ok(_) => Ok(false),
            Err(_) => create(&path, &text),
        };
        let unwritable = |why| {
            CommandError(format!(
                "cannot write {}: {why}; give another folder",
                path.display()
            ))
        };
        if created.map_err(unwritable)? {
            return Ok((path, text));
        }
        if path.is_file()
            && let Ok(existing) = lookback_command::read(&path)
            && is_same(&existing, &text)
        {
            return Ok((path, existing));
        }
    }
}

/// Creates a file atomically. Returns `false` if the path already exists.
fn create(path: &Path, text: &str) -> io::Result<bool> {
    let folder = path
        .parent()
        .filter(|it| !it.as_os_str().is_empty())
        .unwrap_or(Path::new("."));
    std::fs::create_dir_all(folder)?;
    let mut new = tempfile::Builder::new()
        .prefix(".lookback-")
        .make_in(folder, |it| File::create_new(it))?;
    new.write_all(text.as_bytes())?;
    new.as_file().sync_all()?;
    match new.persist_noclobber(path) {
        Ok(_) => Ok(true),
        Err(taken) if taken.error.kind() == ErrorKind::AlreadyExists => Ok(false),
        Err(other) => Err(other.error),
    }
}

/// The command that runs a test. A service that Lookback has started has no lasting endpoint.
pub fn pytest_command(test: &Path, endpoint: Option<&str>, s3_endpoint: Option<&str>) -> String {
    let s3 = s3_endpoint
        .map(|it| format!("S3_ENDPOINT={} ", quote(it)))
        .unwrap_or_default();
    let endpoint = quote(endpoint.unwrap_or("http://127.0.0.1:PORT"));
    format!(
        "{s3}{ENDPOINT_VARIABLE}={endpoint} pytest {}",
        quote(&test.to_string_lossy())
    )
}
