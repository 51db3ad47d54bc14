//! The programs that take every [edge-case](crate::random_program::hard) ("hard") key, every hard value or every kind
//! of write through backups, restores, exports and imports. `Generator::generate_burst` calls them.
//!
//! In other programs, a later write often replaces an item before any recovery has included it. Here each variant has
//! its own key.

use lookback_machine::attribute::{Scalar, numbered_key, with_attributes};
use lookback_machine::object::{ImportEncoding, ImportFormat};
use lookback_machine::operation::{Export, ExportScope, Name, Operation};
use lookback_machine::random::Random;
use lookback_machine::time::{BAND_S, PERIOD_S_MIN};
use lookback_machine::write::{ALIASED, AttributeEdit, ItemAction, ItemWrite, Route, WriteCondition};
use lookback_machine::{Feature, Item, Known};
use serde_json::json;

use crate::random_program::Generator;
use crate::random_program::hard::{hard_attributes, lookalikes};
use crate::random_program::keys::{KeyPool, distinct_keys};

/// The number of the first key that the bursts of values and of writes generate.
const FIRST_KEY_NUMBER: u64 = 1_000;
/// How many of those keys share a partition.
const VALUES_PER_PARTITION: u64 = 7;
const WRITES_PER_PARTITION: u64 = 3;
/// How many keys, in percent, are deleted instead of being written a second time.
const DELETED_KEY_PERCENT: u32 = 6;

impl Generator {
    /// Creates a table for each key schema, and takes all keys of that schema through recovery and imports.
    pub(super) fn every_key(&mut self) {
        let names = self.world.names.clone();
        let pools = self.world.key_pools.clone();
        for (table, pool) in names.into_iter().zip(pools) {
            let definition = self.any_definition(&pool.schema, self.world.index_percent);
            if !self.try_apply(Operation::create_table(table, definition)) {
                return;
            }
            self.write_twice_and_recover(table, &pool);
            self.import_every_key(&pool);
        }
        // These tables have their items, so `next_table` must not fill them again.
        self.prepared_table_count = self.world.key_pools.len();
    }

    fn write_twice_and_recover(&mut self, table: Name, pool: &KeyPool) {
        self.put_items(table, &pool.keys);
        self.enable_recovery(table);
        let mut changes = Vec::new();
        for key in distinct_keys(&pool.keys) {
            if self.rng.chance(DELETED_KEY_PERCENT) {
                changes.push(ItemAction::Delete(key.clone()));
            } else {
                changes.push(ItemAction::Put(self.any_item(key)));
            }
        }
        self.change_and_recover(table, &[], ItemWrite::batches(table, &changes));
    }

    fn import_every_key(&mut self, pool: &KeyPool) {
        for format in self.import_formats(&pool.schema) {
            let mut items = Vec::new();
            for key in distinct_keys(&pool.keys) {
                items.push(self.uploaded_item(key, format));
            }
            self.import_items(&pool.schema, ImportEncoding::uncompressed(format), &items);
        }
    }

    /// Writes an item for each hard value, which is in its attribute `a`. The item first has a similar value there, so
    /// that a service which compares the two carelessly sees no change. Half of the changes are puts, and half are
    /// updates.
    pub(super) fn every_value(&mut self) {
        let Some((table, schema)) = self.recoverable_table() else {
            return;
        };
        let mut items = Vec::new();
        let mut earlier = Vec::new();
        let mut puts = Vec::new();
        let mut updates = Vec::new();
        for attributes in hard_attributes(&mut self.rng) {
            let key_number = FIRST_KEY_NUMBER + items.len() as u64;
            let key = numbered_key(&schema, key_number, VALUES_PER_PARTITION);
            let item = with_attributes(&key, attributes);
            let value = item.get("a").known("the hard value of an item").clone();
            let similar = self.rng.choose(&lookalikes(&value));
            let similar = similar.unwrap_or(Scalar::S.plain(0));
            earlier.push(ItemAction::Put(with_attributes(&item, [("a", similar)])));
            if self.rng.chance(50) {
                puts.push(ItemAction::Put(item.clone()));
            } else {
                let update = ItemAction::update(key, [("a", AttributeEdit::Set(value))]);
                updates.push(ItemWrite::single(table, update));
            }
            items.push(item);
        }
        let mut changes = ItemWrite::batches(table, &puts);
        changes.extend(updates);
        self.change_and_recover(table, &earlier, changes);
        for format in self.import_formats(&schema) {
            self.import_items(&schema, ImportEncoding::uncompressed(format), &items);
        }
    }

    /// Sends each action by each kind of request, once to an existing item and once to a key without an item.
    pub(super) fn every_write(&mut self) {
        let Some((table, schema)) = self.recoverable_table() else {
            return;
        };
        let mut earlier = Vec::new();
        let mut writes = Vec::new();
        for (route, condition) in self.kinds_of_request() {
            // Each action needs a key of its own, so the list is built anew for each key. This one is only counted.
            let action_count = self.every_action(&Item::new(), route).len();
            for has_item in [true, false] {
                for position in 0..action_count {
                    let key_number = FIRST_KEY_NUMBER + writes.len() as u64;
                    let key = numbered_key(&schema, key_number, WRITES_PER_PARTITION);
                    if has_item {
                        earlier.push(ItemAction::Put(self.editable_item(&key)));
                    }
                    let action = self.every_action(&key, route).swap_remove(position);
                    let mut write = ItemWrite::new(route, table, [action]);
                    write.condition = condition;
                    writes.push(write);
                }
            }
        }
        let writes = self.rng.shuffled(writes);
        self.change_and_recover(table, &earlier, writes);
    }

    /// The kinds of write request ([`Route`]) that the program may use, each with every condition that it can carry.
    fn kinds_of_request(&self) -> Vec<(Route, Option<WriteCondition>)> {
        let mut kinds = vec![
            (Route::Batch, None),
            (Route::Single, None),
            (Route::Single, Some(WriteCondition::Holds)),
            (Route::Single, Some(WriteCondition::Fails)),
        ];
        if self.has(Feature::LegacyUpdates) {
            kinds.push((Route::Legacy, None));
        }
        if self.has(Feature::Transactions) {
            kinds.push((Route::TRANSACTION, None));
            kinds.push((Route::TRANSACTION, Some(WriteCondition::Fails)));
        }
        kinds
    }

    /// Every action that this kind of request can perform on a key.
    fn every_action(&self, key: &Item, route: Route) -> Vec<ItemAction> {
        let mut actions = Vec::new();
        if route != Route::Legacy {
            actions.push(ItemAction::Put(key.clone()));
            actions.push(ItemAction::Put(self.editable_item(key)));
            actions.push(ItemAction::Delete(key.clone()));
        }
        if route != Route::Batch {
            actions.extend(self.every_update(key));
        }
        if let Route::Transaction { .. } = route {
            actions.push(ItemAction::ConditionCheck(key.clone()));
        }
        actions
    }

    /// An update with each kind of edit that an [editable item](Self::editable_item) allows.
    fn every_update(&self, key: &Item) -> Vec<ItemAction> {
        let indexed = self.world.group_key;
        let edits = [
            ("a", AttributeEdit::Set(Scalar::S.plain(1))),
            ("a", AttributeEdit::SetIfAbsent(Scalar::S.plain(1))),
            (ALIASED, AttributeEdit::Set(Scalar::S.plain(1))),
            ("a", AttributeEdit::Remove),
            (indexed.name, AttributeEdit::Set(indexed.kind.plain(2))),
            (indexed.name, AttributeEdit::Remove),
            // The sum does not fit a 64-bit float.
            ("n", AttributeEdit::Add(1 << 53)),
            ("s", AttributeEdit::AddToSet("y")),
            ("s", AttributeEdit::DeleteFromSet("x")),
            ("l", AttributeEdit::Append(Scalar::N.plain(3))),
            ("l", AttributeEdit::RemoveFirst),
            ("m", AttributeEdit::SetEntry(Scalar::N.plain(2))),
        ];
        let mut updates = Vec::from(edits.map(|edit| ItemAction::update(key.clone(), [edit])));
        let swap = [("a", AttributeEdit::SetFrom("n")), ("n", AttributeEdit::SetFrom("a"))];
        updates.push(ItemAction::update(key.clone(), swap));
        updates
    }

    /// An item with a string, a number, a set, a list, a map and the keys of every index.
    fn editable_item(&self, key: &Item) -> Item {
        let attributes = [
            ("a", Scalar::S.plain(0)),
            ("n", Scalar::N.plain(1)),
            ("s", json!({ "SS": ["x"] })),
            ("l", json!({ "L": [Scalar::N.plain(1), Scalar::N.plain(2)] })),
            ("m", json!({ "M": { "a": Scalar::N.plain(1) } })),
        ];
        let mut item = with_attributes(key, attributes);
        for index_key in self.world.index_keys() {
            index_key.set_plain(&mut item, 1);
        }
        item
    }

    /// Writes the `earlier` items, takes a backup, sends the `changes`, and takes another. Then it restores and exports
    /// the table as it was before and after the changes, and exports the changes incrementally.
    fn change_and_recover(&mut self, table: Name, earlier: &[ItemAction], changes: Vec<ItemWrite>) {
        // The numbers of the two times that are saved below.
        let before = self.state().next_instant();
        let after = before + 1;
        self.send_batches(table, earlier);
        self.save_quiet_instant(BAND_S);
        self.take_backup_at_once(table);
        for write in changes {
            self.apply_uncounted(&Operation::Write(write));
        }
        self.save_quiet_instant(PERIOD_S_MIN);
        self.take_backup_at_once(table);
        for instant in [before, after] {
            self.recover_instant(table, instant);
            self.apply(Operation::Await);
        }

        // `recover_instant` has already covered full exports in DynamoDB JSON. Add Ion and incremental exports.
        let full = Export::plain(table, ExportScope::Present);
        let incremental = Export::plain(table, ExportScope::between(before, after));
        self.export_if_offered(Feature::Exports, full.in_format(ImportFormat::Ion));
        self.export_if_offered(Feature::IncrementalExports, incremental);
        self.export_if_offered(Feature::IncrementalExports, incremental.in_format(ImportFormat::Ion));
    }

    fn export_if_offered(&mut self, feature: Feature, export: Export) {
        let has_format = export.format != ImportFormat::Ion || self.has(Feature::IonExports);
        if self.has(feature) && has_format {
            self.apply_all([Operation::Export(export), Operation::Await]);
        }
    }
}
