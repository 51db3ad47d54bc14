//! What a live table has shown, and which wrong items of a path that explains.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::filter::Filter;
use crate::finding::{Got, Mismatch};
use crate::judge::wrong::{Found, Wrong, fails_alike};
use crate::pattern::item::{Canonical, canonical_item, items_equal};

/// The items that a Scan of a live table has returned, or how it failed.
#[derive(Debug)]
pub struct Control(pub Result<Vec<Value>, Got>);

impl Control {
    pub fn items(&self) -> &[Value] {
        self.0.as_deref().unwrap_or_default()
    }

    /// The number of attributes that only the control has, or only `expected`. A defect may change every item, so their number
    /// would not tell two states apart.
    pub fn distance(&self, expected: &[Value]) -> usize {
        let mut surplus = BTreeMap::<_, isize>::new();
        for (items, sign) in [(self.items(), 1), (expected, -1)] {
            for (name, value) in items.iter().filter_map(Value::as_object).flatten() {
                let attribute = canonical_item(&Value::from_iter([(name, value.clone())]));
                *surplus.entry(attribute).or_default() += sign;
            }
        }
        surplus.into_values().map(isize::unsigned_abs).sum()
    }

    /// The items that it does not have in exactly this form.
    pub fn absent(&self, items: &[Value]) -> Vec<Value> {
        let counts = multiset(self.items());
        let is_absent = |it: &&Value| !counts.contains_key(&canonical_item(it));
        items.iter().filter(is_absent).cloned().collect()
    }

    /// What an export with this filter has of it.
    pub fn filtered(&self, filter: &Filter) -> Self {
        let selected = self.items().iter().filter(|it| filter.selects(it));
        let items = selected.map(|it| filter.project(it)).collect();
        Self(self.0.as_ref().map(|_| items).map_err(Got::clone))
    }

    /// For each wrong item of a copy or a full export, whether the live table showed the same.
    pub fn explains(&self, wrongs: &[&Wrong]) -> Vec<bool> {
        let (counts, mut by_key) = (multiset(self.items()), ByKey::of(self));
        let count = |item| counts.get(&canonical_item(item)).copied().unwrap_or(0);
        let explains = wrongs
            .iter()
            .map(|wrong| match (&self.0, &wrong.found, wrong.mismatch) {
                (Err(got), Found::Failure, _) => fails_alike(got, &wrong.got),
                (Err(_), ..) => false,
                (_, Found::Nothing, _) => by_key.get(&wrong.key).is_none(),
                (_, Found::Items(items), Mismatch::Repeated) => {
                    by_key.all(&wrong.key).len() > 1 && items.iter().all(|it| count(it) > 0)
                }
                (_, Found::Items(items), _) => items.iter().all(|it| count(it) > 0),
                _ => false,
            });
        explains.collect()
    }

    /// For each wrong record of an incremental export, whether it tells how the live table changed from `before` to `self`.
    pub fn explains_records(
        &self,
        before: &Self,
        wrongs: &[&Wrong],
        has_old_images: bool,
        filter: &Filter,
    ) -> Vec<bool> {
        let is_read = self.0.is_ok() && before.0.is_ok();
        let (mut before, mut after) = (ByKey::of(before), ByKey::of(self));
        // A part of a key would find its item too.
        let names = |it: &Wrong| {
            it.key
                .as_object()
                .map(|it| BTreeSet::from_iter(it.keys().cloned()))
        };
        let expected_names = wrongs
            .iter()
            .find(|it| it.mismatch == Mismatch::Missing)
            .map(|it| names(it));
        let explains = wrongs.iter().map(|wrong| {
            let (before, after) = (before.get(&wrong.key), after.get(&wrong.key));
            // The filter sees the latest image (EXPORT-INCR-027).
            let is_selected = after.or(before).is_some_and(|it| filter.selects(it));
            let images =
                [before, after].map(|it| it.filter(|_| is_selected).map(|it| filter.project(it)));
            let [before, after] = images.each_ref().map(Option::as_ref);
            match &wrong.found {
                _ if !is_read
                    || expected_names
                        .as_ref()
                        .is_some_and(|it| *it != names(wrong))
                    || wrong.mismatch == Mismatch::Repeated =>
                {
                    false
                }
                Found::Nothing => are_equal(before, after),
                Found::Record { .. }
                    if wrong.mismatch == Mismatch::Extra && are_equal(before, after) =>
                {
                    false
                }
                Found::Record { old, new } => {
                    are_equal(new.as_ref(), after)
                        && are_equal(old.as_ref(), before.filter(|_| has_old_images))
                }
                _ => false,
            }
        });
        explains.collect()
    }
}

fn are_equal(one: Option<&Value>, other: Option<&Value>) -> bool {
    match (one, other) {
        (Some(one), Some(other)) => items_equal(one, other),
        _ => one.is_none() && other.is_none(),
    }
}

fn multiset(items: &[Value]) -> BTreeMap<Canonical, usize> {
    let mut counts = BTreeMap::new();
    for item in items {
        *counts.entry(canonical_item(item)).or_default() += 1;
    }
    counts
}

/// Finds items by some of their attributes.
struct ByKey<'c> {
    items: &'c [Value],
    /// An index for each list of attribute names that was asked for.
    indexes: BTreeMap<Vec<String>, BTreeMap<Canonical, Vec<&'c Value>>>,
}

impl<'c> ByKey<'c> {
    fn of(control: &'c Control) -> Self {
        Self {
            items: control.items(),
            indexes: BTreeMap::new(),
        }
    }

    fn get(&mut self, key: &Value) -> Option<&'c Value> {
        self.all(key).last().copied()
    }

    fn all(&mut self, key: &Value) -> &[&'c Value] {
        let Some(attributes) = key.as_object() else {
            return &[];
        };
        let names = Vec::from_iter(attributes.keys().cloned());
        let index = self.indexes.entry(names).or_insert_with_key(|names| {
            let mut index = BTreeMap::<_, Vec<_>>::new();
            for item in self.items {
                let key = names
                    .iter()
                    .filter_map(|it| Some((it, item.get(it)?.clone())));
                index
                    .entry(canonical_item(&key.collect()))
                    .or_default()
                    .push(item);
            }
            index
        });
        index.get(&canonical_item(key)).map_or(&[], Vec::as_slice)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::judge::listed::compare_records;

    #[test]
    fn no_live_table_explains_a_record_with_half_of_its_key() {
        let item = json!({ "pk": { "S": "a" }, "sk": { "S": "b" } });
        let found = json!([{ "keys": { "pk": { "S": "a" } }, "new": item }]);
        let compared = compare_records(&json!([{ "keys": item, "new": item }]), Some(&found));
        let (before, after) = (Control(Ok(Vec::new())), Control(Ok(vec![item])));
        let wrongs = Vec::from_iter(&compared.wrongs);
        assert_eq!(
            after.explains_records(&before, &wrongs, true, &Filter::default()),
            [false; 2]
        );
    }
}
