//! Generates the S3 objects that imports read: their names, encodings and items. `imports`, `retries` and the bursts
//! call it.
//!
//! A random object has a name such as `in0/ab/x.json`. It consists of a [`UploadFolder`], whose objects share one
//! encoding and one key schema, one of [`PREFIXES`], and one of [`OBJECT_NAMES`].

use lookback_case_format::case::files::Compress;
use lookback_machine::attribute::{Attribute, Scalar, numbered_key, with_attributes};
use lookback_machine::object::{FileLayout, ImportEncoding, ImportFormat, Object};
use lookback_machine::operation::{ImportFiles, Operation};
use lookback_machine::random::Random;
use lookback_machine::{Feature, Item};

use super::Generator;
use super::imports::ImportSource;
use super::world::UploadFolder;

/// Objects are named by consecutive numbers from this one. With four digits each, their names sort in numerical order.
const FIRST_OBJECT_NUMBER: usize = 1_000;

/// The prefixes within a folder. An import of the first also reads the next two.
const PREFIXES: [&str; 4] = ["a", "a/", "ab/", "b/"];
/// The last parts of names. A service must not guess the format or the compression from them (clause IMPORT-025).
#[rustfmt::skip]
const OBJECT_NAMES: [&str; 9] = ["x", "x.json", "x.gz", "x.csv", "deep/er/x", "a b+c%20é", "_x", "9", "10"];
const CSV_DELIMITERS: [char; 6] = [',', ';', '|', ':', '\t', ' '];
/// The attributes of a generated item that always hold a scalar, and so fit into a cell.
const CSV_ATTRIBUTES: [&str; 3] = ["g", "h", "n"];
/// How many keys an upload has beside the usual ones of its schema, and how many of its keys may come twice.
const NEW_KEY_COUNT: usize = 4;
const DUPLICATE_KEY_COUNT: usize = 6;

impl Generator {
    /// The formats in which the program can import items with these keys.
    pub fn import_formats(&self, schema: &[Attribute]) -> Vec<ImportFormat> {
        let mut formats = vec![ImportFormat::Json];
        if self.has(Feature::IonImports) {
            formats.push(ImportFormat::Ion);
        }
        if self.has(Feature::CsvImports) && schema.iter().all(|key| key.kind != Scalar::B) {
            formats.push(ImportFormat::Csv);
        }
        formats
    }

    pub fn any_compression(&mut self) -> Option<Compress> {
        let zstd = self.has(Feature::ZstdImports).then_some(Compress::Zstd);
        self.rng.one_of(&[None, Some(Compress::Gzip), zstd])
    }

    /// Uploads a few objects into a new or a used folder, and returns what to import.
    pub(super) fn upload(&mut self) -> Option<ImportSource> {
        let folder_number = self.choose_folder();
        let UploadFolder { encoding, schema } = self.world.folders.get(folder_number)?.clone();
        let prefix = self.prefix_in(folder_number);
        let keys = self.uploaded_keys(&schema);
        let object_count = self.rng.between(1, 3) as usize;
        let has_invalid_items = self.world.has_rejections && self.rng.chance(30);

        let mut names = Vec::new();
        for last_part in self.rng.sample(OBJECT_NAMES.to_vec(), object_count) {
            names.push(format!("{prefix}{last_part}"));
        }
        // The whole name of an object is a prefix too (clause IMPORT-024).
        let imports_one_name = self.rng.chance(10);
        let mut imported_prefix = if imports_one_name { names.first()?.clone() } else { prefix.clone() };
        // Add an object under an independently chosen prefix, which the import may or may not cover.
        names.push(self.prefix_in(folder_number) + "y");

        let keys_per_object = keys.len().div_ceil(names.len());
        for (name, keys) in names.into_iter().zip(keys.chunks(keys_per_object)) {
            let object = self.any_object(name, &encoding, keys, has_invalid_items);
            self.apply(Operation::Upload(object));
        }
        self.perhaps_upload_empty_object(&prefix, &encoding);

        // Without a prefix, an import reads the whole bucket, which therefore must hold nothing but this folder.
        let is_alone_in_bucket = self.state().exports.is_empty() && self.world.folders.len() == 1;
        if is_alone_in_bucket && self.percent_chance_if(Feature::ImportOptions, 30) {
            imported_prefix.clear();
        }
        Some(ImportSource { files: ImportFiles::under(imported_prefix, encoding), schema })
    }

    /// May upload an empty object that comes first in a listing of the prefix, as the marker of an S3 folder does.
    fn perhaps_upload_empty_object(&mut self, prefix: &str, encoding: &ImportEncoding) {
        let is_plain_json = *encoding == ImportEncoding::uncompressed(ImportFormat::Json);
        if is_plain_json && self.world.has_rejections && self.rng.chance(60) {
            let empty = Object::new(format!("{prefix}0"), encoding, Vec::new());
            self.apply(Operation::Upload(empty));
        }
    }

    /// The number of a new folder, or of one that has objects from earlier imports.
    fn choose_folder(&mut self) -> usize {
        let count = self.world.folders.len();
        if count > 0 && self.rng.chance(30) {
            return self.rng.position_below(count);
        }
        let schema = self.any_schema();
        let encoding = self.any_encoding(&schema);
        self.world.folders.push(UploadFolder { encoding, schema });
        count
    }

    fn prefix_in(&mut self, folder: usize) -> String {
        format!("in{folder}/{}", self.rng.one_of(&PREFIXES))
    }

    fn any_encoding(&mut self, schema: &[Attribute]) -> ImportEncoding {
        let formats = self.import_formats(schema);
        let format = self.rng.one_of(&formats);
        let mut encoding = ImportEncoding::new(format, self.any_compression());
        if format == ImportFormat::Csv {
            encoding.delimiter = self.perhaps_one_of(50, &CSV_DELIMITERS);
            if self.rng.chance(30) {
                let columns = schema.iter().map(|key| key.name).chain(["a", "b", "g"]);
                encoding.header_list = Some(self.rng.shuffled(columns.collect()));
            }
        }
        encoding
    }

    /// The usual keys of a schema and a few new ones, in random order. Some may come twice.
    fn uploaded_keys(&mut self, schema: &[Attribute]) -> Vec<Item> {
        let mut keys = self.world.keys(schema).to_vec();
        let per_partition = 1;
        for _ in 0..NEW_KEY_COUNT {
            let number = self.rng.between(100, 100_000);
            keys.push(numbered_key(schema, number, per_partition));
        }
        if self.rng.chance(35) {
            keys.extend(self.rng.sample(keys.clone(), DUPLICATE_KEY_COUNT));
        }
        self.rng.shuffled(keys)
    }

    /// An object with an item for each key. If it `may_be_invalid`, it usually has an item without a key in its middle.
    fn any_object(&mut self, name: String, encoding: &ImportEncoding, keys: &[Item], may_be_invalid: bool) -> Object {
        let format = encoding.format;
        let mut items: Vec<Item> = keys.iter().map(|key| self.uploaded_item(key, format)).collect();
        if may_be_invalid && self.rng.chance(60) {
            let invalid = with_attributes(&Item::new(), [("a", Scalar::S.value("no key"))]);
            items.insert(items.len() / 2, invalid);
        }
        // A flushed object is compressed in several parts, which a service may not support.
        let feature_of_parts = match encoding.compression {
            Some(Compress::Zstd) => Feature::ZstdFrames,
            _ => Feature::GzipMembers,
        };
        let mut object = Object::new(name, encoding, items);
        object.layout = FileLayout {
            reverses_columns: self.rng.chance(50),
            ends_rows_with_crlf: self.rng.chance(30),
            omits_last_line_feed: self.rng.chance(15),
            escapes_all: self.rng.chance(30),
            is_flushed: self.percent_chance_if(feature_of_parts, 30),
        };
        object
    }

    /// An item that this format can hold.
    pub fn uploaded_item(&mut self, key: &Item, format: ImportFormat) -> Item {
        let mut item = self.any_item(key);
        if format == ImportFormat::Csv {
            item.retain(|name, _| key.contains_key(name) || CSV_ATTRIBUTES.contains(&name.as_str()));
        }
        // Strings cause the most parser errors, so add up to two more.
        for name in ["a", self.any_attribute_name()] {
            let text = self.any_scalar(Scalar::S);
            item.entry(name).or_insert(text);
        }
        item
    }

    /// Uploads the items, `per_object` in each object, into a folder that is named after their format. `None` if the
    /// program has no imports.
    pub fn upload_items(&mut self, encoding: ImportEncoding, items: &[Item], per_object: usize) -> Option<ImportFiles> {
        if !self.has(Feature::Imports) {
            return None;
        }
        let prefix = format!("{}/", encoding.format.name());
        for (position, chunk) in items.chunks(per_object).enumerate() {
            let number = FIRST_OBJECT_NUMBER + position;
            let object = Object::new(format!("{prefix}{number}"), &encoding, chunk.to_vec());
            self.apply_uncounted(&Operation::Upload(object));
        }
        Some(ImportFiles::under(prefix, encoding))
    }
}
