//! Distinguishes a listing that was denied from one that has failed. An account may forbid a listing on purpose, so the
//! clean-up only mentions a denial, whereas a failure is worth another attempt.

use lookback_client::Answer;
use lookback_client::Unreachable;
use lookback_client::s3::S3Error;

/// The error codes with which a policy, a region that the account has not enabled, or a service with only one region
/// denies a listing.
const DENIAL_CODES: [&str; 5] = [
    "AccessDenied",
    "AccessDeniedException",
    "InvalidClientTokenId",
    "InvalidSignatureException",
    "UnrecognizedClientException",
];

/// Why a listing could not be read.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(super) struct ListingError {
    message: String,
    /// The service's error code, if it returned one.
    code: Option<String>,
}

impl ListingError {
    pub fn rejected(operation: &str, answer: &Answer) -> Self {
        Self { message: format!("{operation}: {}", answer.outline()), code: answer.error().map(str::to_owned) }
    }

    pub fn without_code(message: String) -> Self {
        Self { message, code: None }
    }

    /// Whether another attempt would fail in the same way.
    pub fn is_denial(&self) -> bool {
        let code = self.code.as_deref();
        code.is_some_and(|code| DENIAL_CODES.contains(&code))
    }
}

impl From<Unreachable> for ListingError {
    fn from(error: Unreachable) -> Self {
        let code = match &error {
            Unreachable::Denied { code, .. } => code.as_deref(),
            _ => None,
        };
        Self { message: error.to_string(), code: code.map(str::to_owned) }
    }
}

impl From<S3Error> for ListingError {
    fn from(error: S3Error) -> Self {
        let code = match &error {
            S3Error::Refused(body) => code_in_xml(body),
            _ => None,
        };
        Self { message: error.to_string(), code: code.map(str::to_owned) }
    }
}

/// The `Code` element of an S3 error.
fn code_in_xml(body: &str) -> Option<&str> {
    let (_, rest) = body.split_once("<Code>")?;
    Some(rest.split_once("</Code>")?.0.trim())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use lookback_client::RawAnswer;

    #[test]
    fn only_the_error_code_makes_a_denial() {
        let message = "HTTP 400 AccessDenied: from a dependency";
        for (status, code, is_denial) in [
            (400, "AccessDeniedException", true),
            (403, "AccessDenied", true),
            (400, "UnrecognizedClientException", true),
            (400, "InvalidSignatureException", true),
            (500, "InternalServerError", false),
        ] {
            let body = json!({ "__type": format!("x#{code}"), "message": message });
            let answer = Answer::new(RawAnswer { status, body: body.to_string().into_bytes(), ..RawAnswer::default() });
            let xml = format!("<Error><Code>{code}</Code><Message>{message}</Message></Error>");
            for error in [
                ListingError::rejected("ListTables", &answer),
                Unreachable::Denied { code: Some(code.to_owned()), why: answer.outline() }.into(),
                S3Error::Refused(format!("HTTP {status} for the buckets: {xml}")).into(),
            ] {
                assert_eq!(error.is_denial(), is_denial, "{error}");
            }
        }
    }
}
