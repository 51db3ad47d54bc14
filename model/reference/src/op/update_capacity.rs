//! What UpdateTable does to the billing mode and to capacity (TABLE-005, -006, -022).

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::table::UpdateTableInput;

use crate::table::{
    Billing, Definition, Throughput, check_throughput_limit, index_throughput, on_demand_limits,
    table_throughput,
};

/// Changes the billing mode and the capacity of the table, and of its global indexes if the mode changes.
pub(super) fn change_billing(
    definition: &mut Definition,
    input: &UpdateTableInput,
    region: &str,
) -> Result<(), ServiceError> {
    let billing = input
        .billing_mode
        .as_deref()
        .map_or(definition.billing, Billing::from_name);
    let switches_billing_mode = billing != definition.billing;
    let requested_throughput = input.provisioned_throughput.as_ref();
    if switches_billing_mode || requested_throughput.is_some() {
        if let (Some(_), None, Billing::Provisioned) | (Some(_), Some(_), Billing::PayPerRequest) =
            (&input.billing_mode, requested_throughput, billing)
        {
            let (verb, mode) = (
                if requested_throughput.is_some() {
                    "cannot"
                } else {
                    "must"
                },
                billing.name(),
            );
            return Err(ServiceError::invalid_parameter(format_args!(
                "ProvisionedThroughput {verb} be specified when BillingMode is {mode}"
            )));
        }
        let throughput = table_throughput(billing, requested_throughput)?;
        if !switches_billing_mode && throughput == definition.throughput {
            return Err(ServiceError::validation(format!(
                "The provisioned throughput for the table will not change. The requested value equals the current \
                 value. Current ReadCapacityUnits provisioned for the table: {}. Requested ReadCapacityUnits: {}. \
                 Current WriteCapacityUnits provisioned for the table: {}. Requested WriteCapacityUnits: {}. Refer to \
                 the Amazon DynamoDB Developer Guide for current limits and how to request higher limits.",
                definition.throughput.read,
                throughput.read,
                definition.throughput.write,
                throughput.write
            )));
        }
        check_throughput_limit(throughput, region)?;
        definition.throughput = throughput;
    }
    if switches_billing_mode {
        definition.billing = billing;
        definition.on_demand = None;
        for global in &mut definition.global_indexes {
            global.on_demand = None;
            let requested_throughput = super::update_table::index_changes(input)
                .find(|update| update.index_name == global.index.name)
                .and_then(|update| update.provisioned_throughput.as_ref());
            global.throughput = match billing {
                Billing::PayPerRequest => Throughput::default(),
                Billing::Provisioned => {
                    index_throughput(&global.index.name, billing, requested_throughput)?
                }
            };
        }
    }
    if input.on_demand_throughput.is_some() {
        definition.on_demand =
            on_demand_limits(Some("table"), billing, input.on_demand_throughput.as_ref())?;
    }
    Ok(())
}

/// Whether an update lowers the read or write capacity of a table that is provisioned both before and after it.
pub(super) fn lowers_capacity(before: &Definition, after: &Definition) -> bool {
    let (old, new) = (before.throughput, after.throughput);
    before.billing == after.billing
        && before.billing == Billing::Provisioned
        && (new.read < old.read || new.write < old.write)
}
