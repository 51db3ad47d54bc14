//! Picks from `helpers.py` what a test uses.

use std::collections::BTreeSet;

use super::layout::code_of;
use super::steps::Body;

/// Two empty lines separate its parts: first the imports, and then one definition each.
const SOURCE: &str = include_str!("helpers.py");
/// Further definitions, in the same form.
const FAULTS: &str = include_str!("faults.py");
/// Begins a comment with the words for which the statement below it is needed.
const CONDITION: &str = "# only with: ";

/// The names in Python code, without attributes, comments and docstrings. Of its strings, only `{prefix}` counts.
pub fn identifiers(code: &str) -> BTreeSet<String> {
    let (mut names, mut is_docstring) = (BTreeSet::new(), false);
    for line in code.lines() {
        let is_quote = line
            .trim_start()
            .trim_start_matches('r')
            .starts_with("\"\"\"");
        is_docstring ^= is_quote && line.matches("\"\"\"").count() == 1;
        if !is_quote && !is_docstring {
            let code = String::from_iter(
                code_of(line)
                    .into_iter()
                    .map(|it| it.1)
                    .take_while(|it| *it != '#'),
            );
            let paths = code.split(|it: char| !it.is_ascii_alphanumeric() && !"_.".contains(it));
            names.extend(
                paths
                    .filter_map(|it| it.split('.').next())
                    .map(str::to_owned),
            );
            names.extend(line.contains("{prefix}").then(|| "prefix".to_owned()));
        }
    }
    names
}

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

pub fn is_defined(name: &str) -> bool {
    definitions().any(|it| defined_name(it) == name)
        || SOURCE
            .lines()
            .any(|it| it.contains("import ") && imported_name(it) == name)
}

/// A definition without the statements that none of these words needs.
fn specialised(part: &str, words: &BTreeSet<String>) -> String {
    let (mut lines, mut kept) = (part.lines().peekable(), Vec::new());
    let indent = |line: &str| line.len() - line.trim_start().len();
    while let Some(line) = lines.next() {
        match line.trim_start().strip_prefix(CONDITION) {
            None => kept.push(line),
            Some(needs) if needs.split(' ').any(|it| words.contains(it)) => {}
            Some(_) => {
                let continues = |next: &&str| indent(next) > indent(line) || next.trim() == "}";
                lines.next();
                while lines.next_if(continues).is_some() {}
            }
        }
    }
    kept.join("\n")
}

/// The imports and the definitions that a test needs.
pub fn used_by(test: &str, body: &Body) -> (String, String) {
    let (mut used, mut count) = (identifiers(test), 0);
    let words = &used | &body.words;
    let head = SOURCE.split("\n\n\n").next().unwrap_or_default();
    let parts = Vec::from_iter(definitions().map(|it| specialised(it, &words)));
    let selected = |used: &BTreeSet<String>| {
        let parts = parts.iter().map(String::as_str);
        Vec::from_iter(parts.filter(|it| used.contains(defined_name(it))))
    };
    while count < used.len() {
        count = used.len();
        used.extend(selected(&used).into_iter().flat_map(identifiers));
    }
    let code = selected(&used).concat();
    // Of a package, only the modules count that are used.
    let is_used = |line: &str| {
        used.contains(imported_name(line))
            && line
                .strip_prefix("import ")
                .is_none_or(|it| !it.contains('.') || code.contains(it))
    };
    let imports = head.lines().skip_while(|it| !it.starts_with("import "));
    let imports = imports.filter(|it| !it.contains("import ") || is_used(it));
    let definitions = selected(&used).into_iter().map(|part| {
        match body
            .constants
            .iter()
            .find(|it| defined_name(it) == defined_name(part))
        {
            Some(constant) => format!(
                "{}\n{}",
                part.lines().next().unwrap_or_default(),
                constant.trim_end()
            ),
            None => part.to_owned(),
        }
    });
    (
        String::from_iter(imports.map(|it| format!("{it}\n"))),
        Vec::from_iter(definitions).join("\n\n\n") + "\n",
    )
}
