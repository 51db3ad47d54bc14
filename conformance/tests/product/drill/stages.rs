//! Each of the drill's modules uses only earlier ones, so no import cycle crosses its stages.

use std::path::Path;

const ORDER: &str = "json layout names options description service folder verifier record checkpoint jobs \
                     plan restore compare verdict report validation cleanup drill sweep lib";

/// The text of a module and of those below it.
fn source(path: &Path) -> String {
    match path.read_dir() {
        Ok(entries) => entries.map(|it| source(&it.unwrap().path())).collect(),
        Err(_) => std::fs::read_to_string(path).unwrap(),
    }
}

#[test]
fn each_stage_of_the_drill_uses_only_earlier_ones() {
    let rank = |name: &str| {
        let rank = ORDER.split(' ').position(|it| it == name);
        rank.unwrap_or_else(|| panic!("give {name} its place in ORDER"))
    };
    let import = regex::Regex::new(r"crate::(?:(\w+)|\{([^;]*)\};)").unwrap();
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tools/drill/src");
    let mut import_count = 0;
    for entry in folder.read_dir().unwrap() {
        let path = entry.unwrap().path();
        let module = path.file_stem().unwrap().to_str().unwrap();
        // The command line comes after every stage, and uses the crate as others do.
        if module == "cli" {
            continue;
        }
        for found in import.captures_iter(&source(&path)) {
            for used in found.get(1).or(found.get(2)).unwrap().as_str().split(',') {
                assert!(rank(used.trim()) <= rank(module), "{module} uses {used}");
                import_count += 1;
            }
        }
    }
    assert!(import_count > 0);
}
