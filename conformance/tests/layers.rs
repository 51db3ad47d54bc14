//! The folders of the workspace are its layers, and packages are named after their folders.
#![cfg(test)]

use std::collections::BTreeMap;
use std::path::Path;

/// From the bottom up. A crate imports only from its own layer and from those before it.
const LAYERS: [&[&str]; 9] = [
    &["model/"],
    &["conformance/support/"],
    &["conformance/services/"],
    &["conformance/server/"],
    &["conformance/harness/", "conformance/rehearsal"],
    &["conformance/service"],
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
fn a_package_is_named_after_its_folder() {
    for (name, folder) in folders() {
        let last = folder.rsplit('/').next().unwrap();
        let own_name = format!("lookback-{last}");
        assert!(name == own_name || name == format!("lookback-simulate-{last}"), "{name} is in {folder}");
    }
}
