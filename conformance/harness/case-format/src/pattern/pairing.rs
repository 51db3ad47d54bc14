//! Matches arrays whose order is undefined.

use std::collections::{BTreeMap, BTreeSet};

use lookback_findings::finding::{Finding, Got, Shown, Wanted};
use lookback_findings::json::elements;
use serde_json::Value;

use super::{matches, matching};

/// The fields that identify the entries of listings.
const ARNS: [&str; 3] = ["BackupArn", "ExportArn", "ImportArn"];

/// `$unordered` requires one element for each pattern, in any order, and no other elements. `$contains` requires an
/// element for each pattern; two patterns may share one.
pub(super) fn compare(name: &str, argument: &Value, value: &Value, at: &str, found: &mut Vec<Finding>) {
    let finding = |at: &str, wanted, it| Finding::at(at, wanted, Got::of(Some(it)));
    let Some(values) = value.as_array() else {
        return found.push(finding(at, Wanted::Array, value));
    };
    let patterns = elements(argument);
    let pairs = (name == "$unordered").then(|| maximum_matching(patterns, values));
    for (index, pattern) in patterns.iter().enumerate() {
        let has_element = match &pairs {
            Some(pairs) => pairs.values().any(|it| *it == index),
            None => values.iter().any(|it| matches(pattern, Some(it))),
        };
        if !has_element {
            found.push(Finding {
                plainer: difference_of_meant_element(pattern, values, at).map(Into::into),
                ..finding(at, Wanted::Element(Shown::of(pattern)), value)
            });
        }
    }
    for (index, value) in values.iter().enumerate() {
        if pairs.as_ref().is_some_and(|it| !it.contains_key(&index)) {
            let at = format!("{at}/{index}");
            found.push(finding(&at, Wanted::NoFurtherElement, value));
        }
    }
}

/// Makes a report more precise: finds the listed entry that an unmatched pattern was probably meant for, and returns
/// its first difference. That is the entry with the pattern's ARN or, if the pattern has none, one that only lacks
/// fields.
fn difference_of_meant_element(pattern: &Value, values: &[Value], at: &str) -> Option<Finding> {
    let fields = pattern.as_object()?;
    let own_arn = fields.iter().find(|(name, _)| ARNS.contains(&name.as_str()));
    let entries = values.iter().enumerate();
    let mut entries = entries.filter(|(_, it)| ARNS.iter().any(|name| it.get(name).is_some()));
    entries.find_map(|(index, value)| {
        let mut differences = Vec::new();
        let at = format!("{at}/{index}");
        matching::compare(pattern, Some(value), &at, &mut differences);
        let is_meant = match own_arn {
            Some((name, arn)) => arn.is_string() && value.get(name) == Some(arn),
            None => differences.iter().all(|it| it.got == Got::Nothing),
        };
        differences.into_iter().next().filter(|_| is_meant)
    })
}

/// A maximum bipartite matching: for the index of each paired element, that of its pattern.
///
/// Taking the first element that matches is not enough: a loose pattern would take the only element that
/// a strict one matches. This uses augmenting paths, in O(patterns * elements) steps for each pattern.
fn maximum_matching(patterns: &[Value], values: &[Value]) -> BTreeMap<usize, usize> {
    let fitting = |pattern| (0..values.len()).filter(move |it| matches(pattern, values.get(*it)));
    let candidates = Vec::from_iter(patterns.iter().map(|it| Vec::from_iter(fitting(it))));
    let mut pairs = BTreeMap::new();
    for pattern in 0..patterns.len() {
        augment(pattern, &candidates, &mut pairs, &mut BTreeSet::new());
    }
    pairs
}

/// Tries to assign an element to `pattern` along an augmenting path. `candidates` holds the elements that each pattern
/// matches.
fn augment(
    pattern: usize,
    candidates: &[Vec<usize>],
    pairs: &mut BTreeMap<usize, usize>,
    visited: &mut BTreeSet<usize>,
) -> bool {
    for &element in candidates.get(pattern).into_iter().flatten() {
        let rival = pairs.get(&element).copied();
        if visited.insert(element) && rival.is_none_or(|it| augment(it, candidates, pairs, visited)) {
            pairs.insert(element, pattern);
            return true;
        }
    }
    false
}
