//! The *scenes*: ordinary programs that test scale, such as a table of 1,060 items or 104 backups of one table. The
//! counts just exceed round limits that a store may have.
//!
//! An *ordinary* program does what an everyday application does, and asserts only that its items can be recovered. Most
//! put *events*, such as adding an index, between a write and its recovery. Scenes have none, because events would only
//! make their failures slow to shrink.
//!
//! A *capture* is a backup and a saved time of a table. Backups and exports may be a minute older or newer than their
//! time, so `BAND_S` (61 s) separates them from writes. A capture is `None` only without the table or the time to wait,
//! and scenes run on a movable clock. So they unwrap it with `known`, except where an `Option` is just as convenient.

use lookback_machine::attribute::{Scalar, with_attributes};
use lookback_machine::definition::{Definition, GLOBAL_INDEX, IndexDefinition, Projection};
use lookback_machine::object::ImportFormat;
use lookback_machine::operation::Operation::{self, Await, DeleteTable, SeeExpiry, Wait};
use lookback_machine::operation::{Export, ExportScope, IncrementalPeriod, Name, RestoreSource, Setting};
use lookback_machine::random::Random;
use lookback_machine::sample::KEYS;
use lookback_machine::time::{BAND_S, DAY_S, EXPIRY_WAIT_S, HOUR_S, PERIOD_S_MIN};
use lookback_machine::write::{ItemAction, LARGE};
use lookback_machine::{Feature, Item, Known};

use super::captures::Capture;
use super::lives::ITEM_COUNT;
use super::writes::WRITE_KINDS;
use crate::random_program::Generator;
use crate::random_program::keys::KeyPool;
use crate::random_program::large::{large_ascii, large_text};

pub(super) const SCENES: [fn(&mut Generator); 10] = [
    Generator::every_kind_of_write_alone,
    Generator::more_than_a_page,
    Generator::more_than_a_thousand_items,
    Generator::long_history,
    Generator::heavy_history,
    Generator::many_backups,
    Generator::many_brief_lives,
    Generator::items_that_expire,
    Generator::steady_rhythms,
    Generator::chain_of_increments,
];

/// The sizes of the large items. Together they need more than one page, even if a page may end beyond 1 MB.
const LARGE_TEXT_BYTES: [usize; 7] = [70_000, 330_000, 17_000, 270_000, 140_000, 270_000, 35_000];
const MANY_ITEM_COUNT: u64 = 1_060;
const MANY_PER_PARTITION: u64 = 130;
/// How many consecutive items of that table are deleted, and how many are kept before them.
const DELETED_ITEM_COUNT: usize = 49;
const KEPT_LEADING_ITEM_COUNT: usize = 7;
/// How many captures `every_kind_of_write_alone` recovers again after its last write.
const REVISITED_CAPTURE_COUNT: usize = 14;
/// `long_history` writes this many versions of each of `VERSIONED_ITEM_COUNT` items.
const VERSION_COUNT: usize = 270;
const VERSIONED_ITEM_COUNT: u64 = 8;
/// The versions between two captures. An odd interval is unlikely to coincide with that of a store's own snapshots.
const CAPTURED_VERSION_INTERVAL: usize = 67;
/// `heavy_history` writes this many versions of an item of `HEAVY_TEXT_BYTES`, which add up to over 32 MiB.
const HEAVY_VERSION_COUNT: usize = 92;
const HEAVY_TEXT_BYTES: usize = 370_000;
/// In the table with many items, one item in this many has attributes that the others lack.
const ODD_ITEM_INTERVAL: usize = 53;
const BACKUP_COUNT: usize = 104;
/// In `many_backups`, one backup in this many follows a write.
const CHANGED_BACKUP_INTERVAL: usize = 13;
const BRIEF_LIFE_COUNT: usize = 22;
/// The tables of `many_brief_lives` have from 0 to this many items, in rotation.
const BRIEF_ITEM_COUNT_MAX: usize = 3;
/// The interval and the number of writes in each series of `steady_rhythms`. One outlasts a day, the other any month.
const RHYTHMS: [(i64, usize); 2] = [(HOUR_S, 26), (DAY_S, 33)];
const INCREMENT_COUNT: usize = 3;

impl Generator {
    /// Creates a table that is billed on demand, so that much data is not throttled. It has a sort key, and perhaps a
    /// small index.
    fn create_plain_table(&mut self) -> Name {
        let pool = KeyPool::everyday(&mut self.rng, KEYS.to_vec());
        self.world.key_pools.insert(0, pool);
        let mut definition = Definition::of(&KEYS);
        if self.has(Feature::GlobalIndexes) {
            let mut index = IndexDefinition::global(GLOBAL_INDEX, vec![self.world.rank_key]);
            index.projection = Projection::KeysOnly;
            definition.indexes.push(index);
        }
        let table = self.unused_name();
        self.apply(Operation::create_table(table, definition));
        table
    }

    /// Creates the second table that some of the `WRITE_KINDS` need, because they write to two tables in one request.
    fn create_neighbour_for_writes(&mut self) {
        self.create_with_schema(self.unused_name(), 0);
    }

    pub(super) fn put_all(&mut self, table: Name, items: Vec<Item>) {
        let puts: Vec<ItemAction> = items.into_iter().map(ItemAction::Put).collect();
        self.send_batches(table, &puts);
    }

    /// Exports the present in both formats.
    pub(super) fn export_as_json_and_ion(&mut self, table: Name) {
        if !self.has(Feature::Exports) || !self.try_apply(Wait(BAND_S)) {
            return;
        }
        let export = Export::plain(table, ExportScope::Present);
        self.apply(Operation::Export(export));
        if self.has(Feature::IonExports) {
            self.apply(Operation::Export(export.in_format(ImportFormat::Ion)));
        }
        self.apply(Wait(BAND_S));
    }

    /// Deletes a table, and restores its SYSTEM backup and the backup of a capture.
    fn delete_and_restore(&mut self, table: Name, capture: Option<Capture>) {
        self.apply(DeleteTable(table));
        let mut backups = self.state().system_backups();
        backups.extend(capture.and_then(|it| it.backup));
        self.restore_backups(backups);
    }

    /// Takes a capture after each kind of write, because a store that tracks whether a table has changed must notice
    /// each kind. This is also the longest chain of backups, with more jobs in total than an account may run at once.
    fn every_kind_of_write_alone(&mut self) {
        let table = self.create_plain_table();
        self.create_neighbour_for_writes();
        self.fill_and_turn_recovery_on(table, 2 * ITEM_COUNT);
        self.capture_and_recover(table);
        let mut captures = Vec::new();
        for kind in self.rng.shuffled(WRITE_KINDS.to_vec()) {
            if !self.write_kind(table, kind) {
                continue;
            }
            let seconds = self.any_duration_s(DAY_S);
            self.apply(Wait(seconds));
            let capture = self.capture(table).known("a capture");
            self.recover_latest(capture);
            captures.push(capture);
        }
        for capture in self.rng.sample(captures, REVISITED_CAPTURE_COUNT) {
            self.recover_capture(capture);
        }
        // The backups and exports must outlive both tables.
        self.generate_aftermath(table);
    }

    fn more_than_a_page(&mut self) {
        let table = self.create_plain_table();
        // Everyday items, so that the large ones are not alone in the table.
        self.stock(table, ITEM_COUNT);
        let per_partition = 4;
        let mut items = self.numbered_items(&KEYS, LARGE_TEXT_BYTES.len() as u64, per_partition);
        for (position, (item, bytes)) in items.iter_mut().zip(LARGE_TEXT_BYTES).enumerate() {
            let text = match position {
                0 | 1 => large_text(position, bytes),
                _ => large_ascii(bytes),
            };
            item.insert(LARGE.to_owned(), Scalar::S.value(&text));
        }
        let mut late_items = items.split_off(LARGE_TEXT_BYTES.len() / 2);
        self.put_all(table, items);
        self.turn_recovery_on(table);
        self.put_all(table, late_items.clone());
        let capture = self.capture(table).known("a capture");
        // A store that keeps large values apart must not release one that a capture still needs.
        if let Some(mut item) = late_items.pop() {
            item.insert(LARGE.to_owned(), Scalar::S.value(&large_ascii(20_000)));
            self.put_all(table, vec![item]);
        }
        self.recover_capture(capture);
        self.export_as_json_and_ion(table);
        self.delete_and_restore(table, Some(capture));
    }

    fn more_than_a_thousand_items(&mut self) {
        let table = self.create_plain_table();
        let mut items = self.numbered_items(&KEYS, MANY_ITEM_COUNT, MANY_PER_PARTITION);
        for (position, item) in items.iter_mut().enumerate() {
            // Only the number of items matters here, so most are reduced to their primary key.
            item.remove(self.world.group_key.name);
            if position % ODD_ITEM_INTERVAL == ODD_ITEM_INTERVAL - 1 {
                *item = self.any_item(item);
                item.insert(format!("only{position}"), self.any_value());
            }
        }
        self.turn_recovery_on(table);
        let before = self.capture(table).known("a capture");
        self.put_all(table, items.clone());
        let after = self.capture(table).known("a capture");
        // A store that keeps tombstones must read on past a long run of them, to the items that follow.
        let deleted = items.iter().skip(KEPT_LEADING_ITEM_COUNT).take(DELETED_ITEM_COUNT);
        let keys = deleted.filter_map(|item| Definition::of(&KEYS).key(item));
        let deletions: Vec<ItemAction> = keys.map(ItemAction::Delete).collect();
        self.send_batches(table, &deletions);
        self.recover_capture(before);
        self.recover_capture(after);
        if self.needs_recovery() {
            // Restart the recovery window, so that the items are older than the window.
            self.apply(Operation::Configure(table, Setting::NoRecovery));
            self.turn_recovery_on(table);
            let capture = self.capture(table).known("a capture");
            self.recover_capture(Capture { backup: None, ..capture });
        }
        self.delete_and_restore(table, Some(after));
    }

    fn long_history(&mut self) {
        let table = self.create_plain_table();
        self.fill_and_turn_recovery_on(table, ITEM_COUNT);
        let items = self.numbered_items(&KEYS, VERSIONED_ITEM_COUNT, MANY_PER_PARTITION);
        let mut captures = Vec::new();
        // Only a recovery window keeps every version.
        let version_count = if self.needs_recovery() { VERSION_COUNT } else { 0 };
        for version in 0..version_count {
            let number = Scalar::N.plain(version as u64);
            let versions = items.iter().map(|it| with_attributes(it, [("n", number.clone())]));
            self.put_all(table, versions.collect());
            if version % CAPTURED_VERSION_INTERVAL == 0 {
                self.write_any_kind(table);
                captures.extend(self.capture(table));
            }
        }
        self.wait_between(DAY_S, 3 * DAY_S);
        self.write_any_kind(table);
        for &capture in &captures {
            self.recover_capture(capture);
        }
        self.delete_and_restore(table, captures.pop());
    }

    /// A store may limit the bytes of a history. The large item exists only between the captures, so no recovery has to
    /// move it.
    fn heavy_history(&mut self) {
        if !self.needs_recovery() {
            return;
        }
        let table = self.create_plain_table();
        self.fill_and_turn_recovery_on(table, ITEM_COUNT);
        let before = self.capture(table).known("a capture");
        self.write_each_basic_change(table);
        let key = self.new_key(table).known("a table");
        for version in 0..HEAVY_VERSION_COUNT {
            let text = format!("{version}{}", large_ascii(HEAVY_TEXT_BYTES));
            let item = with_attributes(&key, [(LARGE, Scalar::S.value(&text))]);
            self.apply(Operation::single_write(table, ItemAction::Put(item)));
        }
        self.apply(Operation::single_write(table, ItemAction::Delete(key)));
        self.write_each_basic_change(table);
        self.capture_and_recover(table);
        self.recover_capture(before);
        self.delete_and_restore(table, Some(before));
    }

    /// A backup every few hours. Most of them have the same items as the one before.
    fn many_backups(&mut self) {
        if !self.has(Feature::Backups) {
            return;
        }
        let table = self.create_plain_table();
        self.stock(table, ITEM_COUNT);
        let interval_s = self.rng.one_of(&[HOUR_S, 6 * HOUR_S, DAY_S]);
        for number in 0..BACKUP_COUNT {
            if number % CHANGED_BACKUP_INTERVAL == 0 {
                self.apply(Wait(BAND_S));
                self.write_each_basic_change(table);
            }
            self.apply(Wait(interval_s));
            self.take_backup_at_once(table);
        }
        let backups = self.backups_of(table);
        let ends = || backups.first().into_iter().chain(backups.last()).copied();
        self.restore_backups(ends());
        self.look_for_backups();
        self.apply(DeleteTable(table));
        self.restore_backups(ends());
        self.restore_some_backups(3);
        self.look_for_backups();
    }

    /// Many tables that come and go, some of them empty, and most under one name.
    fn many_brief_lives(&mut self) {
        let names = self.world.names.clone();
        let usual_name = self.unused_name();
        for life in 0..BRIEF_LIFE_COUNT {
            let name = self.perhaps_one_of(30, &names).unwrap_or(usual_name);
            let item_count = life % (BRIEF_ITEM_COUNT_MAX + 1);
            self.live_briefly(name, item_count);
            let seconds = self.any_duration_s(DAY_S);
            self.apply(Wait(seconds));
        }
        self.look_for_backups();
        self.restore_backups(self.state().system_backups());
        // Each SYSTEM backup must expire at its own time, although many are of tables with the same name.
        self.follow_system_backups();
        self.restore_some_backups(3);
    }

    /// A scheduled job adds an item at a fixed interval. A store may name the parts of its history after the hour, the
    /// weekday or the day of the month, which all come round again within the window.
    fn steady_rhythms(&mut self) {
        if !self.needs_recovery() {
            return;
        }
        let table = self.create_plain_table();
        self.fill_and_turn_recovery_on(table, ITEM_COUNT);
        let count: usize = RHYTHMS.iter().map(|(_, count)| count).sum();
        let mut items = self.numbered_items(&KEYS, count as u64, MANY_PER_PARTITION);
        for (interval_s, count) in RHYTHMS {
            let mut early = None;
            for (position, item) in items.drain(..count).enumerate() {
                self.apply(Operation::single_write(table, ItemAction::Put(item)));
                if position == 1 {
                    early = self.capture(table);
                }
                self.apply(Wait(interval_s));
            }
            if let Some(capture) = early {
                self.recover_capture(capture);
            }
            self.capture_and_recover(table);
        }
    }

    /// Takes consecutive incremental exports, with and without old images. A consumer can rebuild the table from them
    /// only if they hold every change.
    fn chain_of_increments(&mut self) {
        if !self.has(Feature::Exports) || !self.has(Feature::IncrementalExports) {
            return;
        }
        let table = self.create_plain_table();
        self.create_neighbour_for_writes();
        self.fill_and_turn_recovery_on(table, 2 * ITEM_COUNT);
        let mut from = self.state().next_instant();
        self.save_quiet_instant(BAND_S);
        let kinds = self.rng.shuffled(WRITE_KINDS.to_vec());
        for kinds in kinds.chunks(kinds.len().div_ceil(INCREMENT_COUNT)) {
            for &kind in kinds {
                self.write_kind(table, kind);
            }
            self.write_each_basic_change(table);
            let to = self.state().next_instant();
            // No write is near this instant, so each belongs to exactly one period, and no period is too short.
            self.save_quiet_instant(PERIOD_S_MIN);
            // The same item changes just after each period, and that change must wait for the next export.
            self.rewrite_hot_item(table);
            for has_old_images in [true, false] {
                let scope = ExportScope::Period(IncrementalPeriod { from, to, has_old_images });
                self.apply_all([Operation::Export(Export::plain(table, scope)), Await]);
            }
            from = to;
        }
    }

    /// A deletion by the time to live must be recovered like any other write. And an item that was in a capture must be
    /// recovered, even after it has expired.
    fn items_that_expire(&mut self) {
        if !self.has(Feature::TimeToLive) {
            return;
        }
        let table = self.create_plain_table();
        self.fill_and_turn_recovery_on(table, ITEM_COUNT);
        self.toggle_time_to_live(table);
        let key = self.put_expiring_item(table, DAY_S).known("a table");
        self.put_expiring_item(table, 2 * DAY_S);
        self.put_expiring_item(table, 20 * DAY_S);
        let before = self.capture(table).known("a capture");
        self.recover_latest(before);
        self.apply(Wait(2 * DAY_S + EXPIRY_WAIT_S + HOUR_S));
        self.apply(SeeExpiry { table, key });
        self.capture_and_recover(table);
        self.recover_capture(before);

        self.put_expiring_item(table, DAY_S);
        let last = self.capture(table);
        self.delete_and_restore(table, last);
        self.apply_all([Await, Wait(20 * DAY_S)]);
        self.restore_backups(self.state().existing_backups());
        // A copy has no time to live, so there those items stay.
        if let Some(number) = self.state().existing_backups().pop()
            && self.restore_as(table, RestoreSource::Backup(number))
        {
            self.turn_recovery_on(table);
            self.capture_and_recover(table);
            self.delete_and_restore(table, None);
        }
    }
}
