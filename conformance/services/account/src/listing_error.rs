//! Tells a listing that was denied, which an account may intend, from one that has failed.

use lookback_client::Answer;
use lookback_client::Unreachable;
use lookback_client::s3::S3Error;

/// The error codes with which a policy, a region that the account has not enabled, or a service with only one region denies a
/// listing.
const DENIAL_CODES: [&str; 5] = [
    "AccessDenied",
    "AccessDeniedException",
    "InvalidClientTokenId",
    "InvalidSignatureException",
    "UnrecognizedClientException",
];

/// Ends the message of a listing that failed other than by a denial. The released report has only messages, so this also
/// marks such a listing.
pub(super) const RETRY_ADVICE: &str = "; run `lookback sweep` to try again";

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
        Self {
            message: format!("{operation}: {}", answer.outline()),
            code: answer.error().map(str::to_owned),
        }
    }

    pub fn without_code(message: String) -> Self {
        Self {
            message,
            code: None,
        }
    }

    /// The end of the message. It is empty for a denial, which another attempt would not change.
    pub fn advice(&self) -> &'static str {
        if self.is_denial() { "" } else { RETRY_ADVICE }
    }

    fn is_denial(&self) -> bool {
        let code = self.code.as_deref();
        code.is_some_and(|code| DENIAL_CODES.contains(&code))
    }
}

impl From<Unreachable> for ListingError {
    fn from(error: Unreachable) -> Self {
        let code = match &error {
            // `RateLimitedTarget` returns a denial as this error, with `Answer::outline` as its text.
            Unreachable::Broken(outline) => code_in_outline(outline),
            _ => None,
        };
        Self {
            message: error.to_string(),
            code: code.map(str::to_owned),
        }
    }
}

impl From<S3Error> for ListingError {
    fn from(error: S3Error) -> Self {
        let code = match &error {
            S3Error::Refused(body) => code_in_xml(body),
            _ => None,
        };
        Self {
            message: error.to_string(),
            code: code.map(str::to_owned),
        }
    }
}

/// The code in `HTTP STATUS CODE: MESSAGE`.
fn code_in_outline(outline: &str) -> Option<&str> {
    let (status_and_code, _) = outline.strip_prefix("HTTP ")?.split_once(':')?;
    Some(status_and_code.split_once(' ')?.1)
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
    use crate::clean::CleanupReport;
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
            let answer = Answer::new(RawAnswer {
                status,
                body: body.to_string().into_bytes(),
                ..RawAnswer::default()
            });
            let xml = format!("<Error><Code>{code}</Code><Message>{message}</Message></Error>");
            for error in [
                ListingError::rejected("ListTables", &answer),
                Unreachable::Broken(answer.outline()).into(),
                S3Error::Refused(format!("HTTP {status} for the buckets: {xml}")).into(),
            ] {
                let report = CleanupReport {
                    unseen: vec![format!("{error}{}", error.advice())],
                    ..CleanupReport::default()
                };
                assert_eq!(report.has_failed_listing(), !is_denial, "{error}");
            }
        }
    }
}
