//! Generates the writes of the random programs of `draw`: single writes, batches, transactions, invalid writes, races, and writes that run
//! concurrently with another request. `requests` builds the individual requests.
//!
//! An *instant* is a time that the program saves, in order to restore or export it later.

use serde_json::json;

use super::keys::distinct_keys;
use super::{Choice, Draw, Drawn};
use crate::attribute::{Scalar, with_attributes};
use crate::operation::{Name, Operation, Writers};
use crate::random::Random;
use crate::time::{BAND_S, INSTANT_S};
use crate::write::{ABSENT, BATCH_SIZE_MAX, Edit, ItemAction, Route, Write};
use crate::{Feature, Item};

/// How many races come in a row. Each has only a small chance to show a defect.
const RACE_COUNT: usize = 3;

impl Draw {
    /// Sends a write request with up to `count_max` changes.
    fn send(&mut self, table: Name, route: Route, count_max: u64) -> Drawn {
        let write = self.write_request(table, route, count_max)?;
        self.apply(Operation::Write(write))
    }

    pub fn send_batches(&mut self, table: Name, actions: &[ItemAction]) {
        for batch in Write::batches(table, actions) {
            self.apply(Operation::Write(batch));
        }
    }

    /// Puts an item under each of these keys.
    pub fn fill(&mut self, table: Name, keys: &[Item]) {
        let keys = distinct_keys(keys).into_iter();
        let items = keys.filter_map(|key| self.item_for(table, key));
        let puts: Vec<ItemAction> = items.map(ItemAction::Put).collect();
        self.send_batches(table, &puts);
    }

    pub fn single_writes(&mut self, table: Name) -> Drawn {
        for _ in 0..self.rng.between(1, 3) {
            self.send(table, Route::Single, 1)?;
        }
        Some(())
    }

    pub fn batch(&mut self, table: Name) -> Drawn {
        let count_max = self.rng.one_of(&[3, 8, 16]);
        self.send(table, Route::Batch, count_max)
    }

    /// Sends a transaction. If it has a token, it may be repeated after other writes, which it must not undo.
    pub fn transaction(&mut self, table: Name) -> Drawn {
        self.require(Feature::Transactions)?;
        let has_token = self.maybe(Feature::Tokens, 60);
        let count_max = self.rng.between(1, 5);
        self.send(table, Route::Transaction { has_token }, count_max)?;
        if has_token && self.chance(50) {
            let token = self.latest_token();
            self.batch(table);
            self.apply(Operation::Repeat(token));
        }
        Some(())
    }

    /// An [invalid write](Self::invalid_write), in those programs that have rejections.
    pub fn invalid_write_if_planned(&mut self, table: Name) -> Drawn {
        if !self.world.has_rejections {
            return None;
        }
        self.invalid_write(table)
    }

    /// Sends a request whose last change is invalid. A faulty service may already have logged the earlier changes when it rejects the
    /// request.
    pub fn invalid_write(&mut self, table: Name) -> Drawn {
        let route = if self.maybe(Feature::Transactions, 30) {
            Route::TRANSACTION
        } else {
            self.rng
                .one_of(&[Route::Single, Route::Single, Route::Batch])
        };
        let count_max = if route == Route::Single { 1 } else { 3 };
        let mut write = self.write_request(table, route, count_max)?;
        write.return_values = None;
        write.condition = None;
        let last = write.changes.last_mut()?;
        last.action = self.invalid_action(last.table, last.action.item(), route)?;
        self.apply(Operation::InvalidWrite(write))
    }

    /// An action on the key of `item` that must be rejected: a put whose index key has the wrong type, or an append to a missing list.
    fn invalid_action(&mut self, table: Name, item: &Item, route: Route) -> Option<ItemAction> {
        let definition = self.state().table(table)?.definition();
        let key = definition.key(item)?;
        let mut attributes = definition.attributes().into_iter();
        let index_key = attributes.find(|attribute| !key.contains_key(attribute.name));
        let allows_updates = route != Route::Batch;
        if let Some(index_key) = index_key
            && (!allows_updates || self.chance(50))
        {
            let wrong_type = (index_key.name, json!({ "BOOL": true }));
            return Some(ItemAction::Put(with_attributes(&key, [wrong_type])));
        }
        if !allows_updates {
            return None;
        }
        let valid = ("a", Edit::Set(self.flat_value()));
        let invalid = (ABSENT, Edit::Append(self.flat_value()));
        Some(ItemAction::update(key, [valid, invalid]))
    }

    /// Writes by AttributeUpdates or by PartiQL.
    pub fn unusual_write(&mut self, table: Name) -> Drawn {
        let key = self.key(table)?;
        let edits = [
            ("v", Edit::Set(self.scalar(Scalar::N))),
            ("x", Edit::Set(self.value_at(1))),
        ];
        let update = ItemAction::update(key.clone(), edits);
        if self.maybe(Feature::LegacyUpdates, 50) {
            return self.apply(Operation::Write(Write::new(Route::Legacy, table, [update])));
        }
        // The runner replaces PartiQL for a service without it, but only in a case that takes a recovery path. A saved case may end at
        // any step, so that path has to come before the statement.
        let has_recovered = self.machine.origins.iter().any(|it| it.compares_items);
        if !has_recovered || !key.keys().eq(["pk", "sk"]) {
            return None;
        }
        let insert = ItemAction::Put(update.result(None).ok().flatten()?);
        let actions = self
            .rng
            .shuffled(vec![insert, update, ItemAction::Delete(key)]);
        // Which of them is possible depends on whether the key has an item.
        actions.into_iter().find_map(|action| {
            self.apply(Operation::Write(Write::new(
                Route::Statement,
                table,
                [action],
            )))
        })
    }

    /// Writes one key several times: all within a second, or with an instant after each.
    pub fn writes_of_one_key(&mut self, table: Name) -> Drawn {
        let key = self.key(table)?;
        let count = self.rng.one_of(&[2, 3, 4, 11]);
        let margin_s = self
            .rng
            .one_of(&[None, None, Some(INSTANT_S), Some(BAND_S)]);
        for _ in 0..count {
            let action = self.action(table, key.clone(), Route::Single)?;
            self.apply(Operation::single_write(table, action));
            if let Some(margin_s) = margin_s
                && count < 5
            {
                self.quiet_instant(margin_s);
            }
        }
        Some(())
    }

    /// Changes a batch of items, each so slightly that a careless store sees no change.
    pub fn rewrite(&mut self, table: Name) -> Drawn {
        let entries = self.state().table(table)?.history.present().entries;
        let mut puts = Vec::new();
        for entry in self.rng.sample(entries, BATCH_SIZE_MAX) {
            if let Some(Some(item)) = entry.candidates.last() {
                puts.push(ItemAction::Put(self.slightly_changed(&entry.key, item)));
            }
        }
        self.send_batches(table, &puts);
        Some(())
    }

    /// Deletes half of the items, or all.
    pub fn wipe(&mut self, table: Name) -> Drawn {
        let keys = self.filled_keys(table);
        let count = self.rng.one_of(&[keys.len(), keys.len() / 2]);
        let deleted = self.rng.sample(keys, count).into_iter();
        let deletions: Vec<ItemAction> = deleted.map(ItemAction::Delete).collect();
        self.send_batches(table, &deletions);
        Some(())
    }

    /// Sends writes of only one kind. If a service fails to record that kind, a later write of another kind could hide the omission.
    pub fn uniform_writes(&mut self, table: Name) -> Drawn {
        let kinds: [Choice; 6] = [
            Self::batch,
            Self::batch,
            Self::wipe,
            Self::rewrite,
            Self::transaction,
            Self::single_writes,
        ];
        let kind = self.rng.one_of(&kinds);
        kind(self, table)
    }

    pub fn races(&mut self, table: Name) -> Drawn {
        for _ in 0..RACE_COUNT {
            let key = self.key(table)?;
            let race = Operation::Race {
                table,
                item: self.item(&key),
                client_count: self.rng.one_of(&[2, 3, 5]),
            };
            self.apply(race)?;
        }
        Some(())
    }

    /// Performs an operation. With a probability of `percent`, other clients write to `table` concurrently.
    pub fn perhaps_amid_writes(
        &mut self,
        percent: u32,
        table: Name,
        operation: Operation,
    ) -> Drawn {
        if !self.chance(percent) {
            return self.apply(operation);
        }
        let count = self.rng.one_of(&[4, 7]);
        let writes = if self.chance(40) {
            let keys = self.rng.sample(self.filled_keys(table), count);
            let deletion = |key| Write::single(table, ItemAction::Delete(key));
            keys.into_iter().map(deletion).collect()
        } else {
            (0..count)
                .filter_map(|_| self.write_request(table, Route::Single, 1))
                .collect()
        };
        let writers = Writers {
            writes,
            at_once: self.chance(40),
        };
        let operation = Box::new(operation);
        self.apply(Operation::Overlap { operation, writers })
    }
}
