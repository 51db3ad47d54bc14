//! The files that make the built-in corpus. The build script uses this module too.

use std::collections::BTreeMap;
use std::error::Error;
use std::fs;
use std::path::Path;

/// The folders of the corpus that a run reads.
pub const FOLDERS: [&str; 10] =
    ["cases", "clauses", "exploration", "index", "paths", "profiles", "records", "stories", "targets", "traces"];

/// The text of each file in one of these folders, by its path relative to `root`.
pub fn read(root: &Path, folder: &str) -> Result<BTreeMap<String, String>, Box<dyn Error>> {
    let mut texts = BTreeMap::new();
    let mut paths = vec![root.join(folder)];
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            for entry in fs::read_dir(path)? {
                paths.push(entry?.path());
            }
        } else if path.extension().is_some_and(|it| it == "json" || it == "jsonl") {
            let relative_path = path.strip_prefix(root)?.to_string_lossy();
            texts.insert(relative_path.replace('\\', "/"), fs::read_to_string(&path)?);
        }
    }
    Ok(texts)
}
