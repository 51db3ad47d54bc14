//! The programs that test scale: large items, many items, many versions of one item, and an import of many S3 objects.
//! `Generator::generate_burst` calls them.

use lookback_machine::attribute::{Attribute, Scalar, numbered_key};
use lookback_machine::definition::Definition;
use lookback_machine::object::{ImportEncoding, ImportFormat};
use lookback_machine::operation::Operation::{self, CreateBackup, SaveInstant, Wait};
use lookback_machine::operation::{Export, ExportScope, Name, Writers};
use lookback_machine::random::Random;
use lookback_machine::time::{BAND_S, DAY_S, PERIOD_S_MIN};
use lookback_machine::write::{AttributeEdit, ItemAction, ItemWrite, LARGE, Route};
use lookback_machine::{Feature, Item};
use serde_json::json;

use super::DELETED_ITEMS_MAX;
use crate::random_program::Generator;
use crate::random_program::large::{large_ascii, large_text, wide_attributes};

/// With its key, a text of this size nearly reaches the 400 KB that an item may have.
const LARGEST_TEXT_BYTES: usize = 409_300;
/// The most changes that a transaction may have.
const TRANSACTION_SIZE_MAX: usize = 100;
/// How many items survive at each end of a run of deletions.
const SURVIVOR_COUNT: usize = 5;
/// Slightly more than the 1,000 objects in one page of an S3 listing.
const OBJECT_COUNT: u64 = 1_010;
/// The most deletions that run beside one job.
const OVERLAPPING_DELETIONS_MAX: usize = 9;
/// The key number of the large binary item, which must differ from those of the other large items.
const BINARY_KEY_NUMBER: u64 = 2_000;
/// `many_versions` saves an instant and takes a backup once in this many versions, starting at `FIRST_SAVED_VERSION`.
const SAVED_VERSION_INTERVAL: u64 = 23;
const FIRST_SAVED_VERSION: u64 = 12;
/// How many of its saved times `many_versions` recovers.
const RECOVERED_VERSION_COUNT: usize = 4;
const LARGE_ITEMS_PER_PARTITION: u64 = 3;
/// The position of the large item that gets [`LARGEST_TEXT_BYTES`].
const LARGEST_ITEM_POSITION: usize = 1;

impl Generator {
    /// Takes `count` items with a large text, and one with a large binary value, through every kind of recovery and
    /// every import format.
    pub(super) fn large_items(&mut self, count: u64) {
        let Some((table, schema)) = self.recoverable_table() else {
            return;
        };
        let items = self.items_with_large_texts(&schema, count);
        // This value exceeds the item size limit when counted as base64, but not when decoded.
        let mut binary = numbered_key(&schema, BINARY_KEY_NUMBER, LARGE_ITEMS_PER_PARTITION);
        binary.insert(LARGE.to_owned(), json!({ "B": "${repeat:AAr/+4DD:52000}" }));
        self.apply(Operation::single_write(table, ItemAction::Put(binary)));

        self.write_and_recover(table, &items);
        let formats = self.rng.shuffled(self.import_formats(&schema));
        self.import_in_formats(&schema, &items, formats);
        if let Some(largest) = items.get(LARGEST_ITEM_POSITION) {
            self.replace_largest_item(table, largest.clone());
        }
    }

    /// Items of 180 to 195 KB, and one of nearly 400 KB. The first two have characters of several bytes, and the others
    /// only ASCII.
    fn items_with_large_texts(&mut self, schema: &[Attribute], count: u64) -> Vec<Item> {
        let mut items = self.numbered_items(schema, count, LARGE_ITEMS_PER_PARTITION);
        for (position, item) in items.iter_mut().enumerate() {
            let bytes = self.rng.between(180, 195) as usize * 1000;
            let text = match position {
                0 => large_text(position, bytes),
                LARGEST_ITEM_POSITION => {
                    // So large an item leaves no room for an entry in a local index.
                    item.remove(self.world.group_key.name);
                    large_text(position, LARGEST_TEXT_BYTES)
                }
                _ => large_ascii(bytes),
            };
            item.insert(LARGE.to_owned(), Scalar::S.value(&text));
        }
        items
    }

    /// Replaces the largest item, and exports that change incrementally, in each format. The record holds the old and
    /// the new image, so it exceeds the item size limit.
    fn replace_largest_item(&mut self, table: Name, mut item: Item) {
        if !self.has(Feature::IncrementalExports) {
            return;
        }
        let other_text = large_text(LARGEST_ITEM_POSITION + 1, LARGEST_TEXT_BYTES);
        item.insert(LARGE.to_owned(), Scalar::S.value(&other_text));
        let from = self.state().next_instant();
        self.save_quiet_instant(BAND_S);
        self.apply(Operation::single_write(table, ItemAction::Put(item)));
        self.save_quiet_instant(PERIOD_S_MIN);
        let export = Export::plain(table, ExportScope::between(from, from + 1));
        self.apply(Operation::Export(export));
        if self.has(Feature::IonExports) {
            self.apply(Operation::Export(export.in_format(ImportFormat::Ion)));
        }
    }

    /// Takes `count` small items through every kind of recovery, and through an import in one format.
    pub(super) fn many_items(&mut self, count: u64) {
        let Some((table, schema)) = self.recoverable_table() else {
            return;
        };
        let per_partition = self.rng.one_of(&[7, 150]);
        let mut items = self.numbered_items(&schema, count, per_partition);
        if let Some(first) = items.first_mut() {
            first.extend(wide_attributes());
        }
        self.write_and_recover(table, &items);
        let one_format = self.rng.sample(self.import_formats(&schema), 1);
        self.import_in_formats(&schema, &items, one_format);
        // The larger bursts keep their items, so that the table's SYSTEM backup has them all.
        if count < DELETED_ITEMS_MAX {
            self.delete_most(table, &schema, &items);
        }
    }

    /// Deletes a long run of items, and recovers the rest. In a store that keeps tombstones, a whole page then has no
    /// item.
    fn delete_most(&mut self, table: Name, schema: &[Attribute], items: &[Item]) {
        let definition = Definition::of(schema);
        let Some(deleted) = items.get(SURVIVOR_COUNT..items.len() - SURVIVOR_COUNT) else {
            return;
        };
        let keys = deleted.iter().filter_map(|item| definition.key(item));
        let mut deletions: Vec<ItemAction> = keys.map(ItemAction::Delete).collect();
        if self.has(Feature::Transactions) {
            let changes = deletions.drain(..TRANSACTION_SIZE_MAX);
            let largest = ItemWrite::new(Route::TRANSACTION, table, changes);
            self.apply(Operation::Write(largest));
        }
        self.send_batches(table, &deletions);
        self.take_backup(table);
        self.check_past(table, 1);
    }

    /// Imports [`OBJECT_COUNT`] objects of one item each.
    pub(super) fn many_objects(&mut self) {
        let per_partition = 1;
        let per_object = 1;
        let schema = self.any_schema();
        let items = self.numbered_items(&schema, OBJECT_COUNT, per_partition);
        let encoding = ImportEncoding::uncompressed(ImportFormat::Json);
        if let Some(files) = self.upload_items(encoding, &items, per_object) {
            self.import_and_await(files, &schema, self.world.index_percent);
        }
    }

    /// Updates one item `count` times, and a day later recovers some of its versions.
    pub(super) fn many_versions(&mut self, count: u64) {
        let Some((table, schema)) = self.recoverable_table() else {
            return;
        };
        let key_number = 0;
        let per_partition = 1;
        let key = numbered_key(&schema, key_number, per_partition);
        for version in 0..count {
            let edit = AttributeEdit::Set(Scalar::N.plain(version));
            let update = ItemAction::update(key.clone(), [("v", edit)]);
            self.apply_uncounted(&Operation::single_write(table, update));
            // Save about a dozen versions. The odd interval is unlikely to coincide with a store's own snapshot
            // interval.
            if version % SAVED_VERSION_INTERVAL == FIRST_SAVED_VERSION {
                self.send_batch(table);
                self.apply_all([Wait(BAND_S), SaveInstant]);
                self.take_backup_at_once(table);
                self.apply(Wait(BAND_S));
            }
        }
        self.wait_between_instants(DAY_S + BAND_S);
        self.send_single_writes(table);
        self.check_past(table, RECOVERED_VERSION_COUNT);
    }

    /// Writes the items, and takes them into a backup, exports and restores. The last check of the program restores the
    /// backup.
    fn write_and_recover(&mut self, table: Name, items: &[Item]) {
        let puts: Vec<ItemAction> = items.iter().cloned().map(ItemAction::Put).collect();
        self.send_batches(table, &puts);
        self.save_quiet_instant(BAND_S);
        if self.has(Feature::Backups) {
            self.start_amid_deletions(table, CreateBackup(table));
            self.apply(Wait(BAND_S));
        }
        if self.has(Feature::Exports) {
            let export = Export::plain(table, ExportScope::Present);
            let format = if self.has(Feature::IonExports) { ImportFormat::Ion } else { ImportFormat::Json };
            self.start_amid_deletions(table, Operation::Export(export.in_format(format)));
            self.apply_all([Wait(BAND_S), Operation::Export(export)]);
        }
        // The time saved before the writes must still be recoverable, even if the store has compacted its long log.
        let window = self.state().window(table);
        if let Some(&earliest) = window.and_then(|window| window.instants.first()) {
            self.recover_instant(table, earliest);
        }
        self.check_past(table, 0);
    }

    /// Starts a job while another client deletes small items. If the job pages through the live table by offset, the
    /// deletions shift later items into pages that it has already read, and it misses them.
    fn start_amid_deletions(&mut self, table: Name, job: Operation) {
        let mut deletions = Vec::new();
        for entry in self.entries_of(table) {
            let is_small = entry.items().any(|item| !item.contains_key(LARGE));
            if is_small {
                let deletion = ItemAction::Delete(entry.owned_key());
                deletions.push(ItemWrite::single(table, deletion));
            }
        }
        let count = (deletions.len() / 2).min(OVERLAPPING_DELETIONS_MAX);
        let writers = Writers { writes: self.rng.sample(deletions, count), at_once: false };
        let operation = Box::new(job);
        self.apply(Operation::Overlap { operation, writers });
    }

    /// Imports the items once in each format. Those other than CSV may be compressed.
    fn import_in_formats(&mut self, schema: &[Attribute], items: &[Item], formats: Vec<ImportFormat>) {
        for format in formats {
            let mut compression = self.any_compression();
            if format == ImportFormat::Csv {
                compression = None;
            }
            self.import_items(schema, ImportEncoding::new(format, compression), items);
        }
    }
}
