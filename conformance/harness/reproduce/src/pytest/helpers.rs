//! Selects the imports and definitions of `helpers.py` and `faults.py` that a generated test uses, so that its file is self-contained.

use std::collections::BTreeSet;

use super::body::Body;
use super::layout::code_of;

/// Two empty lines separate its parts: first the imports, and then one definition each.
const SOURCE: &str = include_str!("helpers.py");
/// Further definitions, in the same form.
const FAULTS: &str = include_str!("faults.py");
/// Starts a comment that lists words. The statement below it is kept only if the test uses or selects one of those words.
const CONDITION: &str = "# only with: ";
const QUOTES: &str = "\"\"\"";

/// The text that a test file needs around its test.
pub struct Used {
    pub imports: String,
    pub definitions: String,
}

/// The identifiers in Python code, excluding attributes, comments and docstrings. Strings are ignored, except for `{prefix}`.
pub fn identifiers(code: &str) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    let mut is_in_docstring = false;
    for line in code.lines() {
        if line
            .trim_start()
            .trim_start_matches('r')
            .starts_with(QUOTES)
        {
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
    let letters = code_of(line).into_iter().map(|it| it.letter);
    let code = String::from_iter(letters.take_while(|letter| *letter != '#'));
    let paths = code.split(|it: char| !it.is_ascii_alphanumeric() && !"_.".contains(it));
    let roots = paths.filter_map(|path| path.split('.').next());
    let mut names = Vec::from_iter(roots.map(str::to_owned));
    if line.contains("{prefix}") {
        names.push("prefix".to_owned());
    }
    names
}

/// The name of the function or the constant that a definition defines.
fn defined_name(part: &str) -> &str {
    let line = part
        .lines()
        .find(|it| !it.starts_with(['@', '#']))
        .unwrap_or_default();
    line.trim_start_matches("def ")
        .split(['(', ' ', ':'])
        .next()
        .unwrap_or_default()
}

/// The name that a line of the imports binds: `a` for `import a.b`, and `c` for `from a import c`.
fn imported_name(line: &str) -> &str {
    line.rsplit(' ')
        .next()
        .and_then(|it| it.split('.').next())
        .unwrap_or_default()
}

fn definitions() -> impl Iterator<Item = &'static str> {
    let files = [FAULTS, SOURCE].into_iter();
    files.flat_map(|it| it.trim_end().split("\n\n\n").skip(1))
}

/// Whether the helpers define or import a name, so that a test must not use it for a variable.
pub fn is_defined(name: &str) -> bool {
    definitions().any(|it| defined_name(it) == name)
        || SOURCE
            .lines()
            .any(|it| it.contains("import ") && imported_name(it) == name)
}

fn indentation(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

/// Removes each `# only with:` statement from a definition, unless one of its words is in `words`.
fn specialised(definition: &str, words: &BTreeSet<String>) -> String {
    let mut lines = definition.lines().peekable();
    let mut kept = Vec::new();
    while let Some(line) = lines.next() {
        let Some(needs) = line.trim_start().strip_prefix(CONDITION) else {
            kept.push(line);
            continue;
        };
        if !needs.split(' ').any(|word| words.contains(word)) {
            // Skips the statement below the comment, with its block or its further lines.
            let continues =
                |next: &&str| indentation(next) > indentation(line) || next.trim() == "}";
            lines.next();
            while lines.next_if(continues).is_some() {}
        }
    }
    kept.join("\n")
}

/// The imports and the definitions that a test needs, directly or through other helpers.
pub fn used_by(test: &str, body: &Body) -> Used {
    let mut names = identifiers(test);
    let words = &names | &body.words;
    let mut definitions = Vec::from_iter(definitions().map(|it| specialised(it, &words)));
    loop {
        let count_before = names.len();
        for definition in &definitions {
            if names.contains(defined_name(definition)) {
                names.extend(identifiers(definition));
            }
        }
        if names.len() == count_before {
            break;
        }
    }
    definitions.retain(|definition| names.contains(defined_name(definition)));
    let filled = Vec::from_iter(definitions.iter().map(|it| with_value(it, &body.constants)));
    Used {
        imports: imports(&names, &definitions.concat()),
        definitions: filled.join("\n\n\n") + "\n",
    }
}

/// If `constants` assigns the constant that `definition` defines, substitutes that assignment and keeps the comment.
fn with_value(definition: &str, constants: &[String]) -> String {
    let name = defined_name(definition);
    let Some(assignment) = constants.iter().find(|it| defined_name(it) == name) else {
        return definition.to_owned();
    };
    let comment = definition.lines().next().unwrap_or_default();
    format!("{comment}\n{}", assignment.trim_end())
}

/// The import lines for `names`, with the blank lines between them. A submodule is imported only if `code` uses it.
fn imports(names: &BTreeSet<String>, code: &str) -> String {
    let head = SOURCE.split("\n\n\n").next().unwrap_or_default();
    let mut text = String::new();
    for line in head.lines().skip_while(|it| !it.starts_with("import ")) {
        let is_unused_module = line
            .strip_prefix("import ")
            .is_some_and(|module| module.contains('.') && !code.contains(module));
        let is_used = names.contains(imported_name(line)) && !is_unused_module;
        if is_used || !line.contains("import ") {
            text += line;
            text.push('\n');
        }
    }
    text
}
