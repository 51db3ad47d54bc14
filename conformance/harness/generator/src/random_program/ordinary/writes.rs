//! The kinds of write in an ordinary program, such as "a PutItem that changes one digit" or "a transaction whose
//! condition fails". Each kind is either certain to change the table, or must change nothing.
//!
//! A service often has separate code for one kind, and may forget to record that kind for recovery. A later write to
//! the same item would hide the omission, so kinds are sent one at a time.
//!
//! Keys come from a *pool*, the fixed list of keys for a key schema. The items under its first keys are never
//! rewritten, so that every recovery also includes items that are as old as the table.

use lookback_machine::attribute::{Scalar, numbered_key, with_attributes};
use lookback_machine::canonical::key_id;
use lookback_machine::operation::{Name, Operation, Writers};
use lookback_machine::random::Random;
use lookback_machine::write::{AttributeEdit, ItemAction, ItemChange, ItemWrite, Route, WriteCondition};
use lookback_machine::{Feature, Item};
use serde_json::json;

use crate::random_program::large::large_text;
use crate::random_program::{Generator, everyday};
use Change::{
    Add, Delete, EditList, EditMap, EditSet, Enlarge, Insert, Remove, Replace, Revert, SameSize, Set, Share, Upsert,
};
use Manner::{AcrossTables, ByArn, Conditional, OnOneKey, Plain, Rejected, Repeated};
use Route::{Batch, Legacy, Single, Statement, StatementBatch, StatementTransaction};

/// How many keys at the start of a pool keep their first items.
const SETTLED_KEY_COUNT: usize = 2;
/// The number of the first key that is not from a pool.
const FIRST_NEW_KEY: u64 = 2_000;
/// The sizes of long texts, just above those from which a store may keep a value apart.
const LONG_TEXT_BYTES: [usize; 4] = [1_100, 4_300, 8_500, 17_000];

/// What a write does to an item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Change {
    Insert,
    Replace,
    /// A put that changes one digit.
    SameSize,
    /// A put of an item that the key has had before.
    Revert,
    /// A put with a text of some kilobytes.
    Enlarge,
    /// An update that creates its item.
    Upsert,
    Set,
    Remove,
    Add,
    EditSet,
    EditList,
    EditMap,
    /// An update that gives one map to two attributes.
    Share,
    Delete,
}

/// How the changes of a write are sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Manner {
    Plain,
    /// The changes go to the same key, one request after the other.
    OnOneKey,
    ByArn,
    /// With a condition that holds, and asking for the old item.
    Conditional,
    /// With a condition that fails.
    Rejected,
    /// The request also writes to another table.
    AcrossTables,
    /// It is sent again with its token.
    Repeated,
}

/// The API that carries a write, the manner in which it is sent, and what it does to its items.
#[derive(Clone, Copy, Debug)]
pub(super) struct WriteKind(Route, Manner, &'static [Change]);

const TRANSACTION: Route = Route::TRANSACTION;

pub(super) const WRITE_KINDS: [WriteKind; 44] = [
    WriteKind(Single, Plain, &[Insert]),
    WriteKind(Single, Plain, &[Replace]),
    WriteKind(Single, Plain, &[SameSize]),
    WriteKind(Single, Plain, &[Revert]),
    WriteKind(Single, Plain, &[Enlarge]),
    WriteKind(Single, Plain, &[Upsert]),
    WriteKind(Single, Plain, &[Set]),
    WriteKind(Single, Plain, &[Remove]),
    WriteKind(Single, Plain, &[Add]),
    WriteKind(Single, Plain, &[EditSet]),
    WriteKind(Single, Plain, &[EditList]),
    WriteKind(Single, Plain, &[EditMap]),
    WriteKind(Single, Plain, &[Delete]),
    WriteKind(Single, Plain, &[Delete, Insert]),
    WriteKind(Single, OnOneKey, &[Delete, Insert]),
    WriteKind(Single, OnOneKey, &[Insert, Delete]),
    WriteKind(Single, OnOneKey, &[Insert, Set, Add]),
    WriteKind(Single, OnOneKey, &[Replace, Revert]),
    WriteKind(Single, OnOneKey, &[Set, Delete]),
    WriteKind(Single, OnOneKey, &[Share, EditMap]),
    WriteKind(Single, ByArn, &[Insert, Set, Delete]),
    WriteKind(Single, Conditional, &[Replace, Add, Delete]),
    WriteKind(Single, Rejected, &[Replace, Set, Delete]),
    WriteKind(Legacy, Plain, &[Set]),
    WriteKind(Statement, Plain, &[Insert, Set, Delete]),
    WriteKind(Statement, Rejected, &[Set]),
    WriteKind(StatementBatch, Plain, &[Insert, Set, Delete]),
    WriteKind(StatementBatch, Rejected, &[Insert, Delete, Set]),
    WriteKind(StatementTransaction, Plain, &[Insert, Set, Delete]),
    WriteKind(StatementTransaction, Rejected, &[Insert, Delete, Set]),
    WriteKind(Batch, Plain, &[Insert, Insert]),
    WriteKind(Batch, Plain, &[Replace, SameSize]),
    WriteKind(Batch, Plain, &[Delete, Delete]),
    WriteKind(Batch, Plain, &[Insert, Delete, Replace]),
    WriteKind(Batch, ByArn, &[Insert, Delete]),
    WriteKind(Batch, AcrossTables, &[Insert, Delete]),
    WriteKind(TRANSACTION, Plain, &[Insert, Replace]),
    WriteKind(TRANSACTION, Plain, &[Remove, Upsert, EditMap]),
    WriteKind(TRANSACTION, Plain, &[Delete]),
    WriteKind(TRANSACTION, ByArn, &[Insert, Set]),
    WriteKind(TRANSACTION, Conditional, &[Insert, Delete]),
    WriteKind(TRANSACTION, Rejected, &[Insert, Delete, Set]),
    WriteKind(TRANSACTION, AcrossTables, &[Insert, Set, Delete]),
    WriteKind(Route::TRANSACTION_WITH_TOKEN, Repeated, &[Add, Insert]),
];

impl WriteKind {
    fn needs(self) -> Vec<Feature> {
        let Self(route, manner, _) = self;
        let mut features = match route {
            Route::Transaction { has_token: true } => vec![Feature::Transactions, Feature::Tokens],
            Route::Transaction { has_token: false } => vec![Feature::Transactions],
            Legacy => vec![Feature::LegacyUpdates],
            Statement | StatementBatch | StatementTransaction => vec![Feature::Statements],
            Single | Batch => Vec::new(),
        };
        features.extend((manner == ByArn).then_some(Feature::Arns));
        features
    }

    pub fn changes_items(self) -> bool {
        self.1 != Rejected
    }
}

impl Generator {
    /// Sends writes of a random kind. If they change nothing, another kind follows.
    pub(super) fn write_any_kind(&mut self, table: Name) {
        for kind in self.rng.shuffled(WRITE_KINDS.to_vec()) {
            if self.write_kind(table, kind) && kind.changes_items() {
                return;
            }
        }
    }

    /// Returns whether any request was possible.
    pub(super) fn write_kind(&mut self, table: Name, kind: WriteKind) -> bool {
        if !kind.needs().into_iter().all(|feature| self.has(feature)) {
            return false;
        }
        let WriteKind(route, manner, changes) = kind;
        if manner == OnOneKey {
            return self.change_one_key(table, changes);
        }
        let mut item_changes = self.changes_of_distinct_keys(table, route, changes);
        // A PartiQL write is made to fail by an extra condition, which only an update is certain to accept.
        let lacks_update = route.is_partiql() && item_changes.len() < changes.len();
        if item_changes.is_empty() || (manner == Rejected && lacks_update) {
            return false;
        }
        if manner == AcrossTables
            && let Some(other) = self.neighbour_of(table)
        {
            item_changes.extend(self.changes_of_distinct_keys(other, route, &[Insert, Delete]));
            item_changes = self.rng.shuffled(item_changes);
        }
        let per_request = match route {
            Single | Legacy | Statement => 1,
            _ => item_changes.len(),
        };
        for request_changes in item_changes.chunks(per_request) {
            self.apply(Operation::Write(ItemWrite {
                route,
                changes: request_changes.to_vec(),
                by_arn: manner == ByArn,
                condition: match manner {
                    Conditional => Some(WriteCondition::Holds),
                    Rejected => Some(WriteCondition::Fails),
                    _ => None,
                },
                return_values: (manner == Conditional).then_some("ALL_OLD"),
            }));
        }
        if manner == Repeated {
            self.apply(Operation::Repeat(self.latest_token()));
        }
        true
    }

    /// Overwrites the same item each time that it is called for a table, as long as that item exists.
    pub(super) fn rewrite_hot_item(&mut self, table: Name) {
        if let Some(key) = self.counter_key(table, 0) {
            self.apply(Operation::single_write(table, ItemAction::increment(key)));
        }
    }

    /// An operation during whose request other clients write to the table.
    pub(super) fn amid_writes(&mut self, table: Name, operation: Operation) -> Operation {
        let changes = self.changes_of_distinct_keys(table, Single, &[Insert, Delete, Set, Insert]);
        let single = |change: ItemChange| ItemWrite::single(table, change.action);
        let writers = Writers { writes: changes.into_iter().map(single).collect(), at_once: self.rng.chance(50) };
        let operation = Box::new(operation);
        Operation::Overlap { operation, writers }
    }

    /// Puts items under the first `count` free keys of the table's pool. The item of the pool's first key has every
    /// attribute type, so that each type is part of every event and recovery. The second item often has a long text.
    pub(super) fn stock(&mut self, table: Name, count: usize) {
        let Some(schema) = self.schema_of(table) else {
            return;
        };
        let mut puts = Vec::new();
        for key in self.free_pool_keys(table).into_iter().take(count) {
            let mut item = self.any_item(&key);
            match self.world.keys(&schema).iter().position(|other| *other == key) {
                Some(0) => item.extend(everyday::every_type()),
                Some(1) if self.rng.chance(35) => item.extend(self.long_text()),
                Some(position) if position % 3 == SETTLED_KEY_COUNT => self.add_collections(&mut item),
                _ => {}
            }
            puts.push(ItemAction::Put(item));
        }
        self.send_batches(table, &puts);
    }

    /// An attribute with a text of some kilobytes.
    fn long_text(&mut self) -> Item {
        let text = large_text(self.machine.next_number(), self.rng.one_of(&LONG_TEXT_BYTES));
        with_attributes(&Item::new(), [("body", Scalar::S.value(&text))])
    }

    /// Creates, changes and deletes an item each.
    pub(super) fn write_each_basic_change(&mut self, table: Name) {
        self.write_kind(table, WriteKind(Single, Plain, &[Insert, Set, Delete]));
    }

    /// A key that no table has had. `None` if the table does not exist.
    pub(super) fn new_key(&mut self, table: Name) -> Option<Item> {
        let number = FIRST_NEW_KEY + self.machine.next_number() as u64;
        let per_partition = 50;
        Some(numbered_key(&self.schema_of(table)?, number, per_partition))
    }

    fn free_pool_keys(&self, name: Name) -> Vec<Item> {
        let Some(table) = self.state().table(name) else {
            return Vec::new();
        };
        let pool = self.world.keys(&table.definition().keys).iter();
        let free = pool.filter(|key| table.history.latest(key) == [None]);
        free.cloned().collect()
    }

    /// The keys that a change may be tried on, in random order.
    fn keys_for(&mut self, table: Name, change: Change) -> Vec<Item> {
        if matches!(change, Insert | Upsert) {
            let free = self.free_pool_keys(table);
            let mut keys = self.rng.shuffled(free);
            keys.extend(self.new_key(table));
            return keys;
        }
        let Some(schema) = self.schema_of(table) else {
            return Vec::new();
        };
        let settled: Vec<&Item> = self.world.keys(&schema).iter().take(SETTLED_KEY_COUNT).collect();
        let mut keys = self.filled_keys(table);
        keys.retain(|key| !settled.contains(&key));
        self.rng.shuffled(keys)
    }

    /// Gives each change its own key, and skips a change for which the table has no suitable key.
    fn changes_of_distinct_keys(&mut self, table: Name, route: Route, changes: &[Change]) -> Vec<ItemChange> {
        let mut used_keys = Vec::new();
        let mut item_changes = Vec::new();
        for &change in changes {
            for key in self.keys_for(table, change) {
                if !used_keys.contains(&key_id(&key))
                    && let Some(action) = self.effective_action(table, route, change, &key)
                {
                    used_keys.push(key_id(&key));
                    item_changes.push(ItemChange { table, action });
                    break;
                }
            }
        }
        item_changes
    }

    fn change_one_key(&mut self, table: Name, changes: &[Change]) -> bool {
        let keys = changes.first().map(|&first| self.keys_for(table, first));
        let Some(key) = keys.and_then(|keys| keys.into_iter().next()) else {
            return false;
        };
        for &change in changes {
            if let Some(action) = self.effective_action(table, Single, change, &key) {
                self.apply(Operation::single_write(table, action));
            }
        }
        true
    }

    /// An action on this key that is valid, and certain to change what it holds.
    fn effective_action(&mut self, table: Name, route: Route, change: Change, key: &Item) -> Option<ItemAction> {
        let action = match route {
            _ if route.is_partiql() && !self.can_send_statement(key) => return None,
            _ if route.is_partiql() || route == Legacy => self.action_on_two_scalars(change, key),
            _ => self.action_of(table, change, key)?,
        };
        let result = self.state().predict_change(route, table, &action)?;
        self.state().is_certain_change(&result).then_some(action)
    }

    fn action_of(&mut self, table: Name, change: Change, key: &Item) -> Option<ItemAction> {
        let mut earlier_items = self.state().table(table)?.history.items_of(key);
        let latest_item = earlier_items.pop();
        let update = |name, edit| ItemAction::update(key.clone(), [(name, edit)]);
        let name = self.rng.one_of(&["a", "b", "c"]);
        Some(match change {
            Insert | Replace => ItemAction::Put(self.any_item(key)),
            SameSize => {
                let item = latest_item.filter(|item| item.contains_key("n"))?;
                ItemAction::Put(with_attributes(&item, [("n", self.small_number())]))
            }
            Revert => ItemAction::Put(Item::clone(earlier_items.last()?)),
            Enlarge => ItemAction::Put(key.clone().into_iter().chain(self.long_text()).collect()),
            Set if self.rng.chance(30) => {
                let index_key = self.rng.one_of(&self.world.index_keys());
                update(index_key.name, AttributeEdit::Set(self.any_index_value(index_key)))
            }
            Upsert | Set => update(name, AttributeEdit::Set(self.any_value())),
            Remove => update(self.rng.one_of(&[name, "n", "g", "h"]), AttributeEdit::Remove),
            Add => update("n", AttributeEdit::Add(1)),
            EditSet => {
                let edits = [AttributeEdit::AddToSet("z"), AttributeEdit::DeleteFromSet("x")];
                latest_item.filter(|item| item.contains_key("s"))?;
                update("s", self.rng.one_of(&edits))
            }
            EditList => {
                let edits = [AttributeEdit::Append(self.any_flat_value()), AttributeEdit::RemoveFirst];
                update("l", self.rng.one_of(&edits))
            }
            EditMap => update("m", AttributeEdit::SetEntry(self.any_flat_value())),
            Share => {
                let map = json!({ "M": { "first": self.small_number() } });
                let edits = ["m", name].map(|it| (it, AttributeEdit::Set(map.clone())));
                ItemAction::update(key.clone(), edits)
            }
            Delete => ItemAction::Delete(key.clone()),
        })
    }

    /// An action on the attributes `v` and `x`, which PartiQL and legacy requests can express too.
    fn action_on_two_scalars(&mut self, change: Change, key: &Item) -> ItemAction {
        let values = [("v", self.any_scalar(Scalar::N)), ("x", self.any_scalar(Scalar::S))];
        match change {
            Insert => ItemAction::Put(with_attributes(key, values)),
            Delete => ItemAction::Delete(key.clone()),
            _ => ItemAction::update(key.clone(), values.map(|(name, it)| (name, AttributeEdit::Set(it)))),
        }
    }
}
