//! Decides which lines of a release still hold.
//!
//! A line holds if one of today's lines has the same text around its workspace paths, and each released path resolves
//! today to the same definition as its counterpart. So an item may be renamed or moved as long as its old path leads to it.

use std::collections::{BTreeMap, BTreeSet};

use crate::names::{Definitions, Names};

/// Replaces a path in [`Line::template`].
const PLACEHOLDER: char = '$';

/// A line, split into the paths of workspace items and the text around them.
struct Line<'a> {
    template: String,
    paths: Vec<&'a str>,
}

impl<'a> Line<'a> {
    fn parse(mut text: &'a str, names: &Names) -> Self {
        let (mut template, mut paths) = (String::new(), Vec::new());
        while let Some(first) = text.chars().next() {
            let end = text
                .find(|c: char| !c.is_alphanumeric() && !"_:".contains(c))
                .unwrap_or(text.len());
            let length = text[..end]
                .trim_end_matches(':')
                .len()
                .max(first.len_utf8());
            let (word, rest) = text.split_at(length);
            if names.crates.contains(crate_of(word)) {
                template.push(PLACEHOLDER);
                paths.push(word);
            } else {
                template.push_str(word);
            }
            text = rest;
        }
        Self { template, paths }
    }

    /// The path of the type or trait that the line declares.
    fn declared_type(&self) -> Option<&'a str> {
        let (before, _) = self.template.split_once(PLACEHOLDER)?;
        let keyword = before.split_whitespace().last()?;
        ["struct", "enum", "union", "trait", "type"]
            .contains(&keyword)
            .then(|| self.paths[0])
    }
}

struct Resolver<'a> {
    names: &'a Names<'a>,
    /// The full paths of the released types, by the abridged form that signatures use.
    released_types: BTreeMap<String, BTreeSet<&'a str>>,
}

impl Resolver<'_> {
    /// What each path of a released line refers to today.
    fn released(&self, line: &Line) -> Vec<Definitions> {
        let preceding = line.template.split(PLACEHOLDER);
        let resolve = |(index, (path, before)): (usize, (&&str, &str))| {
            let types = self.released_types.get(&abridged(path));
            let is_full_path =
                if line.template.starts_with("pub ") || line.template.starts_with('#') {
                    index == 0
                } else {
                    before.ends_with(" for ") && types.is_some_and(|types| types.contains(path))
                };
            if is_full_path {
                return self.names.resolve(path);
            }
            let definitions = types
                .into_iter()
                .flatten()
                .flat_map(|path| self.names.resolve(path));
            definitions.chain([abridged(path)]).collect()
        };
        line.paths
            .iter()
            .zip(preceding)
            .enumerate()
            .map(resolve)
            .collect()
    }

    /// What a path in one of today's lines refers to. Rustdoc names a type of another crate by its definition.
    fn current(&self, path: &str) -> Definitions {
        let mut definitions = self.names.resolve(path);
        let is_nameable = !definitions.is_empty() || self.names.is_nameable(path);
        if definitions.is_empty() {
            definitions = self.names.with_alias_targets(path);
        }
        // A type without a public path, then or now, can only be recognised by its name.
        if !is_nameable || !self.released_types.contains_key(&abridged(path)) {
            definitions.insert(abridged(path));
        }
        definitions
    }
}

/// The lines of `released` that `current` breaks. In `current`, the paths of workspace items are not abridged.
pub fn broken_lines<'a>(
    released: &'a str,
    current: &BTreeSet<String>,
    names: &Names,
) -> Vec<&'a str> {
    let mut resolver = Resolver {
        names,
        released_types: BTreeMap::new(),
    };
    for path in released
        .lines()
        .filter_map(|text| Line::parse(text, names).declared_type())
    {
        resolver
            .released_types
            .entry(abridged(path))
            .or_default()
            .insert(path);
    }

    // Today's lines by their template and their first definition.
    let mut index = BTreeMap::<_, Vec<Vec<Definitions>>>::new();
    for line in current.iter().map(|text| Line::parse(text, names)) {
        let paths: Vec<_> = line
            .paths
            .iter()
            .map(|path| resolver.current(path))
            .collect();
        for first in paths.first().into_iter().flatten() {
            index
                .entry((line.template.clone(), first.clone()))
                .or_default()
                .push(paths.clone());
        }
    }

    let holds = |text: &str| {
        // The listing does not record the target of a re-export from another crate.
        if let Some(path) = text.strip_prefix("pub use ") {
            return current.contains(text)
                || names
                    .resolve(path)
                    .iter()
                    .any(|target| crate_of(target) != crate_of(path));
        }
        let line = Line::parse(text, names);
        let paths = resolver.released(&line);
        let Some(first) = paths.first() else {
            return current.contains(text);
        };
        let mut candidates = first
            .iter()
            .filter_map(|first| index.get(&(line.template.clone(), first.clone())))
            .flatten();
        candidates.any(|today| {
            today
                .iter()
                .zip(&paths)
                .all(|(now, then)| !now.is_disjoint(then))
        })
    };
    released.lines().filter(|text| !holds(text)).collect()
}

fn crate_of(path: &str) -> &str {
    path.split("::").next().unwrap_or(path)
}

/// The crate and the last segment, in a form that is not the path of any definition.
fn abridged(path: &str) -> String {
    format!(
        "{}::..::{}",
        crate_of(path),
        path.rsplit("::").next().unwrap_or(path)
    )
}
