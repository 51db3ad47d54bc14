//! Requests and responses in DynamoDB JSON 1.0 (clauses `WIRE-*` in `corpus/clauses`).
//!
//! `build.rs` generates the types from `corpus/api/shapes.json`, and the submodules group them by topic. Every request
//! type implements [`OperationInput`]. The exhaustive enums [`Request`] and [`Response`] cover the 36 [`Operation`]s.
//! Parsing validates a request against the API model (see [`crate::shape`]) and ignores unknown members (WIRE-012).
//!
//! An item in a request is a [`WireItem`], which [`item_from_wire`] validates. An item in a response is an
//! [`AnswerItem`], which shares the stored item.

mod answer_item;
mod answer_value;
mod error_body;
mod from_wire;
mod operation;
mod structure;
mod timestamp;
mod types;
mod value;

pub use answer_item::AnswerItem;
pub use answer_value::write_item;
pub use error_body::error_body;
pub(crate) use from_wire::{check_name, check_name_length};
pub use from_wire::{item_from_wire, update_values_from_wire, values_from_wire};
pub use operation::{NoMembers, Operation, OperationInput, Request, Response, is_known_operation_name};
pub use timestamp::Timestamp;
pub use types::OPERATION_NAMES;
pub use value::{WireItem, WireValue};

/// On-demand backups: CreateBackup, DescribeBackup, ListBackups, DeleteBackup.
pub mod backup {
    pub use super::types::{
        BackupDescription, BackupDetails, BackupSummary, CreateBackupInput, CreateBackupOutput, DeleteBackupInput,
        DeleteBackupOutput, DescribeBackupInput, DescribeBackupOutput, GlobalSecondaryIndexInfo, ListBackupsInput,
        ListBackupsOutput, LocalSecondaryIndexInfo, SourceTableDetails, SourceTableFeatureDetails, VectorIndexInfo,
    };
}

/// Batches: BatchWriteItem, BatchGetItem.
pub mod batch {
    pub use super::types::{
        BatchGetItemInput, BatchGetItemOutput, BatchWriteItemInput, BatchWriteItemOutput, DeleteRequest,
        KeysAndAttributes, PutRequest, WriteRequest,
    };
}

/// Consumed capacity and item collection metrics.
pub mod capacity {
    pub use super::types::{Capacity, ConsumedCapacity, ItemCollectionMetrics, VectorCapacity};
}

/// Point-in-time recovery settings: DescribeContinuousBackups, UpdateContinuousBackups.
pub mod continuous_backups {
    pub use super::types::{
        ContinuousBackupsDescription, DescribeContinuousBackupsInput, DescribeContinuousBackupsOutput,
        PointInTimeRecoveryDescription, PointInTimeRecoverySpecification, UpdateContinuousBackupsInput,
        UpdateContinuousBackupsOutput,
    };
}

/// Endpoint discovery: DescribeEndpoints.
pub mod endpoint {
    pub use super::types::{DescribeEndpointsRequest, DescribeEndpointsResponse, Endpoint};
}

/// Exports to S3: ExportTableToPointInTime, DescribeExport, ListExports.
pub mod export {
    pub use super::types::{
        DescribeExportInput, DescribeExportOutput, ExportDescription, ExportSummary, ExportTableToPointInTimeInput,
        ExportTableToPointInTimeOutput, FilterSpecification, IncrementalExportSpecification, ListExportsInput,
        ListExportsOutput,
    };
}

/// Imports from S3: ImportTable, DescribeImport, ListImports.
pub mod import {
    pub use super::types::{
        CsvOptions, DescribeImportInput, DescribeImportOutput, ImportSummary, ImportTableDescription, ImportTableInput,
        ImportTableOutput, InputFormatOptions, ListImportsInput, ListImportsOutput, S3BucketSource,
        TableCreationParameters,
    };
}

/// Secondary indexes of tables, and what UpdateTable does to them.
pub mod index {
    pub use super::types::{
        CreateGlobalSecondaryIndexAction, DeleteGlobalSecondaryIndexAction, GlobalSecondaryIndex,
        GlobalSecondaryIndexDescription, GlobalSecondaryIndexUpdate, LocalSecondaryIndex,
        LocalSecondaryIndexDescription, Projection, UpdateGlobalSecondaryIndexAction,
    };
}

/// Contributor insights: UpdateContributorInsights, DescribeContributorInsights, ListContributorInsights.
pub mod insights {
    pub use super::types::{
        ContributorInsightsSummary, DescribeContributorInsightsInput, DescribeContributorInsightsOutput,
        FailureException, ListContributorInsightsInput, ListContributorInsightsOutput, UpdateContributorInsightsInput,
        UpdateContributorInsightsOutput,
    };
}

/// Single items: PutItem, GetItem, UpdateItem, DeleteItem.
pub mod item {
    pub use super::types::{
        DeleteItemInput, DeleteItemOutput, GetItemInput, GetItemOutput, PutItemInput, PutItemOutput, UpdateItemInput,
        UpdateItemOutput,
    };
}

/// Kinesis destinations: Enable-, Update-, Disable- and DescribeKinesisStreamingDestination.
pub mod kinesis {
    pub use super::types::{
        DescribeKinesisStreamingDestinationInput, DescribeKinesisStreamingDestinationOutput,
        DisableKinesisStreamingDestinationInput, EnableKinesisStreamingConfiguration,
        EnableKinesisStreamingDestinationInput, KinesisDataStreamDestination, KinesisStreamingDestinationOutput,
        UpdateKinesisStreamingConfiguration, UpdateKinesisStreamingDestinationInput,
        UpdateKinesisStreamingDestinationOutput,
    };
}

/// The legacy condition and update parameters.
pub mod legacy {
    pub use super::types::{AttributeValueUpdate, Condition, ExpectedAttributeValue};
}

/// Account limits: DescribeLimits.
pub mod limits {
    pub use super::types::{DescribeLimitsInput, DescribeLimitsOutput};
}

/// Resource policies: PutResourcePolicy, GetResourcePolicy, DeleteResourcePolicy.
pub mod policy {
    pub use super::types::{
        DeleteResourcePolicyInput, DeleteResourcePolicyOutput, GetResourcePolicyInput, GetResourcePolicyOutput,
        PutResourcePolicyInput, PutResourcePolicyOutput,
    };
}

/// Reads of many items: Query, Scan.
pub mod query {
    pub use super::types::{QueryInput, QueryOutput, ScanInput, ScanOutput};
}

/// Replicas and witnesses of global tables, as they appear in table requests and responses.
pub mod replica {
    pub use super::types::{
        CreateGlobalTableWitnessGroupMemberAction, CreateReplicationGroupMemberAction,
        DeleteGlobalTableWitnessGroupMemberAction, DeleteReplicationGroupMemberAction,
        DisassociateReplicationGroupMemberAction, GlobalTableWitnessDescription, GlobalTableWitnessGroupUpdate,
        ReplicaDescription, ReplicaGlobalSecondaryIndex, ReplicaGlobalSecondaryIndexDescription,
        ReplicationGroupUpdate, UpdateReplicationGroupMemberAction,
    };
}

/// Restores: RestoreTableFromBackup, RestoreTableToPointInTime.
pub mod restore {
    pub use super::types::{
        RestoreSummary, RestoreTableFromBackupInput, RestoreTableFromBackupOutput, RestoreTableToPointInTimeInput,
        RestoreTableToPointInTimeOutput,
    };
}

/// Tables: CreateTable, DescribeTable, UpdateTable, DeleteTable, ListTables.
pub mod table {
    pub use super::types::{
        ArchivalSummary, AttributeDefinition, BillingModeSummary, CreateTableInput, CreateTableOutput,
        DeleteTableInput, DeleteTableOutput, DescribeTableInput, DescribeTableOutput, KeySchemaElement,
        ListTablesInput, ListTablesOutput, SSEDescription, SSESpecification, StreamSpecification, TableClassSummary,
        TableDescription, TableThroughputModeSummary, UpdateTableInput, UpdateTableOutput,
    };
}

/// Tags: TagResource, UntagResource, ListTagsOfResource.
pub mod tag {
    pub use super::types::{
        ListTagsOfResourceInput, ListTagsOfResourceOutput, Tag, TagResourceInput, UntagResourceInput,
    };
}

/// Throughput of tables and indexes: provisioned, on-demand and warm.
pub mod throughput {
    pub use super::types::{
        GlobalSecondaryIndexWarmThroughputDescription, OnDemandThroughput, OnDemandThroughputOverride,
        ProvisionedThroughput, ProvisionedThroughputDescription, ProvisionedThroughputOverride,
        TableWarmThroughputDescription, WarmThroughput,
    };
}

/// Transactions: TransactWriteItems, TransactGetItems.
pub mod transaction {
    pub use super::types::{
        ConditionCheck, Delete, Get, ItemResponse, Put, TransactGetItem, TransactGetItemsInput, TransactGetItemsOutput,
        TransactWriteItem, TransactWriteItemsInput, TransactWriteItemsOutput, Update,
    };
}

/// Time to live: UpdateTimeToLive, DescribeTimeToLive.
pub mod ttl {
    pub use super::types::{
        DescribeTimeToLiveInput, DescribeTimeToLiveOutput, TimeToLiveDescription, TimeToLiveSpecification,
        UpdateTimeToLiveInput, UpdateTimeToLiveOutput,
    };
}

/// Vector indexes of tables, and what UpdateTable does to them.
pub mod vector_index {
    pub use super::types::{
        CreateVectorIndexAction, DeleteVectorIndexAction, SearchSchemaElement, VectorAttributeDefinition, VectorIndex,
        VectorIndexDescription, VectorIndexUpdate,
    };
}
