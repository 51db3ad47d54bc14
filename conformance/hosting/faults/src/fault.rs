//! The kinds of faults and their effect on a call.
//!
//! A stale read misses at most 100 writes. An export or import that is denied leaves no object and no table.

use std::time::Duration;

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_reference::{Answer, SCHEDULED_BACKUP, SCHEDULED_COPY};

/// What happens to one call. The SDK sees each as it would on a real network, and retries where it would there.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Fault {
    /// The connection breaks before the request arrives. The request has no effect.
    LoseRequest,
    /// The request is executed, but the connection breaks before the response.
    LoseAnswer,
    /// The request is rejected with its operation's throttling error and has no effect.
    Throttle,
    /// HTTP 500, InternalServerError. The request has no effect; for a failure with an effect, use
    /// [`Fault::LoseAnswer`].
    ServerError,
    /// The request is executed immediately, but the response is delayed. This can trigger the client's timeouts.
    Slow(Duration),
    /// Part of a batch is returned in UnprocessedItems or UnprocessedKeys. Other operations and one-item batches are
    /// unaffected.
    Unprocessed,
    /// A page of a Scan, a Query or a listing ends after its first entry, with a cursor. If a filter rejects that item,
    /// the page is empty. Other operations are unaffected.
    ShortPage,
    /// An export or import is accepted, and ends FAILED with S3AccessDenied. Other operations are unaffected.
    AccessDenied,
    /// An eventually consistent read of a table misses the writes of the last second. Other calls are unaffected.
    StaleRead,
    /// A job of AWS Backup is accepted, and ends FAILED, as for want of a permission. Other operations are unaffected.
    FailJob,
}

/// The operations that read items, by default with eventual consistency.
const READS: [&str; 4] = ["GetItem", "BatchGetItem", "Query", "Scan"];

/// The operations of DynamoDB, S3 and AWS Backup whose results come in pages.
const PAGED: [&str; 18] = [
    "Scan",
    "Query",
    "ListTables",
    "ListBackups",
    "ListExports",
    "ListImports",
    "ListTagsOfResource",
    "ListContributorInsights",
    "ListObjects",
    "ListObjectsV2",
    "ListBackupVaults",
    "ListBackupJobs",
    "ListRestoreJobs",
    "ListRecoveryPointsByBackupVault",
    "ListRecoveryPointsByResource",
    "ListBackupPlanVersions",
    "ListProtectedResources",
    "ListProtectedResourcesByBackupVault",
];

/// Whether this name stands for the jobs that backup plans start. They are counted apart from calls, and can only fail.
pub fn is_scheduled_job(operation: &str) -> bool {
    [SCHEDULED_BACKUP, SCHEDULED_COPY].contains(&operation)
}

/// How much of a request the service executes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Extent {
    /// The whole request.
    Whole,
    /// Only part of a batch, a page, an export, an import or a job.
    Part,
}

impl Fault {
    /// Applies the fault to a call. `execute` passes the request to the service. Returns `None` if the request is lost.
    /// For [`Fault::StaleRead`], it is `execute` that has to read the older items.
    pub fn apply(&self, operation: &str, execute: impl FnOnce(Extent) -> Answer) -> Option<Answer> {
        match self {
            Self::LoseRequest => None,
            Self::Throttle => Some(Answer::of_error(&throttling_error(operation))),
            Self::ServerError => {
                Some(Answer::of_error(&ServiceError::new(ErrorCode::InternalServerError, "Internal server error")))
            }
            _ if Self::partial(operation).as_ref() == Some(self) => Some(execute(Extent::Part)),
            _ => Some(execute(Extent::Whole)),
        }
    }

    /// The fault by which this operation does only a part of its work, if it has one.
    pub(crate) fn partial(operation: &str) -> Option<Self> {
        match operation {
            "BatchWriteItem" | "BatchGetItem" => Some(Self::Unprocessed),
            "ExportTableToPointInTime" | "ImportTable" => Some(Self::AccessDenied),
            "StartBackupJob" | "StartCopyJob" | "StartRestoreJob" => Some(Self::FailJob),
            _ => PAGED.contains(&operation).then_some(Self::ShortPage),
        }
    }

    /// Whether the fault has an effect on calls of this operation.
    pub fn affects(&self, operation: &str) -> bool {
        match self {
            _ if is_scheduled_job(operation) => *self == Self::FailJob,
            Self::Unprocessed | Self::ShortPage | Self::AccessDenied | Self::FailJob => {
                Self::partial(operation).as_ref() == Some(self)
            }
            Self::StaleRead => READS.contains(&operation),
            _ => true,
        }
    }

    /// Whether DynamoDB may do this to a valid and permitted request, so that `check` and `explore` must not hold it
    /// against a service.
    pub fn is_lawful(&self) -> bool {
        match self {
            Self::LoseRequest
            | Self::LoseAnswer
            | Self::ServerError
            | Self::Slow(_)
            | Self::Unprocessed
            | Self::ShortPage
            | Self::StaleRead => true,
            // Except below a documented rate, or within the capacity of a table.
            Self::Throttle => true,
            // These stand for a missing permission.
            Self::AccessDenied | Self::FailJob => false,
        }
    }

    /// Whether the connection is closed without a response.
    pub fn breaks_connection(&self) -> bool {
        matches!(self, Self::LoseRequest | Self::LoseAnswer)
    }

    /// The delay of the response.
    pub fn delay(&self) -> Duration {
        match self {
            Self::Slow(delay) => *delay,
            _ => Duration::ZERO,
        }
    }
}

/// The throttling error: item operations exceed the table's throughput, all others the account's request rate.
fn throttling_error(operation: &str) -> ServiceError {
    let is_item_operation = ["Item", "Items", "Query", "Scan"].iter().any(|end| operation.ends_with(end));
    if is_item_operation {
        ServiceError::new(
            ErrorCode::ProvisionedThroughputExceededException,
            "The level of configured provisioned throughput for the table was exceeded. Consider increasing your \
             provisioning level with the UpdateTable API.",
        )
    } else {
        ServiceError::new(ErrorCode::ThrottlingException, "Rate exceeded")
    }
}
