//! DescribeLimits and DescribeEndpoints (TABLE-023, WIRE-016).

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::endpoint::{DescribeEndpointsRequest, DescribeEndpointsResponse, Endpoint};
use lookback_protocol::wire::limits::{DescribeLimitsInput, DescribeLimitsOutput};

use crate::service::{Call, Service};
use crate::table::TABLE_UNITS_MAX;

/// Returns DynamoDB's documented default capacity quotas for an account and a table.
pub(crate) fn describe_limits(
    _: &mut Service,
    _: &Call<'_>,
    _: DescribeLimitsInput,
) -> Result<DescribeLimitsOutput, ServiceError> {
    Ok(DescribeLimitsOutput {
        account_max_read_capacity_units: Some(80_000),
        account_max_write_capacity_units: Some(80_000),
        table_max_read_capacity_units: Some(TABLE_UNITS_MAX),
        table_max_write_capacity_units: Some(TABLE_UNITS_MAX),
    })
}

/// The endpoint of the caller's region, which may be cached for a day.
pub(crate) fn describe_endpoints(
    _: &mut Service,
    call: &Call<'_>,
    _: DescribeEndpointsRequest,
) -> Result<DescribeEndpointsResponse, ServiceError> {
    let address = format!("dynamodb.{}.amazonaws.com", call.caller.region);
    Ok(DescribeEndpointsResponse { endpoints: vec![Endpoint { address, cache_period_in_minutes: 1_440 }] })
}
