//! What a write would leave in its tables.

use std::collections::BTreeSet;
use std::rc::Rc;

use serde_json::json;

use super::State;
use crate::Item;
use crate::history::{Candidates, key_id};
use crate::operation::Name;
use crate::write::{Action, Edit, LARGE, Route, Write};

impl State {
    /// The key of a change, and what it may hold afterwards. `None` if the change is not certain to be valid.
    pub fn result_of(
        &self,
        route: Route,
        name: Name,
        action: &Action,
    ) -> Option<(Item, Candidates)> {
        let table = self.table(name)?;
        let key = table.shape.definition.key(action.item())?;
        let is_admitted = |item: &Item| table.shape.indexed.iter().all(|it| it.admits(item));
        let results = table.history.latest(&key).iter().map(|old| {
            let (old, is_put) = (old.as_deref(), matches!(action, Action::Put(_)));
            // INSERT needs a new key, and UPDATE an item.
            (route != Route::Statement || is_put == old.is_none()).then_some(())?;
            let new = action.result(old)?;
            new.iter().all(is_admitted).then(|| new.map(Rc::new))
        });
        let mut results = Option::<Vec<_>>::from_iter(results)?;
        results.dedup();
        Some((key, results))
    }

    /// The same for each item that a request writes. No two of its changes may have the same key.
    pub fn results_of(&self, write: &Write) -> Option<Vec<(Name, Item, Candidates)>> {
        let (mut results, mut keys) = (Vec::new(), BTreeSet::new());
        for &(name, ref action) in &write.changes {
            let (key, candidates) = self.result_of(write.route, name, action)?;
            keys.insert((name, key_id(&key))).then_some(())?;
            if !matches!(action, Action::ConditionCheck(_)) {
                results.push((name, key, candidates));
            }
        }
        Some(results)
    }

    /// Whether the last change of a request is certain to be invalid.
    pub fn rejects(&self, write: &Write) -> bool {
        let last = write.changes.last();
        match last.and_then(|(name, it)| Some((self.table(name)?, it))) {
            Some((table, Action::Put(item))) => !table
                .shape
                .definition
                .attributes()
                .iter()
                .all(|it| it.admits(item)),
            Some((table, Action::Update(key, edits))) => edits.iter().any(|(name, edit)| {
                let mut items = table.history.latest(key).iter().flatten();
                matches!(edit, Edit::Append(_)) && items.all(|it| !it.contains_key(*name))
            }),
            _ => false,
        }
    }

    /// The key of an item, if puts of it and updates of its attribute `v` are valid in any order.
    pub fn key_of_race(&self, name: Name, item: &Item) -> Option<Item> {
        let (key, _) = self.result_of(Route::Single, name, &Action::Put(item.clone()))?;
        // An update may come first, and is rejected if it leaves an item that an index cannot take.
        let update = Action::Update(key.clone(), [("v", Edit::Set(json!({ "S": "a" })))].into());
        self.result_of(Route::Single, name, &update)?;
        (!item.contains_key(LARGE)).then_some(key)
    }
}
