//! ExportTableToPointInTime (EXPORT-FULL, EXPORT-INCR). Problems with buckets, permissions and keys are reported
//! asynchronously (EXPORT-FULL-013).
//!
//! A *cut* is a snapshot: it selects one version of each key.

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::export::{
    ExportTableToPointInTimeInput, ExportTableToPointInTimeOutput,
};

use super::export_period::{ExportScope, export_scope};
use super::item_call::values_from_wire;
use super::resource_by_arn::NamedTable;
use super::restore_table_to_point_in_time::recovery_is_off;
use crate::calendar::{whole_milliseconds, whole_seconds};
use crate::client_tokens::Replay;
use crate::export::{Content, Export, Filter, Stage, export_arn, missing_key, refuse_empty};
use crate::ids::generated_token;
use crate::promises::backup_band::backup_cut;
use crate::quotas::admit_export;
use crate::service::{Call, Service, internal_error};
use crate::storage::Cut;
use crate::table::Window;

/// The longest prefix: with it, the key of a data file has the 1,024 bytes that S3 allows (VALIDATION-019).
const PREFIX_BYTES_MAX: usize = 948;

pub(crate) fn export_table_to_point_in_time(
    service: &mut Service,
    call: &Call<'_>,
    input: &ExportTableToPointInTimeInput,
) -> Result<ExportTableToPointInTimeOutput, ServiceError> {
    let exported = NamedTable::read(&input.table_arn, call.caller)?;
    check_encryption(input)?;
    if let Some(filter) = &input.filter_specification {
        refuse_empty(filter)?;
    }
    let scope = export_scope(input)?;
    if let Some(arn) = replayed(service, call, input)? {
        return described(service, call, &arn);
    }
    let table = exported.find(service, call)?;
    if input
        .s3_prefix
        .as_ref()
        .is_some_and(|prefix| prefix.len() > PREFIX_BYTES_MAX)
    {
        return Err(ServiceError::validation(
            "Invalid Request: S3 Prefix is too long",
        ));
    }
    let (store, schema) = (table.store, table.definition.schema.clone());
    let (table_arn, table_id) = (table.arn.clone(), table.id.clone());
    let window = table.pitr.window().copied();
    let admitted = match &scope {
        ExportScope::Changes(period) => Some(period.admit(call.now_us, table.created_us)?),
        ExportScope::Now | ExportScope::Instant(_) => None,
    };
    let window = window.ok_or_else(|| recovery_is_off(exported.name))?;
    let filter_values = match &input.filter_specification {
        Some(filter) => {
            let values = values_from_wire(filter.expression_attribute_values.clone())?;
            Filter::read(filter, values.as_ref(), &schema)?;
            values
        }
        None => None,
    };

    let serial = service.next_serial();
    let now_ms_us = whole_milliseconds(call.now_us);
    let (content, export_time_us, started_us) = match (scope, admitted) {
        (ExportScope::Changes(_), Some(admitted)) => {
            let rewrites = service.choices.exports_rewrites(serial);
            let changes = admitted.of_window(&window, call.now_us, rewrites)?;
            let started_us = whole_seconds(call.now_us);
            (Content::Changes(changes), started_us, started_us)
        }
        (ExportScope::Instant(instant_us), _) => {
            let recent = service.choices.admits_recent_export_time(serial);
            let instant_us = admitted_instant(&window, instant_us, call.now_us, recent)?;
            let cut = Cut::At {
                instant_us: window.cut_us(instant_us),
            };
            (Content::State(cut), instant_us, now_ms_us)
        }
        (ExportScope::Now | ExportScope::Changes(_), _) => {
            let cut = backup_cut(service, call, serial);
            (Content::State(cut), now_ms_us, now_ms_us)
        }
    };
    admit_export(service, call)?;

    let seed = service.choices.seed;
    let items = service.storage.store(store);
    let totals = items.statistics(call.now_us);
    let empty = items.is_empty();
    service.storage.pin(store, content.pin());
    let ends_us = call.now_us + service.choices.export_us(serial, empty);
    let mut request = input.clone();
    let token = input.client_token.clone();
    let token = token.unwrap_or_else(|| generated_token(seed, serial));
    request.client_token = Some(token.clone());
    let incremental = matches!(content, Content::Changes(_));
    let id = loop {
        let exports = &mut service.tenant(call.caller).exports;
        let id = exports.next_id(seed, serial, &table_arn, started_us, incremental);
        if !service.reserved_export_ids.contains(&id) {
            break id;
        }
    };
    let exports = &mut service.tenant(call.caller).exports;
    let export = Export {
        arn: export_arn(&table_arn, &id),
        id,
        request: request.clone(),
        filter_values,
        table_arn,
        table_id,
        schema,
        started_us,
        export_time_us,
        table_bytes: totals.bytes,
        ends_us,
        pending_failure: missing_key(input, call.caller),
        store,
        content,
        stage: Stage::Running,
    };
    let (arn, expires_us) = (export.arn.clone(), export.expires_us());
    exports
        .tokens
        .remember(call.now_us, token, request, arn.clone());
    exports.add(export);
    service.exports_running.insert((ends_us, arn.clone()));
    service.note_begun_export(&arn);
    service.schedule(ends_us);
    service.schedule(expires_us);
    described(service, call, &arn)
}

/// The export of an earlier identical request, if its client token has not expired (EXPORT-API-001..005).
fn replayed(
    service: &mut Service,
    call: &Call<'_>,
    input: &ExportTableToPointInTimeInput,
) -> Result<Option<String>, ServiceError> {
    let Some(token) = &input.client_token else {
        return Ok(None);
    };
    let tokens = &mut service.tenant(call.caller).exports.tokens;
    match tokens.replay(call.now_us, token, input) {
        Replay::New => Ok(None),
        Replay::Same(arn) => Ok(Some(arn)),
        Replay::Different => Err(ServiceError::new(
            ErrorCode::ExportConflictException,
            "Export conflict: Duplicate request detected with conflicting parameters",
        )),
    }
}

/// Builds the response, which has the same description as DescribeExport.
fn described(
    service: &mut Service,
    call: &Call<'_>,
    arn: &str,
) -> Result<ExportTableToPointInTimeOutput, ServiceError> {
    let exports = &service.tenant(call.caller).exports;
    let export = exports.get(arn).ok_or_else(internal_error)?;
    Ok(ExportTableToPointInTimeOutput {
        export_description: Some(export.describe()),
    })
}

/// A key requires the KMS algorithm and must look like an id, alias or ARN. A missing key fails the export later
/// (VALIDATION-021, EXPORT-FULL-013).
fn check_encryption(input: &ExportTableToPointInTimeInput) -> Result<(), ServiceError> {
    let kms = input.s3_sse_algorithm.as_deref() == Some("KMS");
    let key_like = |key: &str| {
        key.bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b":/_-".contains(&byte))
    };
    if let Some(key) = input
        .s3_sse_kms_key_id
        .as_deref()
        .filter(|key| !key_like(key))
    {
        return Err(ServiceError::validation(format!(
            "1 validation error detected: Value '{key}' at 's3SseKmsKeyId' failed to satisfy constraint: Member must \
             satisfy regular expression pattern: [a-zA-Z0-9:/_-]+"
        )));
    }
    if input.s3_sse_kms_key_id.is_some() && !kms {
        return Err(ServiceError::validation(
            "Invalid Request: KMS Key Id is not supported for this encryption type",
        ));
    }
    Ok(())
}

/// Validates ExportTime and truncates it to milliseconds. It must not exceed the latest restorable time, although
/// omitting it exports the current state (EXPORT-FULL-007, -008).
fn admitted_instant(
    window: &Window,
    wanted_us: i64,
    now_us: i64,
    recent: bool,
) -> Result<i64, ServiceError> {
    let invalid = |text: &str| ServiceError::new(ErrorCode::InvalidExportTimeException, text);
    let wanted_us = whole_milliseconds(wanted_us);
    if !(window.earliest_us(now_us)..=now_us).contains(&wanted_us) {
        return Err(invalid("Export Time is invalid"));
    }
    if wanted_us > window.latest_us(now_us) && !recent {
        return Err(invalid(
            "Point in Time Recovery is not available for specified export time",
        ));
    }
    Ok(wanted_us)
}
