//! Matches arrays whose order is undefined.

use serde_json::Value;

use super::matches;
use super::operators::elements;
use crate::finding::{Finding, Got, Shown, Wanted};

/// `$unordered`: requires one element for each pattern, in any order, and no other elements.
pub(super) fn unordered(argument: &Value, value: &Value, at: &str, found: &mut Vec<Finding>) {
    let Some(values) = value.as_array() else {
        return found.push(Finding::at(at, Wanted::Array, Got::of(Some(value))));
    };
    let patterns: Vec<&Value> = elements(argument).collect();
    let pairs = maximum_matching(&patterns, values);
    for (pattern, element_index) in patterns.iter().zip(&pairs) {
        if element_index.is_none() {
            found.push(Finding::at(
                at,
                Wanted::Element(Shown::of(pattern)),
                Got::of(Some(value)),
            ));
        }
    }
    for (index, value) in values
        .iter()
        .enumerate()
        .filter(|(index, _)| !pairs.contains(&Some(*index)))
    {
        found.push(Finding::at(
            &format!("{at}/{index}"),
            Wanted::NoFurtherElement,
            Got::of(Some(value)),
        ));
    }
}

/// `$contains`: requires an element for each pattern; two patterns may share one.
pub(super) fn contains(argument: &Value, value: &Value, at: &str, found: &mut Vec<Finding>) {
    let Some(values) = value.as_array() else {
        return found.push(Finding::at(at, Wanted::Array, Got::of(Some(value))));
    };
    for pattern in elements(argument)
        .filter(|pattern| !values.iter().any(|value| matches(pattern, Some(value))))
    {
        found.push(Finding::at(
            at,
            Wanted::Element(Shown::of(pattern)),
            Got::of(Some(value)),
        ));
    }
}

/// A maximum bipartite matching: for each pattern, the index of its element.
///
/// Taking the first element that matches is not enough: a loose pattern would take the only element that
/// a strict one matches. This uses augmenting paths, in O(patterns * elements) steps for each pattern.
fn maximum_matching(patterns: &[&Value], values: &[Value]) -> Vec<Option<usize>> {
    let candidates: Vec<Vec<usize>> = patterns
        .iter()
        .map(|pattern| {
            (0..values.len())
                .filter(|index| matches(pattern, values.get(*index)))
                .collect()
        })
        .collect();
    let mut pattern_by_element: Vec<Option<usize>> = vec![None; values.len()];
    for pattern in 0..patterns.len() {
        augment(
            pattern,
            &candidates,
            &mut pattern_by_element,
            &mut vec![false; values.len()],
        );
    }
    (0..patterns.len())
        .map(|pattern| {
            pattern_by_element
                .iter()
                .position(|assigned_pattern| *assigned_pattern == Some(pattern))
        })
        .collect()
}

/// Tries to assign an element to `pattern` along an augmenting path. `candidates` holds the elements that each pattern matches.
fn augment(
    pattern: usize,
    candidates: &[Vec<usize>],
    pattern_by_element: &mut [Option<usize>],
    visited: &mut [bool],
) -> bool {
    for &index in candidates
        .get(pattern)
        .map(Vec::as_slice)
        .unwrap_or_default()
    {
        match visited.get_mut(index) {
            Some(is_visited) if !*is_visited => *is_visited = true,
            _ => continue,
        }
        let assigned_pattern = pattern_by_element.get(index).copied().flatten();
        if assigned_pattern
            .is_none_or(|other| augment(other, candidates, pattern_by_element, visited))
        {
            if let Some(slot) = pattern_by_element.get_mut(index) {
                *slot = Some(pattern);
            }
            return true;
        }
    }
    false
}
