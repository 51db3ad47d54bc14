//! The capacity of a restored table or global index. One set of rules covers both (RESTORE-022..026, record 19.2).

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::throughput::{OnDemandThroughput, ProvisionedThroughput};

use crate::table::{Billing, Throughput, on_demand_limits};

/// What a restore request says about the capacity of the table or of one global index.
pub(super) struct CapacityOverride<'a> {
    /// The name of the index, or `None` for the table.
    pub index: Option<&'a str>,
    pub throughput: Option<&'a ProvisionedThroughput>,
    pub on_demand: Option<&'a OnDemandThroughput>,
}

impl CapacityOverride<'_> {
    /// The restored capacity and on-demand limits under `billing`. The inherited values apply where the request has
    /// none, for each on-demand limit by itself (record 19.19).
    pub fn apply(
        &self,
        billing: Billing,
        is_billing_overridden: bool,
        inherited_throughput: Option<Throughput>,
        inherited_limits: Option<&OnDemandThroughput>,
    ) -> Result<(Throughput, Option<OnDemandThroughput>), ServiceError> {
        let reject = |text: &str| {
            let index = self.index.map(|name| format!(" for index {name}"));
            let text = format!("Invalid Request: {text}{}", index.unwrap_or_default());
            Err(ServiceError::validation(text))
        };
        let is_provisioned = billing == Billing::Provisioned;
        let throughput = self.throughput.map(Throughput::from).or(inherited_throughput);
        if is_provisioned && is_billing_overridden && throughput.is_none() {
            return reject("Must override ProvisionedThroughput if BillingMode is overridden to PROVISIONED");
        }
        let limit_name = self.on_demand.and_then(|limits| {
            let read = limits.max_read_request_units.map(|_| "MaxReadRequestUnits");
            read.or(limits.max_write_request_units.map(|_| "MaxWriteRequestUnits"))
        });
        if let Some(name) = limit_name.filter(|_| is_provisioned || self.throughput.is_some()) {
            let reason = if is_provisioned && is_billing_overridden {
                "when BillingMode is PROVISIONED"
            } else if self.throughput.is_some() {
                "when ProvisionedThroughputOverride is present"
            } else {
                "unless BillingModeOverride is PAY_PER_REQUEST"
            };
            return reject(&format!("Cannot override {name} for OnDemandThroughput {reason}"));
        }
        match (is_provisioned, throughput) {
            (true, Some(throughput)) => Ok((throughput, None)),
            (true, None) => reject("Must specify provisioned throughput"),
            _ if self.throughput.is_some() => reject(match is_billing_overridden {
                true => "Cannot override ProvisionedThroughput if BillingMode is overridden to PAY_PER_REQUEST",
                false => "Cannot override ProvisionedThroughput unless BillingMode is PROVISIONED",
            }),
            _ => {
                let limit = |member: fn(&OnDemandThroughput) -> Option<i64>| {
                    let given = self.on_demand.and_then(member);
                    given.or_else(|| inherited_limits.and_then(member))
                };
                let limits = OnDemandThroughput {
                    max_read_request_units: limit(|it| it.max_read_request_units),
                    max_write_request_units: limit(|it| it.max_write_request_units),
                };
                let limits = on_demand_limits(None, billing, Some(&limits))?;
                Ok((Throughput::default(), limits))
            }
        }
    }
}
