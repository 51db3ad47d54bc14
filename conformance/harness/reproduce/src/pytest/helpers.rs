//! The one file of helpers that the tests of a folder share, and the lines by which a test imports what it uses.
//!
//! That file is `helpers.py`, followed by the definitions of `faults.py`. This is no real parser of Python. It relies
//! on the layout of those two: two empty lines between definitions and nowhere else, and docstrings whose quotes start
//! a line.

use std::collections::BTreeSet;

use lookback_findings::finding::checksum;

use super::layout::{self, code_of};

/// The name of the module, unless a folder has another file of that name.
pub const MODULE: &str = "lookback_helpers";

/// Two empty lines. They separate the parts of a Python file: first its head with the imports, and then one definition
/// each.
const PART_SEPARATOR: &str = "\n\n\n";
const HELPERS_PY: &str = include_str!("helpers.py");
const FAULTS_PY: &str = include_str!("faults.py");
/// pytest does not put the folder of a test on the path if that folder is a package, or with `--import-mode=importlib`.
const EXTEND_PATH: &str = "sys.path.append(os.path.dirname(__file__))";
const QUOTES: &str = "\"\"\"";

/// The text of the file, and its last line. Users may edit the file, and that line still says which tests it serves.
pub fn file_and_mark() -> (String, String) {
    let faults = Vec::from_iter(FAULTS_PY.trim_end().split(PART_SEPARATOR).skip(1));
    let code = [&[HELPERS_PY.trim_end()], faults.as_slice()].concat();
    let code = code.join(PART_SEPARATOR);
    let mark = format!(
        "# Keep this line, by which Lookback knows that new tests can use these helpers: {}",
        checksum("", "", &code)
    );
    (format!("{code}{PART_SEPARATOR}{mark}\n"), mark)
}

/// The identifiers in Python code, excluding attributes, comments and docstrings. Strings are ignored too, except that
/// `{prefix}` in one counts as a use of `prefix`.
pub fn identifiers(code: &str) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    let mut is_in_docstring = false;
    for line in code.lines() {
        // A docstring may be a raw string, which starts with `r"""`.
        let without_raw_prefix = line.trim_start().trim_start_matches('r');
        if without_raw_prefix.starts_with(QUOTES) {
            // A docstring of one line has both its quotes here.
            if line.matches(QUOTES).count() == 1 {
                is_in_docstring = !is_in_docstring;
            }
        } else if !is_in_docstring {
            names.extend(identifiers_of_line(line));
        }
    }
    names
}

fn identifiers_of_line(line: &str) -> Vec<String> {
    let outside_strings = code_of(line).into_iter().map(|it| it.letter);
    let before_comment = String::from_iter(outside_strings.take_while(|letter| *letter != '#'));
    let is_separator = |letter: char| !letter.is_ascii_alphanumeric() && !"_.".contains(letter);
    let mut names = Vec::new();
    for path in before_comment.split(is_separator) {
        names.push(before_first_dot(path).to_owned());
    }
    // Strings were skipped above. But a name such as `f"{prefix}-t"` uses the pytest fixture `prefix`, so the file has
    // to define that.
    if line.contains("{prefix}") {
        names.push("prefix".to_owned());
    }
    names
}

/// `a` for `a.b.c`, and for `a`.
fn before_first_dot(path: &str) -> &str {
    path.split('.').next().unwrap_or_default()
}

/// The name of the function or the constant that a definition defines.
fn defined_name(definition: &str) -> &str {
    let is_decorator_or_comment = |line: &str| line.starts_with(['@', '#']);
    let first_line = definition.lines().find(|line| !is_decorator_or_comment(line));
    let from_name = first_line.unwrap_or_default().trim_start_matches("def ");
    from_name.split(['(', ' ', ':']).next().unwrap_or_default()
}

/// The name that a line of the imports binds: `a` for `import a.b`, and `c` for `from a import c`.
fn imported_name(line: &str) -> &str {
    let last_word = line.rsplit(' ').next().unwrap_or_default();
    before_first_dot(last_word)
}

/// The text of each function and constant in the two Python files. The alias `Client` stands in the head, below the
/// imports.
fn definitions() -> impl Iterator<Item = &'static str> {
    let files = [FAULTS_PY, HELPERS_PY].into_iter();
    files.flat_map(|it| it.trim_end().split(PART_SEPARATOR).skip(1)).chain(["Client = Any"])
}

/// Whether the helpers define or import a name, so that a test must not use it for a variable.
pub fn is_defined(name: &str) -> bool {
    name == "SETTINGS"
        || definitions().any(|it| defined_name(it) == name)
        || HELPERS_PY.lines().any(|it| it.contains("import ") && imported_name(it) == name)
}

/// The import lines of a test: those of other modules, and then that of the helpers.
pub fn imports(test: &str) -> String {
    let mut names = identifiers(test);
    names.extend(identifiers(EXTEND_PATH));
    // pytest looks for a fixture in the file of the test, also if only another fixture needs it.
    names.insert("prefix".to_owned());
    if names.contains("other_region_ddb") {
        names.insert("ddb".to_owned());
    }
    let mut own = Vec::from_iter(definitions().map(defined_name));
    own.retain(|it| names.contains(*it));
    // Linters want constants first, and then classes.
    own.sort_by_key(|it| (it.chars().any(char::is_lowercase), *it));
    let line = format!("from {MODULE} import ({})", own.join(", "));
    let mut of_helpers = layout::wrapped(&line, layout::TOP_LEVEL);
    if of_helpers.lines().count() == 1 {
        of_helpers = of_helpers.replace(['(', ')'], "");
    }
    let groups = other_imports(&names, test);
    format!("{}\n{EXTEND_PATH}\n{of_helpers}", groups.join("\n"))
}

/// The import lines of `helpers.py` for `names`, in their groups. A submodule is imported only if `code` uses it.
fn other_imports(names: &BTreeSet<String>, code: &str) -> Vec<String> {
    let head = HELPERS_PY.split(PART_SEPARATOR).next().unwrap_or_default();
    let is_used = |line: &&str| {
        // `import urllib.parse` and `import urllib.request` both bind `urllib`, so `names` cannot tell which of them is
        // needed.
        let is_unused_module =
            line.strip_prefix("import ").is_some_and(|module| module.contains('.') && !code.contains(module));
        let is_import = line.starts_with("import ") || line.starts_with("from ");
        is_import && names.contains(imported_name(line)) && !is_unused_module
    };
    let groups = head.split("\n\n").map(|group| Vec::from_iter(group.lines().filter(is_used)));
    let mut groups = Vec::from_iter(groups.filter(|it| !it.is_empty()));
    // The helpers themselves do not need this module. The first group is the standard library, of which every test uses
    // `os`.
    if let Some(standard) = groups.first_mut() {
        standard.push("import sys");
        standard.sort_by_key(|it| (it.starts_with("from "), *it));
    }
    Vec::from_iter(groups.iter().map(|it| it.join("\n") + "\n"))
}
