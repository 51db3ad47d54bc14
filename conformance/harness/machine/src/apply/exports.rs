//! Full and incremental exports.

use lookback_cases::program::{Action, Call};
use serde_json::{Value, json};

use crate::operation::{Export, Name, Number, Scope};
use crate::state::tokens::Kind;
use crate::state::{BAND_S, Exported, JOB_S_MAX, Job, Snapshot};
use crate::step::{BUCKET, body, call, files_of, full_name, merged, variable};
use crate::{Known, Machine, Path};

impl Machine {
    fn about_export(&mut self, export: Export) {
        let (path, kind, clause) = match (export.scope, export.filter) {
            (Scope::Period { .. }, _) => (Path::Incremental, "incremental", "EXPORT-INCR-011"),
            (_, Some(_)) => (Path::Export, "filtered", "EXPORT-FULL-023"),
            (_, None) => (Path::Export, "full", "EXPORT-FULL-010"),
        };
        self.about_path(
            path,
            &format!("{kind} export as {}", export.format().name()),
            clause,
        );
    }

    pub(super) fn export_request(&self, export: Export, token: &str) -> Call {
        let options = export.options;
        let times = match export.scope {
            Scope::Present => json!({}),
            Scope::Instant(it) => json!({ "ExportTime": variable("instant", it) }),
            Scope::Period {
                from,
                to,
                has_old_images,
            } => {
                let end = (!export.is_open_ended).then(|| variable("instant", to));
                let view = match has_old_images {
                    true => options.stated("NEW_AND_OLD_IMAGES"),
                    false => Some("NEW_IMAGE"),
                };
                let period = merged(
                    json!({ "ExportFromTime": variable("instant", from) }),
                    json!({ "ExportToTime": end, "ExportViewType": view }),
                );
                json!({ "ExportType": "INCREMENTAL_EXPORT", "IncrementalExportSpecification": period })
            }
        };
        let (definition, format) = (
            &self.state.existing(export.table).shape.definition,
            export.format().name(),
        );
        let input = json!({
            "TableArn": self.arn(export.table),
            "S3Bucket": BUCKET,
            "S3BucketOwner": options.bucket_owner(),
            "S3Prefix": export.prefix,
            "ExportFormat": if export.is_ion { Some(format) } else { options.usual(format) },
            "ExportType": options.stated("FULL_EXPORT"),
            "FilterSpecification": export.filter.map(|it| it.selection(definition).input),
            "ClientToken": options.usual(token),
        });
        let input = merged(merged(input, times), options.file_encryption());
        call("ExportTableToPointInTime", input)
    }

    pub(super) fn export(&mut self, export: Export) {
        let (name, number, token) = (export.table, self.state.exports.len(), self.token());
        let at = match export.scope {
            Scope::Present => self.state.now,
            Scope::Instant(it) | Scope::Period { to: it, .. } => self.state.instant(it),
        };
        let request = self.export_request(export, &token);
        if request.input.get("ClientToken").is_some() {
            let kind = Kind::Export(export, variable("export", number), Some(number));
            self.remember(token, &request, kind);
        }
        let mut step = request.bind(format!("export{number}"), "/ExportDescription/ExportArn");
        if export.filter.is_some() {
            let echo = json!({ "ExportDescription": { "FilterSpecification": { "$any": true } } });
            step = step
                .expect(body(echo))
                .or_unsupported("the response has no FilterSpecification");
        }
        self.state.exports.push(Exported {
            request: export,
            snapshot: Snapshot::around(self.state.position(name), at.s_min, BAND_S),
            records: self.state.records(export),
            first_read: None,
            created: self.state.now,
        });
        self.use_bucket();
        self.about_export(export);
        self.request(step);
        self.state.jobs.push(Job::Export(number));
        if export.is_open_ended {
            self.wait(BAND_S);
        }
    }

    /// The catalogue checks how it fails. Here it only has to leave later exports alone.
    pub(super) fn failing_export(&mut self, name: Name) {
        let input = json!({ "TableArn": self.arn(name), "S3Bucket": full_name("no-such-bucket"), "S3Prefix": "out" });
        self.about("failing export", "");
        self.send(call("ExportTableToPointInTime", input).observed());
        self.wait(JOB_S_MAX);
    }

    pub(crate) fn read_export(&mut self, number: Number) {
        let (export, mut step) = (self.state.export(number), files_of(number));
        let may_be_empty = match (export.request.scope, &export.records) {
            (_, Some(records)) => {
                step.changes = Some(json!(records));
                records.is_empty()
            }
            (Scope::Period { .. }, None) => {
                step.bind = [(format!("records{number}"), "/records".to_owned())].into();
                true
            }
            _ => {
                let contents = self.state.exported_items(export);
                [step.are, step.contain, step.lack] = contents
                    .expected()
                    .into_lists()
                    .map(|it| it.map(Value::Array));
                contents.certain_items().next().is_none()
            }
        };
        let first_read = export.first_read;
        self.about_export(export.request);
        self.state
            .exports
            .get_mut(number)
            .known("an export")
            .first_read
            .get_or_insert(self.program.steps.len());
        if first_read.is_some() {
            self.origin.first_read = first_read;
            self.origin.subject = "export, read again".to_owned();
            self.origin.clause = "SURVIVAL-011";
        }
        self.compare(Action::Export(step), may_be_empty);
    }
}
