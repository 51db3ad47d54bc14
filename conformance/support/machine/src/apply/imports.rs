//! Imports of uploaded objects, and of the files of exports.

use lookback_cases::case::files::Compress;
use lookback_cases::case::{ExportStep, Step};
use serde_json::json;

use super::WITHIN_S;
use crate::definition::Definition;
use crate::object::{Encoding, Format, Object};
use crate::operation::{Files, Name, Number};
use crate::state::{Job, Shape};
use crate::step::{
    BUCKET, Checks, binding, body, call, define, files_of, full_name, merged, variable,
};
use crate::{Known, Machine, Path};

impl Machine {
    pub(super) fn upload(&mut self, object: &Object) {
        self.await_jobs_if(|it| matches!(it, Job::Import(..)));
        self.program.has_bucket = true;
        self.about("upload", "");
        self.push(Step::Put(object.step()));
        self.state
            .objects
            .insert(object.key.clone(), object.clone());
    }

    fn about_import(&mut self, encoding: &Encoding) {
        // Only a probe has nothing else that could be the cause.
        let (subject, clause) = match (
            encoding.compression.filter(|_| self.is_probe),
            encoding.format,
        ) {
            (Some(compression), _) => (format!("with {}", compression.name()), "IMPORT-027"),
            (None, format) => {
                let clause = match format {
                    Format::Json => "IMPORT-030",
                    Format::Ion => "IMPORT-031",
                    Format::Csv => "IMPORT-033",
                };
                (format!("of {}", format.name()), clause)
            }
        };
        self.about_path(Path::Import, &format!("import {subject}"), clause);
    }

    /// Finds the prefix and the encoding of the files of a full export.
    fn locate_export(&mut self, number: Number) -> (String, Encoding) {
        let export = self.state.export(number);
        let (first_read, format) = (export.first_read, export.request.format());
        self.about("export, read again", "SURVIVAL-011");
        self.origin.first_read = first_read;
        let bind = binding("file", number, "/data/0/key");
        self.push(Step::Export(Box::new(ExportStep {
            bind,
            ..files_of(number)
        })));
        self.push(define(
            "folder",
            number,
            json!({ "$first": [variable("file", number), "/data/"] }),
        ));
        self.about_path(
            Path::Import,
            &format!("import of an export as {}", format.name()),
            "IMPORT-028",
        );
        (
            variable("folder", number) + "/data/",
            Encoding::of(format, Some(Compress::Gzip)),
        )
    }

    pub(super) fn import(&mut self, files: &Files, definition: &Definition, name: Option<Name>) {
        let (contents, is_valid) = self
            .state
            .imported(files, definition)
            .known("the items of an import");
        let (prefix, encoding) = match files {
            Files::Under(prefix, encoding) => {
                self.about_import(encoding);
                (prefix.clone(), encoding.clone())
            }
            Files::OfExport(number) => self.locate_export(*number),
        };
        let (target, number) = (self.target_name(name), self.next_number());
        let input = json!({
            "S3BucketSource": { "S3Bucket": BUCKET, "S3KeyPrefix": prefix },
            "ClientToken": full_name(&format!("import{number}")),
            "TableCreationParameters": definition.input(&target),
        });
        let request = call("ImportTable", merged(input, encoding.input()));
        if name.is_some_and(|it| self.state.names.contains_key(it)) {
            return self.reject(request, "import onto an existing table", "IMPORT-039");
        }
        self.request(
            request
                .clone()
                .bind("import", number, "/ImportTableDescription/ImportArn"),
        );
        let describe = || {
            call(
                "DescribeImport",
                json!({ "ImportArn": variable("import", number) }),
            )
        };
        let status = |it| body(json!({ "ImportTableDescription": { "ImportStatus": it } }));
        // A poll for COMPLETED alone would wait in vain for an import that has failed.
        let mut polls = vec![describe().until(
            status(json!({ "$one_of": ["COMPLETED", "FAILED"] })),
            WITHIN_S,
        )];
        polls.extend(is_valid.then(|| describe().expect(status(json!("COMPLETED")))));
        let table = self.new_table(target, name, Shape::of(definition));
        self.state
            .jobs
            .push(Job::Import(table, contents, Box::new(request), polls));
    }

    /// The service returns the first import, or rejects the name once the token has lapsed. Neither changes the table.
    pub(super) fn repeat_import(&mut self, name: Name) {
        let request = self.state.existing(name).import.clone().known("an import");
        self.about("repeated import", "");
        self.send(request.observed());
    }
}
