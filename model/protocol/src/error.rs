//! DynamoDB's errors and their wire format (WIRE-006..008, and clauses `ERRORS-*` in `corpus/clauses`).

use std::fmt;

use crate::value::Item;

/// The namespace of the errors that DynamoDB itself defines (WIRE-006).
const SERVICE_NAMESPACE: &str = "com.amazonaws.dynamodb.v20120810";

/// Generates [`ErrorCode`] from a list of names and namespaces.
macro_rules! error_codes {
    ($($(#[$doc:meta])* $name:ident, $namespace:ident;)*) => {
        /// The part of `__type` after `#`.
        #[non_exhaustive]
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum ErrorCode { $($(#[$doc])* $name,)* }

        impl ErrorCode {
            /// All variants.
            pub const ALL: &'static [ErrorCode] = &[$(ErrorCode::$name,)*];

            /// The name on the wire.
            pub fn name(self) -> &'static str {
                match self { $(Self::$name => stringify!($name),)* }
            }

            fn namespace(self) -> Namespace {
                match self { $(Self::$name => Namespace::$namespace,)* }
            }
        }
    };
}

/// The part of `__type` before `#`. See [`ErrorCode::wire_type`].
#[derive(Clone, Copy)]
enum Namespace {
    Service,
    Validate,
    Framework,
    Availability,
}

error_codes! {
    /// The caller may not touch this resource (ERRORS-017).
    AccessDeniedException, Framework;
    /// The backup is being created or restored (ERRORS-004).
    BackupInUseException, Service;
    /// No such backup (ERRORS-003).
    BackupNotFoundException, Service;
    /// A condition did not hold (ITEM-014).
    ConditionalCheckFailedException, Service;
    /// Backups are not yet available for a new table (ERRORS-007).
    ContinuousBackupsUnavailableException, Service;
    /// An export token was reused with different parameters (ERRORS-011).
    ExportConflictException, Service;
    /// No such export (ERRORS-012).
    ExportNotFoundException, Service;
    /// A transaction token was reused with different parameters (ITEM-019).
    IdempotentParameterMismatchException, Service;
    /// An import token was reused with different parameters (ERRORS-013).
    ImportConflictException, Service;
    /// No such import (ERRORS-012).
    ImportNotFoundException, Service;
    /// The Authorization header cannot be read (WIRE-011).
    IncompleteSignatureException, Framework;
    /// The service failed.
    InternalServerError, Service;
    /// The table cannot be exported as of the requested time (ERRORS-010).
    InvalidExportTimeException, Service;
    /// The table cannot be restored to the requested time (ERRORS-009).
    InvalidRestoreTimeException, Service;
    /// The request is signed both in its header and in its URL (AWS record 16.46 in `corpus/records`).
    InvalidSignatureException, Framework;
    /// An item collection with local indexes is full (TABLE-008).
    ItemCollectionSizeLimitExceededException, Service;
    /// A count quota is exhausted (ERRORS-016).
    LimitExceededException, Service;
    /// No Authorization header (WIRE-011).
    MissingAuthenticationTokenException, Framework;
    /// Point-in-time recovery is off (ERRORS-008).
    PointInTimeRecoveryUnavailableException, Service;
    /// The table or stream has no resource policy, or none of the expected revision.
    PolicyNotFoundException, Service;
    /// Throughput of a table is exhausted.
    ProvisionedThroughputExceededException, Service;
    /// The item is being modified in another region. Only replicated tables return this.
    ReplicatedWriteConflictException, Service;
    /// The account's throughput is exhausted.
    RequestLimitExceeded, Service;
    /// The body is too large (WIRE-015).
    RequestEntityTooLargeException, Framework;
    /// The resource is in a state that forbids this (ERRORS-014).
    ResourceInUseException, Service;
    /// The table does not exist. Backup operations use TableNotFoundException instead (ERRORS-001).
    ResourceNotFoundException, Service;
    /// The body is not JSON, or a member has the wrong type (WIRE-002..005).
    SerializationException, Framework;
    /// The target table of a restore already exists (ERRORS-005).
    TableAlreadyExistsException, Service;
    /// The target table of a restore is already being restored (ERRORS-006).
    TableInUseException, Service;
    /// A backup operation did not find the table (ERRORS-001).
    TableNotFoundException, Service;
    /// Too many calls (ERRORS-015).
    ThrottlingException, Availability;
    /// A transaction was cancelled (ITEM-018).
    TransactionCanceledException, Service;
    /// The request conflicts with a running transaction (ITEM-018).
    TransactionConflictException, Service;
    /// A transaction with this token is still running (ITEM-019).
    TransactionInProgressException, Service;
    /// No such operation (WIRE-001).
    UnknownOperationException, Framework;
    /// The access key is unknown (WIRE-011).
    UnrecognizedClientException, Framework;
    /// The request is not acceptable (clauses `VALIDATION-*` in `corpus/clauses`).
    ValidationException, Validate;
}

impl ErrorCode {
    /// The HTTP status: client faults are 400, an oversized body 413, the service's own fault 500 (WIRE-008).
    pub fn http_status(self) -> u16 {
        match self {
            Self::InternalServerError => 500,
            Self::RequestEntityTooLargeException => 413,
            _ => 400,
        }
    }

    /// The namespaced `__type` (WIRE-006; AWS record S14 in `corpus/records`).
    pub fn wire_type(self) -> String {
        let namespace = match self.namespace() {
            Namespace::Service => SERVICE_NAMESPACE,
            Namespace::Validate => "com.amazon.coral.validate",
            Namespace::Framework => "com.amazon.coral.service",
            Namespace::Availability => "com.amazon.coral.availability",
        };
        format!("{namespace}#{}", self.name())
    }

    /// The name of the message member, which is `Message` for a few errors and otherwise `message` (WIRE-007).
    pub fn message_member(self) -> &'static str {
        match self {
            Self::IdempotentParameterMismatchException
            | Self::TransactionCanceledException
            | Self::TransactionInProgressException
            | Self::AccessDeniedException
            | Self::SerializationException => "Message",
            _ => "message",
        }
    }
}

/// Why one action of a transaction was rejected (ITEM-018).
#[derive(Clone, Debug, PartialEq)]
pub struct CancellationReason {
    /// `None`, `ConditionalCheckFailed`, `ItemCollectionSizeLimitExceeded`, `TransactionConflict`,
    /// `ProvisionedThroughputExceeded`, `ThrottlingError` or `ValidationError`.
    pub code: String,
    /// The message. It is absent when the code is `None`.
    pub message: Option<String>,
    /// The item that failed its condition, if ReturnValuesOnConditionCheckFailure asked for it.
    pub item: Option<Item>,
}

/// An error response.
#[derive(Clone, Debug, PartialEq)]
pub struct ServiceError {
    /// The error type.
    pub code: ErrorCode,
    /// The message, or `None` if DynamoDB sends only the type, as for UnknownOperationException.
    pub message: Option<String>,
    /// The item that failed a condition, if ReturnValuesOnConditionCheckFailure asked for it.
    pub item: Option<Box<Item>>,
    /// One reason per action of a cancelled transaction, in order; empty for every other error.
    pub cancellation_reasons: Vec<CancellationReason>,
    /// The id of the clause by which the request is rejected, where the type of the error does not say it.
    pub clause: Option<&'static str>,
    /// Whether an attribute value has no type or several.
    pub is_about_types: bool,
}

impl ServiceError {
    /// Creates an error with a message.
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self {
            code,
            message: Some(message.into()),
            item: None,
            cancellation_reasons: Vec::new(),
            clause: None,
            is_about_types: false,
        }
    }

    /// Creates an error that has only its type.
    pub fn without_message(code: ErrorCode) -> Self {
        Self { message: None, ..Self::new(code, "") }
    }

    /// Puts a text before the message.
    #[must_use]
    pub fn prefixed(mut self, prefix: &str) -> Self {
        self.message.get_or_insert_default().insert_str(0, prefix);
        self
    }

    /// A ValidationException about one violated constraint of the member at `path`, in the words of [`crate::shape`].
    pub fn violation(value: Option<&str>, path: &str, constraint: &str) -> Self {
        let value = value.map_or("null".to_owned(), |value| format!("'{value}'"));
        Self::validation(format!(
            "1 validation error detected: Value {value} at '{path}' failed to satisfy constraint: {constraint}"
        ))
    }

    /// Names the clause by which the request is rejected. A report cites it if a service accepts that request.
    #[must_use]
    pub fn citing(self, clause: &'static str) -> Self {
        Self { clause: Some(clause), ..self }
    }

    /// A ValidationException with this message.
    pub fn validation(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::ValidationException, message)
    }

    /// A ValidationException that starts with "One or more parameter values were invalid: ".
    pub fn invalid_parameter(message: impl fmt::Display) -> Self {
        Self::validation(format!("One or more parameter values were invalid: {message}"))
    }

    /// Prefixes the message with "1 validation error detected: ", as single-item writes do for errors in the request
    /// itself. Messages about the number of types in a value never get the prefix (AWS record 13.1 in
    /// `corpus/records`).
    #[must_use]
    pub fn with_error_count(self) -> Self {
        match self.is_about_types {
            true => self,
            false => self.prefixed("1 validation error detected: "),
        }
    }

    /// Says where an attribute value is, if the error is that it has no type or several. Other errors about values
    /// do not say that (AWS record 23.4 in `corpus/records`).
    #[must_use]
    pub fn locating_types(mut self, prefix: &str, suffix: &str) -> Self {
        if self.is_about_types {
            self.message.get_or_insert_default().push_str(suffix);
            return self.prefixed(prefix);
        }
        self
    }

    /// A SerializationException with this message (WIRE-002).
    pub fn serialization(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::SerializationException, message)
    }
}

impl fmt::Display for ServiceError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.code.name(), self.message.as_deref().unwrap_or_default())
    }
}

impl std::error::Error for ServiceError {}
