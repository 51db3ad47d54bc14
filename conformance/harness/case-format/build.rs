//! Embeds the corpus (the test cases and their data) in the binary, so that an installed `lookback` needs no checkout.
//! Each folder is stored as a gzipped JSON object that maps paths to file contents, so that a run unpacks only what it
//! reads.

use std::env;
use std::error::Error;
use std::fs::{self, File};
use std::io::Write;
use std::path::PathBuf;

use flate2::Compression;
use flate2::write::GzEncoder;

#[path = "src/corpus/built_in.rs"]
mod built_in;

fn main() -> Result<(), Box<dyn Error>> {
    let root = PathBuf::from(env::var("CARGO_MANIFEST_DIR")?).join("../../../corpus").canonicalize()?;
    let out = PathBuf::from(env::var("OUT_DIR")?);
    println!("cargo::rerun-if-env-changed=LOOKBACK_CORPUS_IN_PLACE");
    let is_debug = env::var("OPT_LEVEL")? == "0";
    if is_debug && env::var("LOOKBACK_CORPUS_IN_PLACE").is_ok_and(|it| it == "1") {
        println!("cargo::rustc-env=BUILT_IN_CORPUS_FOLDER={}", root.display());
        return Ok(fs::write(out.join("packed.rs"), "&[]")?);
    }
    let mut includes = String::new();
    for folder in built_in::FOLDERS {
        println!("cargo::rerun-if-changed={}", root.join(folder).display());
        let name = format!("{folder}.json.gz");
        let mut packed = GzEncoder::new(File::create(out.join(&name))?, Compression::best());
        packed.write_all(&serde_json::to_vec(&built_in::read(&root, folder)?)?)?;
        packed.finish()?;
        includes += &format!("include_bytes!({name:?}),");
    }
    Ok(fs::write(out.join("packed.rs"), format!("&[{includes}]"))?)
}
