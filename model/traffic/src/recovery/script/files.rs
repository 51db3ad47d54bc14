//! Writes the test case steps for exports and imports (format: docs/cases.md).

use serde_json::{Value, json};

use super::{Writer, dataset_variable, expected_items, merged, variable, version_name};
use crate::dataset::{Activity, Dataset};
use crate::recovery::timeline::JOB_S_MAX;
use crate::recovery::{Format, Id, Scope};

/// The attribute that a filtered export selects items by.
const FILTER_ATTRIBUTE: &str = "rank";

impl Writer<'_> {
    /// Stores the table's ARN in the case variable `arn`.
    fn bind_arn(&mut self, table: Id) -> Option<()> {
        self.push(json!({ "call": "DescribeTable", "in": { "TableName": self.name_of_table(table)? }, "bind": { "arn": "/Table/TableArn" } }));
        Some(())
    }

    pub(super) fn export(&mut self, table: Id, export: Id, format: Format, scope: Scope) -> Option<()> {
        let (kind, clause, latest_saved_time_id, members) = match scope {
            Scope::Full { mark: saved_time_id } => (
                "full",
                "EXPORT-FULL-010",
                saved_time_id,
                json!({ "ExportTime": saved_time_id.map(|saved_time_id| variable("mark", saved_time_id)) }),
            ),
            Scope::Filtered => {
                let filter = json!({ "FilterExpression": "attribute_exists(#a)", "ExpressionAttributeNames": { "#a": FILTER_ATTRIBUTE } });
                ("filtered", "EXPORT-FULL-023", None, json!({ "FilterSpecification": filter }))
            }
            Scope::Incremental { from, to, new_image_only } => {
                let period = json!({ "ExportFromTime": variable("mark", from), "ExportToTime": variable("mark", to) });
                let period = merged(period, json!({ "ExportViewType": new_image_only.then_some("NEW_IMAGE") }));
                (
                    "incremental",
                    "EXPORT-INCR-011",
                    Some(to),
                    json!({ "ExportType": "INCREMENTAL_EXPORT", "IncrementalExportSpecification": period }),
                )
            }
        };
        self.set_recovery_origin(&format!("{kind} export as {}", format.name()), clause);
        self.script.has_bucket = true;
        self.bind_arn(table)?;
        let input = json!({ "TableArn": "${arn}", "S3Bucket": "${files}", "S3Prefix": format!("export{export}"), "ExportFormat": format.name() });
        let mut call = json!({
            "call": "ExportTableToPointInTime",
            "in": merged(input, members),
            "bind": { format!("export{export}"): "/ExportDescription/ExportArn" },
        });
        // If the response does not echo the filter, `else_unspecified` ends the case as unsupported rather than failed.
        if scope == Scope::Filtered {
            let echoes_filter = json!({ "body": { "ExportDescription": { "FilterSpecification": { "$any": true } } } });
            call = merged(
                call,
                json!({ "expect": echoes_filter, "else_unspecified": "the answer has no FilterSpecification" }),
            );
        }
        self.start_restore_or_export(call, latest_saved_time_id, "InvalidExportTimeException")?;
        self.read_export(export)
    }

    pub(super) fn read_export(&mut self, id: Id) -> Option<()> {
        let export = self.state.exports.get(&id)?;
        self.origin.may_be_empty = match export.scope {
            Scope::Full { .. } => export.versions.oldest.is_empty,
            Scope::Filtered => true,
            Scope::Incremental { .. } => export.versions.is_single_version(),
        };
        let contents = match export.scope {
            Scope::Full { .. } if export.versions.oldest.is_empty => {
                json!({ "are": [expected_items(export.versions)] })
            }
            Scope::Full { .. } => {
                // The reader infers the format from the extension, so without this check JSON files would pass as Ion.
                let key_regex = if export.format == Format::Ion { "[.]ion[.]gz$" } else { "[.]gz$" };
                json!({
                    "are": [expected_items(export.versions)],
                    "expect": { "body": { "data": { "$contains": [{ "key": { "$regex": key_regex } }] } } },
                    "bind": { format!("file{id}"): "/data/0/key" },
                })
            }
            Scope::Filtered => {
                json!({ "are": [merged(expected_items(export.versions), json!({ "having": FILTER_ATTRIBUTE }))] })
            }
            Scope::Incremental { new_image_only, .. } => {
                let (since, data) =
                    (dataset_variable(export.versions.oldest), dataset_variable(export.versions.newest));
                json!({ "changes": [{ "$data": data, "since": since, "new_image_only": new_image_only }] })
            }
        };
        self.push(merged(contents, json!({ "export": variable("export", id), "within_s": JOB_S_MAX })));
        Some(())
    }

    pub(super) fn list_exports(&mut self, table: Id) -> Option<()> {
        self.set_origin("listing of exports", "EXPORT-API-010");
        self.bind_arn(table)?;
        let exports = self.state.exports.iter().filter(|(_, export)| export.table == table);
        let listed: Vec<Value> =
            exports.map(|(export, _)| json!({ "ExportArn": variable("export", *export) })).collect();
        self.push(json!({
            "pages": "ListExports",
            "in": { "TableArn": "${arn}", "MaxResults": 2 },
            "collect": "/ExportSummaries",
            "cursor": "/NextToken",
            "as_input": "NextToken",
            "expect": { "body": { "$contains": listed } },
        }));
        Some(())
    }

    pub(super) fn import_export(&mut self, export: Id, table: Id) -> Option<()> {
        let format = self.state.exports.get(&export)?.format;
        self.set_recovery_origin(&format!("import of an export as {}", format.name()), "IMPORT-028");
        // The export's folder is the part of a data file's key before `/data/`.
        self.push(json!({ "let": { "folder": { "$first": [variable("file", export), "/data/"] } } }));
        self.import("${folder}/data/", format, Some("GZIP"), table)
    }

    pub(super) fn import_files(
        &mut self,
        data: &Dataset,
        format: Format,
        compression: Option<&str>,
        objects: u16,
        table: Id,
    ) -> Option<()> {
        let clause = match format {
            Format::Json => "IMPORT-030",
            Format::Ion => "IMPORT-031",
            Format::Csv => "IMPORT-033",
        };
        self.set_recovery_origin(&format!("import of {}", format.name()), clause);
        self.script.has_bucket = true;
        let (version, prefix) = (self.state.tables.get(&table)?.timeline.current().newest, format!("in{table}/"));
        self.push(
            // The dataset after its first round of writes, none of which had an unexpected result.
            json!({ "let": { version_name(version): data.after(Activity::Write, [].into()) } }),
        );
        let lines = json!([{ "$data": dataset_variable(version), "format": format.name(), "objects": objects }]);
        self.push(merged(
            json!({ "put": prefix, "bucket": "${files}", "lines": lines }),
            json!({ "compress": compression }),
        ));
        self.import(&prefix, format, compression, table)
    }

    fn import(&mut self, prefix: &str, format: Format, compression: Option<&str>, table: Id) -> Option<()> {
        let input = json!({
            "S3BucketSource": { "S3Bucket": "${files}", "S3KeyPrefix": prefix },
            "InputFormat": format.name(),
            "ClientToken": format!("${{case}}-{table}"),
            "TableCreationParameters": self.create_table_input(table)?,
        });
        self.push(json!({
            "call": "ImportTable",
            "in": merged(input, json!({ "InputCompressionType": compression })),
            "bind": { format!("import{table}"): "/ImportTableDescription/ImportArn" },
        }));
        let status = |status: &str| json!({ "body": { "ImportTableDescription": { "ImportStatus": status } } });
        self.push(json!({
            "call": "DescribeImport",
            "in": { "ImportArn": variable("import", table) },
            "until": status("COMPLETED"),
            "always": status("IN_PROGRESS"),
            "within_s": JOB_S_MAX,
        }));
        self.verify_new_table(table, "IMPORT-051")
    }
}
