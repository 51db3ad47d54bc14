//! Generates imports for random programs. An import reads newly uploaded objects (see `uploads`), the files of an
//! earlier export, or items that the caller provides. The `deck` of usual programs, `retries` and the bursts call it.

use lookback_machine::attribute::{Attribute, Scalar};
use lookback_machine::definition::{Definition, IndexDefinition};
use lookback_machine::object::{ImportEncoding, ImportFormat, Object};
use lookback_machine::operation::{Import, ImportFiles, Name, Operation};
use lookback_machine::random::Random;
use lookback_machine::{Feature, Item};

use super::Generator;

/// So many items in each object puts them all into one.
pub(super) const ALL_IN_ONE_OBJECT: usize = usize::MAX;

/// Files that can be imported, and the keys that their items have.
pub(super) struct ImportSource {
    pub files: ImportFiles,
    pub schema: Vec<Attribute>,
}

impl Generator {
    /// Starts one import, or two that run side by side. Later operations may use the table of the first.
    pub fn start_imports(&mut self) {
        if !self.has(Feature::Imports) {
            return;
        }
        // The table of an import without a name is only compared.
        let mut name = None;
        if self.rng.chance(45) {
            name = self.free_name(None);
        }
        // All uploads come first, because an upload waits for running imports.
        let import_count = self.rng.one_of(&[1, 2, 2]);
        let mut sources = Vec::new();
        for _ in 0..import_count {
            sources.extend(self.import_source());
        }
        for source in sources {
            // Only the first import gets the name.
            let import = self.any_import(source, name.take());
            self.import_and_perhaps_again(import);
        }
    }

    fn import_source(&mut self) -> Option<ImportSource> {
        match self.exported_files() {
            Some(source) if self.rng.chance(30) => Some(source),
            _ => self.upload(),
        }
    }

    /// The files of some export, if they can be imported.
    fn exported_files(&mut self) -> Option<ImportSource> {
        let state = &self.machine.state;
        let number = self.rng.position_below(state.exports.len());
        let export = state.exports.get(number)?;
        let has_incremental_records = export.records.is_some();
        // The program learns where the files are from the description of the export, which the service keeps only for a
        // while.
        let is_still_described = state.is_export_still_described(number);
        let can_import_format = export.request.format != ImportFormat::Ion || self.has(Feature::IonImports);
        if has_incremental_records || !is_still_described || !can_import_format {
            return None;
        }
        Some(ImportSource {
            files: ImportFiles::OfExport(number),
            schema: state.table_of(export.snapshot).definition().keys.clone(),
        })
    }

    /// An import with generated indexes and options.
    pub(super) fn any_import(&mut self, source: ImportSource, name: Option<Name>) -> Import {
        let index_percent = self.world.index_percent;
        Import {
            definition: self.imported_definition(&source.files, &source.schema, index_percent),
            options: self.any_options(Feature::ImportOptions),
            files: source.files,
            name,
        }
    }

    /// Starts an import. Then it may change one of the objects and import them anew, or repeat the request.
    fn import_and_perhaps_again(&mut self, mut import: Import) {
        self.apply(Operation::Import(import.clone()));
        let token = self.latest_token();
        let is_overwritten = self.perhaps_overwrite_object(&import);
        if is_overwritten {
            // Reuse the table name, as a user would. If the first table cannot be deleted, import under a generated
            // name.
            if let Some(name) = import.name
                && !self.remove_table(name)
            {
                import.name = None;
            }
            self.apply(Operation::Import(import));
        } else if import.name.is_some() && self.rng.chance(40) {
            self.repeat_after_writes(token);
        }
    }

    /// May overwrite one object of an import with different items that have the same keys, and returns whether it did.
    ///
    /// It prefers an object with an invalid item, which the new version omits. That is how a user repairs a failed
    /// import.
    fn perhaps_overwrite_object(&mut self, import: &Import) -> bool {
        let ImportFiles::Uploaded(location) = &import.files else {
            return false;
        };
        let objects = self.state().objects_under(&location.prefix);
        // This is the last invalid object, or the last object if all are valid.
        let preferred = objects.max_by_key(|object| has_invalid_item(object, &import.definition));
        let Some(mut object) = preferred.cloned() else {
            return false;
        };
        let is_invalid = has_invalid_item(&object, &import.definition);
        let overwrite_percent = if is_invalid { 60 } else { 12 };
        if !self.rng.chance(overwrite_percent) {
            return false;
        }

        let mut new_items = Vec::new();
        for item in &object.items {
            if let Some(key) = import.definition.key(item) {
                new_items.push(self.uploaded_item(&key, location.encoding.format));
            }
        }
        object.items = new_items;
        self.try_apply(Operation::Upload(object))
    }

    /// The definition of a table for these files, which has each possible index with a probability of `index_percent`.
    fn imported_definition(&mut self, files: &ImportFiles, schema: &[Attribute], index_percent: u32) -> Definition {
        let mut definition = self.any_definition(schema, index_percent);
        // An imported table has no local index (IMPORT-002).
        definition.indexes.retain(|index| !index.is_local);
        if let ImportFiles::Uploaded(location) = files
            && location.encoding.format == ImportFormat::Csv
        {
            definition.indexes.retain(|index| !has_binary_key(index));
        }
        definition
    }

    /// Uploads these items in one object, imports them, and compares the table.
    pub fn import_items(&mut self, schema: &[Attribute], encoding: ImportEncoding, items: &[Item]) {
        if let Some(files) = self.upload_items(encoding, items, ALL_IN_ONE_OBJECT) {
            self.import_and_await(files, schema, self.world.index_percent);
        }
    }

    /// Imports files into a table that has each possible index with a probability of `index_percent`, and compares it.
    pub fn import_and_await(&mut self, files: ImportFiles, schema: &[Attribute], index_percent: u32) {
        let definition = self.imported_definition(&files, schema, index_percent);
        if self.try_apply(Operation::Import(Import::plain(files, definition))) {
            self.apply(Operation::Await);
        }
    }
}

/// Whether an object has an item without a valid key.
fn has_invalid_item(object: &Object, table: &Definition) -> bool {
    object.items.iter().any(|item| table.key(item).is_none())
}

/// CSV imports avoid such indexes, because no known rule of DynamoDB says how CSV encodes binary values.
fn has_binary_key(index: &IndexDefinition) -> bool {
    index.keys.iter().any(|key| key.kind == Scalar::B)
}
