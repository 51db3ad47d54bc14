//! RestoreTableToPointInTime (clauses `PITR-RESTORE-*` in `corpus/clauses`). It combines past items with the
//! table's current settings (AWS record S6 in `corpus/records`).

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::restore::{RestoreTableToPointInTimeInput, RestoreTableToPointInTimeOutput};

use super::start_restore::{RestorePlan, check_target_name_is_free, start_restore};
use crate::arn::{Arn, NAME_CHARS_MAX, is_resource_name};
use crate::calendar::{iso_8601_shortest, iso_8601_shortest_ns};
use crate::caller::Caller;
use crate::restore::{Overrides, restored_definition};
use crate::service::{Call, Service};
use crate::table::{Billing, RestoreOrigin, Window};
use crate::tenant::table_not_found;

/// The source table.
struct Source {
    /// The account and region of the table.
    owner: Caller,
    name: String,
}

pub(crate) fn restore_table_to_point_in_time(
    service: &mut Service,
    call: &Call<'_>,
    input: &RestoreTableToPointInTimeInput,
) -> Result<RestoreTableToPointInTimeOutput, ServiceError> {
    let source = source(input, call.caller)?;
    let uses_latest = input.use_latest_restorable_time.unwrap_or(false);
    let requested_us = input.restore_date_time.map(|time| time.0);
    // Two times are rejected before the source is looked up, and none after it (PITR-RESTORE-002, -003; record 19.5).
    if uses_latest && requested_us.is_some() {
        return Err(ServiceError::validation(
            "Invalid Request: Both RestoreDateTime and UseLatestRestorableTime cannot be set for point-in-time restore \
             request. Please specify either RestoreDateTime time or UseLatestRestorableTime",
        ));
    }
    let target = &input.target_table_name;
    if source.owner != *call.caller && input.sse_specification_override.is_none() {
        return Err(ServiceError::validation(
            "Invalid Request: sseSpecificationOverride must be provided for cross-region restores",
        ));
    }
    let indexes = input.global_secondary_index_override.as_deref();
    if let Some(index) = indexes.unwrap_or_default().iter().find(|index| index.warm_throughput.is_some()) {
        return Err(ServiceError::invalid_parameter(format_args!(
            "WarmThroughput cannot be specified for index: {}",
            index.index_name
        )));
    }
    service.apply_due_changes(&source.owner);
    // Avoids `Service::tenant`, so that naming an unused region allocates nothing.
    let table = service
        .tenants
        .get_mut(&source.owner)
        .ok_or_else(|| table_not_found(&source.name))
        .and_then(|tenant| tenant.table_for_backup(&source.name, call.now_us))
        .map_err(|error| {
            // A table of another region is not named (conflict C9).
            if source.owner != *call.caller { ServiceError::new(error.code, "Table not found") } else { error }
        })?;
    if !uses_latest && requested_us.is_none() {
        return Err(ServiceError::validation(
            "Invalid Request: Either one of RestoreDateTime or UseLatestRestorableTime must be specified, but not both",
        ));
    }
    let window = table.pitr.window().copied().ok_or_else(|| recovery_disabled_error(&source.name))?;
    let restored_to_us = match requested_us {
        Some(requested_us) => {
            // The model's clock has no nanoseconds, so `choices` invents them for the error message.
            let nanosecond_digits = |age_us| service.choices.nanosecond_digits(age_us);
            validate_restore_time(&window, requested_us, call.now_us, &source.name, nanosecond_digits)?
        }
        None => window.latest_us(call.now_us),
    };
    let overrides = Overrides {
        billing: input.billing_mode_override.as_deref().map(Billing::from_name),
        throughput: input.provisioned_throughput_override.as_ref(),
        on_demand: input.on_demand_throughput_override.as_ref(),
        global_indexes: indexes,
        local_indexes: input.local_secondary_index_override.as_deref(),
        encryption: input.sse_specification_override.as_ref(),
    };
    let plan = RestorePlan {
        definition: restored_definition(&table.definition, &overrides, call.caller)?,
        source: table.store,
        snapshot: match requested_us {
            Some(_) => window.snapshot_at(restored_to_us),
            None => window.snapshot_since_enabling(restored_to_us),
        },
        origin: RestoreOrigin { source_backup_arn: None, source_table_arn: table.arn.clone(), restored_to_us },
    };
    check_target_name_is_free(service, call, target)?;
    let (description, _) = start_restore(service, call, target, plan)?;
    Ok(RestoreTableToPointInTimeOutput { table_description: Some(description) })
}

/// Resolves the source table. Exactly one of SourceTableName and SourceTableArn is required (PITR-RESTORE-001, -016,
/// -019).
fn source(input: &RestoreTableToPointInTimeInput, caller: &Caller) -> Result<Source, ServiceError> {
    match (&input.source_table_name, &input.source_table_arn) {
        (Some(_), Some(_)) => Err(ServiceError::validation(
            "Invalid Request: Must provide exactly one of: sourceTableArn, sourceTableName",
        )),
        (None, None) => {
            Err(ServiceError::validation("The parameter 'TableName' is required but was not present in the request"))
        }
        (Some(name), None) => Ok(Source { owner: caller.clone(), name: name.clone() }),
        (None, Some(text)) => {
            if Arn::parse(text).is_some_and(|arn| arn.table.len() > NAME_CHARS_MAX) {
                return Err(ServiceError::validation("Invalid Request: Invalid TableArn: Invalid Table ARN"));
            }
            let arn = Arn::parse(text)
                .filter(|arn| arn.is_valid_for(caller) && is_resource_name(arn.table))
                .ok_or_else(|| ServiceError::validation("sourceTableArn is not a valid ARN"))?;
            if arn.child.is_some() {
                return Err(ServiceError::validation("Invalid Request: Table ARN is invalid."));
            }
            if arn.account != caller.account {
                return Err(ServiceError::validation(
                    "This action is only supported by accounts that match the resource owner's account",
                ));
            }
            let owner = Caller::new(arn.account, arn.region);
            Ok(Source { owner, name: arn.table.to_owned() })
        }
    }
}

/// Rounds the time to milliseconds and checks that it lies between the earliest restorable time and now. It may exceed
/// the latest restorable time (AWS records S15, S16). `nanosecond_digits` supplies the sub-microsecond digits of the
/// latest restorable time in the error message.
fn validate_restore_time(
    window: &Window,
    requested_us: i64,
    now_us: i64,
    table: &str,
    nanosecond_digits: impl Fn(i64) -> i64,
) -> Result<i64, ServiceError> {
    let rounded_us = requested_us.saturating_add(500).div_euclid(1_000).saturating_mul(1_000);
    let earliest_us = window.earliest_us(now_us);
    if (earliest_us..=now_us).contains(&rounded_us) {
        return Ok(rounded_us);
    }
    // DynamoDB's times end at 64 bits of milliseconds (record 19.16), and the model's at as many microseconds.
    let requested_ns = match requested_us {
        i64::MAX => i128::from(i64::MAX) * 1_000_000,
        _ => i128::from(rounded_us) * 1_000,
    };
    Err(ServiceError::new(
        ErrorCode::InvalidRestoreTimeException,
        format!(
            "RestoreDateTime '{}' must be within EarliestRestorableDateTime '{}' and LatestRestorableDateTime '{}' for \
             table '{table}'",
            iso_8601_shortest_ns(requested_ns),
            iso_8601_shortest(earliest_us),
            iso_8601_shortest_ns(window.latest_for_error_ns(now_us, nanosecond_digits))
        ),
    ))
}

/// `Point in time recovery is not enabled for table '<name>'` (ERRORS-008).
pub(super) fn recovery_disabled_error(name: &str) -> ServiceError {
    ServiceError::new(
        ErrorCode::PointInTimeRecoveryUnavailableException,
        format!("Point in time recovery is not enabled for table '{name}'"),
    )
}
