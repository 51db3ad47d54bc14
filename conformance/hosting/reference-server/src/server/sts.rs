//! The STS operations GetCallerIdentity and AssumeRole. Programs call the former to build ARNs, and Terraform calls it
//! on start-up.

pub mod role;

use axum::http::StatusCode;
use axum::http::request::Parts;

use super::s3_api::request::{credential, signing_account};
use super::{other_services, xml};

/// The media type of STS responses.
pub const CONTENT_TYPE: &str = "text/xml";

/// The calling account, or `None` if the request is not signed for STS.
pub fn account(parts: &Parts) -> Option<String> {
    let is_sts = credential(parts)?.ends_with("/sts/aws4_request");
    signing_account(parts).filter(|_| is_sts)
}

/// Responds to GetCallerIdentity and rejects any other action. `form` is the request body, `Action=NAME&...`.
pub fn answer(account: &str, form: &[u8]) -> (StatusCode, String) {
    let action = other_services::action(form).unwrap_or_else(|| "this request".to_owned());
    if action != "GetCallerIdentity" {
        let message = other_services::message("sts", &action);
        return (StatusCode::BAD_REQUEST, xml::error_response("InvalidAction", &message));
    }
    let identity = format!(
        "<GetCallerIdentityResponse xmlns=\"https://sts.amazonaws.com/doc/2011-06-15/\"><GetCallerIdentityResult>\
         <Arn>arn:aws:iam::{account}:root</Arn><UserId>{account}</UserId><Account>{account}</Account>\
         </GetCallerIdentityResult></GetCallerIdentityResponse>"
    );
    (StatusCode::OK, identity)
}
