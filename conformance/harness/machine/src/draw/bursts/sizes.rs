//! The bursts that test scale: large items, many items, many versions of one item, and an import of many S3 objects. Called from
//! `Draw::burst`.

use serde_json::json;

use super::DELETED_ITEMS_MAX;
use crate::attribute::{Attribute, Scalar, numbered_key};
use crate::definition::Definition;
use crate::draw::large::{large_ascii, large_text, wide_attributes};
use crate::draw::{Draw, Drawn};
use crate::object::{Encoding, Format};
use crate::operation::Operation::{self, CreateBackup, SaveInstant, Wait};
use crate::operation::{Export, Name, Scope, Writers};
use crate::random::Random;
use crate::time::{BAND_S, DAY_S, PERIOD_S_MIN};
use crate::write::{Edit, ItemAction, LARGE, Route, Write};
use crate::{Feature, Item};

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

impl Draw {
    pub(super) fn large_items(&mut self, count: u64) -> Drawn {
        let (table, schema) = self.recoverable_table()?;
        let mut items = self.numbered_items(&schema, count, 3);
        for (position, item) in items.iter_mut().enumerate() {
            let bytes = self.rng.between(180, 195) as usize * 1000;
            let text = match position {
                0 => large_text(position, bytes),
                1 => {
                    // So large an item leaves no room for an entry in a local index.
                    item.remove(self.world.group_key.name);
                    large_text(position, LARGEST_TEXT_BYTES)
                }
                _ => large_ascii(bytes),
            };
            item.insert(LARGE.to_owned(), Scalar::S.value(&text));
        }
        // This value exceeds the item size limit when counted as base64, but not when decoded.
        let mut binary = numbered_key(&schema, BINARY_KEY_NUMBER, 3);
        binary.insert(LARGE.to_owned(), json!({ "B": "${repeat:AAr/+4DD:52000}" }));
        self.apply(Operation::single_write(table, ItemAction::Put(binary)));

        self.through_each_path(table, &items)?;
        self.import_in_some_formats(&schema, &items, usize::MAX);
        self.replace_largest_item(table, items.get(1)?.clone())
    }

    /// Replaces the largest item, and exports that change incrementally. The record holds the old and the new image, so it exceeds the
    /// item size limit.
    fn replace_largest_item(&mut self, table: Name, mut item: Item) -> Drawn {
        self.require(Feature::IncrementalExports)?;
        let other_text = large_text(2, LARGEST_TEXT_BYTES);
        item.insert(LARGE.to_owned(), Scalar::S.value(&other_text));
        let from = self.state().next_instant();
        self.quiet_instant(BAND_S);
        self.apply(Operation::single_write(table, ItemAction::Put(item)));
        self.quiet_instant(PERIOD_S_MIN);
        let export = Export::plain(table, Scope::between(from, from + 1));
        self.apply(Operation::Export(export))
    }

    pub(super) fn many_items(&mut self, count: u64) -> Drawn {
        let (table, schema) = self.recoverable_table()?;
        let per_partition = self.rng.one_of(&[7, 150]);
        let mut items = self.numbered_items(&schema, count, per_partition);
        items.first_mut()?.extend(wide_attributes());
        self.through_each_path(table, &items)?;
        self.import_in_some_formats(&schema, &items, 1);
        // The larger bursts take all their items into a SYSTEM backup instead.
        if count < DELETED_ITEMS_MAX {
            self.delete_most(table, &schema, &items)?;
        }
        Some(())
    }

    /// Deletes a long run of items, and recovers the rest. In a store that keeps tombstones, a whole page then has no item.
    fn delete_most(&mut self, table: Name, schema: &[Attribute], items: &[Item]) -> Drawn {
        let definition = Definition::of(schema);
        let deleted = items.get(SURVIVOR_COUNT..items.len() - SURVIVOR_COUNT)?;
        let keys = deleted.iter().filter_map(|item| definition.key(item));
        let mut deletions: Vec<ItemAction> = keys.map(ItemAction::Delete).collect();
        if self.has(Feature::Transactions) {
            let largest = Write::new(
                Route::TRANSACTION,
                table,
                deletions.drain(..TRANSACTION_SIZE_MAX),
            );
            self.apply(Operation::Write(largest));
        }
        self.send_batches(table, &deletions);
        self.backup(table);
        self.check_past(table, 1)
    }

    pub(super) fn many_objects(&mut self) -> Drawn {
        let schema = self.any_schema();
        let items = self.numbered_items(&schema, OBJECT_COUNT, 1);
        let files = self.upload_items(Encoding::uncompressed(Format::Json), &items, 1)?;
        self.import_and_await(files, &schema, self.world.index_percent)
    }

    pub(super) fn many_versions(&mut self, count: u64) -> Drawn {
        let (table, schema) = self.recoverable_table()?;
        let key = numbered_key(&schema, 0, 1);
        for version in 0..count {
            let update =
                ItemAction::update(key.clone(), [("v", Edit::Set(Scalar::N.plain(version)))]);
            self.apply_uncounted(&Operation::single_write(table, update));
            // Save about a dozen versions. The odd interval is unlikely to coincide with a store's own snapshot interval.
            if version % SAVED_VERSION_INTERVAL == FIRST_SAVED_VERSION {
                self.batch(table);
                self.apply_all([Wait(BAND_S), SaveInstant]);
                self.plain_backup(table);
                self.apply(Wait(BAND_S));
            }
        }
        self.wait_between_instants(DAY_S + BAND_S);
        self.single_writes(table);
        self.check_past(table, 4)
    }

    /// Writes the items, and takes them into a backup, exports and restores. The last check of the program restores the backup.
    fn through_each_path(&mut self, table: Name, items: &[Item]) -> Drawn {
        let puts: Vec<ItemAction> = items.iter().cloned().map(ItemAction::Put).collect();
        self.send_batches(table, &puts);
        self.quiet_instant(BAND_S);
        if self.has(Feature::Backups) {
            self.amid_deletions(table, CreateBackup(table));
            self.apply(Wait(BAND_S));
        }
        if self.has(Feature::Exports) {
            let export = Export::plain(table, Scope::Present);
            let format = if self.has(Feature::IonExports) {
                Format::Ion
            } else {
                Format::Json
            };
            self.amid_deletions(table, Operation::Export(export.in_format(format)));
            self.apply_all([Wait(BAND_S), Operation::Export(export)]);
        }
        // The instant before the burst must still be recoverable, even if the store has compacted its long log.
        let window = self.state().table(table)?.window.as_ref();
        if let Some(&earliest) = window.and_then(|window| window.instants.first()) {
            self.recover_instant(table, earliest);
        }
        self.check_past(table, 0);
        Some(())
    }

    /// Starts a job while another client deletes small items. If the job pages through the live table by offset, the deletions shift
    /// later items into pages that it has already read, and it misses them.
    fn amid_deletions(&mut self, table: Name, job: Operation) -> Drawn {
        let mut deletions = Vec::new();
        for entry in self.state().table(table)?.history.present().entries {
            if entry.items().any(|item| !item.contains_key(LARGE)) {
                deletions.push(Write::single(table, ItemAction::Delete(entry.owned_key())));
            }
        }
        let count = (deletions.len() / 2).min(OVERLAPPING_DELETIONS_MAX);
        let writers = Writers {
            writes: self.rng.sample(deletions, count),
            at_once: false,
        };
        let operation = Box::new(job);
        self.apply(Operation::Overlap { operation, writers })
    }

    /// Imports the items in up to so many formats. Those other than CSV may be compressed.
    fn import_in_some_formats(&mut self, schema: &[Attribute], items: &[Item], count_max: usize) {
        for format in self.rng.sample(self.import_formats(schema), count_max) {
            let compression = self.compression().filter(|_| format != Format::Csv);
            self.import_items(schema, Encoding::new(format, compression), items);
        }
    }
}
