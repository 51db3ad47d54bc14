//! Says what the wrong items of a dataset have in common: a size, a kind of value, or a position.
//!
//! A sentence is offered only if it fits every wrong item and no right one, and if chance is an unlikely explanation of
//! that.

use std::collections::{BTreeMap, BTreeSet};

use lookback_protocol::value::{AttributeValue, Item, item_size_bytes};

use super::{Dataset, Key};

/// Fewer wrong items are evenly spaced by chance.
const SPACED_COUNT_MIN: usize = 3;
/// A service has no limit below this size, or below this many levels or elements.
const SIZE_BYTES_MIN: usize = 1000;
const DEPTH_MIN: usize = 3;
const ELEMENTS_MIN: usize = 20;

/// One in this many reasons may be an accident.
const ODDS_MIN: f64 = 20.0;

/// Whether wrong items that are drawn at random would often be exactly those of one of so many sentences.
fn may_be_chance(sentence_count: usize, wrong_count: usize, right_count: usize) -> bool {
    let factors = (1..=wrong_count.min(right_count)).map(|it| (wrong_count.max(right_count) + it) as f64 / it as f64);
    factors.product::<f64>() < ODDS_MIN * sentence_count as f64
}

type IsOfKind = fn(&AttributeValue) -> bool;

fn has_text(value: &AttributeValue, is_wanted: fn(&str) -> bool) -> bool {
    match value {
        AttributeValue::S(text) => is_wanted(text),
        AttributeValue::Ss(texts) => texts.iter().any(|it| is_wanted(it)),
        _ => false,
    }
}

/// Each ends "the items that hold".
const KINDS: [(&str, IsOfKind); 12] = {
    use AttributeValue::{B, Bool, Bs, L, M, N, Ns, Null, S, Ss};
    [
        ("bytes", |it| matches!(it, B(_) | Bs(_))),
        ("a set", |it| matches!(it, Ss(_) | Ns(_) | Bs(_))),
        ("null", |it| matches!(it, Null)),
        ("a Boolean", |it| matches!(it, Bool(_))),
        ("empty text or bytes", |it| {
            matches!(it, S(text) if text.is_empty()) || matches!(it, B(bytes) if bytes.is_empty())
        }),
        ("an empty map", |it| matches!(it, M(map) if map.is_empty())),
        ("an empty list", |it| matches!(it, L(list) if list.is_empty())),
        (
            "a number of more than 15 digits",
            |it| matches!(it, N(number) if number.to_string().replace(['-', '.'], "").trim_matches('0').len() > 15),
        ),
        ("text beyond ASCII", |it| has_text(it, |text| !text.is_ascii())),
        ("a character beyond U+FFFF", |it| has_text(it, |text| text.chars().any(|it| it.len_utf16() > 1))),
        ("a control character", |it| has_text(it, |text| text.contains(char::is_control))),
        ("text with white space at an end", |it| has_text(it, |text| text.trim() != text)),
    ]
};

/// Every value of an item, with its depth.
fn values(item: &Item) -> Vec<(usize, &AttributeValue)> {
    let mut open = Vec::from_iter(item.iter().map(|(_, it)| (1, it)));
    let mut all = Vec::new();
    while let Some((depth, value)) = open.pop() {
        match value {
            AttributeValue::M(map) => open.extend(map.iter().map(|(_, it)| (depth + 1, it))),
            AttributeValue::L(list) => open.extend(list.iter().map(|it| (depth + 1, it))),
            _ => {}
        }
        all.push((depth, value));
    }
    all
}

/// The end of "the items that ...", by what the items hold.
fn by_content(wrong: &[&Item], right: &[&Item]) -> Option<String> {
    let limit = |measure: fn(&Item) -> usize, least: usize| {
        let smallest = wrong.iter().map(|it| measure(it)).min()?;
        let largest = right.iter().map(|it| measure(it)).max()?;
        (largest < smallest && smallest > least).then_some(smallest)
    };
    let depth = |item: &Item| values(item).iter().map(|it| it.0).max().unwrap_or(0);
    let limits = [
        limit(item_size_bytes, SIZE_BYTES_MIN).map(|it| format!("have {it} bytes or more")),
        limit(depth, DEPTH_MIN).map(|it| format!("have {it} levels or more")),
        limit(|it| values(it).len(), ELEMENTS_MIN).map(|it| format!("have {it} values or more")),
    ];
    let kinds = KINDS.iter().filter(|(_, is_of_kind)| {
        let holds = |item: &&Item| values(item).iter().any(|it| is_of_kind(it.1));
        wrong.iter().all(holds) && !right.iter().any(holds)
    });
    let kinds = kinds.map(|(name, _)| format!("hold {name}"));
    let facts = Vec::from_iter(limits.iter().flatten().cloned().chain(kinds));
    // A measure has a largest item in any data, while few kinds of value are in exactly so many items.
    let is_accident = || may_be_chance(limits.len(), wrong.len(), right.len());
    (!facts.is_empty() && !is_accident()).then(|| facts.join(" and "))
}

/// The same by the positions of the items in an `order`.
fn by_position(wrong: &BTreeSet<usize>, right: &BTreeSet<usize>, order: &str) -> Option<String> {
    let (first, last) = (*wrong.first()?, *wrong.last()?);
    let gaps = wrong.iter().zip(wrong.iter().skip(1));
    let step = gaps.map(|(one, next)| next - one).min()?;
    let is_on_step = |position: &usize| position.abs_diff(first).is_multiple_of(step);
    let is_spaced = wrong.len() >= SPACED_COUNT_MIN
        && step > 1
        && wrong.iter().all(is_on_step)
        && !right.range(first..last).any(is_on_step);
    match right.range(first..last).next() {
        // Each of two orders has two ends.
        _ if may_be_chance(4, wrong.len(), right.len()) => None,
        None if right.last() < Some(&first) => Some(format!("come after the first {first} {order}")),
        None if right.first() > Some(&last) => Some(format!("are among the first {} {order}", last + 1)),
        None if wrong.len() >= SPACED_COUNT_MIN => {
            Some(format!("are the numbers {} to {} {order}", first + 1, last + 1))
        }
        _ => is_spaced.then(|| format!("are one in every {step} {order}")),
    }
}

impl Dataset {
    /// What the items with these keys have in common, and the others lack, as the end of "the items that ...".
    pub fn common_to(&self, wrong_keys: &BTreeSet<Key>) -> Option<String> {
        let contents = self.contents();
        let (wrong, right): (Vec<_>, Vec<_>) = contents.items().partition(|(key, _)| wrong_keys.contains(key));
        let by_order = |positions: BTreeMap<&Key, usize>, order| {
            let (wrong, right): (Vec<_>, Vec<_>) =
                (positions.into_iter()).partition(|(key, _)| wrong_keys.contains(key));
            let [wrong, right] = [wrong, right].map(|it| it.into_iter().map(|it| it.1).collect());
            by_position(&wrong, &right, order)
        };
        let effects = self.effects_since(0);
        // A deleted item that stays away is right whether or not its deletion was lost with its put.
        let shown = effects.iter().map(|it| &it.0).zip(0..);
        let shown = shown.filter(|(key, _)| contents.get(key).is_some() || wrong_keys.contains(key));
        let by_writes = || by_order(shown.collect(), "of the writes");
        if right.is_empty() {
            return None;
        }
        if wrong.len() < wrong_keys.len() {
            return by_writes();
        }
        let [wrong, right] = [wrong, right].map(|it| Vec::from_iter(it.into_iter().map(|it| it.1)));
        let keys = contents.items().map(|it| it.0).zip(0..);
        by_content(&wrong, &right).or_else(by_writes).or_else(|| by_order(keys.collect(), "in the order of their keys"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dataset::{Activity, Kind};

    fn loaded(kind: Kind) -> Dataset {
        let dataset = Dataset::new(kind, 7).with_count(if kind == Kind::Many { 500 } else { 0 });
        dataset.after(Activity::Write, BTreeSet::new())
    }

    fn common(dataset: &Dataset, is_wrong: impl Fn(usize, &Item) -> bool) -> Option<String> {
        let contents = dataset.contents();
        let wrong = (contents.items().enumerate()).filter(|(it, (_, item))| is_wrong(*it, item));
        dataset.common_to(&wrong.map(|(_, (key, _))| key.clone()).collect())
    }

    #[test]
    fn a_size_a_kind_of_value_and_a_position_are_named() {
        let large = common(&loaded(Kind::Large), |_, it| item_size_bytes(it) >= 409_600);
        assert!(large.unwrap().starts_with("have 409600 bytes or more"));
        let is_empty = |it: &(usize, &AttributeValue)| KINDS[5].1(it.1);
        let empty = common(&loaded(Kind::Documents), |_, it| values(it).iter().any(is_empty));
        assert!(empty.unwrap().contains("hold an empty map"));
        let many = loaded(Kind::Many);
        assert_eq!(
            common(&many, |position, _| position % 100 == 99).unwrap(),
            "are one in every 100 in the order of their keys"
        );
        let lost = many.effects_since(0).into_iter().skip(200).step_by(100);
        assert_eq!(many.common_to(&lost.map(|it| it.0).collect()).unwrap(), "are one in every 100 of the writes");
    }

    #[test]
    fn two_wrong_items_among_few_have_no_reason() {
        let last_of = |count: usize| by_position(&(count - 2..count).collect(), &(0..count - 2).collect(), "in all");
        assert_eq!(last_of(8), None);
        assert_eq!(last_of(500).unwrap(), "come after the first 498 in all");
    }

    #[test]
    fn nothing_is_named_that_a_right_item_has_too() {
        let wrong = [150, 170, 333];
        assert_eq!(common(&loaded(Kind::Many), |it, _| wrong.contains(&it)), None);
    }
}
