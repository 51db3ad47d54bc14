//! Predicts the result of a write, so that the state machine sends only writes that are certain to be accepted or
//! rejected.
//!
//! The *candidates* of a key are the versions that a correct service may hold for it. A *route* is the kind of request
//! that is used.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::MachineState;
use crate::Item;
use crate::attribute::Scalar;
use crate::canonical::{is_same_item, key_id};
use crate::contents::PossibleItems;
use crate::operation::Name;
use crate::write::{AttributeEdit, ItemAction, ItemWrite, LARGE, RACED, Route};

/// What a key may hold after a write.
pub struct WriteResult {
    pub table: Name,
    pub key: Item,
    pub candidates: PossibleItems,
}

impl MachineState {
    /// The result of one change. `None` unless it is valid, whichever candidate its key holds now.
    pub fn predict_change(&self, route: Route, name: Name, action: &ItemAction) -> Option<WriteResult> {
        let table = self.table(name)?;
        let key = table.definition().key(action.item())?;
        let is_put = matches!(action, ItemAction::Put(_));
        let mut candidates = PossibleItems::new();
        for old in table.history.latest(&key) {
            // In PartiQL, INSERT needs a free key, and the other statements need an item.
            let is_valid_statement = if is_put { old.is_none() } else { old.is_some() };
            if route.is_partiql() && !is_valid_statement {
                return None;
            }
            let new = action.result(old.as_deref()).ok()?;
            if let Some(item) = &new
                && !table.shape.indexed.iter().all(|it| it.admits(item))
            {
                return None;
            }
            candidates.push(new.map(Rc::new));
        }
        candidates.dedup();
        Some(WriteResult { table: name, key, candidates })
    }

    /// The result for each item that a request writes. `None` unless all its changes are valid, and have different
    /// keys.
    pub fn predict_write(&self, write: &ItemWrite) -> Option<Vec<WriteResult>> {
        let mut results = Vec::new();
        let mut keys = BTreeSet::new();
        for change in &write.changes {
            let written = self.predict_change(write.route, change.table, &change.action)?;
            let is_new_key = keys.insert((change.table, key_id(&written.key)));
            if !is_new_key {
                return None;
            }
            if !matches!(change.action, ItemAction::ConditionCheck(_)) {
                results.push(written);
            }
        }
        Some(results)
    }

    /// Whether a result that has not been recorded yet differs from every version that its key may hold now.
    pub fn is_certain_change(&self, written: &WriteResult) -> bool {
        let old_versions = self.existing(written.table).history.latest(&written.key);
        for old in old_versions {
            for new in &written.candidates {
                let is_same = match (old, new) {
                    (Some(old), Some(new)) => is_same_item(old, new),
                    _ => old.is_none() && new.is_none(),
                };
                if is_same {
                    return false;
                }
            }
        }
        true
    }

    /// Whether the last change of a request is certain to be invalid. It is if it puts a value of the wrong type into
    /// the key of an index, or appends to a list that the item lacks.
    pub fn is_certain_to_reject(&self, write: &ItemWrite) -> bool {
        let Some(change) = write.changes.last() else {
            return false;
        };
        let Some(table) = self.table(change.table) else {
            return false;
        };
        match &change.action {
            ItemAction::Put(item) => !table.definition().admits(item),
            ItemAction::Update { key, edits } => appends_to_missing_list(edits, table.history.latest(key)),
            ItemAction::Delete(_) | ItemAction::ConditionCheck(_) => false,
        }
    }

    /// The key of `item`, if clients can race on it: putting it and updating its attribute [`RACED`] must be valid in
    /// either order.
    pub fn key_of_race(&self, table: Name, item: &Item) -> Option<Item> {
        if item.contains_key(LARGE) {
            return None;
        }
        let put = ItemAction::Put(item.clone());
        let key = self.predict_change(Route::Single, table, &put)?.key;
        // An update may come first, and is rejected if it leaves an item that an index cannot take.
        let update = ItemAction::update(key, [(RACED, AttributeEdit::Set(Scalar::S.value("a")))]);
        Some(self.predict_change(Route::Single, table, &update)?.key)
    }
}

/// Whether one of the edits appends to an attribute that none of the `candidates` of its item has.
fn appends_to_missing_list(edits: &BTreeMap<&str, AttributeEdit>, candidates: &[Option<Rc<Item>>]) -> bool {
    let may_exist = |name: &str| candidates.iter().flatten().any(|it| it.contains_key(name));
    let mut edits = edits.iter();
    edits.any(|(name, edit)| matches!(edit, AttributeEdit::Append(_)) && !may_exist(name))
}
