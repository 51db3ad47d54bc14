//! The versions of a table's items, and what a read of some interval may therefore return.

use std::collections::BTreeMap;
use std::rc::Rc;

use lookback_protocol::number::Number;
use serde_json::{Value, json};

use super::{Item, Known};

/// What one key may hold, with `None` for no item. There are several where the contract leaves a choice.
pub(super) type Candidates = Vec<Option<Rc<Item>>>;

pub(super) fn number(value: &Value) -> Option<Number> {
    value.get("N")?.as_str()?.parse().ok()
}

/// The same text for every spelling of a number, and for every order of a set.
pub(super) fn canonical(value: &Value) -> String {
    match value.as_object().and_then(|it| it.iter().next()) {
        Some((kind, Value::Array(list))) if kind == "L" => format!(
            "L[{}]",
            Vec::from_iter(list.iter().map(canonical)).join(",")
        ),
        Some((set, Value::Array(members))) => {
            let kind = set.strip_suffix('S').known("the type of a set");
            let mut members =
                Vec::from_iter(members.iter().map(|it| canonical(&json!({ kind: it }))));
            members.sort_unstable();
            format!("{set}[{}]", members.join(","))
        }
        Some((_, Value::Object(map))) => format!(
            "M[{}]",
            String::from_iter(
                map.iter()
                    .map(|(name, it)| format!("{name:?}:{},", canonical(it)))
            )
        ),
        _ => number(value).map_or_else(|| value.to_string(), |it| it.to_string()),
    }
}

pub(super) fn key_id(key: &Item) -> Vec<String> {
    key.values().map(canonical).collect()
}

#[derive(Clone)]
struct Versions {
    key: Rc<Item>,
    /// Each with the time of its write.
    list: Vec<(i64, Candidates)>,
}

/// Times are lower bounds, and so are their differences. A write that is far enough from a read by them is so on any service.
#[derive(Clone, Default)]
pub(super) struct History(BTreeMap<Vec<String>, Versions>);

/// Every key that a table has ever had, with what it may hold.
#[derive(Clone, Default)]
pub(super) struct Contents(pub Vec<(Rc<Item>, Candidates)>);

impl History {
    pub fn record(&mut self, key: &Item, at_s: i64, candidates: Candidates) {
        let versions = self.0.entry(key_id(key)).or_insert_with(|| Versions {
            key: Rc::new(key.clone()),
            list: vec![(i64::MIN, vec![None])],
        });
        versions.list.push((at_s, candidates));
    }

    pub fn latest(&self, key: &Item) -> &[Option<Rc<Item>>] {
        let last = self.0.get(&key_id(key)).and_then(|it| it.list.last());
        last.map_or(&[None], |it| &it.1)
    }

    /// Every item that a key has had.
    pub fn items_of(&self, key: &Item) -> Vec<Rc<Item>> {
        let versions = self.0.get(&key_id(key)).into_iter().flat_map(|it| &it.list);
        versions.flat_map(|it| &it.1).flatten().cloned().collect()
    }

    pub fn present(&self) -> Contents {
        self.between(i64::MAX, i64::MAX)
    }

    /// What a read may return whose instant is less than `tolerance_s` from `at_s`.
    pub fn around(&self, at_s: i64, tolerance_s: i64) -> Contents {
        self.between(at_s - tolerance_s + 1, at_s + tolerance_s - 1)
    }

    pub fn between(&self, from_s: i64, to_s: i64) -> Contents {
        let entries = self.0.values().map(|Versions { key, list }| {
            let first = list.partition_point(|it| it.0 < from_s).saturating_sub(1);
            let held = list.iter().skip(first).take_while(|it| it.0 <= to_s);
            let mut candidates = Vec::from_iter(held.flat_map(|it| it.1.clone()));
            candidates.dedup();
            (key.clone(), candidates)
        });
        Contents(entries.collect())
    }

    pub fn write_count(&self, until_s: i64) -> usize {
        let counts = self
            .0
            .values()
            .map(|it| it.list.partition_point(|it| it.0 <= until_s) - 1);
        counts.sum()
    }

    /// The key and both images of each item that was written in a period. `None` if any of that is uncertain.
    pub fn changes(&self, from_s: i64, to_s: i64, tolerance_s: i64) -> Option<Vec<Record>> {
        let [start, end] = [from_s, to_s].map(|it| self.around(it, tolerance_s));
        (start.is_certain() && end.is_certain()).then_some(())?;
        let period = from_s - tolerance_s + 1..to_s + tolerance_s;
        let entries = self.0.values().zip(start.0.into_iter().zip(end.0));
        let written = entries.filter(|(it, _)| it.list.iter().any(|it| period.contains(&it.0)));
        let records = written.map(|(_, ((key, mut old), (_, mut new)))| {
            Some(Record {
                key,
                old: old.pop()?,
                new: new.pop()?,
            })
        });
        records.collect()
    }
}

pub(super) struct Record {
    pub key: Rc<Item>,
    pub old: Option<Rc<Item>>,
    pub new: Option<Rc<Item>>,
}

/// What a read has to return.
pub(super) enum Expected {
    Exactly(Vec<Value>),
    /// Parts of items, of which some item has each of the first, and no item any of the second.
    Partly {
        contain: Vec<Value>,
        lack: Vec<Value>,
    },
}

impl Expected {
    /// The fields `are`, `contain` and `lack` of a step.
    pub fn into_lists(self) -> [Option<Vec<Value>>; 3] {
        match self {
            Self::Exactly(items) => [Some(items), None, None],
            Self::Partly { contain, lack } => [None, Some(contain), Some(lack)],
        }
    }
}

impl Contents {
    pub fn is_certain(&self) -> bool {
        self.0.iter().all(|it| it.1.len() == 1)
    }

    pub fn certain_items(&self) -> impl Iterator<Item = &Item> {
        self.0.iter().filter_map(|it| match it.1.as_slice() {
            [Some(item)] => Some(&**item),
            _ => None,
        })
    }

    /// What an index or a filter shows of these items.
    pub fn view(&self, of_item: impl Fn(&Item) -> Option<Item>) -> Self {
        let entries = self.0.iter().map(|(key, candidates)| {
            let shown = candidates
                .iter()
                .map(|it| of_item(it.as_ref()?).map(Rc::new));
            let mut shown = Vec::from_iter(shown);
            shown.dedup();
            (key.clone(), shown)
        });
        Self(entries.collect())
    }

    /// What a key would hold if one of its candidates were merged into another, unless a candidate has all those attributes.
    pub fn mixtures(&self) -> Vec<Item> {
        let mut mixtures = Vec::new();
        for (_, candidates) in &self.0 {
            let items = || candidates.iter().flatten();
            let pairs = items().flat_map(|old| items().map(move |new| (old, new)));
            let merged = pairs.map(|(old, new)| {
                Item::from_iter(Item::clone(old).into_iter().chain(Item::clone(new)))
            });
            mixtures.extend(merged.filter(|merged| {
                items().all(|item| merged.keys().any(|it| !item.contains_key(it)))
            }));
        }
        mixtures
    }

    /// What holds whichever candidates the service has chosen.
    pub fn expected(&self) -> Expected {
        if self.is_certain() {
            return Expected::Exactly(self.certain_items().map(|it| json!(it)).collect());
        }
        let common = self.0.iter().filter_map(|(key, candidates)| {
            let items = Option::<Vec<_>>::from_iter(candidates.iter().map(Option::as_deref))?;
            let mut common = (*items.first()?).clone();
            common.retain(|name, value| {
                key.contains_key(name) || items.iter().all(|it| it.get(name) == Some(value))
            });
            Some(common)
        });
        let absent = self.0.iter().filter(|it| it.1 == [None]).map(|it| &*it.0);
        Expected::Partly {
            contain: common.map(Value::from).collect(),
            lack: absent.map(|it| json!(it)).collect(),
        }
    }
}
