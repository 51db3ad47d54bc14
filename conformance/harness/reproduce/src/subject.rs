//! The *subject*: the wrong item that was reported. Shrinking tracks it, so that it does not drift to another defect.
//!
//! If the service returned other items correctly, one of them must stay as a *control*. If an edit exposes a second defect, such as one
//! that affects only single-item tables, the control becomes wrong too, and the edit is rejected.
//!
//! The *check* is the step that fails, which is the last step of a shrunk case.

use lookback_cases::bind::Bindings;
use lookback_cases::finding::Mismatch;
use lookback_cases::pattern::item;
use serde_json::Value;

use crate::edit::{Item, sent_items};
use crate::json::{Json, escaped};
use crate::sequence::Sequence;
use crate::step::Lists;
use crate::symptom::Failure;

/// The tracked item. Its fields are stored as items, so that edits which rename attributes or values apply to them too.
#[derive(Clone, Debug, PartialEq)]
pub struct Subject {
    /// The item's key, as the sequence spells it.
    pub key: Item,
    /// Has only the wrong attribute, unless the whole item is wrong.
    pub attribute: Option<Item>,
    /// Whether a right item has to stay beside it.
    pub needs_control: bool,
}

/// Expands the templates in an item. `None` if it has a variable that is bound only at run time.
fn resolved(item: &Item) -> Option<Value> {
    Bindings::new().value(&item.clone().into()).ok()
}

/// The attributes of `item` that `key` has.
fn projected(item: &Item, key: &Value) -> Item {
    let own = item.iter().filter(|(name, _)| key.get(name).is_some());
    own.map(|(name, it)| (name.clone(), it.clone())).collect()
}

/// The items, or the keys of the records, that the check lists.
fn expected_items(sequence: &Sequence) -> impl Iterator<Item = &Item> {
    let Lists {
        are,
        contain,
        changes,
        ..
    } = sequence.check().lists();
    let records = changes.into_iter().flatten().map(|it| it.at("keys"));
    let items = are.into_iter().chain(contain).flatten();
    items.chain(records).filter_map(Value::as_object)
}

impl Subject {
    /// `None` if the failure is about no item that the sequence names.
    pub fn of(sequence: &Sequence, failure: &Failure) -> Option<Self> {
        let wrong_key = failure.key()?;
        let is_lost = matches!(failure.mismatch()?, Mismatch::Missing | Mismatch::Changed);
        let sent = sequence.iter().flat_map(sent_items);
        let items = sent.chain(expected_items(sequence).cloned());
        let is_wrong = |key: &Item| resolved(key).is_some_and(|it| item::has(wrong_key, &it));
        let key = items.map(|it| projected(&it, wrong_key)).find(is_wrong)?;
        let wrong_name = failure.attributes().next();
        Some(Self {
            key,
            attribute: wrong_name.map(|name| Item::from_iter([(escaped(name), Value::Null)])),
            needs_control: (is_lost || sequence.has_filter()) && failure.has_right_item(),
        })
    }

    pub fn has_key(&self, key: &Value) -> bool {
        resolved(&self.key).is_some_and(|it| item::has(&it, key))
    }

    /// Whether a failure is about this item and attribute, beside a right item if it needs one.
    pub fn is_shown_by(&self, failure: &Failure) -> bool {
        let Some(key) = failure.key() else {
            // The failure of a read by key does not report a key, so there is nothing to compare.
            return true;
        };
        if let Some(attribute) = &self.attribute
            && !failure
                .attributes()
                .any(|name| attribute.contains_key(&escaped(name)))
        {
            return false;
        }
        self.has_key(key) && (!self.needs_control || failure.has_right_item())
    }

    /// Whether no other item of a failure's read is wrong.
    pub fn is_alone_in(&self, failure: &Failure) -> bool {
        failure.wrong_keys().iter().all(|it| self.has_key(it))
    }

    /// Its own key and, if it needs a control, those of the smallest items that the check expects and `failure` has not found wrong.
    pub fn keys_with_controls(
        &self,
        sequence: &Sequence,
        failure: &Failure,
        control_count: usize,
    ) -> Vec<Value> {
        let own_key = Value::from(self.key.clone());
        if !self.needs_control {
            return vec![own_key];
        }
        let mut items = Vec::from_iter(expected_items(sequence));
        items.sort_by_cached_key(|item| Value::from((*item).clone()).to_string().len());
        let is_right = |key: &Item| match resolved(key) {
            Some(key) => !failure
                .wrong_keys()
                .iter()
                .any(|wrong| item::has(wrong, &key)),
            None => false,
        };
        let keys = items.into_iter().map(|item| projected(item, &own_key));
        let controls = keys.filter(is_right).take(control_count).map(Value::from);
        [own_key.clone()].into_iter().chain(controls).collect()
    }
}
