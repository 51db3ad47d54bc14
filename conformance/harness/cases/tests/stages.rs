//! The modules of this crate are the stages of one run: none uses a later stage.
#![cfg(test)]

use std::collections::{BTreeMap, BTreeSet};
use std::path::{MAIN_SEPARATOR, Path, PathBuf};

const STAGES: [&[&str]; 11] = [
    &["equality", "finding", "gzip", "json", "margins", "story", "sync", "verdict", "words"],
    &["bind", "case", "corpus", "knowledge", "pattern", "program", "tier"],
    &["judge", "stored"],
    &["transcript"],
    &["blame", "journal"],
    &["baseline", "expectations", "stored/expectations"],
    &["recording", "resume", "stored/recording", "stored/resume"],
    &["fields", "run", "stale"],
    &["aws"],
    &["recording/analysis", "recording/header", "recording/replay", "resume/invocation"],
    &["command_error", "lib"],
];

fn stage(module: &str) -> usize {
    let found = STAGES.iter().position(|stage| stage.contains(&module));
    assert!(found.is_some(), "give the module {module:?} a stage");
    found.unwrap()
}

/// The stage of a file is that of its top module, unless it has its own.
fn stage_of_file(root: &Path, path: &Path) -> usize {
    let module = path.strip_prefix(root).unwrap().with_extension("");
    let module = module.to_str().unwrap().replace(MAIN_SEPARATOR, "/");
    let module = module.as_str();
    let has_own = STAGES.iter().any(|stage| stage.contains(&module));
    stage(if has_own { module } else { module.split('/').next().unwrap() })
}

/// The source files below a folder, without tests.
fn sources(path: &Path) -> Vec<PathBuf> {
    match path.read_dir() {
        _ if path.file_stem().unwrap() == "tests" => Vec::new(),
        Ok(entries) => Vec::from_iter(entries.flat_map(|it| sources(&it.unwrap().path()))),
        Err(_) => Vec::from_iter((path.extension() == Some("rs".as_ref())).then(|| path.to_owned())),
    }
}

#[test]
fn no_module_uses_a_later_stage() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let used_module = regex::Regex::new(r"\bcrate::(\w*)").unwrap();
    let mut upward = Vec::new();
    for path in sources(&root) {
        let own = stage_of_file(&root, &path);
        let text = std::fs::read_to_string(&path).unwrap();
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
        for line in code.lines().filter(|it| !it.trim_start().starts_with("//")) {
            let mut used = used_module.captures_iter(line).map(|it| it.extract().1);
            if used.any(|[module]| stage(module) > own) {
                upward.push(format!("{}: {line}", path.display()));
            }
        }
    }
    assert_eq!(upward, [""; 0]);
}

#[test]
fn only_a_run_and_its_recording_talk_to_a_service() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    for path in sources(&root) {
        let is_pure = stage_of_file(&root, &path) < stage("recording");
        let text = std::fs::read_to_string(&path).unwrap();
        assert!(!(is_pure && text.contains(".await")), "{}", path.display());
    }
}

#[test]
fn no_type_of_the_runner_is_implemented_in_more_than_five_files() {
    let implemented = regex::Regex::new(r"(?m)^impl(?:<.*?>)? (?:.* for )?(\w+)").unwrap();
    let mut files = BTreeMap::<String, BTreeSet<PathBuf>>::new();
    for path in sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src/run")) {
        for found in implemented.captures_iter(&std::fs::read_to_string(&path).unwrap()) {
            let (_, [name]) = found.extract();
            files.entry(name.to_owned()).or_default().insert(path.clone());
        }
    }
    assert!(files.values().all(|it| it.len() <= 5), "{files:#?}");
}

/// Whatever searches the JSON of a case also finds the texts of its items and notes. Everything else asks its program.
#[test]
fn only_loading_saving_and_checksums_read_the_json_of_a_case() {
    const ALLOWED: [&str; 13] = [
        "cases/src/case.rs",
        "cases/src/case/check.rs",
        "cases/src/case/names.rs",
        "cases/src/expectations/ran.rs",
        "cases/src/recording/replay.rs",
        "cases/src/resume/carried.rs",
        "cases/src/resume/state.rs",
        "cases/src/stored/resume.rs",
        "explore/src/save/drafts.rs",
        "explore/src/save/entry.rs",
        "explore/src/save/case_file.rs",
        "explore/src/shrink/assertion.rs",
        "reproduce/src/literal.rs",
    ];
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let reads = |code: &str| {
        let is_read_of = |name| {
            let mut before = code.match_indices(".source").map(|it| code.split_at(it.0).0);
            before.any(|it| it.trim_end().ends_with(name))
        };
        is_read_of("case") || is_read_of("plain") || (code.contains("impl Case {") && is_read_of("self"))
    };
    let crates =
        ["commands", "tools", "harness", "services", "server", "support"].map(|it| root.join(it).read_dir().unwrap());
    let mut readers =
        Vec::from_iter(crates.into_iter().flatten().flat_map(|it| sources(&it.unwrap().path().join("src"))));
    readers.retain(|path| {
        let text = std::fs::read_to_string(path).unwrap();
        reads(text.split("#[cfg(test)]\nmod tests {").next().unwrap()) && !ALLOWED.iter().any(|it| path.ends_with(it))
    });
    assert_eq!(readers, [] as [PathBuf; 0]);
}
