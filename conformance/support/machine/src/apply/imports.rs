//! Imports of uploaded objects, and of the files of exports.

use std::collections::BTreeMap;
use std::rc::Rc;

use serde_json::json;

use super::{WITHIN_S, call, full_name, variable};
use crate::machine::definition::Definition;
use crate::machine::history::{Contents, key_id};
use crate::machine::object::{Encoding, Object};
use crate::machine::operation::{Files, Name, Number, Scope};
use crate::machine::state::{Job, Shape};
use crate::machine::{Item, Machine};
use crate::recovery::situation::Path;
use crate::recovery::{Format, merged};
use crate::story::BUCKET;

impl Machine {
    pub(super) fn upload(&mut self, object: &Object) -> Option<()> {
        let step = object.step(self.ion_line);
        // A reader may take an object with a zero among its first bytes for UTF-16.
        let start = step
            .get("text")
            .or(step.pointer("/lines/0"))
            .and_then(|it| it.as_str());
        start
            .unwrap_or_default()
            .bytes()
            .take(4)
            .all(|it| it != 0)
            .then_some(())?;
        self.await_jobs_if(|it| matches!(it, Job::Import(..)));
        self.script.has_bucket = true;
        self.about("upload", "");
        self.push(step);
        self.state
            .objects
            .insert(object.key.clone(), object.clone());
        Some(())
    }

    /// The items under a prefix, if all its objects have this encoding. This also says what the next steps check.
    fn uploaded(
        &mut self,
        prefix: &str,
        encoding: &Encoding,
        definition: &Definition,
    ) -> Option<Vec<Item>> {
        let objects = self
            .state
            .objects
            .values()
            .filter(|it| it.key.starts_with(prefix));
        let lists = objects.map(|it| (it.encoding == *encoding).then(|| it.imported(definition)));
        let lists = Option::<Vec<_>>::from_iter(lists)?;
        let mut items = lists.concat();
        // Only one source says that an empty object is no error (IMPORT-021). As an invalid item, it leaves the status open.
        items.extend(lists.iter().any(Vec::is_empty).then(Item::new));
        let clause = match encoding.format {
            Format::Json => "IMPORT-030",
            Format::Ion => "IMPORT-031",
            // No clause says how a cell holds bytes.
            Format::Csv => definition
                .attributes()
                .iter()
                .all(|it| it.1 != "B")
                .then_some("IMPORT-033")?,
        };
        // Only a probe has nothing else that could be the cause.
        let (subject, clause) = match encoding.compression.filter(|_| self.is_probe) {
            Some(compression) => (format!("import with {compression}"), "IMPORT-027"),
            None => (format!("import of {}", encoding.format.name()), clause),
        };
        self.about_path(Path::Import, &subject, clause);
        Some(items)
    }

    /// The prefix, the encoding and the items of a full export.
    fn exported(&mut self, number: Number) -> Option<(String, Encoding, Vec<Item>)> {
        self.await_jobs();
        let export = self.state.exports.get(number)?;
        let (contents, format) = (self.state.exported_items(export), export.request.format());
        let items = Vec::from_iter(contents.certain_items().cloned());
        let is_full = !matches!(export.request.scope, Scope::Period { .. });
        (is_full && contents.is_certain() && !items.is_empty()).then_some(())?;
        let first_read = export.first_read;
        self.about("export, read again", "SURVIVAL-011");
        self.origin.first_read = first_read;
        self.push(json!({ "export": variable("export", number), "bind": { format!("file{number}"): "/data/0/key" } }));
        self.push(json!({ "let": { format!("folder{number}"): { "$first": [variable("file", number), "/data/"] } } }));
        self.about_path(
            Path::Import,
            &format!("import of an export as {}", format.name()),
            "IMPORT-028",
        );
        Some((
            variable("folder", number) + "/data/",
            Encoding::of(format, Some("GZIP")),
            items,
        ))
    }

    pub(super) fn import(
        &mut self,
        files: &Files,
        definition: &Definition,
        name: Option<Name>,
    ) -> Option<()> {
        let target = self.target_name(name);
        let (prefix, encoding, items) = match files {
            Files::Under(prefix, encoding) => (
                prefix.clone(),
                encoding.clone(),
                self.uploaded(prefix, encoding, definition)?,
            ),
            Files::OfExport(number) => self.exported(*number)?,
        };
        // Any item of a key may win (IMPORT-014). An invalid one fails the import, which keeps the others (IMPORT-016).
        let (shape, mut entries, mut is_valid) = (Shape::of(definition), BTreeMap::new(), true);
        for item in items {
            match definition
                .key(&item)
                .filter(|_| shape.indexed.iter().all(|it| it.admits(&item)))
            {
                Some(key) => entries
                    .entry(key_id(&key))
                    .or_insert((Rc::new(key), Vec::new()))
                    .1
                    .push(Some(Rc::new(item))),
                None => is_valid = false,
            }
        }
        entries.first_key_value()?;
        let number = self.next_number();
        let input = json!({
            "S3BucketSource": { "S3Bucket": BUCKET, "S3KeyPrefix": prefix },
            "ClientToken": full_name(&format!("import{number}")),
            "TableCreationParameters": definition.input(&target),
        });
        let request = call("ImportTable", merged(input, encoding.input()));
        if name.is_some_and(|it| self.state.names.contains_key(it)) {
            self.reject(&request, "import onto an existing table", "TABLE-004");
            return Some(());
        }
        let bind = json!({ format!("import{number}"): "/ImportTableDescription/ImportArn" });
        self.request(merged(request.clone(), json!({ "bind": bind })));
        let describe = |checks| {
            merged(
                call(
                    "DescribeImport",
                    json!({ "ImportArn": variable("import", number) }),
                ),
                checks,
            )
        };
        let status = |it| json!({ "body": { "ImportTableDescription": { "ImportStatus": it } } });
        // A poll for COMPLETED alone would wait in vain for an import that has failed.
        let has_ended = status(json!({ "$one_of": ["COMPLETED", "FAILED"] }));
        let mut polls = vec![describe(
            json!({ "until": has_ended, "within_s": WITHIN_S }),
        )];
        polls.extend(is_valid.then(|| describe(json!({ "expect": status(json!("COMPLETED")) }))));
        let (table, contents) = (
            self.new_table(target, name, shape),
            Contents(entries.into_values().collect()),
        );
        self.state
            .jobs
            .push(Job::Import(table, contents, request, polls));
        Some(())
    }

    /// The service returns the first import, or rejects the name once the token has lapsed. Neither changes the table.
    pub(super) fn repeat_import(&mut self, name: Name) -> Option<()> {
        let request = self.state.table(name)?.import.clone()?;
        self.about("repeated import", "");
        self.push(merged(request, json!({ "observe": true })));
        Some(())
    }
}
