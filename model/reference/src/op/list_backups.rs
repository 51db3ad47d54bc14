//! ListBackups (clauses `LIST-BACKUPS-*` in `corpus/clauses`).

use std::ops::Bound;

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::backup::{BackupSummary, ListBackupsInput, ListBackupsOutput};

use super::backup_by_arn::{BackupArnFault, parse_backup_arn};
use crate::backup::{BackupKey, BackupKind};
use crate::listing::BackupFilter;
use crate::service::{Call, Service};
use crate::tenant::table_name;

/// The maximum number of backups per page (VALIDATION-014).
const PAGE_MAX: usize = 100;

pub(crate) fn list_backups(
    service: &mut Service,
    call: &Call<'_>,
    input: &ListBackupsInput,
) -> Result<ListBackupsOutput, ServiceError> {
    let table = input.table_name.as_deref().map(|text| table_name(text, call.caller)).transpose()?;
    let start = parse_cursor(input, table, call)?;
    let lower_us = input.time_range_lower_bound.map_or(i64::MIN, |bound| bound.0);
    let upper_us = input.time_range_upper_bound.map_or(i64::MAX, |bound| bound.0);
    let mut bounds = [input.time_range_lower_bound, input.time_range_upper_bound].into_iter();
    if bounds.any(|bound| bound.is_some_and(|it| it.0 < 0)) {
        // LIST-BACKUPS-023. No record has the message.
        return Err(ServiceError::invalid_parameter("Time range bounds must not precede the epoch"));
    }
    if lower_us > upper_us {
        return Err(ServiceError::invalid_parameter(
            "Time range lower bound must be less than or equal to upper bound",
        ));
    }
    let backup_filter = BackupFilter {
        kinds: kinds(input.backup_type.as_deref()),
        table,
        from: start_bound(start, lower_us),
        to: end_bound(upper_us),
    };
    let limit = service.page_limit(input.limit, PAGE_MAX);
    let tenant = service.tenant(call.caller);
    let mut found = tenant.listing.keys(&backup_filter).filter_map(|key| tenant.backup(key, call.now_us));
    let page: Vec<BackupSummary> = found.by_ref().take(limit).map(|backup| backup.summary(call.now_us)).collect();
    // A page that ends with the last match has no cursor (LIST-BACKUPS-014).
    let last = found.next().and_then(|_| page.last()?.backup_arn.clone());
    Ok(ListBackupsOutput { backup_summaries: Some(page), last_evaluated_backup_arn: last })
}

/// Parses ExclusiveStartBackupArn. The backup need not exist (LIST-BACKUPS-015), but its region, account and table
/// must match (LIST-BACKUPS-016, -022).
fn parse_cursor(
    input: &ListBackupsInput,
    table: Option<&str>,
    call: &Call<'_>,
) -> Result<Option<BackupKey>, ServiceError> {
    let Some(arn) = input.exclusive_start_backup_arn.as_deref() else {
        return Ok(None);
    };
    let invalid = |fault: &str| {
        ServiceError::validation(format!("Invalid Request: The supplied ExclusiveStartBackupArn {fault}"))
    };
    let parsed_arn = parse_backup_arn(arn, call.caller).map_err(|fault| match fault {
        BackupArnFault::Foreign => invalid("does not match the account"),
        BackupArnFault::Part => invalid("is not a valid backup arn"),
        BackupArnFault::Form => fault.into(),
    })?;
    if parsed_arn.region != call.caller.region {
        return Err(ServiceError::validation(format!(
            "ExclusiveStartBackupArn {arn} does not match the region {}",
            call.caller.region
        )));
    }
    if table.is_some_and(|table| table != parsed_arn.key.table) {
        return Err(invalid("does not match the table name predicate"));
    }
    Ok(Some(parsed_arn.key))
}

/// The kinds that the BackupType filter selects. The default is USER (LIST-BACKUPS-002, -003).
fn kinds(filter: Option<&str>) -> &'static [BackupKind] {
    match filter {
        None | Some("USER") => &[BackupKind::User],
        Some("SYSTEM") => &[BackupKind::System],
        Some("ALL") => &[BackupKind::User, BackupKind::System],
        // AWS_BACKUP: the model does not include the AWS Backup service.
        Some(_) => &[],
    }
}

/// Where the list begins: after the cursor, and not before the lower bound. Times are compared in whole milliseconds,
/// both ends included (AWS record C2 in `corpus/records`): a lower bound inside a millisecond still includes a backup
/// of that millisecond.
fn start_bound(start: Option<BackupKey>, lower_us: i64) -> Bound<BackupKey> {
    let lower = BackupKey::first_at_ms(lower_us.div_euclid(1_000));
    match start {
        Some(start) if start >= lower => Bound::Excluded(start),
        _ => Bound::Included(lower),
    }
}

/// Where the list ends: with the last backup of the upper bound's millisecond.
fn end_bound(upper_us: i64) -> Bound<BackupKey> {
    Bound::Excluded(BackupKey::first_at_ms(upper_us.div_euclid(1_000) + 1))
}
