//! Mutants for the export and import operations.

use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("export-without-pitr-succeeds", "EXPORT-FULL-002")
            .does("A table can be exported with point-in-time recovery disabled.")
            .on(EXPORT)
            .on_error("PointInTimeRecoveryUnavailableException")
            .handles(|model, call| {
                model.update_pitr(call.text("TableArn"), true);
                model.forward(&call)
            }),
        mutant("export-completes-immediately", "EXPORT-FULL-003")
            .does("ExportTableToPointInTime returns COMPLETED.")
            .on(EXPORT)
            .sets("/ExportDescription/ExportStatus", "COMPLETED"),
        mutant("export-time-is-ignored", "EXPORT-FULL-007")
            .does("ExportTime is ignored: the current state is exported.")
            .ignores("ExportTime"),
        mutant("missing-buckets-are-rejected-at-once", "EXPORT-FULL-013")
            .does("An export to a missing bucket is rejected synchronously.")
            .on(EXPORT)
            .when(|_, call| call.text("S3Bucket").ends_with("nowhere"))
            .rejects("InvalidS3BucketException"),
        mutant("export-accepts-missing-kms-key", "EXPORT-FULL-013")
            .does("An export with a KMS key that does not exist completes.")
            .on(EXPORT)
            .edits_request(|body| {
                if body.text("/S3SseKmsKeyId").ends_with("no-such-key") {
                    body["S3SseKmsKeyId"] = json!("alias/aws/s3");
                }
            }),
        mutant("short-s3-prefix-accepted", "VALIDATION-019")
            .does("S3Prefix has no minimum length.")
            .on(EXPORT)
            .edits_request(|body| {
                if (1..3).contains(&body.text("/S3Prefix").len()) {
                    body["S3Prefix"] = json!("short");
                }
            }),
        mutant("s3-prefix-is-ignored", "EXPORT-FORMAT-001").does("S3Prefix is ignored.").ignores("S3Prefix"),
        mutant("export-client-token-is-ignored", "EXPORT-API-002")
            .does("An export's ClientToken is ignored.")
            .on(EXPORT)
            .handles(|model, call| model.forward_with_new_token(&call)),
        mutant("exports-are-kept-for-ever", "EXPORT-API-015")
            .does("DescribeExport still returns an export after its record should have expired.")
            .on("DescribeExport")
            .replays_last_success("ExportArn"),
        mutant("recreated-table-lists-old-exports", "EXPORT-API-016")
            .does("A recreated table lists the exports of its predecessor.")
            .on("DescribeExport ListExports")
            .edits_response(|model, call, body| {
                if call.is("DescribeExport") {
                    let mut export = body["ExportDescription"].clone();
                    export["ExportType"] = json!("FULL_EXPORT");
                    model.remember(export.text("/TableArn"), export.clone());
                } else if body["ExportSummaries"] == json!([])
                    && let Some(export) = model.memory.get(call.text("TableArn"))
                {
                    body["ExportSummaries"] = json!([export]);
                }
            }),
        mutant("short-incremental-window-accepted", "EXPORT-INCR-006")
            .does("A window of less than fifteen minutes is accepted.")
            .on(EXPORT)
            .on_error("15 minutes")
            .edits_request(|body| {
                let end = "/IncrementalExportSpecification/ExportToTime";
                if let Some(to_s) = body.number(end) {
                    // A window that is one second too short becomes valid.
                    body.put(end, to_s + 1.0);
                }
            }),
        mutant("old-images-dropped", "EXPORT-INCR-013")
            .does("An incremental export has new images only.")
            .edits_request(|body| body.put("/IncrementalExportSpecification/ExportViewType", "NEW_IMAGE")),
        mutant("import-overlooks-bad-items", "IMPORT-016")
            .does("An import with bad lines is COMPLETED.")
            .edits_response_objects(|import| {
                if import["FailureCode"] == "ItemValidationError" {
                    import["ImportStatus"] = json!("COMPLETED");
                }
            }),
        mutant("import-counts-duplicate-keys-once", "IMPORT-013")
            .does("ImportedItemCount counts the items in the table, not the items read.")
            .on("DescribeImport")
            .edits_response(|model, _, body| {
                let import = &mut body["ImportTableDescription"];
                if import["ImportStatus"] == "COMPLETED" {
                    let count = json!(model.items(import.text("/TableArn")).len());
                    import["ImportedItemCount"] = count.clone();
                    import["ProcessedItemCount"] = count;
                }
            }),
        mutant("compressed-bytes-are-reported", "IMPORT-015")
            .does("ProcessedSizeBytes reports the compressed size.")
            .edits_response_objects(|import| {
                if import["InputCompressionType"] == "GZIP" && import["ProcessedSizeBytes"].is_number() {
                    import["ProcessedSizeBytes"] = json!(20);
                }
            }),
        mutant("import-prefix-treated-as-folder", "IMPORT-024")
            .does("S3KeyPrefix is treated as a folder name: a slash is appended.")
            .on("ImportTable")
            .edits_request(|body| {
                let prefix = body.text("/S3BucketSource/S3KeyPrefix");
                if !prefix.is_empty() && !prefix.ends_with('/') {
                    let folder = format!("{prefix}/");
                    body.put("/S3BucketSource/S3KeyPrefix", folder);
                }
            }),
        mutant("compression-is-ignored", "IMPORT-027")
            .does("Objects are read as they are, whatever InputCompressionType says.")
            .ignores("InputCompressionType"),
        mutant("header-lists-are-ignored", "IMPORT-032")
            .does("HeaderList is ignored: the first CSV line is always the header.")
            .edits_request(|body| body.remove_at("/InputFormatOptions/Csv/HeaderList")),
        mutant("import-token-conflict-has-wrong-error", "ERRORS-013")
            .does(
                "Reusing a ClientToken for another table returns \
                 IdempotentParameterMismatchException.",
            )
            .remaps_error("ImportConflictException", "IdempotentParameterMismatchException"),
        mutant("csv-cells-keep-their-quotes", "IMPORT-053")
            .does("The quotes around a cell become part of its value.")
            .edits_import_text(|text| text.replace("\n\"a\",", "\n\"\"\"a\"\"\",")),
        mutant("csv-has-backslash-escapes", "IMPORT-053")
            .does("A backslash escapes a double quote.")
            .edits_import_text(|text| text.replace("\\\"", "\"\"")),
        mutant("empty-csv-cells-are-stored", "IMPORT-054")
            .does("An empty last cell becomes an attribute.")
            .edits_import_text(|text| text.replace(",\n", ", \n")),
        mutant("import-reads-on-after-no-number", "IMPORT-058")
            .does("A value that is no number costs only its item.")
            .edits_import_text(|text| text.replace("\"n/a\"", "\"1E126\"")),
        mutant("import-stops-at-a-number-out-of-range", "IMPORT-058")
            .does("A number out of range ends its object.")
            .edits_import_text(|text| text.replace("\"1E126\"", "\"n/a\"")),
        mutant("empty-csv-object-is-skipped", "IMPORT-059")
            .does("An empty object counts as a header without rows.")
            .edits_import_text(|text| if text.is_empty() { "pk\n".to_owned() } else { text }),
        mutant("empty-imports-have-no-size", "IMPORT-044")
            .does("An import that read nothing has no ProcessedSizeBytes.")
            .edits_response_objects(|import| {
                if import["ProcessedSizeBytes"] == 0 {
                    import.remove_at("/ProcessedSizeBytes");
                }
            }),
        mutant("incremental-export-filter-too-broad", "EXPORT-INCR-027")
            .does("An incremental export evaluates `>` in its filter as `>=`.")
            .with_members("IncrementalExportSpecification")
            .replaces_in_request("n > :one", "n >= :one"),
        mutant("short-arns-are-rejected-for-their-length", "VALIDATION-031")
            .does("A short ARN is rejected with the length constraint of the API model.")
            .on("DescribeImport")
            .when(|_, call| call.text("ImportArn") == "x")
            .rejects_with_message("ValidationException", "Member must have length greater than or equal to 37"),
        mutant("regions-of-table-arns-are-ignored", "VALIDATION-030")
            .does("A table ARN from another region resolves to the local table of that name.")
            .on_error("Invalid AWS region")
            .edits_request(|body| {
                let name = body.text("/TableName").rsplit('/').next().unwrap().to_owned();
                body.put("/TableName", name);
            }),
        mutant("running-import-reports-counts", "IMPORT-011")
            .does("Counts are reported while the import runs.")
            .edits_response_objects(|import| {
                if import["ImportStatus"] == "IN_PROGRESS" && import["StartTime"].is_number() {
                    import["ProcessedItemCount"] = json!(1);
                }
            }),
        mutant("imports-are-kept-for-ever", "IMPORT-048")
            .does("DescribeImport still returns an import after its record should have expired.")
            .on("DescribeImport")
            .replays_last_success("ImportArn"),
    ]
}
