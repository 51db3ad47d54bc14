//! Account and table quotas. Those on changes of capacity and of the table class always apply, and [`Throttling`]
//! selects the others.
//!
//! These documented quotas are never enforced, because a reference server does not reach them: 50 TB of concurrent
//! restores and 100 TB of concurrent exports (RATE-007, RATE-008), 15 TB and 5,000 objects of imports (RATE-009,
//! RATE-010), 10 GB per item collection (TABLE-008), and 1 MB per ListBackups page (LIST-BACKUPS-012). The number of
//! backups is unlimited (RATE-014).

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::time::{DAY_US, SECOND_US};

use crate::calendar::with_weekday;
use crate::promises::rate_limits::Throttling;
use crate::service::{Call, Service};
use crate::table::{Status, Table, ThroughputChanges};
use crate::tenant::Tenant;

/// The maximum number of concurrent table operations: creations, updates, deletions and restores (RATE-012).
const TABLE_OPERATIONS_MAX: usize = 500;
/// The maximum number of concurrent creations of tables with indexes (RATE-012).
const INDEXED_CREATIONS_MAX: usize = 250;
/// The default maximum number of tables per account and region (RATE-012).
const TABLES_MAX: usize = 2_500;
/// The maximum number of concurrent exports per account and region (RATE-008).
const EXPORTS_MAX: usize = 300;
/// The maximum number of concurrent imports per account and region (RATE-009).
const IMPORTS_MAX: usize = 50;
/// The maximum number of capacity decreases per UTC day (TABLE-022).
const DECREASES_MAX: u64 = 27;
/// Decreases per UTC day that need no waiting period (TABLE-022).
const DECREASES_WITHOUT_WAIT: u64 = 4;
/// The waiting period before each further decrease.
const DECREASE_INTERVAL_US: i64 = 3_600 * SECOND_US;
/// How often a table may become on-demand within 24 hours.
pub(crate) const ON_DEMAND_SWITCHES_MAX: usize = 4;
/// The maximum number of table class changes within [`CLASS_CHANGES_PERIOD_US`] (TABLE-020).
pub(crate) const CLASS_CHANGES_MAX: usize = 2;
/// The period over which table class changes are counted.
const CLASS_CHANGES_PERIOD_US: i64 = 30 * DAY_US;
/// The minimum interval between two changes of deletion protection (TABLE-015).
const PROTECTION_CHANGE_INTERVAL_US: i64 = 15 * SECOND_US;

/// An operation that counts towards the table quotas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TableOperation {
    /// A table is created, with or without secondary indexes.
    Create { indexed: bool },
    /// A table is filled by a restore.
    Restore,
    /// A table is changed or deleted.
    Change,
}

/// The caller's resources, if the documented quotas are enforced.
fn limited_tenant<'s>(service: &'s Service, call: &Call<'_>) -> Option<&'s Tenant> {
    let tenant = service.tenants.get(call.caller);
    tenant.filter(|_| service.throttling() == Throttling::Documented)
}

/// Checks that one more table operation may begin (RATE-012).
///
/// # Errors
/// LimitExceededException.
pub(crate) fn check_table_quotas(
    service: &Service,
    call: &Call<'_>,
    operation: TableOperation,
) -> Result<(), ServiceError> {
    let Some(tenant) = limited_tenant(service, call) else {
        return Ok(());
    };
    let count = |predicate: &dyn Fn(&Table) -> bool| {
        let tables = tenant.tables.values();
        tables.filter(|table| predicate(table)).count()
    };
    if operation != TableOperation::Change && tenant.tables.len() >= TABLES_MAX {
        return Err(limit_exceeded(format_args!("There is a limit of {TABLES_MAX} tables per account and region")));
    }
    if count(&|table| table.status(call.now_us) != Status::Active) >= TABLE_OPERATIONS_MAX {
        return Err(limit_exceeded(format_args!(
            "Only {TABLE_OPERATIONS_MAX} table operations can be done simultaneously"
        )));
    }
    let is_being_created_with_indexes = |table: &Table| {
        table.status(call.now_us) == Status::Creating
            && table.restored.is_none()
            && table.definition.indexes().next().is_some()
    };
    if operation == (TableOperation::Create { indexed: true })
        && count(&is_being_created_with_indexes) >= INDEXED_CREATIONS_MAX
    {
        return Err(limit_exceeded(format_args!(
            "Only {INDEXED_CREATIONS_MAX} tables with secondary indexes can be created simultaneously"
        )));
    }
    Ok(())
}

/// Checks that one more export may begin (RATE-008).
///
/// # Errors
/// LimitExceededException.
pub(crate) fn check_export_quota(service: &Service, call: &Call<'_>) -> Result<(), ServiceError> {
    let tenant = limited_tenant(service, call);
    if tenant.is_none_or(|tenant| tenant.exports.running_count() < EXPORTS_MAX) {
        return Ok(());
    }
    Err(limit_exceeded(format_args!("Only {EXPORTS_MAX} exports can be done simultaneously")))
}

/// Checks that one more import may begin (RATE-009).
///
/// # Errors
/// LimitExceededException.
pub(crate) fn check_import_quota(service: &Service, call: &Call<'_>) -> Result<(), ServiceError> {
    let tenant = limited_tenant(service, call);
    if tenant.is_none_or(|tenant| tenant.imports.running_count(call.now_us) < IMPORTS_MAX) {
        return Ok(());
    }
    Err(limit_exceeded(format_args!("Only {IMPORTS_MAX} imports can be done simultaneously")))
}

/// Checks that the capacity of a table or index with this history may be lowered now (TABLE-022).
///
/// # Errors
/// LimitExceededException.
pub(crate) fn check_decrease_quota(changes: ThroughputChanges, now_us: i64) -> Result<(), ServiceError> {
    let decreases_today = changes.decreases_today(now_us);
    let has_waited = changes.decreased_us.is_none_or(|last_us| now_us >= last_us + DECREASE_INTERVAL_US);
    if decreases_today < DECREASES_WITHOUT_WAIT || decreases_today < DECREASES_MAX && has_waited {
        return Ok(());
    }
    Err(limit_exceeded(format_args!(
        "Provisioned throughput decreases are limited within a given UTC day: {decreases_today} were made today"
    )))
}

/// Checks that a table may be switched to on-demand now (record 22.24).
///
/// # Errors
/// LimitExceededException, with the time at which it may.
pub(crate) fn check_on_demand_switch_quota(table: &Table, now_us: i64) -> Result<(), ServiceError> {
    match table.became_on_demand_us[..] {
        [first_us, .., last_us]
            if table.became_on_demand_us.len() >= ON_DEMAND_SWITCHES_MAX && now_us < first_us + DAY_US =>
        {
            Err(limit_exceeded(format_args!(
                "Update to PayPerRequest mode are limited to {ON_DEMAND_SWITCHES_MAX} in 1 day(s). Last update at {}. \
                 Next update can be made at {}",
                with_weekday(last_us),
                with_weekday(first_us + DAY_US)
            )))
        }
        _ => Ok(()),
    }
}

/// Checks that the class of a table may be changed now (TABLE-020).
///
/// # Errors
/// LimitExceededException.
pub(crate) fn check_class_change_quota(table: &Table, now_us: i64) -> Result<(), ServiceError> {
    let is_in_period = |changed_us: &&i64| now_us < **changed_us + CLASS_CHANGES_PERIOD_US;
    let changes = table.class_changes_us.iter().filter(is_in_period).count();
    if changes < CLASS_CHANGES_MAX {
        return Ok(());
    }
    Err(limit_exceeded(format_args!("Only {CLASS_CHANGES_MAX} updates of the TableClass are allowed within 30 days")))
}

/// Checks that the deletion protection of a table may be changed now (TABLE-015).
///
/// # Errors
/// ThrottlingException, with a time after which to try again.
pub(crate) fn check_protection_change_interval(
    throttling: Throttling,
    table: &Table,
    now_us: i64,
) -> Result<(), ServiceError> {
    let until_us = table.protection_changed_us.map_or(now_us, |changed_us| changed_us + PROTECTION_CHANGE_INTERVAL_US);
    if throttling != Throttling::Observed || now_us >= until_us {
        return Ok(());
    }
    let wait_s = (until_us - now_us).div_euclid(SECOND_US) + 1;
    Err(ServiceError::new(
        ErrorCode::ThrottlingException,
        format!("Deletion protection was changed a moment ago. Retry after {wait_s} seconds"),
    ))
}

/// LimitExceededException (ERRORS-016).
fn limit_exceeded(detail: std::fmt::Arguments<'_>) -> ServiceError {
    ServiceError::new(ErrorCode::LimitExceededException, format!("Subscriber limit exceeded: {detail}"))
}
