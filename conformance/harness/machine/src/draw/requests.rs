//! Draws one write request: its changes, the edits of its updates, and its optional fields. `writes` decides which are sent.
//!
//! A *route* is the kind of request that carries a write, such as a single write, a batch or a transaction.

use std::collections::{BTreeMap, BTreeSet};

use super::Draw;
use crate::canonical::key_id;
use crate::operation::Name;
use crate::random::Random;
use crate::write::{Change, Condition, Edit, ItemAction, Route, Write};
use crate::{Feature, Item};

/// How often an update is drawn in search of one that its item allows.
const UPDATE_TRIES_MAX: usize = 8;
const RETURN_VALUES_OF_UPDATE: [&str; 4] = ["ALL_OLD", "ALL_NEW", "UPDATED_OLD", "UPDATED_NEW"];

impl Draw {
    /// A write request with up to `count_max` changes. If several are allowed, some may go to other tables.
    pub fn write_request(&mut self, table: Name, route: Route, count_max: u64) -> Option<Write> {
        let mut write = Write::new(route, table, []);
        let mut used_keys = BTreeSet::new();
        for _ in 0..count_max {
            let table = match self.any_table() {
                Some(other) if count_max > 1 && self.chance(40) => other,
                _ => table,
            };
            let key = self.key(table)?;
            let is_new_key = used_keys.insert((table, key_id(&key)));
            if is_new_key && let Some(action) = self.action(table, key, route) {
                write.changes.push(Change { table, action });
            }
        }
        write.by_arn = self.maybe(Feature::Arns, 25);
        if route != Route::Batch && self.chance(30) {
            write.condition = Some(self.condition());
        }
        write.return_values = self.return_values(&write.changes.first()?.action);
        Some(write)
    }

    fn condition(&mut self) -> Condition {
        if self.chance(50) {
            Condition::Holds
        } else {
            Condition::Fails
        }
    }

    fn return_values(&mut self, action: &ItemAction) -> Option<&'static str> {
        if self.chance(70) {
            return None;
        }
        match action {
            ItemAction::Update { .. } => Some(self.rng.one_of(&RETURN_VALUES_OF_UPDATE)),
            _ => Some("ALL_OLD"),
        }
    }

    /// An action on a key that this route can carry. A quarter are deletions.
    pub fn action(&mut self, table: Name, key: Item, route: Route) -> Option<ItemAction> {
        match (self.rng.below(12), route) {
            (0..=2, _) => Some(ItemAction::Delete(key)),
            (3, Route::Transaction { .. }) => Some(ItemAction::ConditionCheck(key)),
            (3..=7, Route::Single | Route::Transaction { .. }) => self.update(table, &key),
            _ => self.item_for(table, &key).map(ItemAction::Put),
        }
    }

    /// An update that is valid for every item that the key may currently hold. There can be several, for example after racing writes.
    fn update(&mut self, table: Name, key: &Item) -> Option<ItemAction> {
        let candidates = self.state().table(table)?.history.latest(key).to_vec();
        for _ in 0..UPDATE_TRIES_MAX {
            let Some(edits) = self.edits() else {
                continue;
            };
            let update = ItemAction::update(key.clone(), edits);
            if candidates
                .iter()
                .all(|old| update.result(old.as_deref()).is_ok())
            {
                return Some(update);
            }
        }
        None
    }

    /// One or two edits, by the names of their attributes.
    fn edits(&mut self) -> Option<BTreeMap<&'static str, Edit>> {
        let count = self.rng.between(1, 2);
        (0..count).map(|_| self.edit()).collect()
    }

    /// The name of an attribute, and an edit of it. `None` if it has drawn the time to live in a program without one.
    fn edit(&mut self) -> Option<(&'static str, Edit)> {
        let name = self.rng.one_of(&["a", "b", "c"]);
        let member = self.rng.one_of(&["x", "y", "z"]);
        let index_key = self.rng.one_of(&self.world.index_keys());
        let edit = match self.rng.below(15) {
            0 if self.chance(50) => (name, Edit::SetIfAbsent(self.value())),
            0..=2 => (name, Edit::Set(self.value())),
            3..=5 => (self.rng.one_of(&[name, "n", "g", "h"]), Edit::Remove),
            6 | 7 => ("n", Edit::Add(self.rng.one_of(&[1, -1]))),
            8 => (index_key.name, Edit::Set(self.index_value(index_key))),
            9 => ("s", Edit::AddToSet(member)),
            10 => ("s", Edit::DeleteFromSet(member)),
            11 => ("l", Edit::Append(self.flat_value())),
            12 => ("l", Edit::RemoveFirst),
            13 => ("m", Edit::SetEntry(self.flat_value())),
            _ => self.edit_of_expiry()?,
        };
        Some(edit)
    }

    /// Sets or removes a time to live.
    fn edit_of_expiry(&mut self) -> Option<(&'static str, Edit)> {
        let sets = self.chance(50);
        let (name, value) = self.expiry_attribute()?;
        Some((name, if sets { Edit::Set(value) } else { Edit::Remove }))
    }
}
