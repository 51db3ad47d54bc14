//! The state and description of an import (clauses `IMPORT-*` in `corpus/clauses`).

mod input;
mod registry;

use lookback_protocol::time::DAY_US;
use lookback_protocol::wire::Timestamp;
use lookback_protocol::wire::import::{ImportSummary, ImportTableDescription, ImportTableInput};
use lookback_protocol::wire::table::CreateTableInput;

use crate::arn::Arn;
use crate::caller::Caller;
use crate::failure::Failure;
use crate::table::Definition;

pub use input::DueImport;
pub(crate) use registry::Imports;

/// How long the description of an import is kept after its end (IMPORT-048).
const DESCRIPTION_LIFETIME_US: i64 = 90 * DAY_US;

/// The counters of an import. They are reported only once it has ended (IMPORT-011).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Counts {
    /// Items written, duplicates counted too (IMPORT-013).
    pub imported: u64,
    /// Lines and items that were rejected.
    pub errors: u64,
    /// Uncompressed bytes (IMPORT-015).
    pub bytes: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ImportStage {
    /// Nothing was read yet, and there is no table.
    Waiting,
    /// The table exists and is being loaded.
    Reading(Counts),
    /// Reading has finished, possibly with a failure.
    Ended(Counts, Option<Failure>),
}

/// An import from S3, from its request until its description expires.
#[derive(Debug)]
pub(crate) struct Import {
    pub arn: String,
    /// The original request, with defaults filled in.
    pub request: ImportTableInput,
    /// The account and region that own the import.
    pub caller: Caller,
    /// The keys, indexes and other settings of the table to create.
    pub definition: Definition,
    pub table_arn: String,
    /// Allocated when the import is requested, before the table exists (IMPORT-045).
    pub table_id: String,
    /// The serial number from which the table id is derived.
    pub serial: u64,
    pub started_us: i64,
    /// When the table appears, provided that the source is readable (IMPORT-007).
    pub appears_us: i64,
    /// When the table becomes ACTIVE, unless reading takes longer.
    pub active_us: i64,
    /// When the import ends, shortly after its table becomes ACTIVE (IMPORT-009).
    pub ends_us: i64,
    /// A failure that is known at the start, and that ends the import before it has a table.
    pub pending_failure: Option<Failure>,
    pub stage: ImportStage,
}

impl Import {
    /// When the description expires.
    pub fn expires_us(&self) -> i64 {
        self.ends_us.saturating_add(DESCRIPTION_LIFETIME_US)
    }

    /// The result, or `None` while the import is running.
    fn outcome(&self, now_us: i64) -> Option<(Counts, Option<&Failure>)> {
        match &self.stage {
            ImportStage::Ended(counts, failure) if now_us >= self.ends_us => Some((*counts, failure.as_ref())),
            _ => None,
        }
    }

    pub fn is_running(&self, now_us: i64) -> bool {
        self.outcome(now_us).is_none()
    }

    /// ImportStatus (LIFECYCLE-008).
    fn status(&self, now_us: i64) -> &'static str {
        match self.outcome(now_us) {
            None => "IN_PROGRESS",
            Some((_, None)) => "COMPLETED",
            Some((_, Some(_))) => "FAILED",
        }
    }

    /// The name of the table.
    pub fn table_name(&self) -> &str {
        &self.request.table_creation_parameters.table_name
    }

    /// CloudWatchLogGroupArn. The model writes no log, but the live service always reports the ARN (IMPORT-046, AWS
    /// record 5.13 in `corpus/records`).
    fn log_group_arn(&self) -> String {
        let Caller { account, region } = &self.caller;
        let partition = crate::arn::partition(region);
        format!("arn:{partition}:logs:{region}:{account}:log-group:/aws-dynamodb/imports:*")
    }

    /// EndTime: absent until the import is over (IMPORT-044).
    fn end_time(&self, now_us: i64) -> Option<Timestamp> {
        self.outcome(now_us).map(|_| Timestamp(self.ends_us))
    }

    /// The entry for ListImports (IMPORT-043).
    pub fn summary(&self, now_us: i64, has_prefix: bool) -> ImportSummary {
        // No recorded summary has the owner that the service fills in (record 20.1).
        let mut source = self.request.s3_bucket_source.clone();
        let account = Arn::parse(&self.arn).map(|arn| arn.account);
        source.s3_bucket_owner.take_if(|it| Some(&**it) == account);
        source.s3_key_prefix.take_if(|_| !has_prefix);
        ImportSummary {
            import_arn: Some(self.arn.clone()),
            import_status: Some(self.status(now_us).to_owned()),
            table_arn: Some(self.table_arn.clone()),
            s3_bucket_source: Some(source),
            cloud_watch_log_group_arn: Some(self.log_group_arn()),
            input_format: Some(self.request.input_format.clone()),
            start_time: Some(Timestamp(self.started_us)),
            end_time: self.end_time(now_us),
        }
    }

    /// The full description (IMPORT-004..006, -011, -012, -044).
    pub fn describe(&self, now_us: i64) -> ImportTableDescription {
        let request = self.request.clone();
        let (counts, failure) = self.outcome(now_us).unwrap_or_default();
        let count = |value: u64| Some(i64::try_from(value).unwrap_or(i64::MAX));
        ImportTableDescription {
            import_arn: Some(self.arn.clone()),
            import_status: Some(self.status(now_us).to_owned()),
            table_arn: Some(self.table_arn.clone()),
            table_id: Some(self.table_id.clone()),
            client_token: request.client_token,
            s3_bucket_source: Some(request.s3_bucket_source),
            error_count: count(counts.errors),
            cloud_watch_log_group_arn: Some(self.log_group_arn()),
            input_format: Some(request.input_format),
            input_format_options: request.input_format_options,
            input_compression_type: request.input_compression_type,
            table_creation_parameters: Some(request.table_creation_parameters),
            start_time: Some(Timestamp(self.started_us)),
            end_time: self.end_time(now_us),
            processed_size_bytes: count(counts.bytes).filter(|_| !self.is_running(now_us)),
            processed_item_count: count(counts.imported + counts.errors),
            imported_item_count: count(counts.imported),
            failure_code: failure.map(|failure| failure.code.clone()),
            failure_message: failure.map(|failure| failure.message.clone()),
        }
    }
}

/// The CreateTable request that makes the same table (IMPORT-002, -040).
pub(crate) fn create_table_input(import: &ImportTableInput) -> CreateTableInput {
    let parameters = import.table_creation_parameters.clone();
    CreateTableInput {
        table_name: parameters.table_name,
        attribute_definitions: Some(parameters.attribute_definitions),
        key_schema: Some(parameters.key_schema),
        billing_mode: parameters.billing_mode,
        provisioned_throughput: parameters.provisioned_throughput,
        on_demand_throughput: parameters.on_demand_throughput,
        sse_specification: parameters.sse_specification,
        global_secondary_indexes: parameters.global_secondary_indexes,
        vector_indexes: parameters.vector_indexes,
        ..CreateTableInput::default()
    }
}
