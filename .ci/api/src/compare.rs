//! Finds breaking changes by comparing the API listing of a release (one declaration per line) with the current listing.
//!
//! A released line is still valid if a current line differs from it only in the paths of workspace items, and each pair of
//! paths resolves to the same definition. So an item may be renamed or moved as long as its old path still leads to it.

use std::collections::{BTreeMap, BTreeSet};

use crate::names::{Definitions, Names};

/// Replaces a path in [`Line::template`].
const PLACEHOLDER: char = '$';

/// A line of an API listing, split into the paths of workspace items and the text around them.
struct Line<'a> {
    /// The line with each path replaced by [`PLACEHOLDER`].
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

/// Resolves the paths in released and current lines to definitions in the current workspace.
struct Resolver<'a> {
    names: &'a Names<'a>,
    /// The full paths of the released types, keyed by their [`abridged`] path: released signatures omit modules.
    released_types: BTreeMap<String, BTreeSet<&'a str>>,
}

impl Resolver<'_> {
    /// What each path of a released line refers to today.
    fn resolve_released(&self, line: &Line) -> Vec<Definitions> {
        let preceding = line.template.split(PLACEHOLDER);
        let resolve = |(index, (path, before)): (usize, (&&str, &str))| {
            let types = self.released_types.get(&abridged(path));
            // A released line has a full path only for the item that it declares, or for the type after `for` in an impl.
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
            let by_name = types.map_or_else(|| bare_name(path), |_| abridged(path));
            definitions.chain([by_name]).collect()
        };
        line.paths
            .iter()
            .zip(preceding)
            .enumerate()
            .map(resolve)
            .collect()
    }

    /// What a path in a current line refers to. For a type of another crate, rustdoc gives the path of its definition.
    fn resolve_current(&self, path: &str) -> Definitions {
        let mut definitions = self.names.resolve(path);
        let is_nameable = !definitions.is_empty() || self.names.is_nameable(path);
        if definitions.is_empty() {
            definitions = self.names.with_alias_targets(path);
        }
        // A type that has no public path, in the release or now, can only be recognised by its name, in whichever crate.
        if !is_nameable || !self.released_types.contains_key(&abridged(path)) {
            definitions.extend([abridged(path), bare_name(path)]);
        }
        definitions
    }
}

/// The lines of `released` that are no longer valid. In `current`, the paths of workspace items are not abridged.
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

    // The resolved paths of each current line, keyed by its template and by each definition of its first path.
    let mut index = BTreeMap::<_, Vec<Vec<Definitions>>>::new();
    for line in current.iter().map(|text| Line::parse(text, names)) {
        let paths: Vec<_> = line
            .paths
            .iter()
            .map(|path| resolver.resolve_current(path))
            .collect();
        for first in paths.first().into_iter().flatten() {
            index
                .entry((line.template.clone(), first.clone()))
                .or_default()
                .push(paths.clone());
        }
    }

    let is_still_valid = |text: &str| {
        // The listing does not record the target of a re-export from another crate.
        if let Some(path) = text.strip_prefix("pub use ") {
            return current.contains(text)
                || names
                    .resolve(path)
                    .iter()
                    .any(|target| crate_of(target) != crate_of(path));
        }
        let line = Line::parse(text, names);
        let paths = resolver.resolve_released(&line);
        let Some(first) = paths.first() else {
            return current.contains(text);
        };
        let mut candidates = first
            .iter()
            .filter_map(|first| index.get(&(line.template.clone(), first.clone())))
            .flatten();
        candidates.any(|candidate| {
            candidate
                .iter()
                .zip(&paths)
                .all(|(current_definitions, released_definitions)| {
                    !current_definitions.is_disjoint(released_definitions)
                })
        })
    };
    released
        .lines()
        .filter(|text| !is_still_valid(text))
        .collect()
}

fn crate_of(path: &str) -> &str {
    path.split("::").next().unwrap_or(path)
}

/// Shortens a path to `krate::..::Name`. The `..` keeps the result distinct from every real path.
fn abridged(path: &str) -> String {
    format!("{}::{}", crate_of(path), bare_name(path))
}

/// Shortens a path to `..::Name`.
fn bare_name(path: &str) -> String {
    format!("..::{}", path.rsplit("::").next().unwrap_or(path))
}
