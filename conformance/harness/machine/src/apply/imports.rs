//! Appends the steps that upload objects to S3, and that import those objects or the files of an export. Called from
//! `Machine::apply`. `jobs` compares the new table when the import has ended.

use lookback_case_format::case::files::Compress;
use lookback_case_format::program::{Action, Call};
use serde_json::{Value, json};

use super::NO_CLAUSE;
use super::retries::Token;
use crate::object::{ImportEncoding, ImportFormat, Object};
use crate::operation::{Import, ImportFiles, Location, Number};
use crate::state::jobs::StartedJob;
use crate::state::tables::Shape;
use crate::state::tokens::{SentImport, SentKind};
use crate::step::{BUCKET, body, call, define, merged, read_export_files, variable, variable_name, without_nulls};
use crate::time::POLL_S_MAX;
use crate::{Api, Known, Machine, Path};

/// The reason why a service may fail the import of an object with several gzip members or Zstandard frames. Importing
/// only some of them is still a defect.
const SEVERAL_PARTS: &str = "the guide does not say whether an object may be compressed in several parts";

impl Machine {
    pub fn upload(&mut self, object: &Object) {
        // A running import may or may not see the new object.
        self.await_jobs_if(|job| matches!(job, StartedJob::Import { .. }));
        self.use_bucket();
        self.label_next_steps("upload", NO_CLAUSE);
        self.push(Action::Put(object.step()));
        self.state.objects.insert(object.key.clone(), object.clone());
    }

    /// Starts an import. The steps that wait for its end are kept in its job, and [`Self::await_jobs`] appends them.
    pub fn import(&mut self, import: &Import) {
        let imported = self.state.imported(import).known("the items of an import");
        let location = self.locate_and_label(&import.files);
        let target = self.target_name(import.name);
        let number = self.next_number();
        let token = self.new_token();

        let request = import_request(import, &location, &target, &token);
        let sent = SentImport { name: import.name, full_name: target.clone(), arn: variable("import", number) };
        self.remember_request(token, &request, SentKind::Import(sent));
        self.send(request.bind(variable_name("import", number), "/ImportTableDescription/ImportArn"));

        // A poll for COMPLETED alone would wait in vain for an import that has failed.
        let has_ended = has_status(json!({ "$one_of": ["COMPLETED", "FAILED"] }));
        let mut polls = vec![describe_import(number).until(body(has_ended), POLL_S_MAX)];
        if imported.is_valid {
            polls.push(self.check_of_completion(number, &location));
        }
        let table = self.new_table(target, import.name, Shape::of(&import.definition));
        self.state.jobs.push(StartedJob::Import { table, contents: imported.contents, polls });
        if location.prefix.is_empty() {
            // Without a prefix the import reads the whole bucket, so it must finish before an export adds files.
            self.await_jobs();
        }
    }

    /// The step that asserts that an import has completed. If an object is compressed in several parts, a failed import
    /// is not a defect.
    fn check_of_completion(&self, number: usize, location: &Location) -> Call {
        let mut check = describe_import(number).expect(body(has_status(json!("COMPLETED"))));
        let mut objects = self.state.objects_under(&location.prefix);
        let has_object_in_parts = objects.any(Object::is_compressed_in_parts);
        if has_object_in_parts && self.is_probe() {
            check = check.or_unsupported(SEVERAL_PARTS);
        } else if has_object_in_parts {
            check.not_promised = Some(SEVERAL_PARTS.to_owned());
        }
        check
    }

    /// Returns the location of an import's objects, and sets the subject and clause of the import's steps.
    pub(super) fn locate_and_label(&mut self, files: &ImportFiles) -> Location {
        match files {
            ImportFiles::Uploaded(location) => {
                self.about_import_of(location);
                location.clone()
            }
            ImportFiles::OfExport(number) => self.locate_export(*number),
        }
    }

    fn about_import_of(&mut self, location: &Location) {
        let encoding = &location.encoding;
        // Attribute a failure to compression only in a probe. In other programs, it could have many other causes.
        if let Some(compression) = encoding.compression
            && self.is_probe()
        {
            let subject = format!("import with {}", compression.name());
            self.label_recovery_steps(Path::Import, &subject, "IMPORT-027");
            return;
        }
        let clause = match encoding.format {
            ImportFormat::Json => "IMPORT-030",
            ImportFormat::Ion => "IMPORT-031",
            ImportFormat::Csv if self.has_quoted_cells(location) => "IMPORT-053",
            ImportFormat::Csv => "IMPORT-033",
        };
        let subject = format!("import of {}", encoding.format.name());
        self.label_recovery_steps(Path::Import, &subject, clause);
    }

    fn has_quoted_cells(&self, location: &Location) -> bool {
        let mut objects = self.state.objects_under(&location.prefix);
        objects.any(Object::has_quotes)
    }

    /// Appends the steps that find the data files of an export, whose folder the service has chosen. They read the key
    /// of the first file, such as `out/AWSDynamoDB/0123/data/a.json.gz`, and keep the part before `/data/`.
    fn locate_export(&mut self, number: Number) -> Location {
        let export = self.state.export(number);
        let first_read = export.first_read;
        let format = export.request.format;

        let mut files = read_export_files(number);
        files.bind = [(variable_name("file", number), "/data/0/key".to_owned())].into();
        let folder = json!({ "$first": [variable("file", number), "/data/"] });
        self.label_next_steps("export, read again", "SURVIVAL-011");
        self.origin.first_read = first_read;
        self.push(Action::Export(files));
        self.push(define("folder", number, folder));

        let subject = format!("import of an export as {}", format.name());
        let clause = match format {
            ImportFormat::Ion => "IMPORT-031",
            _ => "IMPORT-028",
        };
        self.label_recovery_steps(Path::Import, &subject, clause);
        Location {
            prefix: variable("folder", number) + "/data/",
            encoding: ImportEncoding::new(format, Some(Compress::Gzip)),
        }
    }
}

/// The ImportTable that reads the objects at `location` into the table with the full name `target`.
pub(super) fn import_request(import: &Import, location: &Location, target: &str, token: &Token) -> Call {
    let options = import.options;
    let source = without_nulls(json!({
        "S3Bucket": BUCKET,
        "S3BucketOwner": options.bucket_owner(),
        "S3KeyPrefix": (!location.prefix.is_empty()).then_some(&location.prefix),
    }));
    let input = json!({
        "S3BucketSource": source,
        "ClientToken": token.text,
        "TableCreationParameters": import.definition.input(target, options),
    });
    call(Api::ImportTable, merged(input, location.encoding.input(options)))
}

fn describe_import(number: usize) -> Call {
    let input = json!({ "ImportArn": variable("import", number) });
    call(Api::DescribeImport, input)
}

fn has_status(status: Value) -> Value {
    json!({ "ImportTableDescription": { "ImportStatus": status } })
}
