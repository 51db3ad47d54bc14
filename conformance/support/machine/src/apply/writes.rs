//! Writes, alone and in races.

use std::collections::BTreeSet;
use std::rc::Rc;

use serde_json::{Value, json};

use super::{call, full_name, variable};
use crate::machine::history::{Candidates, key_id};
use crate::machine::operation::Name;
use crate::machine::write::{Action, Edit, Route, Write};
use crate::machine::{Item, Machine, TOGETHER};
use crate::recovery::merged;
use crate::story::{EXPIRES, MEANWHILE};

/// A token lasts ten minutes (ITEM-019).
const TOKEN_S: i64 = 540;

impl Machine {
    /// The key of a change, and what it may hold afterwards.
    fn result_of(&self, route: Route, name: Name, action: &Action) -> Option<(Item, Candidates)> {
        let table = self.state.table(name)?;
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

    /// A write to the table that is being `deleted` may be rejected, and its SYSTEM backup may lack it either way.
    pub(super) fn write(&mut self, write: &Write, deleted: Option<Name>) -> Option<()> {
        let (mut tables, mut results, mut keys) = (Vec::new(), Vec::new(), BTreeSet::new());
        for &(name, ref action) in &write.changes {
            tables.push(if write.by_arn {
                self.arn(name)?
            } else {
                full_name(name)
            });
            let (key, candidates) = self.result_of(write.route, name, action)?;
            keys.insert((name, key_id(&key))).then_some(())?;
            if !matches!(action, Action::ConditionCheck(_)) {
                results.push((name, key, candidates));
            }
        }
        let mut step = write.step(&tables, &full_name(&self.origin.step.to_string()))?;
        let is_late = write.changes.iter().any(|it| Some(it.0) == deleted);
        if is_late {
            (write.route == Route::Single).then_some(())?;
            step = merged(step, json!({ "observe": true }));
        }
        if write.condition == Some(false) {
            self.reject(&step, "live table", "ITEM-014");
            return Some(());
        }
        if write.route == (Route::Transaction { has_token: true }) {
            self.state.transaction = Some((step.clone(), self.state.now));
        }
        self.about("live table", "ITEM-024");
        self.push(step);
        let now_s = self.state.now.s_min;
        for (name, key, mut candidates) in results {
            let history = &mut self.state.table_mut(name)?.history;
            candidates.extend(history.latest(&key).iter().filter(|_| is_late).cloned());
            history.record(&key, now_s, candidates);
        }
        // A batch is repeated for up to a minute.
        self.state
            .pass(0, if write.route == Route::Batch { 60 } else { 0 });
        Some(())
    }

    pub(super) fn invalid_write(&mut self, write: &Write) -> Option<()> {
        let (name, last) = write.changes.last()?;
        let table = self.state.table(name)?;
        let is_invalid = match last {
            Action::Put(item) => !table
                .shape
                .definition
                .attributes()
                .iter()
                .all(|it| it.admits(item)),
            Action::Update(key, edits) => edits.iter().any(|(name, edit)| {
                matches!(edit, Edit::Append(_))
                    && table
                        .history
                        .latest(key)
                        .iter()
                        .flatten()
                        .all(|it| !it.contains_key(*name))
            }),
            _ => false,
        };
        let tables = Vec::from_iter(write.changes.iter().map(|it| full_name(it.0)));
        let step = write.step(&tables, "").filter(|_| is_invalid)?;
        let clause = match last {
            Action::Put(_) => "ITEM-004",
            _ => "ITEM-015",
        };
        self.reject(&step, "live table", clause);
        Some(())
    }

    /// Adds the writes that overlap with the last step. No two have a key in common, so their order does not matter.
    pub(super) fn write_beside(&mut self, deleted: Option<Name>) {
        let Some(writers) = self.beside.take() else {
            return;
        };
        let (origin, first) = (self.origin.clone(), self.script.origins().len() - 1);
        let mut keys = BTreeSet::new();
        for write in &writers.writes {
            let is_disjoint = write.changes.iter().all(|(name, action)| {
                let result = self.result_of(write.route, name, action);
                result.is_some_and(|(key, _)| keys.insert((*name, key_id(&key))))
            });
            if is_disjoint {
                self.write(write, deleted);
            }
        }
        self.script
            .overlap_from(if writers.at_once { TOGETHER } else { MEANWHILE }, first);
        self.origin = origin;
    }

    /// The versions differ in their attribute `v`. A read says which has won, and that has to come back on every path.
    pub(super) fn race(&mut self, name: Name, item: &Item, clients: usize) -> Option<()> {
        let with_version = |version: &str| {
            let mut item = item.clone();
            item.remove(EXPIRES);
            item.insert("v".to_owned(), json!({ "S": version }));
            item
        };
        let (key, _) = self.result_of(Route::Single, name, &Action::Put(item.clone()))?;
        // An update may come first, and is rejected if it leaves an item that an index cannot take.
        let update = |version: &str| {
            Action::Update(
                key.clone(),
                [("v", Edit::Set(json!({ "S": version })))].into(),
            )
        };
        self.result_of(Route::Single, name, &update("a"))?;
        let (number, first) = (self.next_number(), self.script.origins().len());
        // A service takes longer over a larger item, so a later request may overtake it halfway.
        let padding = |client| if client == 0 { "${repeat:.:5000}" } else { "" };
        let versions = Vec::from_iter(
            (0..clients).map(|it| format!("client {it} of race {number}{}", padding(it))),
        );
        for (client, version) in versions.iter().enumerate() {
            let put = Action::Put(with_version(version));
            let write = match (client + number) % 4 {
                0 => Write::single(name, update(version)),
                1 => Write::new(Route::Batch, name, [put]),
                _ => Write::single(name, put),
            };
            self.write(&write, None)?;
        }
        self.script.overlap_from(TOGETHER, first);
        let read = call(
            "GetItem",
            json!({ "TableName": full_name(name), "Key": key, "ConsistentRead": true }),
        );
        let checks = json!({
            "expect": { "body": { "Item": { "v": { "S": { "$regex": format!("^client . of race {number}[.]*$") } } } } },
            "bind": { format!("race{number}"): "/Item/v/S" },
        });
        self.push(merged(read, checks));
        let (winner, now_s) = (
            with_version(&variable("race", number)),
            self.state.now.s_min,
        );
        self.state
            .table_mut(name)?
            .history
            .record(&key, now_s, vec![Some(Rc::new(winner))]);
        Some(())
    }

    pub(super) fn repeat_transaction(&mut self) -> Option<()> {
        let (step, sent): (Value, _) = self.state.transaction.clone()?;
        (self.state.now.s_max - sent.s_max < TOKEN_S).then_some(())?;
        self.about("repeated transaction", "ITEM-019");
        self.push(step);
        Some(())
    }
}
