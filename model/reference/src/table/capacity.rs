//! Validates table and index capacity against the billing mode and the account limits (TABLE-005, -023).

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::throughput::{OnDemandThroughput, ProvisionedThroughput};

use super::definition::{Billing, Throughput};

/// The default limit on capacity units per table.
pub(crate) const TABLE_UNITS_MAX: i64 = 40_000;

/// The most capacity units that a request may name, whatever the limit of its account is.
const REQUEST_UNITS_MAX: i64 = 1_000_000_000_000;

/// Rejects a capacity that no table can have (AWS record 23.9 in `corpus/records`).
pub(crate) fn check_throughput_bounds(given: Option<&ProvisionedThroughput>) -> Result<(), ServiceError> {
    let Some(given) = given else { return Ok(()) };
    for (name, units) in
        [("ReadCapacityUnits", given.read_capacity_units), ("WriteCapacityUnits", given.write_capacity_units)]
    {
        if units > REQUEST_UNITS_MAX {
            let text = format!("Given value {units} for {name} is out of bounds");
            return Err(ServiceError::validation(text).citing("TABLE-023"));
        }
    }
    Ok(())
}

/// Checks the capacity against the per-table limit of the account.
///
/// # Errors
/// LimitExceededException that names the read capacity if it is too high, and otherwise the write capacity (AWS record
/// 16.12 in `corpus/records`).
pub(crate) fn check_throughput_limit(throughput: Throughput, region: &str) -> Result<(), ServiceError> {
    let units = [("ReadCapacityUnits", throughput.read), ("WriteCapacityUnits", throughput.write)];
    match units.into_iter().find(|(_, units)| *units > TABLE_UNITS_MAX) {
        Some((name, units)) => Err(ServiceError::new(
            ErrorCode::LimitExceededException,
            format!(
                "The requested {name}, {units}, is above the per table maximum for the account in {region}. Per table \
                 maximum: {TABLE_UNITS_MAX}. Refer to the Amazon DynamoDB Developer Guide for current limits and how \
                 to request higher limits."
            ),
        )),
        None => Ok(()),
    }
}

/// Validates a table's throughput against its billing mode (TABLE-005).
pub(crate) fn table_throughput(
    billing: Billing,
    given: Option<&ProvisionedThroughput>,
) -> Result<Throughput, ServiceError> {
    match (billing, given) {
        (Billing::Provisioned, Some(throughput)) => Ok(throughput.into()),
        (Billing::Provisioned, None) => Err(ServiceError::invalid_parameter(
            "ReadCapacityUnits and WriteCapacityUnits must both be specified when BillingMode is PROVISIONED",
        )
        .citing("TABLE-005")),
        (Billing::PayPerRequest, None) => Ok(Throughput::default()),
        (Billing::PayPerRequest, Some(_)) => Err(ServiceError::invalid_parameter(
            "Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when BillingMode is PAY_PER_REQUEST",
        )
        .citing("TABLE-005")),
    }
}

/// Validates OnDemandThroughput and returns it if it sets a limit. -1 removes a limit, other values must be positive,
/// and a provisioned table accepts no value at all. `resource` names the table or index in error messages. Restores
/// pass `None`, because their messages name neither (record 2.18).
pub(crate) fn on_demand_limits(
    resource: Option<&str>,
    billing: Billing,
    given: Option<&OnDemandThroughput>,
) -> Result<Option<OnDemandThroughput>, ServiceError> {
    let Some(limits) = given else { return Ok(None) };
    for (name, units) in [
        ("MaxReadRequestUnits", limits.max_read_request_units),
        ("MaxWriteRequestUnits", limits.max_write_request_units),
    ] {
        let Some(units) = units else { continue };
        if billing == Billing::Provisioned {
            return Err(ServiceError::invalid_parameter(format_args!(
                "{name} for OnDemandThroughput cannot be specified when the table BillingMode is PROVISIONED"
            ))
            .citing("API-016"));
        }
        if units != -1 && units < 1 {
            return Err(match resource {
                Some(resource) => ServiceError::invalid_parameter(format_args!(
                    "Requested {name} for OnDemandThroughput for {resource} is outside of valid range"
                )),
                None => ServiceError::validation(format!(
                    "Requested {name} for OnDemandThroughput is outside of valid range"
                )),
            });
        }
    }
    let keep_positive = |units: Option<i64>| units.filter(|units| *units > 0);
    let limits = OnDemandThroughput {
        max_read_request_units: keep_positive(limits.max_read_request_units),
        max_write_request_units: keep_positive(limits.max_write_request_units),
    };
    let has_limit = limits.max_read_request_units.is_some() || limits.max_write_request_units.is_some();
    Ok(has_limit.then_some(limits))
}

/// Like [`on_demand_limits`], for UpdateTable, which keeps a limit that the request leaves out (record 23.9).
pub(crate) fn changed_on_demand_limits(
    resource: &str,
    billing: Billing,
    current: Option<&OnDemandThroughput>,
    given: &OnDemandThroughput,
) -> Result<Option<OnDemandThroughput>, ServiceError> {
    let current = current.cloned().unwrap_or_default();
    let merged = OnDemandThroughput {
        max_read_request_units: given.max_read_request_units.or(current.max_read_request_units),
        max_write_request_units: given.max_write_request_units.or(current.max_write_request_units),
    };
    on_demand_limits(Some(resource), billing, Some(&merged))
}

/// Like [`on_demand_limits`], for a global index that is being created. It has no limit that -1 could remove (AWS
/// record 22.27 in `corpus/records`).
pub(crate) fn new_index_on_demand_limits(
    name: &str,
    billing: Billing,
    given: Option<&OnDemandThroughput>,
) -> Result<Option<OnDemandThroughput>, ServiceError> {
    let out_of_range_if_removed = |units: Option<i64>| units.map(|it| it.max(0));
    let given = given.map(|limits| OnDemandThroughput {
        max_read_request_units: out_of_range_if_removed(limits.max_read_request_units),
        max_write_request_units: out_of_range_if_removed(limits.max_write_request_units),
    });
    on_demand_limits(Some(&format!("index: {name}")), billing, given.as_ref())
}

/// Validates a global index's throughput against the table's billing mode.
pub(crate) fn index_throughput(
    name: &str,
    billing: Billing,
    given: Option<&ProvisionedThroughput>,
) -> Result<Throughput, ServiceError> {
    check_throughput_bounds(given)?;
    match (billing, given) {
        (Billing::Provisioned, Some(throughput)) => Ok(throughput.into()),
        (Billing::Provisioned, None) => Err(ServiceError::invalid_parameter(format_args!(
            "ProvisionedThroughput is not specified for index: {name}"
        ))
        .citing("TABLE-005")),
        (Billing::PayPerRequest, None) => Ok(Throughput::default()),
        (Billing::PayPerRequest, Some(_)) => Err(ServiceError::invalid_parameter(format_args!(
            "ProvisionedThroughput should not be specified for index: {name} when BillingMode is PAY_PER_REQUEST"
        ))
        .citing("TABLE-005")),
    }
}
