//! Embeds the corpus (the test cases and their data) in the binary, so that an installed `lookback` needs no checkout.
//! The corpus is stored as one gzipped JSON object that maps paths to file contents.

use std::env;
use std::error::Error;
use std::fs::File;
use std::path::PathBuf;

use flate2::Compression;
use flate2::write::GzEncoder;

#[path = "src/corpus/built_in.rs"]
mod built_in;

fn main() -> Result<(), Box<dyn Error>> {
    let root = PathBuf::from(env::var("CARGO_MANIFEST_DIR")?)
        .join("../../../corpus")
        .canonicalize()?;
    let file = File::create(PathBuf::from(env::var("OUT_DIR")?).join("corpus.json.gz"))?;
    println!("cargo::rerun-if-env-changed=LOOKBACK_CORPUS_IN_PLACE");
    // Cargo calls the profile of the released packages "debug" too.
    let is_debug = env::var("PROFILE")? == "debug" && env::var("OPT_LEVEL")? != "3";
    if is_debug && env::var("LOOKBACK_CORPUS_IN_PLACE").is_ok_and(|it| it == "1") {
        println!("cargo::rustc-env=BUILT_IN_CORPUS_FOLDER={}", root.display());
        return Ok(());
    }
    for folder in built_in::FOLDERS
        .map(|it| root.join(it))
        .iter()
        .filter(|it| it.is_dir())
    {
        println!("cargo::rerun-if-changed={}", folder.display());
    }
    let mut packed = GzEncoder::new(file, Compression::best());
    serde_json::to_writer(&mut packed, &built_in::read(&root)?)?;
    packed.finish()?;
    Ok(())
}
