//! Selects the imports and definitions of `helpers.py` and `faults.py` that a generated test uses, so that its file is self-contained.
//!
//! This is no real parser of Python. It relies on the layout of those two files: two empty lines between definitions and nowhere else,
//! and docstrings whose quotes start a line.

use std::collections::BTreeSet;

use super::body::TestBody;
use super::layout::code_of;

/// Two empty lines. They separate the parts of a Python file: first its head with the imports, and then one definition each.
const PART_SEPARATOR: &str = "\n\n\n";
const HELPERS_PY: &str = include_str!("helpers.py");
const FAULTS_PY: &str = include_str!("faults.py");
/// Starts a comment in a helper, such as `# only with: ExportTableToPointInTime ImportTable`. The statement below that comment is kept
/// only if one of the listed words is an identifier of the test, or is in [`TestBody::words`], which has the operations of its steps.
const ONLY_WITH: &str = "# only with: ";
const QUOTES: &str = "\"\"\"";

/// The identifiers in Python code, excluding attributes, comments and docstrings. Strings are ignored too, except that `{prefix}` in one
/// counts as a use of `prefix`.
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
    // Strings were skipped above. But a name such as `f"{prefix}-t"` uses the pytest fixture `prefix`, so the file has to define that.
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
    let first_line = definition
        .lines()
        .find(|line| !is_decorator_or_comment(line));
    let from_name = first_line.unwrap_or_default().trim_start_matches("def ");
    from_name.split(['(', ' ', ':']).next().unwrap_or_default()
}

/// The name that a line of the imports binds: `a` for `import a.b`, and `c` for `from a import c`.
fn imported_name(line: &str) -> &str {
    let last_word = line.rsplit(' ').next().unwrap_or_default();
    before_first_dot(last_word)
}

/// The text of each function and constant in the two Python files.
fn definitions() -> impl Iterator<Item = &'static str> {
    let files = [FAULTS_PY, HELPERS_PY].into_iter();
    files.flat_map(|it| it.trim_end().split(PART_SEPARATOR).skip(1))
}

/// Whether the helpers define or import a name, so that a test must not use it for a variable.
pub fn is_defined(name: &str) -> bool {
    definitions().any(|it| defined_name(it) == name)
        || HELPERS_PY
            .lines()
            .any(|it| it.contains("import ") && imported_name(it) == name)
}

fn indentation(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

/// Cuts a definition down to what one test needs. The statement below an [`ONLY_WITH`] comment stays if `words` has one of the comment's
/// words, and is removed otherwise. The comment itself is always removed.
fn specialised(definition: &str, words: &BTreeSet<String>) -> String {
    let mut lines = definition.lines().peekable();
    let mut kept = Vec::new();
    while let Some(line) = lines.next() {
        let Some(selectors) = line.trim_start().strip_prefix(ONLY_WITH) else {
            kept.push(line);
            continue;
        };
        let is_selected = selectors.split(' ').any(|word| words.contains(word));
        if is_selected {
            continue;
        }
        // Skip the first line of the statement, and then the rest: all that is indented further, and the closing brace of a dict.
        lines.next();
        let is_rest_of_statement =
            |next: &&str| indentation(next) > indentation(line) || next.trim() == "}";
        while lines.peek().is_some_and(is_rest_of_statement) {
            lines.next();
        }
    }
    kept.join("\n")
}

/// Adds to `names` all that their definitions use, and what the definitions of those use, until nothing is new.
fn add_dependencies(names: &mut BTreeSet<String>, definitions: &[String]) {
    loop {
        let count_before = names.len();
        for definition in definitions {
            if names.contains(defined_name(definition)) {
                names.extend(identifiers(definition));
            }
        }
        if names.len() == count_before {
            return;
        }
    }
}

/// The imports and the definitions that a test needs, directly or through other helpers.
pub fn imports_and_definitions(test: &str, body: &TestBody) -> (String, String) {
    let mut names = identifiers(test);
    let words = names.union(&body.words).cloned().collect();
    let mut definitions = Vec::from_iter(definitions().map(|it| specialised(it, &words)));
    add_dependencies(&mut names, &definitions);
    definitions.retain(|definition| names.contains(defined_name(definition)));
    let filled = Vec::from_iter(definitions.iter().map(|it| with_value(it, &body.constants)));
    let imports = imports(&names, &definitions.concat());
    (imports, filled.join(PART_SEPARATOR) + "\n")
}

/// Gives a constant of the Python files the value that this test needs. `constants` has assignments such as `ITEMS_BEFORE_RESTART = 200`.
/// If one of them is for the name that `definition` defines, it replaces the assignment there. Any other definition stays as it is.
fn with_value(definition: &str, constants: &[String]) -> String {
    let name = defined_name(definition);
    let Some(assignment) = constants.iter().find(|it| defined_name(it) == name) else {
        return definition.to_owned();
    };
    // Each constant has one line of comment above it.
    let comment = definition.lines().next().unwrap_or_default();
    format!("{comment}\n{}", assignment.trim_end())
}

/// The import lines for `names`, with the blank lines between them. A submodule is imported only if `code` uses it.
fn imports(names: &BTreeSet<String>, code: &str) -> String {
    let head = HELPERS_PY.split(PART_SEPARATOR).next().unwrap_or_default();
    let mut text = String::new();
    for line in head.lines().skip_while(|it| !it.starts_with("import ")) {
        let is_import = line.contains("import ");
        // `import urllib.parse` and `import urllib.request` both bind `urllib`, so `names` cannot tell which of them is needed.
        let is_unused_module = line
            .strip_prefix("import ")
            .is_some_and(|module| module.contains('.') && !code.contains(module));
        let is_used = names.contains(imported_name(line)) && !is_unused_module;
        if is_used || !is_import {
            text += line;
            text.push('\n');
        }
    }
    text
}
