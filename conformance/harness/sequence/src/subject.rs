//! The *subject*: the wrong item that was reported. Shrinking tracks it, so that it does not drift to another defect.
//!
//! If the service returned other items correctly, one of them must stay as a *companion*. For example, a restore loses
//! the item `b`, and keeps `a`. If it loses `a` too after an edit, the edit has probably exposed another defect, such
//! as one that loses everything. No right item is then left as a companion, so the edit is rejected.
//!
//! Items are compared with `item::has(part, item)`, which says whether `item` has at least the attributes of `part`.

use lookback_case_format::bind::Bindings;
use lookback_case_format::pattern::item;
use lookback_findings::finding::Mismatch;
use serde_json::Value;

use crate::items::{Item, sent_items};
use crate::json::{Json, escaped};
use crate::sequence::Sequence;
use crate::step::ItemLists;
use crate::symptom::TrackedFailure;

/// The tracked item. Its key and its wrong attribute both have the type [`Item`], so that edits which rename attributes
/// or change values in the items of a sequence can be applied to them too.
#[derive(Clone, Debug, PartialEq)]
pub struct TrackedItem {
    /// The item's key, as the sequence spells it.
    pub key: Item,
    /// The name of the wrong attribute, stored as the item `{name: null}`. `None` if the whole item is wrong.
    pub attribute: Option<Item>,
    /// Whether the failing read must also return another item correctly, as a companion.
    pub needs_companion: bool,
}

/// Expands the templates in an item. `None` if it has a variable that is bound only at run time.
fn resolved(item: &Item) -> Option<Value> {
    Bindings::new().value(&item.clone().into()).ok()
}

/// The key of `item`: its attributes whose names `example_key` has too.
fn key_of(item: &Item, example_key: &Value) -> Item {
    let mut key = item.clone();
    key.retain(|name, _| example_key.get(name).is_some());
    key
}

/// The key of the wrong item as the sequence spells it, which may be with templates such as `${repeat:x:1000}`.
fn key_in_sequence(sequence: &Sequence, wrong_key: &Value) -> Option<Item> {
    let sent = sequence.iter().flat_map(sent_items);
    for candidate in sent.chain(expected_items(sequence).cloned()) {
        let key = key_of(&candidate, wrong_key);
        if resolved(&key).is_some_and(|it| item::has(wrong_key, &it)) {
            return Some(key);
        }
    }
    None
}

/// Whether the failure lists no wrong item with this key. False if that cannot be told, because the key has a run-time
/// variable.
fn is_right(key: &Item, failure: &TrackedFailure) -> bool {
    let Some(key) = resolved(key) else {
        return false;
    };
    !failure.wrong_keys().iter().any(|wrong| item::has(wrong, &key))
}

/// The items, or the keys of the records, that the failing last step (the [check](Sequence::check)) expects.
fn expected_items(sequence: &Sequence) -> impl Iterator<Item = &Item> {
    let ItemLists { are, contain, changes, .. } = sequence.check().lists();
    let records = changes.into_iter().flatten().map(|it| it.at("keys"));
    let items = are.into_iter().chain(contain).flatten();
    items.chain(records).filter_map(Value::as_object)
}

impl TrackedItem {
    /// `None` if the failure is about no item that the sequence names.
    pub fn of(sequence: &Sequence, failure: &TrackedFailure) -> Option<Self> {
        let wrong_key = failure.key()?;
        let is_missing_or_changed = matches!(failure.mismatch()?, Mismatch::Missing | Mismatch::Changed);
        let key = key_in_sequence(sequence, wrong_key)?;
        // Without a companion, a service that loses every item, or ignores the whole filter, would fail in the same
        // way.
        let may_drift = is_missing_or_changed || sequence.has_filter();
        let wrong_name = failure.attributes().next();
        Some(Self {
            key,
            attribute: wrong_name.map(|name| Item::from_iter([(escaped(name), Value::Null)])),
            needs_companion: may_drift && failure.has_right_item(),
        })
    }

    /// Whether `key`, a key that a failure reports, is that of the subject.
    pub fn has_key(&self, key: &Value) -> bool {
        resolved(&self.key).is_some_and(|it| item::has(&it, key))
    }

    /// Whether a failure is about the subject's item and attribute. If the subject needs a companion, the failing read
    /// must also have returned some item correctly.
    pub fn is_shown_by(&self, failure: &TrackedFailure) -> bool {
        let Some(key) = failure.key() else {
            // The failure of a read by key does not report a key, so there is nothing to compare.
            return true;
        };
        let lacks_companion = self.needs_companion && !failure.has_right_item();
        self.has_key(key) && self.is_attribute_wrong_in(failure) && !lacks_companion
    }

    /// Whether the tracked attribute is among the wrong ones. True if none is tracked.
    fn is_attribute_wrong_in(&self, failure: &TrackedFailure) -> bool {
        let Some(attribute) = &self.attribute else {
            return true;
        };
        failure.attributes().any(|name| attribute.contains_key(&escaped(name)))
    }

    /// Whether the subject is the only wrong item of the failing read.
    pub fn is_alone_in(&self, failure: &TrackedFailure) -> bool {
        failure.wrong_keys().iter().all(|it| self.has_key(it))
    }

    /// The keys of the items that a smaller sequence has to keep: the subject's and, if it needs a companion, those of
    /// the `companion_count` smallest items that the service has returned correctly.
    pub fn keys_with_companions(
        &self,
        sequence: &Sequence,
        failure: &TrackedFailure,
        companion_count: usize,
    ) -> Vec<Value> {
        let own_key = Value::from(self.key.clone());
        if !self.needs_companion {
            return vec![own_key];
        }
        let mut items = Vec::from_iter(expected_items(sequence));
        items.sort_by_cached_key(|item| Value::from((*item).clone()).to_string().len());
        let mut companions = Vec::new();
        for item in items {
            if companions.len() == companion_count {
                break;
            }
            let key = key_of(item, &own_key);
            if is_right(&key, failure) {
                companions.push(Value::from(key));
            }
        }
        [vec![own_key], companions].concat()
    }
}
