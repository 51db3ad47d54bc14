//! Finds the wrong elements of a map, list or set. Two builds are compared element by element, so that a build which
//! fixes one element and loses another still shows a regression.

use std::collections::BTreeSet;

use lookback_findings::equality::{Canonical, canonical};
use lookback_gate::baseline::table::{Address, Damage};
use serde_json::Value;

/// A value with more wrong elements is wrong as a whole, which bounds the memory of a comparison.
const PLACES_MAX: usize = 100;

/// The places in which two values of an attribute differ. The empty address is the whole value.
pub fn wrong_places(expected: Option<&Value>, found: Option<&Value>) -> Vec<(Address, Damage)> {
    let [expected, found] = [expected, found].map(|it| it.map(canonical));
    match compare(expected.as_ref(), found.as_ref()) {
        places if places.is_empty() || places.len() > PLACES_MAX => {
            vec![(Vec::new(), Damage::Changed)]
        }
        places => places,
    }
}

fn compare(expected: Option<&Canonical>, found: Option<&Canonical>) -> Vec<(Address, Damage)> {
    use Canonical::{List, Map, Set};
    let whole = |damage| vec![(Vec::new(), damage)];
    match (expected, found) {
        _ if expected == found => Vec::new(),
        (None, _) => whole(Damage::Other),
        (_, None) => whole(Damage::Missing),
        (Some(Map(expected)), Some(Map(found))) => {
            let names = BTreeSet::from_iter(expected.iter().chain(found).map(|it| &it.0));
            let places = names.into_iter().flat_map(|name| {
                let [expected, found] = [expected, found].map(|all| all.iter().find(|it| it.0 == *name));
                below(name, compare(expected.map(|it| &it.1), found.map(|it| &it.1)))
            });
            places.collect()
        }
        (Some(Set(kind, expected)), Some(Set(found_kind, found))) if kind == found_kind => {
            let [expected, found] = [expected, found].map(BTreeSet::from_iter);
            let missing = expected.difference(&found).map(|it| (it, Damage::Missing));
            let extra = found.difference(&expected).map(|it| (it, Damage::Other));
            let places = missing.chain(extra).take(PLACES_MAX + 1);
            Vec::from_iter(places.map(|(it, damage)| (vec![format!("{it:?}")], damage)))
        }
        (Some(List(expected)), Some(List(found))) => compare_lists(expected, found),
        _ => whole(Damage::Changed),
    }
}

/// Elements are matched in their order, so that one that is missing or extra does not make all later ones wrong.
fn compare_lists(expected: &[Canonical], found: &[Canonical]) -> Vec<(Address, Damage)> {
    let (mut next, mut matched, mut lost) = (0, BTreeSet::new(), Vec::new());
    for (position, element) in expected.iter().enumerate() {
        match found.iter().skip(next).position(|it| it == element) {
            Some(skipped) => {
                matched.insert(next + skipped);
                next += skipped + 1;
            }
            None if lost.len() > PLACES_MAX => return vec![(Vec::new(), Damage::Changed)],
            None => lost.push(position),
        }
    }
    let places = lost.iter().flat_map(|&position| {
        let is_in_place = expected.len() == found.len() && !matched.contains(&position);
        let places = match is_in_place {
            true => compare(expected.get(position), found.get(position)),
            false => Vec::new(),
        };
        match places.is_empty() {
            true => vec![(vec![position.to_string()], Damage::Changed)],
            false => below(&position.to_string(), places),
        }
    });
    let extra = (expected.len()..found.len()).take(PLACES_MAX + 1);
    places.chain(extra.map(|it| (vec![it.to_string()], Damage::Other))).collect()
}

/// Puts `name` in front of each address.
fn below(name: &str, mut places: Vec<(Address, Damage)>) -> Vec<(Address, Damage)> {
    for (address, _) in &mut places {
        address.insert(0, name.to_owned());
    }
    places
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_lost_element_is_told_from_a_stray_one() {
        let list = |texts: &str| json!({ "L": Vec::from_iter(texts.chars().map(|it| json!({ "S": it }))) });
        let map = |value| json!({ "M": { "a": value } });
        for (expected, found, places) in [
            (list("abc"), list("bc"), "0 Changed"),
            (list("abc"), list("xabc"), "3 Other"),
            (map(list("abc")), map(list("axc")), "a/1 Changed"),
            (map(list("a")), json!({ "M": { "b": { "S": "" } } }), "a Missing, b Other"),
            (json!({ "SS": ["a", "b"] }), json!({ "SS": ["c", "b"] }), r#"Text("a") Missing, Text("c") Other"#),
            (json!({ "SS": ["a"] }), json!({ "SS": ["a", "a"] }), " Changed"),
            (json!({ "SS": ["a"] }), list("a"), " Changed"),
        ] {
            let found_places = wrong_places(Some(&expected), Some(&found)).into_iter();
            let words = found_places.map(|(address, it)| format!("{} {it:?}", address.join("/")));
            assert_eq!(Vec::from_iter(words).join(", "), places);
        }
    }
}
