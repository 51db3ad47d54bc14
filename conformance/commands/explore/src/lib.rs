//! The command `lookback explore`. It runs random request sequences (*programs*) against a service, and reports where
//! the service differs from the reference model, Lookback's own implementation of DynamoDB. The module `cli` is the
//! entry point.
//!
//! - [`run::Explorer`] runs and shrinks programs of backups, restores, exports and imports.
//! - [`search::items::explore`] runs programs of item operations on two services and compares every response.
//! - [`judge::exploration::Exploration`] holds the results of both, and [`save::Saver`] turns its new findings into
//!   tests.
//!
//! The source reads from top to bottom: a module imports only from those that are declared above it.

// The settings of a run.
pub mod settings;

// Generates programs from a seed.
mod generate;

// Runs a program on a service.
pub mod run;

// Finds what is wrong in the results.
pub mod judge;

// Reduces a failing program to the steps that the failure needs.
pub mod shrink;

// Turns the results into text, JSON and JUnit.
pub mod report;

// Writes a failure as a case and as a pytest file.
pub mod save;

// Compares two builds of the service, and decides what has got worse; or two services, and where they differ.
pub mod baseline;

// The loops over many programs.
pub mod search;

// The command line: parses the options, and calls the modules above.
pub mod cli;

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    use regex::Regex;

    /// The modules that `lib.rs` declares, from the top.
    fn declared_modules() -> Vec<&'static str> {
        let declaration = Regex::new(r"(?m)^(?:pub )?mod (\w+);").unwrap();
        let declarations = declaration.captures_iter(include_str!("lib.rs"));
        declarations.map(|captures| captures.get(1).unwrap().as_str()).collect()
    }

    /// The lines of `file` that name a module of this crate which is not `allowed`.
    fn wrong_imports_in(file: &Path, allowed: &[&str]) -> Vec<String> {
        let import = Regex::new(r"\bcrate::(?<module>\w*)").unwrap();
        let mut wrong_imports = Vec::new();
        for line in std::fs::read_to_string(file).unwrap().lines() {
            if line.contains("//") {
                continue;
            }
            let mut imports = import.captures_iter(line);
            if imports.any(|it| !allowed.contains(&&it["module"])) {
                wrong_imports.push(format!("{}: {line}", file.display()));
            }
        }
        wrong_imports
    }

    /// The file at `path`, or all files below that folder.
    fn files(path: PathBuf) -> Vec<PathBuf> {
        match std::fs::read_dir(&path) {
            Ok(entries) => entries.flat_map(|it| files(it.unwrap().path())).collect(),
            Err(_) if path.is_file() => vec![path],
            Err(_) => Vec::new(),
        }
    }

    #[test]
    fn a_module_imports_only_from_those_above_it() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
        let stages = declared_modules();
        assert!(stages.len() > 5, "the pattern has missed declarations");

        let mut wrong_imports = Vec::new();
        for (position, stage) in stages.iter().enumerate() {
            let allowed = &stages[..=position];
            let paths = [root.join(format!("{stage}.rs")), root.join(stage)];
            for file in paths.into_iter().flat_map(files) {
                wrong_imports.extend(wrong_imports_in(&file, allowed));
            }
        }
        assert!(
            wrong_imports.is_empty(),
            "import from the stage that defines it, which has to be an earlier one of {stages:?}: {wrong_imports:#?}"
        );
    }
}
