//! DynamoDB's HTTP protocol without sockets: turns a target header and a body into a status and a body (WIRE-001, -002,
//! -006, -008, -014).

mod authorization;
mod headers;

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::error_body;

use crate::aws_backup;
use crate::caller::Caller;
use crate::op::{dispatch_json, unknown_operation};
use crate::service::{Call, Service};

pub use headers::{END_US, answer_headers, request_id};

/// The Content-Type of every response of an operation (WIRE-002).
pub const CONTENT_TYPE: &str = "application/x-amz-json-1.0";

/// The prefix of X-Amz-Target (WIRE-001).
const TARGET_PREFIX: &str = "DynamoDB_20120810.";

/// The maximum size of a request body (WIRE-015).
pub const BODY_BYTES_MAX: usize = 16 * 1024 * 1024;

/// The response to one HTTP request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// The HTTP status.
    pub status: u16,
    /// The body: JSON, or nothing (WIRE-014).
    pub body: Vec<u8>,
    /// The [clause](ServiceError::clause) of an error. It is not sent.
    pub clause: Option<&'static str>,
}

impl Answer {
    /// A response that cites no clause.
    pub fn new(status: u16, body: Vec<u8>) -> Self {
        Self { status, body, clause: None }
    }

    /// Builds an error response.
    pub fn of_error(error: &ServiceError) -> Self {
        Self {
            status: error.code.http_status(),
            body: match error.code {
                // The service sends the status alone (WIRE-015).
                ErrorCode::RequestEntityTooLargeException => Vec::new(),
                _ => error_body(error),
            },
            clause: error.clause,
        }
    }
}

impl Service {
    /// Responds to one request: `target` is the X-Amz-Target header, `now_us` microseconds since the Unix epoch.
    ///
    /// A target such as `AWSBackup.StartBackupJob` selects AWS Backup. The body then also has the members that the real
    /// service takes from the URL.
    pub fn answer(&mut self, now_us: i64, caller: &Caller, target: Option<&str>, body: &[u8]) -> Answer {
        if let Some(operation) = target.and_then(|it| it.strip_prefix(aws_backup::TARGET_PREFIX)) {
            return self.answer_aws_backup(now_us, caller, operation, body);
        }
        match self.respond(now_us, caller, target, body) {
            Ok(body) => Answer::new(200, body),
            Err(error) => Answer::of_error(&error),
        }
    }

    /// Like [`Service::answer`], but does only a part of the work, as DynamoDB may. A batch returns its second half as
    /// unprocessed, a page ends after one entry, an export or import is accepted and later denied access to its bucket,
    /// and a job of AWS Backup is accepted and fails.
    pub fn answer_in_part(&mut self, now_us: i64, caller: &Caller, target: Option<&str>, body: &[u8]) -> Answer {
        self.answers_in_part = true;
        let answer = self.answer(now_us, caller, target, body);
        self.answers_in_part = false;
        answer
    }

    /// Like [`Service::answer`], but an eventually consistent read of a table misses the writes of the last second.
    pub fn answer_stale(&mut self, now_us: i64, caller: &Caller, target: Option<&str>, body: &[u8]) -> Answer {
        self.answers_stale = true;
        let answer = self.answer(now_us, caller, target, body);
        self.answers_stale = false;
        answer
    }

    /// Whether a read with this ConsistentRead misses the last writes.
    pub(crate) fn is_stale(&self, consistent_read: Option<bool>) -> bool {
        self.answers_stale && consistent_read != Some(true)
    }

    fn respond(
        &mut self,
        now_us: i64,
        caller: &Caller,
        target: Option<&str>,
        body: &[u8],
    ) -> Result<Vec<u8>, ServiceError> {
        if body.len() > BODY_BYTES_MAX {
            let code = ErrorCode::RequestEntityTooLargeException;
            return Err(ServiceError::new(code, "Request body is too large: at most 16 MB"));
        }
        let operation = target
            .and_then(|target| target.strip_prefix(TARGET_PREFIX))
            .ok_or_else(|| unknown_target(target.unwrap_or_default()))?;
        dispatch_json(self, &Call { now_us, caller }, operation, body)
    }
}

/// The error for an X-Amz-Target outside DynamoDB's API. Requests for stream records are also signed for `dynamodb`.
fn unknown_target(target: &str) -> ServiceError {
    match target.strip_prefix("DynamoDBStreams_20120810.") {
        Some(operation) => unknown_operation(format!(
            "Lookback does not serve {operation} of DynamoDB Streams: it keeps no stream records. DescribeTable returns \
             a stream's ARN, and an incremental export returns a table's changes"
        )),
        None => ServiceError::without_message(ErrorCode::UnknownOperationException),
    }
}
