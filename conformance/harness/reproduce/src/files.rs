//! Names and writes the files of shrunk cases and their pytest tests, for the commands that save failures.
//!
//! An existing file is never overwritten, because it may belong to the user or to another run.

use std::fs::File;
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use lookback_command::{CommandError, quote};

use crate::pytest::{ENDPOINT_VARIABLE, HELPERS_MODULE, helpers_and_mark, snake_case};
use crate::reproduction::Reproduction;

/// The subfolder for differences from the reference model that violate no *clause*, that is, no known rule of DynamoDB.
/// Its `.skip` suffix excludes it from runs of the parent folder.
pub(crate) const UNCONFIRMED: &str = "unconfirmed.skip";
/// The file name prefix of tests that pytest collects automatically.
const COLLECTED: &str = "test";
/// The file name prefix of tests that the user has not asked for. pytest runs them only if it is given their path.
const UNASKED: &str = "trace";
/// The file name prefix of the tests in [`UNCONFIRMED`]. pytest does not collect those either.
const UNCONFIRMED_PREFIX: &str = "unconfirmed";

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
        Self { path, prefix: COLLECTED }
    }

    /// The default folder, `traces`, for a run in which the user has named none. Its tests get a prefix that pytest
    /// does not collect, so that they do not become part of the user's own test suite unasked.
    pub fn of_traces(path: PathBuf) -> Self {
        Self { path, prefix: UNASKED }
    }

    /// Its subfolder [`UNCONFIRMED`].
    #[must_use]
    pub fn unconfirmed(&self) -> Self {
        Self { path: self.path.join(UNCONFIRMED), prefix: UNCONFIRMED_PREFIX }
    }

    fn file_name(&self, test_name: &str) -> String {
        format!("{}_{test_name}.py", self.prefix)
    }

    /// Whether a new `file` in this folder would have the same name as one in another direct subfolder of the working
    /// directory. pytest cannot collect two test files with the same name. Always false for a folder that is given by
    /// an absolute path.
    fn has_namesake(&self, file: &str) -> bool {
        if !self.path.is_relative() || self.path.join(file).exists() {
            return false;
        }
        let Ok(entries) = Path::new(".").read_dir() else {
            return false;
        };
        entries.flatten().any(|folder| folder.path().join(file).exists())
    }

    /// Writes the file of helpers that its tests share, unless it has one that serves them. Returns the name by which
    /// they import it.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn add_helpers(&self) -> Result<String, CommandError> {
        let (text, mark) = helpers_and_mark();
        let candidate = |number| {
            let name = numbered(HELPERS_MODULE, '_', number) + ".py";
            (self.path.join(name), text.clone())
        };
        let (path, _) = write_first_free(candidate, |existing| existing.contains(&mark))?;
        let module = path.file_stem().unwrap_or_default().to_string_lossy();
        // pytest imports the tests of a package by their full names.
        let is_package = self.path.join("__init__.py").exists();
        Ok(format!("{}{module}", if is_package { "." } else { "" }))
    }

    /// Writes the test of a reproduction, unless a file of that name already has the same test body. `text` returns the
    /// file's contents for a given test name. Returns the path and the contents of the new or existing file.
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
        let [usual_import, import] = [HELPERS_MODULE, &self.add_helpers()?].map(|it| format!("from {it} import"));
        let candidate = |number| {
            let name = numbered(&name, '_', number);
            let text = text(&name).replacen(&usual_import, &import, 1);
            (self.path.join(self.file_name(&name)), text)
        };
        write_first_free(candidate, |existing| existing.contains(&body))
    }
}

/// Whether a path is one that Lookback or pytest creates next to case files, and that must not be loaded as a case.
pub fn accompanies_cases(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let has_test_prefix = matches!(name.split_once('_'), Some((COLLECTED | UNASKED, _)));
    let is_test = (has_test_prefix || name.starts_with(HELPERS_MODULE)) && name.ends_with(".py");
    let is_cache_of_python = name == ".pytest_cache" || path.parent().is_some_and(|it| it.ends_with("__pycache__"));
    is_test || is_cache_of_python || name == UNCONFIRMED
}

/// Writes a case to `path`, and returns the path that it has used. If `a.json` exists with other contents, it tries
/// `a-2.json`, `a-3.json` and so on. If one of them already has this text, it returns that path and writes nothing.
///
/// # Errors
/// The file cannot be written.
pub fn write_new(path: &Path, text: &str) -> Result<PathBuf, CommandError> {
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let candidate = |number| {
        let name = numbered(&stem, '-', number) + ".json";
        (path.with_file_name(name), text.to_owned())
    };
    let (used_path, _) = write_first_free(candidate, |existing| existing == text)?;
    Ok(used_path)
}

/// `name` itself for the number 1. Other numbers are appended, as in `name_2`.
fn numbered(name: &str, separator: char, number: u32) -> String {
    match number {
        1 => name.to_owned(),
        _ => format!("{name}{separator}{number}"),
    }
}

/// Tries the candidates with the numbers 1, 2 and so on, each a path and a text, and writes the first whose path is
/// free. If it first meets an existing file whose text `is_equivalent`, it returns that file and writes nothing.
fn write_first_free(
    candidate: impl Fn(u32) -> (PathBuf, String),
    is_equivalent: impl Fn(&str) -> bool,
) -> Result<(PathBuf, String), CommandError> {
    let mut number = 0;
    loop {
        number += 1;
        let (path, text) = candidate(number);
        // Unlike `exists`, this also sees a symbolic link that leads nowhere.
        let is_taken = path.symlink_metadata().is_ok();
        // Another run may still take the path first.
        if !is_taken && create(&path, &text).map_err(|why| unwritable(&path, &why))? {
            return Ok((path, text));
        }
        if path.is_file()
            && let Ok(existing) = lookback_command::read(&path)
            && is_equivalent(&existing)
        {
            return Ok((path, existing));
        }
    }
}

fn unwritable(path: &Path, why: &io::Error) -> CommandError {
    CommandError(format!("cannot write {}: {why}; give another folder", path.display()))
}

/// Creates a file atomically. Returns `false` if the path already exists.
fn create(path: &Path, text: &str) -> io::Result<bool> {
    let folder = path.parent().filter(|it| !it.as_os_str().is_empty()).unwrap_or(Path::new("."));
    std::fs::create_dir_all(folder)?;
    let mut new = tempfile::Builder::new().prefix(".lookback-").make_in(folder, |it| File::create_new(it))?;
    new.write_all(lookback_command::hide_secrets(text).as_bytes())?;
    new.as_file().sync_all()?;
    match new.persist_noclobber(path) {
        Ok(_) => Ok(true),
        Err(taken) if taken.error.kind() == ErrorKind::AlreadyExists => Ok(false),
        Err(other) => Err(other.error),
    }
}

/// The shell command that runs a test. `endpoint` is `None` for a service that Lookback has started, whose port is gone
/// after the run. The command then has a placeholder.
pub fn pytest_command(test: &Path, endpoint: Option<&str>, s3_endpoint: Option<&str>) -> String {
    let s3 = s3_endpoint.map(|it| format!("S3_ENDPOINT={} ", quote(it))).unwrap_or_default();
    let endpoint = quote(endpoint.unwrap_or("http://127.0.0.1:PORT"));
    format!("{s3}{ENDPOINT_VARIABLE}={endpoint} pytest {}", quote(&test.to_string_lossy()))
}
