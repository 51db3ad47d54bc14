//! Draws the objects that imports read: their folders, names, encodings and items.
//!
//! `imports` and the bursts call it.
//!
//! A *burst* is a scheduled program with much data, or with every variant of one thing.

use lookback_cases::case::files::Compress;

use super::Draw;
use super::imports::ImportSource;
use super::world::Folder;
use crate::attribute::{Attribute, Scalar, numbered_key, with_attributes};
use crate::object::{Encoding, Format, Layout, Object};
use crate::operation::{Files, Operation};
use crate::random::Random;
use crate::{Feature, Item};

/// Objects are named by consecutive numbers from this one. With four digits each, their names sort in numerical order.
const FIRST_OBJECT_NUMBER: u32 = 1_000;

/// The prefixes within a folder. An import of the first also reads the next two.
const PREFIXES: [&str; 4] = ["a", "a/", "ab/", "b/"];
/// An object's name says nothing about its content (IMPORT-025).
#[rustfmt::skip]
const OBJECT_NAMES: [&str; 9] = ["x", "x.json", "x.gz", "x.csv", "deep/er/x", "a b+c%20é", "_x", "9", "10"];
const CSV_DELIMITERS: [char; 6] = [',', ';', '|', ':', '\t', ' '];
/// The attributes of a drawn item that always hold a scalar, and so fit into a cell.
const CSV_ATTRIBUTES: [&str; 3] = ["g", "h", "n"];

impl Draw {
    /// The formats in which the program can import items with these keys.
    pub fn import_formats(&self, schema: &[Attribute]) -> Vec<Format> {
        let mut formats = vec![Format::Json];
        if self.has(Feature::IonImports) {
            formats.push(Format::Ion);
        }
        if self.has(Feature::CsvImports) && schema.iter().all(|key| key.kind != Scalar::B) {
            formats.push(Format::Csv);
        }
        formats
    }

    pub fn compression(&mut self) -> Option<Compress> {
        let zstd = self.has(Feature::ZstdImports).then_some(Compress::Zstd);
        self.rng.one_of(&[None, Some(Compress::Gzip), zstd])
    }

    /// Uploads a few objects into a new or a used folder, and returns what to import.
    pub(super) fn upload(&mut self) -> Option<ImportSource> {
        let number = self.folder_number();
        let folder = self.world.folders.get(number)?.clone();
        let encoding = folder.encoding;
        let prefix = self.prefix_in(number);
        let keys = self.uploaded_keys(&folder.schema);
        let object_count = self.rng.between(1, 3) as usize;
        let has_invalid_items = self.world.has_rejections && self.chance(30);

        let ends = self.rng.sample(OBJECT_NAMES.to_vec(), object_count);
        let mut names: Vec<String> = ends.iter().map(|end| format!("{prefix}{end}")).collect();
        // The whole name of an object is a prefix too (IMPORT-024).
        let mut imported_prefix = if self.chance(10) {
            names.first()?.clone()
        } else {
            prefix.clone()
        };
        // Add an object under an independently chosen prefix, which the import may or may not cover.
        names.push(self.prefix_in(number) + "y");

        let keys_per_object = keys.len().div_ceil(names.len());
        for (name, keys) in names.into_iter().zip(keys.chunks(keys_per_object)) {
            let object = self.object(name, &encoding, keys, has_invalid_items);
            self.apply(Operation::Upload(object));
        }
        let is_plain_json = encoding == Encoding::uncompressed(Format::Json);
        if is_plain_json && self.world.has_rejections && self.chance(60) {
            // This empty object comes first in a listing, as the marker of a folder does.
            let empty = Object::new(format!("{prefix}0"), &encoding, Vec::new());
            self.apply(Operation::Upload(empty));
        }

        // Without a prefix, an import reads the whole bucket (IMPORT-024).
        let has_bucket_alone = self.state().exports.is_empty() && self.world.folders.len() == 1;
        if has_bucket_alone && self.maybe(Feature::ImportOptions, 30) {
            imported_prefix.clear();
        }
        Some(ImportSource {
            files: Files::under(imported_prefix, encoding),
            schema: folder.schema,
        })
    }

    /// The number of a new folder, or of one that has objects from earlier imports.
    fn folder_number(&mut self) -> usize {
        let count = self.world.folders.len();
        if count > 0 && self.chance(30) {
            return self.rng.position_below(count);
        }
        let schema = self.any_schema();
        let encoding = self.encoding(&schema);
        self.world.folders.push(Folder { encoding, schema });
        count
    }

    fn prefix_in(&mut self, folder: usize) -> String {
        format!("in{folder}/{}", self.rng.one_of(&PREFIXES))
    }

    fn encoding(&mut self, schema: &[Attribute]) -> Encoding {
        let formats = self.import_formats(schema);
        let format = self.rng.one_of(&formats);
        let mut encoding = Encoding::new(format, self.compression());
        if format == Format::Csv {
            encoding.delimiter = self.perhaps_one_of(50, &CSV_DELIMITERS);
            if self.chance(30) {
                let columns = schema.iter().map(|key| key.name).chain(["a", "b", "g"]);
                encoding.header_list = Some(self.rng.shuffled(columns.collect()));
            }
        }
        encoding
    }

    /// The usual keys of a schema and a few new ones, in random order. Some may come twice.
    fn uploaded_keys(&mut self, schema: &[Attribute]) -> Vec<Item> {
        let mut keys = self.world.keys(schema).to_vec();
        for _ in 0..4 {
            keys.push(numbered_key(schema, self.rng.between(100, 100_000), 1));
        }
        if self.chance(35) {
            keys.extend(self.rng.sample(keys.clone(), 6));
        }
        self.rng.shuffled(keys)
    }

    /// An object with an item for each key. If it `may_be_invalid`, it usually has an item without a key in its middle.
    fn object(
        &mut self,
        name: String,
        encoding: &Encoding,
        keys: &[Item],
        may_be_invalid: bool,
    ) -> Object {
        let format = encoding.format;
        let mut items: Vec<Item> = keys
            .iter()
            .map(|key| self.uploaded_item(key, format))
            .collect();
        if may_be_invalid && self.chance(60) {
            let invalid = with_attributes(&Item::new(), [("a", Scalar::S.value("no key"))]);
            items.insert(items.len() / 2, invalid);
        }
        let several_parts = match encoding.compression {
            Some(Compress::Zstd) => Feature::ZstdFrames,
            _ => Feature::GzipMembers,
        };
        let mut object = Object::new(name, encoding, items);
        object.layout = Layout {
            reverses_columns: self.chance(50),
            ends_rows_with_crlf: self.chance(30),
            omits_last_line_feed: self.chance(15),
            escapes_all: self.chance(30),
            is_flushed: self.maybe(several_parts, 30),
        };
        object
    }

    /// An item that this format can hold.
    pub fn uploaded_item(&mut self, key: &Item, format: Format) -> Item {
        let mut item = self.item(key);
        if format == Format::Csv {
            item.retain(|name, _| {
                key.contains_key(name) || CSV_ATTRIBUTES.contains(&name.as_str())
            });
        }
        // Strings cause the most parser errors, so add up to two more.
        for name in ["a", self.attribute_name()] {
            let text = self.scalar(Scalar::S);
            item.entry(name).or_insert(text);
        }
        item
    }

    pub fn upload_in_one_object(&mut self, encoding: Encoding, items: &[Item]) -> Option<Files> {
        self.upload_items(encoding, items, usize::MAX)
    }

    /// Uploads the items of a burst, `per_object` in each object, into a folder that is named after their format.
    pub fn upload_items(
        &mut self,
        encoding: Encoding,
        items: &[Item],
        per_object: usize,
    ) -> Option<Files> {
        self.require(Feature::Imports)?;
        let prefix = format!("{}/", encoding.format.name());
        for (chunk, number) in items.chunks(per_object).zip(FIRST_OBJECT_NUMBER..) {
            let object = Object::new(format!("{prefix}{number}"), &encoding, chunk.to_vec());
            self.apply_uncounted(&Operation::Upload(object));
        }
        Some(Files::under(prefix, encoding))
    }
}
