//! Draws uploads and their imports.

use lookback_cases::case::files::Compress;
use serde_json::json;

use super::Draw;
use super::values::numbered_key;
use crate::definition::{Attribute, Definition};
use crate::object::Format;
use crate::object::{Encoding, Layout, Object};
use crate::operation::{Files, Name, Operation};
use crate::{Feature, Item};

/// Within a folder. An import of the first also reads the next two.
const PREFIXES: [&str; 4] = ["a", "a/", "ab/", "b/"];
/// An object's name says nothing about its content (IMPORT-025).
const NAMES: [&str; 9] = [
    "x",
    "x.json",
    "x.gz",
    "x.csv",
    "deep/er/x",
    "a b+c%20é",
    "_x",
    "9",
    "10",
];

impl Draw {
    pub(super) fn formats(&self, schema: &[Attribute]) -> Vec<Format> {
        let has_csv = self.machine.has(Feature::CsvImports) && schema.iter().all(|it| it.1 != "B");
        let formats = [
            (Format::Json, true),
            (Format::Ion, self.machine.has(Feature::IonImports)),
            (Format::Csv, has_csv),
        ];
        formats
            .into_iter()
            .filter(|it| it.1)
            .map(|it| it.0)
            .collect()
    }

    pub(super) fn compression(&mut self) -> Option<Compress> {
        let zstd = self.require(Feature::ZstdImports).map(|()| Compress::Zstd);
        self.rng.pick(None, &[Some(Compress::Gzip), zstd])
    }

    /// The number of a folder, which may have objects from earlier imports.
    fn folder(&mut self) -> Option<usize> {
        let count = self.world.folders.len();
        if count > 0 && self.chance(30) {
            return Some(self.rng.below(count as u64) as usize);
        }
        let (schema, _) = self.rng.choose(&self.world.schemas)?;
        let mut encoding =
            Encoding::of(self.rng.choose(&self.formats(&schema))?, self.compression());
        if encoding.format == Format::Csv {
            encoding.delimiter = self
                .rng
                .choose(&[',', ';', '|', ':', '\t', ' '])
                .filter(|_| self.chance(50));
            let columns = schema
                .iter()
                .map(|it| it.0)
                .chain(["a", "b", "g"])
                .collect();
            encoding.header_list = self
                .chance(30)
                .then(|| self.rng.sample(columns, usize::MAX));
        }
        self.world.folders.push((encoding, schema));
        Some(count)
    }

    pub(super) fn row(&mut self, key: &Item, format: Format) -> Item {
        let mut item = self.item(key);
        if format == Format::Csv {
            item.retain(|name, _| {
                key.contains_key(name) || ["g", "h", "n"].contains(&name.as_str())
            });
        }
        // Parsers go wrong on text most.
        for name in ["a", self.attribute_name()] {
            item.entry(name).or_insert(self.scalar("S"));
        }
        item
    }

    /// Uploads a few objects. Returns what to import, and its key schema.
    pub(super) fn upload(&mut self) -> Option<(Files, Vec<Attribute>)> {
        let folder = self.folder()?;
        let (encoding, schema) = self.world.folders.get(folder)?.clone();
        let prefix = format!("in{folder}/{}", self.rng.choose(&PREFIXES)?);
        let mut keys = self.world.keys(&schema).to_vec();
        keys.extend((0..4).map(|_| numbered_key(&schema, self.rng.between(100, 100_000), 1)));
        if self.chance(35) {
            keys.extend(self.rng.sample(keys.clone(), 6));
        }
        let (keys, count) = (
            self.rng.sample(keys, usize::MAX),
            self.rng.between(1, 3) as usize,
        );
        let has_invalid_item = self.world.has_rejections && self.chance(30);
        let mut names = Vec::from_iter(
            self.rng
                .sample(NAMES.to_vec(), count)
                .iter()
                .map(|it| format!("{prefix}{it}")),
        );
        // The whole name of an object is a prefix too (IMPORT-024).
        let whole_name = names.first().filter(|_| self.chance(10)).cloned();
        // One object may lie beside the prefix.
        names.extend(
            self.rng
                .choose(&PREFIXES)
                .map(|it| format!("in{folder}/{it}y")),
        );
        for (keys, name) in keys.chunks(keys.len().div_ceil(names.len())).zip(names) {
            let mut items = Vec::from_iter(keys.iter().map(|it| self.row(it, encoding.format)));
            if has_invalid_item && self.chance(60) {
                items.insert(
                    items.len() / 2,
                    Item::from_iter([("a".to_owned(), json!({ "S": "no key" }))]),
                );
            }
            let layout = Layout {
                reverses_columns: self.chance(50),
                ends_rows_with_crlf: self.chance(30),
                omits_last_line_feed: self.chance(15),
                escapes_all: self.chance(30),
                is_flushed: match encoding.compression {
                    Some(Compress::Zstd) => self.maybe(Feature::ZstdFrames, 30),
                    _ => self.maybe(Feature::GzipMembers, 30),
                },
            };
            self.apply(Operation::Upload(Object {
                layout,
                ..Object::new(name, &encoding, items)
            }));
        }
        if encoding == Encoding::of(Format::Json, None)
            && self.world.has_rejections
            && self.chance(60)
        {
            // Its name comes first in a listing, as that of a folder marker does.
            self.apply(Operation::Upload(Object::new(
                format!("{prefix}0"),
                &encoding,
                Vec::new(),
            )));
        }
        // Without a prefix, an import reads the whole bucket (IMPORT-024).
        let state = &self.machine.state;
        let is_alone = state.exports.is_empty() && self.world.folders.len() == 1;
        let prefix = match is_alone && self.maybe(Feature::ImportOptions, 30) {
            true => String::new(),
            false => whole_name.unwrap_or(prefix),
        };
        Some((Files::Under(prefix, encoding), schema))
    }

    /// May give one of the objects of an import other items with the same keys. It usually repairs one that has an invalid item.
    fn overwrite_object(&mut self, files: &Files, definition: &Definition) -> Option<()> {
        let Files::Under(prefix, encoding) = files else {
            return None;
        };
        let is_invalid =
            |object: &Object| object.items.iter().any(|it| definition.key(it).is_none());
        let objects = self.machine.state.objects.values();
        let mut object = objects
            .filter(|it| it.key.starts_with(prefix))
            .max_by_key(|it| is_invalid(it))?
            .clone();
        self.chance(if is_invalid(&object) { 60 } else { 12 })
            .then_some(())?;
        let keys = object.items.iter().filter_map(|it| definition.key(it));
        object.items = keys.map(|it| self.row(&it, encoding.format)).collect();
        self.apply(Operation::Upload(object))
    }

    fn exported_files(&mut self) -> Option<(Files, Vec<Attribute>)> {
        let state = &self.machine.state;
        let number = self.rng.below(state.exports.len() as u64) as usize;
        let export = state
            .exports
            .get(number)
            .filter(|it| it.records.is_none())?;
        let is_readable = self.machine.is_described(number)
            && (!export.request.is_ion || self.machine.has(Feature::IonImports));
        let schema = &state
            .tables
            .get(export.snapshot.table)?
            .shape
            .definition
            .keys;
        is_readable.then(|| (Files::OfExport(number), schema.clone()))
    }

    /// An imported table has no local index (IMPORT-002).
    pub(super) fn imported_definition(
        &mut self,
        schema: &[Attribute],
        files: &Files,
    ) -> Definition {
        let is_csv = matches!(files, Files::Under(_, it) if it.format == Format::Csv);
        let mut definition = self.definition(schema);
        definition
            .indexes
            .retain(|it| !(it.is_local || is_csv && it.keys.iter().any(|it| it.1 == "B")));
        definition
    }

    /// One import, or two that run side by side.
    pub(super) fn import(&mut self, _: Name) -> Option<()> {
        self.require(Feature::Imports)?;
        let mut target = self.chance(45).then(|| self.target(None)).flatten();
        let sources = Vec::from_iter((0..self.rng.pick(1, &[2, 2])).filter_map(|_| {
            self.exported_files()
                .filter(|_| self.chance(30))
                .or_else(|| self.upload())
        }));
        for (files, schema) in sources {
            let (definition, name) = (self.imported_definition(&schema, &files), target.take());
            let options = self
                .machine
                .any_options(&mut self.rng, Feature::ImportOptions);
            let import = |name| Operation::Import(files.clone(), definition.clone(), name, options);
            self.apply(import(name));
            let token = self.machine.token_count;
            if self.overwrite_object(&files, &definition).is_some() {
                // Users try again under the same name.
                let name = name.filter(|it| self.remove_table(it).is_some());
                self.apply(import(name));
            } else if name.is_some() && self.chance(40) {
                self.repeat_after_writes(token);
            }
        }
        Some(())
    }
}
