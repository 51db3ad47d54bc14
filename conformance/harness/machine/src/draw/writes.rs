//! Draws writes of every kind.

use std::collections::BTreeSet;

use serde_json::json;

use super::{Choice, Draw};
use crate::history::key_id;
use crate::operation::{Name, Operation, Writers};
use crate::state::{BAND_S, INSTANT_S};
use crate::write::{Action, Edit, Route, Write};
use crate::{Feature, Item};

impl Draw {
    /// The keys that have an item.
    pub(super) fn filled_keys(&self, table: Name) -> Vec<Item> {
        let entries = self
            .machine
            .state
            .table(table)
            .into_iter()
            .flat_map(|it| it.history.present().0);
        entries
            .filter(|it| it.1 != [None])
            .map(|it| (*it.0).clone())
            .collect()
    }

    pub(super) fn key(&mut self, table: Name) -> Option<Item> {
        let table = self.machine.state.table(table)?;
        let pool = self.world.keys(&table.shape.definition.keys);
        let key = match self.rng.below(3) {
            0 => self
                .rng
                .choose(&table.history.present().0)
                .map(|it| (*it.0).clone()),
            1 => self.rng.choose(pool.get(..4)?),
            _ => None,
        };
        let mut key = key.or_else(|| self.rng.choose(pool))?;
        // Another spelling of a number names the same item.
        for text in key.values_mut().filter_map(|it| it.get_mut("N")) {
            if let Ok(number) = text.as_str()?.parse::<i32>()
                && self.is_hard(15)
            {
                *text = json!(format!("{number}{}", self.rng.pick(".0", &["E0"])));
            }
        }
        Some(key)
    }

    fn edit(&mut self) -> Option<(&'static str, Edit)> {
        let (name, member) = (
            self.rng.pick("a", &["b", "c"]),
            self.rng.pick("x", &["y", "z"]),
        );
        let index_key = self.rng.choose(&self.world.index_keys)?;
        Some(match self.rng.below(15) {
            0 if self.chance(50) => (name, Edit::SetIfAbsent(self.value(0))),
            0..=2 => (name, Edit::Set(self.value(0))),
            3..=5 => (self.rng.pick(name, &["n", "g", "h"]), Edit::Remove),
            6 | 7 => ("n", Edit::Add(self.rng.pick(1, &[-1]))),
            8 => (index_key.0, Edit::Set(self.index_value(index_key))),
            9 => ("s", Edit::AddToSet(member)),
            10 => ("s", Edit::DeleteFromSet(member)),
            11 => ("l", Edit::Append(self.value(2))),
            12 => ("l", Edit::RemoveFirst),
            13 => ("m", Edit::SetEntry(self.value(2))),
            _ if self.chance(50) => self.expiry().map(|(name, it)| (name, Edit::Set(it)))?,
            _ => (self.expiry()?.0, Edit::Remove),
        })
    }

    /// An update that the key's item allows.
    fn update(&mut self, table: Name, key: Item) -> Option<Action> {
        let old = self
            .machine
            .state
            .table(table)?
            .history
            .latest(&key)
            .to_vec();
        (0..8).find_map(|_| {
            let edits = Option::from_iter((0..self.rng.between(1, 2)).map(|_| self.edit()))?;
            let update = Action::Update(key.clone(), edits);
            old.iter()
                .all(|it| update.result(it.as_deref()).is_some())
                .then_some(update)
        })
    }

    fn action(&mut self, table: Name, key: Item, route: Route) -> Option<Action> {
        match (self.rng.below(12), route) {
            (0..=2, _) => Some(Action::Delete(key)),
            (3, Route::Transaction { .. }) => Some(Action::ConditionCheck(key)),
            (3..=7, Route::Single | Route::Transaction { .. }) => self.update(table, key),
            _ => self.item_for(table, &key).map(Action::Put),
        }
    }

    /// A request with up to so many changes, some of them in other tables.
    fn write(&mut self, table: Name, route: Route, count: u64) -> Option<Write> {
        let (mut write, mut keys) = (Write::new(route, table, []), BTreeSet::new());
        for _ in 0..count {
            let other = self
                .rng
                .choose(&self.tables())
                .filter(|_| count > 1 && self.chance(40));
            let table = other.unwrap_or(table);
            let key = self.key(table)?;
            if keys.insert((table, key_id(&key))) {
                write
                    .changes
                    .extend(self.action(table, key, route).map(|it| (table, it)));
            }
        }
        write.by_arn = self.maybe(Feature::Arns, 25);
        write.condition = (route != Route::Batch && self.chance(30)).then(|| self.chance(50));
        write.return_values = match write.changes.first()? {
            _ if self.chance(70) => None,
            (_, Action::Update(..)) => {
                self.rng
                    .choose(&["ALL_OLD", "ALL_NEW", "UPDATED_OLD", "UPDATED_NEW"])
            }
            _ => Some("ALL_OLD"),
        };
        Some(write)
    }

    fn send(&mut self, table: Name, route: Route, count: u64) -> Option<()> {
        let write = self.write(table, route, count)?;
        self.apply(Operation::Write(write))
    }

    pub(super) fn send_batches(&mut self, table: Name, actions: &[Action]) {
        self.apply_all(
            Write::batches(table, actions)
                .into_iter()
                .map(Operation::Write),
        );
    }

    pub(super) fn single_writes(&mut self, table: Name) -> Option<()> {
        (0..self.rng.between(1, 3)).try_for_each(|_| self.send(table, Route::Single, 1))
    }

    pub(super) fn batch(&mut self, table: Name) -> Option<()> {
        let count = self.rng.pick(3, &[8, 16]);
        self.send(table, Route::Batch, count)
    }

    pub(super) fn transaction(&mut self, table: Name) -> Option<()> {
        self.require(Feature::Transactions)?;
        let (has_token, count) = (self.maybe(Feature::Tokens, 60), self.rng.between(1, 5));
        self.send(table, Route::Transaction { has_token }, count)?;
        (has_token && self.chance(50)).then_some(())?;
        let token = self.machine.token_count;
        self.batch(table);
        self.apply(Operation::Repeat(token))
    }

    /// A service may have logged a part of it by the time that it meets the invalid one.
    pub(super) fn invalid_write(&mut self, table: Name) -> Option<()> {
        self.world.has_rejections.then_some(())?;
        self.rejected_write(table)
    }

    pub(super) fn rejected_write(&mut self, table: Name) -> Option<()> {
        let route = match self.maybe(Feature::Transactions, 30) {
            true => Route::Transaction { has_token: false },
            false => self.rng.pick(Route::Single, &[Route::Single, Route::Batch]),
        };
        let mut write = self.write(table, route, if route == Route::Single { 1 } else { 3 })?;
        write.return_values = None;
        write.condition = None;
        let (table, last) = write.changes.last_mut()?;
        let definition = &self.machine.state.table(table)?.shape.definition;
        let key = definition.key(last.item())?;
        let indexed = definition
            .attributes()
            .into_iter()
            .find(|it| !key.contains_key(it.0));
        *last = match indexed.filter(|_| route == Route::Batch || self.chance(50)) {
            Some(it) => Action::Put(
                key.into_iter()
                    .chain([(it.0.to_owned(), json!({ "BOOL": true }))])
                    .collect(),
            ),
            None if route == Route::Batch => return None,
            None => Action::Update(
                key,
                [
                    ("a", Edit::Set(self.value(2))),
                    ("absent", Edit::Append(self.value(2))),
                ]
                .into(),
            ),
        };
        self.apply(Operation::InvalidWrite(write))
    }

    /// AttributeUpdates or PartiQL.
    pub(super) fn unusual_write(&mut self, table: Name) -> Option<()> {
        let key = self.key(table)?;
        let values = [("v", self.scalar("N")), ("x", self.value(1))];
        let update = Action::Update(
            key.clone(),
            values.map(|(name, it)| (name, Edit::Set(it))).into(),
        );
        if self.maybe(Feature::LegacyUpdates, 50) {
            return self.apply(Operation::Write(Write::new(Route::Legacy, table, [update])));
        }
        // Only a case that takes a path gets past a service without PartiQL, and a saved case may end at any step.
        let has_recovered = self.machine.origins.iter().any(|it| it.compares_items);
        (has_recovered && key.keys().eq(["pk", "sk"])).then_some(())?;
        let actions = self.rng.sample(
            vec![
                Action::Put(update.result(None)??),
                update,
                Action::Delete(key),
            ],
            3,
        );
        actions
            .into_iter()
            .find_map(|it| self.apply(Operation::Write(Write::new(Route::Statement, table, [it]))))
    }

    /// Several writes of one key: within a second, or with an instant after each.
    pub(super) fn one_key(&mut self, table: Name) -> Option<()> {
        let (key, count) = (self.key(table)?, self.rng.pick(2, &[3, 4, 11]));
        let margin_s = self
            .rng
            .pick(None, &[None, Some(INSTANT_S), Some(BAND_S)])
            .filter(|_| count < 5);
        for _ in 0..count {
            let action = self.action(table, key.clone(), Route::Single)?;
            self.apply(Operation::Write(Write::single(table, action)));
            margin_s.into_iter().for_each(|it| self.quiet_instant(it));
        }
        Some(())
    }

    /// Changes each item so slightly that a careless store sees no change.
    pub(super) fn rewrite(&mut self, table: Name) -> Option<()> {
        let entries = self.machine.state.table(table)?.history.present().0;
        let puts = self
            .rng
            .sample(entries, 25)
            .into_iter()
            .filter_map(|(key, mut candidates)| {
                let item = candidates.pop()??;
                Some(Action::Put(self.slightly_changed(&key, &item)))
            });
        let puts = Vec::from_iter(puts);
        self.send_batches(table, &puts);
        Some(())
    }

    /// Writes of only one kind. A store may overlook that kind, and catch up with the next write of another.
    pub(super) fn uniform_writes(&mut self, table: Name) -> Option<()> {
        let kinds: [Choice; 6] = [
            Self::batch,
            Self::batch,
            Self::wipe,
            Self::rewrite,
            Self::transaction,
            Self::single_writes,
        ];
        self.rng.choose(&kinds)?(self, table)
    }

    pub(super) fn race(&mut self, table: Name) -> Option<()> {
        (0..3).try_for_each(|_| {
            let key = self.key(table)?;
            let race = Operation::Race(table, self.item(&key), self.rng.pick(2, &[3, 5]));
            self.apply(race)
        })
    }

    pub(super) fn fill(&mut self, table: Name, keys: &[Item]) {
        let mut seen = BTreeSet::new();
        let keys = keys.iter().filter(|it| seen.insert(key_id(it)));
        let puts = Vec::from_iter(
            keys.filter_map(|it| self.item_for(table, it))
                .map(Action::Put),
        );
        self.send_batches(table, &puts);
    }

    /// Deletes half of the items, or all.
    pub(super) fn wipe(&mut self, table: Name) -> Option<()> {
        let keys = self.filled_keys(table);
        let count = keys.len() / self.rng.pick(1, &[2]);
        let deletions =
            Vec::from_iter(self.rng.sample(keys, count).into_iter().map(Action::Delete));
        self.send_batches(table, &deletions);
        Some(())
    }

    /// Performs an operation, with this chance while other clients write to a table.
    pub(super) fn amid_writes(
        &mut self,
        table: Name,
        percent: u32,
        operation: Operation,
    ) -> Option<()> {
        if !self.chance(percent) {
            return self.apply(operation);
        }
        let count = self.rng.pick(4, &[7]);
        let writes = if self.chance(40) {
            let keys = self.rng.sample(self.filled_keys(table), count).into_iter();
            keys.map(|it| Write::single(table, Action::Delete(it)))
                .collect()
        } else {
            (0..count)
                .filter_map(|_| self.write(table, Route::Single, 1))
                .collect()
        };
        let writers = Writers {
            writes,
            at_once: self.chance(40),
        };
        self.apply(Operation::Overlap(Box::new(operation), writers))
    }
}
