//! What an import would put into its table.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::State;
use crate::Item;
use crate::definition::Definition;
use crate::history::{Contents, key_id};
use crate::object::{Encoding, Format, Object};
use crate::operation::{Files, Number, Scope};

impl State {
    /// The items of the new table, and whether the files have only valid ones. `None` if that is uncertain, or if none is valid.
    pub fn imported(&self, files: &Files, definition: &Definition) -> Option<(Contents, bool)> {
        let items = match files {
            Files::Under(prefix, encoding) => self.uploaded(prefix, encoding, definition)?,
            Files::OfExport(number) => self.exported(*number)?,
        };
        // Any item of a key may win (IMPORT-014). An invalid one fails the import, which keeps the others (IMPORT-016).
        let (attributes, mut entries, mut is_valid) =
            (definition.attributes(), BTreeMap::new(), true);
        for item in items {
            match definition
                .key(&item)
                .filter(|_| attributes.iter().all(|it| it.admits(&item)))
            {
                Some(key) => entries
                    .entry(key_id(&key))
                    .or_insert((Rc::new(key), Vec::new()))
                    .1
                    .push(Some(Rc::new(item))),
                None => is_valid = false,
            }
        }
        (!entries.is_empty()).then(|| (Contents(entries.into_values().collect()), is_valid))
    }

    pub fn objects_under(&self, prefix: &str) -> impl Iterator<Item = &Object> {
        let objects = self.objects.values();
        objects.filter(move |it| it.key.starts_with(prefix))
    }

    /// The items under a prefix, if all its objects have this encoding.
    fn uploaded(
        &self,
        prefix: &str,
        encoding: &Encoding,
        definition: &Definition,
    ) -> Option<Vec<Item>> {
        // The whole bucket would have the files of exports too.
        (!prefix.is_empty() || self.exports.is_empty()).then_some(())?;
        // No clause says how a cell holds bytes.
        (encoding.format != Format::Csv || definition.attributes().iter().all(|it| it.1 != "B"))
            .then_some(())?;
        let objects = self.objects_under(prefix);
        let lists = objects.map(|it| (it.encoding == *encoding).then(|| it.imported(definition)));
        let lists = Option::<Vec<_>>::from_iter(lists)?;
        let mut items = lists.concat();
        // Only one source says that an empty object is no error (IMPORT-021). As an invalid item, it leaves the status open.
        items.extend(lists.iter().any(Vec::is_empty).then(Item::new));
        Some(items)
    }

    /// The items of a full export, if they are certain.
    fn exported(&self, number: Number) -> Option<Vec<Item>> {
        let export = self.exports.get(number)?;
        let contents = self.exported_items(export);
        let is_full = !matches!(export.request.scope, Scope::Period { .. });
        (is_full && contents.is_certain()).then(|| contents.certain_items().cloned().collect())
    }
}
