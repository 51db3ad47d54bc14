//! The settings of a restored table.

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::index::{GlobalSecondaryIndex, LocalSecondaryIndex};
use lookback_protocol::wire::table::SSESpecification;
use lookback_protocol::wire::throughput::{OnDemandThroughput, ProvisionedThroughput};

use super::indexes::{restored_global_indexes, restored_local_indexes};
use crate::caller::Caller;
use crate::table::{Billing, Definition, Throughput, encryption, on_demand_limits};

/// The override parameters of a restore request.
pub(crate) struct Overrides<'a> {
    pub billing: Option<Billing>,
    pub throughput: Option<&'a ProvisionedThroughput>,
    pub on_demand: Option<&'a OnDemandThroughput>,
    /// `None` restores all indexes, and an empty list restores none (RESTORE-018).
    pub global_indexes: Option<&'a [GlobalSecondaryIndex]>,
    /// As for `global_indexes`.
    pub local_indexes: Option<&'a [LocalSecondaryIndex]>,
    pub encryption: Option<&'a SSESpecification>,
}

/// The settings of a table restored from `source`. Keys, indexes, billing, capacity and encryption are
/// inherited; stream, table class and deletion protection are not. Time to live, tags and point-in-time recovery are
/// not part of a [`Definition`], and a restored table starts without them (AWS record 2.4 in `corpus/records`).
pub(crate) fn restored_definition(
    source: &Definition,
    overrides: &Overrides<'_>,
    caller: &Caller,
) -> Result<Definition, ServiceError> {
    let billing = overrides.billing.unwrap_or(source.billing);
    let definition = Definition {
        schema: source.schema.clone(),
        local_indexes: restored_local_indexes(source, overrides)?,
        global_indexes: restored_global_indexes(source, overrides, billing)?,
        billing,
        throughput: throughput(source, overrides, billing)?,
        on_demand: on_demand(source, overrides, billing)?,
        stream: None,
        encryption: match overrides.encryption {
            Some(requested) => encryption(Some(requested), caller)?,
            None => source.encryption.clone(),
        },
        infrequent_access: false,
        deletion_protection: false,
    };
    definition.check_index_names_and_projections()?;
    Ok(definition)
}

/// The provisioned capacity of the restored table (RESTORE-022, -023, -026).
fn throughput(
    source: &Definition,
    overrides: &Overrides<'_>,
    billing: Billing,
) -> Result<Throughput, ServiceError> {
    match (billing, overrides.throughput) {
        (Billing::PayPerRequest, Some(_)) => Err(ServiceError::validation(
            "Cannot override ProvisionedThroughput unless BillingMode is PROVISIONED",
        )),
        (Billing::PayPerRequest, None) => Ok(Throughput::default()),
        (Billing::Provisioned, Some(throughput)) => Ok(throughput.into()),
        (Billing::Provisioned, None) if source.billing == Billing::Provisioned => {
            Ok(source.throughput)
        }
        (Billing::Provisioned, None) => Err(ServiceError::validation(
            "Must override ProvisionedThroughput if BillingMode is overridden to PROVISIONED",
        )),
    }
}

/// The on-demand limits of the restored table (RESTORE-024, RESTORED-SETTINGS-006). An empty override changes nothing.
fn on_demand(
    source: &Definition,
    overrides: &Overrides<'_>,
    billing: Billing,
) -> Result<Option<OnDemandThroughput>, ServiceError> {
    let requested = overrides.on_demand.filter(|limits| {
        limits.max_read_request_units.is_some() || limits.max_write_request_units.is_some()
    });
    match (billing, requested) {
        (Billing::Provisioned, Some(limits)) => {
            let name = if limits.max_read_request_units.is_some() {
                "MaxReadRequestUnits"
            } else {
                "MaxWriteRequestUnits"
            };
            Err(ServiceError::validation(format!(
                "Cannot override {name} for OnDemandThroughput unless BillingModeOverride is PAY_PER_REQUEST"
            )))
        }
        (Billing::Provisioned, None) => Ok(None),
        (Billing::PayPerRequest, Some(limits)) => on_demand_limits(None, billing, Some(limits)),
        (Billing::PayPerRequest, None) => Ok(source.on_demand.clone()),
    }
}
