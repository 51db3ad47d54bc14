//! Lists the clauses of `corpus/clauses/`, so that violations take their grades and the words of their rules from the
//! corpus.

// Clippy's ban on file access applies to the library, not to its build script.
#![allow(clippy::disallowed_methods)]

use std::collections::BTreeMap;
use std::error::Error;
use std::path::PathBuf;
use std::{env, fs};

use serde_json::Value;

const CLAUSES: &str = "../../corpus/clauses";

pub fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed={CLAUSES}");
    let (mut strengths, mut statements) = (BTreeMap::new(), BTreeMap::new());
    for entry in fs::read_dir(CLAUSES)? {
        let path = entry?.path();
        if path.extension().is_none_or(|it| it != "json") {
            continue;
        }
        let group: Value = serde_json::from_str(&fs::read_to_string(&path)?)
            .map_err(|error| format!("{}: {error}", path.display()))?;
        let clauses = group.get("clauses").and_then(Value::as_array);
        for clause in clauses.into_iter().flatten() {
            let text = |member| Some(clause.get(member)?.as_str()?.to_owned());
            strengths.extend(text("id").zip(text("strength")));
            statements.extend(text("id").zip(text("statement")));
        }
    }
    let undocumented = strengths.iter().filter(|it| !it.1.starts_with("documented"));
    let folder = PathBuf::from(env::var("OUT_DIR")?);
    let undocumented = format!("&{:?}", Vec::from_iter(undocumented));
    fs::write(folder.join("undocumented.rs"), undocumented)?;
    let statements = format!("&{:?}", Vec::from_iter(statements));
    Ok(fs::write(folder.join("statements.rs"), statements)?)
}
