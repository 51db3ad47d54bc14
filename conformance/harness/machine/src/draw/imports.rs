//! Generates imports for the random programs of `draw`. An import reads new uploads, the files of an export, or the items of a burst.
//!
//! A *burst* is a scheduled program with much data, or with every variant of one thing.

use super::{Draw, Drawn};
use crate::attribute::{Attribute, Scalar};
use crate::definition::{Definition, Index};
use crate::object::{Encoding, Format, Object};
use crate::operation::{Files, Import, Name, Operation};
use crate::random::Random;
use crate::{Feature, Item};

/// Files that can be imported, and the keys that their items have.
pub(super) struct ImportSource {
    pub files: Files,
    pub schema: Vec<Attribute>,
}

impl Draw {
    /// Starts one import, or two that run side by side. Later operations may use the table of the first.
    pub fn imports(&mut self) -> Drawn {
        self.require(Feature::Imports)?;
        let mut name = if self.chance(45) {
            self.free_name(None)
        } else {
            None
        };
        // All uploads come first, because an upload waits for running imports.
        let count = self.rng.one_of(&[1, 2, 2]);
        let sources: Vec<ImportSource> = (0..count).filter_map(|_| self.import_source()).collect();
        for source in sources {
            let import = self.any_import(source, name.take());
            self.import_and_perhaps_again(import);
        }
        Some(())
    }

    fn import_source(&mut self) -> Option<ImportSource> {
        match self.exported_files() {
            Some(source) if self.chance(30) => Some(source),
            _ => self.upload(),
        }
    }

    /// The files of some export, if they can be imported.
    fn exported_files(&mut self) -> Option<ImportSource> {
        let state = &self.machine.state;
        let number = self.rng.position_below(state.exports.len());
        let export = state.exports.get(number)?;
        let has_format = export.request.format != Format::Ion || self.has(Feature::IonImports);
        if export.records.is_some() || !state.is_described(number) || !has_format {
            return None;
        }
        Some(ImportSource {
            files: Files::OfExport(number),
            schema: state.table_of(export.snapshot).definition().keys.clone(),
        })
    }

    /// An import with drawn indexes and options.
    pub(super) fn any_import(&mut self, source: ImportSource, name: Option<Name>) -> Import {
        let index_percent = self.world.index_percent;
        Import {
            definition: self.imported_definition(&source.files, &source.schema, index_percent),
            options: self
                .machine
                .state
                .any_options(&mut self.rng, Feature::ImportOptions),
            files: source.files,
            name,
        }
    }

    /// Starts an import. Then it may change one of the objects and import them anew, or repeat the request.
    fn import_and_perhaps_again(&mut self, mut import: Import) {
        self.apply(Operation::Import(import.clone()));
        let token = self.latest_token();
        if self.overwrite_object(&import).is_some() {
            // Reuse the table name, as a user would. If the first table cannot be deleted, import under a generated name.
            if let Some(name) = import.name
                && self.remove_table(name).is_none()
            {
                import.name = None;
            }
            self.apply(Operation::Import(import));
        } else if import.name.is_some() && self.chance(40) {
            self.repeat_after_writes(token);
        }
    }

    /// May overwrite one object of an import with different items that have the same keys. It prefers an object with an invalid item, and
    /// the new version omits that item. Returns `None` if nothing was overwritten.
    fn overwrite_object(&mut self, import: &Import) -> Drawn {
        let Files::Uploaded(location) = &import.files else {
            return None;
        };
        let key_of = |item: &Item| import.definition.key(item);
        let is_invalid = |object: &Object| object.items.iter().any(|item| key_of(item).is_none());
        let objects = self.state().objects_under(&location.prefix);
        let mut object = objects.max_by_key(|object| is_invalid(object))?.clone();
        let percent = if is_invalid(&object) { 60 } else { 12 };
        if !self.chance(percent) {
            return None;
        }
        let keys = object.items.iter().filter_map(key_of);
        let format = location.encoding.format;
        object.items = keys.map(|key| self.uploaded_item(&key, format)).collect();
        self.apply(Operation::Upload(object))
    }

    /// The definition of a table for these files, which has each possible index with this chance.
    fn imported_definition(
        &mut self,
        files: &Files,
        schema: &[Attribute],
        index_percent: u32,
    ) -> Definition {
        let mut definition = self.definition(schema, index_percent);
        // An imported table has no local index (IMPORT-002).
        definition.indexes.retain(|index| !index.is_local);
        if let Files::Uploaded(location) = files
            && location.encoding.format == Format::Csv
        {
            definition.indexes.retain(|index| !has_binary_key(index));
        }
        definition
    }

    /// Uploads these items in one object, imports them, and compares the table.
    pub fn import_items(
        &mut self,
        schema: &[Attribute],
        encoding: Encoding,
        items: &[Item],
    ) -> Drawn {
        let files = self.upload_in_one_object(encoding, items)?;
        self.import_and_await(files, schema, self.world.index_percent)
    }

    /// Imports files into a table that has each possible index with this chance, and compares it.
    pub fn import_and_await(
        &mut self,
        files: Files,
        schema: &[Attribute],
        index_percent: u32,
    ) -> Drawn {
        let definition = self.imported_definition(&files, schema, index_percent);
        self.apply(Operation::Import(Import::plain(files, definition)))?;
        self.apply(Operation::Await)
    }
}

/// CSV imports avoid such indexes, because no known rule of DynamoDB says how CSV encodes binary values.
fn has_binary_key(index: &Index) -> bool {
    index.keys.iter().any(|key| key.kind == Scalar::B)
}
