//! Enable-, Update-, Disable- and DescribeKinesisStreamingDestination (clauses `KINESIS-*` in `corpus/clauses`).

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::kinesis::{
    DescribeKinesisStreamingDestinationInput, DescribeKinesisStreamingDestinationOutput,
    DisableKinesisStreamingDestinationInput, EnableKinesisStreamingDestinationInput, KinesisDataStreamDestination,
    KinesisStreamingDestinationOutput, UpdateKinesisStreamingDestinationInput, UpdateKinesisStreamingDestinationOutput,
};

use crate::arn::partition;
use crate::caller::Caller;
use crate::service::{Call, Service};
use crate::table::{KinesisDestination, Status, Table, Transition};
use crate::tenant::table_name;

pub(crate) fn enable(
    service: &mut Service,
    call: &Call<'_>,
    input: EnableKinesisStreamingDestinationInput,
) -> Result<KinesisStreamingDestinationOutput, ServiceError> {
    let name = table_name(&input.table_name, call.caller)?;
    let serial = service.next_serial();
    let ends_us = call.now_us + service.choices.integration_transition_us(serial);
    let table = changeable_table(service, call, name)?;
    // A table streams to at most one destination.
    let mut statuses = table.kinesis_destinations.values().map(|destination| destination.status.at(call.now_us));
    if statuses.any(|status| !matches!(status, "DISABLED" | "ENABLE_FAILED")) {
        return Err(invalid_state(
            "EnableKinesisStreamingDestination must be DISABLED or ENABLE_FAILED to perform ENABLE operation.",
        ));
    }
    let final_status = if is_callers_stream(&input.stream_arn, call.caller) { "ACTIVE" } else { "ENABLE_FAILED" };
    let status = Transition { during: "ENABLING", ends_us, after: final_status };
    let configuration = input.enable_kinesis_streaming_configuration.unwrap_or_default();
    let precision = configuration.approximate_creation_date_time_precision.clone();
    table.kinesis_destinations.insert(input.stream_arn.clone(), KinesisDestination { status, precision });
    service.schedule_status_change(ends_us);
    Ok(KinesisStreamingDestinationOutput {
        table_name: Some(name.to_owned()),
        stream_arn: Some(input.stream_arn),
        destination_status: Some(status.during.to_owned()),
        enable_kinesis_streaming_configuration: Some(configuration),
    })
}

pub(crate) fn update(
    service: &mut Service,
    call: &Call<'_>,
    input: UpdateKinesisStreamingDestinationInput,
) -> Result<UpdateKinesisStreamingDestinationOutput, ServiceError> {
    let name = table_name(&input.table_name, call.caller)?;
    let serial = service.next_serial();
    let ends_us = call.now_us + service.choices.kinesis_update_us(serial);
    let table = changeable_table(service, call, name)?;
    if !table.kinesis_destinations.contains_key(&input.stream_arn) {
        return Err(invalid_state(&format!(
            "No streaming destination with streamArn: {} found for table with tableName: {name}",
            input.stream_arn
        )));
    }
    let destination = active_destination(table, call, &input.stream_arn, "UPDATE")?;
    let configuration = input.update_kinesis_streaming_configuration.unwrap_or_default();
    let Some(precision) = &configuration.approximate_creation_date_time_precision else {
        return Err(ServiceError::validation(
            "UpdateKinesisStreamingConfiguration must have an ApproximateCreationDateTimePrecision",
        ));
    };
    if precision == destination.precision.as_deref().unwrap_or("MILLISECOND") {
        return Err(ServiceError::validation(format!("Precision is already set to {precision}")));
    }
    let status = Transition { during: "UPDATING", ends_us, after: "ACTIVE" };
    *destination = KinesisDestination { status, precision: Some(precision.clone()) };
    service.schedule_status_change(ends_us);
    Ok(UpdateKinesisStreamingDestinationOutput {
        table_name: Some(name.to_owned()),
        stream_arn: Some(input.stream_arn),
        destination_status: Some(status.during.to_owned()),
        update_kinesis_streaming_configuration: Some(configuration),
    })
}

pub(crate) fn disable(
    service: &mut Service,
    call: &Call<'_>,
    input: DisableKinesisStreamingDestinationInput,
) -> Result<KinesisStreamingDestinationOutput, ServiceError> {
    let name = table_name(&input.table_name, call.caller)?;
    if input.enable_kinesis_streaming_configuration.is_some() {
        return Err(ServiceError::validation(
            "EnableKinesisStreamingConfiguration cannot be given when a destination is disabled",
        ));
    }
    let serial = service.next_serial();
    let ends_us = call.now_us + service.choices.integration_transition_us(serial);
    let table = changeable_table(service, call, name)?;
    let status = Transition { during: "DISABLING", ends_us, after: "DISABLED" };
    active_destination(table, call, &input.stream_arn, "DISABLE")?.status = status;
    service.schedule_status_change(ends_us);
    Ok(KinesisStreamingDestinationOutput {
        table_name: Some(name.to_owned()),
        stream_arn: Some(input.stream_arn),
        destination_status: Some(status.during.to_owned()),
        enable_kinesis_streaming_configuration: None,
    })
}

pub(crate) fn describe(
    service: &mut Service,
    call: &Call<'_>,
    input: &DescribeKinesisStreamingDestinationInput,
) -> Result<DescribeKinesisStreamingDestinationOutput, ServiceError> {
    let name = table_name(&input.table_name, call.caller)?;
    let table = service.tenant(call.caller).table_for_settings(name, call.now_us)?;
    let destinations = table.kinesis_destinations.iter().map(|(arn, destination)| {
        let status = destination.status.at(call.now_us);
        let failure = || reason_of_failure(arn, call.caller);
        KinesisDataStreamDestination {
            stream_arn: Some(arn.clone()),
            destination_status: Some(status.to_owned()),
            destination_status_description: (status == "ENABLE_FAILED").then(failure),
            approximate_creation_date_time_precision: destination.precision.clone(),
        }
    });
    Ok(DescribeKinesisStreamingDestinationOutput {
        table_name: Some(name.to_owned()),
        kinesis_data_stream_destinations: Some(destinations.collect()),
    })
}

/// Whether the ARN names a stream in the caller's account and region. The model has no Kinesis, so it assumes that
/// every such stream exists.
fn is_callers_stream(arn: &str, caller: &Caller) -> bool {
    arn.strip_prefix(&stream_arn_prefix(caller)).is_some_and(|name| !name.is_empty())
}

/// Why a destination is ENABLE_FAILED (AWS record 22.33 in `corpus/records`).
fn reason_of_failure(arn: &str, caller: &Caller) -> String {
    let state = match arn.split(':').nth(3) {
        Some(region) if region != caller.region => "the current region",
        _ => "Active state",
    };
    format!("The kinesis Arn used to enable kinesis replication belongs to a stream which is not in {state}")
}

fn stream_arn_prefix(Caller { account, region }: &Caller) -> String {
    format!("arn:{}:kinesis:{region}:{account}:stream/", partition(region))
}

/// Finds a table whose Kinesis destinations may be changed: one that is ACTIVE or UPDATING.
fn changeable_table<'a>(service: &'a mut Service, call: &Call<'_>, name: &str) -> Result<&'a mut Table, ServiceError> {
    let table = service.tenant(call.caller).table_for_settings(name, call.now_us)?;
    match table.status(call.now_us) {
        Status::Active | Status::Updating => Ok(table),
        Status::Creating | Status::Deleting => Err(invalid_state("TableStatus must be ACTIVE.")),
    }
}

fn active_destination<'a>(
    table: &'a mut Table,
    call: &Call<'_>,
    stream_arn: &str,
    action: &str,
) -> Result<&'a mut KinesisDestination, ServiceError> {
    match table.kinesis_destinations.get_mut(stream_arn) {
        Some(destination) if destination.status.at(call.now_us) == "ACTIVE" => Ok(destination),
        _ => Err(invalid_state(&format!("KinesisStreamingDestination must be ACTIVE to perform {action} operation."))),
    }
}

/// The error for a table or destination in the wrong state. DynamoDB's message says "enable" even for an update or a
/// disable request (AWS record 18.9 in `corpus/records`).
fn invalid_state(detail: &str) -> ServiceError {
    ServiceError::validation(format!("Table is not in a valid state to enable Kinesis Streaming Destination: {detail}"))
}
