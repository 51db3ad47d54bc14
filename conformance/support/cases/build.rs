//! Embeds the corpus (the test cases and their data) in the binary, so that an installed `lookback` needs no checkout.
//! The corpus is stored as one gzipped JSON object that maps paths to file contents.

use std::collections::BTreeMap;
use std::env;
use std::error::Error;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::write::GzEncoder;

/// The folders of the corpus that a run reads.
const FOLDERS: [&str; 8] = [
    "cases",
    "clauses",
    "exploration",
    "paths",
    "profiles",
    "records",
    "targets",
    "traces",
];

fn main() -> Result<(), Box<dyn Error>> {
    let root = PathBuf::from(env::var("CARGO_MANIFEST_DIR")?)
        .join("../../../corpus")
        .canonicalize()?;
    let mut files = Vec::new();
    for folder in FOLDERS.map(|folder| root.join(folder)) {
        if folder.is_dir() {
            println!("cargo::rerun-if-changed={}", folder.display());
            collect_json_files(&folder, &mut files)?;
        }
    }
    let mut texts = BTreeMap::new();
    for file in files {
        let relative_path = file.strip_prefix(&root)?.to_string_lossy();
        texts.insert(relative_path.replace('\\', "/"), fs::read_to_string(&file)?);
    }
    let file = File::create(PathBuf::from(env::var("OUT_DIR")?).join("corpus.json.gz"))?;
    let mut packed = GzEncoder::new(file, Compression::best());
    serde_json::to_writer(&mut packed, &texts)?;
    packed.finish()?;
    Ok(())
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
