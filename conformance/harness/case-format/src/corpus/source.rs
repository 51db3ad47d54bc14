//! Where the files of the corpus come from.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use flate2::read::GzDecoder;
use lookback_gate::folder::Contents;

use super::CorpusError;
use super::built_in::FOLDERS;

const OPTION: &str = "--corpus";

/// Each of [`FOLDERS`] as gzipped JSON, written by the build script.
const PACKED: &[&[u8]] = include!(concat!(env!("OUT_DIR"), "/packed.rs"));

/// The embedded files of the folder that `path` begins with, by their path relative to `corpus/`.
fn built_in(path: &str) -> Option<BTreeMap<String, String>> {
    let folder = path.split('/').next()?;
    let position = FOLDERS.iter().position(|it| *it == folder)?;
    if let Some(root) = option_env!("BUILT_IN_CORPUS_FOLDER") {
        return super::built_in::read(Path::new(root), folder).ok();
    }
    // The build script wrote this data, and the tests of the packages use it.
    let text = io::read_to_string(GzDecoder::new(*PACKED.get(position)?)).ok()?;
    serde_json::from_str(&text).ok()
}

/// Where the corpus is read from: a folder, or the copy that is built into the program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    /// This folder, which holds `cases/` and `clauses/`.
    Folder(PathBuf),
    /// The copy embedded at build time.
    BuiltIn,
}

impl Source {
    /// The requested folder; else that of the checkout of Lookback in which this runs; else the embedded copy.
    ///
    /// # Errors
    /// The folder asked for does not hold a corpus.
    pub fn find(requested: Option<&Path>) -> Result<Self, CorpusError> {
        if let Some(folder) = requested {
            if !is_corpus(folder) {
                return Err(unreadable(folder, "there is no cases/ in it"));
            }
            return Ok(Self::Folder(folder.to_owned()));
        }
        let current_dir = std::env::current_dir().unwrap_or_default();
        let found = current_dir
            .ancestors()
            .filter(|ancestor| is_checkout(ancestor))
            .map(|checkout| checkout.join("corpus"))
            .find(|folder| is_corpus(folder));
        Ok(found.map_or(Self::BuiltIn, Self::Folder))
    }

    /// The JSON files under a folder of the corpus, recursively, as sorted pairs of relative path and content.
    ///
    /// # Errors
    /// A file or folder is unreadable.
    pub fn files(&self, folder: &str) -> Result<Vec<(String, String)>, CorpusError> {
        let mut files = match self {
            Self::BuiltIn => {
                let prefix = format!("{folder}/");
                let all = built_in(folder).into_iter().flatten();
                all.filter(|(path, _)| path.starts_with(&prefix)).collect()
            }
            Self::Folder(root) => json_files(root, &root.join(folder))?,
        };
        files.sort();
        Ok(files)
    }

    /// The content of a file, if it exists.
    ///
    /// # Errors
    /// The file is unreadable.
    pub fn file(&self, path: &str) -> Result<Option<String>, CorpusError> {
        match self {
            Self::BuiltIn => Ok(built_in(path).and_then(|mut files| files.remove(path))),
            Self::Folder(root) if root.join(path).is_file() => read(&root.join(path)).map(Some),
            Self::Folder(_) => Ok(None),
        }
    }

    /// A path below `corpus/` as the user would write it.
    pub fn display(&self, path: &str) -> String {
        let Self::Folder(root) = self else {
            return format!("corpus/{path}");
        };
        let full_path = root.join(path);
        let current_dir = std::env::current_dir().unwrap_or_default();
        let shown = full_path.strip_prefix(&current_dir).unwrap_or(&full_path);
        shown.display().to_string()
    }
}

/// Whether the folder holds the source of this crate. Other projects have a `corpus/cases` too.
fn is_checkout(folder: &Path) -> bool {
    let manifest = std::fs::read_to_string(folder.join("conformance/harness/case-format/Cargo.toml"));
    manifest.is_ok_and(|it| it.contains(concat!("name = \"", env!("CARGO_PKG_NAME"), "\"")))
}

fn is_corpus(folder: &Path) -> bool {
    folder.join("cases").is_dir()
}

fn json_files(root: &Path, folder: &Path) -> Result<Vec<(String, String)>, CorpusError> {
    let mut files = Vec::new();
    if !folder.is_dir() {
        return Ok(files);
    }
    let contents = Contents::of(OPTION, folder).map_err(|error| unreadable(folder, &error.0))?;
    // The other folders also hold histories and samples.
    if folder.ends_with("cases") {
        contents.print_left_out(OPTION, folder);
    }
    for path in contents.json_files {
        let relative_path = path.strip_prefix(root).unwrap_or(&path);
        let name = relative_path.to_string_lossy().replace('\\', "/");
        files.push((name, read(&path)?));
    }
    Ok(files)
}

fn read(path: &Path) -> Result<String, CorpusError> {
    lookback_command::read(path).map_err(|error| unreadable(path, &error.to_string()))
}

fn unreadable(path: &Path, reason: &str) -> CorpusError {
    CorpusError::Unreadable { path: path.display().to_string(), reason: reason.to_owned() }
}
