//! The modules of this crate are the stages of one run: none uses a later stage.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::path::{Path, PathBuf};

const STAGES: [&[&str]; 10] = [
    &["finding", "verdict", "words"],
    &["bind", "case", "corpus", "pattern", "tier"],
    &["judge", "released"],
    &["blame"],
    &["expectations"],
    &["journal", "target"],
    &["run"],
    &["aws"],
    &["recording", "resume"],
    &["command_error", "compat", "lib"],
];

fn stage(module: &str) -> usize {
    let found = STAGES.iter().position(|stage| stage.contains(&module));
    assert!(found.is_some(), "give the module {module:?} a stage");
    found.unwrap()
}

/// The source files below a folder, without tests.
fn sources(path: &Path) -> Vec<PathBuf> {
    match path.read_dir() {
        _ if path.file_stem().unwrap() == "tests" => Vec::new(),
        Ok(entries) => Vec::from_iter(entries.flat_map(|it| sources(&it.unwrap().path()))),
        Err(_) => Vec::from_iter((path.extension().unwrap() == "rs").then(|| path.to_owned())),
    }
}

#[test]
fn no_module_uses_a_later_stage() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let used_module = regex::Regex::new(r"\bcrate::(\w*)").unwrap();
    let mut upward = Vec::new();
    for path in sources(&root) {
        let top = path.strip_prefix(&root).unwrap().iter().next().unwrap();
        let own = stage(top.to_str().unwrap().trim_end_matches(".rs"));
        let text = std::fs::read_to_string(&path).unwrap();
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
        for line in code.lines().filter(|it| !it.trim_start().starts_with("//")) {
            let mut used = used_module.captures_iter(line).map(|it| it.extract().1);
            // Former names are defined in one place, and exported at their old paths.
            if used.any(|[module]| module != "compat" && stage(module) > own) {
                upward.push(format!("{}: {line}", path.display()));
            }
        }
    }
    assert_eq!(upward, [""; 0]);
}

#[test]
fn only_a_run_and_its_journal_talk_to_a_service() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    for path in sources(&root) {
        let top = path.strip_prefix(&root).unwrap().iter().next().unwrap();
        let is_pure = stage(top.to_str().unwrap().trim_end_matches(".rs")) < stage("target");
        let text = std::fs::read_to_string(&path).unwrap();
        assert!(!(is_pure && text.contains(".await")), "{}", path.display());
    }
}
