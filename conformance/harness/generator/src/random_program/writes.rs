//! Generates the writes of random programs: single writes, batches, transactions, invalid writes, races, and writes
//! that run concurrently with another request. The `deck` of usual programs lists these methods, and most other
//! generators call some.
//!
//! `requests` builds the individual requests. Their [`Route`] says which kind of request they are.

use lookback_machine::attribute::{Scalar, with_attributes};
use lookback_machine::operation::{Name, Operation, Writers};
use lookback_machine::random::Random;
use lookback_machine::time::{BAND_S, INSTANT_S};
use lookback_machine::write::{ABSENT, AttributeEdit, BATCH_SIZE_MAX, ItemAction, ItemWrite, Route};
use lookback_machine::{Feature, Item};
use serde_json::json;

use super::keys::distinct_keys;
use super::{AddOperations, Generator};

/// How many races come in a row. Each has only a small chance to show a defect.
const RACE_COUNT: usize = 3;
/// The size of a request that is neither a batch nor a transaction.
const ONE_CHANGE: u64 = 1;
/// The most writes of one key that may each be followed by a wait.
const SPACED_WRITES_MAX: usize = 4;

impl Generator {
    /// Sends a write request with up to `count_max` changes. Returns whether that was possible.
    fn send_write(&mut self, table: Name, route: Route, count_max: u64) -> bool {
        match self.any_write_request(table, route, count_max) {
            Some(write) => self.try_apply(Operation::Write(write)),
            None => false,
        }
    }

    pub fn send_batches(&mut self, table: Name, actions: &[ItemAction]) {
        for batch in ItemWrite::batches(table, actions) {
            self.apply(Operation::Write(batch));
        }
    }

    /// Puts an item under each of these keys.
    pub fn put_items(&mut self, table: Name, keys: &[Item]) {
        let mut puts = Vec::new();
        for key in distinct_keys(keys) {
            if let Some(item) = self.any_item_for(table, key) {
                puts.push(ItemAction::Put(item));
            }
        }
        self.send_batches(table, &puts);
    }

    /// Sends one to three requests, each a PutItem, an UpdateItem or a DeleteItem.
    pub fn send_single_writes(&mut self, table: Name) {
        for _ in 0..self.rng.between(1, 3) {
            if !self.send_write(table, Route::Single, ONE_CHANGE) {
                return;
            }
        }
    }

    pub fn send_batch(&mut self, table: Name) {
        let count_max = self.rng.one_of(&[3, 8, 16]);
        self.send_write(table, Route::Batch, count_max);
    }

    /// Sends a transaction. If it has a token, it may be repeated after other writes, which it must not undo.
    pub fn send_transaction(&mut self, table: Name) {
        if !self.has(Feature::Transactions) {
            return;
        }
        let has_token = self.percent_chance_if(Feature::Tokens, 60);
        let count_max = self.rng.between(1, 5);
        if !self.send_write(table, Route::Transaction { has_token }, count_max) {
            return;
        }
        if has_token && self.rng.chance(50) {
            let token = self.latest_token();
            self.send_batch(table);
            self.apply(Operation::Repeat(token));
        }
    }

    /// An [invalid write](Self::send_invalid_write), in those programs that have rejections.
    pub fn send_invalid_write_if_allowed(&mut self, table: Name) {
        if self.world.has_rejections {
            self.send_invalid_write(table);
        }
    }

    /// Sends a request whose last change is invalid. A faulty service may already have logged the earlier changes when
    /// it rejects the request.
    pub fn send_invalid_write(&mut self, table: Name) {
        let route = if self.percent_chance_if(Feature::Transactions, 30) {
            Route::TRANSACTION
        } else {
            self.rng.one_of(&[Route::Single, Route::Single, Route::Batch])
        };
        let count_max = if route == Route::Single { ONE_CHANGE } else { 3 };
        let Some(mut write) = self.any_write_request(table, route, count_max) else {
            return;
        };
        write.return_values = None;
        write.condition = None;
        let Some(last) = write.changes.last_mut() else {
            return;
        };
        let Some(invalid) = self.invalid_action(last.table, last.action.item(), route) else {
            return;
        };
        last.action = invalid;
        self.apply(Operation::InvalidWrite(write));
    }

    /// An action on the key of `item` that must be rejected: a put whose index key has the wrong type, or an append to
    /// a missing list.
    fn invalid_action(&mut self, table: Name, item: &Item, route: Route) -> Option<ItemAction> {
        let definition = self.state().table(table)?.definition();
        let key = definition.key(item)?;
        let mut attributes = definition.attributes().into_iter();
        // The definition lists the keys of the table and of its indexes, so any other than the table's is that of an
        // index.
        let index_key = attributes.find(|attribute| !key.contains_key(attribute.name));
        let allows_updates = route != Route::Batch;
        if let Some(index_key) = index_key
            && (!allows_updates || self.rng.chance(50))
        {
            let wrong_type = (index_key.name, json!({ "BOOL": true }));
            return Some(ItemAction::Put(with_attributes(&key, [wrong_type])));
        }
        if !allows_updates {
            return None;
        }
        let valid = ("a", AttributeEdit::Set(self.any_flat_value()));
        let invalid = (ABSENT, AttributeEdit::Append(self.any_flat_value()));
        Some(ItemAction::update(key, [valid, invalid]))
    }

    /// Writes by the legacy parameter AttributeUpdates, or by a PartiQL statement.
    pub fn send_unusual_write(&mut self, table: Name) {
        let Some(key) = self.any_key(table) else {
            return;
        };
        let depth = 1;
        let edits = [
            ("v", AttributeEdit::Set(self.any_scalar(Scalar::N))),
            ("x", AttributeEdit::Set(self.any_value_at(depth))),
        ];
        let update = ItemAction::update(key.clone(), edits);
        if self.percent_chance_if(Feature::LegacyUpdates, 50) {
            let write = ItemWrite::new(Route::Legacy, table, [update]);
            self.apply(Operation::Write(write));
        } else {
            self.send_statement(table, key, update);
        }
    }

    pub fn can_send_statement(&self, key: &Item) -> bool {
        // For a service without PartiQL, the runner sends an equivalent request instead, but only in a case that
        // recovers items. A failing program may be cut off after any step, so a recovery has to come before the
        // statement.
        let has_recovered = self.machine.origins.iter().any(|it| it.compares_items);
        let has_usual_key_names = key.keys().eq(["pk", "sk"]);
        has_recovered && has_usual_key_names
    }

    /// Sends a PartiQL statement that performs the update, inserts its result, or deletes the key.
    fn send_statement(&mut self, table: Name, key: Item, update: ItemAction) {
        if !self.can_send_statement(&key) {
            return;
        }
        let old_item = None;
        let Ok(Some(new_item)) = update.result(old_item) else {
            return;
        };
        // An insert needs a key without an item, and an update one with an item. Send the first action that is
        // possible.
        let actions = vec![ItemAction::Put(new_item), update, ItemAction::Delete(key)];
        for action in self.rng.shuffled(actions) {
            let statement = ItemWrite::new(Route::Statement, table, [action]);
            if self.try_apply(Operation::Write(statement)) {
                return;
            }
        }
    }

    /// Writes one key several times: all within a second, or with a time saved after each, to be restored later.
    pub fn write_one_key_repeatedly(&mut self, table: Name) {
        let Some(key) = self.any_key(table) else {
            return;
        };
        let count = self.rng.one_of(&[2, 3, 4, 11]);
        let margin_s = self.rng.one_of(&[None, None, Some(INSTANT_S), Some(BAND_S)]);
        for _ in 0..count {
            let Some(action) = self.any_action(table, key.clone(), Route::Single) else {
                return;
            };
            self.apply(Operation::single_write(table, action));
            if let Some(margin_s) = margin_s
                && count <= SPACED_WRITES_MAX
            {
                self.save_quiet_instant(margin_s);
            }
        }
    }

    /// Changes a batch of items, each so slightly that a careless store sees no change.
    pub fn change_items_slightly(&mut self, table: Name) {
        let entries = self.entries_of(table);
        let mut puts = Vec::new();
        for entry in self.rng.sample(entries, BATCH_SIZE_MAX) {
            // The candidates are what the key may hold, with `None` for no item.
            if let Some(Some(item)) = entry.candidates.last() {
                puts.push(ItemAction::Put(self.slightly_changed(&entry.key, item)));
            }
        }
        self.send_batches(table, &puts);
    }

    /// Deletes half of the items, or all.
    pub fn delete_many_items(&mut self, table: Name) {
        let keys = self.filled_keys(table);
        let count = self.rng.one_of(&[keys.len(), keys.len() / 2]);
        let deleted = self.rng.sample(keys, count).into_iter();
        let deletions: Vec<ItemAction> = deleted.map(ItemAction::Delete).collect();
        self.send_batches(table, &deletions);
    }

    /// Sends writes of only one kind. If a service fails to record that kind, a later write of another kind could hide
    /// the omission.
    pub fn send_writes_of_one_kind(&mut self, table: Name) {
        let kinds: [AddOperations; 6] = [
            Self::send_batch,
            Self::send_batch,
            Self::delete_many_items,
            Self::change_items_slightly,
            Self::send_transaction,
            Self::send_single_writes,
        ];
        let kind = self.rng.one_of(&kinds);
        kind(self, table);
    }

    /// Lets several clients write one item at the same time, a few times over.
    pub fn race_on_items(&mut self, table: Name) {
        for _ in 0..RACE_COUNT {
            let Some(key) = self.any_key(table) else {
                return;
            };
            let race = Operation::Race { table, item: self.any_item(&key), client_count: self.rng.one_of(&[2, 3, 5]) };
            if !self.try_apply(race) {
                return;
            }
        }
    }

    /// Adds an operation, and returns whether that was possible. With a probability of `percent`, other clients write
    /// to `table` while its request is under way.
    pub fn apply_perhaps_amid_writes(&mut self, percent: u32, table: Name, operation: Operation) -> bool {
        if !self.rng.chance(percent) {
            return self.try_apply(operation);
        }
        let writers = Writers { writes: self.concurrent_writes(table), at_once: self.rng.chance(40) };
        let operation = Box::new(operation);
        self.try_apply(Operation::Overlap { operation, writers })
    }

    /// A few single writes: either deletions of existing items, or any mixture.
    fn concurrent_writes(&mut self, table: Name) -> Vec<ItemWrite> {
        let count = self.rng.one_of(&[4, 7]);
        let only_deletes = self.rng.chance(40);
        let mut writes = Vec::new();
        if only_deletes {
            for key in self.rng.sample(self.filled_keys(table), count) {
                writes.push(ItemWrite::single(table, ItemAction::Delete(key)));
            }
        } else {
            for _ in 0..count {
                writes.extend(self.any_write_request(table, Route::Single, ONE_CHANGE));
            }
        }
        writes
    }
}
