//! The list of accepted differences, `accepted.txt`.

use std::collections::BTreeSet;

use crate::replay::DifferingStep;

/// The accepted steps, by the name of their recording and their index.
pub struct Accepted<'t>(BTreeSet<(&'t str, usize)>);

impl<'t> Accepted<'t> {
    /// Reads paragraphs that begin with a reason after `#`. Each other line has a recording and some of its steps.
    pub fn parse(text: &'t str) -> Self {
        let mut steps = BTreeSet::new();
        for paragraph in text.split("\n\n") {
            assert!(paragraph.starts_with("# "), "no reason: {paragraph}");
            for line in paragraph.lines().filter(|line| !line.starts_with('#')) {
                let (name, indexes) = line.split_once(' ').expect("a line needs steps");
                let indexes = indexes.split_whitespace();
                steps.extend(indexes.map(|index| (name, index.parse::<usize>().unwrap())));
            }
        }
        Self(steps)
    }

    /// Describes each step of a recording that differs and is not listed, or is listed and does not differ.
    pub fn failures(&self, name: &str, differing: &[DifferingStep]) -> Vec<String> {
        let listed = self.0.iter().filter(|entry| entry.0 == name);
        let listed: Vec<usize> = listed.map(|entry| entry.1).collect();
        let unlisted = differing.iter().filter(|it| !listed.contains(&it.index));
        let is_same = |index: &&usize| differing.iter().all(|it| it.index != **index);
        let stale = listed.iter().filter(is_same);
        let advice = "no longer differs: remove it from accepted.txt";
        (unlisted.map(|step| format!("{name}, {step}")))
            .chain(stale.map(|index| format!("{name}, step {index}: {advice}")))
            .collect()
    }
}
