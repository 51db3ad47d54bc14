//! Finds the files that `--case-file` names, directly or by their folder.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use lookback_command::CommandError;
use lookback_files::limits::CASE_FILE;
use lookback_gate::folder::Contents;
use lookback_stored_files::expectations::OWN;
use serde_json::Value;

use crate::check::case_file_id;

const OPTION: &str = "--case-file";
/// How much of a file with another ending is searched for a case.
const SAMPLE_BYTES: u64 = 1 << 20;

/// A file of the user's cases.
#[derive(Clone, Debug)]
pub struct OwnCaseFile {
    pub path: PathBuf,
    pub id: String,
    /// The folder that was given, if the file is in a subfolder of it. The id then includes the relative path, because
    /// file names may repeat.
    pub root: Option<PathBuf>,
}

impl OwnCaseFile {
    fn new(path: PathBuf, folder: Option<&Path>) -> Self {
        let below = folder.and_then(|it| path.parent()?.strip_prefix(it).ok());
        let groups = below.into_iter().flatten();
        let groups = String::from_iter(groups.map(|it| format!("{}/", it.to_string_lossy())));
        Self {
            id: case_file_id(&path).replacen(OWN, &format!("{OWN}{groups}"), 1),
            root: folder.filter(|_| !groups.is_empty()).map(Path::to_owned),
            path,
        }
    }
}

/// The case files at and below these paths. Prints a note about the files that are skipped.
///
/// # Errors
/// A folder has no case, or one that cannot be read.
pub fn find(paths: &[PathBuf]) -> Result<Vec<OwnCaseFile>, CommandError> {
    let mut files = Vec::new();
    for path in paths {
        if path.is_dir() {
            let found = in_folder(path)?.into_iter();
            files.extend(found.map(|it| OwnCaseFile::new(it, Some(path))));
        } else {
            files.push(OwnCaseFile::new(path.clone(), None));
        }
    }
    Ok(files)
}

fn in_folder(folder: &Path) -> Result<Vec<PathBuf>, CommandError> {
    let error = |path: &Path, why: &str| CommandError(format!("{OPTION} {}: {why}", path.display()));
    let mut contents = Contents::of(OPTION, folder)?;
    if let Some(path) = contents.other_files.iter().find(|it| is_misnamed_case(it)) {
        return Err(error(path, "this seems to be a case; save it as a .json file, or add .disabled to its name"));
    }
    let others = contents.json_files.extract_if(.., |it| is_other_json(it));
    contents.other_files.extend(others);
    for paths in [&mut contents.other_files, &mut contents.set_aside] {
        paths.retain(|it| !lookback_reproduce::files::accompanies_cases(it));
    }
    contents.print_left_out(OPTION, folder);
    match contents.json_files.is_empty() {
        true => Err(error(folder, "this folder has no JSON file with a case")),
        false => Ok(contents.json_files),
    }
}

/// Whether a JSON file is clearly a schema, a report or data. An unclear file is loaded as a case, so that the user
/// sees what is wrong with it.
fn is_other_json(path: &Path) -> bool {
    let text = lookback_command::read(path).unwrap_or_default();
    // Data of that size would take gigabytes as a `Value`.
    if CASE_FILE.check(text.len()).is_err() {
        return !text.contains("\"steps\"");
    }
    let Ok(value) = serde_json::from_str::<Value>(&text) else {
        return false;
    };
    let schema = value.get("$schema").and_then(Value::as_str);
    let is_schema = schema.is_some_and(|it| it.contains("json-schema.org"));
    let is_empty = value.as_object().is_some_and(|it| it.is_empty());
    let has_steps = text.contains("\"steps\"");
    match is_schema {
        true => value.get("steps").is_none(),
        false => !is_empty && !has_steps && value.get("title").is_none(),
    }
}

/// Whether a file without `.json` holds a case, as JSON or YAML, and does not merely quote one.
fn is_misnamed_case(path: &Path) -> bool {
    let mut sample = Vec::new();
    let text = File::open(path).map(|it| lookback_command::decoded(it).take(SAMPLE_BYTES));
    let read = text.and_then(|mut it| it.read_to_end(&mut sample));
    let text = String::from_utf8_lossy(&sample);
    let mut lines = text.lines().map(str::trim);
    let first = lines.find(|it| !it.is_empty() && !it.starts_with("//"));
    let is_json = first.is_some_and(|it| it.starts_with('{'));
    let has = |field: &str| match is_json {
        true => text.contains(field),
        false => text.lines().any(|it| it.starts_with(&format!("{field}:"))),
    };
    read.is_ok() && has("steps") && (has("title") || has("clauses"))
}
