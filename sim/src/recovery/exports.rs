//! Steps that export tables. The exported items are recorded in the history, the log of the run that the checker
//! verifies afterwards.

use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;

use lookback_checker::history::Artefact;
use lookback_formats::manifest::{FileEntry, Summary};
use lookback_formats::{Md5, RecordReader};
use lookback_protocol::error::ErrorCode;
use lookback_protocol::export::{Change, ExportRecord};
use lookback_protocol::time::{DAY_US, MINUTE_US, SECOND_US};
use lookback_protocol::value::{AttributeValue, Item};
use lookback_protocol::wire::{Operation, Response};
use lookback_traffic::artefact::{
    apply_incremental_export, broken_rule, items_implied_by_old_images, raw,
};
use lookback_traffic::recovery::{Format, Id, Scope};
use serde_json::{Value, json};

use super::OBJECT_STORE_FAILURE;
use super::backups::wait_until_restorable;
use super::client::{Client, Reply, Role, epoch_seconds, merged, string_at, timestamp_us_at};
use super::coverage::CoveragePoint;
use super::imports::BAD_ITEMS_FAILURE;
use super::writers::sent_us;
use crate::Guarantee;
use crate::runtime::{now_us, sleep_us};

pub(super) const BUCKET: &str = "simulation";
/// The attribute by which filtered exports select items. Only the concurrent writers' items have it.
const FILTER_ATTRIBUTE: &str = "writer";
const READ_ATTEMPTS: usize = 100;

/// A completed export.
#[derive(Clone)]
pub(super) struct Export {
    pub table: Id,
    pub format: Format,
    /// The S3 key of its summary manifest.
    pub manifest: String,
    arn: String,
    /// The id, in the history, of the call that started it.
    call_id: Option<u64>,
    export_time_us: Option<i64>,
    records: Vec<ExportRecord>,
}

impl Export {
    pub fn items(&self) -> Vec<Arc<Item>> {
        let items = self.records.iter().filter_map(|record| match record {
            ExportRecord::Item(item) => Some(Arc::clone(item)),
            ExportRecord::Change(_) => None,
        });
        items.collect()
    }
}

impl Client {
    pub fn completed_export(&self, id: Id) -> Option<Export> {
        self.state().exports.get(&id).cloned()
    }

    /// Runs a full, filtered or incremental export, and saves the result under `id` for later steps.
    pub async fn export(&self, table: Id, id: Id, format: Format, scope: Scope) -> Option<()> {
        let export = match scope {
            Scope::Full {
                mark: saved_time_id,
            } => {
                self.export_full(
                    table,
                    format,
                    saved_time_id.and_then(|it| self.saved_time_us(it)),
                )
                .await
            }
            Scope::Filtered => self.export_filtered(table, format).await,
            Scope::Incremental {
                from,
                to,
                new_image_only,
            } => {
                self.export_incremental(
                    table,
                    format,
                    (self.saved_time_us(from)?, self.saved_time_us(to)?),
                    new_image_only,
                )
                .await
            }
            _ => return self.unsupported(&scope),
        }?;
        self.state().exports.insert(id, export);
        Some(())
    }

    fn export_input(&self, table: Id, format: Format, request_fields: Value) -> Option<Value> {
        let input = json!({ "TableArn": self.table(table)?.arn, "S3Bucket": BUCKET, "ExportFormat": format.name() });
        let token = matches!(self.role, Role::Repeating).then(|| format!("export-{}", self.number));
        Some(merged(
            merged(input, json!({ "ClientToken": token })),
            request_fields,
        ))
    }

    /// Exports the table as of `at_us`, or as of now, and reads the files.
    async fn run_export(
        &self,
        table: Id,
        format: Format,
        at_us: Option<i64>,
        filter: Option<Value>,
    ) -> Option<Export> {
        let request_fields =
            json!({ "ExportTime": at_us.map(epoch_seconds), "FilterSpecification": filter });
        let input = self.export_input(table, format, request_fields)?;
        if at_us.is_none() {
            self.start_writers_and_wait_for_snapshot_time(table).await;
        }
        let reply = self
            .start_at_point_in_time(
                Operation::ExportTableToPointInTime,
                || input.clone(),
                &self.table(table)?,
                at_us,
            )
            .await?;
        self.wait_and_read_export(&reply, table, format).await
    }

    async fn export_full(&self, table: Id, format: Format, at_us: Option<i64>) -> Option<Export> {
        let export = self.run_export(table, format, at_us, None).await?;
        // The kind selects the guarantees that the checker applies: for an export of now, or of a requested time.
        let kind = at_us.map_or("export", |_| "export-at");
        self.record_in_history(&export, kind, export.export_time_us, &export.items())?;
        Some(export)
    }

    /// The instants of the table's writes at saved times that lie in a period.
    fn exact_writes_us(&self, table: Id, period_us: Range<i64>) -> Vec<i64> {
        let writes = &self.driver.state.borrow().exact_writes;
        let inside = writes
            .iter()
            .filter(|it| it.0 == table && period_us.contains(&it.1));
        inside.map(|it| it.1).collect()
    }

    /// Checks that the items match the filter, and include the writes at saved times before the band. The
    /// checker would take the omitted items for lost ones.
    async fn export_filtered(&self, table: Id, format: Format) -> Option<Export> {
        let filter = json!({ "FilterExpression": "attribute_exists(#a)", "ExpressionAttributeNames": { "#a": FILTER_ATTRIBUTE } });
        let settled_us = self.exact_writes_us(table, 0..now_us() - MINUTE_US);
        let export = self.run_export(table, format, None, Some(filter)).await?;
        let is_exported = |at_us: &i64| {
            let value = AttributeValue::S(at_us.to_string().into());
            export
                .items()
                .iter()
                .any(|it| it.get(FILTER_ATTRIBUTE) == Some(&value))
        };
        self.ensure(
            settled_us.iter().all(is_exported),
            "an export lacks an item that matches its filter (EXPORT-FULL-023)",
            &export.arn,
        )?;
        let all_match_filter = export
            .items()
            .iter()
            .all(|item| item.contains_key(FILTER_ATTRIBUTE));
        self.ensure(
            all_match_filter,
            "an exported item does not match the filter (EXPORT-FULL-023)",
            &export.arn,
        )?;
        Some(export)
    }

    /// Runs an incremental export and applies it to a full export of its start time. The result is recorded as the table
    /// at its end time, and its old images as the table at its start time, so that the checker verifies both.
    async fn export_incremental(
        &self,
        table: Id,
        format: Format,
        (from_us, to_us): (i64, i64),
        new_image_only: bool,
    ) -> Option<Export> {
        // The role of this client applies to the incremental export alone.
        let base = Client::testing(&self.driver, Guarantee::Export)
            .export_full(table, format, Some(from_us))
            .await?;
        let period = json!({
            "ExportFromTime": epoch_seconds(from_us),
            "ExportToTime": epoch_seconds(to_us),
            "ExportViewType": new_image_only.then_some("NEW_IMAGE"),
        });
        let request_fields =
            json!({ "ExportType": "INCREMENTAL_EXPORT", "IncrementalExportSpecification": period });
        let input = self.export_input(table, format, request_fields)?;
        wait_until_restorable(to_us).await;
        let allowed_errors = [
            ErrorCode::InvalidExportTimeException,
            ErrorCode::ValidationException,
        ];
        let reply = self
            .call(Operation::ExportTableToPointInTime, &input, &allowed_errors)
            .await?;
        // A period of 15 minutes to a day may be rejected only if it starts before the recovery window.
        if reply.result.is_err() && (15 * MINUTE_US..=DAY_US).contains(&(to_us - from_us)) {
            let source = self.table(table)?;
            let violation_message = "a valid period is rejected (EXPORT-INCR-006, -007)";
            self.ensure(
                self.is_before_recovery_window(&source, from_us).await?,
                violation_message,
                &source.name,
            )?;
        }
        let export = self.wait_and_read_export(&reply, table, format).await?;
        let changes = export.records.iter().filter_map(|record| match record {
            ExportRecord::Change(change) => Some(change.clone()),
            ExportRecord::Item(_) => None,
        });
        let changes: Vec<_> = changes.collect();
        if let Some(violation_message) = broken_rule(&changes, (from_us, to_us)) {
            let outside = changes
                .iter()
                .find_map(|change| outside_of_period(change, from_us..to_us));
            return self.fail(violation_message, outside.unwrap_or(export.arn));
        }
        if let Some(record) = changes.iter().find_map(dated_before_its_write) {
            let violation_message =
                "a record's time precedes the write of its new image (EXPORT-INCR-017)";
            return self.fail(violation_message, record);
        }
        for at_us in self.exact_writes_us(table, from_us..to_us) {
            self.ensure(
                changes.iter().any(|it| it.write_timestamp_us == at_us),
                "an incremental export lacks a write at an end of its period (EXPORT-INCR-003, -017)",
                &export.arn,
            )?;
            self.count_if(at_us == from_us, CoveragePoint::WriteAtPeriodStart);
            self.count_if(at_us == to_us - 1, CoveragePoint::WriteAtPeriodEnd);
        }
        if new_image_only {
            let has_none = changes.iter().all(|change| change.old_image.is_none());
            let violation_message = "an export of new images has old ones (EXPORT-INCR-005)";
            self.ensure(has_none, violation_message, &export.arn)?;
        } else if let Some(items) = items_implied_by_old_images(&base.items(), &changes) {
            self.record_in_history(&export, "incremental-export", Some(from_us - 1), &items)?;
        }
        // The end time is exclusive (EXPORT-INCR-003).
        self.record_in_history(
            &export,
            "incremental-export",
            Some(to_us - 1),
            &apply_incremental_export(base.items(), changes),
        )?;
        self.count_if(
            !export.records.is_empty(),
            CoveragePoint::IncrementalExportApplied,
        );
        Some(export)
    }

    /// Records an export's items in the history. `nominal_us` is the time that they should reflect: their anchor.
    fn record_in_history(
        &self,
        export: &Export,
        kind: &str,
        nominal_us: Option<i64>,
        items: &[Arc<Item>],
    ) -> Option<()> {
        self.driver.context.recorder.artefact(Artefact {
            kind: kind.to_owned(),
            table: self.table(export.table)?.name,
            call: export.call_id,
            anchor_us: nominal_us,
            items: raw(items),
            ..Artefact::default()
        });
        Some(())
    }

    /// Waits for an export, if it was accepted, and reads its files.
    async fn wait_and_read_export(
        &self,
        start_reply: &Reply,
        table: Id,
        format: Format,
    ) -> Option<Export> {
        let body = start_reply.body()?;
        let arn = self.required(
            string_at(&body, "/ExportDescription/ExportArn"),
            "ExportArn",
        )?;
        let input = json!({ "ExportArn": arn });
        let description = self
            .wait_until_completed(
                Operation::DescribeExport,
                &input,
                "ExportDescription",
                "/ExportStatus",
            )
            .await?;
        let manifest =
            self.required(string_at(&description, "/ExportManifest"), "ExportManifest")?;
        let Some(records) = self.read_records(manifest).await else {
            return self.fail(
                "the files of a completed export are missing or damaged (EXPORT-FORMAT-017)",
                arn,
            );
        };
        Some(Export {
            table,
            format,
            manifest: manifest.to_owned(),
            arn: arn.to_owned(),
            call_id: start_reply.id,
            export_time_us: timestamp_us_at(&description, "/ExportTime"),
            records,
        })
    }

    /// Polls an export or an import until it ends. If it has read all its input, returns its description, which the
    /// response holds in `description_field`. `status_pointer` is the JSON pointer of the status within that description.
    pub async fn wait_until_completed(
        &self,
        operation: Operation,
        input: &Value,
        description_field: &str,
        status_pointer: &str,
    ) -> Option<Value> {
        let if_finished = |reply: Reply| {
            let status = match reply.result.as_ref().ok()? {
                Response::DescribeExport(it) => &it.export_description.as_ref()?.export_status,
                Response::DescribeImport(it) => &it.import_table_description.import_status,
                _ => return None,
            };
            if status.as_deref() == Some("IN_PROGRESS") {
                return None;
            }
            reply.body()?.get_mut(description_field).map(Value::take)
        };
        let description = self
            .poll_replies(operation, input, &[], if_finished)
            .await?;
        let code = string_at(&description, "/FailureCode").unwrap_or_default();
        let is_import = operation == Operation::DescribeImport;
        if string_at(&description, status_pointer) == Some("COMPLETED")
            || is_import && code == BAD_ITEMS_FAILURE
        {
            return Some(description);
        }
        let violation_message = match is_import {
            true => "an import fails without a fault",
            false => "an accepted export fails without a fault (EXPORT-FULL-018, EXPORT-FULL-019)",
        };
        self.ensure(code == OBJECT_STORE_FAILURE, violation_message, code)?;
        self.count(CoveragePoint::ExportOrImportFailed);
        None
    }

    async fn read_object(&self, key: &str) -> Option<Rc<[u8]>> {
        for _ in 0..READ_ATTEMPTS {
            if let Some(bytes) = Rc::clone(&self.driver.store).object(key.to_owned()).await {
                return Some(bytes);
            }
            sleep_us(SECOND_US).await;
        }
        None
    }

    /// Reads all records of an export. `None` if a file is unreadable, or if a checksum or the item count differs from
    /// the manifests.
    async fn read_records(&self, manifest: &str) -> Option<Vec<ExportRecord>> {
        let summary = Summary::read(&self.read_object(manifest).await?).ok()?;
        let format = lookback_formats::Format::from_name(&summary.output_format)?;
        let mut records = Vec::new();
        for file in
            FileEntry::read_all(&self.read_object(&summary.manifest_files_s3_key).await?).ok()?
        {
            let bytes = self.read_object(&file.data_file_s3_key).await;
            let bytes = bytes.filter(|bytes| Md5::of(bytes).to_base64() == file.md5_checksum)?;
            for record in RecordReader::new(&*bytes, format) {
                records.push(record.ok()?);
            }
        }
        (records.len() as u64 == summary.item_count).then_some(records)
    }

    /// Checks that an earlier export's files have not changed.
    pub async fn read_export_again(&self, id: Id) -> Option<()> {
        let export = self.completed_export(id)?;
        let is_unchanged = self.read_records(&export.manifest).await == Some(export.records);
        self.ensure(
            is_unchanged,
            "the files of an export have changed (SURVIVAL-011)",
            &export.arn,
        )
    }

    pub async fn list_exports(&self, table: Id) -> Option<()> {
        let input = json!({ "TableArn": self.table(table)?.arn, "MaxResults": 2 });
        let cursor = ("NextToken", "NextToken");
        self.fetch_all_pages(Operation::ListExports, input, cursor)
            .await
            .map(drop)
    }
}

/// Names a record of an incremental export, for a report.
fn name_of_record(change: &Change) -> String {
    let keys = raw(&[Arc::new(change.keys.clone())]);
    let key = String::from_iter(keys.iter().map(|json| json.get()));
    format!("the record of {key} in an incremental export")
}

/// Describes a record whose time is not in the period of its export.
fn outside_of_period(change: &Change, period_us: Range<i64>) -> Option<String> {
    let written_us = change.write_timestamp_us;
    if period_us.contains(&written_us) {
        return None;
    }
    Some(format!(
        "{} has the WriteTimestampMicros {written_us}, but the period is from {} until before {}",
        name_of_record(change),
        period_us.start,
        period_us.end
    ))
}

/// Describes a record whose time is earlier than the request that wrote its new image.
fn dated_before_its_write(change: &Change) -> Option<String> {
    let early_us = sent_us(change.new_image.as_deref()?)? - change.write_timestamp_us;
    if early_us <= 0 {
        return None;
    }
    Some(format!(
        "{} has a WriteTimestampMicros that is {early_us} microseconds before its NewImage was sent",
        name_of_record(change)
    ))
}
