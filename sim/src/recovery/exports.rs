//! Steps that export tables. The exported items are recorded in the history, the log of the run that the checker
//! verifies afterwards.

use std::ops::Range;
use std::sync::Arc;

use lookback_checker::history::Artefact;
use lookback_protocol::error::ErrorCode;
use lookback_protocol::export::{Change, ExportRecord};
use lookback_protocol::time::{DAY_US, MINUTE_US};
use lookback_protocol::value::{AttributeValue, Item};
use lookback_protocol::wire::{Operation, Response};
use lookback_traffic::artefact::{apply_incremental_export, broken_rule, items_implied_by_old_images, raw};
use lookback_traffic::recovery::{Format, Id, Scope};
use serde_json::{Value, json};

use super::backups::wait_until_restorable;
use super::client::{Client, Goal, Reply, epoch_seconds, merged, string_at, timestamp_us_at};
use super::coverage::CoveragePoint;
use super::export_files;
use super::faults::CLOCK_ERROR_MS_MAX;
use super::imports::BAD_ITEMS_FAILURE;
use super::writers::sent_us;
use crate::Guarantee;
use crate::runtime::now_us;

pub(super) const BUCKET: &str = "simulation";
/// The attribute by which filtered exports select items. Only the concurrent writers' items have it.
const FILTER_ATTRIBUTE: &str = "writer";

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
    requested_us: i64,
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
            Scope::Full { mark: saved_time_id } => {
                self.export_full(table, format, saved_time_id.and_then(|it| self.saved_time_us(it))).await
            }
            Scope::Filtered => self.export_filtered(table, format).await,
            Scope::Incremental { from, to, new_image_only } => {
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
        Some(merged(input, request_fields))
    }

    /// Exports the table as of `at_us`, or as of now, and reads the files.
    async fn run_export(&self, table: Id, format: Format, at_us: Option<i64>, filter: Option<Value>) -> Option<Export> {
        let request_fields = json!({ "ExportTime": at_us.map(epoch_seconds), "FilterSpecification": filter });
        let input = self.export_input(table, format, request_fields)?;
        if at_us.is_none() {
            self.start_writers_and_wait_for_snapshot_time(table).await;
        }
        let reply = self
            .start_at_point_in_time(Operation::ExportTableToPointInTime, || input.clone(), &self.table(table)?, at_us)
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
        let inside = writes.iter().filter(|it| it.0 == table && period_us.contains(&it.1));
        inside.map(|it| it.1).collect()
    }

    /// Checks that the items match the filter, and include the writes at saved times before the band. The
    /// checker would take the omitted items for lost ones.
    async fn export_filtered(&self, table: Id, format: Format) -> Option<Export> {
        let filter = json!({ "FilterExpression": "attribute_exists(#a)", "ExpressionAttributeNames": { "#a": FILTER_ATTRIBUTE } });
        let settled_us = self.exact_writes_us(table, 0..now_us() - MINUTE_US - 2 * CLOCK_ERROR_MS_MAX * 1_000);
        let export = self.run_export(table, format, None, Some(filter)).await?;
        let is_exported = |at_us: &i64| {
            let value = AttributeValue::S(at_us.to_string().into());
            export.items().iter().any(|it| it.get(FILTER_ATTRIBUTE) == Some(&value))
        };
        if let Some(at_us) = settled_us.iter().find(|it| !is_exported(it)) {
            let promise = "an export lacks an item that matches its filter (EXPORT-FULL-023)";
            let expected = format!("the item with {FILTER_ATTRIBUTE}: \"{at_us}\"");
            let got = format!("{} other items", export.records.len());
            return self.fail(promise, &export.arn, [&expected, &got]);
        }
        let items = export.items();
        if let Some(item) = items.iter().find(|it| !it.contains_key(FILTER_ATTRIBUTE)) {
            let promise = "an exported item does not match the filter (EXPORT-FULL-023)";
            let expected = format!("only items with the attribute {FILTER_ATTRIBUTE}");
            return self.fail(promise, &export.arn, [&expected, &json_of(item)]);
        }
        Some(export)
    }

    /// Runs an incremental export and applies it to a full export of its start time. The result is recorded as the
    /// table at its end time, and its old images as the table at its start time, so that the checker verifies both.
    async fn export_incremental(
        &self,
        table: Id,
        format: Format,
        (from_us, to_us): (i64, i64),
        new_image_only: bool,
    ) -> Option<Export> {
        // The role of this client applies to the incremental export alone.
        let base = Client::testing(&self.driver, Guarantee::Export).export_full(table, format, Some(from_us)).await?;
        let period = json!({
            "ExportFromTime": epoch_seconds(from_us),
            "ExportToTime": epoch_seconds(to_us),
            "ExportViewType": new_image_only.then_some("NEW_IMAGE"),
        });
        let request_fields = json!({ "ExportType": "INCREMENTAL_EXPORT", "IncrementalExportSpecification": period });
        let input = self.export_input(table, format, request_fields)?;
        wait_until_restorable(to_us).await;
        let allowed_errors = [ErrorCode::InvalidExportTimeException, ErrorCode::ValidationException];
        let reply = self.call(Operation::ExportTableToPointInTime, &input, &allowed_errors).await?;
        // A period of 15 minutes to a day may be rejected only if it starts before the recovery window.
        if let Err(code) = reply.result
            && (15 * MINUTE_US..=DAY_US).contains(&(to_us - from_us))
        {
            let promise = "a valid period is rejected (EXPORT-INCR-006, -007)";
            self.ensure_before_recovery_window(&self.table(table)?, from_us, promise, code).await?;
        }
        let export = self.wait_and_read_export(&reply, table, format).await?;
        let changes = export.records.iter().filter_map(|record| match record {
            ExportRecord::Change(change) => Some(change.clone()),
            ExportRecord::Item(_) => None,
        });
        let changes: Vec<_> = changes.collect();
        if let Some(promise) = broken_rule(&changes, (from_us, to_us)) {
            let outside = changes.iter().find_map(|it| outside_of_period(it, from_us..to_us));
            let expected =
                "one record for each changed item, with its keys and a WriteTimestampMicros inside the period";
            let got = outside.unwrap_or_else(|| format!("{} records that break this rule", changes.len()));
            return self.fail(promise, &export.arn, [expected, &got]);
        }
        let clock_error_us = self.clock_error_us_max();
        if let Some(got) = changes.iter().find_map(|it| dated_before_its_write(it, clock_error_us)) {
            let promise = "a record's time precedes the write of its new image (EXPORT-INCR-017)";
            return self.fail(promise, &export.arn, ["the time of the item's last write", &got]);
        }
        // A wrong clock moves a write across the end of a period.
        for at_us in self.exact_writes_us(table, from_us..to_us).into_iter().filter(|_| clock_error_us == 0) {
            self.ensure(
                changes.iter().any(|it| it.write_timestamp_us == at_us),
                "an incremental export lacks a write at an end of its period (EXPORT-INCR-003, -017)",
                &export.arn,
                [
                    &format!("a record with the WriteTimestampMicros {at_us}, in the period from {from_us} until before {to_us}"),
                    &format!("{} records with other times", changes.len()),
                ],
            )?;
            self.count_if(at_us == from_us, CoveragePoint::WriteAtPeriodStart);
            self.count_if(at_us == to_us - 1, CoveragePoint::WriteAtPeriodEnd);
        }
        if new_image_only {
            if let Some(change) = changes.iter().find(|it| it.old_image.is_some()) {
                let promise = "an export of new images has old ones (EXPORT-INCR-005)";
                let got = format!("an OldImage in {}", name_of_record(change));
                return self.fail(promise, &export.arn, ["no OldImage", &got]);
            }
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
        self.count_if(!export.records.is_empty(), CoveragePoint::IncrementalExportApplied);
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

    /// A request that has arrived more than once must have started one export at most.
    async fn check_export_count(&self, reply: &Reply, table: Id) -> Option<()> {
        if !reply.is_repeated {
            return Some(());
        }
        let (arn, listed) = (self.table(table)?.arn, self.list_exports(table).await?);
        let tokens = self.state().export_tokens.clone();
        let requested_count = tokens.values().filter(|it| **it == arn).count();
        let expected = format!("one export of {arn} for each ClientToken, and so {requested_count} at most");
        self.ensure(
            listed <= requested_count,
            "a repeated request starts a second export (EXPORT-API-001)",
            string_at(&reply.body()?, "/ExportDescription/ExportArn")?,
            [&expected, &format!("{listed} exports from ListExports")],
        )?;
        self.count(CoveragePoint::ExportRetried);
        Some(())
    }

    /// Waits for an export, if it was accepted, and reads its files.
    async fn wait_and_read_export(&self, start_reply: &Reply, table: Id, format: Format) -> Option<Export> {
        self.check_export_count(start_reply, table).await?;
        let body = start_reply.body()?;
        let arn = self.required(string_at(&body, "/ExportDescription/ExportArn"), "ExportArn")?;
        let input = json!({ "ExportArn": arn });
        let description = self
            .wait_until_completed(start_reply, Operation::DescribeExport, &input, "ExportDescription", "/ExportStatus")
            .await?;
        let manifest = self.required(string_at(&description, "/ExportManifest"), "ExportManifest")?;
        let records = self.read_records(arn, manifest).await?;
        self.count_if_crashed(start_reply.began_us, CoveragePoint::CrashDuringExport);
        Some(Export {
            table,
            format,
            manifest: manifest.to_owned(),
            arn: arn.to_owned(),
            call_id: start_reply.id,
            requested_us: start_reply.began_us,
            export_time_us: timestamp_us_at(&description, "/ExportTime"),
            records,
        })
    }

    /// Polls an export or an import until it ends. If it has read all its input, returns its description, which the
    /// response holds in `description_field`. `status_pointer` is the JSON pointer of the status within that
    /// description.
    pub async fn wait_until_completed(
        &self,
        start_reply: &Reply,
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
        let is_import = operation == Operation::DescribeImport;
        let goal = Goal {
            promise: if is_import { "an import never ends" } else { "an export never ends (EXPORT-FULL-018)" },
            expected: "the status COMPLETED or FAILED",
            pending: "IN_PROGRESS",
        };
        let description = self.poll_replies(operation, input, &[], goal, if_finished).await?;
        let status = string_at(&description, status_pointer).unwrap_or_default();
        let code = string_at(&description, "/FailureCode").unwrap_or_default();
        let arn = input.as_object()?.values().next()?.as_str()?;
        self.state().final_statuses.insert(arn.to_owned(), status.to_owned());
        if status == "COMPLETED" || is_import && code == BAD_ITEMS_FAILURE {
            return Some(description);
        }
        // The run's own record excuses a failure, whatever reason the service gives.
        let fault_us = self.driver.context.injector.transfer_fault_us.get();
        self.ensure(
            fault_us >= Some(start_reply.began_us),
            match is_import {
                true => "an import fails without a fault",
                false => "an accepted export fails without a fault (EXPORT-FULL-018, EXPORT-FULL-019)",
            },
            arn,
            [
                "the status COMPLETED, since the service has not crashed and S3 has not failed since the request",
                &format!("the status {status}, with the FailureCode {code:?}"),
            ],
        )?;
        self.count(CoveragePoint::ExportOrImportFailed);
        None
    }

    /// Reads all records of an export, and reports a file that is missing or does not match the manifests.
    async fn read_records(&self, arn: &str, manifest: &str) -> Option<Vec<ExportRecord>> {
        match export_files::read(&self.driver.store, manifest).await {
            Ok(records) => Some(records),
            Err([expected, got]) => {
                let promise = "the files of a completed export are missing or damaged (EXPORT-FORMAT-017)";
                self.fail(promise, arn, [&expected, &got])
            }
        }
    }

    /// Checks that an earlier export is still COMPLETED, and that its files have not changed.
    pub async fn read_export_again(&self, id: Id) -> Option<()> {
        let export = self.completed_export(id)?;
        let input = json!({ "ExportArn": export.arn });
        let reply = self.call(Operation::DescribeExport, &input, &[ErrorCode::ExportNotFoundException]).await?;
        let body = reply.body().unwrap_or_default();
        let status = string_at(&body, "/ExportDescription/ExportStatus");
        let is_forgotten_in_time = status.is_none() && now_us() - export.requested_us > 89 * DAY_US;
        self.ensure(
            status == Some("COMPLETED") || is_forgotten_in_time,
            "a completed export does not stay so for 90 days (LIFECYCLE-007, EXPORT-API-015)",
            &export.arn,
            ["the status COMPLETED", status.unwrap_or("ExportNotFoundException")],
        )?;
        let records = self.read_records(&export.arn, &export.manifest).await?;
        let expected = format!("the {} records that were read first", export.records.len());
        self.ensure(
            records == export.records,
            "the files of an export have changed (SURVIVAL-011)",
            &export.arn,
            [&expected, &format!("{} records that differ from them", records.len())],
        )
    }

    /// Returns how many exports are listed.
    pub async fn list_exports(&self, table: Id) -> Option<usize> {
        let input = json!({ "TableArn": self.table(table)?.arn, "MaxResults": 2 });
        let cursor = ("NextToken", "NextToken");
        let pages = self.fetch_all_pages(Operation::ListExports, input, cursor).await?;
        let counts = pages.iter().map(|page| match page {
            Response::ListExports(page) => page.export_summaries.as_ref().map_or(0, Vec::len),
            _ => 0,
        });
        Some(counts.sum())
    }
}

/// Names a record of an incremental export, for a report.
fn name_of_record(change: &Change) -> String {
    format!("the record of {}", json_of(&Arc::new(change.keys.clone())))
}

fn json_of(item: &Arc<Item>) -> String {
    String::from_iter(raw(std::slice::from_ref(item)).iter().map(|json| json.get()))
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
fn dated_before_its_write(change: &Change, clock_error_us: i64) -> Option<String> {
    let early_us = sent_us(change.new_image.as_deref()?)? - change.write_timestamp_us;
    if early_us <= clock_error_us {
        return None;
    }
    Some(format!(
        "{} has a WriteTimestampMicros that is {early_us} microseconds before its NewImage was sent",
        name_of_record(change)
    ))
}
