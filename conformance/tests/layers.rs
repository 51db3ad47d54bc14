//! The folders of the workspace are its layers, and packages are named after their folders.
#![cfg(test)]

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// From the bottom up. A crate imports only from its own layer and from those before it.
const LAYERS: [&[&str]; 9] = [
    &["model/"],
    &["conformance/support/"],
    &["conformance/access/"],
    &["conformance/hosting/"],
    &["conformance/harness/", "conformance/rehearsal"],
    &["conformance/setup"],
    &["sim"],
    &["conformance/commands/", "conformance/tools/"],
    &["conformance"],
];

fn manifest(folder: &str) -> String {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    std::fs::read_to_string(root.join(folder).join("Cargo.toml")).unwrap()
}

/// The folder of each package that the workspace lists as a dependency.
fn folders() -> BTreeMap<String, String> {
    let entry = regex::Regex::new(r#"(?m)^(lookback-[a-z-]+) = \{ path = "([^"]+)""#).unwrap();
    let workspace = manifest(".");
    let entries = entry.captures_iter(&workspace).map(|it| it.extract().1);
    let folders = BTreeMap::from_iter(entries.map(|[name, folder]| (name.into(), folder.into())));
    assert!(folders.len() > 30, "the pattern has missed packages");
    folders
}

fn layer(folder: &str) -> usize {
    let holds = |layer: &&[&str]| layer.iter().any(|prefix| folder.starts_with(prefix));
    LAYERS.iter().position(holds).unwrap()
}

#[test]
fn no_import_runs_upward() {
    let folders = folders();
    for folder in folders.values() {
        let manifest = manifest(folder);
        let without_tests = manifest.split("[dev-dependencies]").next().unwrap();
        let names = without_tests.lines().filter_map(|it| it.split(['.', ' ']).next());
        for imported in names.filter_map(|name| folders.get(name)) {
            assert!(layer(imported) <= layer(folder), "{folder} imports {imported}");
        }
    }
}

#[test]
fn no_command_depends_on_another() {
    let commands = Vec::from_iter(folders().into_iter().filter(|(_, folder)| folder.contains("/commands/")));
    for (_, folder) in &commands {
        let manifest = manifest(folder);
        let mut keys = manifest.lines().filter_map(|it| it.split(['.', ' ']).next());
        assert_eq!(keys.find(|key| commands.iter().any(|(name, _)| name == key)), None, "{folder}");
    }
}

#[test]
fn a_package_is_named_after_its_folder() {
    for (name, folder) in folders() {
        let last = folder.rsplit('/').next().unwrap();
        let is_named = ["", "simulate-", "differential-"].iter().any(|group| name == format!("lookback-{group}{last}"));
        assert!(is_named, "{name} is in {folder}");
    }
}

fn conformance() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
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
fn the_format_of_a_case_and_the_judge_never_talk_to_a_service() {
    for folder in ["findings", "case-format", "judge"] {
        for path in sources(&conformance().join("harness").join(folder).join("src")) {
            assert!(!std::fs::read_to_string(&path).unwrap().contains(".await"), "{}", path.display());
        }
    }
}

#[test]
fn no_type_of_the_runner_is_implemented_in_more_than_five_files() {
    let implemented = regex::Regex::new(r"(?m)^impl(?:<.*?>)? (?:.* for )?(\w+)").unwrap();
    let mut files = BTreeMap::<String, BTreeSet<PathBuf>>::new();
    for path in sources(&conformance().join("harness/runner/src/run")) {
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
        "case-format/src/case.rs",
        "case-format/src/case/check.rs",
        "case-format/src/case/names.rs",
        "stored-files/src/expectations/ran.rs",
        "runner/src/replay.rs",
        "stored-files/src/resume/carried.rs",
        "stored-files/src/resume/state.rs",
        "stored-files/src/resume/migration.rs",
        "explore/src/save/drafts.rs",
        "explore/src/save/entry.rs",
        "explore/src/save/case_file.rs",
        "explore/src/shrink/assertion.rs",
        "check/src/explain.rs",
    ];
    let root = conformance();
    let reads = |code: &str| {
        let is_read_of = |name| {
            let mut before = code.match_indices(".source").map(|it| code.split_at(it.0).0);
            before.any(|it| it.trim_end().ends_with(name))
        };
        is_read_of("case") || is_read_of("plain") || (code.contains("impl Case {") && is_read_of("self"))
    };
    let crates =
        ["commands", "tools", "harness", "access", "hosting", "support"].map(|it| root.join(it).read_dir().unwrap());
    let mut readers =
        Vec::from_iter(crates.into_iter().flatten().flat_map(|it| sources(&it.unwrap().path().join("src"))));
    readers.retain(|path| {
        let text = std::fs::read_to_string(path).unwrap();
        reads(text.split("#[cfg(test)]\nmod tests {").next().unwrap()) && !ALLOWED.iter().any(|it| path.ends_with(it))
    });
    assert_eq!(readers, [] as [PathBuf; 0]);
}

/// A name in a string can be misspelt without an error, and a variant of `Operation` cannot.
#[test]
fn the_harness_compares_no_operation_by_its_name() {
    let names = Vec::from_iter(lookback_client::Operation::ALL.iter().map(|it| it.name())).join("|");
    let comparison = regex::Regex::new(&format!(r#"[=!]= "({names})"|"({names})" (=>|\||if )"#)).unwrap();
    let folders = ["harness", "commands/check", "commands/explore"].map(|it| conformance().join(it));
    for path in folders.iter().flat_map(|it| sources(it)) {
        let text = std::fs::read_to_string(&path).unwrap();
        let found = comparison.find(text.split("#[cfg(test)]\nmod tests {").next().unwrap());
        assert_eq!(found, None, "{}", path.display());
    }
}
