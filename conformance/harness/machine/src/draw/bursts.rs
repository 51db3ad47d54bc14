//! Programs of size, or with every form of one thing. Chance would rarely take one through every path, so they follow a schedule.

use serde_json::json;

use super::Draw;
use super::values::{large_ascii, large_text, numbered_key, plain, wide_attributes};
use crate::definition::{Attribute, Definition};
use crate::object::Format;
use crate::object::{Encoding, Object};
use crate::operation::Operation::{self, CreateBackup, Wait};
use crate::operation::{Export, Files, Name, Number, Overrides, Scope, Source, Writers};
use crate::options::Options;
use crate::state::{BAND_S, DAY_S, PERIOD_S_MIN};
use crate::write::{Action, Edit, LARGE, Route, Write};
use crate::{Feature, Item};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Burst {
    /// So many large items, which exceed a page of 1 MiB.
    Bytes(u64),
    /// So many small ones.
    Items(u64),
    /// So many versions of a few items, with backups between them.
    Versions(u64),
    /// An import of more objects than one page of a listing has.
    Objects,
    /// Every hard key of each type.
    Keys,
    /// Every hard value and attribute name.
    Values,
    /// Every kind of write.
    Writes,
    /// Every kind of time to live, in every kind of table.
    Expiry,
    /// Every way to send a request again.
    Retries,
}

impl Burst {
    pub fn scheduled(number: u64) -> Option<Self> {
        match number % 64 {
            1 | 27 => Some(Self::Bytes(8)),
            3 | 21 => Some(Self::Values),
            5 | 35 => Some(Self::Items(1_100)),
            6 | 38 => Some(Self::Keys),
            7 | 39 => Some(Self::Writes),
            8 | 45 => Some(Self::Versions(270)),
            10 | 26 | 42 | 58 => Some(Self::Retries),
            12 | 28 | 44 => Some(Self::Expiry),
            11 | 30 => Some(Self::Items(270)),
            13 => Some(Self::Objects),
            50 => Some(Self::Bytes(30)),
            62 => Some(Self::Items(10_100)),
            _ => None,
        }
    }

    /// Whether no operation follows that could delete its items, or end their history, before a SYSTEM backup has them.
    pub fn keeps_its_items(self) -> bool {
        matches!(
            self,
            Self::Bytes(_) | Self::Values | Self::Writes | Self::Expiry | Self::Retries
        )
    }

    /// Whether its program uses a feature, unless that is left to chance.
    pub fn uses(self, feature: Feature) -> Option<bool> {
        match feature {
            _ if self == Self::Objects => Some(feature == Feature::Imports),
            Feature::TimeToLive if self == Self::Expiry => Some(true),
            Feature::Transactions | Feature::Tokens if self == Self::Retries => Some(true),
            Feature::IonExports | Feature::IonImports | Feature::CsvImports => Some(true),
            // They would keep a part of it from a path.
            Feature::TimeToLive | Feature::FilteredExports => Some(false),
            _ => feature.is_path().then_some(true),
        }
    }
}

impl Draw {
    pub(super) fn burst(&mut self, burst: Burst, length: usize) {
        match burst {
            Burst::Bytes(count) => self.large_items(count),
            Burst::Items(count) => self.many_items(count),
            Burst::Versions(count) => self.many_versions(count),
            Burst::Objects => self.many_objects(),
            Burst::Keys => self.every_key(),
            Burst::Values => self.every_value(),
            Burst::Writes => self.every_write(),
            Burst::Expiry => self.every_expiry(),
            Burst::Retries => self.every_retry(),
        };
        if !burst.keeps_its_items() {
            self.operations_until(length);
        }
    }

    /// A table whose next writes every path can bring back, and its key schema.
    pub(super) fn recoverable_table(&mut self) -> Option<(Name, Vec<Attribute>)> {
        let table = self.table()?;
        self.enable_recovery(table);
        self.quiet_instant(BAND_S);
        let shape = &self.machine.state.table(table)?.shape;
        Some((table, shape.definition.keys.clone()))
    }

    fn large_items(&mut self, count: u64) -> Option<()> {
        let (table, schema) = self.recoverable_table()?;
        let mut items = self.numbered_items(&schema, count, 3);
        for (number, item) in items.iter_mut().enumerate() {
            let bytes = self.rng.between(180, 195) as usize * 1000;
            let text = match number {
                0 => large_text(number, bytes),
                1 => {
                    // An item of nearly 400 KB leaves no room for an entry in a local index.
                    item.remove("g");
                    large_text(number, 409_300)
                }
                _ => large_ascii(bytes),
            };
            item.insert(LARGE.to_owned(), json!({ "S": text }));
        }
        // It exceeds the size of an item as base64, but not as bytes.
        let mut binary = numbered_key(&schema, 2_000, 3);
        binary.insert(LARGE.to_owned(), json!({ "B": "${repeat:AAr/+4DD:52000}" }));
        self.apply(Operation::Write(Write::single(table, Action::Put(binary))));
        self.through_each_path(table, &schema, &items, usize::MAX);
        self.replace_large_item(table, items.get(1)?.clone())
    }

    /// A restore consumes no capacity (RESTORE-031), so far too little of it must not cost an item.
    pub(super) fn restore_with_little_capacity(&mut self) -> Option<()> {
        self.require(Feature::Overrides)?;
        let overrides = Overrides {
            global: Some(Vec::new()),
            provisions: true,
            ..Overrides::default()
        };
        self.apply(Operation::Restore(Source::Backup(0), None, overrides))?;
        self.apply(Operation::Await)
    }

    /// The two images of its record exceed the size of an item.
    fn replace_large_item(&mut self, table: Name, mut item: Item) -> Option<()> {
        self.require(Feature::IncrementalExports)?;
        let from = self.machine.state.instants.len();
        item.insert(LARGE.to_owned(), json!({ "S": large_text(2, 409_300) }));
        self.quiet_instant(BAND_S);
        self.apply(Operation::Write(Write::single(table, Action::Put(item))));
        self.quiet_instant(PERIOD_S_MIN);
        let period = Scope::Period {
            from,
            to: from + 1,
            has_old_images: true,
        };
        self.apply(Operation::Export(Export::plain(table, period)))
    }

    fn many_items(&mut self, count: u64) -> Option<()> {
        let ((table, schema), width) = (self.recoverable_table()?, self.rng.pick(7, &[150]));
        let mut items = self.numbered_items(&schema, count, width);
        items.first_mut()?.extend(wide_attributes());
        self.through_each_path(table, &schema, &items, 1);
        // The others take all their items into a SYSTEM backup.
        (count < 1_000).then_some(())?;
        // A page of a store that keeps tombstones then has no item. The transaction has the largest size.
        let definition = Definition::of(&schema);
        let deletions = Vec::from_iter(
            items
                .iter()
                .skip(5)
                .filter_map(|it| definition.key(it))
                .map(Action::Delete),
        );
        let (first, others) =
            deletions.split_at_checked(if self.machine.has(Feature::Transactions) {
                100
            } else {
                0
            })?;
        self.apply(Operation::Write(Write::new(
            Route::Transaction { has_token: false },
            table,
            first.to_vec(),
        )));
        self.send_batches(table, others.get(..others.len().checked_sub(5)?)?);
        self.backup(table);
        self.check_past(table, 1)
    }

    fn many_objects(&mut self) -> Option<()> {
        let (schema, _) = self.rng.choose(&self.world.schemas)?;
        let items = self.numbered_items(&schema, 1_010, 1);
        self.import_items(&schema, Encoding::of(Format::Json, None), &items, 1)
    }

    /// The backups come back in the last check of the program.
    fn through_each_path(
        &mut self,
        table: Name,
        schema: &[Attribute],
        items: &[Item],
        format_count: usize,
    ) -> Option<()> {
        self.send_batches(
            table,
            &Vec::from_iter(items.iter().cloned().map(Action::Put)),
        );
        self.quiet_instant(BAND_S);
        // A job that takes several pages gives other clients time.
        if self.machine.has(Feature::Backups) {
            self.amid_deletions(table, CreateBackup(table));
            self.apply(Wait(BAND_S));
        }
        if self.machine.has(Feature::Exports) {
            let is_ion = self.machine.has(Feature::IonExports);
            self.amid_deletions(
                table,
                Operation::Export(Export {
                    is_ion,
                    ..Export::plain(table, Scope::Present)
                }),
            );
            self.apply(Wait(BAND_S));
            self.apply(Operation::Export(Export::plain(table, Scope::Present)));
        }
        // The instant before the burst has to survive whatever a store does with a long log.
        if let Some(&early) = self
            .machine
            .state
            .table(table)?
            .recovery
            .as_ref()
            .and_then(|it| it.instants.first())
        {
            self.recover(table, early);
        }
        self.check_past(table, 0);
        for format in self.rng.sample(self.formats(schema), format_count) {
            let compression = self.compression().filter(|_| format != Format::Csv);
            self.import_items(schema, Encoding::of(format, compression), items, usize::MAX);
        }
        Some(())
    }

    pub(super) fn recover(&mut self, table: Name, instant: Number) {
        let export = Operation::Export(Export::plain(table, Scope::Instant(instant)));
        let restore = Operation::Restore(Source::Instant(table, instant), None, Default::default());
        self.apply_all(self.machine.has(Feature::Exports).then_some(export));
        self.apply_all(self.machine.has(Feature::PointInTime).then_some(restore));
    }

    /// Deletions move the later items of a table to earlier pages. The large ones stay.
    fn amid_deletions(&mut self, table: Name, operation: Operation) -> Option<()> {
        let contents = self.machine.state.table(table)?.history.present();
        let small = contents
            .0
            .iter()
            .filter(|it| it.1.iter().flatten().any(|it| !it.contains_key(LARGE)));
        let deletions =
            Vec::from_iter(small.map(|it| Write::single(table, Action::Delete((*it.0).clone()))));
        let count = (deletions.len() / 2).min(9);
        let writers = Writers {
            writes: self.rng.sample(deletions, count),
            at_once: false,
        };
        self.apply(Operation::Overlap(Box::new(operation), writers))
    }

    pub(super) fn numbered_items(
        &mut self,
        schema: &[Attribute],
        count: u64,
        width: u64,
    ) -> Vec<Item> {
        let [Attribute(name, kind), _] = self.world.index_keys;
        let items = (1_000..1_000 + count).map(|number| {
            let mut item = numbered_key(schema, number, width);
            item.insert(name.to_owned(), plain(kind, 1));
            item
        });
        items.collect()
    }

    pub(super) fn import_items(
        &mut self,
        schema: &[Attribute],
        encoding: Encoding,
        items: &[Item],
        per_object: usize,
    ) -> Option<()> {
        self.require(Feature::Imports)?;
        let prefix = format!("{}/", encoding.format.name());
        // The uploads count as one operation, so that they do not use up the steps of a run.
        for (items, number) in items.chunks(per_object).zip(1_000..) {
            self.machine.attempt(&Operation::Upload(Object::new(
                format!("{prefix}{number}"),
                &encoding,
                items.to_vec(),
            )));
        }
        let files = Files::Under(prefix, encoding);
        let definition = self.imported_definition(schema, &files);
        self.apply(Operation::Import(
            files,
            definition,
            None,
            Options::default(),
        ))?;
        self.apply(Operation::Await)
    }

    fn many_versions(&mut self, count: u64) -> Option<()> {
        let (table, schema) = self.recoverable_table()?;
        for version in 0..count {
            let edits = [("v", Edit::Set(plain("N", version)))].into();
            let update = Action::Update(numbered_key(&schema, 0, 1), edits);
            self.machine
                .attempt(&Operation::Write(Write::single(table, update)));
            if version % 23 == 12 {
                self.batch(table);
                let backup = self.require(Feature::Backups).map(|()| CreateBackup(table));
                self.apply_all(
                    [Wait(BAND_S), Operation::SaveInstant]
                        .into_iter()
                        .chain(backup)
                        .chain([Wait(BAND_S)]),
                );
            }
        }
        self.wait_between_instants(DAY_S + BAND_S);
        self.single_writes(table);
        self.check_past(table, 4);
        Some(())
    }
}
