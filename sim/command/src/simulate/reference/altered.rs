//! The planted bugs that need no memory: each alters a request on its way to the model, or the response.

use std::sync::Arc;

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::export::{ExportRecord, ExportRecords};
use lookback_protocol::time::{DAY_US, MILLISECOND_US, MINUTE_US, SECOND_US};
use lookback_protocol::value::AttributeValue;
use lookback_protocol::wire::backup::{DeleteBackupOutput, DescribeBackupInput};
use lookback_protocol::wire::continuous_backups::UpdateContinuousBackupsOutput;
use lookback_protocol::wire::ttl::UpdateTimeToLiveOutput;
use lookback_protocol::wire::{Request, Response, WireValue};
use lookback_reference::{DueExport, Service};
use lookback_sim::time::now_us;
use serde_json::json;

use super::faulty::call;
use super::{ReferenceBug as Bug, caller};

const TIME_ERROR_US: i64 = 20 * MILLISECOND_US;

pub(super) fn apply_altered(
    bug: Bug,
    service: &mut Service,
    mut request: Request,
) -> Result<Response, ServiceError> {
    let apply = |service: &mut Service, request| service.apply(now_us(), &caller(), request);
    match (bug, &mut request) {
        (Bug::DisablingIgnored, Request::UpdateContinuousBackups(input))
            if !input
                .point_in_time_recovery_specification
                .point_in_time_recovery_enabled =>
        {
            return Ok(UpdateContinuousBackupsOutput::default().into());
        }
        (Bug::ExpiryStaysOn, Request::UpdateTimeToLive(input))
            if !input.time_to_live_specification.enabled =>
        {
            return Ok(UpdateTimeToLiveOutput::default().into());
        }
        (Bug::DeletionIgnored, Request::DeleteBackup(input)) => {
            let backup_arn = input.backup_arn.clone();
            apply(service, DescribeBackupInput { backup_arn }.into())?;
            return Ok(DeleteBackupOutput::default().into());
        }
        (Bug::AnyTimeAccepted, Request::RestoreTableToPointInTime(input)) => {
            let mut to_latest = input.clone();
            (
                to_latest.restore_date_time,
                to_latest.use_latest_restorable_time,
            ) = (None, Some(true));
            return apply(service, request).or_else(|error| match error.code {
                ErrorCode::InvalidRestoreTimeException => {
                    apply(service, Request::RestoreTableToPointInTime(to_latest))
                }
                _ => Err(error),
            });
        }
        (
            Bug::RestoreInexact | Bug::RestoreMinuteEarly,
            Request::RestoreTableToPointInTime(input),
        ) => {
            let error_us = match bug {
                Bug::RestoreInexact => TIME_ERROR_US,
                _ => MINUTE_US,
            };
            let requested = input.restore_date_time;
            input
                .restore_date_time
                .iter_mut()
                .for_each(|it| it.0 -= error_us);
            let mut response = apply(service, request)?;
            if let (Response::RestoreTableToPointInTime(output), Some(requested)) =
                (&mut response, requested)
            {
                let summaries = output
                    .table_description
                    .iter_mut()
                    .flat_map(|it| &mut it.restore_summary);
                summaries.for_each(|it| it.restore_date_time = requested);
            }
            return Ok(response);
        }
        (Bug::SystemBackupUnasked, Request::DeleteTable(input)) => {
            let enable = json!({
                "TableName": input.table_name, "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": true},
            });
            call(service, "UpdateContinuousBackups", &enable, "");
        }
        (Bug::AncientItemExpires, Request::PutItem(input)) => {
            if let Some(WireValue::N(at_s)) = input.item.get_mut("expires_s")
                && at_s.parse().is_ok_and(|it: i64| it < now_us() / SECOND_US)
            {
                *at_s = (now_us() / SECOND_US).to_string();
            }
        }
        (Bug::IndexesDropped, Request::RestoreTableFromBackup(input)) => {
            input.global_secondary_index_override = Some(Vec::new());
        }
        (_, Request::ExportTableToPointInTime(input)) => {
            match (bug, &mut input.incremental_export_specification) {
                (Bug::PeriodEndsLate, Some(period)) => period
                    .export_to_time
                    .iter_mut()
                    .for_each(|it| it.0 += TIME_ERROR_US),
                (Bug::OldImagesDropped, Some(period)) => {
                    period.export_view_type = Some("NEW_IMAGE".to_owned())
                }
                _ => {}
            }
        }
        _ => {}
    }
    let reads_index = matches!(&request, Request::Scan(input) if input.index_name.is_some());
    let mut response = apply(service, request)?;
    match (bug, &mut response) {
        (Bug::WindowHalved | Bug::LatestTimeStale, Response::DescribeContinuousBackups(output)) => {
            let descriptions = output.continuous_backups_description.iter_mut();
            for window in descriptions.flat_map(|it| &mut it.point_in_time_recovery_description) {
                if let (Some(earliest), Some(latest)) = (
                    &mut window.earliest_restorable_date_time,
                    &mut window.latest_restorable_date_time,
                ) {
                    match bug {
                        Bug::WindowHalved => {
                            earliest.0 = earliest.0.max(now_us() - 35 * DAY_US / 2)
                        }
                        _ => latest.0 = earliest.0.max(latest.0 - 15 * MINUTE_US),
                    }
                }
            }
        }
        // The class of other tables is not judged.
        (Bug::WrongTableClass, Response::DescribeTable(output)) => {
            if let Some(table) = &mut output.table {
                let summary = table.table_class_summary.get_or_insert_default();
                summary.table_class = Some("STANDARD_INFREQUENT_ACCESS".to_owned());
            }
        }
        (Bug::IndexEntryLost, Response::Scan(output)) if reads_index => {
            drop(output.items.as_mut().and_then(Vec::pop))
        }
        (Bug::ExportFailsWithTable, Response::DescribeExport(output)) => {
            if let Some(export) = &mut output.export_description {
                let table = json!({ "TableName": export.table_arn });
                if call(service, "DescribeTable", &table, "/Table/KeySchema").is_empty() {
                    export.export_status = Some("FAILED".to_owned());
                }
            }
        }
        (Bug::BadItemsOverlooked, Response::DescribeImport(output)) => {
            let import = &mut output.import_table_description;
            if import.error_count > Some(0) && import.import_status.as_deref() == Some("FAILED") {
                import.import_status = Some("COMPLETED".to_owned());
            }
        }
        (Bug::ExportUnlisted, Response::ListExports(output)) => {
            drop(output.export_summaries.as_mut().and_then(Vec::pop))
        }
        _ => {}
    }
    Ok(response)
}

/// The records that an export has under a bug. `None` if the bug does not change them.
pub(super) fn altered_records(bug: Bug, export: &DueExport) -> Option<Vec<ExportRecord>> {
    if !matches!(
        bug,
        Bug::RecordTimeEarly | Bug::ExportLosesItem | Bug::ExportChangesNumbers
    ) {
        return None;
    }
    let period = export.description.incremental_export_specification.as_ref();
    let from = period.and_then(|it| it.export_from_time);
    let skipped_count = usize::from(bug == Bug::ExportLosesItem && period.is_none());
    let mut records = Vec::from_iter(export.within(0..export.count()).skip(skipped_count));
    for record in &mut records {
        match (bug, record, from) {
            (Bug::RecordTimeEarly, ExportRecord::Change(change), Some(from))
                if change.old_image.is_some() =>
            {
                change.write_timestamp_us = from.0;
            }
            (Bug::ExportChangesNumbers, ExportRecord::Item(item), _) => {
                let attributes = item.iter().map(|(name, value)| match value {
                    AttributeValue::N(_) => (name.clone(), value.clone()),
                    _ => (name.clone(), with_numbers_as_strings(value)),
                });
                *item = Arc::new(attributes.collect());
            }
            _ => {}
        }
    }
    Some(records)
}

fn with_numbers_as_strings(value: &AttributeValue) -> AttributeValue {
    match value {
        AttributeValue::N(number) => AttributeValue::S(number.to_string()),
        AttributeValue::L(values) => {
            AttributeValue::L(values.iter().map(with_numbers_as_strings).collect())
        }
        AttributeValue::M(members) => {
            let members = members
                .iter()
                .map(|(name, value)| (name.clone(), with_numbers_as_strings(value)));
            AttributeValue::M(members.collect())
        }
        _ => value.clone(),
    }
}
