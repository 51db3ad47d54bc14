//! Generates one write request: its changes, the edits of its updates, and its optional fields. `writes` decides which
//! are sent.
//!
//! The [`Route`] says which kind of request it is, such as a single write, a batch or a transaction.

use std::collections::{BTreeMap, BTreeSet};

use lookback_machine::canonical::key_id;
use lookback_machine::operation::Name;
use lookback_machine::random::Random;
use lookback_machine::write::{AttributeEdit, ItemAction, ItemChange, ItemWrite, Route, WriteCondition};
use lookback_machine::{Feature, Item};

use super::Generator;

/// How often an update is generated in search of one that its item allows.
const UPDATE_TRIES_MAX: usize = 8;
const RETURN_VALUES_OF_UPDATE: [&str; 4] = ["ALL_OLD", "ALL_NEW", "UPDATED_OLD", "UPDATED_NEW"];

#[derive(Clone, Copy)]
enum ActionKind {
    Delete,
    ConditionCheck,
    Update,
    Put,
}

/// Each kind of action, with its weight.
const ACTION_KINDS: [(ActionKind, u64); 4] =
    [(ActionKind::Delete, 3), (ActionKind::ConditionCheck, 1), (ActionKind::Update, 4), (ActionKind::Put, 4)];

#[derive(Clone, Copy)]
enum EditKind {
    SetPerhapsIfAbsent,
    Set,
    Remove,
    AddToNumber,
    SetIndexKey,
    AddToSet,
    DeleteFromSet,
    AppendToList,
    RemoveFromList,
    SetMapEntry,
    ChangeExpiry,
}

/// Each kind of edit in an update, with its weight.
const EDIT_KINDS: [(EditKind, u64); 11] = [
    (EditKind::SetPerhapsIfAbsent, 1),
    (EditKind::Set, 2),
    (EditKind::Remove, 3),
    (EditKind::AddToNumber, 2),
    (EditKind::SetIndexKey, 1),
    (EditKind::AddToSet, 1),
    (EditKind::DeleteFromSet, 1),
    (EditKind::AppendToList, 1),
    (EditKind::RemoveFromList, 1),
    (EditKind::SetMapEntry, 1),
    (EditKind::ChangeExpiry, 1),
];

impl Generator {
    /// A write request with up to `count_max` changes. If several are allowed, some may go to other tables. `None` if
    /// no change could be generated.
    pub fn any_write_request(&mut self, table: Name, route: Route, count_max: u64) -> Option<ItemWrite> {
        let mut write = ItemWrite::new(route, table, []);
        let mut used_keys = BTreeSet::new();
        for _ in 0..count_max {
            let table = match self.any_table() {
                Some(other) if count_max > 1 && self.rng.chance(40) => other,
                _ => table,
            };
            let key = self.any_key(table)?;
            // DynamoDB rejects a request that has one key twice.
            let is_new_key = used_keys.insert((table, key_id(&key)));
            if is_new_key && let Some(action) = self.any_action(table, key, route) {
                write.changes.push(ItemChange { table, action });
            }
        }
        write.by_arn = self.percent_chance_if(Feature::Arns, 25);
        if route != Route::Batch && self.rng.chance(30) {
            write.condition = Some(self.any_condition());
        }
        write.return_values = self.return_values(&write.changes.first()?.action);
        Some(write)
    }

    fn any_condition(&mut self) -> WriteCondition {
        if self.rng.chance(50) { WriteCondition::Holds } else { WriteCondition::Fails }
    }

    fn return_values(&mut self, action: &ItemAction) -> Option<&'static str> {
        if self.rng.chance(70) {
            return None;
        }
        match action {
            ItemAction::Update { .. } => Some(self.rng.one_of(&RETURN_VALUES_OF_UPDATE)),
            _ => Some("ALL_OLD"),
        }
    }

    /// An action on a key that this kind of request can carry. `None` if no valid one was found.
    pub fn any_action(&mut self, table: Name, key: Item, route: Route) -> Option<ItemAction> {
        let is_transaction = matches!(route, Route::Transaction { .. });
        let allows_updates = is_transaction || route == Route::Single;
        // If the request cannot carry the generated kind, a condition check becomes an update, and an update a put.
        match self.weighted_choice(&ACTION_KINDS) {
            ActionKind::Delete => Some(ItemAction::Delete(key)),
            ActionKind::ConditionCheck if is_transaction => Some(ItemAction::ConditionCheck(key)),
            ActionKind::ConditionCheck | ActionKind::Update if allows_updates => self.any_update(table, &key),
            _ => self.any_item_for(table, &key).map(ItemAction::Put),
        }
    }

    /// An update that is valid for every item that the key may currently hold. There can be several, for example after
    /// racing writes.
    fn any_update(&mut self, table: Name, key: &Item) -> Option<ItemAction> {
        let candidates = self.state().table(table)?.history.latest(key).to_vec();
        for _ in 0..UPDATE_TRIES_MAX {
            let Some(edits) = self.any_edits() else {
                continue;
            };
            let update = ItemAction::update(key.clone(), edits);
            let is_valid = candidates.iter().all(|old| update.result(old.as_deref()).is_ok());
            if is_valid {
                return Some(update);
            }
        }
        None
    }

    /// One or two edits, by the names of their attributes.
    fn any_edits(&mut self) -> Option<BTreeMap<&'static str, AttributeEdit>> {
        let count = self.rng.between(1, 2);
        let mut edits = BTreeMap::new();
        for _ in 0..count {
            let (name, edit) = self.any_edit()?;
            edits.insert(name, edit);
        }
        Some(edits)
    }

    /// The name of an attribute, and an edit of it. [`super::items`] says what each attribute holds. `None` if it has
    /// generated a change of the time to live in a program without one.
    fn any_edit(&mut self) -> Option<(&'static str, AttributeEdit)> {
        let name = self.rng.one_of(&["a", "b", "c"]);
        let member = self.rng.one_of(&["x", "y", "z"]);
        let index_key = self.rng.one_of(&self.world.index_keys());
        let edit = match self.weighted_choice(&EDIT_KINDS) {
            EditKind::SetPerhapsIfAbsent if self.rng.chance(50) => (name, AttributeEdit::SetIfAbsent(self.any_value())),
            EditKind::SetPerhapsIfAbsent | EditKind::Set => (name, AttributeEdit::Set(self.any_value())),
            EditKind::Remove => (self.rng.one_of(&[name, "n", "g", "h"]), AttributeEdit::Remove),
            EditKind::AddToNumber => ("n", AttributeEdit::Add(self.rng.one_of(&[1, -1]))),
            EditKind::SetIndexKey => (index_key.name, AttributeEdit::Set(self.any_index_value(index_key))),
            EditKind::AddToSet => ("s", AttributeEdit::AddToSet(member)),
            EditKind::DeleteFromSet => ("s", AttributeEdit::DeleteFromSet(member)),
            EditKind::AppendToList => ("l", AttributeEdit::Append(self.any_flat_value())),
            EditKind::RemoveFromList => ("l", AttributeEdit::RemoveFirst),
            EditKind::SetMapEntry => ("m", AttributeEdit::SetEntry(self.any_flat_value())),
            EditKind::ChangeExpiry => self.edit_of_expiry()?,
        };
        Some(edit)
    }

    /// Sets or removes a time to live.
    fn edit_of_expiry(&mut self) -> Option<(&'static str, AttributeEdit)> {
        let sets = self.rng.chance(50);
        let (name, value) = self.any_expiry_attribute()?;
        if sets { Some((name, AttributeEdit::Set(value))) } else { Some((name, AttributeEdit::Remove)) }
    }
}
