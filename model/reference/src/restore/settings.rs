//! The settings of a restored table.

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::index::{GlobalSecondaryIndex, LocalSecondaryIndex};
use lookback_protocol::wire::table::SSESpecification;
use lookback_protocol::wire::throughput::{OnDemandThroughput, ProvisionedThroughput};

use super::capacity::CapacityOverride;
use super::indexes::{restored_global_indexes, restored_local_indexes};
use crate::caller::Caller;
use crate::table::{Billing, Definition, encryption};

/// The override parameters of a restore request.
#[derive(Default)]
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
    let table = CapacityOverride { index: None, throughput: overrides.throughput, on_demand: overrides.on_demand };
    let inherited = (source.billing == Billing::Provisioned).then_some(source.throughput);
    let (throughput, on_demand) =
        table.apply(billing, overrides.billing.is_some(), inherited, source.on_demand.as_ref())?;
    let definition = Definition {
        schema: source.schema.clone(),
        local_indexes: restored_local_indexes(source, overrides)?,
        global_indexes: restored_global_indexes(source, overrides, billing)?,
        billing,
        throughput,
        on_demand,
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
