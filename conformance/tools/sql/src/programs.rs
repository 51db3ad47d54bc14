//! Finds the programs that a profile needs. Distributions install PostgreSQL's server programs outside PATH.

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// Where packages keep one folder of programs for each version.
const VERSIONED_ROOTS: [&str; 3] = [
    "/usr/lib/postgresql", // Debian and Ubuntu
    "/opt/homebrew/opt",   // Homebrew
    "/usr/local/opt",
];
/// The same for Red Hat and related distributions.
const RED_HAT_ROOT: &str = "/usr";

/// A PATH that contains all `needed` programs.
///
/// # Errors
/// The name of the first missing program.
pub fn path_with(needed: &[String]) -> Result<OsString, String> {
    let mut folders: Vec<PathBuf> =
        env::var_os("PATH").map(|path| env::split_paths(&path).collect()).unwrap_or_default();
    let is_in = |folder: &PathBuf, name: &String| folder.join(name).is_file();
    let is_missing = |folders: &[PathBuf], name: &String| !folders.iter().any(|it| is_in(it, name));
    if needed.iter().any(|name| is_missing(&folders, name)) {
        let missing: Vec<&String> = needed.iter().filter(|it| is_missing(&folders, it)).collect();
        // Prefer one folder that has them all, because different versions are incompatible.
        let all = postgres_bin_folders();
        let complete_folder = all.iter().find(|it| missing.iter().all(|name| is_in(it, name)));
        // The folder goes first, because the psql on PATH may be an older version.
        match complete_folder {
            Some(folder) => folders.insert(0, folder.clone()),
            None => folders.extend(all),
        }
    }
    if let Some(name) = needed.iter().find(|name| is_missing(&folders, name)) {
        return Err(name.clone());
    }
    env::join_paths(folders).map_err(|error| error.to_string())
}

/// PostgreSQL's program folders, newest version first.
fn postgres_bin_folders() -> Vec<PathBuf> {
    let versioned = VERSIONED_ROOTS.iter().flat_map(|root| folders_in(Path::new(root)));
    let mut found: Vec<PathBuf> = versioned.chain(folders_in(Path::new(RED_HAT_ROOT))).collect();
    found.retain(|folder| {
        let name = folder.to_string_lossy();
        name.contains("postgres") || name.contains("pgsql")
    });
    found.sort_by_key(|folder| std::cmp::Reverse(version(folder)));
    found.iter().map(|folder| folder.join("bin")).collect()
}

fn folders_in(root: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(root).into_iter().flatten().flatten();
    entries.map(|entry| entry.path()).collect()
}

/// The number in the name of a folder: `15`, `pgsql-16`, `postgresql@17`.
fn version(folder: &Path) -> u32 {
    let name = folder.file_name().unwrap_or_default().to_string_lossy();
    let digits: String = name.chars().filter(char::is_ascii_digit).collect();
    digits.parse().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(unix)]
    fn programs_on_the_path_are_found_and_a_missing_one_is_named() {
        path_with(&["sh".to_owned()]).unwrap();
        let needed = ["sh".to_owned(), "no-such-program".to_owned()];
        assert_eq!(path_with(&needed).unwrap_err(), "no-such-program");
    }

    #[test]
    fn versions_are_read_from_the_names_of_folders() {
        let names = ["/a/15", "/a/pgsql-16", "/a/postgresql@17", "/a/postgresql"];
        assert_eq!(names.map(|name| version(Path::new(name))), [15, 16, 17, 0]);
    }
}
