//! Picks from `helpers.py` what a test uses.

use std::collections::BTreeSet;

use super::layout::code_of;

/// Two empty lines separate its parts: first the imports, and then one definition each.
const SOURCE: &str = include_str!("helpers.py");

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

pub fn is_defined(name: &str) -> bool {
    SOURCE.split("\n\n\n").any(|it| defined_name(it) == name)
        || SOURCE
            .lines()
            .any(|it| it.contains("import ") && imported_name(it) == name)
}

/// The imports and the definitions. `constants` are lines that replace those of the same names.
pub fn used_by(test: &str, constants: &[String]) -> (String, String) {
    let mut parts = SOURCE.trim_end().split("\n\n\n");
    let (head, parts) = (parts.next().unwrap_or_default(), Vec::from_iter(parts));
    let (mut used, mut count) = (identifiers(test), 0);
    let selected = |used: &BTreeSet<String>| {
        Vec::from_iter(
            parts
                .iter()
                .copied()
                .filter(|it| used.contains(defined_name(it))),
        )
    };
    while count < used.len() {
        count = used.len();
        used.extend(selected(&used).into_iter().flat_map(identifiers));
    }
    let imports = head
        .lines()
        .skip(2)
        .filter(|it| !it.contains("import ") || used.contains(imported_name(it)));
    let definitions = selected(&used).into_iter().map(|part| {
        match constants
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
