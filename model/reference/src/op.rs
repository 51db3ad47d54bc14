//! Dispatches requests. Each operation, or pair of related operations, has its own module.

mod account;
mod backup_by_arn;
mod batch;
mod capacity;
mod continuous_backups;
mod contributor_insights;
mod create_backup;
mod create_table;
mod cursor;
mod delete_backup;
mod delete_item;
mod delete_table;
mod describe_backup;
mod describe_export;
mod describe_import;
mod describe_table;
mod export_period;
mod export_table_to_point_in_time;
mod get_item;
mod import_table;
mod item_call;
mod item_collection;
mod kinesis_destination;
mod list_backups;
mod list_exports;
mod list_imports;
mod list_tables;
mod next_token;
mod page;
mod put_item;
mod query;
mod query_range;
mod resource_by_arn;
mod resource_first;
mod resource_policy;
mod restore_table_from_backup;
mod restore_table_to_point_in_time;
mod scan;
mod start_restore;
mod tag;
mod time_to_live;
mod transact_get_items;
mod transact_write_items;
mod transaction_member;
mod update_capacity;
mod update_combinations;
mod update_indexes;
mod update_item;
mod update_table;

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::{OperationInput, Request, Response, is_known_operation_name};

use crate::service::{Call, Service};
use crate::table::authorize;
pub(crate) use next_token::NextTokens;
pub(crate) use start_restore::{RestorePlan, check_target_name_is_free, start_restore};
pub(crate) use transact_write_items::TransactionTokens;

/// Generates both dispatch functions from one table of handlers.
macro_rules! handlers {
    ($($name:ident => $handler:expr,)*) => {
        /// Runs a typed request.
        pub(crate) fn dispatch(
            service: &mut Service,
            call: &Call<'_>,
            request: Request,
        ) -> Result<Response, ServiceError> {
            Ok(match request {
                $(Request::$name(input) => Response::$name(Box::new($handler(service, call, *input)?)),)*
            })
        }

        /// Runs a JSON request and returns the response body.
        pub(crate) fn dispatch_json(
            service: &mut Service,
            call: &Call<'_>,
            operation: &str,
            body: &[u8],
        ) -> Result<Vec<u8>, ServiceError> {
            match operation {
                $(stringify!($name) => run_json(service, call, body, $handler),)*
                _ => Err(unsupported_operation(operation)),
            }
        }
    };
}

handlers! {
    CreateBackup => by_ref(create_backup::create_backup),
    DescribeBackup => by_ref(describe_backup::describe_backup),
    ListBackups => by_ref(list_backups::list_backups),
    DeleteBackup => by_ref(delete_backup::delete_backup),
    RestoreTableFromBackup => by_ref(restore_table_from_backup::restore_table_from_backup),
    RestoreTableToPointInTime => by_ref(restore_table_to_point_in_time::restore_table_to_point_in_time),
    DescribeContinuousBackups => by_ref(continuous_backups::describe_continuous_backups),
    UpdateContinuousBackups => by_ref(continuous_backups::update_continuous_backups),
    CreateTable => by_ref(create_table::create_table),
    DescribeTable => by_ref(describe_table::describe_table),
    UpdateTable => update_table::update_table,
    DeleteTable => by_ref(delete_table::delete_table),
    ListTables => by_ref(list_tables::list_tables),
    PutItem => put_item::put_item,
    GetItem => get_item::get_item,
    UpdateItem => update_item::update_item,
    DeleteItem => delete_item::delete_item,
    BatchWriteItem => batch::batch_write_item,
    BatchGetItem => batch::batch_get_item,
    TransactWriteItems => transact_write_items::transact_write_items,
    TransactGetItems => transact_get_items::transact_get_items,
    Query => query::query,
    Scan => scan::scan,
    UpdateTimeToLive => by_ref(time_to_live::update_time_to_live),
    DescribeTimeToLive => by_ref(time_to_live::describe_time_to_live),
    TagResource => by_ref(tag::tag_resource),
    UntagResource => by_ref(tag::untag_resource),
    ListTagsOfResource => by_ref(tag::list_tags_of_resource),
    ExportTableToPointInTime => by_ref(export_table_to_point_in_time::export_table_to_point_in_time),
    DescribeExport => by_ref(describe_export::describe_export),
    ListExports => by_ref(list_exports::list_exports),
    ImportTable => by_ref(import_table::import_table),
    DescribeImport => by_ref(describe_import::describe_import),
    ListImports => by_ref(list_imports::list_imports),
    DescribeLimits => account::describe_limits,
    DescribeEndpoints => account::describe_endpoints,

    PutResourcePolicy => by_ref(resource_policy::put_resource_policy),
    GetResourcePolicy => by_ref(resource_policy::get_resource_policy),
    DeleteResourcePolicy => by_ref(resource_policy::delete_resource_policy),
    EnableKinesisStreamingDestination => kinesis_destination::enable,
    UpdateKinesisStreamingDestination => kinesis_destination::update,
    DisableKinesisStreamingDestination => kinesis_destination::disable,
    DescribeKinesisStreamingDestination => by_ref(kinesis_destination::describe),
    UpdateContributorInsights => by_ref(contributor_insights::update),
    DescribeContributorInsights => by_ref(contributor_insights::describe),
    ListContributorInsights => by_ref(contributor_insights::list),
}

/// The initial capacity of a response body. Most responses with one item fit.
const RESPONSE_CAPACITY_BYTES: usize = 2 * 1024;

fn run_json<I: OperationInput>(
    service: &mut Service,
    call: &Call<'_>,
    body: &[u8],
    handler: impl Fn(&mut Service, &Call<'_>, I) -> Result<I::Output, ServiceError>,
) -> Result<Vec<u8>, ServiceError> {
    let input = match I::parse(body) {
        Ok(input) => input,
        Err(error) => {
            service.throttle_invalid_request(call, I::OPERATION)?;
            return Err(resource_first::first_error(I::OPERATION, body, call.caller, error));
        }
    };
    let call = service.begin_call(call.now_us, call.caller, I::OPERATION)?;
    if service.has_table_denials {
        authorize(service, &call, I::OPERATION, body)?;
    }
    let output = handler(service, &call, input)?;
    let mut body = Vec::with_capacity(RESPONSE_CAPACITY_BYTES);
    I::write_output(&output, &mut body);
    Ok(body)
}

/// Adapts a handler that only borrows its input.
fn by_ref<I, R>(handler: fn(&mut Service, &Call<'_>, &I) -> R) -> impl Fn(&mut Service, &Call<'_>, I) -> R {
    move |service, call, input| handler(service, call, &input)
}

/// UnknownOperationException (WIRE-001). For an operation that DynamoDB has, the message says that the model
/// does not support it.
pub(crate) fn unknown_operation(message: impl Into<String>) -> ServiceError {
    ServiceError::new(ErrorCode::UnknownOperationException, message)
}

/// The error for an operation without a handler.
fn unsupported_operation(operation: &str) -> ServiceError {
    if !is_known_operation_name(operation) {
        return ServiceError::without_message(ErrorCode::UnknownOperationException);
    }
    let advice = if operation.contains("Execute") {
        "it has no PartiQL. Use the item operations, Query or Scan instead"
    } else if operation.contains("Bulk") {
        "use BatchWriteItem or ImportTable instead"
    } else {
        "skip or stub this call in tests"
    };
    unknown_operation(format!("Lookback does not serve {operation}: {advice}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Caller;

    #[test]
    fn every_operation_of_the_api_model_has_a_handler() {
        let caller = &Caller::new("111122223333", "us-east-1");
        let call = Call { now_us: 0, caller };
        for name in lookback_protocol::shape::api().unwrap().operations.keys() {
            let result = dispatch_json(&mut Service::default(), &call, name, b"{}");
            assert_ne!(result, Err(unsupported_operation(name)), "{name}");
        }
    }
}
