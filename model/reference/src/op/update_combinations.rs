//! The changes that cannot share one UpdateTable request (TABLE-032).

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::index::GlobalSecondaryIndexUpdate;
use lookback_protocol::wire::table::UpdateTableInput;

/// Rejects the recorded combinations, in their recorded order (record 20.12). The table is not looked at.
pub(super) fn check_combination(
    input: &UpdateTableInput,
    updates: &[GlobalSecondaryIndexUpdate],
) -> Result<(), ServiceError> {
    let encryption = input.sse_specification.is_some();
    let class = input.table_class.is_some();
    let protection = input.deletion_protection_enabled.is_some();
    let warm = input.warm_throughput.is_some();
    let limits = input.on_demand_throughput.is_some();
    let stream = input.stream_specification.is_some();
    let mode = input.billing_mode.as_deref();
    let capacity = input.provisioned_throughput.is_some();
    let billing = capacity || mode.is_some();
    let new_index = updates.iter().any(|it| it.create.is_some());
    let removal = updates.iter().any(|it| it.delete.is_some());
    let changes = [encryption, class, protection, warm, limits, stream, billing, !updates.is_empty()];
    let several = changes.into_iter().filter(|it| *it).count() > 1;
    let rules = [
        (encryption && several, "Server-Side Encryption modification must be the only operation in the request"),
        (class && several, "TableClass modification must be the only operation in the request"),
        (protection && several, "DeletionProtection modification must be the only operation in the request"),
        (
            limits && (stream || warm),
            "OnDemandThroughput can only be combined with BillingMode in an UpdateTable request",
        ),
        ((new_index || removal) && stream, "You cannot create or delete index while changing stream status"),
        (warm && new_index, "Create global secondary index cannot be specified when updating WarmThroughput"),
        (warm && removal, "Delete global secondary index cannot be specified when updating WarmThroughput"),
        (warm && (stream || billing), "WarmThroughput must be the only operation in the request"),
        (
            (new_index || removal) && capacity && mode.is_none(),
            "You cannot create or delete index while updating table IOPS",
        ),
        (
            stream && (capacity || mode == Some("PROVISIONED")),
            "You cannot modify stream status while updating table IOPS",
        ),
    ];
    match rules.into_iter().find(|(is_broken, _)| *is_broken) {
        Some((_, message)) => Err(ServiceError::invalid_parameter(message)),
        None => Ok(()),
    }
}
