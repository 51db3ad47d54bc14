//! Appends the steps that start full and incremental exports, and that compare their files with the expected items.
//!
//! `Machine::apply` starts an export, and `jobs` calls `read_export` when the program waits for it.

use lookback_case_format::case::ExportStep;
use lookback_case_format::program::{Action, Call};
use serde_json::{Value, json};

use super::ItemsCheck;
use super::retries::Token;
use crate::contents::ExpectedRead;
use crate::object::ImportFormat;
use crate::operation::{Export, ExportScope, IncrementalPeriod, Number, Writers};
use crate::state::exports::Exported;
use crate::state::jobs::StartedJob;
use crate::state::tokens::{SentExport, SentKind};
use crate::step::{BUCKET, body, call, merged, read_export_files, variable, variable_name, without_nulls};
use crate::time::BAND_S;
use crate::{Api, Known, Machine, Path};

impl Machine {
    /// Starts an export, and saves its ARN in a variable. `writers` are writes to send concurrently with the request.
    pub fn export(&mut self, export: Export, token: Token, writers: Option<&Writers>) {
        let number = self.state.exports.len();
        let mut request = self.export_request(export, &token);
        let sent = SentExport { export, arn: variable("export", number), number: Some(number) };
        self.remember_request(token, &request, SentKind::Export(sent));

        request = request.bind(variable_name("export", number), "/ExportDescription/ExportArn");
        if let Some(filter) = export.filter {
            let echo = json!({ "ExportDescription": { "FilterSpecification": { "$any": true } } });
            request = request.expect(body(echo));
            // A service that does not know filters ignores or rejects the field. The probe asks that with its simplest
            // filter, so a wrong response to any other is a defect.
            if filter.seed.is_none() && !filter.has_key_condition {
                request = request.or_unsupported("the response has no FilterSpecification");
            }
        }

        self.add_export_to_state(export);
        self.use_bucket();
        self.about_export(export);
        self.origin.idle_fields = self.state.idle_filter_fields(self.state.export(number));
        self.send_with_writers(request, writers);
        self.state.jobs.push(StartedJob::Export(number));
        if export.is_open_ended {
            // The service chooses the end of the period. Wait, so that the next write is certain to fall after it.
            self.wait(BAND_S);
        }
    }

    /// Records what an export that starts now has to hold.
    fn add_export_to_state(&mut self, export: Export) {
        let time = match export.scope.last_instant() {
            Some(instant) => self.state.instant(instant),
            None => self.state.now,
        };
        self.state.exports.push(Exported {
            request: export,
            snapshot: self.state.snapshot(export.table, time.s_min, BAND_S),
            records: self.state.records(export),
            first_read: None,
            created: self.state.now,
        });
    }

    pub(super) fn export_request(&self, export: Export, token: &Token) -> Call {
        let options = export.options;
        let definition = self.state.existing(export.table).definition();
        let format = match export.format {
            ImportFormat::Json => options.unless_omitted(ImportFormat::Json.name()),
            other => Some(other.name()),
        };
        let common = json!({
            "TableArn": self.arn(export.table),
            "S3Bucket": BUCKET,
            "S3BucketOwner": options.bucket_owner(),
            "S3Prefix": export.prefix,
            "ExportFormat": format,
            "FilterSpecification": export.filter.map(|it| it.selection(definition).input),
            "ClientToken": options.unless_omitted(&token.text),
        });
        let of_scope = match export.scope {
            ExportScope::Present => json!({ "ExportType": options.if_stated("FULL_EXPORT") }),
            ExportScope::Instant(instant) => json!({
                "ExportType": options.if_stated("FULL_EXPORT"),
                "ExportTime": variable("instant", instant),
            }),
            ExportScope::Period(period) => json!({
                "ExportType": "INCREMENTAL_EXPORT",
                "IncrementalExportSpecification": incremental_specification(export, period),
            }),
        };
        let input = merged(merged(common, of_scope), options.file_encryption());
        call(Api::ExportTableToPointInTime, input)
    }

    /// Labels the next steps with the kind of this export, and the clause that says what it holds.
    pub(super) fn about_export(&mut self, export: Export) {
        let subject = |kind: &str| format!("{kind} export as {}", export.format.name());
        if export.scope.is_incremental() {
            self.label_recovery_steps(Path::Incremental, &subject("incremental"), "EXPORT-INCR-011");
        } else if export.filter.is_some() {
            self.label_recovery_steps(Path::Export, &subject("filtered"), "EXPORT-FULL-023");
        } else {
            self.label_recovery_steps(Path::Export, &subject("full"), "EXPORT-FULL-010");
        }
    }

    /// Compares the files of an export with what it has to hold, for the first time or again.
    pub fn read_export(&mut self, number: Number) {
        let comparison = self.comparison_of_export(number);
        self.about_export(self.state.export(number).request);
        let export = self.state.exports.get_mut(number).known("an export");
        if export.first_read.is_some() {
            // The files were right at the first read, so a difference now means that something has damaged them since.
            self.origin.first_read = export.first_read;
            self.origin.subject = "export, read again".to_owned();
            self.origin.clause = "SURVIVAL-011";
        } else {
            export.first_read = Some(self.program.steps.len());
        }
        self.push_comparison(comparison);
    }

    fn comparison_of_export(&self, number: Number) -> ItemsCheck {
        let export = self.state.export(number);
        let mut step = read_export_files(number);
        let may_be_empty = if let Some(records) = &export.records {
            step.changes = Some(json!(records));
            records.is_empty()
        } else if export.request.scope.is_incremental() {
            // The records cannot be predicted, and there may be none. Save the actual ones in a variable, so that a
            // later step can compare them with those of other exports.
            step.bind = [(variable_name("records", number), "/records".to_owned())].into();
            true
        } else {
            let contents = self.state.exported_items(export);
            expect_items(&mut step, contents.expected());
            contents.has_no_certain_item()
        };
        ItemsCheck { step: Action::Export(step), may_be_empty }
    }
}

fn incremental_specification(export: Export, period: IncrementalPeriod) -> Value {
    let view = if period.has_old_images { export.options.if_stated("NEW_AND_OLD_IMAGES") } else { Some("NEW_IMAGE") };
    without_nulls(json!({
        "ExportFromTime": variable("instant", period.from),
        "ExportToTime": (!export.is_open_ended).then(|| variable("instant", period.to)),
        "ExportViewType": view,
    }))
}

fn expect_items(step: &mut ExportStep, expected: ExpectedRead) {
    match expected {
        ExpectedRead::Exactly(items) => step.are = Some(items.into()),
        ExpectedRead::Partly { contain, lack } => {
            step.contain = Some(contain.into());
            step.lack = Some(lack.into());
        }
    }
}
