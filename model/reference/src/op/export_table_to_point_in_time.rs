//! ExportTableToPointInTime (clauses `EXPORT-FULL-*` and `EXPORT-INCR-*` in `corpus/clauses`). Problems with
//! buckets, permissions and keys are reported asynchronously (EXPORT-FULL-013).

use std::ops::RangeInclusive;

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::export::{ExportTableToPointInTimeInput, ExportTableToPointInTimeOutput};

use super::export_period::{ExportScope, export_scope};
use super::resource_by_arn::TableReference;
use super::restore_table_to_point_in_time::recovery_disabled_error;
use crate::calendar::{truncate_to_milliseconds, truncate_to_seconds};
use crate::client_tokens::TokenLookup;
use crate::export::{
    Export, ExportContent, ExportStage, ExportStages, Filter, export_arn, missing_kms_key_failure, read_filter_values,
};
use crate::promises::backup_band::backup_snapshot;
use crate::quotas::check_export_quota;
use crate::service::{Call, Service, internal_error};
use crate::storage::Snapshot;

/// The maximum length of S3Prefix, at which the key of a data file reaches S3's limit of 1,024 bytes (VALIDATION-019).
const PREFIX_BYTES_MAX: usize = 948;

const INVALID_TIME: &str = "Export Time is invalid";

pub(crate) fn export_table_to_point_in_time(
    service: &mut Service,
    call: &Call<'_>,
    input: &ExportTableToPointInTimeInput,
) -> Result<ExportTableToPointInTimeOutput, ServiceError> {
    let source_table = TableReference::parse(&input.table_arn, call.caller)?;
    let token = check_token_and_prefix(input)?.to_owned();
    check_encryption(input)?;
    let filter = input.filter_specification.as_ref();
    let filter_values = filter.map(read_filter_values).transpose()?;
    let scope = export_scope(input)?;
    if let Some(arn) = find_idempotent_export(service, call, &token, input)? {
        return build_response(service, call, &arn);
    }
    let table = source_table.find(service, call)?;
    if input.s3_prefix.as_ref().is_some_and(|prefix| prefix.len() > PREFIX_BYTES_MAX) {
        return Err(ServiceError::validation("Invalid Request: S3 Prefix is too long"));
    }
    let (store, schema) = (table.store, table.definition.schema.clone());
    let (table_arn, table_id) = (table.arn.clone(), table.id.clone());
    let created_us = table.created_us;
    let window = table.pitr.window().copied();
    let validated_period = match &scope {
        ExportScope::Changes(period) => Some(period.validate(call.now_us, created_us)?),
        ExportScope::Now | ExportScope::Instant(_) => None,
    };
    // A time before the table is invalid even if recovery is off (record 23.11).
    if window.is_none() && matches!(scope, ExportScope::Instant(at_us) if at_us < truncate_to_milliseconds(created_us))
    {
        return Err(ServiceError::new(ErrorCode::InvalidExportTimeException, INVALID_TIME));
    }
    let window = window.ok_or_else(|| recovery_disabled_error(source_table.name))?;
    let filter_values = filter_values.transpose()?.flatten();
    if let Some(filter) = filter {
        Filter::parse(filter, filter_values.as_ref(), &schema)?;
    }

    let serial = service.next_serial();
    let request_time_us = truncate_to_milliseconds(call.now_us);
    let (content, export_time_us, started_us) = match (scope, validated_period) {
        (ExportScope::Changes(_), Some(validated_period)) => {
            let includes_unchanged = service.choices.exports_unchanged_items(serial);
            let changes = validated_period.into_changes(&window, call.now_us, includes_unchanged)?;
            let started_us = truncate_to_seconds(call.now_us);
            (ExportContent::Changes(changes), started_us, started_us)
        }
        (ExportScope::Instant(instant_us), _) => {
            let earliest_us = window.earliest_us(call.now_us);
            let mut latest_us = window.latest_us(call.now_us);
            if service.choices.allows_recent_export_time(serial) {
                latest_us = call.now_us;
            }
            let instant_us = validate_export_time(
                instant_us,
                truncate_to_milliseconds(created_us)..=call.now_us,
                earliest_us..=latest_us,
            )?;
            let snapshot = match window.snapshot_at(instant_us) {
                // On a clock that stands still, later writes have this instant too.
                Snapshot::At { .. } if instant_us >= call.now_us => {
                    Snapshot::Before { first_excluded: service.allocate_commit_position() }
                }
                snapshot => snapshot,
            };
            (ExportContent::Full(snapshot), instant_us, request_time_us)
        }
        (ExportScope::Now | ExportScope::Changes(_), _) => {
            let snapshot = backup_snapshot(service, call, serial);
            (ExportContent::Full(snapshot), request_time_us, request_time_us)
        }
    };
    check_export_quota(service, call)?;

    let seed = service.choices.seed;
    let table_store = service.storage.store(store);
    let totals = table_store.statistics(call.now_us);
    let is_empty = table_store.is_empty();
    // The pin protects the exported item versions from garbage collection.
    service.storage.pin(store, content.pin());
    let stages = stages(service, call, serial, is_empty);
    let incremental = matches!(content, ExportContent::Changes(_));
    let id = loop {
        let exports = &mut service.tenant(call.caller).exports;
        let id = exports.next_id(seed, serial, &table_arn, started_us, incremental);
        if !service.reserved_export_ids.contains(&id) {
            break id;
        }
    };
    let pending_failure = missing_kms_key_failure(input, call.caller).or_else(|| service.forced_failure());
    if let (Some(key), None) = (&input.s3_sse_kms_key_id, &pending_failure) {
        service.note_key(call.caller, key);
    }
    let exports = &mut service.tenant(call.caller).exports;
    let export = Export {
        arn: export_arn(&table_arn, &id),
        id,
        request: input.clone(),
        filter_values,
        table_arn,
        table_id,
        schema,
        started_us,
        export_time_us,
        table_bytes: totals.bytes,
        stages,
        due_us: stages.first_file_us,
        pending_failure,
        store,
        content,
        stage: ExportStage::Running,
    };
    let (arn, expires_us) = (export.arn.clone(), export.expires_us());
    exports.tokens.remember(call.now_us, token, input.clone(), arn.clone());
    exports.add(export);
    service.exports_running.insert((stages.first_file_us, arn.clone()));
    service.queue_start_marker(&arn);
    service.schedule_status_change(stages.ends_us);
    service.schedule_status_change(expires_us);
    build_response(service, call, &arn)
}

/// Returns the ClientToken. The API model has neither of these rules, and SDKs fill in the token (EXPORT-API-007,
/// VALIDATION-019).
fn check_token_and_prefix(input: &ExportTableToPointInTimeInput) -> Result<&str, ServiceError> {
    let violation =
        |value, path, constraint| ServiceError::violation(value, path, constraint).prefixed("Invalid Request: ");
    let prefix = input.s3_prefix.as_deref();
    if prefix.is_some_and(|prefix| prefix.chars().count() < 3) {
        let constraint = "Member must have length greater than or equal to 3";
        return Err(violation(prefix, "s3Prefix", constraint).citing("VALIDATION-019"));
    }
    let missing = || violation(None, "clientToken", "Member must not be null").citing("EXPORT-API-007");
    input.client_token.as_deref().ok_or_else(missing)
}

/// The stages of an export that begins now. They all fall on its end if the host writes an export in one go.
fn stages(service: &Service, call: &Call<'_>, serial: u64, is_table_empty: bool) -> ExportStages {
    let choices = &service.choices;
    let writing_us = match service.stages_exports {
        true => choices.export_writing_us(serial),
        false => 0,
    };
    // No file can be written before the last item has been read.
    let shortest_us = choices.backup_read_tolerance_us() + writing_us;
    let duration_us = choices.export_us(serial, is_table_empty).max(shortest_us);
    ExportStages::ending_at(call.now_us + duration_us, writing_us)
}

/// Returns the ARN of the export that an earlier identical request started, if its client token has not expired
/// (EXPORT-API-001..005).
fn find_idempotent_export(
    service: &mut Service,
    call: &Call<'_>,
    token: &str,
    input: &ExportTableToPointInTimeInput,
) -> Result<Option<String>, ServiceError> {
    let tokens = &mut service.tenant(call.caller).exports.tokens;
    match tokens.look_up(call.now_us, token, input) {
        TokenLookup::New => Ok(None),
        TokenLookup::Same(arn) => Ok(Some(arn)),
        TokenLookup::Different => Err(ServiceError::new(
            ErrorCode::ExportConflictException,
            "Export conflict: Duplicate request detected with conflicting parameters",
        )),
    }
}

/// Builds the response, which has the same description as DescribeExport.
fn build_response(
    service: &mut Service,
    call: &Call<'_>,
    arn: &str,
) -> Result<ExportTableToPointInTimeOutput, ServiceError> {
    let exports = &service.tenant(call.caller).exports;
    let export = exports.get(arn).ok_or_else(internal_error)?;
    Ok(ExportTableToPointInTimeOutput { export_description: Some(export.describe()) })
}

/// Checks that S3SseKmsKeyId is used only with the KMS algorithm and looks like a key id, alias or ARN. A key that does
/// not exist fails the export asynchronously (VALIDATION-021, EXPORT-FULL-013).
fn check_encryption(input: &ExportTableToPointInTimeInput) -> Result<(), ServiceError> {
    let uses_kms = input.s3_sse_algorithm.as_deref() == Some("KMS");
    let is_well_formed = |key: &str| key.bytes().all(|byte| byte.is_ascii_alphanumeric() || b":/_-".contains(&byte));
    if let Some(key) = input.s3_sse_kms_key_id.as_deref().filter(|key| !is_well_formed(key)) {
        return Err(ServiceError::validation(format!(
            "1 validation error detected: Value '{key}' at 's3SseKmsKeyId' failed to satisfy constraint: Member must \
             satisfy regular expression pattern: [a-zA-Z0-9:/_-]+"
        )));
    }
    if input.s3_sse_kms_key_id.is_some() && !uses_kms {
        return Err(ServiceError::validation("Invalid Request: KMS Key Id is not supported for this encryption type"));
    }
    Ok(())
}

/// Rounds ExportTime to milliseconds (record 19.11) and checks that the table existed then, and that the time is
/// `restorable` (EXPORT-FULL-007, -008).
fn validate_export_time(
    requested_us: i64,
    table_lifetime: RangeInclusive<i64>,
    restorable: RangeInclusive<i64>,
) -> Result<i64, ServiceError> {
    let rounded_us = truncate_to_milliseconds(requested_us.saturating_add(500));
    // Rounding must not move the present into the future.
    let requested_us = match restorable.contains(&rounded_us) {
        true => rounded_us,
        false => truncate_to_milliseconds(requested_us),
    };
    let text = if restorable.contains(&requested_us) {
        return Ok(requested_us);
    } else if table_lifetime.contains(&requested_us) {
        "Point in Time Recovery is not available for specified export time"
    } else {
        INVALID_TIME
    };
    Err(ServiceError::new(ErrorCode::InvalidExportTimeException, text))
}
