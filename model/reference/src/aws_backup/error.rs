//! The errors of AWS Backup (rule 3).

use lookback_protocol::error::ServiceError;
use serde_json::json;

use crate::access_policy::denial_message;
use crate::caller::Caller;
use crate::http::Answer;

const ACCESS_DENIED: &str = "AccessDeniedException";

/// An error response.
#[derive(Debug)]
pub(super) struct Error {
    name: &'static str,
    message: String,
}

impl Error {
    pub fn new(name: &'static str, message: impl Into<String>) -> Self {
        let message = message.into();
        Self { name, message }
    }

    pub fn invalid_value(message: impl Into<String>) -> Self {
        Self::new("InvalidParameterValueException", message)
    }

    pub fn invalid_request(message: impl Into<String>) -> Self {
        Self::new("InvalidRequestException", message)
    }

    pub fn missing(member: &str) -> Self {
        let message = format!("{member} must be provided");
        Self::new("MissingParameterValueException", message)
    }

    /// The same, where the message is on record (rule 56).
    pub fn null(what: &str) -> Self {
        Self::new("MissingParameterValueException", format!("{what} is null"))
    }

    /// `what` is `recovery point`, `restore job` and the like (rules 22 and 31).
    pub fn not_found(what: &str) -> Self {
        Self::new("ResourceNotFoundException", format!("Cannot find {what}"))
    }

    /// Also the error for a vault that does not exist (rule 8).
    pub fn access_denied() -> Self {
        let message = "Insufficient privileges to perform this action.";
        Self::new(ACCESS_DENIED, message)
    }

    /// Rule 65.
    pub fn denied_by_policy(caller: &Caller, action: &str, resource: &str) -> Self {
        Self::new(ACCESS_DENIED, denial_message(caller, action, resource))
    }

    /// The same error about a rule of a plan (rule 69).
    pub fn in_rule(self) -> Self {
        Self::new(self.name, format!("Error in some rules due to : {}", self.message))
    }

    pub fn limit_exceeded(message: String) -> Self {
        Self::new("LimitExceededException", message)
    }

    pub fn not_served(operation: &str) -> Self {
        let message = format!("Lookback does not serve {operation} of AWS Backup");
        Self::new("UnknownOperationException", message)
    }

    /// The error's name is in `__type`, which a server moves into a header. The tokens of `Code` are not known.
    pub fn into_answer(self) -> Answer {
        let body = json!({
            "__type": self.name, "Message": self.message, "Code": null, "Context": null, "Type": null,
        });
        Answer {
            status: if self.name == ACCESS_DENIED { 403 } else { 400 },
            body: body.to_string().into_bytes(),
            clause: None,
        }
    }
}

/// DynamoDB has rejected a value that AWS Backup has passed on.
impl From<ServiceError> for Error {
    fn from(error: ServiceError) -> Self {
        Self::invalid_value(error.message.unwrap_or_default())
    }
}
