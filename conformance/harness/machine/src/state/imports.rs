//! Predicts which items an import puts into its table, for the state machine's comparison of that table.
//!
//! A result is *uncertain* if correct services may differ in it.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::MachineState;
use crate::Item;
use crate::attribute::Scalar;
use crate::canonical::key_id;
use crate::contents::{KeyEntry, TableContents};
use crate::definition::Definition;
use crate::object::{ImportFormat, Object};
use crate::operation::{Import, ImportFiles, Location, Number};

/// The expected result of an import.
pub struct Imported {
    pub contents: TableContents,
    /// Whether the files have only valid items, so that the import has to complete.
    pub is_valid: bool,
}

impl MachineState {
    /// The result of an import. `None` if that is uncertain, or if no item is valid.
    pub fn imported(&self, import: &Import) -> Option<Imported> {
        let definition = &import.definition;
        let items = match &import.files {
            ImportFiles::Uploaded(location) => self.uploaded_items(location, definition)?,
            ImportFiles::OfExport(number) => self.certain_items_of_export(*number)?,
        };
        let mut entries = BTreeMap::new();
        let mut is_valid = true;
        for item in items {
            let valid_key = definition.key(&item).filter(|_| definition.admits(&item));
            let Some(key) = valid_key else {
                // An invalid item fails the import, but the table keeps the others (IMPORT-016).
                is_valid = false;
                continue;
            };
            let entry =
                entries.entry(key_id(&key)).or_insert_with(|| KeyEntry { key: Rc::new(key), candidates: Vec::new() });
            // Of several items with one key, any may win (IMPORT-014).
            entry.candidates.push(Some(Rc::new(item)));
        }
        if entries.is_empty() {
            return None;
        }
        let contents = TableContents { entries: entries.into_values().collect() };
        Some(Imported { contents, is_valid })
    }

    pub fn objects_under(&self, prefix: &str) -> impl Iterator<Item = &Object> {
        let objects = self.objects.values();
        objects.filter(move |object| object.key.starts_with(prefix))
    }

    /// The items of the objects under a prefix. `None` if it is not known how an import reads them.
    fn uploaded_items(&self, location: &Location, definition: &Definition) -> Option<Vec<Item>> {
        // An import of the whole bucket would read the files of exports too.
        if location.prefix.is_empty() && !self.exports.is_empty() {
            return None;
        }
        // The encoding of binary values in CSV is not documented.
        let has_binary_key = definition.attributes().iter().any(|it| it.kind == Scalar::B);
        if location.encoding.format == ImportFormat::Csv && has_binary_key {
            return None;
        }
        let mut items = Vec::new();
        for object in self.objects_under(&location.prefix) {
            if object.encoding != location.encoding {
                return None;
            }
            if object.items.is_empty() {
                // Only one source says that an empty object is no error (IMPORT-021). It counts as an invalid item, so
                // that the import may complete or fail.
                items.push(Item::new());
            }
            items.extend(object.imported(definition));
        }
        Some(items)
    }

    /// `None` unless it is a full export whose items are all certain.
    fn certain_items_of_export(&self, number: Number) -> Option<Vec<Item>> {
        let export = self.exports.get(number)?;
        let contents = self.exported_items(export);
        if export.request.scope.is_incremental() || !contents.is_certain() {
            return None;
        }
        Some(contents.certain_items().cloned().collect())
    }
}
