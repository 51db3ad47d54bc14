//! Reads and removes saved case files, and detects whether a user or another run has changed them. `Entry` and `Drafts`
//! check this before they overwrite or remove a file.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use lookback_case_format::case::Case;
use lookback_case_format::case::found::FOUND;
use lookback_command::CommandError;
use lookback_findings::json::Json as _;
use lookback_reproduce::Reproduction;
use serde_json::{Value, json};

/// A case file, with its content when this run last read or wrote it.
#[derive(Clone, Debug)]
pub(crate) struct SavedFile {
    pub path: PathBuf,
    pub content: Value,
}

impl SavedFile {
    /// Returns `None` if the file is missing, unreadable or not valid JSON.
    pub fn read(path: PathBuf) -> Option<Self> {
        if !path.is_file() {
            return None;
        }
        let text = lookback_command::read(&path).ok()?;
        let content = text.parse().ok()?;
        Some(Self { path, content })
    }

    /// Whether neither the user nor another run has changed the file since this run saw it.
    pub fn is_untouched(&self) -> bool {
        Self::read(self.path.clone()).is_some_and(|it| it.content == self.content)
    }

    /// Whether the file holds a case that is marked as shrunk, and that makes the same calls as `reproduction`.
    pub fn has_calls_of(&self, reproduction: &Reproduction) -> bool {
        let is_shrunk = self.content.at("/found/shrunk") == true;
        if !is_shrunk {
            return false;
        }
        // These are the fields that say what a case does, such as `steps`, without its title and other descriptions.
        let calls = reproduction.calls();
        let mut fields = calls.as_object().into_iter().flatten();
        fields.all(|(name, value)| self.content.at(name) == value)
    }
}

/// The regular files with this extension, sorted. A folder that cannot be read has none.
pub(super) fn files_in(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let Ok(entries) = folder.read_dir() else {
        return Vec::new();
    };
    let mut paths: Vec<PathBuf> = entries
        .filter_map(Result::ok)
        .map(|entry| entry.path())
        .filter(|path| path.extension() == Some(extension.as_ref()) && path.is_file())
        .collect();
    paths.sort();
    paths
}

/// Removes a file. It is no error if another run has done so first.
pub(super) fn remove(path: &Path) -> Result<(), CommandError> {
    match std::fs::remove_file(path) {
        Err(why) if why.kind() != ErrorKind::NotFound => {
            Err(CommandError(format!("cannot remove {}: {why}; remove it yourself", path.display())))
        }
        _ => Ok(()),
    }
}

/// Whether Lookback saved this case and nobody has edited it since, according to its checksum. Reformatting is not an
/// edit.
pub(crate) fn is_as_saved(case: &Case) -> bool {
    let saved_crc = case.found().and_then(|it| it.case_crc);
    saved_crc == Some(case_crc(&case.source()))
}

/// The checksum of a case file without the field `found`, in which that checksum is stored.
pub(super) fn case_crc(file: &Value) -> u32 {
    // Users' files hold this checksum, so its input has to stay a JSON list of `[name, value]` pairs.
    let all_fields = file.as_object().into_iter().flatten();
    let fields: Vec<(&String, &Value)> = all_fields.filter(|(name, _)| *name != FOUND).collect();
    crc32fast::hash(json!(fields).to_string().as_bytes())
}
