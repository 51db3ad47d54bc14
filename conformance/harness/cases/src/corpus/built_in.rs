//! The files that make the built-in corpus. The build script uses this module too.

use std::collections::BTreeMap;
use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};

/// The folders of the corpus that a run reads.
pub const FOLDERS: [&str; 10] = [
    "cases",
    "clauses",
    "exploration",
    "index",
    "paths",
    "profiles",
    "records",
    "stories",
    "targets",
    "traces",
];

/// The text of each file in one of these folders, by its path relative to `root`.
pub fn read(root: &Path, folder: &str) -> Result<BTreeMap<String, String>, Box<dyn Error>> {
    let mut files = Vec::new();
    if root.join(folder).is_dir() {
        collect_json_files(&root.join(folder), &mut files)?;
    }
    let mut texts = BTreeMap::new();
    for file in files {
        let relative_path = file.strip_prefix(root)?.to_string_lossy();
        texts.insert(relative_path.replace('\\', "/"), fs::read_to_string(&file)?);
    }
    Ok(texts)
}

fn collect_json_files(folder: &Path, files: &mut Vec<PathBuf>) -> Result<(), Box<dyn Error>> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            collect_json_files(&path, files)?;
        } else if path
            .extension()
            .is_some_and(|extension| extension == "json" || extension == "jsonl")
        {
            files.push(path);
        }
    }
    Ok(())
}
