//! Builds typed SDK calls from the JSON of requests, for `sdk::target`. The SDK's types cannot be deserialised, so
//! tables in macros map each JSON member to its setter. They list only the members that recovery programs use.
//!
//! For example, the row `DeleteTable delete_table { TableName set_table_name }` turns the JSON `{"TableName": "t"}`
//! into `client.delete_table().set_table_name(Some("t"))`. To support another member, add its name and its setter to
//! the row of its operation or structure. If the member has a new type, add that to `structures!`, or to the list of
//! enums in `from_json!`.

use std::collections::HashMap;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::error::ProvideErrorMetadata as _;
use aws_sdk_dynamodb::primitives::{Blob, DateTime};
use aws_sdk_dynamodb::types::{self, AttributeValue};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use futures::future::BoxFuture;
use lookback_client::Operation;
use serde_json::Value;

/// Converts JSON to a type of the SDK. Returns `None` if the JSON has a member or a type that the conversion does not
/// support.
trait FromJson: Sized {
    fn from_json(json: &Value) -> Option<Self>;
}

fn parse<T: FromJson>(json: &Value) -> Option<T> {
    T::from_json(json)
}

/// Implements [`FromJson`]. Each rule reads `Type, Type => |json| expression;`.
macro_rules! from_json {
    ($($($type:ty),+ => |$json:ident| $value:expr;)*) => {$(from_json!(@each |$json| $value; $($type),+);)*};
    // Internal: expands one rule, with one implementation for each of its types.
    (@each |$json:ident| $value:expr; $($type:ty),+) => {$(
        impl FromJson for $type {
            fn from_json($json: &Value) -> Option<Self> {
                $value
            }
        }
    )+};
}

/// Calls a setter of the builder for each member of the JSON. Returns `None` from the enclosing function if a member is
/// not listed.
macro_rules! fill_builder {
    ($builder:expr, $json:ident, $($member:ident $setter:ident),*) => {
        $json.as_object()?.iter().try_fold($builder, |builder, (name, value)| match name.as_str() {
            $(stringify!($member) => Some(builder.$setter(Some(parse(value)?))),)*
            _ => None,
        })?
    };
}

/// Implements [`FromJson`] for structures. Each reads `Type { Member setter, Member setter }`.
///
/// `$finish` turns the result of `build` into an option: that result is fallible if the structure has required members.
macro_rules! structures {
    ($finish:path: $($type:ident { $($members:tt)* })*) => {
        from_json! { $(types::$type => |json| $finish(fill_builder!(Self::builder(), json, $($members)*).build());)* }
    };
}

impl<T: FromJson> FromJson for Vec<T> {
    fn from_json(json: &Value) -> Option<Self> {
        json.as_array()?.iter().map(parse).collect()
    }
}

impl<T: FromJson> FromJson for HashMap<String, T> {
    fn from_json(json: &Value) -> Option<Self> {
        let members = json.as_object()?.iter();
        members.map(|(name, value)| Some((name.clone(), parse(value)?))).collect()
    }
}

from_json! {
    bool => |json| json.as_bool();
    i32 => |json| json.as_i64()?.try_into().ok();
    i64 => |json| json.as_i64();
    Blob => |json| BASE64_STANDARD.decode(json.as_str()?).ok().map(Self::new);
    // The JSON has seconds since the epoch. They are rounded to microseconds, because an `f64` of that size has no
    // exact nanoseconds.
    DateTime => |json| Self::from_nanos((json.as_f64()? * 1e6).round() as i128 * 1_000).ok();
    // Strings, and the enums that the API writes as strings.
    String, types::AttributeAction, types::BackupTypeFilter, types::BillingMode,
    types::ExportFormat, types::ExportType, types::ExportViewType, types::InputCompressionType,
    types::InputFormat, types::KeyType, types::ProjectionType, types::ReturnConsumedCapacity,
    types::ReturnValue, types::S3SseAlgorithm, types::ScalarAttributeType, types::Select,
    types::SseType, types::StreamViewType, types::TableClass => |json| json.as_str().map(Self::from);
    // An object with exactly one member, whose name is the type, such as `{"S": "text"}`.
    AttributeValue => |json| {
        let (tag, value) = json.as_object().filter(|members| members.len() == 1)?.iter().next()?;
        match tag.as_str() {
            "B" => parse(value).map(Self::B),
            "BOOL" => parse(value).map(Self::Bool),
            "BS" => parse(value).map(Self::Bs),
            "L" => parse(value).map(Self::L),
            "M" => parse(value).map(Self::M),
            "N" => parse(value).map(Self::N),
            "NS" => parse(value).map(Self::Ns),
            "NULL" => parse(value).map(Self::Null),
            "S" => parse(value).map(Self::S),
            "SS" => parse(value).map(Self::Ss),
            _ => None,
        }
    };
}

// The structures with required members, whose `build` returns a `Result`.
structures! { Result::ok:
    AttributeDefinition { AttributeName set_attribute_name, AttributeType set_attribute_type }
    BatchStatementRequest { Statement set_statement, Parameters set_parameters }
    ConditionCheck { Key set_key, TableName set_table_name, ConditionExpression set_condition_expression,
        ExpressionAttributeNames set_expression_attribute_names, ExpressionAttributeValues set_expression_attribute_values }
    CreateGlobalSecondaryIndexAction { IndexName set_index_name, KeySchema set_key_schema, Projection set_projection,
        ProvisionedThroughput set_provisioned_throughput, OnDemandThroughput set_on_demand_throughput }
    Delete { Key set_key, TableName set_table_name, ConditionExpression set_condition_expression,
        ExpressionAttributeNames set_expression_attribute_names, ExpressionAttributeValues set_expression_attribute_values }
    DeleteGlobalSecondaryIndexAction { IndexName set_index_name }
    DeleteRequest { Key set_key }
    GlobalSecondaryIndex { IndexName set_index_name, KeySchema set_key_schema, Projection set_projection,
        ProvisionedThroughput set_provisioned_throughput, OnDemandThroughput set_on_demand_throughput }
    KeySchemaElement { AttributeName set_attribute_name, KeyType set_key_type }
    KeysAndAttributes { Keys set_keys, ConsistentRead set_consistent_read, ProjectionExpression set_projection_expression,
        ExpressionAttributeNames set_expression_attribute_names }
    LocalSecondaryIndex { IndexName set_index_name, KeySchema set_key_schema, Projection set_projection }
    ParameterizedStatement { Statement set_statement, Parameters set_parameters }
    PointInTimeRecoverySpecification { PointInTimeRecoveryEnabled set_point_in_time_recovery_enabled,
        RecoveryPeriodInDays set_recovery_period_in_days }
    ProvisionedThroughput { ReadCapacityUnits set_read_capacity_units, WriteCapacityUnits set_write_capacity_units }
    Put { Item set_item, TableName set_table_name, ConditionExpression set_condition_expression,
        ExpressionAttributeNames set_expression_attribute_names, ExpressionAttributeValues set_expression_attribute_values }
    PutRequest { Item set_item }
    S3BucketSource { S3BucketOwner set_s3_bucket_owner, S3Bucket set_s3_bucket, S3KeyPrefix set_s3_key_prefix }
    StreamSpecification { StreamEnabled set_stream_enabled, StreamViewType set_stream_view_type }
    TableCreationParameters { TableName set_table_name, AttributeDefinitions set_attribute_definitions, KeySchema set_key_schema,
        BillingMode set_billing_mode, ProvisionedThroughput set_provisioned_throughput, OnDemandThroughput set_on_demand_throughput,
        SSESpecification set_sse_specification, GlobalSecondaryIndexes set_global_secondary_indexes }
    Tag { Key set_key, Value set_value }
    TimeToLiveSpecification { Enabled set_enabled, AttributeName set_attribute_name }
    Update { Key set_key, UpdateExpression set_update_expression, TableName set_table_name,
        ConditionExpression set_condition_expression, ExpressionAttributeNames set_expression_attribute_names,
        ExpressionAttributeValues set_expression_attribute_values }
    UpdateGlobalSecondaryIndexAction { IndexName set_index_name, ProvisionedThroughput set_provisioned_throughput,
        OnDemandThroughput set_on_demand_throughput }
}

// The structures without required members, whose `build` cannot fail.
structures! { Some:
    AttributeValueUpdate { Value set_value, Action set_action }
    CsvOptions { Delimiter set_delimiter, HeaderList set_header_list }
    FilterSpecification { FilterExpression set_filter_expression, ProjectionExpression set_projection_expression,
        KeyConditionExpression set_key_condition_expression, ExpressionAttributeNames set_expression_attribute_names,
        ExpressionAttributeValues set_expression_attribute_values }
    GlobalSecondaryIndexUpdate { Update set_update, Create set_create, Delete set_delete }
    IncrementalExportSpecification { ExportFromTime set_export_from_time, ExportToTime set_export_to_time,
        ExportViewType set_export_view_type }
    InputFormatOptions { Csv set_csv }
    OnDemandThroughput { MaxReadRequestUnits set_max_read_request_units, MaxWriteRequestUnits set_max_write_request_units }
    Projection { ProjectionType set_projection_type, NonKeyAttributes set_non_key_attributes }
    SseSpecification { Enabled set_enabled, SSEType set_sse_type, KMSMasterKeyId set_kms_master_key_id }
    TransactWriteItem { ConditionCheck set_condition_check, Put set_put, Delete set_delete, Update set_update }
    WriteRequest { PutRequest set_put_request, DeleteRequest set_delete_request }
}

/// The SDK call for a request, or `None` if the tables lack its operation or one of its members. The future yields a
/// message if the call fails without an error code from the service, as when the SDK cannot parse the response.
pub(super) fn call(client: &Client, operation: Operation, json: &Value) -> Option<BoxFuture<'static, Option<String>>> {
    // Expands to a `match` on the operation. Each row reads `Operation client_method { Member setter, Member setter }`.
    macro_rules! operations {
        ($($name:ident $method:ident { $($members:tt)* })*) => {
            match operation {
                $(Operation::$name => {
                    let builder = fill_builder!(client.$method(), json, $($members)*);
                    Some(Box::pin(async {
                        let error = builder.send().await.err()?;
                        error.code().is_none().then(|| lookback_command::chain(&error))
                    }))
                })*
                _ => None,
            }
        };
    }
    operations! {
        BatchExecuteStatement batch_execute_statement { Statements set_statements }
        BatchGetItem batch_get_item { RequestItems set_request_items, ReturnConsumedCapacity set_return_consumed_capacity }
        BatchWriteItem batch_write_item { RequestItems set_request_items, ReturnConsumedCapacity set_return_consumed_capacity }
        CreateBackup create_backup { TableName set_table_name, BackupName set_backup_name }
        CreateTable create_table { AttributeDefinitions set_attribute_definitions, TableName set_table_name, KeySchema set_key_schema,
            LocalSecondaryIndexes set_local_secondary_indexes, GlobalSecondaryIndexes set_global_secondary_indexes,
            BillingMode set_billing_mode, ProvisionedThroughput set_provisioned_throughput,
            StreamSpecification set_stream_specification, SSESpecification set_sse_specification, Tags set_tags,
            TableClass set_table_class, DeletionProtectionEnabled set_deletion_protection_enabled,
            OnDemandThroughput set_on_demand_throughput }
        DeleteBackup delete_backup { BackupArn set_backup_arn }
        DeleteItem delete_item { TableName set_table_name, Key set_key, ReturnValues set_return_values,
            ReturnConsumedCapacity set_return_consumed_capacity, ConditionExpression set_condition_expression,
            ExpressionAttributeNames set_expression_attribute_names, ExpressionAttributeValues set_expression_attribute_values }
        DeleteTable delete_table { TableName set_table_name }
        DescribeBackup describe_backup { BackupArn set_backup_arn }
        DescribeContinuousBackups describe_continuous_backups { TableName set_table_name }
        DescribeExport describe_export { ExportArn set_export_arn }
        DescribeImport describe_import { ImportArn set_import_arn }
        DescribeTable describe_table { TableName set_table_name }
        DescribeTimeToLive describe_time_to_live { TableName set_table_name }
        ExecuteStatement execute_statement { Statement set_statement, Parameters set_parameters }
        ExecuteTransaction execute_transaction { TransactStatements set_transact_statements, ClientRequestToken set_client_request_token }
        ExportTableToPointInTime export_table_to_point_in_time { TableArn set_table_arn, ExportTime set_export_time,
            ClientToken set_client_token, S3Bucket set_s3_bucket, S3BucketOwner set_s3_bucket_owner, S3Prefix set_s3_prefix,
            S3SseAlgorithm set_s3_sse_algorithm, S3SseKmsKeyId set_s3_sse_kms_key_id, ExportFormat set_export_format,
            ExportType set_export_type, IncrementalExportSpecification set_incremental_export_specification,
            FilterSpecification set_filter_specification }
        GetItem get_item { TableName set_table_name, Key set_key, ConsistentRead set_consistent_read,
            ReturnConsumedCapacity set_return_consumed_capacity, ProjectionExpression set_projection_expression,
            ExpressionAttributeNames set_expression_attribute_names }
        ImportTable import_table { ClientToken set_client_token, S3BucketSource set_s3_bucket_source, InputFormat set_input_format,
            InputFormatOptions set_input_format_options, InputCompressionType set_input_compression_type,
            TableCreationParameters set_table_creation_parameters }
        ListBackups list_backups { TableName set_table_name, Limit set_limit, TimeRangeLowerBound set_time_range_lower_bound,
            TimeRangeUpperBound set_time_range_upper_bound, ExclusiveStartBackupArn set_exclusive_start_backup_arn,
            BackupType set_backup_type }
        ListExports list_exports { TableArn set_table_arn, MaxResults set_max_results, NextToken set_next_token }
        ListImports list_imports { TableArn set_table_arn, PageSize set_page_size, NextToken set_next_token }
        ListTables list_tables { ExclusiveStartTableName set_exclusive_start_table_name, Limit set_limit }
        ListTagsOfResource list_tags_of_resource { ResourceArn set_resource_arn, NextToken set_next_token }
        PutItem put_item { TableName set_table_name, Item set_item, ReturnValues set_return_values,
            ReturnConsumedCapacity set_return_consumed_capacity, ConditionExpression set_condition_expression,
            ExpressionAttributeNames set_expression_attribute_names, ExpressionAttributeValues set_expression_attribute_values }
        Query query { TableName set_table_name, IndexName set_index_name, Select set_select, Limit set_limit,
            ConsistentRead set_consistent_read, ScanIndexForward set_scan_index_forward, ExclusiveStartKey set_exclusive_start_key,
            ReturnConsumedCapacity set_return_consumed_capacity, ProjectionExpression set_projection_expression,
            FilterExpression set_filter_expression, KeyConditionExpression set_key_condition_expression,
            ExpressionAttributeNames set_expression_attribute_names, ExpressionAttributeValues set_expression_attribute_values }
        RestoreTableFromBackup restore_table_from_backup { TargetTableName set_target_table_name, BackupArn set_backup_arn,
            BillingModeOverride set_billing_mode_override, GlobalSecondaryIndexOverride set_global_secondary_index_override,
            LocalSecondaryIndexOverride set_local_secondary_index_override,
            ProvisionedThroughputOverride set_provisioned_throughput_override,
            OnDemandThroughputOverride set_on_demand_throughput_override, SSESpecificationOverride set_sse_specification_override }
        RestoreTableToPointInTime restore_table_to_point_in_time { SourceTableArn set_source_table_arn,
            SourceTableName set_source_table_name, TargetTableName set_target_table_name,
            UseLatestRestorableTime set_use_latest_restorable_time, RestoreDateTime set_restore_date_time,
            BillingModeOverride set_billing_mode_override, GlobalSecondaryIndexOverride set_global_secondary_index_override,
            LocalSecondaryIndexOverride set_local_secondary_index_override,
            ProvisionedThroughputOverride set_provisioned_throughput_override,
            OnDemandThroughputOverride set_on_demand_throughput_override, SSESpecificationOverride set_sse_specification_override }
        Scan scan { TableName set_table_name, IndexName set_index_name, Limit set_limit, Select set_select,
            ExclusiveStartKey set_exclusive_start_key, ReturnConsumedCapacity set_return_consumed_capacity,
            TotalSegments set_total_segments, Segment set_segment, ProjectionExpression set_projection_expression,
            FilterExpression set_filter_expression, ExpressionAttributeNames set_expression_attribute_names,
            ExpressionAttributeValues set_expression_attribute_values, ConsistentRead set_consistent_read }
        TagResource tag_resource { ResourceArn set_resource_arn, Tags set_tags }
        TransactWriteItems transact_write_items { TransactItems set_transact_items, ReturnConsumedCapacity set_return_consumed_capacity,
            ClientRequestToken set_client_request_token }
        UntagResource untag_resource { ResourceArn set_resource_arn, TagKeys set_tag_keys }
        UpdateContinuousBackups update_continuous_backups { TableName set_table_name,
            PointInTimeRecoverySpecification set_point_in_time_recovery_specification }
        UpdateItem update_item { TableName set_table_name, Key set_key, AttributeUpdates set_attribute_updates,
            ReturnValues set_return_values, ReturnConsumedCapacity set_return_consumed_capacity, UpdateExpression set_update_expression,
            ConditionExpression set_condition_expression, ExpressionAttributeNames set_expression_attribute_names,
            ExpressionAttributeValues set_expression_attribute_values }
        UpdateTable update_table { AttributeDefinitions set_attribute_definitions, TableName set_table_name,
            BillingMode set_billing_mode, ProvisionedThroughput set_provisioned_throughput,
            GlobalSecondaryIndexUpdates set_global_secondary_index_updates, StreamSpecification set_stream_specification,
            SSESpecification set_sse_specification, TableClass set_table_class,
            DeletionProtectionEnabled set_deletion_protection_enabled, OnDemandThroughput set_on_demand_throughput }
        UpdateTimeToLive update_time_to_live { TableName set_table_name, TimeToLiveSpecification set_time_to_live_specification }
    }
}
