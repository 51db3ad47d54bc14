//! UpdateTimeToLive and DescribeTimeToLive (TTL-001..004, TTL-008, TTL-009).

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::ttl::{
    DescribeTimeToLiveInput, DescribeTimeToLiveOutput, TimeToLiveDescription, UpdateTimeToLiveInput,
    UpdateTimeToLiveOutput,
};

use super::update_table::in_use_error;
use crate::quotas::{TableOperation, check_table_quotas};
use crate::service::{Call, Service};
use crate::table::Status;
use crate::tenant::table_name;

pub(crate) fn update_time_to_live(
    service: &mut Service,
    call: &Call<'_>,
    input: &UpdateTimeToLiveInput,
) -> Result<UpdateTimeToLiveOutput, ServiceError> {
    let name = table_name(&input.table_name, call.caller)?;
    let serial = service.next_serial();
    let locked_until_us = call.now_us + service.choices.ttl_change_interval_us(serial);
    let quota_check = check_table_quotas(service, call, TableOperation::Change);
    let specification = &input.time_to_live_specification;
    let table = service.tenant(call.caller).table_for_settings(name, call.now_us)?;
    // A table that is being deleted accepts the change (TTL-009).
    if table.status(call.now_us) == Status::Creating {
        return Err(in_use_error(&format!("Table is being created: {name}")));
    }
    // Errors in the requested setting take precedence over the limit on how often it changes (TTL-004).
    match (&table.ttl.attribute, specification.enabled) {
        (Some(current), _) if *current != specification.attribute_name => {
            return Err(ServiceError::validation(format!(
                "TimeToLive is active on a different AttributeName: current AttributeName is {current}"
            ))
            .citing("TTL-003"));
        }
        (Some(_), true) => {
            return Err(ServiceError::validation("TimeToLive is already enabled").citing("TTL-003"));
        }
        (None, false) => {
            return Err(ServiceError::validation("TimeToLive is already disabled").citing("TTL-003"));
        }
        (Some(_), false) | (None, true) => {}
    }
    if table.ttl.locked_until_us.is_some_and(|until_us| call.now_us < until_us) {
        return Err(ServiceError::validation("Time to live has been modified multiple times within a fixed interval")
            .citing("TTL-004"));
    }
    quota_check?;
    table.ttl.locked_until_us = Some(locked_until_us);
    table.ttl.attribute = specification.enabled.then(|| specification.attribute_name.clone());
    let store = table.store;
    if specification.enabled && table.deletion.is_none() {
        let attribute = specification.attribute_name.clone();
        let lag = service.choices.expiry_lag(serial);
        service.storage.enable_ttl(store, attribute, call.now_us, lag);
    } else {
        service.storage.disable_ttl(store);
    }
    Ok(UpdateTimeToLiveOutput { time_to_live_specification: Some(specification.clone()) })
}

pub(crate) fn describe_time_to_live(
    service: &mut Service,
    call: &Call<'_>,
    input: &DescribeTimeToLiveInput,
) -> Result<DescribeTimeToLiveOutput, ServiceError> {
    let name = table_name(&input.table_name, call.caller)?;
    let table = service.tenant(call.caller).table_for_settings(name, call.now_us)?;
    let status = table.status(call.now_us);
    if matches!(status, Status::Creating | Status::Deleting) {
        let state = status.name();
        return Err(ServiceError::validation(format!(
            "Cannot describe time to live while table is in {state} state: Current table state is {state}"
        ))
        .citing("TTL-008"));
    }
    let description = match &table.ttl.attribute {
        Some(attribute) => TimeToLiveDescription {
            time_to_live_status: Some("ENABLED".to_owned()),
            attribute_name: Some(attribute.clone()),
        },
        None => TimeToLiveDescription { time_to_live_status: Some("DISABLED".to_owned()), attribute_name: None },
    };
    Ok(DescribeTimeToLiveOutput { time_to_live_description: Some(description) })
}
