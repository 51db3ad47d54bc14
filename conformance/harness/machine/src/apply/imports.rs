//! Imports of uploaded objects, and of the files of exports.

use lookback_cases::case::files::Compress;
use lookback_cases::program::{Action, Call};
use serde_json::json;

use super::WITHIN_S;
use crate::definition::Definition;
use crate::object::{Encoding, Format, Object};
use crate::operation::{Files, Name, Number};
use crate::options::Options;
use crate::state::tokens::Kind;
use crate::state::{Job, Shape};
use crate::step::{BUCKET, body, call, define, files_of, merged, variable};
use crate::{Known, Machine, Path};

/// A service may reject such an object, but must not import a part of it.
const SEVERAL_PARTS: &str =
    "the guide does not say whether an object may be compressed in several parts";

pub(super) fn import_request(
    (prefix, encoding): &(String, Encoding),
    definition: &Definition,
    target: &str,
    options: Options,
    token: &str,
) -> Call {
    let table = definition.input(target, options);
    let source = merged(
        json!({ "S3Bucket": BUCKET, "S3BucketOwner": options.bucket_owner() }),
        json!({ "S3KeyPrefix": Some(prefix).filter(|it| !it.is_empty()) }),
    );
    let input =
        json!({ "S3BucketSource": source, "ClientToken": token, "TableCreationParameters": table });
    call("ImportTable", merged(input, encoding.input(options)))
}

impl Machine {
    pub(super) fn upload(&mut self, object: &Object) {
        self.await_jobs_if(|it| matches!(it, Job::Import(..)));
        self.use_bucket();
        self.about("upload", "");
        self.push(Action::Put(object.step()));
        self.state
            .objects
            .insert(object.key.clone(), object.clone());
    }

    fn about_import(&mut self, prefix: &str, encoding: &Encoding) {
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
                    Format::Csv if self.state.objects_under(prefix).any(Object::has_quotes) => {
                        "IMPORT-053"
                    }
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
        let mut files = files_of(number);
        files.bind = [(format!("file{number}"), "/data/0/key".to_owned())].into();
        self.push(Action::Export(files));
        self.push(define(
            "folder",
            number,
            json!({ "$first": [variable("file", number), "/data/"] }),
        ));
        self.about_path(
            Path::Import,
            &format!("import of an export as {}", format.name()),
            match format {
                Format::Ion => "IMPORT-031",
                _ => "IMPORT-028",
            },
        );
        (
            variable("folder", number) + "/data/",
            Encoding::of(format, Some(Compress::Gzip)),
        )
    }

    /// The prefix and the encoding of what an import reads.
    pub(super) fn source_of(&mut self, files: &Files) -> (String, Encoding) {
        match files {
            Files::Under(prefix, encoding) => {
                self.about_import(prefix, encoding);
                (prefix.clone(), encoding.clone())
            }
            Files::OfExport(number) => self.locate_export(*number),
        }
    }

    pub(super) fn import(
        &mut self,
        files: &Files,
        definition: &Definition,
        name: Option<Name>,
        options: Options,
    ) {
        let (contents, is_valid) = self
            .state
            .imported(files, definition)
            .known("the items of an import");
        let (source, target) = (self.source_of(files), self.target_name(name));
        let (number, token) = (self.next_number(), self.token());
        let request = import_request(&source, definition, &target, options, &token);
        let kind = Kind::Import(name, target.clone(), variable("import", number));
        self.remember(token, &request, kind);
        self.request(request.bind(
            format!("import{number}"),
            "/ImportTableDescription/ImportArn",
        ));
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
        let has_parts = self.state.objects_under(&source.0).any(Object::has_parts);
        polls.extend(
            is_valid.then(|| match describe().expect(status(json!("COMPLETED"))) {
                step if has_parts && self.is_probe => step.or_unsupported(SEVERAL_PARTS),
                mut step => {
                    step.not_promised = has_parts.then(|| SEVERAL_PARTS.to_owned());
                    step
                }
            }),
        );
        let table = self.new_table(target, name, Shape::of(definition));
        self.state.jobs.push(Job::Import(table, contents, polls));
        // No export may add to the bucket meanwhile.
        self.await_jobs_if(|_| source.0.is_empty());
    }
}
